/**
 * Counts the requests of a client before release 0.6.0, which sends no reports. The node that ends a request counts it; an attempt that the
 * client will repeat is not counted. A request that no node ends, such as one that times out, is therefore missed.
 */
import type { CremaError } from "../../../foundation/base/errors.ts";
import type { ShardId } from "../../../foundation/base/ids.ts";
import { ByteReader } from "../../../foundation/encoding/byte-reader.ts";
import type { Clock } from "../../../foundation/ports/clock.ts";
import type {
  AttemptFailure,
  AttemptSink,
  BatchSink,
  EncodedCommands,
} from "../../../requests/contracts/attempt.ts";
import { faultError } from "../../../requests/contracts/promised-reply.ts";
import type { RequestTarget } from "../../../requests/routing/forwarding.ts";
import { busyError, capacityError, diskFullError } from "../../../requests/routing/pending-request.ts";
import { type Operation, summaryOf } from "../../../requests/traffic/metered-requests.ts";
import type { RecentRate } from "../../../requests/traffic/recent-rate.ts";
import {
  type RequestRecorder,
  type RequestSummary,
  recordOutcome,
} from "../../../requests/traffic/request-meter.ts";
import type { LogOp } from "../../../storage/shard/log-op.ts";
import type { Query } from "../../../storage/shard/query.ts";
import { ErrorReply, isMisplaced, isShardSplit, type Reply } from "../../../storage/shard/reply.ts";
import { decodeSessionOp } from "../../../storage/shard-codec/log-op-codec.ts";

/**
 * These operations are not counted, because the client library sends them by itself. A two-phase commit is counted once, by its
 * `commit` message.
 */
const PROTOCOL_OPS: ReadonlySet<LogOp["type"]> = new Set([
  "open-session",
  "close-session",
  "follow-split",
  "end-waits",
  "prepare",
  "decide",
  "end",
  "forget",
]);
const PROTOCOL_QUERIES: ReadonlySet<Query["type"]> = new Set(["wait-news", "lock-news", "stats"]);

/** The refusals that a client does not retry. */
const FINAL_REFUSALS: Partial<Record<AttemptFailure, (shard: ShardId) => CremaError>> = {
  busy: busyError,
  capacity: capacityError,
  "disk-full": diskFullError,
};

export interface ServedMeterDeps {
  readonly recorder: RequestRecorder;
  readonly rate: RecentRate;
  readonly clock: Pick<Clock, "nowMs">;
}

export class ServedRequestMeter implements RequestTarget {
  readonly #target: RequestTarget;
  readonly #deps: ServedMeterDeps;

  constructor(target: RequestTarget, deps: ServedMeterDeps) {
    this.#target = target;
    this.#deps = deps;
  }

  propose(shard: ShardId, bytes: Uint8Array, sink: AttemptSink): void {
    const { command } = decodeSessionOp(new ByteReader(bytes));
    const own = PROTOCOL_OPS.has(command.type)
      ? sink
      : this.#metered(shard, true, () => ({ command, query: null }), sink);
    this.#target.propose(shard, bytes, own);
  }

  /** A batch contains only requests of the program. They are decoded again only for a sample or a log. */
  proposeBatch(shard: ShardId, commands: EncodedCommands, sink: BatchSink): void {
    const bytes = new Uint8Array(commands.bytes);
    const starts = [0, ...commands.ends];
    const operationAt = (at: number): Operation => ({
      command: decodeSessionOp(new ByteReader(bytes.subarray(starts[at]))).command,
      query: null,
    });
    this.#target.proposeBatch(shard, commands, this.#metered(shard, true, operationAt, sink));
  }

  read(shard: ShardId, query: Query, sink: AttemptSink): void {
    this.#target.read(shard, query, this.#meteredRead(shard, query, sink));
  }

  readBatch(shard: ShardId, queries: readonly Query[], sink: BatchSink): void {
    const operationAt = (at: number): Operation => ({ command: null, query: queries[at] ?? null });
    this.#target.readBatch(shard, queries, this.#metered(shard, false, operationAt, sink));
  }

  answerHere(shard: ShardId, query: Query, floor: number, sink: AttemptSink): void {
    this.#target.answerHere(shard, query, floor, this.#meteredRead(shard, query, sink));
  }

  #meteredRead(shard: ShardId, query: Query, sink: AttemptSink): AttemptSink {
    return PROTOCOL_QUERIES.has(query.type)
      ? sink
      : this.#metered(shard, false, () => ({ command: null, query }), sink);
  }

  #metered(
    shard: ShardId,
    isWrite: boolean,
    operationAt: Frame["operationAt"],
    sink: AttemptSink | BatchSink,
  ): BatchSink {
    const deps = this.#deps;
    return new MeteredSink({ deps, shard, isWrite, operationAt, startedMs: deps.clock.nowMs() }, 0, sink);
  }
}

/** The requests that arrived in one frame. */
interface Frame {
  readonly deps: ServedMeterDeps;
  readonly shard: ShardId;
  readonly isWrite: boolean;
  readonly startedMs: number;
  operationAt(position: number): Operation;
}

class MeteredSink implements BatchSink {
  readonly #frame: Frame;
  readonly #sink: AttemptSink | BatchSink;
  /** The position in the frame of the request whose outcome comes next. */
  #position: number;

  constructor(frame: Frame, position: number, sink: AttemptSink | BatchSink) {
    this.#frame = frame;
    this.#position = position;
    this.#sink = sink;
  }

  get isGone(): boolean {
    return this.#sink.isGone === true;
  }

  get isWrite(): boolean {
    return this.#frame.isWrite;
  }

  summary(): RequestSummary {
    return summaryOf(this.#frame.shard, [this.#frame.operationAt(this.#position)]);
  }

  answered(reply: Reply, index: number): void {
    if (!(reply instanceof ErrorReply)) this.#record(null);
    else if (!isRetried(reply)) this.#record(faultError(reply));
    this.#position++;
    this.#sink.answered(reply, index);
  }

  dropped(why: AttemptFailure): void {
    const error = FINAL_REFUSALS[why]?.(this.#frame.shard);
    if (error !== undefined) this.#record(error);
    this.#position++;
    this.#sink.dropped(why);
  }

  split(): AttemptSink {
    const sink = this.#sink;
    return new MeteredSink(this.#frame, this.#position++, "split" in sink ? sink.split() : sink);
  }

  #record(error: CremaError | null): void {
    const { deps, startedMs } = this.#frame;
    const nowMs = deps.clock.nowMs();
    deps.rate.add(1, nowMs);
    recordOutcome(deps.recorder, this, nowMs - startedMs, error);
  }
}

function isRetried(reply: ErrorReply): boolean {
  return reply.code === "session-expired" || isMisplaced(reply) || isShardSplit(reply);
}
