/**
 * `--shards auto`: the leader of the system group measures the cluster and sets the target of a split, as `crema reshard` would. It
 * does so only if every live member has the option, and never changes a split that is in progress or paused.
 */
import { SINCE } from "../base/cluster-version.ts";
import type { NodeId } from "../base/ids.ts";
import type { ClusterMap } from "../cluster/cluster-map.ts";
import { askMembers } from "../contracts/ask-members.ts";
import type { Member } from "../contracts/member.ts";
import type { LogLevel } from "../contracts/node-events.ts";
import { ShardMachine } from "../replica/shard-machine.ts";
import type { Rpc } from "../transport/rpc.ts";
import { WireError } from "../wire/wire-error.ts";
import {
  type AutoSplitLimits,
  AutoSplitPolicy,
  mostCautious,
  type ShardSize,
  type SplitNeed,
} from "./auto-split-policy.ts";
import type { Resharding } from "./resharding.ts";

const GROWTH_CALL = { method: "node.growth", needs: SINCE.shardSplits };
const ROUNDS_PER_WAIT = 10;
const ROUND_MS_MAX = 15_000;

interface GrowthReport {
  /** null: the member does not have `--shards auto`. */
  readonly limits: AutoSplitLimits | null;
  /** Of the shards that it leads. A follower may not have applied the last split. */
  readonly sizes: readonly ShardSize[];
}

export class AutoSplit {
  readonly #node: Member;
  readonly #calls: Rpc;
  readonly #resharding: Pick<Resharding, "plan">;
  readonly #policy = new AutoSplitPolicy();
  #nextRoundMs = 0;
  #isBusy = false;
  #logged: string | null = null;

  constructor(node: Member, calls: Rpc, resharding: Pick<Resharding, "plan">) {
    this.#node = node;
    this.#calls = calls;
    this.#resharding = resharding;
    calls.handle(GROWTH_CALL.method, () => encodeReport(this.#ownReport()));
  }

  /** Called ten times a second. */
  look(): void {
    const { clock, control, options } = this.#node;
    const { map } = control;
    if (options.shards !== "auto" || map === null || this.#isBusy || clock.nowMs() < this.#nextRoundMs)
      return;
    this.#nextRoundMs = clock.nowMs() + Math.min(ROUND_MS_MAX, options.splitAfterMs / ROUNDS_PER_WAIT);
    // Followers keep count as well, so that a new leader does not start to wait again.
    this.#policy.noteMembers(aliveIn(map), clock.nowMs());
    if (!control.system.isLeader || map.split !== undefined) {
      this.#policy.forgetSizes();
      return;
    }
    this.#isBusy = true;
    this.#round(map)
      .catch((error: unknown) => this.#log("info", `automatic split failed, retrying: ${String(error)}`))
      .finally(() => {
        this.#isBusy = false;
      });
  }

  async #round(map: ClusterMap): Promise<void> {
    const { nodeId, clock } = this.#node;
    const responses = await askMembers(this.#node, this.#calls, GROWTH_CALL);
    const reports = new Map(responses.map(([member, report]) => [member, decodeReport(report)]));
    reports.set(nodeId, this.#ownReport());
    const limits = mostCautious([...reports.values()].flatMap((report) => report.limits ?? []));
    const sizes = [...reports.values()].flatMap((report) => report.sizes);
    const need = this.#policy.need(map.shardCount, sizes, limits, clock.nowMs());
    if (need === null) {
      this.#logged = null;
      return;
    }
    const obstacles =
      need.target === map.shardCount
        ? [`--shards-max is ${limits.shardsMax}`]
        : await this.#obstacles(map, need.target, reports);
    if (obstacles.length === 0) return this.#start(map, need);
    this.#log("warn", `not splitting into ${need.wanted} shards automatically: ${obstacles.join("; ")}`);
  }

  async #obstacles(
    map: ClusterMap,
    shards: number,
    reports: ReadonlyMap<NodeId, GrowthReport>,
  ): Promise<readonly string[]> {
    if (map.settings.rebalancePaused) return ["rebalancing is paused"];
    const { obstacles } = await this.#resharding.plan({ shards });
    if (obstacles.length > 0) return obstacles;
    const other = aliveIn(map).find((member) => reports.get(member)?.limits == null);
    if (other === undefined) return [];
    return [`member ${other} ${reports.has(other) ? "does not have --shards auto" : "does not respond"}`];
  }

  async #start({ shardCount }: ClusterMap, { target, reason }: SplitNeed): Promise<void> {
    const { control, options } = this.#node;
    const { map } = control;
    // An operator may have acted during the round. The map version guards against later changes.
    if (map?.shardCount !== shardCount || map.split !== undefined || map.settings.rebalancePaused) return;
    const command = { type: "set-shard-target", target, isPaused: false, mapVersion: map.version } as const;
    const result = await control.system.propose(command, options.requestTimeoutMs);
    if (result.type === "applied")
      this.#log("info", `splitting into ${target} shards automatically: ${reason}`);
    else this.#node.log("debug", `automatic split was refused, retrying: ${result.message}`);
  }

  /** Logs a condition once, however many rounds it lasts. */
  #log(level: LogLevel, message: string): void {
    if (message !== this.#logged && !this.#node.lifecycle.isClosed) this.#node.log(level, message);
    this.#logged = message;
  }

  #ownReport(): GrowthReport {
    const { groups, options } = this.#node;
    const sizes = [...groups.groups()].flatMap(({ isReadyLeader, machine }) =>
      isReadyLeader && machine instanceof ShardMachine
        ? { bytes: machine.cache.accountedBytes, keys: machine.cache.entryCount }
        : [],
    );
    return { limits: options.shards === "auto" ? options : null, sizes };
  }
}

function aliveIn({ members }: ClusterMap): readonly NodeId[] {
  return members.flatMap(({ nodeId, state }) => (state === "alive" ? nodeId : []));
}

function encodeReport({ limits, sizes }: GrowthReport): unknown {
  return [
    limits === null ? null : [limits.shardsMax, limits.splitSizeBytes, limits.splitAfterMs],
    sizes.map(({ bytes, keys }) => [bytes, keys]),
  ];
}

/** Throws `WireError`. */
function decodeReport(value: unknown): GrowthReport {
  const [limits, rows] = listOf(value);
  const sizes = listOf(rows).map((row) => {
    const [bytes, keys] = listOf(row);
    return { bytes: amountOf(bytes), keys: amountOf(keys) };
  });
  if (limits === null) return { limits, sizes };
  const [shards, size, after] = listOf(limits);
  return {
    limits: { shardsMax: amountOf(shards), splitSizeBytes: amountOf(size), splitAfterMs: amountOf(after) },
    sizes,
  };
}

function listOf(value: unknown): readonly unknown[] {
  if (Array.isArray(value)) return value;
  throw new WireError("malformed growth report: expected a list", 0);
}

function amountOf(value: unknown): number {
  if (typeof value === "number" && value >= 0) return value;
  throw new WireError("malformed growth report: expected a number", 0);
}
