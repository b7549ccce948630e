/**
 * Takes records from other replicas and confirms them. A peer may drop its copy, or acknowledge a write, because of a confirmation. So one is given
 * only after the records are as durable as the keyspace demands, and never by a node that is about to end.
 */

import type { ByteReader } from "../../foundation/encoding/byte-reader.ts";
import type { Clock } from "../../foundation/ports/clock.ts";
import { isNewer } from "../crdt/lww-map.ts";
import { type Digest, recordDigest } from "../crdt/range-digests.ts";
import { type Collection, isStored } from "./collection.ts";
import type { Answer } from "./exchanges.ts";
import type { Neighbourhood } from "./neighbourhood.ts";
import type { Offer, Receipt } from "./offers.ts";
import { digestNumber } from "./questions.ts";
import { RecordReader } from "./record-codec.ts";
import type { KeyedRecord, Replica } from "./replica.ts";

const REFUSED: Receipt = Object.freeze({ custody: "refused", lacking: [], obsolete: [] });
const FAILING: Receipt = Object.freeze({ ...REFUSED, custody: "failing" });

export class Receiving {
  readonly #clock: Clock;
  readonly #replica: Replica;
  readonly #neighbourhood: Neighbourhood;
  /** The number of records received from peers, and the number of those that changed this replica. */
  readonly counters = { received: 0, news: 0 };
  /** Whether the node is about to stop, and therefore confirms nothing. */
  isSealed = false;

  constructor(clock: Clock, replica: Replica, neighbourhood: Neighbourhood) {
    this.#clock = clock;
    this.#replica = replica;
    this.#neighbourhood = neighbourhood;
  }

  /** @see Neighbourhood.refresh */
  refresh(collection: Collection): void {
    this.#neighbourhood.refresh(collection);
  }

  /** Merges all records of a message, and returns the ids of their collections. */
  hear(news: ByteReader): ReadonlySet<string> {
    const wallMs = this.#clock.wallMs();
    const records = new RecordReader(news);
    const ids = new Set<string>();
    while (news.remaining > 0) {
      const keyed = records.read();
      if (!ids.has(keyed.id)) this.refresh(this.#replica.collection(keyed.id));
      ids.add(keyed.id);
      this.#merge(keyed, wallMs, 0);
    }
    return ids;
  }

  /** Returns true once the collections `ids` are stored. */
  confirm(ids: ReadonlySet<string>): Answer<boolean> {
    if (this.isSealed) return Promise.resolve(null);
    const writes = [...ids].flatMap((id) => this.#replica.keeping?.stored(id) ?? []);
    if (writes.length === 0) return true;
    return Promise.all(writes).then(
      () => true,
      () => null,
    );
  }

  /** Handles `ASK_TAKE`. */
  async take(offer: Offer): Promise<Receipt> {
    const taken = this.#take(offer);
    return taken === REFUSED || (await this.#whenStored(offer.id)) ? taken : FAILING;
  }

  #take({ id, branch, isFarewell, syncedMs, settings, digests, records }: Offer): Receipt {
    const wallMs = this.#clock.wallMs();
    if (settings !== null) this.#replica.merge(settings, wallMs);
    const collection = this.#replica.collection(id);
    this.refresh(collection);
    const isOwner = branch !== null && collection.isOwn(branch);
    if (this.isSealed || !(isOwner || isFarewell)) return REFUSED;
    // The sender would drop the records below the floor as obsolete. It offers them again after the next repair.
    if (this.#replica.hasUncheckedFloor) return REFUSED;
    collection.pledge(branch);
    const lacking = branch === null ? [] : lackingOf(collection, branch, digests);
    const obsolete: number[] = [];
    for (const [index, keyed] of records.entries()) {
      if (this.#merge(keyed, wallMs, syncedMs)) continue;
      const known = collection.map.get(keyed.key);
      // Expiry by this node's clock or settings alone is no reason for the sender to drop a record.
      if (collection.map.isAgedOut(keyed.record)) lacking.push(index);
      else if (known === undefined || isNewer(known, keyed.record)) obsolete.push(index);
    }
    return {
      custody: isStored(collection) && this.#replica.keeping !== null ? "disk" : "memory",
      lacking,
      obsolete,
    };
  }

  #merge(keyed: KeyedRecord, wallMs: number, sourceSyncedMs: number): boolean {
    this.counters.received++;
    const isNews = this.#replica.merge(keyed, wallMs, sourceSyncedMs);
    if (isNews) this.counters.news++;
    return isNews;
  }

  /** Waits until the collection `id` is stored. Resolves to false if the storage failed, which the keeper has logged. */
  async #whenStored(id: string): Promise<boolean> {
    const stored = this.#replica.keeping?.stored(id) ?? null;
    return (
      stored === null ||
      (await stored.then(
        () => true,
        () => false,
      ))
    );
  }
}

/** Returns the indexes of those `digests` that name no record of `branch`. */
function lackingOf(collection: Collection, branch: number, digests: readonly Digest[]): number[] {
  if (digests.length === 0) return [];
  const known = new Set<number>();
  for (const key of collection.digests.keysOfBranch(branch)) {
    const record = collection.map.get(key);
    if (record !== undefined) known.add(digestNumber(recordDigest(key, record)));
  }
  return digests.flatMap((digest, index) => (known.has(digestNumber(digest)) ? [] : [index]));
}
