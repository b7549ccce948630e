/** Members split the shards, and pause and resume that, while other faults happen. */
import { CremaError } from "../../base/errors.ts";
import type { Fleet } from "../fleet.ts";
import { drawLife, type Fault, type FaultTools, isUp } from "./fault.ts";

/** Further groups only make a run slower. */
const GROWTH_MAX = 8;
const PAUSE_MS_MAX = 2_000;
const SETTLE_LIMIT_MS = 60_000;
const POLL_MS = 100;

export class SplitWorkload {
  readonly fault: Fault = { kind: "split", inject: (tools) => this.#request(tools) };
  readonly #foundingShards: number;
  /** The highest target that was committed, by cluster. */
  readonly #targets = new Map<string, number>();

  constructor(foundingShards: number) {
    this.#foundingShards = foundingShards;
  }

  /** Resumes a paused split, and waits until it is complete on every node. Returns what is wrong, or null. */
  async check(fleet: Fleet): Promise<string | null> {
    const endMs = fleet.nowMs + SETTLE_LIMIT_MS;
    while (this.#problem(fleet) !== null && fleet.nowMs < endMs) {
      const node = fleet.lives[0]?.node;
      if (node?.control.map?.split?.isPaused === true)
        node.resharding.setSplitPaused(false).catch(ignoreFailure);
      await fleet.clock.runFor(POLL_MS);
    }
    return this.#problem(fleet);
  }

  #request(tools: FaultTools): string | null {
    const life = drawLife(tools, (each) => isUp(each) && !tools.fleet.isStray(each));
    const map = life?.node.control.map ?? null;
    if (life === null || map === null) return null;
    const { resharding, clock } = life.node;
    if (map.split !== undefined) {
      const resume = (): void => void resharding.setSplitPaused(false).catch(ignoreFailure);
      resharding.setSplitPaused(true).catch(ignoreFailure);
      clock.setTimer(tools.random.nextBetween(0, PAUSE_MS_MAX), resume);
      return `pause of the split, requested through ${life.name}`;
    }
    const shards = Math.min(
      map.shardCount * (tools.random.nextBelow(4) === 0 ? 4 : 2),
      this.#foundingShards * GROWTH_MAX,
    );
    if (shards === map.shardCount) return null;
    // Straight into the map: the plan would refuse most requests while faults happen.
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
      const target = this.#targets.get(map.clusterId) ?? 0;
      if (map.shardCount < target) return `${name} sees ${map.shardCount} shards instead of ${target}`;
    }
    return null;
  }
}

function ignoreFailure(error: unknown): void {
  if (!(error instanceof CremaError)) throw error;
}
