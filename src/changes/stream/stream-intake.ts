/** Everything that fills a consumer's merger: entries, snapshots and barriers, and what happens at a gap. */
import { CremaError } from "../../base/errors.ts";
import type { ShardId } from "../../base/ids.ts";
import { shardsOf } from "../../placement/shard-map.ts";
import type { Timer } from "../../ports/clock.ts";
import type { Mark } from "../../wire/changes/entry-frame.ts";
import { askBarriers, type Barrier } from "./barrier-rounds.ts";
import { Cuts, type Round } from "./cuts.ts";
import { Merger } from "./merger.ts";
import { ShardLoader } from "./shard-loader.ts";
import { ShardReaders } from "./shard-readers.ts";
import type { GapReason } from "./stream-batch.ts";
import type { StreamOptions } from "./stream-options.ts";
import { RETRY_MS, type StreamSession } from "./stream-session.ts";

/** What is read ahead of the consumer, for all shards together and for one. */
const READ_AHEAD_BYTES = 16 * 1024 * 1024;
const QUEUE_BYTES = Object.freeze({ min: 16 * 1024, max: 512 * 1024 });
/** Under load, a node is read at most this often; less often if batches may wait anyway. */
const READ_INTERVAL_MS = Object.freeze({ min: 8, max: 100 });

export class StreamIntake {
  readonly merger: Merger;
  readonly cuts: Cuts;
  /** With `onGap: "fail"`, the first gap. */
  gap: CremaError | null = null;
  readonly #session: StreamSession;
  readonly #options: StreamOptions;
  readonly #shards: readonly ShardId[];
  readonly #readers: ShardReaders;
  readonly #loader: ShardLoader;
  readonly #onNews: () => void;
  /** Shards that are not read. `reason`: they continue at their next barrier; null: after their snapshot. */
  readonly #detached = new Map<ShardId, GapReason | null>();
  #roundTimer: Timer | null = null;
  #isRoundWanted = false;

  /** `onNews`: the merger may be able to deliver something. */
  constructor(session: StreamSession, options: StreamOptions, shardCount: number, onNews: () => void) {
    const { from, prefixes, slowsWriters } = options;
    this.#session = session;
    this.#options = options;
    this.#onNews = onNews;
    this.#shards = shardsOf({ shardCount }).ids;
    // Watermarks of another layout describe other sets of keys.
    const start = typeof from === "string" || from.shards.length !== shardCount ? null : from;
    const watermarks = this.#shards.map((shard) => start?.shards[shard] ?? null);
    const merger = new Merger(watermarks);
    this.merger = merger;
    this.cuts = new Cuts(merger, start?.isConsistent === true, () => this.requestRound());
    this.#readers = new ShardReaders({
      session,
      merger,
      prefixes,
      slowsWriters,
      queueBytesMax: Math.floor(
        Math.min(QUEUE_BYTES.max, Math.max(QUEUE_BYTES.min, READ_AHEAD_BYTES / shardCount)),
      ),
      intervalMs: Math.min(READ_INTERVAL_MS.max, Math.max(READ_INTERVAL_MS.min, options.delayMs / 2)),
      onEntries: onNews,
      onGap: (shard, reason) => this.#detach(shard, reason),
    });
    const onLoaded = (shard: ShardId, mark: Mark): void => this.#attach(shard, mark);
    this.#loader = new ShardLoader({ session, merger, prefixes, slowsWriters, onRecords: onNews, onLoaded });
    for (const shard of this.#shards) {
      const watermark = watermarks[shard] ?? null;
      const ahead = watermark?.ahead ?? null;
      if (watermark === null) this.#detach(shard, "start");
      else this.#readers.follow(shard, watermark, ahead && { sequence: ahead.sequence, check: ahead.check });
    }
    if (this.#detached.size === 0 && !this.cuts.isConsistent) this.cuts.beginCatchingUp();
    this.#isRoundWanted = false;
    session.run(this.#runRound());
    this.resume();
  }

  /** Returns the id of a round that begins after this call. */
  requestRound(): number {
    const id = this.merger.round + 1;
    this.#isRoundWanted = true;
    if (this.#roundTimer !== null) this.#scheduleRound(0);
    return id;
  }

  /** The consumer has taken something, or waits for a shard. */
  resume(): void {
    this.#readers.dispatch();
    this.#loader.resume();
  }

  close(): void {
    this.#roundTimer?.cancel();
    this.#roundTimer = null;
    this.#loader.resume();
  }

  #detach(shard: ShardId, reason: GapReason): void {
    this.#readers.drop(shard);
    const policy = reason === "start" ? this.#startPolicy : this.#options.onGap;
    if (policy === "fail") {
      const why = reason === "forked" ? "belongs to a history that was lost" : "is no longer in the backlog";
      this.gap ??= new CremaError("CREMA_WATCH_LAGGED", `the position of shard ${shard} ${why}`);
      this.#onNews();
      return;
    }
    this.merger.restart(shard, null);
    this.cuts.beginLoading();
    this.#detached.set(shard, policy === "skip" ? reason : null);
    if (policy === "skip") this.requestRound();
    else this.#loader.load(shard, reason);
  }

  /** For a shard without a watermark. Under `fail`, only an interrupted first snapshot leaves one so, unless the layout has changed. */
  get #startPolicy(): StreamOptions["onGap"] {
    const { from, onGap } = this.#options;
    if (typeof from === "string") return from === "now" ? "skip" : "snapshot";
    return onGap === "fail" && from.shards.length === this.#shards.length ? "snapshot" : onGap;
  }

  #attach(shard: ShardId, mark: Mark): void {
    this.#readers.follow(shard, mark, null);
    this.#detached.delete(shard);
    if (this.#detached.size === 0) this.cuts.beginCatchingUp();
    this.#readers.dispatch();
    this.#onNews();
  }

  #scheduleRound(delayMs: number): void {
    this.#roundTimer?.cancel();
    this.#roundTimer = this.#session.source.clock.setTimer(delayMs, () =>
      this.#session.run(this.#runRound()),
    );
  }

  async #runRound(): Promise<void> {
    const { clock } = this.#session.source;
    this.#roundTimer = null;
    this.#isRoundWanted = false;
    const round: Round = {
      id: ++this.merger.round,
      nowMs: clock.nowMs(),
      wallMs: clock.wallMs(),
      sequences: [],
    };
    const known = this.#shards.map((shard) => this.#readers.furthest(shard));
    const skipping = new Map(this.#detached);
    const holdOf = this.#options.slowsWriters ? (shard: ShardId) => this.#readers.received(shard) : null;
    const isComplete = await askBarriers(this.#session, this.#shards, holdOf, (shard, barrier) => {
      round.sequences[shard] = barrier.sequence;
      const reason = skipping.get(shard) ?? null;
      if (reason !== null) this.#skipTo(shard, reason, barrier);
      else this.#takeBarrier(shard, round.id, barrier, known[shard] ?? null);
    });
    if (this.#session.isClosed) return;
    if (isComplete && this.gap === null) this.cuts.add(round);
    const restMs = this.cuts.isSettling ? RETRY_MS : this.#options.heartbeatMs;
    this.#scheduleRound(this.#isRoundWanted || !isComplete ? 0 : restMs);
    this.#readers.dispatch();
    this.#onNews();
  }

  /** `known`: the furthest entry that the consumer knew when the round began. The barrier of its own history cannot be older. */
  #takeBarrier(shard: ShardId, round: number, barrier: Barrier, known: Mark | null): void {
    if (known === null || this.#detached.has(shard)) return;
    const isLost =
      barrier.sequence === known.sequence ? barrier.check !== known.check : barrier.sequence < known.sequence;
    if (isLost) this.#detach(shard, "forked");
    else this.merger.addBarrier(shard, round, barrier.sequence);
    this.#onNews();
  }

  #skipTo(shard: ShardId, reason: GapReason, { sequence, check, timeMs }: Barrier): void {
    const mark = { sequence, check };
    this.merger.addNotice(shard, { event: { type: "gap", shard, reason, timeMs }, bytes: 0, mark });
    this.#attach(shard, mark);
  }
}
