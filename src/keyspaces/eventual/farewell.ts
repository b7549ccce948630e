/**
 * Copies the records of a node that is ending to members that stay. Each branch goes to its next owners. If none of them confirms, any other member
 * takes it and hands it on later. Nothing is removed here.
 */

import { RETRY_MS } from "../../foundation/base/backoff.ts";
import type { NodeId } from "../../foundation/base/ids.ts";
import { sleep } from "../../foundation/ports/clock.ts";
import { type Collection, isStored } from "./collection.ts";
import { type Delivered, Delivery, eachBranch, isConfirmed, recordsOfBranch } from "./delivery.ts";
import { BRANCHES } from "./owners.ts";
import { differing } from "./questions.ts";
import type { RepairParts } from "./repair-parts.ts";

export interface FarewellTerms {
  /** Whether the node will restart with its disk, so that stored records need no copy. */
  readonly keepsDisk: boolean;
  /** The deadline on the monotonic clock. It may move. */
  untilMs(): number;
  /** Whether `peer`, which did not answer or could not store, is worth another attempt. */
  retries(peer: NodeId): boolean;
}

/** The state of one run. */
interface Run {
  /** The branches that no peer has confirmed yet. */
  readonly open: Map<Collection, Set<number>>;
  /** Peers that did not answer in this attempt. */
  readonly silent: Set<NodeId>;
  /** Peers whose disk failed in this attempt. */
  readonly failing: Set<NodeId>;
  isOver: boolean;
}

export class Farewell {
  readonly #parts: RepairParts;
  readonly #delivery: Delivery;
  #closed = false;

  constructor(parts: RepairParts) {
    this.#parts = parts;
    this.#delivery = new Delivery(parts, true);
  }

  /** Resolves to true once every branch is confirmed; to false at the deadline, or when no member is left to try. */
  async run(terms: FarewellTerms): Promise<boolean> {
    const { replica, node } = this.#parts;
    if (replica.isUnused) return true;
    const run: Run = { open: new Map(), silent: new Set(), failing: new Set(), isOver: false };
    const work = this.#transferAll(run, terms);
    const deadline = async (): Promise<boolean> => {
      while (!run.isOver && !this.#closed && node.clock.nowMs() < terms.untilMs()) await this.#pause();
      return false;
    };
    const isDone = await Promise.race([work, deadline()]);
    run.isOver = true;
    return isDone;
  }

  close(): void {
    this.#closed = true;
  }

  async #transferAll(run: Run, { keepsDisk, retries }: FarewellTerms): Promise<boolean> {
    // Keyspaces in memory go first: they do not wait for any disk.
    const collections = [...this.#parts.replica.collections.values()];
    for (const collection of [
      ...collections.filter((each) => !isStored(each)),
      ...collections.filter(isStored),
    ])
      run.open.set(collection, filledBranches(collection));
    while (!run.isOver && !this.#closed) {
      run.silent.clear();
      run.failing.clear();
      for (const [collection, open] of run.open) {
        if (keepsDisk && (await this.#isOnDisk(collection))) open.clear();
        if (open.size > 0) await this.#attempt(run, collection, open);
      }
      if ([...run.open.values()].every(({ size }) => size === 0)) return true;
      // A peer that refuses is ending too.
      if (![...run.silent, ...run.failing].some(retries)) return false;
      await this.#pause();
    }
    return false;
  }

  async #attempt(run: Run, collection: Collection, open: Set<number>): Promise<void> {
    const { neighbourhood } = this.#parts;
    const heirs = neighbourhood.heirsOf(collection.settings);
    const branches = [...open];
    /** The branches that a peer has confirmed only in memory, while this node has them on disk. */
    const volatile = new Set<number>();
    const needsDisk = collection.settings.storage === "disk" && this.#parts.replica.keeping !== null;
    const transfer = async (peer: NodeId, some: readonly number[]): Promise<void> => {
      if (some.length === 0 || run.isOver || run.silent.has(peer)) return;
      const custody = await this.#transferBranches(peer, collection, some);
      if (custody === "silent") run.silent.add(peer);
      if (custody === "failing") run.failing.add(peer);
      if (!isConfirmed({ custody })) return;
      for (const branch of some) {
        if (needsDisk && custody === "memory") volatile.add(branch);
        else open.delete(branch);
      }
    };
    const inheritedBy = (peer: NodeId): readonly number[] =>
      branches.filter((branch) => heirs.at(branch).living.some(({ id }) => id === peer));
    await Promise.all(neighbourhood.living.map((peer) => transfer(peer, inheritedBy(peer))));
    for (const peer of neighbourhood.living) await transfer(peer, [...open]);
    // If no member has a disk, a copy in memory must suffice.
    if (run.failing.size === 0) for (const branch of volatile) open.delete(branch);
  }

  async #transferBranches(
    peer: NodeId,
    collection: Collection,
    branches: readonly number[],
  ): Promise<Delivered["custody"]> {
    const delivery = this.#delivery;
    // This stops a hand-off in which the peer is about to drop its copy because this node has one.
    let { custody } = await delivery.confirmAll(peer, collection);
    if (!isConfirmed({ custody })) return custody;
    const theirs = await delivery.branchesOf(peer, collection);
    if (theirs === null) return "silent";
    const different = differing(theirs.digests, collection.digests.branches);
    await eachBranch(
      different.filter((branch) => branches.includes(branch)),
      async (branch) => {
        const held = recordsOfBranch(collection, branch);
        if (held.length === 0 || !isConfirmed({ custody })) return;
        const delivered = await delivery.send(peer, collection, branch, held);
        if (!isConfirmed(delivered)) custody = delivered.custody;
      },
    );
    // Equal digests say nothing about the peer's disk, nor that the peer stays.
    return isConfirmed({ custody }) ? (await delivery.confirmAll(peer, collection)).custody : custody;
  }

  async #isOnDisk(collection: Collection): Promise<boolean> {
    const { keeping } = this.#parts.replica;
    if (keeping === null || !isStored(collection)) return false;
    return await (keeping.stored(collection.id) ?? Promise.resolve()).then(
      () => true,
      () => false,
    );
  }

  #pause(): Promise<void> {
    return sleep(this.#parts.node.clock, RETRY_MS.urgent);
  }
}

function filledBranches({ digests }: Collection): Set<number> {
  const all = Array.from({ length: BRANCHES }, (_, branch) => branch);
  return new Set(all.filter((branch) => digests.keysOfBranch(branch).next().done !== true));
}
