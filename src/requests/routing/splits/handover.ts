/**
 * Reroutes a router's requests after a split or a merge. A write that may have reached its shard waits for that shard's reply,
 * which is its result or a refusal that is final. Everything else is addressed again at once.
 *
 * Invariants:
 * - Ordered requests to a shard and its descendants are decided in the order in which they were made.
 * - The requests of one `origin` that a split has addressed anew are sent one at a time, because the new shards may have key locks.
 * - A transaction that a split has interrupted begins again only behind the requests that are held here.
 * - A routed request is sent to a shard only when that shard has confirmed the layout by which it was addressed. Otherwise a
 *   count would include the keys of a child twice or never, and a transaction could hold the parent while it waits for the child.
 * @see docs/decisions/0062-splits-and-merges.md
 */

import { Backoff } from "../../../foundation/base/backoff.ts";
import type { CremaError } from "../../../foundation/base/errors.ts";
import { ANY_SHARD, type ShardId } from "../../../foundation/base/ids.ts";
import type { Clock, Timer } from "../../../foundation/ports/clock.ts";
import type { Job } from "../../../storage/shard/cross-shard/trial.ts";
import type { ShardCommands } from "../../../storage/shard/execution/command-table.ts";
import type { LogOp } from "../../../storage/shard/log-op.ts";
import {
  isMisplaced,
  isShardSplit,
  OUT_OF_TURN,
  type Reply,
  SHARD_SPLIT,
} from "../../../storage/shard/reply.ts";
import type { ReplySink } from "../../../storage/shard/shard-api.ts";
import { isRouted, ownerAfterSplit } from "../../../storage/shard/split/split-routing.ts";
import { isScript } from "../../../storage/shard/transactions/step.ts";
import { GatheredReplies, PartSink } from "../gathered-replies.ts";
import {
  isLocalRead,
  misplacedError,
  noLeaderError,
  type PendingRequest,
  type RoutedRequest,
} from "../pending-request.ts";
import type { ShardLane } from "../shard-lane.ts";
import { attributeTimeout } from "../stalled-client-error.ts";
import { type Merge, mergeOf, ownerOf, replan } from "./replan.ts";
import type { RoutingLayout } from "./routing-layout.ts";
import { spreadJob } from "./spread-requests.ts";

const CONFIRMATION_TIMEOUT_MS = 5_000;
/** The backoff between two polls of a shard that has not split or merged yet. */
const POLL_BACKOFF = Object.freeze({ firstMs: 2, maxMs: 100 });

export interface HandoverDeps {
  readonly clock: Clock;
  readonly layout: RoutingLayout;
  readonly commands: ShardCommands;
  lane(shard: ShardId): ShardLane;
  lanes(): Iterable<ShardLane>;
  /** Puts `request` into its lane. */
  submit(request: RoutedRequest): void;
  /** Called when a request is held, so that the router checks its deadline. */
  onHeld(): void;
  /** Starts a transaction. `isExclusive`: earlier writes have ended and later requests wait for it, so it must not be held here again. */
  transact(job: Job, formerCount: number, deadlineMs: number, sink: ReplySink, isExclusive: boolean): void;
}

/** A transaction that waits for earlier requests. */
interface HeldJob {
  readonly job: Job;
  readonly deadlineMs: number;
  readonly sink: ReplySink;
}

interface Held {
  request: RoutedRequest | HeldJob;
  /** The shard count with which the request was routed, or 0 if that is unknown. */
  readonly count: number;
  /** `sent`: the request may have reached its shard. `running`: the request runs as a transaction. */
  state: "sent" | "waiting" | "running" | "done";
  /** Set if a split has addressed the request anew, and it must follow the earlier requests of its caller. @see ReplySink.origin */
  readonly origin?: object | undefined;
}

export class Handover {
  readonly #deps: HandoverDeps;
  #held: Held[] = [];
  readonly #sent = new Map<PendingRequest, Held>();
  /** Shards that are equal modulo this number are one family: all held requests were addressed by at least this many shards. */
  #familyCount = 1;
  /** Families with a held request that later ones must not overtake. */
  #blocked = new Set<number>();
  /** The timer for the next layout confirmation of each shard, or null while a confirmation is in flight. */
  readonly #confirming = new Map<ShardId, Timer | null>();
  #isDraining = false;
  #isDrainDue = false;
  /** Whether a held request waits for writes that are in their lanes. */
  #awaitsLanes = false;
  /** Whether a request that follows its origin has been let through since the last sweep, and when that sweep was. */
  #hasFollowed = false;
  #sweptMs = 0;

  constructor(deps: HandoverDeps) {
    this.#deps = deps;
  }

  /** The number of held requests that are in no lane. */
  get size(): number {
    return this.#held.length - this.#sent.size;
  }

  /** Whether an ordered request may enter `lane` now. */
  admits(lane: ShardLane): boolean {
    if (lane.routedBy !== this.#deps.layout.version) return false;
    return (
      this.#held.length === 0 || (!this.#isDraining && !this.#blocked.has(lane.shard % this.#familyCount))
    );
  }

  /** Holds `request` if it has to wait, and returns whether it did. */
  holds(lane: ShardLane, request: RoutedRequest): boolean {
    if (this.admits(lane) || !this.#needsLayout(request)) return false;
    if (!request.isOrdered && lane.routedBy === this.#deps.layout.version) return false;
    this.#hold(request, this.#deps.layout.isMerged(lane.shard) ? 0 : this.#deps.layout.map.count);
    return true;
  }

  /** Like {@link holds}, for a transaction on several shards. A single-shard transaction is held as a write. */
  holdsJob(job: Job, deadlineMs: number, sink: ReplySink): boolean {
    if (this.#held.length === 0) return false;
    const shards = new Set([...job.steps, ...job.conditions].map(({ shard }) => shard));
    if (shards.size === 1 && !shards.has(ANY_SHARD)) return false;
    const held = { job, deadlineMs, sink };
    if (!this.#isDraining && !this.#familiesOf(held).some((family) => this.#blocked.has(family)))
      return false;
    this.#hold(held, this.#deps.layout.map.count);
    return true;
  }

  /** Holds a transaction for rerouting. It was routed with `count` shards, which may be outdated. */
  readdress(job: HeldJob, count: number): void {
    this.#hold(job, count);
  }

  /** The layout has changed from `formerCount` shards. Takes over the routed requests of the lanes, which are older than all held ones. */
  begin(formerCount: number): void {
    const taken: Held[] = [];
    const unsent: (readonly [ShardLane, PendingRequest])[] = [];
    for (const lane of this.#deps.lanes())
      for (const pending of lane.unanswered()) {
        if (this.#sent.has(pending) || (pending.command !== null && !this.#isRouted(pending.command)))
          continue;
        const held: Held = { request: pending.asRouted(), count: formerCount, state: "sent" };
        taken.push(held);
        this.#sent.set(pending, held);
        if (pending.kind !== "write" || pending.uncertain === 0) unsent.push([lane, pending]);
      }
    const formerFamilies = this.#held.length === 0 ? formerCount : this.#familyCount;
    this.#familyCount = Math.min(formerFamilies, this.#deps.layout.map.count);
    this.#held = [...taken, ...this.#held];
    for (const held of this.#held) this.#block(held);
    for (const [lane, pending] of unsent) lane.withdraw(pending, SHARD_SPLIT);
    this.#drainSoon();
  }

  /** Whether `pending` was addressed by an earlier layout, and is sent again unless its shard has applied it. */
  awaits(pending: PendingRequest): boolean {
    return this.#sent.has(pending);
  }

  /** `pending` has left its lane with `reply`. Returns whether it will be sent again, so that its caller must not be answered. */
  retries(pending: PendingRequest, reply: Reply): boolean {
    const held = this.#sent.size === 0 ? undefined : this.#sent.get(pending);
    if (held === undefined) return isMisplaced(reply) && this.#holdIfKeysMoved(pending);
    this.#sent.delete(pending);
    this.#drainSoon();
    const isRefused = isShardSplit(reply) || isMisplaced(reply);
    // A persistent request may have lost its deadline meanwhile. The lane has given its number back.
    held.request = pending.asRouted();
    held.state = isRefused ? "waiting" : "done";
    return isRefused;
  }

  /** Must be called when a request has left its lane, because held requests may wait for that. */
  onFinished(): void {
    if (this.#awaitsLanes) this.#drainSoon();
  }

  /** Fails the requests whose deadline has passed. `lateMs` is the time for which a client's event loop was blocked. */
  sweep(nowMs: number, lateMs: number): void {
    // The time in which the requests of one origin take turns does not count, because a long pipeline needs many round trips.
    const pausedMs = this.#hasFollowed ? Math.min(nowMs - this.#sweptMs, CONFIRMATION_TIMEOUT_MS) : 0;
    for (const held of pausedMs > 0 ? this.#held : [])
      held.request = { ...held.request, deadlineMs: held.request.deadlineMs + pausedMs };
    this.#hasFollowed = false;
    this.#sweptMs = nowMs;
    const late = (held: Held): boolean => held.request.deadlineMs <= nowMs;
    if (this.#held.length > 0)
      this.#fail(late, attributeTimeout(noLeaderError("a request during a split or merge"), lateMs));
  }

  /** Fails all requests that are in no lane. */
  close(error: CremaError): void {
    for (const timer of this.#confirming.values()) timer?.cancel();
    this.#confirming.clear();
    this.#fail(() => true, error);
  }

  /** Holds `pending` for rerouting if its keys belong to another shard. A caller may have chosen the shard before a split. */
  #holdIfKeysMoved(pending: PendingRequest): boolean {
    const { layout, commands } = this.#deps;
    const request = pending.asRouted();
    if (layout.version === 0 || !request.isOrdered) return false;
    if (ownerOf(request, layout.map, commands) === request.shard) return false;
    this.#hold(request, 0);
    return true;
  }

  #hold(request: RoutedRequest | HeldJob, count: number): void {
    const { map } = this.#deps.layout;
    if (this.#held.length === 0)
      this.#familyCount = map.layout.foundingShards === undefined ? map.count : map.count / 2;
    const held: Held = { request, count, state: "waiting" };
    this.#held.push(held);
    this.#block(held);
    this.#deps.onHeld();
    this.#drainSoon();
  }

  #block({ request }: Held): void {
    if (isOrdered(request)) for (const family of this.#familiesOf(request)) this.#blocked.add(family);
  }

  #familiesOf(request: RoutedRequest | HeldJob): readonly number[] {
    const shards = "job" in request ? [...request.job.steps, ...request.job.conditions] : [request];
    if (shards.some(({ shard }) => shard === ANY_SHARD))
      return Array.from({ length: this.#familyCount }, (_, at) => at);
    return shards.map(({ shard }) => shard % this.#familyCount);
  }

  #drainSoon(): void {
    if (this.#isDrainDue) return;
    this.#isDrainDue = true;
    this.#deps.clock.defer(() => this.#drain());
  }

  /** Sends the held requests that wait for no earlier one. Requests that callers make meanwhile join at the end. */
  #drain(): void {
    this.#isDrainDue = false;
    this.#isDraining = true;
    this.#awaitsLanes = false;
    this.#blocked = new Set();
    const kept: Held[] = [];
    const busyShards = new Set([...this.#sent.keys()].map(({ shard }) => shard));
    for (const held of this.#held) this.#dispatch(held, kept, busyShards);
    this.#held = kept;
    this.#isDraining = false;
  }

  /** Sends `held`, or adds it to `kept` if it must wait. `busyShards` have writes in flight from an earlier layout. */
  #dispatch(held: Held, kept: Held[], busyShards: ReadonlySet<ShardId>): void {
    const { layout } = this.#deps;
    const { request, count } = held;
    let parts: readonly RoutedRequest[] = [];
    if (held.state === "waiting" && !this.#isBehind(request)) {
      held.state = "done";
      if ("job" in request) this.#deps.transact(request.job, count, request.deadlineMs, request.sink, false);
      else if (count !== layout.map.count || layout.isMerged(request.shard))
        parts = this.#replan(held, request);
      else if (!this.#awaitsOrigin(held, request)) this.#sendIfConfirmed(held, request, busyShards);
    }
    if (held.state !== "done") {
      kept.push(held);
      this.#block(held);
    }
    const origin = count < layout.map.count ? (held.origin ?? request.sink.origin) : undefined;
    for (const part of parts)
      this.#dispatch({ request: part, count: layout.map.count, state: "waiting", origin }, kept, busyShards);
  }

  #isBehind(request: RoutedRequest | HeldJob): boolean {
    return isOrdered(request) && this.#familiesOf(request).some((family) => this.#blocked.has(family));
  }

  /** Lets `held` wait if its caller has an unanswered request in the family, and returns whether it did. */
  #awaitsOrigin(held: Held, { shard }: RoutedRequest): boolean {
    if (held.origin === undefined) return false;
    const isEarlier = (lane: ShardLane): boolean =>
      lane.shard % this.#familyCount === shard % this.#familyCount &&
      lane.unanswered().some(({ sink }) => sink.origin === held.origin);
    if (![...this.#deps.lanes()].some(isEarlier)) return false;
    held.state = "waiting";
    this.#awaitsLanes = true;
    return true;
  }

  #sendIfConfirmed(held: Held, request: RoutedRequest, busyShards: ReadonlySet<ShardId>): void {
    const lane = this.#deps.lane(request.shard);
    if (lane.routedBy === this.#deps.layout.version || !this.#needsLayout(request)) {
      this.#hasFollowed ||= held.origin !== undefined;
      this.#deps.submit(request);
      return;
    }
    held.state = "waiting";
    if (!busyShards.has(request.shard)) this.#confirm(lane);
  }

  /** Returns the requests that take the place of `request`, unless it is refused or becomes a transaction. */
  #replan(held: Held, request: RoutedRequest): readonly RoutedRequest[] {
    const { layout, commands } = this.#deps;
    // These requests are steps of a larger operation, which restarts.
    if (
      !request.isOrdered ||
      request.command?.type === "pipeline" ||
      request.query?.type.startsWith("marked-")
    ) {
      this.#refuse(request, misplacedError(request.shard));
      return [];
    }
    const { requests, merge } = replan(request, held.count, layout.map, commands);
    const { command } = request;
    const script = command !== null && "order" in command ? command.order : null;
    // Only the script's former shard knows its predecessor.
    if (script?.after !== undefined) {
      request.sink.reply(OUT_OF_TURN);
      return [];
    }
    // With a single shard, the sender relied on the script using no other shard.
    const mayLeave = held.count === 1 && script !== null;
    const owner = requests[0]?.shard ?? request.shard;
    if (owner !== ANY_SHARD && !mayLeave && this.#staysWhole(request, held.count, owner))
      return this.#withSinks(requests, merge, request.sink);
    // A blocking command cannot be a step. Its owner begins it again across shards.
    if (command?.type === "wait") request.sink.reply(SHARD_SPLIT);
    else this.#runAsTransaction(held, request);
    return [];
  }

  /**
   * Returns false for a transaction that may need another shard than `owner`. Any other transaction is sent again like a plain write.
   * Running each one alone would cost it a round trip, and the renewals of leases that queue behind them would come too late.
   */
  #staysWhole({ shard, command }: RoutedRequest, formerCount: number, owner: ShardId): boolean {
    if (command?.type !== "transaction") return true;
    const { layout, commands } = this.#deps;
    return (
      command.conditions.every(({ key }) => ownerAfterSplit(layout.map, shard, key, formerCount) === owner) &&
      command.steps.every(
        (step) =>
          !isScript(step) &&
          mergeOf(step) === undefined &&
          ownerOf({ ...step, shard }, layout.map, commands, formerCount) === owner,
      )
    );
  }

  #withSinks(requests: readonly RoutedRequest[], merge: Merge, sink: ReplySink): readonly RoutedRequest[] {
    if (requests.length === 1) return requests;
    const reply = (replies: Reply): void => sink.reply(merge(replies as readonly Reply[]));
    const whole = new GatheredReplies(requests, { reply, fail: (error) => sink.fail(error) });
    return requests.map((request, at) => ({ ...request, sink: new PartSink(whole, at) }));
  }

  /** Runs `request` alone in its family. A further split could otherwise send an earlier write again after it. */
  #runAsTransaction(held: Held, request: RoutedRequest): void {
    if (this.#hasWritesInLanes(request.shard % this.#familyCount)) {
      held.state = "waiting";
      this.#awaitsLanes = true;
      return;
    }
    held.state = "running";
    const { job, sink } = spreadJob(request, () => {
      held.state = "done";
      this.#drainSoon();
    });
    this.#deps.transact(job, held.count, request.deadlineMs, sink, true);
  }

  #hasWritesInLanes(family: number): boolean {
    const isWrite = ({ isOrdered, command }: PendingRequest): boolean =>
      isOrdered && command !== null && isRouted(command);
    return [...this.#deps.lanes()].some(
      (lane) => lane.shard % this.#familyCount === family && lane.unanswered().some(isWrite),
    );
  }

  /**
   * Whether `request` must wait until its shard confirms the layout. A local read of keys is not ordered with writes in flight,
   * but a parent lacks its child's keys until they have merged. A read of a whole shard must count those keys once.
   */
  #needsLayout(request: RoutedRequest): boolean {
    const { layout } = this.#deps;
    if (!isLocalRead(request.kind)) return request.command === null || this.#isRouted(request.command);
    return (
      mergeOf(request) !== undefined ||
      (layout.map.layout.halvings !== undefined && !layout.hasArrived(request.shard))
    );
  }

  /** Whether `command` is rerouted. `end-waits` is after a merge, which moves all blocked calls; a split leaves a reply for each. */
  #isRouted(command: LogOp): boolean {
    return (
      isRouted(command) ||
      (command.type === "end-waits" && this.#deps.layout.map.layout.halvings !== undefined)
    );
  }

  /** Sends the layout version to the shard of `lane` repeatedly, until the shard has reached that version. */
  #confirm(lane: ShardLane, backoff = new Backoff(POLL_BACKOFF)): void {
    const { clock, layout } = this.#deps;
    const { shard } = lane;
    if (this.#confirming.has(shard)) return;
    this.#confirming.set(shard, null);
    const layoutVersion = layout.version;
    const again = (): void => {
      const ask = (): void => {
        this.#confirming.delete(shard);
        if (layoutVersion !== layout.version) this.#drainSoon();
        else if (this.#held.length > 0) this.#confirm(lane, backoff);
      };
      if (this.#confirming.has(shard)) this.#confirming.set(shard, clock.setTimer(backoff.next(), ask));
    };
    const sink: ReplySink = {
      reply: (reply) => {
        if (typeof reply !== "number" || reply < layoutVersion) {
          again();
          return;
        }
        this.#confirming.delete(shard);
        lane.routedBy = layoutVersion;
        this.#drainSoon();
      },
      fail: (error) => {
        const waitsHere = ({ request }: Held): boolean =>
          "shard" in request && request.shard === shard && request.deadlineMs !== Number.POSITIVE_INFINITY;
        if (!error.ambiguous) this.#fail(waitsHere, error);
        again();
      },
    };
    const deadlineMs = clock.nowMs() + CONFIRMATION_TIMEOUT_MS;
    const command = { type: "follow-split", layoutVersion } as const;
    this.#deps.submit({
      shard,
      kind: "write",
      command,
      query: null,
      deadlineMs,
      sink,
      number: null,
      isOrdered: false,
    });
  }

  #fail(concerns: (held: Held) => boolean, error: CremaError): void {
    const failed = this.#held.filter((held) => held.state === "waiting" && concerns(held));
    for (const held of failed) held.state = "done";
    for (const { request } of failed) this.#refuse(request, error);
    if (failed.length > 0) this.#drainSoon();
  }

  #refuse(request: RoutedRequest | HeldJob, error: CremaError): void {
    if ("number" in request && request.number !== null)
      this.#deps.lane(request.shard).giveBack(request.number);
    request.sink.fail(error);
  }
}

function isOrdered(request: RoutedRequest | HeldJob): boolean {
  return "job" in request || request.isOrdered;
}
