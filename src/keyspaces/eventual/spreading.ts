/**
 * Tells the others of what was written here. All writes of a turn of the event loop travel together, and are confirmed together where somebody waits for
 * that. Who misses them fetches them later.
 */
import { RETRY_MS } from "../../foundation/base/backoff.ts";
import type { NodeId } from "../../foundation/base/ids.ts";
import { ByteWriter } from "../../foundation/encoding/byte-writer.ts";
import { APPLIED_HERE, type Demand, TooFewAnswersError } from "./consistency.ts";
import { ANSWER_TIMEOUT_MS, type EventualPeers, type Exchanges } from "./exchanges.ts";
import { needsOf } from "./needs.ts";
import type { Place } from "./owners.ts";
import { ASK_KEEP } from "./questions.ts";
import { Quota } from "./quota.ts";
import { RecordWriter } from "./record-codec.ts";
import type { KeyedRecord } from "./replica.ts";
import { SecondCopies, type SecondCopy } from "./second-copies.ts";

/** A message of more is not added to. */
const MESSAGE_BYTES_AIM = 128 * 1024;

/** The progress of those writes in a message that have the same demand. */
interface Confirmations extends Demand {
  readonly quota: Quota;
  /** Rejects with {@link TooFewAnswersError}. */
  readonly confirmed: Promise<void>;
}

/** What is told to the same members, as one message. */
class Parcel {
  readonly place: Place;
  readonly bytes = new ByteWriter();
  readonly records = new RecordWriter(this.bytes);
  readonly waiters: Confirmations[] = [];
  /** The waits of writes at the level `one-if-reachable`. null: the message has no such write. */
  secondCopies: SecondCopy[] | null = null;
  /** Keyspaces whose settings are in the message. */
  readonly introduced = new Set<string>();

  constructor(place: Place) {
    this.place = place;
  }
}

export class Spreading {
  readonly #node: EventualPeers;
  readonly #exchanges: Exchanges;
  /** Of this turn. */
  #parcels: Parcel[] = [];
  readonly #open = new Set<Quota>();
  readonly #secondCopies: SecondCopies;
  #closed = false;
  readonly #send = (): void => {
    const parcels = this.#parcels;
    this.#parcels = [];
    for (const parcel of parcels) this.#spread(parcel);
    this.#node.flush();
  };

  constructor(node: EventualPeers, exchanges: Exchanges) {
    this.#node = node;
    this.#exchanges = exchanges;
    this.#secondCopies = new SecondCopies(node);
  }

  /**
   * Sends a record to the other members at `place`. Returns null if `demand` requires no confirmation. `settings` travel along, for
   * peers that must know them before they confirm. Rejects with {@link TooFewAnswersError}.
   */
  tell(
    place: Place,
    { id, key, record }: KeyedRecord,
    demand: Demand,
    settings: KeyedRecord | null = null,
  ): Promise<void> | null {
    if (this.#closed || place.others.length === 0) {
      const waiters = confirmationsFor(place, demand);
      waiters?.quota.end();
      return waiters?.confirmed ?? null;
    }
    const parcel = this.#parcelTo(place);
    if (settings !== null && !parcel.introduced.has(settings.key)) {
      parcel.introduced.add(settings.key);
      parcel.records.write(settings.id, settings.key, settings.record);
    }
    parcel.records.write(id, key, record);
    if (demand.consistency === "none") return null;
    if (demand.consistency === "one-if-reachable") return this.#secondCopy(parcel, demand.timeoutMs);
    for (const each of parcel.waiters)
      if (each.consistency === demand.consistency && each.timeoutMs === demand.timeoutMs)
        return each.confirmed;
    const waiters = confirmationsFor(place, demand);
    if (waiters === null) return null;
    parcel.waiters.push(waiters);
    this.#open.add(waiters.quota);
    return waiters.confirmed;
  }

  /** @see SecondCopies.met */
  met(peer: NodeId): void {
    this.#secondCopies.met(peer);
  }

  /** Whoever waits has waited in vain. Idempotent. */
  close(): void {
    this.#closed = true;
    for (const quota of this.#open) quota.end();
    this.#open.clear();
    this.#secondCopies.close();
  }

  #secondCopy(parcel: Parcel, timeoutMs: number): Promise<void> | null {
    // Unreachable holders are asked too, because a confirmation shows that they are back.
    parcel.secondCopies ??= [];
    const shared = parcel.secondCopies.find((each) => each.timeoutMs === timeoutMs);
    if (shared !== undefined) return shared.confirmed;
    const wait = this.#secondCopies.begin(parcel.place, timeoutMs);
    if (wait !== null) parcel.secondCopies.push(wait);
    return wait?.confirmed ?? null;
  }

  #parcelTo(place: Place): Parcel {
    if (this.#parcels.length === 0) this.#node.clock.defer(this.#send);
    for (let at = this.#parcels.length - 1; at >= 0; at--) {
      const parcel = this.#parcels[at];
      if (parcel?.place === place && parcel.bytes.length < MESSAGE_BYTES_AIM) return parcel;
    }
    const parcel = new Parcel(place);
    this.#parcels.push(parcel);
    return parcel;
  }

  #spread({ place, bytes, waiters, secondCopies }: Parcel): void {
    const message = bytes.take();
    if (waiters.length === 0 && secondCopies === null) {
      for (const peer of place.others) this.#exchanges.tell(peer, message);
      return;
    }
    const timers = waiters.map(({ quota, timeoutMs }) =>
      this.#node.clock.setTimer(timeoutMs, () => {
        quota.end();
        this.#open.delete(quota);
      }),
    );
    const copies = secondCopies ?? [];
    const isOver = (): boolean =>
      waiters.every(({ quota }) => quota.isOver) && copies.every(({ awaited }) => awaited.size === 0);
    const confirmed = (peer: NodeId): void => {
      this.#secondCopies.confirmed(peer, copies);
      for (const { quota } of waiters) {
        quota.answer(peer);
        if (quota.isOver) this.#open.delete(quota);
      }
      if (waiters.every(({ quota }) => quota.isOver)) for (const timer of timers) timer.cancel();
    };
    // A confirmation waits for the peer's disk, so it gets as long as the caller allows.
    const timeoutMs = Math.max(ANSWER_TIMEOUT_MS, ...[...waiters, ...copies].map((each) => each.timeoutMs));
    const insist = async (peer: NodeId): Promise<void> => {
      if (await this.#exchanges.ask(peer, ASK_KEEP, message, { timeoutMs })) {
        confirmed(peer);
        return;
      }
      if (isOver() || this.#closed) return;
      if (copies.length > 0) this.#secondCopies.missed(peer);
      this.#node.clock.setTimer(RETRY_MS.link, () => {
        if (!isOver() && !this.#closed) void insist(peer);
      });
    };
    for (const peer of place.others) void insist(peer);
  }
}

/** Returns null if `demand` requires no confirmation at `place`. */
function confirmationsFor(place: Place, { consistency, timeoutMs }: Demand): Confirmations | null {
  const needs = needsOf(consistency, place);
  if (needs.length === 0) return null;
  const quota = new Quota(place, needs);
  return { consistency, timeoutMs, quota, confirmed: confirmedBy(quota) };
}

async function confirmedBy(quota: Quota): Promise<void> {
  if (await quota.over) return;
  throw new TooFewAnswersError(APPLIED_HERE, quota.answered, quota.needed, false);
}
