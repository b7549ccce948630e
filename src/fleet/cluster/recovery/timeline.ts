/**
 * Lines of history, as PostgreSQL's timelines. A forced recovery forks the history of a cluster: the members that it gives up may still
 * run, or return, and recover too. So every recovery appends a record to the cluster map and thereby begins a timeline.
 *
 * One rule decides between any two: the timeline with the later last recovery goes on. A recovery is dated after all that it follows,
 * so a timeline always supersedes its ancestors. @see docs/decisions/0015-forced-recovery.md
 */
import { type Address, formatAddress } from "../../../foundation/base/address.ts";
import type { NodeId, ShardId } from "../../../foundation/base/ids.ts";
import type { Timeline } from "../../../network/wire/handshake-codec.ts";
import { type ClusterMap, findMember, type LogPosition, type RecoveryRecord } from "../cluster-map.ts";

/** A member of an older timeline counts as diverged. */
export const RECOVERIES_KEPT = 16;
/** So many of the newest records keep their fork points, which take a few bytes for each shard. */
const FORK_POINTS_KEPT = 4;
/** Addresses that one record holds, and that a cluster watches. */
export const LOST_ADDRESSES_MAX = 16;

type History = Pick<ClusterMap, "recoveries">;

/** undefined: the cluster was never recovered. */
export function timelineOf({ recoveries }: History): Timeline | undefined {
  const last = recoveries?.at(-1);
  return last === undefined ? undefined : { beganAtMs: last.beganAtMs, id: last.id };
}

/** Above zero if `left` supersedes `right`, below if `right` does, and zero if they are the same. */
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

/** Whether the cluster of `map` accepts the state of `node`, which is on `timeline`. One on a later timeline decides that itself. */
export function acceptsState(map: ClusterMap, node: NodeId, timeline: Timeline | undefined): boolean {
  if (compareTimelines(timeline, timelineOf(map)) >= 0) return true;
  return descendsFrom(map, timeline) && findMember(map, node) !== null;
}

/** Whether `other` is a later map of the cluster of `own`. */
export function isLater(other: ClusterMap, own: ClusterMap): boolean {
  const order = compareTimelines(timelineOf(other), timelineOf(own));
  return other.clusterId === own.clusterId && (order || other.version - own.version) > 0;
}

/** Whether the state of `node`, whose map is `own`, has no future in the cluster of the later map `successor`. */
export function isSuperseded(node: NodeId, own: ClusterMap, successor: ClusterMap): boolean {
  return !descendsFrom(successor, timelineOf(own)) || findMember(successor, node) === null;
}

/** `history` after the recovery `record`. */
export function withRecovery(
  { recoveries = [] }: History,
  record: RecoveryRecord,
): readonly RecoveryRecord[] {
  const beganAtMs = Math.max(record.beganAtMs, (recoveries.at(-1)?.beganAtMs ?? 0) + 1);
  return [...recoveries, { ...record, beganAtMs }]
    .slice(-RECOVERIES_KEPT)
    .map((each, at, all) => (at < all.length - FORK_POINTS_KEPT ? { ...each, forkPoints: [] } : each));
}

/** The recovery by which `successor` left the history of `own`; undefined if both are on one timeline. */
export function forkOf(own: History, { recoveries = [] }: History): RecoveryRecord | undefined {
  return recoveries.find((record) => !descendsFrom(own, record));
}

/** The shards among `logs` that reach beyond `fork`. Their later entries may have been acknowledged, and the cluster lacks them. */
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

/** Where machines that recoveries have given up may return, the latest first. Addresses of members are left out. */
export function lostAddresses({ recoveries = [], members }: ClusterMap): readonly Address[] {
  const all = recoveries.toReversed().flatMap(({ lost }) => lost);
  const lost = new Map(all.map((address) => [formatAddress(address), address]));
  if (lost.size > 0) for (const { address } of members) lost.delete(formatAddress(address));
  return [...lost.values()].slice(0, LOST_ADDRESSES_MAX);
}
