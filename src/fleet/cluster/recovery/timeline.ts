/**
 * Timelines identify the branches of a cluster's history, as in PostgreSQL. A forced recovery creates a branch, because the
 * members that it removes may still run, or may return and recover too. Every recovery therefore appends a record to the cluster
 * map, which begins a new timeline.
 *
 * When two timelines meet, the one whose last recovery is later wins. A recovery always gets a later timestamp than the one
 * before it, so a timeline supersedes its ancestors.
 *
 * @see docs/decisions/0015-forced-recovery.md
 */
import { type Address, formatAddress } from "../../../foundation/base/address.ts";
import type { NodeId, ShardId } from "../../../foundation/base/ids.ts";
import type { Timeline } from "../../../network/transport/format/handshake-codec.ts";
import { type ClusterMap, findMember, type LogPosition, type RecoveryRecord } from "../cluster-map.ts";

/** The map keeps this many recovery records. A member whose timeline is older than all of them counts as diverged. */
export const RECOVERIES_KEPT = 16;
/** Only this many of the newest records keep their fork points, which take a few bytes for each shard. */
const FORK_POINTS_KEPT = 4;
/** The most addresses of removed machines that one record stores, and that a cluster watches for their return. */
export const LOST_ADDRESSES_MAX = 16;

type History = Pick<ClusterMap, "recoveries">;

/** Returns the current timeline, or undefined if the cluster was never recovered. */
export function timelineOf({ recoveries }: History): Timeline | undefined {
  const last = recoveries?.at(-1);
  return last === undefined ? undefined : { beganAtMs: last.beganAtMs, id: last.id };
}

/**
 * Returns a positive number if `left` supersedes `right`, a negative one if `right` supersedes `left`, and zero if they are the
 * same.
 */
export function compareTimelines(left: Timeline | undefined, right: Timeline | undefined): number {
  if (left === undefined || right === undefined)
    return Number(left !== undefined) - Number(right !== undefined);
  if (left.id === right.id) return 0;
  return left.beganAtMs - right.beganAtMs || (left.id > right.id ? 1 : -1);
}

/** Whether `history` is on `timeline`, or has forked from it. */
export function descendsFrom({ recoveries = [] }: History, timeline: Timeline | undefined): boolean {
  return timeline === undefined || recoveries.some(({ id }) => id === timeline.id);
}

/**
 * Whether the cluster of `map` accepts the state of `node`, which is on `timeline`. A node on a later timeline is always
 * accepted, because the decision is then up to that node.
 */
export function acceptsState(map: ClusterMap, node: NodeId, timeline: Timeline | undefined): boolean {
  if (compareTimelines(timeline, timelineOf(map)) >= 0) return true;
  return descendsFrom(map, timeline) && findMember(map, node) !== null;
}

/** Whether `other` is a later map of the cluster of `own`. */
export function isLater(other: ClusterMap, own: ClusterMap): boolean {
  const order = compareTimelines(timelineOf(other), timelineOf(own));
  return other.clusterId === own.clusterId && (order || other.version - own.version) > 0;
}

/**
 * Whether `node`, whose map is `own`, must discard its state. That is the case if the later map `successor` is on another branch
 * of history, or no longer lists the node.
 */
export function isSuperseded(node: NodeId, own: ClusterMap, successor: ClusterMap): boolean {
  return !descendsFrom(successor, timelineOf(own)) || findMember(successor, node) === null;
}

/** Returns the recovery records with `record` appended. It dates the record after its predecessor, and trims the oldest records. */
export function withRecovery(
  { recoveries = [] }: History,
  record: RecoveryRecord,
): readonly RecoveryRecord[] {
  const beganAtMs = Math.max(record.beganAtMs, (recoveries.at(-1)?.beganAtMs ?? 0) + 1);
  return [...recoveries, { ...record, beganAtMs }]
    .slice(-RECOVERIES_KEPT)
    .map((each, at, all) => (at < all.length - FORK_POINTS_KEPT ? { ...each, forkPoints: [] } : each));
}

/** Returns the first recovery in the second history that `own` does not contain, or undefined if there is none. */
export function forkOf(own: History, { recoveries = [] }: History): RecoveryRecord | undefined {
  return recoveries.find((record) => !descendsFrom(own, record));
}

/** Returns the shards whose logs extend beyond `fork`. Their later entries may have been acknowledged, and the cluster lacks them. */
export function shardsBeyond(
  fork: RecoveryRecord,
  logs: ReadonlyMap<ShardId, LogPosition>,
): readonly ShardId[] {
  const beyond = [...logs].filter(([shard, { lastTerm, lastIndex }]) => {
    const kept = fork.forkPoints[shard] ?? { lastTerm: 0, lastIndex: 0 };
    return lastTerm > kept.lastTerm || lastIndex > kept.lastIndex;
  });
  return beyond.map(([shard]) => shard).sort((left, right) => left - right);
}

/** Returns the addresses of machines that recoveries have removed, newest first. Addresses that current members use are left out. */
export function lostAddresses({ recoveries = [], members }: ClusterMap): readonly Address[] {
  const all = recoveries.toReversed().flatMap(({ lost }) => lost);
  const lost = new Map(all.map((address) => [formatAddress(address), address]));
  if (lost.size > 0) for (const { address } of members) lost.delete(formatAddress(address));
  return [...lost.values()].slice(0, LOST_ADDRESSES_MAX);
}
