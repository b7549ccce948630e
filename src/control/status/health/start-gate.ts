/**
 * Delays the first readiness of a node until the next node may be stopped, because a rolling deployment stops the next node as
 * soon as this one is ready. A new member waits until every group can lose another replica, or has all the replicas that the
 * running machines allow. A member that has founded the cluster, or was ready before its restart, waits only for its own replicas, so
 * that a fleet starts although some of its machines are missing.
 *
 * The gate opens once and stays open. No timeout opens it.
 */

import { type ClusterMap, findMember, type MapMember } from "../../../fleet/cluster/cluster-map.ts";
import { FleetSnapshot } from "../../../fleet/cluster/fleet-snapshot.ts";
import { type GroupReport, standbysOf } from "../../../fleet/cluster/group-report.ts";
import { holdersIn, isWithoutData } from "../../../fleet/cluster/holders.ts";
import type { Member } from "../../../fleet/member/member.ts";
import { formatAddress } from "../../../foundation/base/address.ts";
import { type GroupId, type NodeId, SYSTEM_GROUP, shardOfGroup } from "../../../foundation/base/ids.ts";
import { shardsOf } from "../../../foundation/sharding/shard-map.ts";
import { quorumLoss } from "../../../requests/routing/group-quorum.ts";

const POLL_MS = 100;
const POLL_PER_MEMBER_MS = 10;
const STALLED_POLL_MS = 1_000;
/** After this time without progress, the gate polls less often and no longer reports that replicas are being copied. */
const STALL_MS = 10_000;
/** A group that was found safe is checked again after this time. Busy groups need not all be safe in the same poll. */
const VERDICT_VALID_MS = 30_000;
/** In a cluster with more members than this, only the leaders are queried. Gossip decides whether the other members are alive. */
const ASKED_MAX = 32;

export interface StartingMember extends Member {
  readonly membership: { readonly isNew: boolean; established(): void };
}

export class StartGate {
  readonly #node: StartingMember;
  /** When each group was last found safe. */
  readonly #safeAtMs = new Map<GroupId, number>();
  #reason: string | null = "this node is checking that its replicas are in place";
  #hasCaughtUp = false;
  #isPolling = false;
  #polledAtMs = Number.NEGATIVE_INFINITY;
  #progress = { text: "", atMs: 0 };
  #isCopying = false;

  constructor(node: StartingMember) {
    this.#node = node;
  }

  /** The reason why it is not yet safe to stop another node. Once it is null, it stays null. */
  get reason(): string | null {
    const { control, nodeId } = this.#node;
    if (this.#reason === null) return null;
    const isAlone = control.map?.members.length === 1 && control.map.members[0]?.nodeId === nodeId;
    // A member without data replaces no other member.
    if (isAlone || isWithoutData(control.map, nodeId)) this.#open();
    return this.#reason;
  }

  /** As {@link reason}, except that only a new member waits for groups that have lost their majority. */
  get catchUpReason(): string | null {
    return this.#hasCaughtUp ? null : this.reason;
  }

  /** Whether the gate is closed, and replicas are being copied with recent progress. */
  get isCopying(): boolean {
    return this.#isCopying && this.reason !== null && !this.#isStalled;
  }

  /** Checks the replicas if a check is due. The node calls this periodically while it can serve some shard. */
  poll(): void {
    const { clock, control, log } = this.#node;
    const { map } = control;
    if (map === null || this.reason === null || this.#isPolling) return;
    const pauseMs = Math.max(
      this.#isStalled ? STALLED_POLL_MS : POLL_MS,
      map.members.length * POLL_PER_MEMBER_MS,
    );
    if (clock.nowMs() - this.#polledAtMs < pauseMs) return;
    this.#polledAtMs = clock.nowMs();
    this.#isPolling = true;
    this.#check(map)
      .catch((error: unknown) => log("error", `failed to check the replicas: ${String(error)}`))
      .finally(() => {
        this.#isPolling = false;
      });
  }

  get #isStalled(): boolean {
    return this.#node.clock.nowMs() - this.#progress.atMs >= STALL_MS;
  }

  async #check(map: ClusterMap): Promise<void> {
    const node = this.#node;
    const { clock, control, nodeId: self } = node;
    for (const [group, atMs] of this.#safeAtMs)
      if (clock.nowMs() - atMs >= VERDICT_VALID_MS) this.#safeAtMs.delete(group);
    const open = shardsOf(map).allGroups.filter((group) => !this.#safeAtMs.has(group));
    const leaders = open.flatMap((group) => node.leaderOf(group) ?? []);
    const asked = holdersIn(map).length > ASKED_MAX ? new Set(leaders) : undefined;
    const { reports, answered } = await control.askMembers(asked);
    if (node.lifecycle.isEnding || this.#reason === null) return;
    const responds = (member: NodeId): boolean =>
      member === self || (asked?.has(member) === false ? this.#isAlive(member) : answered.has(member));
    const counted = holdersIn(map).filter(({ state }) => state === "alive");
    const running = new Set(counted.map(({ nodeId }) => nodeId).filter(responds));
    const fleet = new FleetSnapshot({ map, reports, isUp: (member) => running.has(member) });
    const isEstablished = !node.membership.isNew || findMember(map, self)?.joinedAtVersion === 1;
    const pending: GroupId[] = [];
    for (const group of open) {
      const isSafe =
        fleet.toleratesLoss(group) ||
        fleet.hasAllCopies(group) ||
        (isEstablished && this.#hasOwnReplica(fleet, reports.get(group)));
      if (isSafe) this.#safeAtMs.set(group, clock.nowMs());
      else pending.push(group);
    }
    const pendingReports = pending.flatMap((group) => reports.get(group) ?? []);
    this.#noteProgress(map, pending.length, pendingReports);
    if (pending.length > 0) {
      this.#hasCaughtUp ||= isEstablished && pending.every((group) => quorumLoss(node, group) !== null);
      const down = counted.filter(({ nodeId }) => !running.has(nodeId) && !this.#isAlive(nodeId));
      this.#reason = this.#reasonFor(pending.length, pendingReports, down);
    } else if (findMember(map, self)?.machineName === control.identity.machineName) {
      this.#open();
    } else {
      this.#reason = "the cluster map does not name this node's machine yet";
    }
  }

  #open(): void {
    this.#reason = null;
    this.#node.membership.established();
  }

  /** Whether this node's replica of a group has caught up, or the group needs none here. */
  #hasOwnReplica(fleet: FleetSnapshot, report: GroupReport | undefined): boolean {
    if (report?.isLeader !== true) return false;
    const { nodeId: self, groups } = this.#node;
    const { map } = fleet;
    const { group } = report;
    const wanted =
      group === SYSTEM_GROUP ? map.systemVoters : (map.shards[shardOfGroup(group)]?.wanted ?? []);
    if (![...report.voters, ...standbysOf(report)].includes(self)) return !wanted.includes(self);
    return fleet.copiesOf(group).includes(self) || groups.get(group)?.isHalted === true;
  }

  #noteProgress(map: ClusterMap, count: number, pending: readonly GroupReport[]): void {
    const { clock, nodeId: self } = this.#node;
    const learning = pending.flatMap((report) =>
      report.learning.filter(({ nodeId }) => this.#isAlive(nodeId)),
    );
    const isBehind = pending.some(({ voters, lagging }) => voters.includes(self) && lagging.includes(self));
    const isReceiving = isBehind || learning.some(({ snapshot }) => snapshot);
    const text = [map.placementVersion, count, ...learning.map((each) => each.entriesBehind)].join();
    if (text !== this.#progress.text || isReceiving) this.#progress = { text, atMs: clock.nowMs() };
    this.#isCopying = isReceiving || learning.length > 0;
  }

  #reasonFor(count: number, pending: readonly GroupReport[], down: readonly MapMember[]): string {
    const awaited = down.find(({ nodeId }) =>
      pending.some(({ voters, learners }) => voters.includes(nodeId) || learners.includes(nodeId)),
    );
    const groups = `${count} groups could not lose another replica`;
    if (awaited !== undefined && !this.isCopying)
      return `${groups}: ${formatAddress(awaited.address)} is down, and is replaced after --dead-grace, or at once by 'crema leave ${awaited.nodeId}'`;
    return this.#isStalled
      ? `${groups}, and no copy is being made: see 'crema status'`
      : `replicas are being copied: ${groups} yet`;
  }

  #isAlive(node: NodeId): boolean {
    return this.#node.gossip.member(node)?.state === "alive";
  }
}
