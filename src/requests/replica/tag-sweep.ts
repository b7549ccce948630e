/**
 * Ends tag records with their values. For the shards that this node leads, it checks whether the listed keys still exist, and removes the
 * members that have neither a value nor a load in flight. A record disappears with its last member.
 *
 * A member is removed by its score, which each registration draws anew: a key that was registered again since the check stays.
 */

import type { MultiRaft } from "../../consensus/host/multi-raft.ts";
import { GUARD_NAME_BYTES, guardKeyOf } from "../../foundation/base/computed-keys.ts";
import { CremaError } from "../../foundation/base/errors.ts";
import { type ShardId, shardOfGroup } from "../../foundation/base/ids.ts";
import { KEY_BYTES_MAX } from "../../foundation/base/limits.ts";
import type { Clock } from "../../foundation/ports/clock.ts";
import { IDLE, SOON } from "../../foundation/scheduler/tasks.ts";
import { promisedReply } from "../../requests/contracts/promised-reply.ts";
import type { RequestApi } from "../../requests/contracts/request-api.ts";
import type { CacheMachine } from "../../storage/shard/cache-machine.ts";
import type { Reply } from "../../storage/shard/reply.ts";
import type { ReplySink } from "../../storage/shard/shard-api.ts";
import { type TagMember, TagWalk } from "../../storage/shard/tag-walk.ts";
import { ShardMachine } from "./shard-machine.ts";

/** The members checked per batch, and per run while no keys are removed. With the longest keys a batch still fits one request. */
const BATCH = 128;
/** Further members that are checked for each key that expired or was evicted, so that the sweep keeps pace. */
const CHECKS_PER_REMOVAL = 4;
const CHECKS_PER_LOOK_MAX = 4_096;
/** A batch with at least this share of dead members does not count against the budget. */
const DEAD_SHARE = 0.1;
/** The records of a shard are walked at most this often. */
const WALK_EVERY_MS = 500;
const TIMEOUT_MS = 1_000;

interface Progress {
  readonly cache: CacheMachine;
  walk: TagWalk | null;
  begunMs: number;
  removals: number;
}

export class TagSweep {
  readonly #groups: MultiRaft;
  readonly #router: RequestApi;
  readonly #clock: Clock;
  /** Led shards that have tag records. The first one is next. */
  readonly #shards = new Map<ShardId, Progress>();
  #budget = 0;
  #isRunning = false;

  constructor(groups: MultiRaft, router: RequestApi, clock: Clock) {
    this.#groups = groups;
    this.#router = router;
    this.#clock = clock;
  }

  /** Renews the budget and continues the walk. Returns the delay until its next run. */
  run(): number {
    const led = new Map<ShardId, CacheMachine>();
    for (const { id, machine, isReadyLeader } of this.#groups.groups())
      if (isReadyLeader && machine instanceof ShardMachine && machine.cache.computed.candidateCount > 0)
        led.set(shardOfGroup(id), machine.cache);
    for (const [shard, { cache }] of this.#shards) if (led.get(shard) !== cache) this.#shards.delete(shard);
    let budget = BATCH;
    for (const [shard, cache] of led) {
      const { expirations, evictions, idleExpirations } = cache.statistics;
      const removals = expirations + evictions + idleExpirations;
      const progress = this.#shards.get(shard) ?? { cache, walk: null, begunMs: -Infinity, removals };
      budget += (removals - progress.removals) * CHECKS_PER_REMOVAL;
      progress.removals = removals;
      this.#shards.set(shard, progress);
    }
    this.#budget = Math.min(CHECKS_PER_LOOK_MAX, budget);
    if (led.size > 0 && !this.#isRunning) void this.#run();
    return led.size > 0 ? SOON : IDLE;
  }

  async #run(): Promise<void> {
    this.#isRunning = true;
    while (this.#budget > 0) {
      const { batch, steps } = this.#nextBatch();
      if (steps === 0) break;
      const removed = await this.#prune(batch);
      if (removed < steps * DEAD_SHARE) this.#budget -= steps;
    }
    this.#isRunning = false;
  }

  /** Returns the next members, by the shard of their record. */
  #nextBatch(): { readonly batch: ReadonlyMap<ShardId, readonly TagMember[]>; readonly steps: number } {
    const nowMs = this.#clock.nowMs();
    const batch = new Map<ShardId, TagMember[]>();
    let steps = 0;
    for (const [shard, progress] of [...this.#shards]) {
      if (steps >= BATCH) break;
      const { computed, machineTimeMs } = progress.cache;
      if (progress.walk?.index !== computed) {
        progress.walk = null;
        if (nowMs - progress.begunMs < WALK_EVERY_MS) continue;
        progress.walk = new TagWalk(computed);
        progress.begunMs = nowMs;
      }
      const members: TagMember[] = [];
      steps += progress.walk.take(BATCH - steps, machineTimeMs, members);
      if (progress.walk.isDone) progress.walk = null;
      batch.set(shard, members);
      this.#shards.delete(shard);
      this.#shards.set(shard, progress);
    }
    return { batch, steps };
  }

  /** Removes the members of `batch` whose keys are gone, and returns their number. */
  async #prune(batch: ReadonlyMap<ShardId, readonly TagMember[]>): Promise<number> {
    const dead = await this.#deadOf([...batch.values()].flat().map(({ key }) => key));
    let removed = 0;
    const removals = [...batch].map(async ([shard, members]) => {
      const steps = members
        .filter(({ key }) => dead.has(key))
        .map(({ record, score }) => ["ZREMRANGEBYSCORE", record, String(score), String(score)])
        .map((args) => ({ shard, command: { type: "call", args } as const, query: null }));
      if (steps.length === 0) return;
      const reply = await attempt((sink) => this.#router.transact(steps, [], TIMEOUT_MS, sink));
      if (reply !== null) removed += reply.filter((count) => count === 1).length;
    });
    await Promise.all(removals);
    return removed;
  }

  /** Returns those of `keys` that are absent and have no guard. A key whose shard does not answer counts as alive. */
  async #deadOf(keys: readonly string[]): Promise<ReadonlySet<string>> {
    const byShard = new Map<ShardId, string[]>();
    for (const key of new Set(keys)) {
      if (key === "" || key.length + GUARD_NAME_BYTES > KEY_BYTES_MAX) continue;
      const shard = this.#router.shardOf(key);
      byShard.set(shard, [...(byShard.get(shard) ?? []), key]);
    }
    const dead = new Set<string>();
    const reads = [...byShard].map(async ([shard, some]) => {
      const query = { type: "versions", keys: some.flatMap((key) => [key, guardKeyOf(key)]) } as const;
      const versions = await attempt((sink) =>
        this.#router.read(shard, query, "linearizable", TIMEOUT_MS, sink),
      );
      for (const [at, key] of some.entries())
        if (versions?.[2 * at] === 0 && versions[2 * at + 1] === 0) dead.add(key);
    });
    await Promise.all(reads);
    return dead;
  }
}

/** Returns the replies to a request, or null if it failed: the next walk then meets the same members. */
async function attempt(start: (sink: ReplySink) => void): Promise<readonly Reply[] | null> {
  try {
    return (await promisedReply(start)) as readonly Reply[];
  } catch (error) {
    if (error instanceof CremaError) return null;
    throw error;
  }
}
