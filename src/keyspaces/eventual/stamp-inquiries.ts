/**
 * Finds out which timestamps a write must exceed. The later stamp wins, so a write would be lost if a replica already held a value from
 * a clock that is ahead. Unless this node is sure to know that value, it asks the holders of the key before it stamps the write.
 * The stamp never changes afterwards, because a second stamp could undo the write of a program that has seen the first.
 *
 * A holder that does not respond must not block writes. The write is then stamped above everything that the holder can have, as far as
 * this node knows the other clocks. This is the exception, because such stamps also extend the keyspace's TTL.
 * @see docs/decisions/0037-tombstones-of-eventual-keyspaces.md
 */
import type { NodeId } from "../../foundation/base/ids.ts";
import { type HybridTime, laterTime, TIME_ZERO } from "../crdt/hybrid-clock.ts";
import { branchOf } from "../crdt/range-digests.ts";
import type { Stamp } from "../crdt/stamp.ts";
import type { Collection } from "./collection.ts";
import { type Consistency, type Demand, needsOthers, TooFewAnswersError } from "./consistency.ts";
import { ANSWER_TIMEOUT_MS } from "./exchanges.ts";
import { needsOf } from "./needs.ts";
import type { Place } from "./owners.ts";
import { ASK_STAMPS, type HeldStamps, type Survey } from "./questions.ts";
import { Quota } from "./quota.ts";
import type { RepairParts } from "./repair-parts.ts";

/** Clocks that differ by less count as equal. Synchronised clocks stay far below this. */
const TOLERANCE_MS = 100;
/**
 * The longest time that a write waits for the holders. It never waits for more than a third of its timeout, which leaves time for
 * the confirmations.
 */
const WAIT_MS_MAX = 500;
/** After this time, repair has brought a value to all reachable holders. */
const SPREAD_MS = 10_000;
/** One inquiry covers at most this many groups, and this many bytes of their names. */
const GROUPS_MAX = 2_048;
const GROUP_BYTES_MAX = 128 * 1024;

/** What the holders of some groups have reported. */
export interface Findings {
  /** The time that a write of `group` must exceed; null if this node's own knowledge is enough. */
  above(group: string): HybridTime | null;
  /** Whether the members that the consistency level requires have responded. */
  readonly isComplete: boolean;
  readonly waitedMs: number;
}

/** The findings for a write that needs no inquiry. */
export const NO_FINDINGS: Findings = Object.freeze({ above: () => null, isComplete: true, waitedMs: 0 });

/** One request to the holders at `place`. All writes of a turn that wait for the same members share it. */
class Inquiry {
  readonly collection: Collection;
  readonly place: Place;
  readonly consistency: Consistency;
  readonly waitMs: number;
  /** A recheck also waits for members that were silent before. */
  readonly isRecheck: boolean;
  readonly groups: string[] = [];
  groupBytes = 0;
  /** The latest reported stamp of each group. */
  readonly stamps = new Map<string, Stamp>();
  /** Groups for which a member that has finished its first repair has responded. */
  readonly settled = new Set<string>();
  /** The members that have responded. */
  readonly responded: NodeId[] = [];
  /** The time before which the holders reject records. */
  horizon: HybridTime = TIME_ZERO;
  readonly findings: Promise<Findings>;
  resolve: (findings: Findings) => void = () => {};

  constructor(collection: Collection, place: Place, level: Consistency, waitMs: number, isRecheck: boolean) {
    this.collection = collection;
    this.place = place;
    this.consistency = level;
    this.waitMs = waitMs;
    this.isRecheck = isRecheck;
    this.findings = new Promise((resolve) => {
      this.resolve = resolve;
    });
  }

  add(group: string): void {
    this.groups.push(group);
    this.groupBytes += group.length;
  }

  get isFull(): boolean {
    return this.groups.length >= GROUPS_MAX || this.groupBytes >= GROUP_BYTES_MAX;
  }

  take({ horizonMs, groups }: HeldStamps): void {
    this.horizon = laterTime(this.horizon, { ms: horizonMs, count: 0 });
    for (const [at, group] of this.groups.entries()) {
      const { stamp = null, isWhole = false } = groups[at] ?? {};
      if (isWhole) this.settled.add(group);
      const known = this.stamps.get(group);
      if (stamp !== null && (known === undefined || laterTime(known, stamp) === stamp))
        this.stamps.set(group, stamp);
    }
  }

  /** Whether the responses of `peers` satisfy the consistency level. */
  isMetBy(peers: readonly NodeId[]): boolean {
    return new Quota(this.place, needsOf(this.consistency, this.place)).isMetBy(peers);
  }
}

export class StampInquiries {
  readonly #parts: RepairParts;
  /**
   * The offset of each member's hybrid clock from this node's monotonic clock. Network delays only lower an offset, so they never
   * make a clock appear fast.
   */
  readonly #offsetsMs = new Map<NodeId, number>();
  #offsetMsMax = Number.NEGATIVE_INFINITY;
  /** Members that have missed an inquiry. No write waits for them until they respond again. */
  readonly #silent = new Set<NodeId>();
  /** The places for which every live holder has either responded or timed out at least once. */
  readonly #introduced = new WeakSet<Place>();
  /** When this node first noticed the latest stamp of a collection, if that was ahead of its clock. */
  readonly #noticed = new WeakMap<Collection, { readonly ms: number; readonly atMs: number }>();
  /**
   * Until this time, all new stamps are placed above the result of `#ceiling`. That keeps the stamps that a client reserves for
   * one key rising when a silent holder returns.
   */
  #usesCeilingUntilMs = Number.NEGATIVE_INFINITY;
  #unsent: Inquiry[] = [];
  /** For each running inquiry, the function that ends it. */
  readonly #open = new Set<() => void>();
  #isClosed = false;

  constructor(parts: RepairParts) {
    this.#parts = parts;
  }

  /** Learns the clock and the latest stamps of `peer` from a repair. */
  surveyed(peer: NodeId, { clockMs, latest }: Survey): void {
    this.#heard(peer, clockMs);
    for (const [id, time] of latest) this.#parts.replica.collection(id).noteStamp(time);
  }

  /** Starts inquiries for those `groups` that need one. Returns null if a write can be stamped at once. The promise never rejects. */
  begin(collection: Collection, groups: readonly string[], demand: Demand): Promise<Findings> | null {
    const owners = this.#parts.neighbourhood.refresh(collection);
    let inquiries: Map<string, Inquiry> | null = null;
    for (const group of groups) {
      const place = owners.at(owners.isUniform ? 0 : branchOf(group));
      if (!this.#needsInquiry(collection, group, place, demand.consistency)) continue;
      inquiries ??= new Map();
      inquiries.set(group, this.#add(collection, place, group, demand.consistency, waitOf(demand), false));
    }
    return inquiries === null ? null : combined(inquiries);
  }

  /** Asks all members at `place`, and resolves with a time that no record of `collection` exceeds. */
  async latestOf(collection: Collection, place: Place, demand: Demand): Promise<HybridTime> {
    const { above } = await this.#add(collection, place, "", "all", waitOf(demand), false).findings;
    return laterTime(collection.latest, above("") ?? TIME_ZERO);
  }

  /** Whether the members that `demand` requires confirm that they hold no later value of `key` from another writer. */
  async confirmIsLatest(
    collection: Collection,
    place: Place,
    key: string,
    stamp: Stamp,
    { consistency, timeoutMs }: Demand,
  ): Promise<boolean> {
    const inquiry = this.#add(collection, place, key, consistency, timeoutMs, true);
    if (!(await inquiry.findings).isComplete) return false;
    const held = inquiry.stamps.get(key);
    return held === undefined || held.writer === stamp.writer || laterTime(held, stamp) === stamp;
  }

  /** Ends all inquiries with what they have found. Idempotent. */
  close(): void {
    this.#isClosed = true;
    for (const end of [...this.#open]) end();
  }

  #needsInquiry(collection: Collection, group: string, place: Place, consistency: Consistency): boolean {
    if (place.others.length === 0) return false;
    // Counters and sets usually need no inquiry, because each process writes its own records of them. Only a drop or a purge can
    // override those.
    if (!collection.isGrouped && (!place.isOwn || needsOthers(consistency))) return true;
    if (!this.#isIntroduced(place)) return true;
    const { replica, node } = this.#parts;
    const limitMs = replica.clock.read(node.clock.wallMs()) + TOLERANCE_MS;
    if (collection.latest.ms <= limitMs) return this.#fastestClockMs() > limitMs;
    if ((collection.map.get(group)?.stamp.ms ?? 0) > limitMs) return true;
    return this.#ceiling(collection, collection.isWhole(branchOf(group))) !== null;
  }

  /** Whether another member's clock, or a stamp in `collection`, is known to be ahead of this node's clock. */
  #knowsFastClock(collection: Collection): boolean {
    const { replica, node } = this.#parts;
    const limitMs = replica.clock.read(node.clock.wallMs()) + TOLERANCE_MS;
    return collection.latest.ms > limitMs || this.#fastestClockMs() > limitMs;
  }

  #isIntroduced(place: Place): boolean {
    if (this.#introduced.has(place)) return true;
    if (!place.living.every(({ id }) => this.#offsetsMs.has(id) || this.#silent.has(id))) return false;
    this.#introduced.add(place);
    return true;
  }

  /**
   * Returns an upper bound for the stamps of values that this node has not seen, or null if that bound is not ahead of its own
   * clock. `isSettled` says that the node knows all values that have finished replicating.
   */
  #ceiling(collection: Collection, isSettled: boolean): HybridTime | null {
    const { replica, node } = this.#parts;
    const limitMs = replica.clock.read(node.clock.wallMs()) + TOLERANCE_MS;
    const { latest } = collection;
    const countsLatest = latest.ms > limitMs && (this.#isSpreading(collection) || !isSettled);
    const fastest = { ms: Math.max(0, Math.floor(this.#fastestClockMs())), count: 0 };
    const ceiling = countsLatest ? laterTime(fastest, latest) : fastest;
    return ceiling.ms > limitMs ? ceiling : null;
  }

  #isSpreading(collection: Collection): boolean {
    const nowMs = this.#parts.node.clock.nowMs();
    const noticed = this.#noticed.get(collection);
    if (noticed?.ms === collection.latest.ms) return nowMs - noticed.atMs < SPREAD_MS;
    this.#noticed.set(collection, { ms: collection.latest.ms, atMs: nowMs });
    return true;
  }

  #fastestClockMs(): number {
    return this.#offsetMsMax + this.#parts.node.clock.nowMs();
  }

  /** Records a response of `peer`. */
  #heard(peer: NodeId, clockMs: number): void {
    const { node, neighbourhood } = this.#parts;
    this.#silent.delete(peer);
    this.#offsetsMs.set(peer, clockMs - node.clock.nowMs());
    const { others } = neighbourhood;
    if (this.#offsetsMs.size + this.#silent.size > others.length)
      for (const known of [this.#offsetsMs, this.#silent])
        for (const member of known.keys()) if (!others.includes(member)) known.delete(member);
    this.#offsetMsMax = Math.max(...this.#offsetsMs.values());
  }

  #add(
    collection: Collection,
    place: Place,
    group: string,
    consistency: Consistency,
    waitMs: number,
    isRecheck: boolean,
  ): Inquiry {
    if (this.#unsent.length === 0) this.#parts.node.clock.defer(() => this.#sendAll());
    let inquiry = this.#unsent.findLast(
      (each) =>
        each.place === place &&
        each.collection === collection &&
        each.consistency === consistency &&
        each.waitMs === waitMs &&
        each.isRecheck === isRecheck,
    );
    if (inquiry === undefined || inquiry.isFull) {
      inquiry = new Inquiry(collection, place, consistency, waitMs, isRecheck);
      this.#unsent.push(inquiry);
    }
    inquiry.add(group);
    return inquiry;
  }

  #sendAll(): void {
    for (const inquiry of this.#unsent.splice(0)) this.#send(inquiry);
    if (!this.#isClosed) this.#parts.node.flush();
  }

  #send(inquiry: Inquiry): void {
    const { clock } = this.#parts.node;
    const beganMs = clock.nowMs();
    const peers = this.#isClosed ? [] : inquiry.place.living.map(({ id }) => id);
    const awaited = new Set(peers.filter((peer) => inquiry.isRecheck || !this.#silent.has(peer)));
    const end = (): void => {
      if (!this.#open.delete(end)) return;
      timer.cancel();
      inquiry.resolve(this.#findingsOf(inquiry, clock.nowMs() - beganMs));
    };
    const timer = clock.setTimer(inquiry.waitMs, () => {
      for (const peer of awaited) this.#silent.add(peer);
      end();
    });
    this.#open.add(end);
    for (const peer of peers)
      void this.#ask(peer, inquiry).then(() => {
        awaited.delete(peer);
        if (this.#open.has(end) && (awaited.size === 0 || this.#hasEnough(inquiry))) end();
      });
    if (awaited.size === 0) end();
  }

  async #ask(peer: NodeId, inquiry: Inquiry): Promise<void> {
    const { exchanges } = this.#parts;
    const { collection, groups, waitMs } = inquiry;
    const options = { timeoutMs: Math.max(ANSWER_TIMEOUT_MS, waitMs) };
    const held = await exchanges.ask(peer, ASK_STAMPS, [collection.id, groups], options);
    if (held === null) {
      this.#silent.add(peer);
      return;
    }
    this.#heard(peer, held.clockMs);
    collection.noteStamp(held.latest);
    inquiry.responded.push(peer);
    inquiry.take(held);
  }

  /**
   * Whether the inquiry can end before all holders have responded. With equal clocks a write waits only for its consistency
   * level, so that `local-quorum` stays within its zone.
   */
  #hasEnough(inquiry: Inquiry): boolean {
    if (inquiry.responded.length === 0 || !inquiry.isMetBy(inquiry.responded)) return false;
    if (inquiry.isRecheck) return true;
    return this.#isIntroduced(inquiry.place) && !this.#knowsFastClock(inquiry.collection);
  }

  #findingsOf(inquiry: Inquiry, waitedMs: number): Findings {
    const { collection, place, stamps, settled, horizon, responded } = inquiry;
    const { clock } = this.#parts.node;
    const lacksReports = responded.length < place.others.length;
    const above = (group: string): HybridTime => {
      const held = laterTime(horizon, stamps.get(group) ?? TIME_ZERO);
      // New holders may not have received the value yet, although all of them have responded.
      const isSettled = settled.has(group) || collection.isWhole(branchOf(group));
      const isUncertain = lacksReports || !isSettled;
      if (!isUncertain && clock.nowMs() >= this.#usesCeilingUntilMs) return held;
      const ceiling = this.#ceiling(collection, isSettled);
      if (ceiling !== null && isUncertain) this.#usesCeilingUntilMs = clock.nowMs() + 2 * WAIT_MS_MAX;
      return laterTime(held, ceiling ?? TIME_ZERO);
    };
    return { above, isComplete: inquiry.isMetBy(responded), waitedMs };
  }
}

/** Returns the error for a write that its holders have confirmed, but that may not have replaced their value. */
export function lateReportError(place: Place, consistency: Consistency): TooFewAnswersError {
  const { needed } = new Quota(place, needsOf(consistency, place));
  const what =
    "the write may have lost to a value with a later timestamp, which its holders did not report in time";
  return new TooFewAnswersError(what, [], needed, false);
}

/** Returns how long a write may wait for the stamps of its holders, in milliseconds. */
function waitOf({ timeoutMs }: Demand): number {
  return Math.min(WAIT_MS_MAX, timeoutMs / 3);
}

/** Combines the findings of several inquiries, each for its own groups. */
async function combined(inquiries: ReadonlyMap<string, Inquiry>): Promise<Findings> {
  const distinct = [...new Set(inquiries.values())];
  const all = await Promise.all(distinct.map(({ findings }) => findings));
  const byInquiry = new Map<Inquiry | undefined, Findings | undefined>(
    distinct.map((each, at) => [each, all[at]]),
  );
  return {
    above: (group) => byInquiry.get(inquiries.get(group))?.above(group) ?? null,
    isComplete: all.every(({ isComplete }) => isComplete),
    waitedMs: Math.max(...all.map(({ waitedMs }) => waitedMs)),
  };
}
