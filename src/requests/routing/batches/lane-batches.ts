/**
 * The batches of one lane: those that are filled during this turn, and those in the lane's list of unanswered requests.
 *
 * Order is kept as for single requests. The lane seals its open batches before it takes a single request, and the writes of a turn are sent
 * before its reads, which may see later writes but must see earlier ones.
 */
import type { ShardId } from "../../../foundation/base/ids.ts";
import { encodeSessionHeader } from "../../../network/wire/log-op-codec.ts";
import type { Query } from "../../../storage/shard/query.ts";
import type { Reply } from "../../../storage/shard/reply.ts";
import type { ReplySink } from "../../../storage/shard/shard-api.ts";
import type { RequestOwner } from "../pending-request.ts";
import type { RequestList } from "../request-list.ts";
import type { SenderSession } from "../sender-session.ts";
import { type BatchKind, type BatchOwner, RequestBatch } from "./request-batch.ts";

/** With more open batches, a request is sent singly, which seals them. So a long loop of calls still meets backpressure. */
const OPEN_BATCHES_MAX = 8;
/** Unused batches that a node keeps, with their buffers. */
const SPARES_MAX = 256;

export interface BatchLane extends RequestOwner {
  readonly shard: ShardId;
  readonly replicaReads: { clear(): boolean };
  /** Sends a sealed batch, or dissolves it. */
  dispatchBatch(batch: RequestBatch): void;
  /** The lane holds single requests that were never sent. Later ones must wait for them. */
  noteUnsent(): void;
  /** Sends these, if it can. */
  sendUnsent(): void;
  /** A batched request has been answered at `index`, and its caller is about to be notified. */
  onBatchedReply(kind: BatchKind, index: number): void;
}

/** What the batches of all lanes of a node share. */
export interface BatchContext {
  readonly spares: RequestBatch[];
  nowMs(): number;
  /** Calls `seal` before this turn's messages leave. */
  sealSoon(batches: LaneBatches): void;
  /** A request has left its lane with a reply. */
  onReplied(): void;
}

export class LaneBatches implements BatchOwner {
  readonly #lane: BatchLane;
  readonly #session: SenderSession;
  readonly #pending: RequestList;
  readonly #context: BatchContext;
  /** Not sealed yet, in order of opening. */
  #open: RequestBatch[] = [];
  /** The youngest of each kind among them. */
  #writes: RequestBatch | null = null;
  #reads: RequestBatch | null = null;
  /** How many are in the list of the lane. */
  #listed = 0;

  constructor(lane: BatchLane, session: SenderSession, pending: RequestList, context: BatchContext) {
    this.#lane = lane;
    this.#session = session;
    this.#pending = pending;
    this.#context = context;
  }

  /**
   * Begins a request. The caller writes its operation or query to the batch, and then calls {@link commit} or the batch's `rollBack`.
   * Returns null if it has to be sent singly. Never notifies a sink.
   */
  begin(kind: BatchKind): RequestBatch | null {
    const session = this.#session;
    if (kind === "read") {
      if (this.#reads === null || this.#reads.isFull) this.#reads = this.#openBatch(kind, 0);
      return this.#reads;
    }
    if (!session.isOpen || session.isFull) return null;
    if (this.#writes === null || this.#writes.isFull) this.#writes = this.#openBatch(kind, session.id);
    if (this.#writes !== null)
      encodeSessionHeader(this.#writes.writer, session.id, session.next, session.lowWater);
    return this.#writes;
  }

  commit(batch: RequestBatch, timeoutMs: number, sink: ReplySink, query: Query | null = null): void {
    batch.commit(batch.kind === "write" ? this.#session.take() : 0, timeoutMs, sink, query);
  }

  /** The batches that are not in the lane's list yet. */
  get unsealed(): readonly RequestBatch[] {
    return this.#open;
  }

  /** Sends the open batches. */
  seal(): void {
    if (this.#open.length !== 0)
      for (const batch of this.#enlistOpen()) if (!batch.isDissolved) this.#lane.dispatchBatch(batch);
    this.#lane.sendUnsent();
  }

  /** Replaces every batch, open ones too, by single requests in the same order. Those that were not sent leave with the next {@link seal}, which is due. */
  dissolve(): void {
    if (this.#open.length !== 0) this.#enlistOpen();
    if (this.#listed === 0) return;
    this.#listed = 0;
    if (this.#lane.replicaReads.clear()) this.#context.sealSoon(this);
    for (const batch of this.#pending.batches()) {
      if (!batch.isSent) this.#lane.noteUnsent();
      this.#pending.replace(batch, batch.dissolve(this.#lane));
    }
  }

  /** Whether the deadline of a batched request has passed. */
  isLate(nowMs: number): boolean {
    return this.#listed !== 0 && this.#pending.batches().some(({ deadlineMs }) => deadlineMs <= nowMs);
  }

  onBatchedReply(batch: RequestBatch, sequence: number, sink: ReplySink, reply: Reply, index: number): void {
    const { kind } = batch;
    if (kind === "write") this.#session.answered(batch.session, sequence);
    if (batch.unanswered === 0) {
      this.#pending.remove(batch);
      this.#listed--;
      this.#recycle(batch);
    }
    this.#lane.onBatchedReply(kind, index);
    this.#context.onReplied();
    sink.reply(reply);
  }

  #openBatch(kind: BatchKind, session: number): RequestBatch | null {
    if (this.#open.length === OPEN_BATCHES_MAX) return null;
    const batch = this.#context.spares.pop() ?? new RequestBatch(this);
    batch.open(this, this.#lane.shard, kind, session);
    if (this.#open.length === 0) {
      this.#open = [batch];
      this.#context.sealSoon(this);
    } else this.#open.push(batch);
    return batch;
  }

  /** Moves the open batches to the end of the lane's list, writes first, and returns them in that order. */
  #enlistOpen(): readonly RequestBatch[] {
    let open = this.#open;
    this.#open = [];
    this.#writes = null;
    this.#reads = null;
    if (open.length > 1 || open[0]?.count === 0) {
      const ofKind = (wanted: BatchKind): RequestBatch[] =>
        open.filter(({ kind, count }) => kind === wanted && count > 0);
      for (const batch of open) if (batch.count === 0) this.#recycle(batch);
      open = [...ofKind("write"), ...ofKind("read")];
    }
    const nowMs = this.#context.nowMs();
    for (const batch of open) {
      batch.sealedMs = nowMs;
      this.#pending.append(batch);
    }
    this.#listed += open.length;
    return open;
  }

  #recycle(batch: RequestBatch): void {
    const { spares } = this.#context;
    if (spares.length < SPARES_MAX) spares.push(batch);
  }
}
