/**
 * The batches that one lane fills during the current turn. The lane seals them at the end of the turn, or before it takes a request that
 * cannot join them. The writes are queued before the reads, because a read may see later writes but must see earlier ones.
 */
import type { ShardId } from "../../../foundation/base/ids.ts";
import { ByteWriter } from "../../../foundation/encoding/byte-writer.ts";
import type { Query } from "../../../storage/shard/query.ts";
import type { ReplySink } from "../../../storage/shard/shard-api.ts";
import { encodeSessionHeader } from "../../../storage/shard-codec/log-op-codec.ts";
import { PendingRequest, type RequestOwner } from "../pending-request.ts";
import type { SenderSession } from "../sender-session.ts";
import { BATCH_REQUESTS_MAX, RequestBatch } from "./request-batch.ts";

/** With this many open batches the next request is added singly, which seals them. A long loop of calls therefore meets backpressure. */
const OPEN_BATCHES_MAX = 8;
/** A batch of this size takes no further request. */
const BATCH_BYTES_TARGET = 24 * 1024;
const INITIAL_BYTES = 1_024;
/** The number of unused buffers that a node keeps. */
const SPARE_WRITERS_MAX = 256;

export interface BatchLane extends RequestOwner {
  readonly shard: ShardId;
  /** Seals and sends the open batches. */
  flush(): void;
}

/** The state that all lanes of a node share for batching. */
export interface BatchContext {
  readonly spareWriters: ByteWriter[];
  nowMs(): number;
  /** Calls `lane.flush` before the messages of this turn leave. */
  flushSoon(lane: BatchLane): void;
}

export class OpenBatches {
  /** The batches in order of opening. */
  all: RequestBatch[] = [];
  readonly #lane: BatchLane;
  readonly #session: SenderSession;
  readonly #context: BatchContext;
  /** The batch of each kind that still has room. */
  #writes: RequestBatch | null = null;
  #reads: RequestBatch | null = null;

  constructor(lane: BatchLane, session: SenderSession, context: BatchContext) {
    this.#lane = lane;
    this.#session = session;
    this.#context = context;
  }

  /**
   * Adds the log operation or query that `encode` writes for `source`. Returns false, with no effect, if `encode` declines or the request
   * has to be added singly. This method never calls `sink`. Passing the `query` of a read saves decoding it on this node.
   */
  add<Source>(
    isWrite: boolean,
    encode: (source: Source, to: ByteWriter) => boolean,
    source: Source,
    timeoutMs: number,
    sink: ReplySink,
    query: Query | null = null,
  ): boolean {
    const session = this.#session;
    let batch = isWrite ? this.#writes : this.#reads;
    if (isWrite && (!session.isOpen || session.isFull)) return false;
    if (batch === null && this.all.length === OPEN_BATCHES_MAX) return false;
    const writer = batch?.writer ?? this.#context.spareWriters.pop() ?? new ByteWriter(INITIAL_BYTES);
    if (batch === null) writer.reset();
    let isEncoded = false;
    try {
      if (isWrite) encodeSessionHeader(writer, session.id, session.next, session.lowWater);
      isEncoded = encode(source, writer);
    } finally {
      if (!isEncoded && batch === null) this.recycle(writer);
      else if (!isEncoded) writer.reset(batch?.ends.at(-1));
    }
    if (!isEncoded) return false;

    const lane = this.#lane;
    // The deadline is relative until the batch is sealed, so that the clock is read only once for all requests.
    const request = new PendingRequest(
      lane,
      isWrite ? "write" : "read",
      lane.shard,
      null,
      query,
      timeoutMs,
      sink,
    );
    if (isWrite) {
      request.session = session.id;
      request.sequence = session.take();
    }
    const end = writer.length;
    if (batch !== null) batch.add(request, end);
    else {
      batch = new RequestBatch(request, writer, end);
      if (this.all.push(batch) === 1) this.#context.flushSoon(lane);
    }
    const withRoom = batch.count < BATCH_REQUESTS_MAX && end < BATCH_BYTES_TARGET ? batch : null;
    if (isWrite) this.#writes = withRoom;
    else this.#reads = withRoom;
    return true;
  }

  /** Closes all batches, starts their timeouts, and returns them in the order in which they must be sent. */
  seal(): readonly RequestBatch[] {
    const { all } = this;
    this.all = [];
    this.#writes = null;
    this.#reads = null;
    const nowMs = Math.ceil(this.#context.nowMs());
    for (const { requests } of all) for (const request of requests) request.deadlineMs += nowMs;
    const ofKind = (wanted: string): RequestBatch[] => all.filter(({ kind }) => kind === wanted);
    return all.length === 1 ? all : [...ofKind("write"), ...ofKind("read")];
  }

  /** Keeps a buffer that is no longer used for a later batch. */
  recycle(writer: ByteWriter): void {
    const { spareWriters } = this.#context;
    if (spareWriters.length < SPARE_WRITERS_MAX) spareWriters.push(writer);
  }
}
