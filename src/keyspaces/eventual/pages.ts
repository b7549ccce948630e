/** Walks through a collection, also through those parts of it that other members hold. */
import type { NodeId } from "../../foundation/base/ids.ts";
import { type Digest, FANOUT, LEAVES, recordDigest } from "../crdt/range-digests.ts";
import type { Collection } from "./collection.ts";
import { TooFewAnswersError } from "./consistency.ts";
import { ALL_TWIGS, ASK_RECORDS } from "./questions.ts";
import type { RepairParts } from "./repair-parts.ts";
import { type KeyedRecord, recordsOf } from "./replica.ts";

/** Keys and values of one page, unless a range has more. */
const PAGE_BYTES_AIM = 512 * 1024;

export interface Page {
  /** Deleted ones, too. */
  readonly records: readonly KeyedRecord[];
  /** Where the next page begins; null: there is none. */
  readonly next: number | null;
}

/** The records of some consecutive leaves. */
interface Leaves {
  readonly records: readonly KeyedRecord[];
  readonly leaves: number;
}

export class Pages {
  readonly #parts: RepairParts;

  constructor(parts: RepairParts) {
    this.#parts = parts;
  }

  /** The page that begins at `from`, 0 for the first. Rejects with {@link TooFewAnswersError} when nobody answers who holds it. */
  async read(collection: Collection, from: number): Promise<Page> {
    const records: KeyedRecord[] = [];
    let bytes = 0;
    for (let leaf = from; leaf < LEAVES;) {
      if (bytes >= PAGE_BYTES_AIM) return { records, next: leaf };
      const found = this.#isHere(collection, leaf)
        ? { records: recordsOf(collection, collection.digests.keysOf(leaf)), leaves: 1 }
        : await this.#askOwners(collection, leaf);
      for (const keyed of found.records) {
        records.push(keyed);
        bytes += keyed.key.length + (keyed.record.value?.length ?? 0);
      }
      leaf += found.leaves;
    }
    return { records, next: null };
  }

  #isHere({ settings }: Collection, leaf: number): boolean {
    return this.#parts.neighbourhood.ownersOf(settings).at(Math.floor(leaf / FANOUT)).isOwn;
  }

  async #askOwners(collection: Collection, leaf: number): Promise<Leaves> {
    const { living, near } = this.#parts.neighbourhood
      .ownersOf(collection.settings)
      .at(Math.floor(leaf / FANOUT));
    const fastFirst = [...living.filter(({ isSlow }) => isSlow !== true), ...living];
    for (const id of new Set([...near, ...fastFirst.map((member) => member.id)])) {
      const found = await this.#askFor(id, collection, leaf);
      if (found !== null) return found;
    }
    throw new TooFewAnswersError("part of the keyspace is unreachable", [], 1, true);
  }

  /** The leaf `first`, and as many of the following ones of its branch as fit an answer. null: no answer. */
  async #askFor(peer: NodeId, { id }: Collection, first: number): Promise<Leaves | null> {
    const { exchanges, replica, node } = this.#parts;
    const end = FANOUT * (Math.floor(first / FANOUT) + 1);
    const records: KeyedRecord[] = [];
    /** Of the first leaf, if it takes several answers. */
    const received: Digest[] = [];
    const leaves = Array.from({ length: end - first }, (_, at) => ({
      leaf: first + at,
      twigs: ALL_TWIGS,
      digests: at === 0 ? received : [],
    }));
    for (;;) {
      const answers =
        (await exchanges.ask(peer, ASK_RECORDS, [id, [Number.MAX_SAFE_INTEGER, leaves]], {
          isTransfer: true,
        })) ?? [];
      if (answers.length === 0) return null;
      const complete = answers.filter(({ isComplete }) => isComplete);
      for (const keyed of (complete.length > 0 ? complete : answers).flatMap((answer) => answer.records)) {
        replica.clock.observe(keyed.record.stamp, node.clock.wallMs());
        records.push(keyed);
        received.push(recordDigest(keyed.key, keyed.record));
      }
      if (complete.length > 0) return { records, leaves: complete.length };
    }
  }
}
