/**
 * `crema recover`: the way out when groups have lost their majority for good. One node, any node, asks all members that live what
 * they hold, and lets the replica that reaches furthest decide alone, group by group: the system group first, which then
 * removes the lost members, so that they are refused should they come back; then the shards, which the cluster fills up
 * again by its ordinary ways.
 *
 * Only done on an order or with `--auto-recover`, for it breaks two promises: what only the lost machines had acknowledged is gone; and if they
 * live after all, cut off, they go on acknowledging what is thrown away when they are met again.
 * @see raft/forced.ts, decisions/0015
 */

import type { Gossip } from "../../../consensus/host/gossip.ts";
import type { MultiRaft } from "../../../consensus/host/multi-raft.ts";
import { CremaError } from "../../../foundation/base/errors.ts";
import {
  type GroupId,
  type NodeId,
  randomBootNonce,
  SHARDS_MAX,
  type ShardId,
  SYSTEM_GROUP,
  shardOfGroup,
} from "../../../foundation/base/ids.ts";
import type { Random } from "../../../foundation/base/random.ts";
import * as wire from "../../../foundation/encoding/wire.ts";
import { type Clock, sleep } from "../../../foundation/ports/clock.ts";
import { shardsOf } from "../../../foundation/sharding/shard-map.ts";
import { defineCall, defineQuery, noResponse } from "../../../network/transport/call.ts";
import type { Rpc } from "../../../network/transport/rpc.ts";
import { decodeMapCommand, encodeMapCommand } from "../cluster-codec.ts";
import type { ClusterMap } from "../cluster-map.ts";
import type { MapCommand, RemoveLost } from "../map-command.ts";
import { RECOVERY_VERSION_STEP } from "../map-machine.ts";
import type { MapSpread } from "../map-spread.ts";
import { sameSet } from "../rebalancing/replica-lists.ts";
import { repairChange, repairStateOf, withRecovered } from "../settings/repair-state.ts";
import { OBSTACLE } from "../settings/restore-state.ts";
import type { SettingsWriter } from "../settings/settings-writer.ts";
import type { SystemGroup } from "../system-group.ts";
import { systemEntry } from "../system-machine.ts";
import { RECOVERY_FACTS, type RecoveryFacts, replicasIn } from "./recovery-facts.ts";
import {
  childrenToCome,
  planRecovery,
  type RecoveryPlan,
  type RecoveryStep,
  recordOf,
  removalOf,
  survivingIndexes,
  withData,
} from "./recovery-plan.ts";

const FACTS = defineQuery("cluster.recovery-facts", { response: RECOVERY_FACTS, timeoutMs: 2_000 });
const FORCE = defineCall("cluster.recovery-force", {
  request: wire.row({
    group: wire.groupId,
    lastIndex: wire.natural,
    lastTerm: wire.natural,
    ballot: wire.nullable(wire.natural),
    removal: wire.optional(wire.mapped(wire.bytes, decodeMapCommand, encodeMapCommand)),
  }),
});
/** Until the system group leads again and has committed who is lost; and then until the shards lead. */
const SETTLE_MS = 15_000;
const REPAIR_WAIT_MS = 5_000;
const LOOK_EVERY_MS = 100;

export interface RecoveryParts {
  readonly self: NodeId;
  readonly clock: Clock;
  readonly random: Random;
  readonly calls: Rpc;
  readonly groups: MultiRaft;
  readonly gossip: Gossip;
  readonly system: SystemGroup;
  readonly map: () => ClusterMap | null;
  readonly spread: Pick<MapSpread, "deliver">;
  readonly settings: () => Pick<SettingsWriter, "change">;
  /**
   * Makes this node's replica of `group` its only voter, in a term of at least `ballot` steps, and appends the entry `first` in the same
   * write. False when it leads, or cannot be used.
   */
  readonly force: (group: GroupId, ballot: number, first?: Uint8Array) => boolean;
  /** A shard continues from this node's replica, whose log ends at `lastIndex`; 0: it had none. */
  readonly onRecovered: (shard: ShardId, lastIndex: number) => void;
  readonly log: (text: string) => void;
}

/** How many recoveries a cluster has begun. Each moves the map's version a whole step ahead. */
export function ballotOf(mapVersion: number): number {
  return Math.floor(mapVersion / RECOVERY_VERSION_STEP);
}

/** A plan and what it was made from. */
export interface Survey {
  readonly map: ClusterMap;
  readonly answers: ReadonlyMap<NodeId, RecoveryFacts>;
  readonly plan: RecoveryPlan;
}

export class Recovery {
  readonly #parts: RecoveryParts;
  #running = false;

  constructor(parts: RecoveryParts) {
    this.#parts = parts;
    parts.calls.handle(FACTS, () => this.#facts());
    parts.calls.handle(FORCE, ({ ballot, removal, ...step }) =>
      this.#forceHere(step, ballot, step.group === SYSTEM_GROUP ? removal : undefined),
    );
  }

  /** What {@link run} would do now. CREMA_NOT_READY without a cluster map. */
  async plan(): Promise<RecoveryPlan> {
    return (await this.survey()).plan;
  }

  /**
   * Does what {@link plan} says, if it still says that exactly the members in `lost` are lost, and resolves when every forced
   * group has a leader. Groups that have a majority are not touched. CREMA_RECOVERY_REFUSED: nothing was done.
   * Any other error: it was begun; run it again.
   */
  run(lost: readonly NodeId[]): Promise<RecoveryPlan> {
    return this.#exclusively(() => this.#run(lost));
  }

  /**
   * Recovers the shards of `survey` as the leader of the system group. Unlike {@link run}, this is safe against a second coordinator. It
   * commits a ballot that removes the lost members, and chooses replicas only once every member has that ballot and so ignores them. A
   * replica is forced only while its node has no later ballot, so a later coordinator either sees it forced or prevents that.
   */
  runAsLeader({ map, plan, answers }: Survey): Promise<void> {
    const { system } = this.#parts;
    return this.#exclusively(async () => {
      if (plan.steps[0]?.group === SYSTEM_GROUP) throw refused("the system group has no majority");
      const removal = this.#removalOf({ map, plan, answers });
      const result = await system.proposeHere({
        ...removal,
        type: "begin-recovery",
        mapVersion: map.version,
      });
      if (result.type === "refused") throw refused(result.message);
      const ballot = ballotOf(result.version);
      await this.#recoverShards(await this.#fence(ballot), ballot);
    });
  }

  /**
   * Makes this node the only voter of the system group, removes the lost members, and continues as {@link runAsLeader} does. The caller
   * must have established that those members are gone, and that this node has the best replica. @see system-recovery.ts
   */
  runAsSurvivor({ map, plan, answers }: Survey): Promise<void> {
    const { self, system } = this.#parts;
    return this.#exclusively(async () => {
      const [step] = plan.steps;
      if (step?.group !== SYSTEM_GROUP) throw refused("the system group has a majority");
      const removal = { ...this.#removalOf({ map, plan, answers }), systemVoters: [self] };
      this.#forceHere(step, ballotOf(map.version), removal);
      const result = await this.#retried(() => system.proposeHere(removal));
      if (result.type === "refused") throw new CremaError("CREMA_BUSY", result.message, { retryable: true });
      const ballot = ballotOf(result.version);
      // Waiting nodes join at this moment, and are listed before they have the map.
      await this.#recoverShards(await this.#retried(() => this.#fence(ballot)), ballot);
    });
  }

  #removalOf({ map, plan, answers }: Survey): RemoveLost {
    const { clock, random } = this.#parts;
    const timeline = { beganAtMs: Math.max(0, Math.floor(clock.wallMs())), id: randomBootNonce(random) };
    return { ...removalOf(map, plan, answers), record: recordOf(map, plan, answers, timeline) };
  }

  /** A survey in which every member has `ballot`. */
  async #fence(ballot: number): Promise<Survey> {
    const map = this.#parts.map();
    if (map !== null) await this.#parts.spread.deliver(map);
    const fenced = await this.survey();
    const ballots = [...fenced.answers.values()].map(({ mapVersion }) => ballotOf(mapVersion));
    if (withData(fenced.map, fenced.plan.lost).length > 0 || ballots.some((each) => each !== ballot))
      throw new CremaError("CREMA_BUSY", "not every member has confirmed the recovery", { retryable: true });
    return fenced;
  }

  async #recoverShards(fenced: Survey, ballot: number): Promise<void> {
    const shards = fenced.plan.steps.filter(({ group }) => group !== SYSTEM_GROUP);
    await this.#close(fenced, ballot);
    await this.#forceShards(shards, ballot);
    await this.#untilLed(shards);
    await this.#recoverChildren(childrenToCome(fenced.map, fenced.answers, shards), ballot);
  }

  async #retried<Result>(attempt: () => Promise<Result>): Promise<Result> {
    const { clock } = this.#parts;
    for (const deadlineMs = clock.nowMs() + SETTLE_MS; ;) {
      try {
        return await attempt();
      } catch (error) {
        if (!(error instanceof CremaError) || clock.nowMs() >= deadlineMs) throw error;
      }
      await sleep(clock, LOOK_EVERY_MS);
    }
  }

  async #exclusively<Result>(work: () => Promise<Result>): Promise<Result> {
    if (this.#running) throw refused("a recovery is already in progress on this node");
    this.#running = true;
    try {
      return await work();
    } finally {
      this.#running = false;
    }
  }

  async #run(lost: readonly NodeId[]): Promise<RecoveryPlan> {
    const { map, answers, plan } = await this.survey();
    if (plan.obstacle !== null) throw refused(plan.obstacle);
    if (!sameSet(withData(map, lost), withData(map, plan.lost)))
      throw refused(`the unreachable members are ${listText(plan.lost)}, not ${listText(lost)}`);
    if (plan.steps.length === 0) return plan;
    const { log, system } = this.#parts;
    log(`recovery: forcing ${plan.steps.length} groups and removing ${listText(lost)}`);
    const [first, ...others] = plan.steps;
    const shards = first?.group === SYSTEM_GROUP ? others : plan.steps;
    const removal = this.#removalOf({ map, plan, answers });
    if (first?.group === SYSTEM_GROUP) await this.#force(first, null, removal);
    const result = await system.propose(removal, SETTLE_MS);
    if (result.type === "refused")
      throw new CremaError(
        "CREMA_BUSY",
        `the lost members could not be removed: ${result.message}; run it again`,
        {
          retryable: true,
        },
      );
    await this.#close({ map, answers, plan }, null);
    await this.#forceShards(shards, null);
    await this.#untilLed(plan.steps);
    await this.#recoverChildren(childrenToCome(map, answers, shards), null);
    await this.#untilRepaired();
    return plan;
  }

  /** Closes the shards of the plan on all members, until the leader of the system group has refilled them. */
  async #close({ map, answers, plan }: Survey, ballot: number | null): Promise<void> {
    const shards = survivingIndexes(map, answers, plan.steps);
    if (shards.size === 0) return;
    const next = withRecovered(repairStateOf(map.shared), shards);
    const unconfirmed = await this.#parts.settings().change((settings) => {
      if (ballot !== null && ballot !== ballotOf(this.#parts.map()?.version ?? 0))
        throw refused("a later recovery has begun");
      return [repairChange(settings, next)];
    }, SETTLE_MS);
    if (unconfirmed.some((node) => answers.has(node)))
      throw new CremaError("CREMA_BUSY", "not every member has confirmed the recovery; run it again", {
        retryable: true,
      });
  }

  /** A refill that is long, or has met an obstacle, continues after the recovery has returned. */
  async #untilRepaired(): Promise<void> {
    const { clock, map } = this.#parts;
    for (const deadlineMs = clock.nowMs() + REPAIR_WAIT_MS; clock.nowMs() < deadlineMs;) {
      const shared = map()?.shared;
      if (repairStateOf(shared).recovered.size === 0 || shared?.restore.has(OBSTACLE)) return;
      await sleep(clock, LOOK_EVERY_MS);
    }
  }

  /** Children that restart empty go first, because a recovered parent founds each child of which it finds no replica. */
  async #forceShards(steps: readonly RecoveryStep[], ballot: number | null): Promise<void> {
    const founding = this.#parts.map()?.foundingShards ?? SHARDS_MAX;
    const isEmptyChild = ({ group, lastIndex }: RecoveryStep): boolean =>
      lastIndex === 0 && shardOfGroup(group) >= founding;
    for (const part of [steps.filter(isEmptyChild), steps.filter((step) => !isEmptyChild(step))])
      await Promise.all(part.map((step) => this.#force(step, ballot)));
  }

  /** A split that was in the log of a forced shard gives the child the voters that have been lost. */
  async #recoverChildren(children: readonly GroupId[], ballot: number | null): Promise<void> {
    const forced = new Set<GroupId>();
    const forceStuck = async (open: readonly GroupId[]): Promise<void> => {
      const { map, plan } = await this.survey();
      const isDue = ({ group }: RecoveryStep): boolean => open.includes(group) && !forced.has(group);
      for (const step of withData(map, plan.lost).length === 0 ? plan.steps.filter(isDue) : []) {
        forced.add(step.group);
        await this.#force(step, ballot);
      }
    };
    if (children.length > 0)
      await this.#untilLed(
        children.map((group) => ({ group })),
        forceStuck,
      );
  }

  /** Asks all members. CREMA_NOT_READY; CREMA_RECOVERY_REFUSED if this node's map is outdated. */
  async survey(): Promise<Survey> {
    const map = this.#parts.map();
    if (map === null)
      throw new CremaError("CREMA_NOT_READY", "this node has no cluster map yet", { retryable: true });
    const answers = await this.#ask(map);
    const newest = Math.max(...[...answers.values()].map(({ mapVersion }) => mapVersion));
    if (newest > map.version)
      throw refused(
        `this node has version ${map.version} of the cluster map, but another node has ${newest}; try again`,
      );
    return { map, answers, plan: planRecovery(map, answers) };
  }

  /** All members of `map`, this one included; whoever does not answer is left out: that is what this is about. */
  async #ask(map: ClusterMap): Promise<ReadonlyMap<NodeId, RecoveryFacts>> {
    const { self, calls } = this.#parts;
    const answers = new Map<NodeId, RecoveryFacts>([[self, this.#facts()]]);
    const others = map.members.filter(({ nodeId }) => nodeId !== self);
    await Promise.all(
      others.map(async ({ nodeId }) => {
        const facts = await calls.call(nodeId, FACTS, null).catch(noResponse);
        if (facts !== undefined) answers.set(nodeId, facts);
      }),
    );
    // Of equal logs a plan takes the first, so two coordinators must use one order.
    return new Map([...answers].sort(([left], [right]) => (left < right ? -1 : 1)));
  }

  #facts(): RecoveryFacts {
    const { self, groups, gossip } = this.#parts;
    const hears = gossip
      .members()
      .filter(({ id, state }) => id === self || state === "alive" || state === "suspect")
      .map(({ id }) => id);
    return {
      mapVersion: this.#parts.map()?.version ?? 0,
      hears,
      replicas: replicasIn(groups, shardsOf(this.#parts.map()).allGroups),
    };
  }

  async #force(step: RecoveryStep, ballot: number | null, removal?: RemoveLost): Promise<void> {
    const { node } = step;
    if (node === this.#parts.self) this.#forceHere(step, ballot, removal);
    else await this.#parts.calls.call(node, FORCE, { ...step, ballot, ...(removal?.record && { removal }) });
  }

  /**
   * Only if nothing has changed since it was planned: another replica might reach further by now. The system group gets its `removal`
   * in the same write, so that no crash leaves a fork without a timeline.
   */
  #forceHere(
    { group, lastIndex, lastTerm }: Pick<RecoveryStep, "group" | "lastIndex" | "lastTerm">,
    ballot: number | null,
    removal?: MapCommand,
  ): void {
    const { groups, force, log, onRecovered } = this.#parts;
    const ownBallot = ballotOf(this.#parts.map()?.version ?? 0);
    const status = groups.get(group)?.raft.status();
    const isAsPlanned =
      lastIndex === 0
        ? status === undefined || status.configuration.voters.length === 0
        : status?.lastIndex === lastIndex && status.lastTerm === lastTerm;
    const first = removal !== undefined && "record" in removal ? systemEntry(removal) : undefined;
    if (!isAsPlanned || (ballot ?? ownBallot) !== ownBallot || !force(group, ownBallot, first))
      throw new CremaError("CREMA_BUSY", `group ${group} has changed since the recovery was planned`, {
        retryable: true,
      });
    log(`recovery: ${nameOf(group)} continues with only this replica, from ${lastTerm}/${lastIndex}`);
    if (group !== SYSTEM_GROUP) onRecovered(shardOfGroup(group), lastIndex);
  }

  /** Until every group of `steps` is led, and says so. `onWaiting` gets the others. */
  async #untilLed(
    steps: readonly Pick<RecoveryStep, "group">[],
    onWaiting?: (open: readonly GroupId[]) => Promise<void>,
  ): Promise<void> {
    const { clock } = this.#parts;
    const deadlineMs = clock.nowMs() + SETTLE_MS;
    for (;;) {
      // A merge that was under way may end some.
      const { shardCount = SHARDS_MAX } = this.#parts.map() ?? {};
      const open = await this.#notLed(
        steps.filter(({ group }) => group === SYSTEM_GROUP || shardOfGroup(group) < shardCount),
      );
      if (open.length === 0) return;
      if (clock.nowMs() >= deadlineMs)
        throw new CremaError("CREMA_TIMEOUT", `${open.map(nameOf).join(", ")} still without a leader`, {
          retryable: true,
        });
      await sleep(clock, LOOK_EVERY_MS);
      await onWaiting?.(open);
    }
  }

  async #notLed(steps: readonly Pick<RecoveryStep, "group">[]): Promise<readonly GroupId[]> {
    const map = this.#parts.map();
    const led = new Set<GroupId>();
    const answers = map === null ? [] : (await this.#ask(map)).values();
    for (const { replicas } of answers) for (const { group, leads } of replicas) if (leads) led.add(group);
    return steps.map(({ group }) => group).filter((group) => !led.has(group));
  }
}

function refused(message: string): CremaError {
  return new CremaError("CREMA_RECOVERY_REFUSED", message);
}

function listText(nodes: readonly NodeId[]): string {
  return nodes.length === 0 ? "none" : nodes.join(" ");
}

function nameOf(group: GroupId): string {
  return group === SYSTEM_GROUP ? "the system group" : `shard ${shardOfGroup(group)}`;
}
