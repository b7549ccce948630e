/**
 * The batches that one lane fills during the current turn. The lane seals them at the end of the turn, or before it takes a request that
 * cannot join them. The writes are queued before the reads, because a read may see later writes but must see earlier ones.
 */
import type { ByteWriter } from "../../../foundation/encoding/byte-writer.ts";
import type { LogOp } from "../../../storage/shard/log-op.ts";
import type { Query } from "../../../storage/shard/query.ts";
import type { ReplySink } from "../../../storage/shard/shard-api.ts";
import { encodeSessionHeader } from "../../../storage/shard-codec/log-op-codec.ts";
import type { SenderSession } from "../sender-session.ts";
import { BATCH_REQUESTS_MAX, BatchBuffer, type BatchOwner, RequestBatch } from "./request-batch.ts";

/** With this many open batches the next request is added singly, which seals them. A long loop of calls therefore meets backpressure. */
const OPEN_BATCHES_MAX = 8;
/** The limit for requests that are encoded from a socket's bytes. Their connection applies backpressure itself, and each large one fills a batch. */
const RECEIVED_BATCHES_MAX = 64;
/** A batch of this size takes no further request. */
const BATCH_BYTES_TARGET = 24 * 1024;
/** The number of unused buffers that a node keeps. */
const SPARE_BUFFERS_MAX = 256;

export interface BatchLane extends BatchOwner {
  /** Seals and sends the open batches. */
  flush(): void;
}

/** The state that all lanes of a node share for batching. */
export interface BatchContext {
  readonly spareBuffers: BatchBuffer[];
  nowMs(): number;
  /** Calls `lane.flush` before the messages of this turn leave. */
  flushSoon(lane: BatchLane): void;
}

/** The kinds of request that form batches, in the order in which the batches of one turn are sent. */
const BATCH_KINDS = ["write", "read", "local-read"] as const;
export type BatchKind = (typeof BATCH_KINDS)[number];

function noBatches(): Record<BatchKind, RequestBatch | null> {
  return { write: null, read: null, "local-read": null };
}

export class OpenBatches {
  /** The batches in order of opening. */
  all: RequestBatch[] = [];
  readonly #lane: BatchLane;
  readonly #session: SenderSession;
  readonly #context: BatchContext;
  /** The batch of each kind that still has room. */
  #withRoom = noBatches();

  constructor(lane: BatchLane, session: SenderSession, context: BatchContext) {
    this.#lane = lane;
    this.#session = session;
    this.#context = context;
  }

  /**
   * Adds the log operation or query that `encode` writes for `source`. Returns false, with no effect, if `encode` declines or the request
   * has to be added singly. This method never answers `sink`. Passing the request as `decoded` saves decoding it on this node.
   */
  add<Source>(
    kind: BatchKind,
    encode: (source: Source, to: ByteWriter) => boolean,
    source: Source,
    timeoutMs: number,
    sink: ReplySink,
    decoded: LogOp | Query | null = null,
  ): boolean {
    const session = this.#session;
    const isWrite = kind === "write";
    let batch = this.#withRoom[kind];
    if (isWrite && (!session.isOpen || session.isFull)) return false;
    const batchesMax = decoded === null ? RECEIVED_BATCHES_MAX : OPEN_BATCHES_MAX;
    if (batch === null ? this.all.length >= batchesMax : isWrite && batch.session !== session.id)
      return false;
    const buffer = batch?.buffer ?? this.#context.spareBuffers.pop() ?? new BatchBuffer();
    const { writer } = buffer;
    let isEncoded = false;
    try {
      if (isWrite) encodeSessionHeader(writer, session.id, session.next, session.lowWater);
      isEncoded = encode(source, writer);
    } finally {
      if (!isEncoded && batch === null) this.recycle(buffer);
      else if (!isEncoded) writer.reset(batch?.startOf(batch.size));
    }
    if (!isEncoded) return false;

    if (batch === null) {
      batch = new RequestBatch(this.#lane, kind, buffer, isWrite ? session.id : 0);
      if (this.all.push(batch) === 1) this.#context.flushSoon(this.#lane);
    }
    const end = writer.length;
    const sequence = isWrite ? session.take() : 0;
    batch.add(sink, end, sequence, Math.ceil(timeoutMs), decoded);
    sink.onAttempt?.({ session: batch.session, sequence });
    this.#withRoom[kind] = batch.size < BATCH_REQUESTS_MAX && end < BATCH_BYTES_TARGET ? batch : null;
    return true;
  }

  /** Closes all batches, starts their timeouts, and returns them in the order in which they must be sent. */
  seal(): readonly RequestBatch[] {
    const { all } = this;
    this.all = [];
    this.#withRoom = noBatches();
    const nowMs = Math.ceil(this.#context.nowMs());
    for (const batch of all) batch.sealedMs = nowMs;
    return all.length === 1
      ? all
      : BATCH_KINDS.flatMap((wanted) => all.filter(({ kind }) => kind === wanted));
  }

  /** Keeps a buffer that is no longer used for a later batch. */
  recycle(buffer: BatchBuffer): void {
    const { spareBuffers } = this.#context;
    buffer.writer.recycle();
    if (spareBuffers.length < SPARE_BUFFERS_MAX) spareBuffers.push(buffer);
  }
}
