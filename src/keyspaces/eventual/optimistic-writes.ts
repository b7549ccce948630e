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

/** A write whose stamp may still change. */
interface PendingWrite {
  readonly collection: Collection;
  readonly place: Place;
  readonly written: KeyedRecord;
  readonly confirmations: Confirmations;
  /** Set once another call waits for this write. */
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
  readonly #pending = new Map<Collection, Map<string, PendingWrite>>();

  constructor(deps: RepairParts, inquiries: StampInquiries, replicate: Replicate) {
    this.#deps = deps;
    this.#inquiries = inquiries;
    this.#replicate = replicate;
  }

  isPending(collection: Collection, key: string): boolean {
    return this.#pending.get(collection)?.has(key) ?? false;
  }

  /** Resolves when the required holders have `written` with a stamp above their earlier values. Rejects with `TooFewAnswersError`. */
  confirm(
    collection: Collection,
    place: Place,
    written: KeyedRecord,
    confirmations: Confirmations,
  ): Promise<void> {
    const write: PendingWrite = { collection, place, written, confirmations, barrier: null, isFinal: false };
    const byKey = this.#pending.get(collection);
    if (byKey === undefined) this.#pending.set(collection, new Map([[written.key, write]]));
    else byKey.set(written.key, write);
    return confirmations.confirmed.then(
      () =>
        confirmations.received.some(revealsFastClock) ? this.#inquire(write) : this.#complete(write, null),
      (error: unknown) => {
        this.#finalize(write);
        throw error;
      },
    );
  }

  /**
   * Resolves when the pending writes of `keys` have their final stamps, which takes no longer than an inquiry. Returns null if there are
   * none. `keys` null stands for the whole collection.
   */
  whenFinal(collection: Collection, keys: readonly string[] | null): Promise<unknown> | null {
    const byKey = this.#pending.get(collection);
    if (byKey === undefined || byKey.size === 0) return null;
    const writes = keys === null ? [...byKey.values()] : keys.flatMap((key) => byKey.get(key) ?? []);
    return writes.length === 0 ? null : Promise.all(writes.map((write) => this.#barrierOf(write)));
  }

  #barrierOf(write: PendingWrite): Promise<void> {
    if (write.barrier !== null) return write.barrier.passed;
    const { place, confirmations } = write;
    let pass: () => void = () => {};
    const passed = new Promise<void>((resolve) => {
      pass = resolve;
    });
    const timer = this.#deps.node.clock.setTimer(waitOf(confirmations), () => {
      for (const { id } of place.living)
        if (!confirmations.received.some(({ peer }) => peer === id)) this.#inquiries.markSilent(id);
      this.#finalize(write);
    });
    write.barrier = { passed, pass, timer };
    return passed;
  }

  /** Asks all holders. A clock is far ahead, so a holder that has not confirmed the write may have a later value. */
  async #inquire(write: PendingWrite): Promise<void> {
    const { key } = write.written;
    const findings = await this.#inquiries.begin(write.collection, [key], this.#remaining(write));
    await this.#complete(write, findings?.above(key) ?? null);
  }

  /** Stamps the write again if it has lost. `inquired` is the result of an additional inquiry. */
  #complete(write: PendingWrite, inquired: HybridTime | null): Promise<void> | undefined {
    const { written, confirmations, isFinal } = write;
    this.#finalize(write);
    const above = timeToExceed(written, confirmations.received, inquired);
    if (above === null) return undefined;
    const { replica, node } = this.#deps;
    // A repair may have delivered the write before it was resent, so the later value may be a reaction to it.
    if (isFinal || replica.isClosed || confirmations.received.some(({ wasResent }) => wasResent))
      return this.#failUnlessOverwrittenHere(write, above);
    const { id, key, record } = written;
    const restamped = replica.write(id, key, record.value, record.expiresMs, node.clock.wallMs(), above);
    return this.#replicate(restamped, this.#remaining(write));
  }

  /** A write that cannot be stamped again still succeeds if a later write of this node has replaced it and exceeds `above`. */
  #failUnlessOverwrittenHere(write: PendingWrite, above: HybridTime): Promise<void> {
    const { collection, place, written, confirmations } = write;
    const record = collection.map.get(written.key);
    const { stamp } = written.record;
    const isOverwritten =
      write.barrier !== null && record?.stamp.writer === stamp.writer && isAfter(record.stamp, stamp);
    if (!isOverwritten || isAfter(above, record.stamp))
      return Promise.reject(lateReportError(place, confirmations.consistency));
    return this.#replicate({ ...written, record }, this.#remaining(write));
  }

  #remaining({ confirmations }: PendingWrite): Demand {
    return remainingDemand(confirmations, this.#deps.node.clock.nowMs() - confirmations.beganMs);
  }

  #finalize(write: PendingWrite): void {
    if (write.isFinal) return;
    write.isFinal = true;
    this.#pending.get(write.collection)?.delete(write.written.key);
    write.barrier?.timer.cancel();
    write.barrier?.pass();
  }
}

function revealsFastClock(confirmation: Confirmation): boolean {
  return confirmation.revealsFastClock;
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
