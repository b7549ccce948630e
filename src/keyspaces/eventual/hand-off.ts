/**
 * Moves records from a member that does not own them to their owners. The member took a write, or owned them before the members or settings changed.
 *
 * A copy is dropped only after every living owner has confirmed it as an owner by its own view, at the keyspace's durability, and only if this member
 * confirmed nothing of that branch meanwhile. Every drop therefore relies on a copy whose own drop begins later, and the last copy always stays.
 */
import type { NodeId } from "../../foundation/base/ids.ts";
import { type Collection, KINDS } from "./collection.ts";
import { type Delivered, Delivery, eachBranch, isConfirmed, recordsOfBranch } from "./delivery.ts";
import { BRANCHES } from "./owners.ts";
import type { RepairParts } from "./repair-parts.ts";
import type { KeyedRecord } from "./replica.ts";

/** `joined`: a round was under way; it is followed by another, whose caller gets the outcome. */
export type HandOffOutcome = "done" | "unfinished" | "joined";

export class HandOff {
  readonly #parts: RepairParts;
  readonly #delivery: Delivery;
  /** Peers that did not answer in this round. They are not waited for again until the next. */
  readonly #silent = new Set<NodeId>();
  #isRunning = false;
  #isWanted = false;

  constructor(parts: RepairParts) {
    this.#parts = parts;
    this.#delivery = new Delivery(parts, false);
  }

  /** Runs one round over all records that belong elsewhere. */
  async run(): Promise<HandOffOutcome> {
    this.#isWanted = true;
    if (this.#isRunning) return "joined";
    this.#isRunning = true;
    let isDone = true;
    while (this.#isWanted) {
      this.#isWanted = false;
      this.#silent.clear();
      isDone = true;
      for (const collection of [...this.#parts.replica.collections.values()]) {
        await eachBranch(this.#foreignBranches(collection), async (branch) => {
          if (!(await this.#move(collection, branch))) isDone = false;
        });
      }
    }
    this.#isRunning = false;
    return isDone ? "done" : "unfinished";
  }

  #foreignBranches(collection: Collection): readonly number[] {
    this.#parts.neighbourhood.refresh(collection);
    const all = Array.from({ length: collection.map.size === 0 ? 0 : BRANCHES }, (_, branch) => branch);
    return all.filter((branch) => !collection.isOwn(branch));
  }

  /** False if the branch has to be tried again. */
  async #move(collection: Collection, branch: number): Promise<boolean> {
    const { neighbourhood } = this.#parts;
    const owners = neighbourhood.refresh(collection);
    const { isOwn, living } = owners.at(branch);
    const held = isOwn ? [] : recordsOfBranch(collection, branch);
    if (held.length === 0) return true;
    const pledges = collection.pledges(branch);
    const receipts = await Promise.all(living.map(({ id }) => this.#send(id, collection, branch, held)));
    if (receipts.length === 0 || !receipts.every(isConfirmed)) return false;
    if (neighbourhood.refresh(collection) !== owners || collection.pledges(branch) !== pledges) return false;
    for (const { key, record } of this.#droppable(collection, held, receipts))
      if (collection.map.get(key) === record) collection.release(key);
    return true;
  }

  async #send(
    peer: NodeId,
    collection: Collection,
    branch: number,
    held: readonly KeyedRecord[],
  ): Promise<Delivered> {
    if (this.#silent.has(peer)) return { custody: "silent", declined: [], obsolete: [] };
    const delivered = await this.#delivery.send(peer, collection, branch, held);
    if (delivered.custody === "silent") this.#silent.add(peer);
    return delivered;
  }

  #droppable(
    collection: Collection,
    held: readonly KeyedRecord[],
    receipts: readonly Delivered[],
  ): readonly KeyedRecord[] {
    const { keeping, clock } = this.#parts.replica;
    const declined = new Set(receipts.flatMap((receipt) => receipt.declined));
    const obsolete = new Set(receipts.flatMap((receipt) => receipt.obsolete));
    const custodies = new Set(receipts.map(({ custody }) => custody));
    const wantsDisk = collection.settings.storage === "disk";
    const isCounter = collection.id.startsWith(KINDS.counters);
    return held.filter((keyed) => {
      const { value, stamp } = keyed.record;
      if (obsolete.has(keyed)) return true;
      // The next step of a counter adds to this process's own part.
      if (declined.has(keyed) || (isCounter && value !== null && stamp.writer === clock.writer)) return false;
      // Owners without a data directory cannot replace a copy on disk.
      return !wantsDisk || keeping === null || custodies.has("disk");
    });
  }
}
