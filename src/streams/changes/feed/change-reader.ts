/** The feed that `changes()` returns: the batches of one consumer as plain data. */

import {
  type AbortSignalLike,
  addAbortListener,
  removeAbortListener,
} from "../../../foundation/base/abort-signal.ts";
import { CremaError } from "../../../foundation/base/errors.ts";
import { type HashModulo, ShardMapCache } from "../../../foundation/sharding/shard-map.ts";
import type { ChangeBatch, ChangeFeed, ChangeOptions, ReadRights, ShardSplit } from "../change-feed.ts";
import type { ChangeStream } from "../stream/change-stream.ts";
import { formatPosition } from "../stream/position.ts";
import { type RecordFilter, recordFilter } from "../stream/record-filter.ts";
import type { StreamBatch } from "../stream/stream-batch.ts";
import type { StreamOptions } from "../stream/stream-options.ts";
import { resolveChangeOptions } from "./change-options.ts";
import { plainChanges } from "./plain-change.ts";
import { shardAfter } from "./plain-split.ts";

const DONE = Object.freeze({ done: true, value: undefined });

interface StreamOpener {
  readonly hashModulo: HashModulo;
  open(options: Partial<StreamOptions>): ChangeStream;
}

export class ChangeReader implements ChangeFeed {
  readonly started: Promise<void>;
  readonly #changes: StreamOpener;
  /** The options for opening the stream again. After the first batch, `from` is the latest position. */
  #options: StreamOptions;
  #stream: ChangeStream;
  readonly #filter: RecordFilter | null;
  readonly #shardMaps: ShardMapCache;
  readonly #signal: AbortSignalLike | undefined;
  readonly #onAbort = (): void =>
    this.#stream.close(
      new CremaError("CREMA_ABORTED", "the change feed was aborted", { cause: this.#signal?.reason }),
    );
  #isReading = false;
  #isEnded = false;

  /** Throws for invalid options, and as `Changes.open` does. `rights`: null if everything may be read. */
  constructor(changes: StreamOpener, options: ChangeOptions = {}, rights: ReadRights | null = null) {
    this.#changes = changes;
    this.#options = resolveChangeOptions(options);
    this.#stream = changes.open(this.#options);
    this.#filter = recordFilter(null, rights);
    this.#shardMaps = new ShardMapCache(changes.hashModulo);
    this.#signal = options.signal;
    const ignore = (): void => {};
    this.started = this.#stream.opened.then(ignore, ignore);
    if (options.signal?.aborted === true) this.#onAbort();
    else addAbortListener(options.signal, this.#onAbort);
  }

  get lagMs(): number {
    return this.#stream.lagMs;
  }

  shardAfter(split: ShardSplit, key: string | Uint8Array): number {
    return shardAfter(this.#shardMaps, split, key);
  }

  async next(): Promise<IteratorResult<ChangeBatch>> {
    if (this.#isEnded) return DONE;
    if (this.#isReading) throw new TypeError("a change feed allows only one reader at a time");
    this.#isReading = true;
    try {
      const batch = await this.#nextBatch();
      if (batch === null) return await this.return();
      const { events, position, asOfMs } = batch;
      this.#options = { ...this.#options, from: position };
      const value: ChangeBatch = {
        changes: plainChanges(events, this.#filter),
        position: formatPosition(position),
        consistent: position.isConsistent,
        asOfMs: asOfMs === 0 ? null : Math.floor(asOfMs),
      };
      return { done: false, value };
    } catch (error) {
      this.close();
      throw error;
    } finally {
      this.#isReading = false;
    }
  }

  async return(): Promise<IteratorResult<ChangeBatch>> {
    this.close();
    return DONE;
  }

  close(): void {
    this.#isEnded = true;
    removeAbortListener(this.#signal, this.#onAbort);
    this.#stream.close();
  }

  [Symbol.asyncIterator](): this {
    return this;
  }

  async [Symbol.asyncDispose](): Promise<void> {
    this.close();
  }

  /** Reads a batch. If the cluster was replaced, reopens the stream, which succeeds only in a cluster restored from the old one. */
  async #nextBatch(): Promise<StreamBatch | null> {
    try {
      return await this.#stream.next();
    } catch (error) {
      const isReplaced = error instanceof CremaError && error.code === "CREMA_CLUSTER_MISMATCH";
      if (!isReplaced || this.#isEnded || this.#signal?.aborted || typeof this.#options.from === "string")
        throw error;
      this.#stream = this.#changes.open(this.#options);
      return this.#nextBatch();
    }
  }
}
