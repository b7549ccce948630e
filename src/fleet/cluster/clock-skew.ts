/**
 * Measures how far this node's wall clock is from those of the other members. The pongs of a link carry the peer's wall clock, which
 * was read at some moment of the round trip. A pong therefore only bounds the difference, and a slow link or a pause widens the bounds
 * instead of suggesting a skew.
 *
 * Each node compares itself with the median of all machines. Only the node with the wrong clock reports it, unless there is no majority.
 */

import type { NodeId } from "../../foundation/base/ids.ts";
import type { Clock } from "../../foundation/ports/clock.ts";
import type { Tasks } from "../../foundation/scheduler/tasks.ts";
import type { PeerLinks } from "../../network/transport/peer-links.ts";

/** A skew above this limit is reported as a problem. NTP normally keeps clocks within milliseconds. */
export const SKEW_MS_MAX = 1_000;
const PERIOD_MS = 1_000;
/** Pongs that arrive closer together count once, because one suspension of this machine can distort all of them. */
const SAMPLE_GAP_MS = 500;
/** Co-replicas and idle links are pinged anyway. Other peers are pinged after this time. */
const STALE_MS = 10_000;

export interface ClockSkewDeps {
  readonly clock: Clock;
  readonly tasks: Pick<Tasks, "every">;
  readonly self: NodeId;
  readonly links: Pick<PeerLinks, "ask" | "linkedPeers">;
  /** Returns the machine of a member, or null if the node is not a member. The workers of a machine share its clock. */
  readonly machineOf: (node: NodeId) => NodeId | null;
  /** Called when the problem begins, and with null when it ends. */
  readonly onChange: (problem: string | null) => void;
}

/** How far this node's clock is ahead of one peer's. */
interface Lead {
  readonly sampledAtMs: number;
  /**
   * The current estimate. Each pong gives a lower and an upper bound, and the estimate moves only as far as needed to lie between
   * them.
   */
  readonly estimateMs: number;
  /**
   * The smaller in magnitude of the last two estimates, or 0 if their signs differ, so that one bad sample raises no alarm. It is
   * null before the first pong.
   */
  readonly confirmedMs: number | null;
}

export class ClockSkew {
  readonly #deps: ClockSkewDeps;
  #leads = new Map<NodeId, Lead>();
  #skewMs = 0;

  constructor(deps: ClockSkewDeps) {
    this.#deps = deps;
    deps.tasks.every(PERIOD_MS, () => this.poll());
  }

  /** How far this node's wall clock is ahead of the median, in milliseconds; negative if it is behind. */
  get skewMs(): number {
    return this.#skewMs;
  }

  /** Describes a skew above {@link SKEW_MS_MAX}; null without one. */
  get problem(): string | null {
    if (Math.abs(this.#skewMs) <= SKEW_MS_MAX) return null;
    const seconds = Math.abs(this.#skewMs) / 1_000;
    const direction = this.#skewMs > 0 ? "ahead of" : "behind";
    return `the wall clock is ${seconds.toFixed(seconds < 10 ? 1 : 0)} s ${direction} the clocks of other members`;
  }

  /** Records a pong in which `peer` has reported its wall clock. */
  pongReceived(peer: NodeId, roundTripMs: number, peerWallMs: number): void {
    const { clock } = this.#deps;
    const known = this.#leads.get(peer);
    if (known !== undefined && clock.nowMs() - known.sampledAtMs < SAMPLE_GAP_MS) return;
    const previousMs = known?.estimateMs ?? 0;
    const mostMs = clock.wallMs() - peerWallMs;
    const estimateMs = Math.min(mostMs, Math.max(mostMs - roundTripMs, previousMs));
    const smallerMs = Math.abs(estimateMs) < Math.abs(previousMs) ? estimateMs : previousMs;
    const confirmedMs = estimateMs * previousMs > 0 ? smallerMs : 0;
    this.#leads.set(peer, { sampledAtMs: clock.nowMs(), estimateMs, confirmedMs });
  }

  /** Updates the skew, and pings the peers whose samples are stale. */
  poll(): void {
    const { clock, links, onChange } = this.#deps;
    const nowMs = clock.nowMs();
    const unmeasured = { sampledAtMs: nowMs, estimateMs: 0, confirmedMs: null };
    this.#leads = new Map(links.linkedPeers.map((peer) => [peer, this.#leads.get(peer) ?? unmeasured]));
    for (const [peer, { sampledAtMs, estimateMs, confirmedMs }] of this.#leads) {
      const isStale = nowMs - sampledAtMs >= STALE_MS;
      // A peer that has never answered is pinged only once in that time.
      if (isStale && confirmedMs === null)
        this.#leads.set(peer, { ...unmeasured, sampledAtMs: nowMs - SAMPLE_GAP_MS });
      if (isStale || Math.abs(estimateMs) > SKEW_MS_MAX) links.ask(peer);
    }
    const hadProblem = this.problem !== null;
    this.#skewMs = this.#medianLeadMs();
    if (hadProblem !== (this.problem !== null)) onChange(this.problem);
  }

  /**
   * Returns the median offset from the clocks of all machines. If there are two middle values, it returns the one that is further
   * from zero, so that both nodes of a pair report their disagreement.
   */
  #medianLeadMs(): number {
    const { self, machineOf } = this.#deps;
    const byMachine = new Map<NodeId, number>();
    for (const [peer, { confirmedMs }] of this.#leads) {
      const machine = machineOf(peer);
      if (machine !== null && confirmedMs !== null) byMachine.set(machine, confirmedMs);
    }
    byMachine.set(machineOf(self) ?? self, 0);
    const leads = [...byMachine.values()].sort((one, other) => one - other);
    const lowMs = leads[Math.floor((leads.length - 1) / 2)] ?? 0;
    const highMs = leads[Math.floor(leads.length / 2)] ?? 0;
    return Math.abs(lowMs) > Math.abs(highMs) ? lowMs : highMs;
  }
}
