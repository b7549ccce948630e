/**
 * The two orderly ways of a node instance to `closed`: through `draining` (it leaves for good, see `drain.ts`) or
 * through `stopping` (it stays a member and keeps its disk). Both release clients while requests can still be forwarded.
 * Both reject, after closing the node, if the final backup has failed.
 */

import type { ClusterMap } from "../../../fleet/cluster/cluster-map.ts";
import { isPair } from "../../../fleet/cluster/rebalancing/electorate.ts";
import { StopNotice } from "../../../fleet/cluster/stop-notice.ts";
import type { Member } from "../../../fleet/member/member.ts";
import { CremaError } from "../../../foundation/base/errors.ts";
import { type NodeId, SYSTEM_GROUP, shardOfGroup } from "../../../foundation/base/ids.ts";
import type { Background } from "../../../foundation/scheduler/background.ts";
import type { MessageApi } from "../../../library/api/message-api.ts";
import { defineCall } from "../../../network/transport/call.ts";
import type { Rpc } from "../../../network/transport/rpc.ts";
import type { Watches } from "../../../streams/changes/watches.ts";
import type { Membership } from "../membership/membership.ts";
import type { DrainingMember } from "./drain.ts";
import { Drain } from "./drain.ts";
import type { DrainPolicy } from "./drain-policy.ts";
import { shorterPolicy } from "./drain-policy.ts";
import { handOverEventual } from "./eventual-hand-over.ts";
import { membersLeavingWith } from "./going-together.ts";
import { LastWrites, type LastWritesDeps } from "./last-writes.ts";
import type { Lifecycle } from "./lifecycle.ts";
import type { NodeStanding } from "./standing.ts";
import { handOverVotes, keepMajority } from "./vote-hand-over.ts";
import { isWholeStop, otherMembers } from "./whole-stop.ts";
import { holdsNothing } from "./without-data.ts";

/** The operator who ordered a drain accepts the loss of data. */
const ACCEPT_LOSS = defineCall("node.accept-loss", { isRepeatable: true });
/** How long a stopping node waits for others to take over its leaderships. */
const HAND_OVER_MS_MAX = 5_000;

export interface DrainOptions {
  /** Default `until-timeout`. */
  readonly policy?: DrainPolicy;
}

/** Closes the servers for clients. It calls `endStreams` before it disconnects receivers of the change stream. */
export type CloseServers = (endStreams: () => Promise<void>) => Promise<void>;

export interface ShutdownDeps extends DrainingMember {
  readonly lifecycle: Lifecycle;
  readonly standing: NodeStanding;
  readonly calls: Rpc;
  readonly background: Pick<Background, "hurry">;
  readonly membership: Pick<Membership, "leaves" | "startingNodes" | "timelines">;
  readonly watches: Pick<Watches, "finish">;
  readonly messageApi: Pick<MessageApi, "finish">;
}

export class Shutdown {
  readonly #node: ShutdownDeps & Pick<LastWritesDeps, "automaticBackups">;
  readonly #stopNotice: StopNotice;
  readonly #lastWrites: LastWrites;
  /** Why the final backup failed. */
  #backupFailure: string | null = null;
  /** The longest wait that a drain may still use. */
  #policyLimit: DrainPolicy = "until-safe";
  #drain: Drain | null = null;
  /** Members that have responded that they are ending too. */
  readonly #ending = new Set<NodeId>();

  constructor(node: ShutdownDeps & LastWritesDeps) {
    this.#lastWrites = new LastWrites(node);
    this.#node = node;
    this.#stopNotice = new StopNotice(node.nodeId, node.groups, node.calls);
    node.calls.handle(ACCEPT_LOSS, () => this.limitDrain("until-timeout"));
  }

  /** Drains the node and closes it. Does nothing if it is draining or closed already. */
  async leave(closeServers: CloseServers, { policy = "until-timeout" }: DrainOptions = {}): Promise<void> {
    const node = this.#node;
    if (!node.lifecycle.enter("draining")) return;
    if (node.options.drainTimeoutMs === 0 && node.automaticBackups.isOnlyProtection && !holdsNothing(node))
      this.#backupFailure = "--drain-timeout 0 leaves no time for it";
    this.#drain = new Drain(node, shorterPolicy(this.#policyLimit, policy));
    node.background.hurry();
    node.membership.leaves();
    node.events.emit({ type: "leaving" });
    // A node that has not opened its state yet does not know that it is a member.
    const hasOpened = (): boolean => node.membership.timelines.stored === null || node.standing.isRemoved;
    if (!hasOpened()) await node.waitFor(hasOpened, node.options.drainTimeoutMs);
    await this.#drain.run((untilMs, handOver) => this.#releaseClients(closeServers, untilMs, handOver));
    await this.#close();
  }

  /** Hands over the node's leaderships, and the votes that majorities need, and closes it. Does nothing if it is ending already. */
  async stop(closeServers: CloseServers): Promise<void> {
    const node = this.#node;
    if (!node.lifecycle.enter("stopping")) return;
    const stopping = { ...node, ending: this.#ending };
    if (node.options.keepMajority) {
      node.standing.update();
      await keepMajority(stopping, () => this.#policyLimit === "while-peers-reachable");
    }
    // The time limits of the stop count from this event.
    node.events.emit({ type: "stopping" });
    node.standing.update();
    const budgetMs = Math.min(HAND_OVER_MS_MAX, node.options.drainTimeoutMs);
    const untilMs = node.clock.nowMs() + node.options.drainTimeoutMs;
    if (budgetMs > 0) {
      await handOverVotes(stopping, untilMs);
      const hadLeaderships = isNeeded(node);
      await node.waitFor(() => !isNeeded(node) || !hasSuccessor(node, this.#ending), budgetMs);
      // A successor may have begun to stop meanwhile.
      if (hadLeaderships) await handOverVotes(stopping, untilMs);
    }
    await this.#releaseClients(closeServers, untilMs);
    if (budgetMs > 0) {
      await handOverEventual(node, { keepsDisk: true, untilMs: () => untilMs });
      await this.#stopNotice.give();
      await node.waitFor(() => !sharesDecision(node, this.#ending), untilMs - node.clock.nowMs());
    }
    await this.#close();
  }

  /** @see LastWrites.isClusterStopping */
  get isClusterStopping(): boolean {
    return this.#lastWrites.isClusterStopping;
  }

  /** Why no new node may join through this one; else null. @see Drain.takesClusterAlong */
  get refusal(): string | null {
    return this.#drain?.takesClusterAlong === true ? "the cluster is shutting down" : null;
  }

  /** @see Drain.hasHandedOver */
  get hasHandedOver(): boolean {
    return this.#drain?.hasHandedOver === true;
  }

  /** The running drain, or a later one, waits no longer than `policy` allows. */
  limitDrain(policy: DrainPolicy): void {
    this.#policyLimit = shorterPolicy(this.#policyLimit, policy);
    this.#drain?.limit(policy);
  }

  mapChanged(map: ClusterMap, previous: ClusterMap | null): void {
    this.#lastWrites.mapChanged(map, previous);
  }

  /** Gossip has spread the node's leave message. */
  leaveGossiped(): void {
    this.#drain?.leaveGossiped();
  }

  /** Notifies `target`, which is draining, that it need not wait until others hold its data. */
  async acceptLossOf(target: NodeId): Promise<void> {
    const { calls, log } = this.#node;
    await calls
      .call(target, ACCEPT_LOSS, null)
      .catch((error: unknown) =>
        log("warn", `failed to send forced leave to node ${target}: ${String(error)}`),
      );
  }

  async #releaseClients(
    closeServers: CloseServers,
    untilMs: number,
    handOver?: () => Promise<boolean>,
  ): Promise<void> {
    const node = this.#node;
    const { options, router, worker, lifecycle } = node;
    const isLast = isWholeStop(node) || (lifecycle.state === "stopping" && !hasSuccessor(node, this.#ending));
    this.#lastWrites.begin(isLast && !holdsNothing(node), untilMs);
    const released = router.locks.releaseAll();
    const endStreams = (): Promise<void> => released.then(() => this.#lastWrites.endStreams());
    await closeServers(endStreams);
    await endStreams();
    if (worker !== undefined) await worker.together("clients-released");
    this.#backupFailure = await this.#lastWrites.backUp(handOver);
    if (worker !== undefined && options.backupTo !== "") await worker.together("backup-flushed");
  }

  /** Watches and subscriptions end without an error, unlike in an abrupt close. */
  async #close(): Promise<void> {
    await this.#lastWrites.finishRequests();
    this.#node.watches.finish();
    this.#node.messageApi.finish();
    await this.#node.lifecycle.close();
    if (this.#backupFailure !== null)
      throw new CremaError("CREMA_STORE_UNWRITABLE", `the final backup failed: ${this.#backupFailure}`);
  }
}

/** Whether the node leads a group, or is one of two voters, as it is briefly while the other takes over. */
function isNeeded({ groups, nodeId }: Member): boolean {
  for (const { isLeader, raft } of groups.groups()) {
    const { voters } = raft.configuration;
    if (isLeader || (voters.length === 2 && voters.includes(nodeId))) return true;
  }
  return false;
}

/**
 * Whether the node is one of two voters of a pair, and the other stays. The vote is then being handed over, in either direction, and the
 * other voter cannot finish that alone.
 */
function sharesDecision(node: Member, ending: ReadonlySet<NodeId>): boolean {
  const { control, groups, nodeId: self } = node;
  const going = membersLeavingWith(node);
  return [...groups.groups()].some(({ id, raft }) => {
    const { voters } = raft.configuration;
    const wanted =
      id === SYSTEM_GROUP ? control.map?.systemVoters : control.map?.shards[shardOfGroup(id)]?.wanted;
    if (voters.length !== 2 || !voters.includes(self) || !isPair(wanted ?? [])) return false;
    return voters.some((voter) => !going.includes(voter) && stays(node, voter, ending));
  });
}

/** Whether another member is alive and not stopping. Members that all stop together do not wait for each other. */
function hasSuccessor(node: Member, ending: ReadonlySet<NodeId>): boolean {
  return otherMembers(node).some(({ nodeId }) => stays(node, nodeId, ending));
}

function stays({ gossip }: Member, other: NodeId, ending: ReadonlySet<NodeId>): boolean {
  const member = gossip.member(other);
  return member?.state === "alive" && !member.meta.reluctant && !ending.has(other);
}
