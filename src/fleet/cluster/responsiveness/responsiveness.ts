/**
 * Finds out whether this node is slower than its co-replicas. The result becomes part of its identity in the cluster map, where
 * `leaderOrder` reads it. Peers are asked for their delays only after a period in which this node had a noticeable one.
 * @see docs/decisions/0072-slow-members.md
 */

import type { MultiRaft } from "../../../consensus/host/multi-raft.ts";
import type { NodeId } from "../../../foundation/base/ids.ts";
import * as wire from "../../../foundation/encoding/wire.ts";
import type { Clock } from "../../../foundation/ports/clock.ts";
import { defineQuery, noResponse } from "../../../network/transport/call.ts";
import type { PeerLinks } from "../../../network/transport/peer-links.ts";
import type { Rpc } from "../../../network/transport/rpc.ts";
import { SLOW_CAUSES, type SlowCause, type Slowness } from "../cluster-map.ts";
import { HORIZONS, type Horizon } from "./delay-history.ts";
import { DelayMeter } from "./delay-meter.ts";
import { causeName } from "./slow-text.ts";
import { type Delays, lowerMedian, slowVerdict, withoutSharedThrottling } from "./slow-verdict.ts";

const DELAY = wire.nullable(wire.number);
/** `processorShare` is left out if the member gets a whole processor. */
const DELAYS = defineQuery("node.delays", {
  request: wire.oneOf(["short", "long"], "short"),
  response: wire.record({
    "event-loop": DELAY,
    disk: DELAY,
    link: DELAY,
    processorShare: wire.optional(wire.number),
  }),
  timeoutMs: 3_000,
});
const PERIOD_MS = 1_000;
/** Peers that share only sleeping groups are pinged once per period. */
const BUSY_PING_INTERVAL_MS = 400;
/** Measurements begin after this time. A process that has just started is slow because its code is not compiled yet. */
const WARM_UP_MS = 5_000;
const PEERS_ASKED_MAX = 8;

export interface ResponsivenessDeps {
  readonly clock: Clock;
  readonly groups: Pick<MultiRaft, "coReplicas">;
  readonly links: Pick<PeerLinks, "ask" | "isUp">;
  readonly calls: Rpc;
  /** @see NodePorts.processorShare */
  readonly processorShare: () => number;
  /** Called when this node becomes slow, begins to recover or has recovered. `reason` is a human-readable explanation. */
  readonly onChange: (slowness: Slowness | undefined, reason: string) => void;
  readonly onError: (error: unknown) => void;
}

export class Responsiveness {
  readonly meter = new DelayMeter();
  readonly #deps: ResponsivenessDeps;
  readonly #holdBack = new HoldBack();
  readonly #warmAtMs: number;
  readonly #comparing = new Set<Horizon>();
  #slowness: Slowness | undefined;
  #reason = "";
  #processorShare = 1;
  #tickedAtMs: number | null = null;
  #pingedAtMs = 0;
  #periodBeganMs: number;

  constructor(deps: ResponsivenessDeps) {
    this.#deps = deps;
    this.#warmAtMs = deps.clock.nowMs() + WARM_UP_MS;
    this.#periodBeganMs = this.#warmAtMs;
    deps.calls.handle(DELAYS, (horizon) => ({
      ...this.meter.compared(HORIZONS[horizon]),
      ...(this.#processorShare < 1 && { processorShare: this.#processorShare }),
    }));
  }

  /** The recurring delays of the short horizon, which are exported as metrics. */
  get delays(): Delays {
    return this.meter.recurring(HORIZONS.short);
  }

  /**
   * Takes samples, and compares this node with its peers once per period. A timer must call it every `intervalMs`; the lateness
   * of that timer is the event loop's delay.
   */
  tick(intervalMs: number): void {
    const { clock, groups, links } = this.#deps;
    const nowMs = clock.nowMs();
    const previousMs = this.#tickedAtMs;
    this.#tickedAtMs = nowMs;
    if (previousMs === null || nowMs < this.#warmAtMs) return;
    this.meter.timerFired(Math.max(0, nowMs - previousMs - intervalMs));
    const periodMs = nowMs - this.#periodBeganMs;
    const endsPeriod = periodMs >= PERIOD_MS;
    if (endsPeriod || nowMs - this.#pingedAtMs >= BUSY_PING_INTERVAL_MS) {
      this.#pingedAtMs = nowMs;
      for (const peer of groups.coReplicas(endsPeriod ? "all" : "awake"))
        if (links.isUp(peer)) links.ask(peer);
    }
    if (!endsPeriod) return;
    this.#periodBeganMs = nowMs;
    const peers = groups.coReplicas();
    this.meter.endPeriod(periodMs, peers);
    this.#processorShare = this.#deps.processorShare();
    // This node compares itself with the members that share its shards, because only they can take over its leaderships. A voter
    // of the system group that has no shards is idle, and would make every busy member look slow.
    const sharing = groups.coReplicas("shards");
    const compared = sharing.length > 0 ? sharing : peers;
    for (const name of ["short", "long"] as const) this.#compare(name, compared).catch(this.#deps.onError);
    this.#publish();
  }

  async #compare(name: keyof typeof HORIZONS, peers: readonly NodeId[]): Promise<void> {
    const horizon = HORIZONS[name];
    if (this.#comparing.has(horizon)) return;
    const own = this.meter.present(horizon);
    if (SLOW_CAUSES.every((cause) => (own[cause] ?? 0) < horizon.floorMs)) return;
    this.#comparing.add(horizon);
    const asked = peers.filter((peer) => this.#deps.links.isUp(peer)).slice(0, PEERS_ASKED_MAX);
    const responses = await Promise.all(
      asked.map((peer) => this.#deps.calls.call(peer, DELAYS, name).catch(noResponse)),
    ).finally(() => this.#comparing.delete(horizon));
    const others = responses.filter((delays) => delays !== undefined);
    const peersShare = lowerMedian(others.map(({ processorShare = 1 }) => processorShare)) ?? 1;
    const judged = withoutSharedThrottling(own, this.meter.stallMs, peersShare);
    const verdict = slowVerdict(judged, others, horizon.floorMs);
    if (verdict === null) return;
    const { cause, peersMs } = verdict;
    const ownMs = own[cause] ?? 0;
    const finding = name === "short" ? "delays requests by" : "has stalled repeatedly for";
    this.#reason = `the ${causeName(cause)} ${finding} ${Math.round(ownMs)} ms (other members: ${Math.round(peersMs)} ms)`;
    this.#holdBack.foundSlow(cause, name === "short", this.#deps.clock.nowMs());
    this.#publish();
  }

  #publish(): void {
    const before = this.#slowness;
    const slowness = this.#holdBack.stateAt(this.#deps.clock.nowMs());
    if (slowness?.cause === before?.cause && slowness?.isRecovering === before?.isRecovering) return;
    this.#slowness = slowness;
    this.#deps.onChange(slowness, this.#reason);
  }
}

/**
 * A member counts as slow for this long after it was last found slow. That finding can come up to two seconds after its last slow
 * period.
 */
const SLOW_MS = 8_000;
const HOLD_MIN_MS = 5_000;
const HOLD_MAX_MS = 600_000;
/** Once a member has been allowed to lead for this long without becoming slow again, its hold time returns to the minimum. */
const HOLD_RESET_AFTER_MS = 1_800_000;

/**
 * Tracks how long a member stays without leaderships after it was found slow. The time doubles whenever it is slow again after
 * leading.
 */
export class HoldBack {
  #cause: SlowCause | null = null;
  #holdMs = HOLD_MIN_MS;
  #slowUntilMs = Number.NEGATIVE_INFINITY;
  #heldUntilMs = Number.NEGATIVE_INFINITY;

  /**
   * Records that the member was found slow. `isOngoing` is true for a frequent delay. It is false for a stall that has ended,
   * after which the member counts as recovering at once.
   */
  foundSlow(cause: SlowCause, isOngoing: boolean, nowMs: number): void {
    const ledForMs = nowMs - this.#heldUntilMs;
    if (ledForMs >= HOLD_RESET_AFTER_MS) this.#holdMs = HOLD_MIN_MS;
    else if (ledForMs >= 0) this.#holdMs = Math.min(2 * this.#holdMs, HOLD_MAX_MS);
    if (isOngoing || nowMs >= this.#slowUntilMs) this.#cause = cause;
    if (isOngoing) this.#slowUntilMs = nowMs + SLOW_MS;
    this.#heldUntilMs = nowMs + SLOW_MS + this.#holdMs;
  }

  /** Returns the member's slowness, or undefined if the member may lead. */
  stateAt(nowMs: number): Slowness | undefined {
    if (this.#cause === null || nowMs >= this.#heldUntilMs) return undefined;
    return { cause: this.#cause, isRecovering: nowMs >= this.#slowUntilMs };
  }
}
