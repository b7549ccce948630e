/**
 * `crema reshard`: checks that the cluster can take another number of shards or another replication factor, commits that to the cluster map, and
 * follows the progress. The leaders of the system group and of the shards do the work, so the change does not depend on this node.
 */

import type { MemberUsage } from "../../fleet/cluster/capacity/member-usage.ts";
import type { ClusterMap } from "../../fleet/cluster/cluster-map.ts";
import type { MapCommand } from "../../fleet/cluster/map-command.ts";
import { replicasInPlace } from "../../fleet/cluster/rebalancing/group-movement.ts";
import { sameSet } from "../../fleet/cluster/rebalancing/replica-lists.ts";
import { shardModeChange, shardModeOf } from "../../fleet/cluster/settings/shard-mode.ts";
import { isMerge, splitOf } from "../../fleet/cluster/split-commands.ts";
import type { Member } from "../../fleet/member/member.ts";
import { CremaError } from "../../foundation/base/errors.ts";
import { groupOfShard, type NodeId, SHARDS_MAX, shardId } from "../../foundation/base/ids.ts";
import { REPLICATION_FACTOR_MAX } from "../../foundation/base/limits.ts";
import type {
  MergeStatus,
  ReshardOptions,
  ReshardPlan,
  ReshardStatus,
  ReshardTarget,
  SplitStatus,
} from "../../servers/admin/reshard-api.ts";
import { reshardProgress, reshardText } from "../../servers/admin/reshard-progress.ts";
import type { ClusterView } from "../status/cluster-view.ts";
import { eligibleCount, planReshard } from "./reshard-plan.ts";
import type { SplitDriver } from "./split-driver.ts";
import { readyShards } from "./split-reports.ts";

const POLL_MS = 500;
/** A plan waits this long for missing leaders, because the balancer may be transferring a leadership. */
const LEADER_WAIT_MS = 1_000;

type ReshardingMember = Member & {
  readonly view: ClusterView;
  readonly splits: SplitDriver;
};

/** Returns `target` if it is valid. Throws `TypeError` or `RangeError`. */
export function checkedTarget(target: ReshardTarget): ReshardTarget {
  const { shards, replicationFactor, ...others } =
    typeof target === "object" && target !== null ? target : {};
  const [unknown] = Object.keys(others);
  if (unknown !== undefined) throw new TypeError(`reshard cannot change ${JSON.stringify(unknown)}`);
  if (shards === undefined && replicationFactor === undefined)
    throw new TypeError("the target must be an object such as { shards: 64 } or { replicationFactor: 5 }");
  const within = (name: string, value: number | undefined, most: number): ReshardTarget => {
    if (value === undefined) return {};
    if (Number.isInteger(value) && value >= 1 && value <= most) return { [name]: value };
    throw new RangeError(`${name} must be an integer from 1 to ${most}`);
  };
  return {
    ...(shards === "auto" ? { shards } : within("shards", shards, SHARDS_MAX)),
    ...within("replicationFactor", replicationFactor, REPLICATION_FACTOR_MAX),
  };
}

export class Resharding {
  readonly #node: ReshardingMember;

  constructor(node: ReshardingMember) {
    this.#node = node;
  }

  /** @see CremaNode.reshardPlan */
  async plan(target: ReshardTarget): Promise<ReshardPlan> {
    const checked = checkedTarget(target);
    const { view, clock } = this.#node;
    const untilMs = clock.nowMs() + LEADER_WAIT_MS;
    const map = this.#map();
    let status = await this.#whileOpen(view.status());
    while (status.shards.some(({ leader }) => leader === null) && clock.nowMs() < untilMs) {
      await this.#whileOpen(this.#node.waitFor(() => false, POLL_MS));
      status = await this.#whileOpen(view.status());
    }
    return planReshard(
      { status, fleet: await this.#whileOpen(this.#node.control.snapshot({ map })) },
      checked,
    );
  }

  /** Returns the usage of this node and of the members that respond. */
  async usages(): Promise<ReadonlyMap<NodeId, MemberUsage>> {
    return (await this.#whileOpen(this.#node.control.usage.gather(this.#map()))).members;
  }

  /** @see CremaNode.reshard */
  async run(target: ReshardTarget, options: ReshardOptions = {}): Promise<ReshardPlan> {
    const { wait = true, timeoutMs = Number.POSITIVE_INFINITY, signal } = options;
    if (typeof wait !== "boolean") throw new TypeError("wait must be true or false");
    if (typeof timeoutMs !== "number" || !(timeoutMs > 0)) throw new RangeError("timeoutMs must be above 0");
    if (signal?.aborted === true)
      throw new CremaError("CREMA_ABORTED", "the call was aborted", { cause: signal.reason });
    const plan = await this.#commit(target);
    if (wait) await this.#untilComplete(target, plan, timeoutMs, signal);
    return plan;
  }

  /** @see CremaNode.reshardStatus */
  async status(): Promise<ReshardStatus> {
    const map = this.#map();
    const reports = await this.#whileOpen(this.#node.control.gatherReports());
    const done = map.shards.filter(({ wanted }, shard) => {
      const report = reports.get(groupOfShard(shardId(shard)));
      if (report?.isLeader !== true || wanted.length !== map.replicationFactor) return false;
      const { votersOutgoing, learners } = report;
      const inPlace = replicasInPlace(report, wanted, () => false);
      return (
        votersOutgoing.length === 0 &&
        sameSet(inPlace, wanted) &&
        learners.every((node) => wanted.includes(node))
      );
    });
    return {
      replicationFactor: map.replicationFactor,
      shardCount: map.shardCount,
      autoShards: shardModeOf(map) === "auto",
      ...(isMerge(map)
        ? { split: null, merge: await this.#mergeStatus(map) }
        : { split: await this.#splitStatus(map) }),
      shardsDone: done.length,
      eligibleMembers: eligibleCount(map),
      paused: map.settings.rebalancePaused,
      mapVersion: map.version,
    };
  }

  /** @see CremaNode.pauseSplit */
  async setSplitPaused(isPaused: boolean): Promise<void> {
    await this.#propose(async () => {
      const { split, version: mapVersion } = this.#map();
      if (split === undefined)
        throw new CremaError("CREMA_RESHARD_REFUSED", "no split or merge is in progress");
      return { type: "set-shard-target", target: split.target, isPaused, mapVersion };
    });
  }

  async #splitStatus(map: ClusterMap): Promise<SplitStatus | null> {
    const { split } = map;
    if (split === undefined) return null;
    const reports = await this.#whileOpen(this.#node.splits.gatherReports());
    const phase = split.isDoubling ? "splitting" : split.isPaused ? "paused" : "dividing";
    return { target: split.target, phase, shardsReady: readyShards(map, reports) };
  }

  async #mergeStatus(map: ClusterMap): Promise<MergeStatus> {
    const { target, isPaused, mergePhase } = splitOf(map);
    if (isPaused && mergePhase === undefined)
      return { target, phase: "paused", shardsReady: 0, waitingFor: [] };
    const { pairsReady, obstacles: waitingFor } = await this.#whileOpen(this.#node.splits.mergeProgress(map));
    const phase = mergePhase === "halving" ? "merging" : waitingFor.length > 0 ? "waiting" : "copying";
    return { target, phase, shardsReady: 2 * pairsReady, waitingFor };
  }

  /** Commits `target` to the cluster map, even if this node's map already has it, because that map may be stale. */
  async #commit(target: ReshardTarget): Promise<ReshardPlan> {
    const { shards, replicationFactor } = checkedTarget(target);
    const plans: ReshardPlan[] = [];
    const checkedVersion = async (): Promise<number> => {
      const plan = await this.plan(target);
      plans.push(plan);
      if (plan.obstacles.length === 0) return plan.mapVersion;
      throw new CremaError(
        "CREMA_RESHARD_REFUSED",
        `cannot ${reshardText(target, plan.from.shards)}: ${plan.obstacles.join("; ")}`,
      );
    };
    let mapVersion = 0;
    if (shards === "auto" || (shards !== undefined && shardModeOf(this.#map()) === "auto")) {
      await checkedVersion();
      // The mode is changed first, so that no automatic split replaces the target.
      const change = shardModeChange(shards === "auto" ? shards : "pinned");
      const { control, options } = this.#node;
      await this.#whileOpen(control.settings.change(() => [change], options.requestTimeoutMs));
      mapVersion = this.#map().version;
    }
    if (replicationFactor !== undefined)
      mapVersion = await this.#propose(async () => ({
        type: "set-replication-factor",
        replicationFactor,
        mapVersion: await checkedVersion(),
      }));
    if (typeof shards === "number")
      mapVersion = await this.#propose(async () => {
        // The factor has been committed, and its moves must not count against the rest of the request.
        const version = replicationFactor === undefined ? await checkedVersion() : this.#map().version;
        return { type: "set-shard-target", target: shards, isPaused: false, mapVersion: version };
      });
    return { ...(plans.at(-1) as ReshardPlan), mapVersion };
  }

  /** Proposes the result of `create`, and retries if the map has changed meanwhile. Returns the map version with the change. */
  async #propose(create: () => Promise<MapCommand & { readonly mapVersion: number }>): Promise<number> {
    const { clock, control, options } = this.#node;
    const deadlineMs = clock.nowMs() + options.requestTimeoutMs;
    const leftMs = (): number => Math.max(1, deadlineMs - clock.nowMs());
    do {
      const command = await create();
      const result = await this.#whileOpen(control.system.propose(command, options.requestTimeoutMs));
      if (result.type === "refused" && result.reason !== "map-changed")
        throw new CremaError("CREMA_RESHARD_REFUSED", result.message);
      const version = result.type === "applied" ? result.version : command.mapVersion + 1;
      await this.#whileOpen(this.#node.waitFor(() => (control.map?.version ?? 0) >= version, leftMs()));
      if (result.type === "applied") return version;
    } while (clock.nowMs() < deadlineMs);
    throw new CremaError("CREMA_TIMEOUT", "the cluster map kept changing, or this node did not receive it", {
      retryable: true,
    });
  }

  async #untilComplete(
    target: ReshardTarget,
    { mapVersion, from }: ReshardPlan,
    timeoutMs: number,
    signal: ReshardOptions["signal"],
  ): Promise<void> {
    const { clock } = this.#node;
    const deadlineMs = clock.nowMs() + timeoutMs;
    const isAborted = (): boolean => signal?.aborted === true;
    for (;;) {
      const status = await this.status();
      const { state, text } = reshardProgress(target, status, from.shards);
      if (status.mapVersion >= mapVersion && state === "replaced")
        throw new CremaError("CREMA_RESHARD_REFUSED", text);
      if (status.mapVersion >= mapVersion && state === "complete") return;
      const continues = `the change ${state === "paused" ? "is paused" : "continues"} (${text})`;
      if (clock.nowMs() >= deadlineMs)
        throw new CremaError("CREMA_TIMEOUT", `not complete within ${timeoutMs} ms: ${continues}`, {
          retryable: true,
        });
      await this.#whileOpen(this.#node.waitFor(isAborted, Math.min(POLL_MS, deadlineMs - clock.nowMs())));
      if (isAborted())
        throw new CremaError("CREMA_ABORTED", `the wait was aborted: ${continues}`, {
          cause: signal?.reason,
        });
    }
  }

  /** Awaits `work`, but rejects with CREMA_CLOSED if the node has closed, because neither its result nor its error is reliable then. */
  #whileOpen<Result>(work: Promise<Result>): Promise<Result> {
    return work.finally(() => this.#map());
  }

  #map(): ClusterMap {
    const { control, lifecycle } = this.#node;
    if (lifecycle.isClosed) throw new CremaError("CREMA_CLOSED", "the node is closed");
    if (control.map !== null) return control.map;
    throw new CremaError("CREMA_NOT_READY", "this node has no cluster map yet", { retryable: true });
  }
}
