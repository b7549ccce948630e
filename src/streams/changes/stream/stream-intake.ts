/** Fills a consumer's merger with entries, snapshots and barriers, and handles gaps. */

import { RETRY_MS } from "../../../foundation/base/backoff.ts";
import { CremaError } from "../../../foundation/base/errors.ts";
import { type ShardId, shardId } from "../../../foundation/base/ids.ts";
import type { Timer } from "../../../foundation/ports/clock.ts";
import { isHeldBy } from "../../../foundation/sharding/shard-tree.ts";
import type { Mark } from "../format/entry-frame.ts";
import { askBarriers } from "./barrier-rounds.ts";
import { Cuts, type Round } from "./cuts.ts";
import { Merger } from "./merger.ts";
import { INHERITED } from "./position.ts";
import { type Barrier, HOLD_ALL } from "./protocol.ts";
import { ShardLoader } from "./shard-loader.ts";
import { ShardReaders } from "./shard-readers.ts";
import type { EntryPart, GapReason } from "./stream-batch.ts";
import type { StreamOptions } from "./stream-options.ts";
import type { StreamSession } from "./stream-session.ts";

/** Under load, a node is read at most this often; less often if batches may wait anyway. */
const READ_INTERVAL_MS = Object.freeze({ min: 8, max: 100 });

export class StreamIntake {
  readonly merger: Merger;
  readonly cuts: Cuts;
  /** With `onGap: "fail"`, the first gap. */
  gap: CremaError | null = null;
  /** When the first and the last part of the latest large entry arrived, on the monotonic clock. */
  largeTransfer: { readonly fromMs: number; readonly toMs: number } | null = null;
  /** The size of the parts that {@link takeParts} would return. */
  partsBytes = 0;
  readonly #parts: EntryPart[] = [];
  readonly #session: StreamSession;
  readonly #options: StreamOptions;
  readonly #readers: ShardReaders;
  readonly #loader: ShardLoader;
  readonly #onInput: () => void;
  /** Shards that are not read. `reason`: they continue at their next barrier; null: after their snapshot. */
  readonly #detached = new Map<ShardId, GapReason | null>();
  #roundTimer: Timer | null = null;
  #isRoundWanted = false;

  /** `onInput`: the merger may be able to deliver something. `startReason`: why a shard has no watermark at the start. */
  constructor(session: StreamSession, options: StreamOptions, onInput: () => void, startReason: GapReason) {
    const { from, prefixes, slowsWriters } = options;
    this.#session = session;
    this.#options = options;
    this.#onInput = onInput;
    const start = typeof from === "string" ? null : from;
    const watermarks = start?.shards ?? Array.from({ length: session.founding }, () => null);
    const merger = new Merger(watermarks);
    merger.onMerged = (child) => this.#readers.drop(child);
    this.merger = merger;
    this.cuts = new Cuts(merger, start?.isConsistent === true, () => this.requestRound());
    this.#readers = new ShardReaders({
      session,
      merger,
      prefixes,
      slowsWriters,
      takesLargeEntries: options.takesLargeEntries,
      intervalMs: Math.min(READ_INTERVAL_MS.max, Math.max(READ_INTERVAL_MS.min, options.delayMs / 2)),
      isCopying: () => options.isCopying?.(this.cuts.isConsistent) ?? !this.cuts.isConsistent,
      wantsParts: () => this.partsBytes < options.bytesMax,
      onPart: (part) => this.#addPart(part),
      onEntries: () => {
        this.#checkMerges();
        onInput();
      },
      onGap: (shard, reason) => this.#detach(shard, reason),
    });
    this.#loader = new ShardLoader({
      session,
      merger,
      prefixes,
      slowsWriters,
      pacesWriters: options.pacesWriters === true,
      onBegun: (shard, reason, barrier) => this.#continueAt(shard, reason, barrier),
      onRecords: onInput,
      onLoaded: (shard, mark) => this.#attach(shard, mark),
    });
    for (const [id, watermark] of watermarks.entries()) {
      if (watermark === INHERITED) continue;
      const ahead = watermark?.ahead ?? null;
      if (watermark === null) this.#detach(shardId(id), startReason);
      else
        this.#readers.follow(
          shardId(id),
          watermark,
          ahead && { sequence: ahead.sequence, check: ahead.check },
          options.knownParts?.find(({ shard }) => shard === id),
        );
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

  /** Resumes reading. Call it when the consumer has taken events, or waits for a shard. */
  resume(): void {
    this.#readers.dispatch();
    this.#loader.resume();
  }

  takeParts(): EntryPart[] {
    this.partsBytes = 0;
    return this.#parts.splice(0);
  }

  close(): void {
    this.#roundTimer?.cancel();
    this.#roundTimer = null;
    this.#readers.close();
    this.#loader.resume();
  }

  #addPart(part: EntryPart): void {
    const toMs = this.#session.source.clock.nowMs();
    const fromMs = part.progress.count === 1 ? toMs : (this.largeTransfer?.fromMs ?? toMs);
    this.largeTransfer = { fromMs, toMs };
    this.#parts.push(part);
    this.partsBytes += part.frame.length;
  }

  #detach(shard: ShardId, reason: GapReason): void {
    this.#readers.drop(shard);
    const policy = reason === "start" ? this.#startPolicy : this.#options.onGap;
    if (policy === "fail") {
      const why = reason === "forked" ? "belongs to a history that was lost" : "is no longer in the backlog";
      this.gap ??= new CremaError("CREMA_WATCH_LAGGED", `the position of shard ${shard} ${why}`);
      this.#onInput();
      return;
    }
    const children = this.merger.restart(shard);
    this.cuts.beginLoading();
    this.#detached.set(shard, policy === "skip" ? reason : null);
    if (policy === "skip") this.requestRound();
    else this.#loader.load(shard, reason);
    for (const child of children) if (!this.#detached.has(child)) this.#detach(child, reason);
  }

  /** The gap policy for a shard without a watermark. Under `fail`, only an interrupted first snapshot leaves such a shard. */
  get #startPolicy(): StreamOptions["onGap"] {
    const { from, onGap } = this.#options;
    if (typeof from === "string") return from === "now" ? "skip" : "snapshot";
    return onGap === "fail" ? "snapshot" : onGap;
  }

  /** The known shards. */
  get #shards(): readonly ShardId[] {
    return [...this.#readers.shards, ...this.#detached.keys()];
  }

  /** The detached `shard` continues with the keys that it has at `barrier`. Returns the children that have the others. */
  #continueAt(shard: ShardId, reason: GapReason, { splitCount, timeMs }: Barrier): readonly ShardId[] {
    const shardCount = splitCount || this.#session.founding;
    if (shardCount < this.merger.shardCountOf(shard)) {
      const undone = this.#shards.filter((other) => isHeldBy(other, shard, shardCount));
      for (const other of undone.sort((one, another) => another - one)) this.#retire(other, timeMs);
    }
    this.merger.restart(shard);
    const children = this.merger.resize(shard, shardCount);
    for (const child of children) this.#detach(child, reason);
    return children;
  }

  /** Removes `shard`, whose split a merge or a forced recovery has undone, so that an ancestor has its keys again. */
  #retire(shard: ShardId, timeMs: number): void {
    const { merger } = this;
    const last = { bytes: 0, mark: null, isLast: true };
    this.#readers.drop(shard);
    this.#loader.cancel(shard);
    this.#detached.delete(shard);
    merger.restart(shard);
    if (this.#options.onGap === "skip") {
      merger.addNotice(shard, { ...last, event: { type: "gap", shard, reason: "forked", timeMs } });
      return;
    }
    const begin = { type: "snapshot-begin", shard, reason: "forked", timeMs } as const;
    merger.addNotice(shard, { event: begin, bytes: 0, mark: null });
    merger.addNotice(shard, { ...last, event: { type: "snapshot-end", shard } });
  }

  #attach(shard: ShardId, mark: Mark): void {
    this.#readers.follow(shard, mark, null);
    this.#detached.delete(shard);
    this.#checkMerges();
    if (this.#detached.size === 0) this.cuts.beginCatchingUp();
    this.#readers.dispatch();
    this.#onInput();
  }

  #checkMerges(): void {
    for (const { shard, childSequence } of this.merger.brokenMerges)
      if (!this.#detached.has(shard)) this.#detach(shard, childSequence === 0 ? "forked" : "compacted");
  }

  /** Whether `shard`, as one of `shardCount`, has absorbed a child that no longer exists and of which entries are missing. */
  #hasLostChild(shard: ShardId, shardCount: number): boolean {
    if (shardCount === 0 || shardCount >= this.merger.shardCountOf(shard)) return false;
    const present = this.#session.source.cluster()?.shardCount ?? Number.POSITIVE_INFINITY;
    return this.#shards.some(
      (other) => other >= present && isHeldBy(other, shard, shardCount) && this.merger.lacksEntries(other),
    );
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
    const shards = this.#shards;
    const known = new Map(shards.map((shard) => [shard, this.#readers.furthest(shard)]));
    const skipping = new Set(this.#detached.keys());
    const holdOf = this.#options.slowsWriters ? (shard: ShardId) => this.#holdOf(shard) : null;
    const isComplete = await askBarriers(this.#session, shards, holdOf, (shard, barrier) => {
      round.sequences[shard] = barrier.sequence;
      const reason = skipping.has(shard) ? (this.#detached.get(shard) ?? null) : null;
      if (reason === null) this.#takeBarrier(shard, round.id, barrier, known.get(shard) ?? null);
      else for (const child of this.#skipTo(shard, reason, barrier)) skipping.add(child);
    });
    if (this.#session.isClosed) return;
    if (isComplete && this.gap === null) this.cuts.add(round);
    const restMs = this.cuts.isSettling ? RETRY_MS.request : this.#options.heartbeatMs;
    this.#scheduleRound(this.#isRoundWanted || !isComplete ? 0 : restMs);
    this.#readers.dispatch();
    this.#onInput();
  }

  #holdOf(shard: ShardId): number | null {
    return this.#readers.received(shard) ?? (this.#detached.has(shard) ? null : HOLD_ALL);
  }

  /** Adds a barrier, or detects a gap. In the same history it cannot precede `known`, the furthest known entry when the round began. */
  #takeBarrier(shard: ShardId, round: number, barrier: Barrier, known: Mark | null): void {
    if (known === null || this.#readers.received(shard) === null) return;
    const isLost =
      barrier.sequence === known.sequence ? barrier.check !== known.check : barrier.sequence < known.sequence;
    if (isLost) this.#detach(shard, "forked");
    else if (this.#hasLostChild(shard, barrier.splitCount)) this.#detach(shard, "compacted");
    else this.merger.addBarrier(shard, round, barrier.sequence);
    this.#onInput();
  }

  /** Reports a gap and continues `shard` at `barrier`. Returns the children that have split off meanwhile. */
  #skipTo(shard: ShardId, reason: GapReason, barrier: Barrier): readonly ShardId[] {
    const { sequence, check, timeMs } = barrier;
    const mark = { sequence, check };
    const children = this.#continueAt(shard, reason, barrier);
    this.merger.addNotice(shard, { event: { type: "gap", shard, reason, timeMs }, bytes: 0, mark });
    this.#attach(shard, mark);
    return children;
  }
}
