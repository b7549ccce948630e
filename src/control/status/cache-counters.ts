/**
 * The statistics of a node's replicas, as counters that never fall. A plain sum would fall when a replica moves away or is replaced by a snapshot,
 * which every consumer takes for a restart and shows as a burst. What such a replica counted after the last reading is lost.
 */
import type { MultiRaft } from "../../consensus/host/multi-raft.ts";
import { ShardMachine } from "../../requests/replica/shard-machine.ts";
import type { CacheStatistics } from "../../storage/shard/statistics.ts";

const COUNTERS: Readonly<Record<string, keyof CacheStatistics>> = Object.freeze({
  cache_hits_total: "hits",
  cache_misses_total: "misses",
  cache_expirations_total: "expirations",
  cache_evictions_total: "evictions",
  cache_idle_expirations_total: "idleExpirations",
  cache_commands_applied_total: "commandsApplied",
  cache_commands_changing_total: "commandsChanging",
  cache_commands_replayed_total: "commandsReplayed",
});

export class CacheCounters {
  readonly #groups: MultiRaft;
  readonly #totals = Object.fromEntries(Object.keys(COUNTERS).map((name) => [name, 0]));
  /** The statistics of each state machine at the last reading. */
  readonly #counted = new WeakMap<object, CacheStatistics>();

  constructor(groups: MultiRaft) {
    this.#groups = groups;
  }

  read(): Readonly<Record<string, number>> {
    const counters = Object.entries(COUNTERS);
    for (const { machine } of this.#groups.groups()) {
      if (!(machine instanceof ShardMachine)) continue;
      const { statistics } = machine.cache;
      const before = this.#counted.get(machine.cache);
      for (const [name, field] of counters)
        this.#totals[name] = (this.#totals[name] ?? 0) + statistics[field] - (before?.[field] ?? 0);
      this.#counted.set(machine.cache, statistics);
    }
    return { ...this.#totals };
  }
}
