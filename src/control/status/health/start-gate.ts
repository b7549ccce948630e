/**
 * Delays the first readiness of a node until the next node may be stopped, because a rolling deployment stops the next node as
 * soon as this one is ready. A new member waits until every group can lose another replica, or has all the replicas that the
 * running machines allow. A member that has returned or founded the cluster waits only for its own replicas, so that a fleet
 * starts although some of its machines are missing.
 *
 * The gate opens once and stays open. It also opens when nothing moves, as when memory is too short for another copy.
 */

import { type ClusterMap, findMember, type MapMember } from "../../../fleet/cluster/cluster-map.ts";
import { type GroupReport, standbysOf } from "../../../fleet/cluster/group-report.ts";
import { holdersIn, isWithoutData } from "../../../fleet/cluster/holders.ts";
import { machineCount } from "../../../fleet/cluster/machine-members.ts";
import type { Member } from "../../../fleet/member/member.ts";
import { systemVoterTarget } from "../../../fleet/placement/system-voters.ts";
import { formatAddress } from "../../../foundation/base/address.ts";
import { type GroupId, type NodeId, SYSTEM_GROUP, shardOfGroup } from "../../../foundation/base/ids.ts";
import { shardsOf } from "../../../foundation/sharding/shard-map.ts";

const POLL_MS = 100;
const POLL_PER_MEMBER_MS = 10;
/**
 * The gate opens after this time without progress. It is longer than gossip takes to notice a death, and than the planner takes
 * to react to one.
 */
const STALL_MS = 10_000;
/** In a cluster with more members than this, only the leaders are queried. Gossip decides whether the other members are alive. */
const ASKED_MAX = 32;
/** With a longer `deadGraceMs`, a member with a disk is expected back, and a new member is not its replacement. */
const DISK_GRACE_MS_MAX = 30_000;

export class StartGate {
  readonly #node: Member & { readonly isBack: boolean };
  /** The groups that have been found safe once. */
  readonly #safe = new Set<GroupId>();
  #reason: string | null = "this node is checking that its replicas are in place";
  #isPolling = false;
  #polledAtMs = Number.NEGATIVE_INFINITY;
  #progress = { text: "", atMs: 0 };
  #isCopying = false;

  constructor(node: Member & { readonly isBack: boolean }) {
    this.#node = node;
  }

  /** The reason why it is not yet safe to stop another node. Once it is null, it stays null. */
  get reason(): string | null {
    const { control, nodeId } = this.#node;
    if (control.map?.members.length === 1 && control.map.members[0]?.nodeId === nodeId) this.#reason = null;
    // A member without data replaces no other member.
    if (isWithoutData(control.map, nodeId)) this.#reason = null;
    return this.#reason;
  }

  /** Whether the gate is closed, and a recent poll has found replicas being copied. */
  get isCopying(): boolean {
    return this.#isCopying && this.reason !== null && this.#node.clock.nowMs() - this.#polledAtMs < STALL_MS;
  }

  /** Checks the replicas if a check is due. The node calls this periodically while it can serve. */
  poll(): void {
    const { clock, control, log } = this.#node;
    const { map } = control;
    if (map === null || this.reason === null || this.#isPolling) return;
    if (clock.nowMs() - this.#polledAtMs < Math.max(POLL_MS, map.members.length * POLL_PER_MEMBER_MS)) return;
    this.#polledAtMs = clock.nowMs();
    this.#isPolling = true;
    this.#check(map)
      .catch((error: unknown) => log("error", `failed to check the replicas: ${String(error)}`))
      .finally(() => {
        this.#isPolling = false;
      });
  }

  async #check(map: ClusterMap): Promise<void> {
    const node = this.#node;
    const open = shardsOf(map).allGroups.filter((group) => !this.#safe.has(group));
    const leaders = open.flatMap((group) => node.leaderOf(group) ?? []);
    const asked = holdersIn(map).length > ASKED_MAX ? new Set(leaders) : undefined;
    const { reports, answered } = await node.control.askMembers(asked);
    if (node.lifecycle.isEnding) return;
    const responds = ({ nodeId }: MapMember): boolean =>
      nodeId === node.nodeId || (asked?.has(nodeId) === false ? this.#isAlive(nodeId) : answered.has(nodeId));
    const counted = holdersIn(map).filter(({ state }) => state === "alive");
    const running = counted.filter(responds);
    const pending = open.filter((group) => !this.#isSafe(map, group, reports.get(group), running));
    for (const group of open) if (!pending.includes(group)) this.#safe.add(group);
    const down = counted.filter((member) => !responds(member) && !this.#isAlive(member.nodeId));
    this.#reason =
      pending.length === 0
        ? null
        : this.#reasonFor(
            map,
            pending.flatMap((group) => reports.get(group) ?? []),
            down,
          );
  }

  #isSafe(
    map: ClusterMap,
    group: GroupId,
    report: GroupReport | undefined,
    running: readonly MapMember[],
  ): boolean {
    const { nodeId: self, isBack, groups } = this.#node;
    if (report?.isLeader !== true) return false;
    const replicas = [...report.voters, ...standbysOf(report)];
    const isSound = (node: NodeId): boolean =>
      !report.lagging.includes(node) && running.some(({ nodeId }) => nodeId === node);
    const toleratesLoss = (voters: readonly NodeId[]): boolean =>
      voters.length === 0 || (voters.filter(isSound).length - 1) * 2 > voters.length;
    if ([report.voters, report.votersOutgoing].every(toleratesLoss)) return true;
    const machines = machineCount(running);
    const isSystem = group === SYSTEM_GROUP;
    const target = isSystem
      ? systemVoterTarget(machines)
      : Math.min(machines, map.raisedFrom ?? map.replicationFactor);
    if (replicas.filter(isSound).length >= target && report.votersOutgoing.length === 0) return true;
    if (!isBack && (findMember(map, self)?.joinedAtVersion ?? 1) > 1) return false;
    const wanted = isSystem ? map.systemVoters : (map.shards[shardOfGroup(group)]?.wanted ?? []);
    if (!replicas.includes(self)) return !wanted.includes(self);
    return isSound(self) || groups.get(group)?.isHalted === true;
  }

  /**
   * Returns why the gate stays closed. Returns null, which opens the gate, if the `pending` groups have made no progress for a
   * while and none is expected.
   */
  #reasonFor(map: ClusterMap, pending: readonly GroupReport[], down: readonly MapMember[]): string | null {
    const { clock, durable, log, nodeId: self, options } = this.#node;
    const awaited = down.find(({ nodeId }) =>
      pending.some(({ voters, learners }) => voters.includes(nodeId) || learners.includes(nodeId)),
    );
    const learning = pending.flatMap((report) =>
      report.learning.filter(({ nodeId }) => this.#isAlive(nodeId)),
    );
    const isBehind = pending.some(({ voters, lagging }) => voters.includes(self) && lagging.includes(self));
    const isReceiving = isBehind || learning.some(({ snapshot }) => snapshot);
    const isExpectedBack = durable && options.deadGraceMs > DISK_GRACE_MS_MAX;
    const text = [
      map.placementVersion,
      this.#safe.size,
      ...learning.map((each) => each.entriesBehind),
    ].join();
    if (text !== this.#progress.text || isReceiving || (awaited !== undefined && !isExpectedBack))
      this.#progress = { text, atMs: clock.nowMs() };
    this.#isCopying = isReceiving || learning.length > 0;
    const groups = `${shardsOf(map).allGroups.length - this.#safe.size} groups could not lose another replica`;
    if (clock.nowMs() - this.#progress.atMs >= STALL_MS) {
      log("warn", `this node is ready although ${groups}, because no copy is being made: see 'crema status'`);
      return null;
    }
    if (awaited === undefined || this.#isCopying) return `replicas are being copied: ${groups} yet`;
    return `${groups}: ${formatAddress(awaited.address)} is down, and is replaced after --dead-grace, or at once by 'crema leave ${awaited.nodeId}'`;
  }

  #isAlive(node: NodeId): boolean {
    return this.#node.gossip.member(node)?.state === "alive";
  }
}
