/**
 * Tells the others of what was written here. All writes of a turn of the event loop travel together, and are confirmed together where somebody waits for
 * that. Who misses them fetches them later.
 */
import { RETRY_MS } from "../../foundation/base/backoff.ts";
import type { NodeId } from "../../foundation/base/ids.ts";
import { ByteWriter } from "../../foundation/encoding/byte-writer.ts";
import type { Collection } from "./collection.ts";
import { type Consistency, type Demand, TooFewAnswersError } from "./consistency.ts";
import { ANSWER_TIMEOUT_MS, type EventualPeers, type Exchanges } from "./exchanges.ts";
import { needsOf } from "./needs.ts";
import type { Place } from "./owners.ts";
import { ASK_KEEP, ASK_WRITE, type WriteReport } from "./questions.ts";
import { Quota } from "./quota.ts";
import { RecordWriter } from "./record-codec.ts";
import type { KeyedRecord } from "./replica.ts";
import type { StampInquiries } from "./stamp-inquiries.ts";

/** A message of more is not added to. */
const MESSAGE_BYTES_AIM = 128 * 1024;

/** One holder's response to a message of optimistic writes. */
export interface Confirmation {
  readonly peer: NodeId;
  readonly report: WriteReport;
  /** Whether an earlier attempt to send the message to this holder has failed. */
  readonly wasResent: boolean;
  /** Whether this node knew of a fast clock once it had read the report. */
  readonly revealsFastClock: boolean;
}

/** The progress of those writes in a message that have the same demand. */
export interface Confirmations extends Demand {
  readonly beganMs: number;
  /** The responses so far. Only optimistic writes collect them. */
  readonly received: readonly Confirmation[];
  readonly quota: Quota;
  /** Rejects with {@link TooFewAnswersError}. */
  readonly confirmed: Promise<void>;
}

/** What is told to the same members, as one message. */
class Parcel {
  readonly place: Place;
  /** The collection for which the holders report conflicts; null unless the writes are optimistic. */
  readonly reportOn: Collection | null;
  readonly bytes = new ByteWriter();
  readonly records = new RecordWriter(this.bytes);
  readonly waiters: Confirmations[] = [];
  readonly received: Confirmation[] = [];
  /** Keyspaces whose settings are in the message. */
  readonly introduced = new Set<string>();

  constructor(place: Place, reportOn: Collection | null) {
    this.place = place;
    this.reportOn = reportOn;
  }
}

export class Spreading {
  readonly #node: EventualPeers;
  readonly #exchanges: Exchanges;
  readonly #inquiries: StampInquiries;
  /** Of this turn. */
  #parcels: Parcel[] = [];
  readonly #open = new Set<Quota>();
  #closed = false;
  readonly #send = (): void => {
    const parcels = this.#parcels;
    this.#parcels = [];
    for (const parcel of parcels) this.#spread(parcel);
    this.#node.flush();
  };

  constructor(node: EventualPeers, exchanges: Exchanges, inquiries: StampInquiries) {
    this.#node = node;
    this.#exchanges = exchanges;
    this.#inquiries = inquiries;
  }

  /**
   * Sends a record to the other members at `place`. Returns null if `demand` requires no confirmation. `settings` travel along, for
   * peers that must know them before they confirm. An optimistic write passes its collection as `reportOn`.
   */
  tell(
    place: Place,
    { id, key, record }: KeyedRecord,
    demand: Demand,
    settings: KeyedRecord | null = null,
    reportOn: Collection | null = null,
  ): Confirmations | null {
    if (this.#closed || place.others.length === 0) {
      const waiters = this.#confirmationsFor(place, demand, []);
      waiters?.quota.end();
      return waiters;
    }
    const parcel = this.#parcelTo(place, reportOn);
    if (settings !== null && !parcel.introduced.has(settings.key)) {
      parcel.introduced.add(settings.key);
      parcel.records.write(settings.id, settings.key, settings.record);
    }
    parcel.records.write(id, key, record);
    if (demand.consistency === "none") return null;
    for (const each of parcel.waiters)
      if (each.consistency === demand.consistency && each.timeoutMs === demand.timeoutMs) return each;
    const waiters = this.#confirmationsFor(place, demand, parcel.received);
    if (waiters === null) return null;
    parcel.waiters.push(waiters);
    this.#open.add(waiters.quota);
    return waiters;
  }

  /** Whether an optimistic write with these terms waits for the end of this turn. */
  hasUnsent(collection: Collection, place: Place, consistency: Consistency): boolean {
    for (const parcel of this.#parcels)
      if (parcel.place === place && parcel.reportOn === collection)
        return parcel.waiters[0]?.consistency === consistency;
    return false;
  }

  /** Whoever waits has waited in vain. Idempotent. */
  close(): void {
    this.#closed = true;
    for (const quota of this.#open) quota.end();
    this.#open.clear();
  }

  #confirmationsFor(
    place: Place,
    { consistency, timeoutMs }: Demand,
    received: readonly Confirmation[],
  ): Confirmations | null {
    const needs = needsOf(consistency, place);
    if (needs.length === 0) return null;
    const quota = new Quota(place, needs);
    const beganMs = this.#node.clock.nowMs();
    return { consistency, timeoutMs, beganMs, received, quota, confirmed: confirmedBy(quota) };
  }

  #parcelTo(place: Place, reportOn: Collection | null): Parcel {
    if (this.#parcels.length === 0) this.#node.clock.defer(this.#send);
    for (let at = this.#parcels.length - 1; at >= 0; at--) {
      const parcel = this.#parcels[at];
      if (parcel?.place === place && parcel.reportOn === reportOn && parcel.bytes.length < MESSAGE_BYTES_AIM)
        return parcel;
    }
    const parcel = new Parcel(place, reportOn);
    this.#parcels.push(parcel);
    return parcel;
  }

  #spread(parcel: Parcel): void {
    const { place, bytes, waiters } = parcel;
    const message = bytes.take();
    if (waiters.length === 0) {
      for (const peer of place.others) this.#exchanges.tell(peer, message);
      return;
    }
    const timers = waiters.map(({ quota, timeoutMs }) =>
      this.#node.clock.setTimer(timeoutMs, () => {
        quota.end();
        this.#open.delete(quota);
      }),
    );
    const isOver = (): boolean => waiters.every(({ quota }) => quota.isOver);
    const confirmed = (peer: NodeId): void => {
      for (const { quota } of waiters) {
        quota.answer(peer);
        if (quota.isOver) this.#open.delete(quota);
      }
      if (isOver()) for (const timer of timers) timer.cancel();
    };
    // A confirmation waits for the peer's disk, so it gets as long as the caller allows.
    const timeoutMs = Math.max(ANSWER_TIMEOUT_MS, ...waiters.map((each) => each.timeoutMs));
    const insist = async (peer: NodeId, wasResent: boolean): Promise<void> => {
      if (await this.#request(peer, parcel, message, timeoutMs, wasResent)) confirmed(peer);
      else if (!isOver() && !this.#closed)
        this.#node.clock.setTimer(RETRY_MS.link, () => {
          if (!isOver() && !this.#closed) void insist(peer, true);
        });
    };
    for (const peer of place.others) void insist(peer, false);
  }

  /** Sends `message` once. Resolves to null if `peer` does not confirm it. */
  #request(
    peer: NodeId,
    { reportOn, received }: Parcel,
    message: Uint8Array,
    timeoutMs: number,
    wasResent: boolean,
  ): Promise<boolean | null> {
    if (reportOn === null) return this.#exchanges.ask(peer, ASK_KEEP, message, { timeoutMs });
    const use = (report: WriteReport): true => {
      this.#inquiries.reported(peer, reportOn, report);
      received.push({ peer, report, wasResent, revealsFastClock: this.#inquiries.knowsFastClock(reportOn) });
      return true;
    };
    return this.#exchanges.ask(peer, ASK_WRITE, { id: reportOn.id, records: message }, { timeoutMs, use });
  }
}

async function confirmedBy(quota: Quota): Promise<void> {
  if (await quota.over) return;
  throw new TooFewAnswersError(
    "this node has applied the write and will replicate it",
    quota.answered,
    quota.needed,
    false,
  );
}
