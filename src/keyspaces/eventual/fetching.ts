/** One comparison of this replica with another: finds by digests what the other one has and this one lacks, and takes it. */
import type { NodeId } from "../../foundation/base/ids.ts";
import { changedMs } from "../crdt/lww-map.ts";
import { type Digest, FANOUT, recordDigest } from "../crdt/range-digests.ts";
import { type Collection, SETTINGS_ID } from "./collection.ts";
import {
  ALL_TWIGS,
  ASK_BRANCHES,
  ASK_LEAVES,
  ASK_RECORDS,
  ASK_TWIGS,
  differing,
  digestNumber,
  isAmong,
  type LeafAnswer,
  type LeafParts,
  type NamedLeaf,
  type Survey,
} from "./questions.ts";
import type { RepairParts } from "./repair-parts.ts";

/** Records named in one question, unless they are of a single leaf. */
const NAMED_MAX = 8_192;
/** A leaf of more is compared by its parts first. */
const LARGE_LEAF_KEYS = 48;
/** Their digests are made anew for each question, in one turn of the event loop. */
const LEAVES_AT_ONCE = 64;

/** What the other one said about the collection that is being compared. */
interface Comparison {
  readonly peer: NodeId;
  readonly collection: Collection;
  readonly isWhole: readonly boolean[];
  /** What is older, and not there, was deleted. */
  readonly floorMs: number;
  /** @see Survey.syncedMs */
  readonly syncedMs: number;
}

export class Fetching {
  readonly #parts: RepairParts;
  fetched = 0;
  /** Of these what was news, and records that were dropped here because the others have forgotten them. */
  changes = 0;

  constructor(parts: RepairParts) {
    this.#parts = parts;
  }

  /** Takes what was written until `untilMs`. False: no answer came. */
  async fetch(peer: NodeId, survey: Survey, untilMs: number): Promise<boolean> {
    const { roots } = survey;
    const { replica, neighbourhood } = this.#parts;
    // The settings say what of the others belongs here.
    for (const id of new Set([SETTINGS_ID, ...roots.keys(), ...replica.collections.keys()])) {
      const collection = replica.collection(id);
      collection.own(neighbourhood.ownersOf(collection.settings));
      const { generation } = collection;
      const [first, second] = roots.get(id) ?? [0, 0];
      const own = collection.digests.root;
      const isSame = own[0] === first && own[1] === second;
      if (!isSame && !(await this.#fetchCollection(peer, collection, survey, untilMs))) return false;
      if (this.#parts.node.knowsMembers()) collection.compared(peer, generation, neighbourhood.living);
    }
    return true;
  }

  async #fetchCollection(
    peer: NodeId,
    collection: Collection,
    { floorMs, syncedMs }: Survey,
    untilMs: number,
  ): Promise<boolean> {
    const { exchanges } = this.#parts;
    const theirs = await exchanges.ask(peer, ASK_BRANCHES, collection.id);
    if (theirs === null) return false;
    const branches = differing(theirs.digests, collection.digests.branches).filter((branch) =>
      collection.isOwn(branch),
    );
    if (branches.length === 0) return true;
    const differingLeaves = await exchanges.ask(peer, ASK_LEAVES, [collection.id, branches], {
      use: (answer) =>
        answer.flatMap(([branch, digests]) =>
          differing(digests, collection.digests.leavesOf(branch)).map((at) => branch * FANOUT + at),
        ),
    });
    if (differingLeaves === null) return false;
    const leaves = await this.#partsOf(peer, collection, differingLeaves);
    if (leaves === null) return false;
    this.#shareOut(leaves, peer);
    const comparison = { peer, collection, isWhole: theirs.isWhole, floorMs, syncedMs };
    /** Of the first leaf: what came already, by key. */
    const received = new Map<string, Digest>();
    while (leaves.length > 0) {
      const named = nameRecords(collection, leaves, received);
      const answers = await exchanges.ask(peer, ASK_RECORDS, [collection.id, [untilMs, named]], {
        isTransfer: true,
      });
      if (answers === null || answers.length === 0) return false;
      for (const answer of answers) this.#take(comparison, leaves, answer, received);
    }
    return true;
  }

  /** Everybody else is asked at the same time: who begins elsewhere need not send what the others have sent by then. */
  #shareOut(leaves: LeafParts[], peer: NodeId): void {
    const { others } = this.#parts.neighbourhood;
    const first = Math.floor((leaves.length * others.indexOf(peer)) / others.length);
    if (first > 0) leaves.push(...leaves.splice(0, first));
  }

  /** Of leaves that hold much only the parts that differ, so that the rest need not be named. */
  async #partsOf(
    peer: NodeId,
    collection: Collection,
    leaves: readonly number[],
  ): Promise<LeafParts[] | null> {
    const { digests, map } = collection;
    const isLarge = (leaf: number): boolean => digests.keysOf(leaf).length > LARGE_LEAF_KEYS;
    const large = leaves.filter(isLarge);
    const parts: LeafParts[] = leaves
      .filter((leaf) => !isLarge(leaf))
      .map((leaf) => ({ leaf, twigs: ALL_TWIGS }));
    for (let from = 0; from < large.length; from += LEAVES_AT_ONCE) {
      const some = large.slice(from, from + LEAVES_AT_ONCE);
      const found = await this.#parts.exchanges.ask(peer, ASK_TWIGS, [collection.id, some], {
        use: (answer) =>
          answer.map(([leaf, theirs]) => {
            const own = digests.twigsOf(leaf, (key) => map.get(key));
            const twigs = differing(theirs, own);
            return { leaf, twigs: twigs.reduce((mask, twig) => mask | (1 << twig), 0) };
          }),
      });
      if (found === null) return null;
      parts.push(...found.filter(({ twigs }) => twigs !== 0));
    }
    return parts;
  }

  /** The answer about the first of `leaves`, which is taken off when there is no more. */
  #take(
    { collection, isWhole, floorMs, syncedMs }: Comparison,
    leaves: LeafParts[],
    { records, isComplete, unknown }: LeafAnswer,
    received: Map<string, Digest>,
  ): void {
    const { replica, node } = this.#parts;
    for (const keyed of records) {
      received.set(keyed.key, recordDigest(keyed.key, keyed.record));
      if (!replica.merge(keyed, node.clock.wallMs(), syncedMs)) continue;
      this.fetched++;
      this.changes++;
    }
    if (!isComplete) return;
    const leaf = leaves.shift()?.leaf;
    // A replica that has missed no purge keeps its records. The peer merely lacks them, for instance because it took over from unreachable owners.
    const mayHaveMissedPurge = collection.id !== SETTINGS_ID && replica.syncedMs < floorMs;
    if (
      mayHaveMissedPurge &&
      unknown.size > 0 &&
      leaf !== undefined &&
      isWhole[Math.floor(leaf / FANOUT)] === true
    ) {
      for (const key of [...collection.digests.keysOf(leaf)]) {
        const record = collection.map.get(key);
        // The others had this key, deleted it, and forgot that, while this replica was not among them.
        const isGone = record !== undefined && changedMs(record) < floorMs && !received.has(key);
        if (!isGone || !unknown.has(digestNumber(recordDigest(key, record)))) continue;
        collection.map.forget(key);
        this.changes++;
      }
    }
    received.clear();
  }
}

/** Lists what is here in the next of `leaves`, and what was answered before and not taken: nobody needs to send that again. */
function nameRecords(
  collection: Collection,
  leaves: readonly LeafParts[],
  received: ReadonlyMap<string, Digest>,
): readonly NamedLeaf[] {
  const lists: NamedLeaf[] = [];
  let named = 0;
  for (const { leaf, twigs } of leaves) {
    const list = lists.length === 0 ? [...received.values()] : [];
    for (const key of collection.digests.keysOf(leaf)) {
      if (!isAmong(twigs, key)) continue;
      const record = collection.map.get(key);
      if (record !== undefined) list.push(recordDigest(key, record));
    }
    named += list.length;
    if (lists.length > 0 && named > NAMED_MAX) break;
    lists.push({ leaf, twigs, digests: list });
  }
  return lists;
}
