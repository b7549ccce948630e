/**
 * Tracks the halted replicas of a node, reports them to other members, and lets an operator skip an entry that no replica can apply.
 * @see docs/decisions/0042-quarantine.md
 */

import { encodeSkip, type Skip } from "../../../consensus/host/quarantine/skip-record.ts";
import type { RaftGroup } from "../../../consensus/host/raft-group.ts";
import type { SnapshotTransfer } from "../../../consensus/host/snapshot-transfer.ts";
import type { LogStore } from "../../../consensus/log-store/log-store.ts";
import { holdersIn } from "../../../fleet/cluster/holders.ts";
import type { Member } from "../../../fleet/member/member.ts";
import { CremaError } from "../../../foundation/base/errors.ts";
import {
  type GroupId,
  groupOfShard,
  type NodeId,
  type ShardId,
  shardOfGroup,
} from "../../../foundation/base/ids.ts";
import * as wire from "../../../foundation/encoding/wire.ts";
import { sleep } from "../../../foundation/ports/clock.ts";
import type { Background } from "../../../foundation/scheduler/background.ts";
import { defineCall, defineQuery, noResponse } from "../../../network/transport/call.ts";
import type { Rpc } from "../../../network/transport/rpc.ts";
import type { QuarantinedReplica, SkipOrder, SkipPlan } from "../../../requests/contracts/quarantine.ts";
import type { ShardService } from "../shard-service.ts";
import { HaltedReplica } from "./halted-replica.ts";
import { healthOf, REPLICA_HEALTH, type ReplicaHealth, STEP } from "./replica-health.ts";
import { type PlannedSkip, planSkip } from "./skip-plan.ts";

/** Reports the replica of a shard, or all halted replicas if `shard` is null. */
const HEALTH = defineQuery("quarantine.health", {
  request: wire.row({ shard: wire.nullable(wire.shardId), hasDetails: wire.flag }),
  response: wire.list(REPLICA_HEALTH),
});
const COPY = defineCall("quarantine.copy", {
  request: wire.shardId,
  timeoutMs: 800,
});
/** @see HaltedReplicaDeps.askForEntry */
const APPEND = defineCall("quarantine.append", {
  request: wire.shardId,
  timeoutMs: 800,
});
const SKIP = defineCall("quarantine.skip", {
  request: wire.row({
    shard: wire.shardId,
    index: wire.natural,
    step: STEP,
    source: wire.nullable(wire.nodeId),
  }),
  timeoutMs: 800,
});
/** The maximum wait for a skip record to take effect. */
const SKIP_TIMEOUT_MS = 20_000;
const POLL_MS = 100;

export interface QuarantineMember extends Member {
  readonly calls: Rpc;
  readonly shards: ShardService;
  readonly transfers: SnapshotTransfer;
}

export class Quarantines {
  readonly #node: QuarantineMember;
  readonly #store: LogStore;
  readonly #background: Background;
  readonly #halted = new Map<RaftGroup<unknown>, HaltedReplica>();

  constructor(node: QuarantineMember, store: LogStore, background: Background) {
    this.#node = node;
    this.#store = store;
    this.#background = background;
    node.calls.handle(HEALTH, ({ shard, hasDetails }) => this.#health(shard, hasDetails));
    node.calls.handle(COPY, (shard, from) => node.transfers.sendCopy(groupOfShard(shard), from.node));
    node.calls.handle(APPEND, (shard) => this.#appendEmpty(shard));
    node.calls.handle(SKIP, ({ shard, ...skip }) => this.#propose(shard, skip));
  }

  /** The number of quarantined replicas on this node. */
  get count(): number {
    return [...this.#halted.values()].filter(({ isQuarantined }) => isQuarantined).length;
  }

  /** Logs that the state machine of `id` has halted, and starts its repair. `error` is the exception, or null. */
  halted(id: GroupId, error: unknown): void {
    const node = this.#node;
    const group = node.groups.get(id);
    const halt = group?.guard.halt;
    if (group === undefined || halt == null) return;
    const why = error instanceof Error ? (error.stack ?? halt.reason) : halt.reason;
    node.log("error", `shard ${shardOfGroup(id)} halted at log entry ${halt.entry.index}: ${why}`);
    if (this.#halted.has(group)) return;
    const replica = new HaltedReplica(group, {
      node,
      store: this.#store,
      background: this.#background,
      survey: (shard, nodes) => this.#survey(shard, nodes, false),
      askForCopy: (shard, from) => {
        node.calls
          .call(from, COPY, shard)
          .catch((failure: unknown) =>
            node.log("debug", `failed to copy shard ${shard} from ${from}: ${String(failure)}`),
          );
      },
      askForEntry: (shard, leader) => void node.calls.call(leader, APPEND, shard).catch(noResponse),
      onOver: () => this.#halted.delete(group),
    });
    this.#halted.set(group, replica);
  }

  /** Returns the quarantined replicas of all members that answer, by shard. */
  async gather(): Promise<ReadonlyMap<ShardId, readonly QuarantinedReplica[]>> {
    const found = new Map<ShardId, QuarantinedReplica[]>();
    for (const [node, { shard, halt }] of await this.#allHalted()) {
      if (halt?.isQuarantined !== true) continue;
      found.set(shard, [
        ...(found.get(shard) ?? []),
        { nodeId: node, index: halt.index, reason: halt.reason },
      ]);
    }
    return found;
  }

  /** Returns what {@link skip} would do to each shard that has a halted replica. */
  async plan(): Promise<readonly SkipPlan[]> {
    const shards = new Set((await this.#allHalted()).map(([, { shard }]) => shard));
    const planned = await Promise.all([...shards].sort((a, b) => a - b).map((shard) => this.#planFor(shard)));
    return planned.flatMap((each) => each?.plan ?? []);
  }

  /**
   * Skips what `order` names, if the plan still says the same, and resolves once a replica has got past it. After CREMA_RECOVERY_REFUSED
   * nothing was done. After any other error the skip may yet take effect.
   */
  async skip({ shard, index, step }: SkipOrder): Promise<SkipPlan> {
    const node = this.#node;
    const planned = await this.#planFor(shard);
    if (planned?.plan.index !== index || planned.plan.step !== step)
      throw refused(`shard ${shard} is not quarantined at step ${step} of entry ${index}`);
    const { plan, leader, source } = planned;
    if (plan.obstacle !== null || leader === null) throw refused(plan.obstacle ?? "the shard has no leader");
    if (leader === node.nodeId) this.#propose(shard, { index, step, source });
    else await node.calls.call(leader, SKIP, { shard, index, step, source });
    const deadlineMs = node.clock.nowMs() + SKIP_TIMEOUT_MS;
    const isPast = ({ applied, halt }: ReplicaHealth): boolean =>
      halt === null
        ? applied > index
        : halt.isQuarantined && (applied >= index || (halt.index === index && halt.step !== step));
    for (;;) {
      const replicas = await this.#survey(shard, this.#living(), false);
      // The replica that salvages is the only one that can tell whether the skip has worked.
      if ([...replicas].some(([at, health]) => (source ?? at) === at && isPast(health))) return plan;
      if (node.lifecycle.isClosed || node.clock.nowMs() >= deadlineMs) break;
      await sleep(node.clock, POLL_MS);
    }
    const message = `the skip of entry ${index} of shard ${shard} was proposed and has not taken effect yet; see 'crema status'`;
    throw new CremaError("CREMA_TIMEOUT", message, { ambiguous: true });
  }

  /** Proposes an entry that changes nothing. The halted replica asks again if it is lost. */
  #appendEmpty(shard: ShardId): void {
    const { shards } = this.#node;
    const group = shards.group(shard);
    if (group?.isReadyLeader === true) shards.removeExpired(group, [], { answered() {}, dropped() {} });
  }

  #propose(shard: ShardId, skip: Skip): void {
    const { groups, log } = this.#node;
    const group = groups.get(groupOfShard(shard));
    if (group?.isLeader !== true || group.guard.halt?.entry.index !== skip.index)
      throw refused(`shard ${shard} has changed since the plan was made; try again`);
    if (group.guard.halt.kind === "differs")
      throw refused(`the leader of shard ${shard} waits for a copy, and no entry has failed`);
    const isSame = ({ index, step, source }: Skip) =>
      index === skip.index && step === skip.step && source === skip.source;
    if (group.guard.recordsAhead().some(isSame)) return;
    if (group.raft.propose([encodeSkip(skip)]).type !== "proposed")
      throw refused(`the leader of shard ${shard} is not accepting entries; try again`);
    groups.markDirty(group.id);
    log("warn", `shard ${shard}: proposed to skip step ${skip.step} of log entry ${skip.index}`);
  }

  async #planFor(shard: ShardId): Promise<PlannedSkip | null> {
    return planSkip(await this.#survey(shard, this.#living(), true));
  }

  #health(shard: ShardId | null, hasDetails: boolean): readonly ReplicaHealth[] {
    const groups = shard === null ? [...this.#halted.keys()] : [this.#node.groups.get(groupOfShard(shard))];
    return groups.flatMap((group) => {
      if (group === undefined || group.closed || (shard === null && !group.isHalted)) return [];
      const replica = this.#halted.get(group);
      // A plan needs to know which state the replica ends up with.
      const isSettled = replica?.isQuarantined === true && !(hasDetails && replica.isRepairing);
      return healthOf(group, isSettled, hasDetails);
    });
  }

  async #allHalted(): Promise<readonly (readonly [NodeId, ReplicaHealth])[]> {
    const ask = async (node: NodeId) =>
      (await this.#ask(node, null, false)).map((health) => [node, health] as const);
    return (await Promise.all(this.#living().map(ask))).flat();
  }

  async #survey(
    shard: ShardId,
    nodes: readonly NodeId[],
    hasDetails: boolean,
  ): Promise<ReadonlyMap<NodeId, ReplicaHealth>> {
    const answers = await Promise.all(nodes.map((node) => this.#ask(node, shard, hasDetails)));
    return new Map(nodes.flatMap((node, at) => (answers[at] ?? []).map((health) => [node, health] as const)));
  }

  /** Returns the health of the replicas on `node`, or an empty list if it does not respond. */
  async #ask(node: NodeId, shard: ShardId | null, hasDetails: boolean): Promise<readonly ReplicaHealth[]> {
    const { nodeId: self, calls } = this.#node;
    if (node === self) return this.#health(shard, hasDetails);
    try {
      return await calls.call(node, HEALTH, { shard, hasDetails });
    } catch (error) {
      if (error instanceof CremaError) return [];
      throw error;
    }
  }

  /** Returns the living members, including this node. */
  #living(): readonly NodeId[] {
    const { control, gossip, nodeId: self } = this.#node;
    const isGone = (node: NodeId) => ["dead", "left"].includes(gossip.member(node)?.state ?? "");
    return holdersIn(control.map)
      .map((member) => member.nodeId)
      .filter((node) => node === self || !isGone(node));
  }
}

function refused(message: string): CremaError {
  return new CremaError("CREMA_RECOVERY_REFUSED", message);
}
