/**
 * The planner sees only the present state of the fleet, so the leader of the system group keeps this history for it. It records
 * which members have proved stable, which have been slow for a long time, and whether the data is growing. A new leader has no
 * history, and assumes that the members that hold replicas are stable.
 */
import type { NodeId } from "../../../foundation/base/ids.ts";
import { addUsage, type FleetSizes, NO_USAGE, type Usage } from "../../placement/usage.ts";
import { type ClusterMap, isWantedAnywhere, type MapMember } from "../cluster-map.ts";
import type { GossipView } from "../control-situation.ts";
import { holdersIn } from "../holders.ts";
import { isRestoring } from "../settings/restore-state.ts";
import type { FleetUsage } from "./fleet-usage.ts";
import type { FleetTrends } from "./member-usage.ts";

/**
 * A new member must stay alive for a probation period before it counts as stable. The period is `--dead-grace`, clamped to these
 * bounds.
 */
const PROBATION_MS = Object.freeze({ min: 1_000, max: 10_000 });
/** The death of a newcomer lengthens the probation of others for this time, which is also the longest probation. */
const DEATH_MEMORY_MS = 600_000;
/** A member counts as a newcomer for this time, or for twice the probation if that is longer. */
const NEWCOMER_MS = 60_000;
/** A member must be slow for this long before its replicas move. Its leaderships move at once. */
const SLOW_MS = 30_000;
/** The data counts as growing once it exceeds its smallest size by this factor. */
const GROWTH = 1.05;

/** One process of a member. */
interface Incarnation {
  readonly node: NodeId;
  /** The time at which the process was first seen. It is null if the member is not new, or if its death has already been counted. */
  joinedMs: number | null;
  isProven: boolean;
  slowSinceMs: number | null;
}

/** Derives the {@link FleetTrends} from successive observations. */
export class FleetHistory {
  readonly #options: { readonly deadGraceMs: number };
  /** The incarnations of the members, by node id and boot nonce. null before the first observation. */
  #incarnations: Map<string, Incarnation> | null = null;
  #deaths: readonly { readonly atMs: number; readonly livedMs: number }[] = [];
  #wasFounding = false;
  #members = "";
  /** The smallest size of the data since the members last changed. A new leader does not know it, and assumes growth. */
  #smallest = NO_USAGE;
  #latest: FleetTrends | undefined;

  constructor(options: { readonly deadGraceMs: number }) {
    this.#options = options;
  }

  get #probationMs(): number {
    return Math.min(PROBATION_MS.max, Math.max(PROBATION_MS.min, this.#options.deadGraceMs));
  }

  /** The result of the latest observation in this leadership. */
  get latest(): FleetTrends | undefined {
    return this.#latest;
  }

  /** Forgets the observations of an earlier leadership. */
  restart(): void {
    this.#incarnations = null;
    this.#latest = undefined;
    this.#smallest = NO_USAGE;
  }

  /** Whether the data in `sizes` has grown since the members last changed. */
  isGrowing({ shards }: FleetSizes): boolean {
    const { bytes, entries } = shards.reduce(addUsage, NO_USAGE);
    return bytes > GROWTH * this.#smallest.bytes || entries > GROWTH * this.#smallest.entries;
  }

  observe(
    map: ClusterMap,
    gossip: ReadonlyMap<NodeId, GossipView>,
    usage: FleetUsage,
    nowMs: number,
  ): FleetTrends {
    const before = this.#incarnations;
    this.#observeSize(map, usage.shards.reduce(addUsage, NO_USAGE), before === null);
    this.#deaths = this.#deaths.filter(({ atMs }) => nowMs - atMs < DEATH_MEMORY_MS);
    const viewOf = ({ nodeId, boot }: MapMember): GossipView | undefined =>
      gossip.get(nodeId)?.boot === boot ? gossip.get(nodeId) : undefined;
    const members = new Map(holdersIn(map).map((member) => [`${member.nodeId}:${member.boot}`, member]));
    // The members of a cluster that has no data yet are its founders.
    const isFounding = isRestoring(map) || !hasBeenWritten(usage);
    for (const [name, incarnation] of before ?? []) {
      const member = members.get(name);
      const isDead = member === undefined || member.state === "dead" || viewOf(member)?.state === "dead";
      if (member?.state === "draining" || (this.#wasFounding && !isFounding && incarnation.isProven))
        incarnation.joinedMs = null;
      else if (isDead) this.#countDeath(incarnation, nowMs);
    }
    this.#wasFounding = isFounding;

    const probationMs = this.#currentProbationMs();
    const [unproven, distrusted, slow] = [new Set<NodeId>(), new Set<NodeId>(), new Set<NodeId>()];
    const known = new Set([...(before?.values() ?? [])].map(({ node }) => node));
    this.#incarnations = new Map();
    for (const [name, member] of members) {
      const isEstablished = before === null && isWantedAnywhere(map, member.nodeId);
      const incarnation = before?.get(name) ?? {
        // A member that restarts with its disk is on probation again, but it does not count as a new member.
        joinedMs: isEstablished || known.has(member.nodeId) ? null : nowMs,
        node: member.nodeId,
        isProven: isEstablished,
        slowSinceMs: null,
      };
      this.#incarnations.set(name, incarnation);
      const view = viewOf(member);
      const aliveMs = view?.state === "alive" ? nowMs - view.sinceMs : 0;
      incarnation.isProven ||= aliveMs >= probationMs || (isFounding && this.#deaths.length === 0);
      if (!incarnation.isProven) unproven.add(member.nodeId);
      if (!incarnation.isProven && this.#deaths.length > 0 && aliveMs < this.#probationMs)
        distrusted.add(member.nodeId);
      incarnation.slowSinceMs =
        member.slowness?.isRecovering === false ? (incarnation.slowSinceMs ?? nowMs) : null;
      if (nowMs - (incarnation.slowSinceMs ?? nowMs) >= SLOW_MS) slow.add(member.nodeId);
    }
    this.#latest = { unproven, distrusted, slow, isGrowing: this.isGrowing(usage) };
    return this.#latest;
  }

  #observeSize(map: ClusterMap, total: Usage, isFirst: boolean): void {
    const members = holdersIn(map)
      .flatMap(({ nodeId, state }) => (state === "alive" ? nodeId : []))
      .join();
    if ((members !== this.#members && !isFirst) || total.bytes < this.#smallest.bytes) this.#smallest = total;
    this.#members = members;
  }

  #countDeath(incarnation: Incarnation, nowMs: number): void {
    const livedMs = nowMs - (incarnation.joinedMs ?? Number.NEGATIVE_INFINITY);
    if (livedMs < Math.max(NEWCOMER_MS, 2 * this.#currentProbationMs()))
      this.#deaths = [...this.#deaths, { atMs: nowMs, livedMs }];
    incarnation.joinedMs = null;
  }

  /**
   * Returns the probation period that applies now. After a new member has died, it is twice the usual period or twice that
   * member's lifetime, whichever is longer.
   */
  #currentProbationMs(): number {
    const lifetimes = this.#deaths.map(({ livedMs }) => 2 * Math.max(this.#probationMs, livedMs));
    return Math.min(DEATH_MEMORY_MS, Math.max(this.#probationMs, ...lifetimes));
  }
}

function hasBeenWritten({ members }: FleetUsage): boolean {
  return [...members.values()].some(({ shards }) =>
    [...shards.values()].some(({ revision, entries }) => revision > 0 || entries > 0),
  );
}
