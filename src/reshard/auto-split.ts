/**
 * `--shards auto`: the leader of the system group measures the cluster and sets the target of a split, as `crema reshard` would. It
 * never changes a split that is in progress or paused.
 *
 * The mode belongs to the cluster. Until it is set, a founder's flag sets it, and so do the flags of all members. Before cluster version 5
 * it cannot be stored, and every live member needs the flag.
 */
import { SINCE } from "../base/cluster-version.ts";
import type { NodeId } from "../base/ids.ts";
import { type ClusterMap, findMember } from "../cluster/cluster-map.ts";
import { shardModeChange, shardModeOf } from "../cluster/settings/shard-mode.ts";
import { askMembers } from "../contracts/ask-members.ts";
import type { Member } from "../contracts/member.ts";
import type { LogLevel } from "../contracts/node-events.ts";
import { ShardMachine } from "../replica/shard-machine.ts";
import type { Rpc } from "../transport/rpc.ts";
import { WireError } from "../wire/wire-error.ts";
import {
  type AutoSplitLimits,
  AutoSplitPolicy,
  type MemberLimits,
  mostCautious,
  type ShardSize,
  type SplitNeed,
} from "./auto-split-policy.ts";
import type { Resharding } from "./resharding.ts";

const GROWTH_CALL = { method: "node.growth", needs: SINCE.shardSplits };
const ROUNDS_PER_WAIT = 10;
const ROUND_MS_MAX = 15_000;

interface GrowthReport {
  /** null: a member of an earlier release without `--shards auto`. */
  readonly limits: MemberLimits | null;
  /** Of the shards that it leads. A follower may not have applied the last split. */
  readonly sizes: readonly ShardSize[];
}

export class AutoSplit {
  readonly #node: Member;
  readonly #calls: Rpc;
  readonly #resharding: Pick<Resharding, "plan">;
  readonly #policy = new AutoSplitPolicy();
  #nextRoundMs = 0;
  /** Of the members together, at this node's last round. */
  #limits: AutoSplitLimits | null = null;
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
    if (map === null || this.#isBusy || clock.nowMs() < this.#nextRoundMs) return;
    const mode = shardModeOf(map);
    if (mode === undefined ? options.shards !== "auto" : mode === "pinned") {
      this.#policy.noteMembers([], clock.nowMs());
      this.#policy.forgetSizes();
      return;
    }
    this.#scheduleRound();
    // Followers keep count as well, so that a new leader does not start to wait again.
    this.#policy.noteMembers(aliveIn(map), clock.nowMs());
    const isFounder = findMember(map, this.#node.nodeId)?.joinedAtVersion === 1;
    if (mode === undefined && isFounder && map.clusterVersion >= SINCE.shardMode)
      this.#run(this.#storeMode());
    else if (control.system.isLeader && map.split === undefined) this.#run(this.#round(map));
    else this.#policy.forgetSizes();
  }

  #scheduleRound(): void {
    const { clock, options } = this.#node;
    const { splitAfterMs } = this.#limits ?? options;
    this.#nextRoundMs = clock.nowMs() + Math.min(ROUND_MS_MAX, splitAfterMs / ROUNDS_PER_WAIT);
  }

  /** An operator's choice stays. */
  async #storeMode(): Promise<void> {
    const { control, options } = this.#node;
    await control.settings.change(
      (shared) => (shardModeOf({ shared }) === undefined ? [shardModeChange("auto")] : []),
      options.requestTimeoutMs,
    );
  }

  #run(work: Promise<void>): void {
    this.#isBusy = true;
    work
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
    this.#limits = limits;
    this.#scheduleRound();
    const lacking =
      shardModeOf(map) === "auto"
        ? undefined
        : aliveIn(map).find((member) => reports.get(member)?.limits?.hasFlag !== true);
    if (shardModeOf(map) === undefined && lacking === undefined && map.clusterVersion >= SINCE.shardMode)
      return this.#storeMode();
    const sizes = [...reports.values()].flatMap((report) => report.sizes);
    const need = this.#policy.need(map.shardCount, sizes, limits, clock.nowMs());
    if (need === null) {
      this.#logged = null;
      return;
    }
    const obstacles =
      need.target === map.shardCount
        ? [`--shards-max is ${limits.shardsMax}`]
        : await this.#obstacles(map, need.target, reports, lacking);
    if (obstacles.length === 0) return this.#start(map, need);
    this.#log("warn", `not splitting into ${need.wanted} shards automatically: ${obstacles.join("; ")}`);
  }

  async #obstacles(
    map: ClusterMap,
    shards: number,
    reports: ReadonlyMap<NodeId, GrowthReport>,
    lacking: NodeId | undefined,
  ): Promise<readonly string[]> {
    if (map.settings.rebalancePaused) return ["rebalancing is paused"];
    const { obstacles } = await this.#resharding.plan({ shards });
    if (obstacles.length > 0) return obstacles;
    const other = lacking ?? aliveIn(map).find((member) => !reports.has(member));
    if (other === undefined) return [];
    return [`member ${other} ${reports.has(other) ? "does not have --shards auto" : "does not respond"}`];
  }

  async #start({ shardCount }: ClusterMap, { target, reason }: SplitNeed): Promise<void> {
    const { control, options } = this.#node;
    const { map } = control;
    // An operator may have acted during the round. The map version guards against later changes.
    if (map?.shardCount !== shardCount || map.split !== undefined || map.settings.rebalancePaused) return;
    if (shardModeOf(map) === "pinned") return;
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
    const { shardsMax, splitSizeBytes, splitAfterMs } = options;
    return { limits: { shardsMax, splitSizeBytes, splitAfterMs, hasFlag: options.shards === "auto" }, sizes };
  }
}

function aliveIn({ members }: ClusterMap): readonly NodeId[] {
  return members.flatMap(({ nodeId, state }) => (state === "alive" ? nodeId : []));
}

/** Earlier releases take limits in the first field for the flag, and ignore the third. */
function encodeReport({ limits, sizes }: GrowthReport): unknown {
  const numbers = limits && [limits.shardsMax, limits.splitSizeBytes, limits.splitAfterMs];
  return [limits?.hasFlag === true ? numbers : null, sizes.map(({ bytes, keys }) => [bytes, keys]), numbers];
}

/** Throws `WireError`. */
function decodeReport(value: unknown): GrowthReport {
  const [withFlag, rows, limits = withFlag] = listOf(value);
  const sizes = listOf(rows).map((row) => {
    const [bytes, keys] = listOf(row);
    return { bytes: amountOf(bytes), keys: amountOf(keys) };
  });
  if (limits === null) return { limits, sizes };
  const [shards, size, after] = listOf(limits);
  return {
    limits: {
      shardsMax: amountOf(shards),
      splitSizeBytes: amountOf(size),
      splitAfterMs: amountOf(after),
      hasFlag: withFlag !== null,
    },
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
