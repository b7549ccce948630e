/**
 * Backups of single shards, for whoever asks this node: read at the shard's leader, here or one hop away.
 *
 * Why a backup holds every write acknowledged before it began: the leader first gets a read barrier, by which a quorum
 * confirms that it still leads and its machine holds everything that was committed when the barrier was asked; an
 * acknowledged write was committed. The snapshot begins in the very turn in which the barrier is granted.
 *
 * The bytes come over a bulk stream of their own, which the leader opens to the node that asked: a slow reader slows the
 * reading of the snapshot, not the links. Streams are few, so that copies of shards for newcomers always find room.
 */

import type { AbortSignalLike } from "../../foundation/base/abort-signal.ts";
import { assert } from "../../foundation/base/assert.ts";
import { CremaError } from "../../foundation/base/errors.ts";
import {
  type ClusterId,
  type GroupId,
  groupOfShard,
  type NodeId,
  type ShardId,
} from "../../foundation/base/ids.ts";
import * as wire from "../../foundation/encoding/wire.ts";
import { type Clock, sleep } from "../../foundation/ports/clock.ts";
import type { Background } from "../../foundation/scheduler/background.ts";
import type { ShardMap } from "../../foundation/sharding/shard-map.ts";
import type { Bulk } from "../../network/transport/bulk.ts";
import {
  BULK_CHUNK_BYTES_MAX,
  type BulkSink,
  type BulkSource,
  bulkErrorOf,
} from "../../network/transport/bulk-stream.ts";
import { defineCall } from "../../network/transport/call.ts";
import type { Identity } from "../../network/transport/format/handshake-codec.ts";
import type { Rpc } from "../../network/transport/rpc.ts";
import {
  atReadBarrier,
  BARRIER_TIMEOUT_MS,
  isAboutLeader,
  LEADER_POLL_MS,
  noLeader,
  notLeader,
} from "../../requests/replica/read-barrier.ts";
import type { ShardService } from "../../requests/replica/shard-service.ts";
import type { BackupSink } from "./backup-api.ts";
import { BackupSource } from "./backup-source.ts";

/** Streams to readers at this node, and streams of shards led here: each of both. Half of what bulk streams may be. */
export const BACKUP_STREAMS_MAX = 2;
/** For the leader to open its stream: dialling and a handshake. */
const OPEN_TIMEOUT_MS = 10_000;
const BACKUP_SHARD = defineCall("node.backup-shard", {
  request: wire.row({
    shard: wire.shardId,
    ticket: wire.natural,
    takenAtMs: wire.nullable(wire.checked<number>("a time", Number.isFinite)),
  }),
  timeoutMs: BARRIER_TIMEOUT_MS + OPEN_TIMEOUT_MS,
});

export interface BackupDeps {
  readonly self: NodeId;
  readonly clock: Clock;
  readonly background: Background;
  readonly shards: ShardService;
  readonly calls: Rpc;
  readonly bulk: Bulk;
  readonly leaderOf: (group: GroupId) => NodeId | null;
  readonly shardMap: () => ShardMap;
  /** null: this node belongs to no cluster, and leads nothing. */
  readonly clusterId: () => ClusterId | null;
  /** A stream to another node broke, for the log; its reader hears of it too. */
  readonly onFailed: (shard: ShardId, node: NodeId, error: unknown) => void;
}

/** A reader here that waits for a stream from `leader`. */
interface Awaited {
  readonly leader: NodeId;
  readonly sink: BackupSink;
  opened: boolean;
  /** Ends the waiting, well or not. Only the first call counts. */
  end(error: Error | null): void;
}

export class Backups {
  readonly #parts: BackupDeps;
  readonly #awaited = new Map<number, Awaited>();
  #tickets = 0;
  #reading = 0;
  #serving = 0;
  readonly counters = { sent: 0, failed: 0 };

  constructor(parts: BackupDeps) {
    this.#parts = parts;
    parts.calls.handle(BACKUP_SHARD, (request, from) => this.#serve(request, from));
  }

  /**
   * Writes the section of `shard` to `sink`, slice by slice as the sink takes it. Rejects with CREMA_BUSY beyond
   * {@link BACKUP_STREAMS_MAX}, CREMA_NO_LEADER, CREMA_NOT_LEADER, CREMA_UNREACHABLE, CREMA_TIMEOUT, CREMA_ABORTED, or what
   * the sink threw; after a failure what was written is worth nothing.
   */
  async send(shard: ShardId, sink: BackupSink, signal: AbortSignalLike): Promise<void> {
    // The map may not have a child yet that its parent has named.
    if (sink.takenAtMs == null) this.#checkShard(shard);
    if (this.#reading >= BACKUP_STREAMS_MAX) throw tooMany(this.#reading);
    this.#reading++;
    const counted = new CountingSink(sink);
    const deadlineMs = this.#parts.clock.nowMs() + BARRIER_TIMEOUT_MS;
    try {
      for (;;) {
        const failure = await this.#attempt(shard, counted, signal);
        if (failure === null) break;
        const mayTryAgain =
          !counted.written && this.#parts.clock.nowMs() < deadlineMs && isAboutLeader(failure);
        if (!mayTryAgain || signal.aborted) throw failure;
        await this.#pause(LEADER_POLL_MS);
      }
      this.counters.sent++;
    } catch (error) {
      this.counters.failed++;
      throw error;
    } finally {
      this.#reading--;
    }
  }

  /** The sink of a stream that this node asked for; null when `header` is not about a backup. */
  incoming(header: unknown, from: Identity): BulkSink | CremaError | null {
    if (!isBackupHeader(header)) return null;
    const awaited = this.#awaited.get(header.backup);
    if (awaited === undefined || awaited.leader !== from.node || awaited.opened) {
      return new CremaError("CREMA_ABORTED", "the backup is no longer requested");
    }
    awaited.opened = true;
    awaited.sink.onSplitCount?.(typeof header.splitCount === "number" ? header.splitCount : 0);
    return {
      isImpatient: true,
      write: (chunk) => {
        if (this.#awaited.get(header.backup) !== awaited) throw aborted();
        return awaited.sink.write(chunk);
      },
      finish: () => awaited.end(null),
      abort: (error) => awaited.end(error instanceof CremaError ? error : broken(from.node, error)),
    };
  }

  /** One way to one leader; what went wrong, or null. */
  async #attempt(shard: ShardId, sink: BackupSink, signal: AbortSignalLike): Promise<Error | null> {
    const leader = this.#parts.leaderOf(groupOfShard(shard));
    try {
      if (leader === null) throw noLeader(shard);
      if (leader === this.#parts.self) await this.#readHere(shard, sink, signal);
      else await this.#fetch(shard, leader, sink, signal);
      return null;
    } catch (error) {
      return error instanceof Error ? error : bulkErrorOf(error);
    }
  }

  /** Reads a shard led here straight into `sink`, slice by slice in the background. */
  async #readHere(shard: ShardId, sink: BackupSink, signal: AbortSignalLike): Promise<void> {
    const source = await this.#begin(shard, sink.takenAtMs ?? null);
    try {
      sink.onSplitCount?.(source.splitCount);
      for (;;) {
        if (signal.aborted) throw aborted();
        const piece = source.next(BULK_CHUNK_BYTES_MAX);
        if (piece === null) return;
        await sink.write(piece);
        await new Promise<void>((resolve) => this.#parts.background.queue("backup", resolve));
      }
    } finally {
      source.close();
    }
  }

  /** Asks `leader` for a stream and waits for its end. */
  #fetch(shard: ShardId, leader: NodeId, sink: BackupSink, signal: AbortSignalLike): Promise<void> {
    const ticket = ++this.#tickets;
    return new Promise((resolve, reject) => {
      const onAbort = (): void => awaited.end(aborted());
      const awaited: Awaited = {
        leader,
        sink,
        opened: false,
        end: (error) => {
          if (!this.#awaited.delete(ticket)) return;
          signal.removeEventListener("abort", onAbort);
          if (error === null) resolve();
          else reject(error);
        },
      };
      this.#awaited.set(ticket, awaited);
      signal.addEventListener("abort", onAbort);
      this.#parts.calls
        .call(leader, BACKUP_SHARD, { shard, ticket, takenAtMs: sink.takenAtMs ?? null })
        .catch((error: Error) => {
          // Once the stream is here, it says itself how it ends.
          if (!awaited.opened) awaited.end(error);
        });
    });
  }

  /** Another node wants a shard that it believes is led here. Answers once that node has taken the stream. */
  async #serve(request: wire.ValueOf<typeof BACKUP_SHARD.request>, from: Identity): Promise<null> {
    const { shard, ticket, takenAtMs } = request;
    if (this.#serving >= BACKUP_STREAMS_MAX) throw tooMany(this.#serving);
    this.#serving++;
    let source: BackupSource;
    try {
      source = await this.#begin(shard, takenAtMs);
    } catch (error) {
      this.#serving--;
      throw error;
    }
    return new Promise((resolve, reject) => {
      // The first piece is asked for when the reader's node has taken the stream: from then on it hears of failures there.
      const watched: BulkSource = {
        next: (bytesMax) => {
          resolve(null);
          return source.next(bytesMax);
        },
      };
      this.#parts.bulk
        .send(from.node, from.address, { backup: ticket, splitCount: source.splitCount }, watched)
        .catch((error: unknown) => {
          this.#parts.onFailed(shard, from.node, error);
          reject(error);
        })
        .finally(() => {
          source.close();
          this.#serving--;
        });
    });
  }

  /** A snapshot of `shard` behind a read barrier. Rejects with CREMA_NOT_LEADER or CREMA_TIMEOUT. */
  #begin(shard: ShardId, takenAtMs: number | null): Promise<BackupSource> {
    const { shards, clock } = this.#parts;
    return atReadBarrier(shards, clock, shard, ({ machineClock }, cache) => {
      const clusterId = this.#parts.clusterId();
      if (clusterId === null) throw notLeader(shard);
      if (cache.merger.state.isRetired)
        throw new CremaError("CREMA_BUSY", `shard ${shard} has merged during the backup; take it again`, {
          retryable: true,
        });
      const nowMs = clock.wallMs();
      const wallMs = takenAtMs ?? nowMs;
      return new BackupSource(shard, cache, {
        clusterId,
        machineNowMs: machineClock.nowMs() - (nowMs - wallMs),
        wallMs,
      });
    });
  }

  #checkShard(shard: ShardId): void {
    const shards = this.#parts.shardMap();
    if (!shards.has(shard)) throw new RangeError(`shard must be 0 .. ${shards.count - 1}, got ${shard}`);
  }

  #pause(ms: number): Promise<void> {
    return sleep(this.#parts.clock, ms);
  }
}

/** Remembers whether anything was written: before that, another leader may be asked instead. */
class CountingSink implements BackupSink {
  readonly #sink: BackupSink;
  written = false;

  constructor(sink: BackupSink) {
    this.#sink = sink;
  }

  get takenAtMs(): number | null {
    return this.#sink.takenAtMs ?? null;
  }

  onSplitCount(count: number): void {
    this.#sink.onSplitCount?.(count);
  }

  write(chunk: Uint8Array): void | Promise<void> {
    assert(chunk.length > 0, "a backup comes in pieces that are not empty");
    this.written = true;
    return this.#sink.write(chunk);
  }
}

function isBackupHeader(
  header: unknown,
): header is { readonly backup: number; readonly splitCount?: unknown } {
  return (
    typeof header === "object" && header !== null && "backup" in header && typeof header.backup === "number"
  );
}

function tooMany(streams: number): CremaError {
  return new CremaError("CREMA_BUSY", `this node is already serving ${streams} backups`, {
    retryable: true,
    retryAfterMs: 1_000,
  });
}

function broken(leader: NodeId, cause: Error): CremaError {
  const message = `the backup from node ${leader} was interrupted: ${cause.message}`;
  return new CremaError("CREMA_UNREACHABLE", message, { retryable: true, cause });
}

function aborted(): CremaError {
  return new CremaError("CREMA_ABORTED", "the backup client disconnected");
}
