/**
 * From the placement in force to the planned one, a bounded number of shards at a time. The plan says where everything
 * should end up; here it is decided which part of it is wanted now: shards with the fewest remaining copies first, balance last.
 */
import { unreachable } from "../../../foundation/base/assert.ts";
import { groupOfShard, type NodeId, SYSTEM_GROUP, shardId } from "../../../foundation/base/ids.ts";
import { FILL_MAX, FULL, PARTIAL_REPAIR_FILL, scaleUsage } from "../../placement/usage.ts";
import type { ClusterMap } from "../cluster-map.ts";
import type { ControlSituation } from "../control-situation.ts";
import { FleetSnapshot } from "../fleet-snapshot.ts";
import { type GroupReport, standbysOf } from "../group-report.ts";
import type { SetPlacement, WantedReplicas } from "../map-command.ts";
import { isSplitting } from "../split-commands.ts";
import { type GroupMovement, groupMovement } from "./group-movement.ts";
import { MemberFacts } from "./member-facts.ts";
import { repairOnly, sameSet, withLeader } from "./replica-lists.ts";

/** A group's change of replicas: `free` when it takes up no more room than the group takes already. */
interface Change {
  readonly wanted: readonly NodeId[];
  readonly free: boolean;
}

/** A change of one shard that waits for room. */
interface Move {
  readonly shard: number;
  readonly report: GroupReport | undefined;
  readonly current: readonly NodeId[];
  readonly wanted: readonly NodeId[];
  readonly urgency: number;
  /** Complete copies on members that stay. */
  readonly remaining: number;
}

/** Among shards with equally many copies, the dead are replaced before missing replicas are added, then the draining go, then comes balance. */
const URGENCY = { dead: 3, lacking: 2, draining: 1, balance: 0 };

/** A shard that splits while it is copied takes this multiple of its size for a while: its child may arrive before it has split. */
const COPY_IN_SPLIT = 1.5;
/** A harmless copy that nearly fills a machine waits at most this long for a split that would spread the data better. */
const SPLIT_WAIT_MS_MAX = 120_000;
/** From this fill, a machine with growing data hands replicas even to members on probation, because it would soon run out of memory. */
const URGENT_FILL = 0.75;
/** With this many voters, the system group survives a failure. Further voters are added like moves for balance. */
const SYSTEM_VOTERS_NEEDED = 3;

/** The next change of the placement; null when there is none, or no room for it yet. */
export function planPlacement(situation: ControlSituation, movesMax: number): SetPlacement | null {
  const { map, reports, trends, nowMs, membersChangedAtMs } = situation;
  const facts = new MemberFacts(situation);
  let fleet = new FleetSnapshot({
    map,
    usage: situation.usage ?? undefined,
    trends,
    isUp: (node) => facts.isLive(node),
  });
  const { plan } = fleet;
  const awaitsSplit = ({ shard, current, wanted, remaining }: Move): boolean => {
    if (remaining === 0 || !facts.hasLiveMajority(current)) return false;
    const exceeds = (fillMax: number): boolean =>
      wanted.some(
        (node) =>
          !current.includes(node) &&
          fleet.fillOf(node, scaleUsage(fleet.sizeOf([shard]), COPY_IN_SPLIT)) > fillMax,
      );
    if (map.split?.isDoubling === true && !fleet.isCache && exceeds(1)) return true;
    return nowMs - membersChangedAtMs < SPLIT_WAIT_MS_MAX && exceeds(FILL_MAX) && fleet.isMakingRoom;
  };
  const isRoomReserved = fleet.needsAllRoomWithout(
    map.members.flatMap(({ nodeId }) => (facts.isAlive(nodeId) && !facts.isHealthy(nodeId) ? nodeId : [])),
  );
  // The plan still counts on a member that is down within its grace. Until that is decided, moves for balance must not take the memory
  // of its replacement, and third copies must not take the memory that writes would need.
  const awaitsGrace = ({ shard, current, wanted, urgency }: Move): boolean => {
    const receivers = wanted.filter((node) => !current.includes(node));
    if (!isRoomReserved || receivers.length === 0) return false;
    if (urgency === URGENCY.balance) return true;
    if (fleet.isCache || current.filter((node) => facts.isHealthy(node)).length < 2) return false;
    return receivers.some(
      (node) => !facts.isHealthy(node) || fleet.fillOf(node, fleet.sizeOf([shard])) > PARTIAL_REPAIR_FILL,
    );
  };
  const fits = (move: Move): boolean =>
    !awaitsGrace(move) &&
    !awaitsSplit(move) &&
    (plan.overfilling.has(move.shard) ||
      fleet.hasRoomFor(move.shard, move.wanted, move.urgency > URGENCY.balance));
  const urgentFill = trends?.isGrowing === true ? URGENT_FILL : FULL;
  const isShortOfMemory = (node: NodeId): boolean => !fleet.isCache && fleet.fillOf(node) >= urgentFill;
  const shards: WantedReplicas[] = [];
  const moves: Move[] = [];
  const copies = new CopyLimit();
  let moving = 0;
  let fewestCopies = Number.POSITIVE_INFINITY;
  for (const [shard, { wanted: current }] of map.shards.entries()) {
    const report = reports.get(groupOfShard(shardId(shard)));
    const movement = groupMovement(report, current, facts);
    const holders = report === undefined ? current : [...report.voters, ...standbysOf(report)];
    const remaining = holders.filter((node) => facts.isAlive(node)).length;
    if (movement === "moving") {
      fewestCopies = Math.min(fewestCopies, remaining);
      moving++;
      copies.take(report, current);
    }
    const row = plan.shards[shard] ?? current;
    const isDisplaced = plan.displaced.has(shard);
    const allowed = intended(current, row, map, facts);
    const safe = keepsTolerance(current, allowed, facts, isShortOfMemory)
      ? allowed
      : repairOnly(current, allowed, facts, repairedCount(current, allowed, map));
    const planned = isDisplaced && row.every((node) => facts.isHealthy(node)) ? row : safe;
    const change = changeOf(current, planned, movement, facts);
    const move = {
      shard,
      report,
      current,
      wanted: planned,
      remaining,
      urgency: Math.max(
        urgencyOf(current, planned, map, facts),
        isDisplaced ? URGENCY.lacking : URGENCY.balance,
      ),
    };
    if (change !== null && !change.free) {
      moves.push(move);
      continue;
    }
    const wanted = change !== null && fits(move) ? change.wanted : withLiveLeader(current, planned, facts);
    if (wanted === null) continue;
    fleet = fleet.withMove(shard, wanted);
    shards.push({ shard: shardId(shard), wanted });
  }
  // Sorting is stable: of equal urgency the lowest shard goes first.
  moves.sort((left, right) => left.remaining - right.remaining || right.urgency - left.urgency);
  for (const move of moves) {
    const { shard, report, current, wanted: planned, urgency, remaining } = move;
    const isMostUrgent = urgency > URGENCY.balance && remaining <= fewestCopies;
    const begins = moving < movesMax && (isMostUrgent || copies.has(report, planned)) && fits(move);
    if (begins) {
      moving++;
      fewestCopies = Math.min(fewestCopies, remaining);
      copies.take(report, planned);
      fleet = fleet.withMove(shard, planned);
    }
    const wanted = begins ? planned : withLiveLeader(current, planned, facts);
    if (wanted !== null) shards.push({ shard: shardId(shard), wanted });
  }
  const systemVoters = nextSystemVoters(situation, plan.systemVoters, facts);
  if (shards.length === 0 && systemVoters === null) return null;
  return { type: "set-placement", shards, systemVoters };
}

function nextSystemVoters(
  { map, reports }: ControlSituation,
  planned: readonly NodeId[],
  facts: MemberFacts,
): readonly NodeId[] | null {
  const current = map.systemVoters;
  const movement = groupMovement(reports.get(SYSTEM_GROUP), current, facts);
  const isGrowing = planned.length > Math.max(current.length, SYSTEM_VOTERS_NEEDED);
  const isSafe = isGrowing
    ? planned.every((node) => facts.isHealthy(node) && (current.includes(node) || facts.isProven(node)))
    : keepsTolerance(current, planned, facts, () => false);
  const copies = isSafe || !isGrowing ? planned.length : Math.max(current.length, SYSTEM_VOTERS_NEEDED);
  const target =
    map.settings.rebalancePaused || !isSafe ? repairOnly(current, planned, facts, copies) : planned;
  return changeOf(current, target, movement, facts)?.wanted ?? withLiveLeader(current, target, facts);
}

/**
 * Whether a group may go from `current` to `planned` at once. A change that takes no vote from a living member is a repair, and always
 * may. Any other change waits until the group needs no repair, and until its new members have proved stable. Only a member that
 * `isShortOfMemory` does not wait for that proof, unless newcomers have recently died.
 */
function keepsTolerance(
  current: readonly NodeId[],
  planned: readonly NodeId[],
  facts: MemberFacts,
  isShortOfMemory: (node: NodeId) => boolean,
): boolean {
  const givers = current.filter((node) => facts.isAlive(node) && !planned.includes(node));
  if (givers.length === 0) return true;
  if (!current.every((node) => facts.isAlive(node)) || !planned.every((node) => facts.isHealthy(node)))
    return false;
  const isUrgent = givers.some(isShortOfMemory);
  return planned.every(
    (node) => current.includes(node) || (isUrgent ? facts.isTrusted(node) : facts.isProven(node)),
  );
}

/** What is planned for a shard, or as much of it as may be done while rebalancing is paused or shards split or merge. */
export function intended(
  current: readonly NodeId[],
  planned: readonly NodeId[],
  map: ClusterMap,
  facts: MemberFacts,
): readonly NodeId[] {
  // A replica that moves during a split would have to divide its keys again, and one that moves during a merge is about to end or to double.
  if (!map.settings.rebalancePaused && !isSplitting(map) && map.split?.mergePhase === undefined)
    return planned;
  return repairOnly(current, planned, facts, repairedCount(current, planned, map));
}

/** The replicas that a shard has after repairs alone, without those that a raised replication factor adds. */
function repairedCount(
  current: readonly NodeId[],
  planned: readonly NodeId[],
  { raisedFrom }: ClusterMap,
): number {
  return Math.min(planned.length, Math.max(current.length, raisedFrom ?? planned.length));
}

/**
 * The step from `current` to `planned` that may be taken as the group stands; null for none.
 * A group on its way finishes first, for what it has copied would be wasted: unless its goal is out of reach, or the
 * new one only adds to it.
 */
function changeOf(
  current: readonly NodeId[],
  planned: readonly NodeId[],
  movement: GroupMovement,
  facts: MemberFacts,
): Change | null {
  if (planned.length === 0) return null;
  if (sameSet(current, planned)) {
    return current[0] === planned[0] ? null : { wanted: planned, free: true };
  }
  switch (movement) {
    case "settled":
      return { wanted: planned, free: false };
    case "moving": {
      const outOfReach = current.some((node) => !facts.isAlive(node) && !planned.includes(node));
      const adds = current.every((node) => planned.includes(node));
      return outOfReach || adds ? { wanted: planned, free: true } : null;
    }
    case "stuck":
      return null;
    default:
      return unreachable(movement);
  }
}

/** The replicas stay for now, but a node that is dead or draining is not preferred to lead. null when all is well. */
function withLiveLeader(
  current: readonly NodeId[],
  planned: readonly NodeId[],
  facts: MemberFacts,
): readonly NodeId[] | null {
  const [leader] = current;
  if (leader === undefined || facts.isAlive(leader)) return null;
  const fit = (node: NodeId) => current.includes(node) && facts.isAlive(node);
  const successor = planned.find(fit) ?? current.find(fit);
  return successor === undefined ? null : withLeader(current, successor);
}

function urgencyOf(
  current: readonly NodeId[],
  planned: readonly NodeId[],
  map: ClusterMap,
  facts: MemberFacts,
): number {
  if (current.some((node) => facts.isDead(node))) return URGENCY.dead;
  if (current.length < repairedCount(current, planned, map)) return URGENCY.lacking;
  return current.some((node) => facts.isDraining(node)) ? URGENCY.draining : URGENCY.balance;
}

/** A copy of less is over before anybody notices: the shards of a new cluster grow as many at a time as may move at all. */
const LARGE_BYTES = 1024 * 1024;
/** One may still be on its way while the other begins or ends. */
const COPIES_PER_NODE_MAX = 2;

/**
 * How many large shards may be copied at once so that no node is busy with more than a few of them. Copies are slow on
 * purpose, for each node does them beside its clients' requests; more of them at a time are not done sooner, but all begin and end
 * at the same moment, and those are what clients notice.
 *
 * Repairs and drains of the shards with the fewest remaining copies are exempt, but count towards the limit of the others.
 */
class CopyLimit {
  readonly #copies = new Map<NodeId, number>();

  /** Notes that the group that `report` tells of is given replicas on `wanted`, or will be. */
  take(report: GroupReport | undefined, wanted: readonly NodeId[]): void {
    for (const node of busyWith(report, wanted)) this.#copies.set(node, this.#of(node) + 1);
  }

  /** Whether none of the nodes that would be busy with it has its hands full. */
  has(report: GroupReport | undefined, wanted: readonly NodeId[]): boolean {
    return busyWith(report, wanted).every((node) => this.#of(node) < COPIES_PER_NODE_MAX);
  }

  #of(node: NodeId): number {
    return this.#copies.get(node) ?? 0;
  }
}

/** The leader, which sends, and those that receive; nobody when little is to be copied, or nothing is known of the group. */
function busyWith(report: GroupReport | undefined, wanted: readonly NodeId[]): readonly NodeId[] {
  if (report === undefined || report.stateBytes < LARGE_BYTES) return [];
  const receiving = wanted.filter((node) => !report.voters.includes(node));
  if (receiving.length === 0) return [];
  return report.leader === null ? receiving : [report.leader, ...receiving];
}
