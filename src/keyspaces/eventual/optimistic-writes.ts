/**
 * Writes that are sent without asking for timestamps first. Each holder reports in its confirmation whether it has a later value, so the
 * first round trip also serves as the inquiry. Only a write that has lost is stamped again and sent a second time.
 *
 * A second stamp must not undo a later call of this node. Other calls on the key therefore wait until the stamp is final.
 * @see docs/decisions/0037-tombstones-of-eventual-keyspaces.md
 */
import type { Timer } from "../../foundation/ports/clock.ts";
import { type HybridTime, laterTime } from "../crdt/hybrid-clock.ts";
import { compareStamps, type Stamp } from "../crdt/stamp.ts";
import type { Collection } from "./collection.ts";
import { type Demand, remainingDemand } from "./consistency.ts";
import type { Place } from "./owners.ts";
import type { RepairParts } from "./repair-parts.ts";
import type { KeyedRecord } from "./replica.ts";
import type { Confirmation, Confirmations } from "./spreading.ts";
import { lateReportError, type StampInquiries, waitOf } from "./stamp-inquiries.ts";

/** Writes that share their confirmations, and therefore one promise. Their stamps may change until `isFinal`. */
interface Batch {
  readonly collection: Collection;
  readonly place: Place;
  readonly confirmations: Confirmations;
  readonly writes: KeyedRecord[];
  readonly done: Promise<void>;
  /** Set once another call waits for one of the writes. */
  barrier: { readonly passed: Promise<void>; readonly pass: () => void; readonly timer: Timer } | null;
  isFinal: boolean;
}

/** Sends a record to its holders, and resolves when `demand` is met. */
type Replicate = (written: KeyedRecord, demand: Demand) => Promise<void>;

/** Tracks the optimistic writes of one node. A key has at most one at a time. */
export class OptimisticWrites {
  readonly #deps: RepairParts;
  readonly #inquiries: StampInquiries;
  readonly #replicate: Replicate;
  readonly #batches = new Map<Confirmations, Batch>();
  /** The batch of each key whose stamp is not final. */
  readonly #pending = new Map<Collection, Map<string, Batch>>();

  constructor(deps: RepairParts, inquiries: StampInquiries, replicate: Replicate) {
    this.#deps = deps;
    this.#inquiries = inquiries;
    this.#replicate = replicate;
  }

  isPending(collection: Collection, key: string): boolean {
    return this.#pending.get(collection)?.has(key) ?? false;
  }

  /**
   * Resolves when the required holders have `written`, and the other writes with these `confirmations`, with stamps above their earlier
   * values. Rejects with `TooFewAnswersError`.
   */
  confirm(
    collection: Collection,
    place: Place,
    written: KeyedRecord,
    confirmations: Confirmations,
  ): Promise<void> {
    const batch = this.#batches.get(confirmations) ?? this.#open(collection, place, confirmations);
    batch.writes.push(written);
    const byKey = this.#pending.get(collection);
    if (byKey === undefined) this.#pending.set(collection, new Map([[written.key, batch]]));
    else byKey.set(written.key, batch);
    return batch.done;
  }

  /**
   * Resolves when the pending writes of `keys` have their final stamps, which takes no longer than an inquiry. Returns null if there are
   * none. `keys` null stands for the whole collection.
   */
  whenFinal(collection: Collection, keys: readonly string[] | null): Promise<unknown> | null {
    const byKey = this.#pending.get(collection);
    if (byKey === undefined) return null;
    const batches = keys === null ? [...byKey.values()] : keys.flatMap((key) => byKey.get(key) ?? []);
    return batches.length === 0 ? null : Promise.all(batches.map((batch) => this.#barrierOf(batch)));
  }

  #open(collection: Collection, place: Place, confirmations: Confirmations): Batch {
    const done = confirmations.confirmed.then(
      () => this.#complete(batch),
      (error: unknown) => {
        this.#finalize(batch);
        throw error;
      },
    );
    const batch: Batch = {
      collection,
      place,
      confirmations,
      writes: [],
      done,
      barrier: null,
      isFinal: false,
    };
    this.#batches.set(confirmations, batch);
    return batch;
  }

  #barrierOf(batch: Batch): Promise<void> {
    if (batch.barrier !== null) return batch.barrier.passed;
    const { place, confirmations } = batch;
    let pass: () => void = () => {};
    const passed = new Promise<void>((resolve) => {
      pass = resolve;
    });
    const timer = this.#deps.node.clock.setTimer(waitOf(confirmations), () => {
      for (const { id } of place.living)
        if (!confirmations.received.some(({ peer }) => peer === id)) this.#inquiries.markSilent(id);
      this.#finalize(batch);
    });
    batch.barrier = { passed, pass, timer };
    return passed;
  }

  /** Sends those writes of a confirmed batch again that have lost. */
  async #complete(batch: Batch): Promise<void> {
    const { collection, writes } = batch;
    const { received } = batch.confirmations;
    // If a clock is far ahead, a holder that has not confirmed the batch may have later values too.
    const findings = received.some(({ revealsFastClock }) => revealsFastClock)
      ? await this.#inquiries.begin(
          collection,
          writes.map(({ key }) => key),
          this.#remaining(batch),
        )
      : null;
    // A repair may have delivered a write before it was resent, so the later value may be a reaction to it.
    const mayRestamp =
      !batch.isFinal && !this.#deps.replica.isClosed && !received.some(({ wasResent }) => wasResent);
    this.#finalize(batch);
    const repeated: Promise<void>[] = [];
    for (const written of writes) {
      const above = timeToExceed(written, received, findings?.above(written.key) ?? null);
      if (above === null) continue;
      repeated.push(
        mayRestamp
          ? this.#restamp(batch, written, above)
          : this.#failUnlessOverwrittenHere(batch, written, above),
      );
    }
    if (repeated.length > 0) await Promise.all(repeated);
  }

  #restamp(batch: Batch, { id, key, record }: KeyedRecord, above: HybridTime): Promise<void> {
    const { replica, node } = this.#deps;
    const restamped = replica.write(id, key, record.value, record.expiresMs, node.clock.wallMs(), above);
    return this.#replicate(restamped, this.#remaining(batch));
  }

  /** A write that cannot be stamped again still succeeds if a later write of this node has replaced it and exceeds `above`. */
  #failUnlessOverwrittenHere(batch: Batch, written: KeyedRecord, above: HybridTime): Promise<void> {
    const record = batch.collection.map.get(written.key);
    const { stamp } = written.record;
    const isOverwritten =
      batch.barrier !== null && record?.stamp.writer === stamp.writer && isAfter(record.stamp, stamp);
    if (!isOverwritten || isAfter(above, record.stamp))
      return Promise.reject(lateReportError(batch.place, batch.confirmations.consistency));
    return this.#replicate({ ...written, record }, this.#remaining(batch));
  }

  #remaining({ confirmations }: Batch): Demand {
    return remainingDemand(confirmations, this.#deps.node.clock.nowMs() - confirmations.beganMs);
  }

  #finalize(batch: Batch): void {
    if (batch.isFinal) return;
    batch.isFinal = true;
    const { collection, confirmations, writes, barrier } = batch;
    this.#batches.delete(confirmations);
    const byKey = this.#pending.get(collection);
    if (byKey?.size === writes.length) this.#pending.delete(collection);
    else for (const { key } of writes) byKey?.delete(key);
    barrier?.timer.cancel();
    barrier?.pass();
  }
}

/** Returns the time that a second stamp must exceed, or null if the first stamp has won. */
function timeToExceed(
  { key, record: { stamp } }: KeyedRecord,
  received: readonly Confirmation[],
  inquired: HybridTime | null,
): HybridTime | null {
  let above = inquired !== null && isAfter(inquired, stamp) ? inquired : null;
  for (const { report } of received) {
    if (report.horizonMs > stamp.ms) above = laterTime({ ms: report.horizonMs, count: 0 }, above ?? stamp);
    const held = report.conflicts.get(key);
    if (held !== undefined && compareStamps(held, stamp) > 0 && !followsConfirmation(held, received))
      above = laterTime(held, above ?? stamp);
  }
  return above;
}

/** Whether a holder issued `stamp` after it had confirmed the write. Such a value is really the later one, and must stay. */
function followsConfirmation(stamp: Stamp, received: readonly Confirmation[]): boolean {
  return received.some(
    ({ report }) =>
      report.writer === stamp.writer && stamp.ms >= report.clockMs && isAfter(stamp, report.latest),
  );
}

function isAfter(one: HybridTime, other: HybridTime): boolean {
  return laterTime(other, one) !== other;
}
