/**
 * The feed of a Redis replica, made from the change stream: its snapshots become the RDB file, and its commits become commands.
 * It continues through failovers. A second snapshot of a shard ends it, because Redis can only load all keys at once.
 */
import { CremaError } from "../../../foundation/base/errors.ts";
import type { ShardId } from "../../../foundation/base/ids.ts";
import type { Clock } from "../../../foundation/ports/clock.ts";
import type { SpillQueue } from "../../../foundation/ports/spill-queue.ts";
import { Crc64 } from "../../../storage/rdb/crc64.ts";
import { libraryText } from "../../../storage/rdb/libraries-dump.ts";
import { RDB_EOF, RDB_HEADER, RdbKeys } from "../../../storage/rdb/rdb-file.ts";
import { lacksPortableDump } from "../../../storage/rdb/stream-commands.ts";
import {
  type ChangeRecord,
  isMerge,
  isSplit,
  type SetRecord,
} from "../../../storage/shard/changes/change-record.ts";
import { bytesFromBinary } from "../../../storage/shard-codec/binary-text.ts";
import { Stream } from "../../../storage/store/collections/stream.ts";
import { type Collection, collectionKindOf } from "../../../storage/store/value-table.ts";
import type { ChangeStream } from "../stream/change-stream.ts";
import type { Changes } from "../stream/changes.ts";
import { SHARD_WITH_LIBRARIES } from "../stream/record-filter.ts";
import type { StreamEvent } from "../stream/stream-batch.ts";
import type { Feed, FeedOptions } from "./feed.ts";
import { BACKLOG_BYTES_MAX, FeedBacklog } from "./feed-backlog.ts";
import { redisCommandsOf } from "./redis-commands.ts";

const READ_BYTES_MAX = 512 * 1024;
/** A batch of this size takes a few milliseconds to convert. */
const BATCH_BYTES_MAX = 128 * 1024;
/** Commits that wait for the end of the file are spilled at this size. */
const WAITING_BYTES_MAX = 2 * 1024 * 1024;
/** Spilled commits may take this multiple of the keys that were sent and of {@link BACKLOG_BYTES_MAX}. */
const SPILL_FACTOR = 4;
const DEFERRED_BYTES_MAX = 256 * 1024 * 1024;
/** Pages of a stream that are searched in about a millisecond. */
const PAGES_PER_PIECE = 32;

export class StreamFeed implements Feed {
  isOpen = true;
  readonly #stream: ChangeStream;
  readonly #clock: Clock;
  readonly #options: FeedOptions;
  /** The commits that arrive while the file is sent, and later those of one batch. */
  readonly #backlog = new FeedBacklog();
  /** The commands that precede those of {@link #backlog}. */
  readonly #spill: SpillQueue;
  /** Whether the replica lacks a part of the file, or of the commits that arrived meanwhile. */
  #isCopying = true;
  readonly #keys: RdbKeys;
  /** For each shard whose snapshot has begun, its last key if that is a collection, which `more` records may continue. */
  readonly #collections = new Map<ShardId, SetRecord | null>();
  /** Whether the cluster has one shard after the last event. */
  #hasOneShard = false;
  /** The size of the streams that were left out of the file. */
  #deferredBytes = 0;

  constructor(changes: Changes, clock: Clock, spill: SpillQueue, options: FeedOptions) {
    this.#spill = spill;
    this.#stream = changes.open({
      from: options.content === "effects" ? "now" : "snapshot",
      onGap: "fail",
      isCopying: () => this.#isCopying,
      bytesMax: BATCH_BYTES_MAX,
    });
    this.#keys = new RdbKeys(options.content === "keys");
    this.#clock = clock;
    this.#options = options;
  }

  async *file(): AsyncGenerator<string, void> {
    const checksum = new Crc64();
    let text = RDB_HEADER;
    let fileBytes = 0;
    try {
      let position = await this.#stream.opened;
      this.#hasOneShard = position.shards.length === 1;
      while (position.shards.includes(null)) {
        const batch = await this.#stream.next();
        // An incomplete file must not get an end marker.
        if (batch === null) return;
        position = batch.position;
        for (const event of batch.events)
          for (const piece of this.#take(event)) {
            text += piece;
            checksum.add(text);
            fileBytes += text.length;
            yield text;
            text = "";
            await this.#nextTurn();
          }
        if (this.#backlog.bytes > WAITING_BYTES_MAX) await this.#spillBacklog();
        if (this.#spill.bytes > SPILL_FACTOR * (fileBytes + this.#deferredBytes + BACKLOG_BYTES_MAX))
          throw lagged("the replica takes its file much more slowly than clients write");
      }
      text += RDB_EOF;
      checksum.add(text);
      yield text + checksum.text;
    } catch (error) {
      this.#fail(error);
    }
  }

  async *effects(): AsyncGenerator<Uint8Array, void> {
    try {
      while (this.#spill.bytes > 0) {
        const [bytes] = await Promise.all([this.#spill.read(0), this.#nextTurn()]);
        this.#spill.shift();
        if (this.isOpen) yield bytes;
      }
      while (this.isOpen) {
        if (this.#backlog.isEmpty) {
          this.#isCopying = false;
          for (const event of (await this.#stream.next())?.events ?? [])
            if (event.type === "commit") this.#queue(event.records);
        } else await this.#nextTurn();
        const text = this.#backlog.read(READ_BYTES_MAX);
        if (text !== "" && this.isOpen) yield bytesFromBinary(text);
      }
    } catch (error) {
      this.#fail(error);
    }
  }

  close(): void {
    this.isOpen = false;
    this.#stream.close();
    this.#spill.clear();
  }

  async #spillBacklog(): Promise<void> {
    while (this.isOpen && !this.#backlog.isEmpty) {
      const text = this.#backlog.read(READ_BYTES_MAX);
      if (text !== "") this.#spill.push(bytesFromBinary(text));
      const { overflow } = this.#spill;
      if (overflow !== null) throw lagged(overflow.message);
      await this.#nextTurn();
    }
  }

  /** Yields the pieces of the file that `event` completes. */
  *#take(event: StreamEvent): Generator<string, void> {
    if (event.type === "commit") this.#queue(event.records);
    else if (event.type === "snapshot") {
      for (const record of event.records) yield* this.#addRecord(record);
      yield this.#keys.take();
    } else if (event.type === "snapshot-end") {
      yield* this.#endCollection(event.shard);
      yield this.#keys.take();
    } else if (this.#collections.has(event.shard))
      throw lagged(`the snapshot of shard ${event.shard} was interrupted`);
    else this.#collections.set(event.shard, null);
  }

  *#addRecord(record: ChangeRecord): Generator<string, void> {
    if (record.type === "placement") {
      this.#hasOneShard &&= record.placement.shardCount === 1;
    } else if (record.type === "more") {
      collectionKindOf(record.value).join(
        this.#collections.get(record.shard)?.value as Collection,
        record.value,
      );
    } else if (record.type === "libraries" && record.shard === SHARD_WITH_LIBRARIES) {
      yield this.#keys.take() + record.sources.map(libraryText).join("");
    } else if (record.type === "set") {
      yield* this.#endCollection(record.shard);
      if (typeof record.value === "string") yield* this.#addKey(record);
      else this.#collections.set(record.shard, record);
    }
  }

  *#endCollection(shard: ShardId): Generator<string, void> {
    const record = this.#collections.get(shard) ?? null;
    if (record === null) return;
    this.#collections.set(shard, null);
    yield* this.#addKey(record);
  }

  *#addKey(record: SetRecord): Generator<string, void> {
    const { key, value, expiresAtMs } = record;
    if (value instanceof Stream && (yield* this.#defers(value))) {
      this.#deferredBytes += value.bytes;
      this.#queue([record]);
    } else yield* this.#keys.add(key, value, expiresAtMs === 0 ? null : expiresAtMs);
  }

  /** Whether `stream` follows the file as commands. A replica does not say which form of listpacks it reads. */
  *#defers(stream: Stream): Generator<string, boolean> {
    if (this.#options.content !== "both" || this.#deferredBytes + stream.bytes > DEFERRED_BYTES_MAX)
      return false;
    const search = lacksPortableDump(stream);
    for (let pages = 1; ; pages++) {
      const { done, value } = search.next();
      if (done === true) return value;
      if (pages % PAGES_PER_PIECE === 0) yield "";
    }
  }

  #queue(records: readonly ChangeRecord[]): void {
    this.#hasOneShard &&= !records.some(isSplit);
    this.#hasOneShard ||= records.find(isMerge)?.placement.shardCount === 1;
    for (const effects of redisCommandsOf(records, this.#hasOneShard)) this.#backlog.add(effects);
  }

  #nextTurn(): Promise<void> {
    return new Promise((resolve) => this.#clock.defer(resolve));
  }

  #fail(error: unknown): void {
    if (!this.isOpen) return;
    this.close();
    this.#options.onFailed(error instanceof Error ? error : new Error(String(error)));
  }
}

function lagged(reason: string): CremaError {
  return new CremaError("CREMA_WATCH_LAGGED", reason, { retryable: true });
}
