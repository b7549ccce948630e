/** Members split and merge the shards, pause and resume that, or leave it to the cluster, while other faults happen. */

import { shardModeChange, shardModeOf } from "../../fleet/cluster/settings/shard-mode.ts";
import { fewestShardsOf } from "../../fleet/cluster/split-commands.ts";
import type { Member } from "../../fleet/member/member.ts";
import { CremaError } from "../../foundation/base/errors.ts";
import type { Fleet } from "../fleet.ts";
import type { FleetLife } from "../machine.ts";
import { drawLife, type Fault, type FaultTools, isUp } from "./fault.ts";

/** The maximum factor by which the shard count grows. More groups would only slow a run. */
const GROWTH_MAX = 8;
const PAUSE_MS_MAX = 2_000;
const SETTLE_LIMIT_MS = 60_000;
const POLL_MS = 100;
const OBSTACLE_POLL_MS = 2_000;

export class SplitWorkload {
  readonly faults: readonly Fault[] = [
    { kind: "split", inject: (tools) => this.#request(tools, "split") },
    { kind: "merge", inject: (tools) => this.#request(tools, "merge") },
    { kind: "auto-shards", inject: (tools) => this.#automate(tools) },
  ];
  /** Whether the number of shards may have fallen. */
  #mayHaveMerged = false;
  readonly #foundingShards: number;
  /** The highest target that was committed, by cluster. */
  readonly #targets = new Map<string, number>();

  constructor(foundingShards: number) {
    this.#foundingShards = foundingShards;
  }

  /** Ends `auto`, resumes what is paused, and waits until it is complete on every node. Returns what is wrong, or null. */
  async check(fleet: Fleet): Promise<string | null> {
    const endMs = fleet.nowMs + SETTLE_LIMIT_MS;
    let nextPollMs = fleet.nowMs + OBSTACLE_POLL_MS;
    while (this.#problem(fleet) !== null && fleet.nowMs < endMs) {
      const node = fleet.lives[0]?.node;
      if (node?.control.map?.split?.isPaused === true)
        node.resharding.setSplitPaused(false).catch(ignoreFailure);
      if (node !== undefined && shardModeOf(node.control.map ?? {}) === "auto") setMode(node, "pinned");
      if (node !== undefined && fleet.nowMs >= nextPollMs) {
        nextPollMs = fleet.nowMs + OBSTACLE_POLL_MS;
        cancelWaitingMerge(node).catch(ignoreFailure);
      }
      await fleet.clock.runFor(POLL_MS);
    }
    return this.#problem(fleet);
  }

  #automate(tools: FaultTools): string | null {
    const life = drawLife(tools, (each) => isUp(each) && !tools.fleet.isStray(each));
    if (life?.node.control.map == null || shardModeOf(life.node.control.map) === "auto") return null;
    this.#mayHaveMerged = true;
    setMode(life.node, "auto");
    return `automatic shards, requested through ${life.name}`;
  }

  #request(tools: FaultTools, kind: "split" | "merge"): string | null {
    const life = drawLife(tools, (each) => isUp(each) && !tools.fleet.isStray(each));
    const map = life?.node.control.map ?? null;
    if (life === null || map === null) return null;
    const { resharding, clock } = life.node;
    if (map.split !== undefined) {
      const resume = (): void => void resharding.setSplitPaused(false).catch(ignoreFailure);
      resharding.setSplitPaused(true).catch(ignoreFailure);
      clock.setTimer(tools.random.nextBetween(0, PAUSE_MS_MAX), resume);
      return `pause of the split or merge, requested through ${life.name}`;
    }
    const factor = tools.random.nextBelow(4) === 0 ? 4 : 2;
    const shards =
      kind === "split"
        ? Math.min(map.shardCount * factor, this.#foundingShards * GROWTH_MAX)
        : Math.max(map.shardCount / factor, fewestShardsOf(map));
    if (shards === map.shardCount) return null;
    this.#mayHaveMerged ||= kind === "merge";
    // The target is proposed directly, because the plan would refuse most requests while faults happen.
    const command = {
      type: "set-shard-target",
      target: shards,
      isPaused: false,
      mapVersion: map.version,
    } as const;
    life.node.control.system.propose(command, life.node.options.requestTimeoutMs).then(({ type }) => {
      if (type === "applied")
        this.#targets.set(map.clusterId, Math.max(shards, this.#targets.get(map.clusterId) ?? 0));
    }, ignoreFailure);
    return `${shards} shards, requested through ${life.name}`;
  }

  #problem({ lives }: Fleet): string | null {
    for (const { name, node } of lives) {
      const { map } = node.control;
      if (map === null) return `${name} has no cluster map`;
      if (map.split !== undefined)
        return `${name} sees ${map.shardCount} shards and ${JSON.stringify(map.split)}`;
      if (shardModeOf(map) === "auto") return `${name} has not heard that the number of shards is pinned`;
      const target = this.#mayHaveMerged ? 0 : (this.#targets.get(map.clusterId) ?? 0);
      if (map.shardCount < target) return `${name} sees ${map.shardCount} shards instead of ${target}`;
    }
    return null;
  }
}

/** Cancels a merge whose copies do not fit in memory, because it would wait indefinitely. */
async function cancelWaitingMerge({ control, options, resharding }: FleetLife["node"]): Promise<void> {
  const { merge, shardCount: target, mapVersion } = await resharding.status();
  if (merge?.waitingFor.some((reason) => reason.includes("with the copies")) !== true) return;
  await control.system.propose(
    { type: "set-shard-target", target, isPaused: false, mapVersion },
    options.requestTimeoutMs,
  );
}

function setMode({ control, options }: Member, mode: "auto" | "pinned"): void {
  control.settings.change(() => [shardModeChange(mode)], options.requestTimeoutMs).catch(ignoreFailure);
}

function ignoreFailure(error: unknown): void {
  if (!(error instanceof CremaError)) throw error;
}
