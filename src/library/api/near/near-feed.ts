/**
 * Follows the changes under one prefix for values that a program keeps near, and says of each shard whether what is kept of it may be used. A
 * stream that is silent may be cut off, or come from a replica that is: so shards that are used are asked, and what is not confirmed in time
 * counts no more.
 */

import { CremaError } from "../../../foundation/base/errors.ts";
import type { ShardId } from "../../../foundation/base/ids.ts";
import { sleep, type Timer } from "../../../foundation/ports/clock.ts";
import type { ShardMap } from "../../../foundation/sharding/shard-map.ts";
import { promisedReply } from "../../../requests/contracts/promised-reply.ts";
import type { ChangeFlow, ChangeSink, FlowSource } from "../../../streams/changes/watches.ts";
import type { WatchedSource } from "../data-source.ts";

/** What is kept near of a shard that this program has no replica of is never older. */
export const NEAR_STALE_MS_MAX = 5_000;
/** How often shards are looked after. */
const CHECK_MS = 1_000;
/** One that is used is asked so long after it was proven. */
const PROVEN_MS = 2_000;
/** Who asked too early for a replica that is behind asks again after so long. */
const ASK_AGAIN_MS = 50;

/** One shard, from when its changes began to come until they were interrupted. What was kept before belongs to another. */
export interface NearShard {
  readonly id: ShardId;
  readonly source: FlowSource;
  /** What is kept of it may be used now. */
  isFresh: boolean;
  /** Since it was last looked after. */
  isUsed: boolean;
  /** Everything that was committed up to then is known here, on the monotonic clock. */
  provenMs: number;
  isAsking: boolean;
}

export class NearFeed implements ChangeSink {
  readonly #source: WatchedSource;
  readonly #onChange: ChangeSink["changed"];
  /** By shard. After a split it may have holes. */
  readonly #shards: NearShard[] = [];
  /** By shard, the highest revision that a leader has named. */
  readonly #revisions: number[] = [];
  readonly #shardMap: ShardMap;
  #flow: ChangeFlow | null = null;
  #timer: Timer | null = null;

  constructor(source: WatchedSource, prefix: string, onChange: ChangeSink["changed"]) {
    this.#source = source;
    this.#onChange = onChange;
    this.#shardMap = source.router.shardMap;
    for (const shard of source.router.shardMap.ids) this.#begin(shard, "nowhere");
    this.#flow = source.watches.flowTo(this, prefix);
  }

  /** False: it has ended, and nothing that was kept with it may be used. */
  get isOpen(): boolean {
    return this.#flow !== null;
  }

  /** As it is now. */
  shard(shard: ShardId): NearShard {
    return this.#shards[shard] ?? this.#begin(shard, "nowhere");
  }

  /** Somebody wants to use what is kept of `shard`. */
  use(shard: NearShard): void {
    shard.isUsed = true;
    if (shard.source === "elsewhere" && this.#timer === null) this.#lookAfterAll();
  }

  changed(change: Parameters<ChangeSink["changed"]>[0], shard: ShardId): void {
    if (change.type === "clear") this.#begin(shard, this.shard(shard).source);
    else this.#onChange(change, shard);
  }

  sourceChanged(shard: ShardId, source: FlowSource): void {
    this.#begin(shard, source);
  }

  /** Values that were kept under one shard may belong to another. */
  resharded(): void {
    this.close();
  }

  ended(): void {
    this.#flow = null;
    this.close();
  }

  /** Idempotent. */
  close(): void {
    this.#timer?.cancel();
    this.#timer = null;
    for (const shard of Object.values(this.#shards)) shard.isFresh = false;
    const flow = this.#flow;
    this.#flow = null;
    flow?.end();
  }

  #begin(id: ShardId, source: FlowSource): NearShard {
    const previous = this.#shards[id];
    if (previous !== undefined) previous.isFresh = false;
    const begun: NearShard = {
      id,
      source,
      isFresh: source !== "nowhere",
      isUsed: previous?.isUsed ?? false,
      provenMs: this.#source.clock.nowMs(),
      isAsking: false,
    };
    this.#shards[id] = begun;
    return begun;
  }

  #lookAfterAll(): void {
    // What is kept as absent may now belong to another shard than the one that is checked for it.
    if (this.#source.router.shardMap !== this.#shardMap) {
      this.close();
      return;
    }
    const nowMs = this.#source.clock.nowMs();
    let isNeeded = false;
    for (const shard of Object.values(this.#shards)) {
      if (shard.source !== "elsewhere") continue;
      // It will not be looked after again before that.
      if (nowMs - shard.provenMs >= NEAR_STALE_MS_MAX - CHECK_MS) shard.isFresh = false;
      if (shard.isUsed && !shard.isAsking && nowMs - shard.provenMs >= PROVEN_MS) void this.#prove(shard);
      isNeeded ||= shard.isFresh || shard.isAsking;
      if (shard.isAsking) shard.isUsed = false;
    }
    this.#timer = isNeeded ? this.#source.clock.setTimer(CHECK_MS, () => this.#lookAfterAll()) : null;
  }

  /** Asks the leader how far the shard is, and its source whether it has told all that. */
  async #prove(shard: NearShard): Promise<void> {
    const { clock, router } = this.#source;
    const askedMs = clock.nowMs();
    const isLate = (): boolean => clock.nowMs() - askedMs >= NEAR_STALE_MS_MAX - CHECK_MS;
    shard.isAsking = true;
    try {
      const reply = await promisedReply((sink) =>
        router.read(shard.id, { type: "stats" }, "linearizable", NEAR_STALE_MS_MAX, sink),
      );
      const revision = (reply as readonly number[])[2] ?? 0;
      // After a recovery by force revisions begin anew behind those that were told: what comes next would be taken for old.
      if (revision < (this.#revisions[shard.id] ?? 0)) this.close();
      this.#revisions[shard.id] = revision;
      for (;;) {
        const told = (await this.#flow?.toldUpTo(shard.id)) ?? null;
        if (told === null || !this.isOpen || isLate() || this.#shards[shard.id] !== shard) return;
        if (told >= revision) break;
        await sleep(clock, ASK_AGAIN_MS);
      }
      shard.provenMs = askedMs;
      shard.isFresh = true;
    } catch (error) {
      // Nobody leads the shard now: what is kept of it counts until it is too old.
      if (!(error instanceof CremaError)) throw error;
    } finally {
      shard.isAsking = false;
    }
  }
}
