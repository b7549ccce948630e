/**
 * One consumer of the change stream: consistent batches of all committed changes, from any position, through failovers.
 * It runs on ports, in a node or a client. It repeats failed requests for as long as it is open.
 * @see docs/decisions/0055-change-stream.md
 */

import { assert } from "../../../foundation/base/assert.ts";
import { CremaError } from "../../../foundation/base/errors.ts";
import { type ClusterId, shardId } from "../../../foundation/base/ids.ts";
import type { Timer } from "../../../foundation/ports/clock.ts";
import { rootCountOf } from "../../../foundation/sharding/shard-tree.ts";
import type { ChangeSource } from "./change-source.ts";
import { descendsFrom, type Position } from "./position.ts";
import type { StreamBatch, StreamEvent } from "./stream-batch.ts";
import { StreamIntake } from "./stream-intake.ts";
import type { StreamOptions } from "./stream-options.ts";
import { StreamSession } from "./stream-session.ts";

/** If more than this waits for missing pieces of transactions, it is delivered as it is, in batches that are not consistent. */
const HELD_BYTES_MAX = 256 * 1024 * 1024;

/** A batch that is being filled. */
interface Draft {
  readonly events: StreamEvent[];
  readonly startBytes: number;
  records: number;
}

export class ChangeStream implements AsyncIterable<StreamBatch> {
  /**
   * With `from: "now"`, resolves with the start position: every write that begins afterwards is delivered. Otherwise it resolves at once.
   * Rejects if the stream ends first.
   */
  readonly opened: Promise<Position>;
  readonly #session: StreamSession;
  readonly #options: StreamOptions;
  readonly #cluster: ClusterId;
  readonly #intake: StreamIntake;
  readonly #onClosed: () => void;
  #failure: Error | null = null;
  #wake: (() => void) | null = null;
  #isReading = false;
  #readAtMs: number;
  /** Batches no longer wait to be filled, and there are no heartbeats. */
  #isDraining = false;
  #firstEvents: StreamEvent[] = [];
  /** The id of the cut that the last batch reached. */
  #cut = 0;
  #cutAtMs: number | null = null;

  /** Use `Changes.open`. `name` is unique in the cluster. */
  constructor(source: ChangeSource, name: string, options: StreamOptions, onClosed: () => void) {
    const cluster = source.cluster();
    if (cluster === null)
      throw new CremaError("CREMA_NOT_READY", "no cluster map is known yet", { retryable: true });
    const founding = cluster.foundingShards ?? cluster.shardCount;
    let { from } = options;
    const isForeign = typeof from !== "string" && from.cluster !== cluster.clusterId;
    // The position is from before a restore, which is a gap in every shard.
    if (
      typeof from !== "string" &&
      isForeign &&
      options.onGap !== "fail" &&
      source.ancestors().includes(from.cluster)
    ) {
      this.#firstEvents = endsOfShards(founding, from.shards.length, options.onGap, source.clock.wallMs());
      from = { cluster: cluster.clusterId, isConsistent: false, shards: Array(founding).fill(null) };
    }
    if (typeof from !== "string" && from.cluster !== cluster.clusterId) {
      const message = `the position belongs to cluster ${from.cluster}, but this is cluster ${cluster.clusterId}`;
      throw new CremaError("CREMA_CLUSTER_MISMATCH", message);
    }
    if (
      typeof from !== "string" &&
      !descendsFrom(from.shards, cluster.halvings ? rootCountOf(founding) : founding)
    ) {
      const message = `the position has other shards than cluster ${cluster.clusterId} can have had`;
      throw new CremaError("CREMA_CLUSTER_MISMATCH", message);
    }
    this.#options = options;
    this.#cluster = cluster.clusterId;
    this.#onClosed = onClosed;
    this.#readAtMs = source.clock.nowMs();
    this.#session = new StreamSession(source, name, founding, (error) => this.close(error));
    this.#intake = new StreamIntake(
      this.#session,
      { ...options, from },
      () => this.#wake?.(),
      isForeign ? "forked" : "start",
    );
    this.opened = from === "now" ? this.#skipToConsistent() : Promise.resolve(this.#position);
    this.#session.run(this.opened);
  }

  /** The last batch includes every write that was acknowledged this long ago. Infinite until a batch has reached a cut. */
  get lagMs(): number {
    return this.#cutAtMs === null
      ? Number.POSITIVE_INFINITY
      : this.#session.source.clock.nowMs() - this.#cutAtMs;
  }

  /** When a response last left an entry incomplete, on the monotonic clock. No batch may show that progress. */
  get largeFrameAtMs(): number {
    return this.#session.largeFrameAtMs;
  }

  /** When the parts of the latest large entry arrived. No batch reaches a later cut meanwhile. */
  get largeTransfer(): StreamIntake["largeTransfer"] {
    return this.#intake.largeTransfer;
  }

  /** Why the latest failed request failed, for reporting a stream that makes no progress. */
  get lastFailure(): Error | null {
    return this.#session.lastFailure;
  }

  /** A consistent batch whose `cut` is at least the returned number includes every write acknowledged before this call. */
  requestCut(): number {
    return this.#intake.requestRound();
  }

  /** The size of what has been read ahead of the consumer. */
  get queuedBytes(): number {
    return this.#intake.merger.queuedBytes;
  }

  /** How long the consumer has not asked for a batch. */
  get unreadMs(): number {
    return this.#isReading ? 0 : this.#session.source.clock.nowMs() - this.#readAtMs;
  }

  /** Delivers without delay from now on. The returned function says whether the consumer has handled every write acknowledged so far. */
  hurry(): () => boolean {
    const cut = this.requestCut();
    this.#isDraining = true;
    return () => this.#session.isClosed || (this.#cut >= cut && this.#isReading);
  }

  /** The next batch; null after {@link close}. One call at a time. Nothing is read far ahead of these calls. */
  async next(): Promise<StreamBatch | null> {
    assert(!this.#isReading, "a change stream has one reader");
    this.#isReading = true;
    try {
      await this.opened;
      return await this.#nextBatch();
    } catch (error) {
      if (this.#session.isClosed && this.#failure === null) return null;
      this.close(error as Error);
      throw error;
    } finally {
      this.#isReading = false;
      this.#readAtMs = this.#session.source.clock.nowMs();
    }
  }

  async *[Symbol.asyncIterator](): AsyncGenerator<StreamBatch, void> {
    try {
      for (let batch = await this.next(); batch !== null; batch = await this.next()) yield batch;
    } finally {
      this.close();
    }
  }

  /** Closes the stream. If `failure` is given, {@link next} rejects with it. Idempotent. */
  close(failure: Error | null = null): void {
    if (this.#session.isClosed) return;
    this.#failure = failure;
    this.#session.close();
    this.#intake.close();
    this.#wake?.();
    this.#onClosed();
  }

  get #position(): Position {
    const { cuts, merger } = this.#intake;
    return { cluster: this.#cluster, isConsistent: cuts.isConsistent, shards: merger.watermarks };
  }

  async #skipToConsistent(): Promise<Position> {
    for (;;) {
      while (this.#fill(this.#newDraft()) && !this.#intake.cuts.isConsistent);
      if (this.#intake.cuts.isConsistent) return this.#position;
      await this.#waitForInput();
    }
  }

  async #nextBatch(): Promise<StreamBatch> {
    const { clock } = this.#session.source;
    const draft = this.#newDraft();
    let timer: Timer | null = null;
    let isDue = this.#options.delayMs === 0;
    try {
      for (;;) {
        this.#throwIfClosed();
        const isFull = this.#fill(draft) || this.#intake.partsBytes > 0;
        const { cuts, gap } = this.#intake;
        if (this.#isDraining && draft.events.length === 0) this.#cut = cuts.reached?.id ?? 0;
        const hasNews =
          draft.events.length > 0 || (cuts.isConsistent && (cuts.reached?.id ?? 0) !== this.#cut);
        if (isFull || (hasNews && (isDue || this.#isDraining || gap !== null))) return this.#finish(draft);
        if (gap !== null) throw gap;
        if (hasNews)
          timer ??= clock.setTimer(this.#options.delayMs, () => {
            isDue = true;
            this.#wake?.();
          });
        await this.#waitForInput();
      }
    } finally {
      timer?.cancel();
    }
  }

  #newDraft(): Draft {
    return {
      events: this.#firstEvents.splice(0),
      startBytes: this.#intake.merger.deliveredBytes,
      records: 0,
    };
  }

  /** Adds what can be delivered. Returns whether the batch must end: it is full, shards split or merge, or the state has just become consistent. */
  #fill(draft: Draft): boolean {
    const { merger, cuts } = this.#intake;
    const { events, startBytes } = draft;
    const { recordsMax, bytesMax } = this.#options;
    const wasConsistent = cuts.isConsistent;
    const { deliveredReshards } = merger;
    for (;;) {
      cuts.update();
      if ((cuts.isConsistent && !wasConsistent) || merger.deliveredReshards !== deliveredReshards)
        return true;
      if (
        events.length > 0 &&
        (draft.records >= recordsMax || merger.deliveredBytes - startBytes >= bytesMax)
      )
        return true;
      const count = events.length;
      if (!merger.step(events)) {
        if (merger.isMergeDue) return true;
        if (merger.queuedBytes <= HELD_BYTES_MAX) return false;
        cuts.beginCatchingUp();
      }
      const event = events[count];
      if (event !== undefined && "records" in event) draft.records += event.records.length;
    }
  }

  #finish({ events }: Draft): StreamBatch {
    const { cuts } = this.#intake;
    this.#cut = cuts.reached?.id ?? 0;
    this.#cutAtMs = cuts.reached?.nowMs ?? null;
    const parts = this.#intake.takeParts();
    this.#intake.resume();
    const batch = { events, position: this.#position, cut: this.#cut, asOfMs: cuts.reached?.wallMs ?? 0 };
    return parts.length === 0 ? batch : { ...batch, parts };
  }

  async #waitForInput(): Promise<void> {
    this.#throwIfClosed();
    await new Promise<void>((resolve) => {
      this.#wake = resolve;
      this.#intake.resume();
    });
    this.#wake = null;
    this.#throwIfClosed();
  }

  #throwIfClosed(): void {
    if (this.#session.isClosed)
      throw this.#failure ?? new CremaError("CREMA_CLOSED", "the change stream is closed");
  }
}

/** Makes a consumer discard the shards `first` to `end`, exclusive, which only an earlier cluster had. */
function endsOfShards(first: number, end: number, onGap: "snapshot" | "skip", wallMs: number): StreamEvent[] {
  const events: StreamEvent[] = [];
  for (let id = first; id < end; id++) {
    const gap = { shard: shardId(id), reason: "forked", timeMs: Math.floor(wallMs) } as const;
    if (onGap === "skip") events.push({ type: "gap", ...gap });
    else events.push({ type: "snapshot-begin", ...gap }, { type: "snapshot-end", shard: gap.shard });
  }
  return events;
}
