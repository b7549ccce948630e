/**
 * Measures how busy this node is, and whether a split would divide that load. Requests are sampled only while it is a saturated
 * leader.
 */

import type { Member } from "../../fleet/member/member.ts";
import { SATURATED } from "../../fleet/placement/planner.ts";
import { fitsKeyLimit } from "../../foundation/base/databases.ts";
import { SHARDS_MAX, type ShardId } from "../../foundation/base/ids.ts";
import { type HashModulo, ShardMap } from "../../foundation/sharding/shard-map.ts";
import type { RequestListener, ShardService } from "../../requests/replica/shard-service.ts";
import type { ShardCommands } from "../../storage/shard/execution/command-table.ts";
import type { SessionOp } from "../../storage/shard/log-op.ts";
import type { Payload } from "../../storage/shard/log-op-spec.ts";
import { logOpSpec } from "../../storage/shard/log-op-table.ts";
import type { Query } from "../../storage/shard/query.ts";
import { querySpec } from "../../storage/shard/query-table.ts";
import { stepsOf } from "../../storage/shard/transactions/batch-part.ts";
import { batchOf } from "../../storage/shard/transactions/keys-of.ts";
import { carryPart } from "../../storage/shard/transactions/transaction.ts";

/** The event loop's utilisation is measured over at least this time. */
const WINDOW_MS_MIN = 400;
const SAMPLE_REQUESTS = 128;
/** A node that needs longer for a sample is busy with something other than requests. */
const SAMPLE_MS_MAX = 5_000;
/** Only one in this many requests is sampled, because consecutive requests tend to come from one connection. */
const STRIDE = 16;
/** A request is judged by this many of its keys, so that a large transaction does not block its leader for longer. */
const HASHED_KEYS_MAX = 1_024;
/** A split divides the load only if no resulting shard gets more than this fraction of the busiest shard's requests. */
const LARGER_HALF_MAX = 0.75;
/** A split may turn at most this fraction of the requests into cross-shard requests, which cost several times as much. */
const SPANNING_MAX = 0.05;

export interface MemberLoad {
  /** The fraction of the time in which the member's event loop was busy. */
  readonly busy: number;
  /**
   * Whether the member leads a shard, and doubling the shards would divide its requests. It is false unless the member is
   * saturated.
   */
  readonly isDivisible: boolean;
}

export interface LoadMeterDeps extends Pick<Member, "clock" | "control" | "groups"> {
  readonly shards: Pick<ShardService, "sample">;
  readonly commands: ShardCommands;
  readonly hashModulo: HashModulo;
  /** @see NodePorts.busyMs */
  readonly busyMs: () => number;
}

export class LoadMeter {
  readonly #deps: LoadMeterDeps;
  #last: { readonly atMs: number; readonly busyMs: number; readonly load: MemberLoad };
  #sample: RequestSample | null = null;
  /** The result of the last finished sample. */
  #wasDivisible = false;

  constructor(deps: LoadMeterDeps) {
    this.#deps = deps;
    this.#last = { atMs: deps.clock.nowMs(), busyMs: deps.busyMs(), load: { busy: 0, isDivisible: false } };
  }

  /** Returns the load since the previous call. */
  measure(): MemberLoad {
    const { clock, groups } = this.#deps;
    const [atMs, busyMs, last] = [clock.nowMs(), this.#deps.busyMs(), this.#last];
    if (atMs - last.atMs < WINDOW_MS_MIN) return last.load;
    const busy = Math.min(1, (busyMs - last.busyMs) / (atMs - last.atMs));
    const leads = [...groups.groups()].some(({ id, isLeader }) => id !== 0 && isLeader);
    const isSaturated = leads && busy >= SATURATED;
    if (isSaturated) this.#wasDivisible = this.#evaluateSample(atMs) ?? this.#wasDivisible;
    const isDivisible = isSaturated && this.#wasDivisible;
    this.#last = { atMs, busyMs, load: { busy, isDivisible } };
    return this.#last.load;
  }

  /**
   * Returns whether the last sample found the load divisible, and starts the next sample. Returns null while a sample is still
   * being taken.
   */
  #evaluateSample(nowMs: number): boolean | null {
    const { control, shards, commands, hashModulo } = this.#deps;
    const { map } = control;
    const sample = this.#sample;
    if (map === null || 2 * map.shardCount > SHARDS_MAX) return false;
    if (sample?.isComplete === false && nowMs - sample.beganMs < SAMPLE_MS_MAX) return null;
    const { shardCount, foundingShards = shardCount, keyHash, keyRules } = map;
    const doubled = new ShardMap(
      { shardCount: 2 * shardCount, foundingShards, keyHash, keyRules },
      hashModulo,
    );
    this.#sample = new RequestSample(doubled, commands, nowMs, () => {
      shards.sample = null;
    });
    shards.sample = this.#sample;
    return sample?.isDivisible === true;
  }
}

/** Counts to which shards a sample of requests would go if the shards were doubled. */
export class RequestSample implements RequestListener {
  readonly beganMs: number;
  readonly #doubled: ShardMap;
  readonly #commands: ShardCommands;
  readonly #onComplete: () => void;
  readonly #byShard = new Map<number, number>();
  #count = 0;
  #spanning = 0;
  #queries = 0;

  constructor(doubled: ShardMap, commands: ShardCommands, beganMs: number, onComplete: () => void) {
    this.#doubled = doubled;
    this.#commands = commands;
    this.beganMs = beganMs;
    this.#onComplete = onComplete;
  }

  get isComplete(): boolean {
    return this.#count >= SAMPLE_REQUESTS;
  }

  get isDivisible(): boolean {
    if (!this.isComplete || this.#spanning > SPANNING_MAX * this.#count) return false;
    const half = this.#doubled.count / 2;
    const countOf = (shard: number): number => this.#byShard.get(shard) ?? 0;
    const parents = [...this.#byShard.keys()].map((shard) => shard % half);
    const busiest = Math.max(...parents.map((parent) => countOf(parent) + countOf(parent + half)));
    return Math.max(...this.#byShard.values()) <= LARGER_HALF_MAX * busiest;
  }

  noteCommands(commands: readonly SessionOp[]): void {
    for (let at = 0; at < commands.length && !this.isComplete; at += STRIDE) {
      const { session, command } = commands[at] as SessionOp;
      // The leader's own commands, such as the removal of expired keys, have no session.
      if (session === 0) continue;
      const requests = batchOf(command)?.requests;
      if (requests === undefined)
        this.#note((payload) => logOpSpec(command).carry(command, payload, this.#commands));
      for (const request of requests ?? [])
        this.#note((payload) =>
          carryPart({ steps: stepsOf(request), conditions: [] }, payload, this.#commands),
        );
    }
  }

  noteQuery(query: Query): void {
    if (this.#queries++ % STRIDE === 0)
      this.#note((payload) => querySpec(query).carry(query, payload, this.#commands));
  }

  #note(carry: (payload: Payload) => void): void {
    const shards = new Set<ShardId>();
    let keys = 0;
    carry({
      key: (key) => {
        if (keys++ < HASHED_KEYS_MAX && fitsKeyLimit(key)) shards.add(this.#doubled.shardOf(key));
      },
      value: () => {},
    });
    const [shard] = shards;
    if (shard === undefined) return;
    const parents = new Set([...shards].map((each) => each % (this.#doubled.count / 2)));
    if (shards.size > parents.size) this.#spanning++;
    else this.#byShard.set(shard, (this.#byShard.get(shard) ?? 0) + 1);
    if (++this.#count === SAMPLE_REQUESTS) this.#onComplete();
  }
}
