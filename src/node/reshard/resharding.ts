/**
 * `crema reshard`: checks that the cluster can hold another replication factor, commits it to the cluster map, and follows the
 * progress. Ordinary rebalancing adds and removes the replicas, so the change does not depend on the node that requested it.
 */
import { SINCE } from "../../base/cluster-version.ts";
import { CremaError } from "../../base/errors.ts";
import { groupOfShard, shardId } from "../../base/ids.ts";
import { REPLICATION_FACTOR_MAX } from "../../base/limits.ts";
import type { ClusterMap } from "../../cluster/cluster-map.ts";
import { replicasInPlace } from "../../cluster/rebalancing/group-movement.ts";
import { sameSet } from "../../cluster/rebalancing/replica-lists.ts";
import type { Member } from "../../contracts/member.ts";
import type {
  ReshardOptions,
  ReshardPlan,
  ReshardStatus,
  ReshardTarget,
} from "../../contracts/reshard-api.ts";
import type { Capacity } from "../../replica/capacity/capacity.ts";
import type { Rpc } from "../../transport/rpc.ts";
import { askMembers } from "../status/ask-members.ts";
import type { ClusterView } from "../status/cluster-view.ts";
import { decodeUsage, encodeUsage, type MemberUsage, ownUsage } from "./member-usage.ts";
import { eligibleCount, planReshard } from "./reshard-plan.ts";

const USAGE_CALL = { method: "node.usage", needs: SINCE.replicationFactorChanges };
const POLL_MS = 500;

type ReshardingMember = Member & { readonly capacity: Capacity; readonly view: ClusterView };

/** Returns `target` if it is valid. Throws `TypeError` or `RangeError`. */
export function checkedTarget(target: ReshardTarget): ReshardTarget {
  if (typeof target !== "object" || target === null)
    throw new TypeError("the target must be an object such as { replicationFactor: 5 }");
  const { replicationFactor, ...others } = target;
  const [unknown] = Object.keys(others);
  if (unknown !== undefined) throw new TypeError(`reshard cannot change ${JSON.stringify(unknown)}`);
  if (
    !Number.isInteger(replicationFactor) ||
    replicationFactor < 1 ||
    replicationFactor > REPLICATION_FACTOR_MAX
  )
    throw new RangeError(`replicationFactor must be an integer from 1 to ${REPLICATION_FACTOR_MAX}`);
  return { replicationFactor };
}

export class Resharding {
  readonly #node: ReshardingMember;
  readonly #calls: Rpc;

  constructor(node: ReshardingMember, calls: Rpc) {
    this.#node = node;
    this.#calls = calls;
    calls.handle(USAGE_CALL.method, () => encodeUsage(this.#ownUsage()));
  }

  /** @see CremaNode.reshardPlan */
  async plan(target: ReshardTarget): Promise<ReshardPlan> {
    const checked = checkedTarget(target);
    const { nodeId, view } = this.#node;
    const map = this.#map();
    const [status, responses] = await this.#whileOpen(
      Promise.all([view.status(), askMembers(this.#node, this.#calls, USAGE_CALL)]),
    );
    const usages = new Map(responses.map(([member, usage]) => [member, decodeUsage(usage)]));
    usages.set(nodeId, this.#ownUsage());
    return planReshard({ map, status, usages }, checked);
  }

  /** @see CremaNode.reshard */
  async run(target: ReshardTarget, options: ReshardOptions = {}): Promise<ReshardPlan> {
    const { wait = true, timeoutMs = Number.POSITIVE_INFINITY, signal } = options;
    if (typeof wait !== "boolean") throw new TypeError("wait must be true or false");
    if (typeof timeoutMs !== "number" || !(timeoutMs > 0)) throw new RangeError("timeoutMs must be above 0");
    if (signal?.aborted === true) throw new CremaError("CREMA_ABORTED", "the call was aborted");
    const plan = await this.#commit(target);
    if (wait) await this.#untilComplete(plan, timeoutMs, signal);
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
      shardsDone: done.length,
      eligibleMembers: eligibleCount(map),
      paused: map.settings.rebalancePaused,
      mapVersion: map.version,
    };
  }

  /** Proposes even a factor that this node's map already has, because that map may be stale. */
  async #commit(target: ReshardTarget): Promise<ReshardPlan> {
    const { clock, control, options } = this.#node;
    const deadlineMs = clock.nowMs() + options.requestTimeoutMs;
    const leftMs = (): number => Math.max(1, deadlineMs - clock.nowMs());
    do {
      const plan = await this.plan(target);
      const { to, obstacles, mapVersion } = plan;
      if (obstacles.length > 0)
        throw new CremaError(
          "CREMA_RESHARD_REFUSED",
          `cannot change the replication factor to ${to.replicationFactor}: ${obstacles.join("; ")}`,
        );
      const command = { type: "set-replication-factor", ...to, mapVersion } as const;
      const result = await this.#whileOpen(control.system.propose(command, options.requestTimeoutMs));
      const version = result.type === "applied" ? result.version : mapVersion + 1;
      await this.#whileOpen(this.#node.waitFor(() => (control.map?.version ?? 0) >= version, leftMs()));
      if (result.type === "applied") return { ...plan, mapVersion: version };
    } while (clock.nowMs() < deadlineMs);
    throw new CremaError("CREMA_TIMEOUT", "the cluster map kept changing, or this node did not receive it", {
      retryable: true,
    });
  }

  async #untilComplete(
    { to, mapVersion }: ReshardPlan,
    timeoutMs: number,
    signal: ReshardOptions["signal"],
  ): Promise<void> {
    const { clock } = this.#node;
    const deadlineMs = clock.nowMs() + timeoutMs;
    const isAborted = (): boolean => signal?.aborted === true;
    for (;;) {
      const status = await this.status();
      if (status.mapVersion >= mapVersion) {
        if (status.replicationFactor !== to.replicationFactor)
          throw new CremaError(
            "CREMA_RESHARD_REFUSED",
            `another request has changed the replication factor to ${status.replicationFactor}`,
          );
        if (status.shardsDone === status.shardCount) return;
      }
      const continues = `the replication factor is ${to.replicationFactor}, and the change of the replicas ${status.paused ? "is paused" : "continues"}`;
      if (clock.nowMs() >= deadlineMs)
        throw new CremaError("CREMA_TIMEOUT", `not complete within ${timeoutMs} ms: ${continues}`, {
          retryable: true,
        });
      await this.#whileOpen(this.#node.waitFor(isAborted, Math.min(POLL_MS, deadlineMs - clock.nowMs())));
      if (isAborted()) throw new CremaError("CREMA_ABORTED", `the wait was aborted: ${continues}`);
    }
  }

  /** What a closed node has gathered is incomplete. */
  async #whileOpen<Result>(work: Promise<Result>): Promise<Result> {
    const result = await work;
    this.#map();
    return result;
  }

  #ownUsage(): MemberUsage {
    return ownUsage(this.#node.groups, this.#node.capacity.shardLimit);
  }

  #map(): ClusterMap {
    const { control, lifecycle } = this.#node;
    if (lifecycle.isClosed) throw new CremaError("CREMA_CLOSED", "the node is closed");
    if (control.map !== null) return control.map;
    throw new CremaError("CREMA_NOT_READY", "this node has no cluster map yet", { retryable: true });
  }
}
