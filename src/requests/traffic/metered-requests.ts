/** Wraps a router for the typed API, and records each request in the request meter without changing it. */

import { SHARD_COMMANDS } from "../../execution/commands/command-table.ts";
import { CremaError } from "../../foundation/base/errors.ts";
import { ANY_SHARD, type ShardId } from "../../foundation/base/ids.ts";
import type { Clock } from "../../foundation/ports/clock.ts";
import type { ShardMap } from "../../foundation/sharding/shard-map.ts";
import type { LogOp } from "../../storage/shard/log-op.ts";
import { logOpSpec } from "../../storage/shard/log-op-table.ts";
import type { Query } from "../../storage/shard/query.ts";
import { querySpec } from "../../storage/shard/query-table.ts";
import { ErrorReply, type Reply } from "../../storage/shard/reply.ts";
import type {
  CommandInvocation,
  Confirmation,
  Consistency,
  KeysQuestion,
  ReadRole,
  ReplySink,
  TransactionCondition,
  TransactionStep,
  WaitingCall,
} from "../../storage/shard/shard-api.ts";
import { faultError } from "../contracts/promised-reply.ts";
import type { EmbeddedApi } from "../contracts/request-api.ts";
import { type RequestRecorder, type RequestSummary, recordOutcome } from "./request-meter.ts";

/** A summary names at most this many keys. */
export const SUMMARY_KEYS_MAX = 16;

/** A write or a read. Exactly one of the two fields is set. */
interface Operation {
  readonly command: LogOp | null;
  readonly query: Query | null;
}

export class MeteredRequests implements EmbeddedApi {
  readonly #inner: EmbeddedApi;
  readonly #recorder: RequestRecorder;
  readonly #clock: Pick<Clock, "nowMs">;

  constructor(inner: EmbeddedApi, recorder: RequestRecorder, clock: Pick<Clock, "nowMs">) {
    this.#inner = inner;
    this.#recorder = recorder;
    this.#clock = clock;
  }

  get shardMap(): ShardMap {
    return this.#inner.shardMap;
  }

  shardOf(key: string): ShardId {
    return this.#inner.shardOf(key);
  }

  wallMs(): number {
    return this.#inner.wallMs();
  }

  randomU32(): number {
    return this.#inner.randomU32();
  }

  write(shard: ShardId, command: LogOp, timeoutMs: number, sink: ReplySink): void {
    this.#inner.write(shard, command, timeoutMs, this.#timed(shard, true, command, sink));
  }

  /** A read with a `role` is not recorded, because it is not a user's request. */
  read(
    shard: ShardId,
    query: Query,
    consistency: Consistency,
    timeoutMs: number,
    sink: ReplySink,
    role?: ReadRole,
  ): void {
    this.#inner.read(
      shard,
      query,
      consistency,
      timeoutMs,
      role === undefined ? this.#timed(shard, false, query, sink) : sink,
      role,
    );
  }

  transact(
    steps: readonly TransactionStep[],
    conditions: readonly TransactionCondition[],
    timeoutMs: number,
    sink: ReplySink,
  ): void {
    const isWrite = steps.some(({ command }) => command !== null);
    this.#inner.transact(steps, conditions, timeoutMs, this.#timed(ANY_SHARD, isWrite, steps, sink));
  }

  readAcrossShards(questions: readonly KeysQuestion[], timeoutMs: number, sink: ReplySink): void {
    const steps = questions.map(({ query }) => ({ command: null, query }));
    this.#inner.readAcrossShards(questions, timeoutMs, this.#timed(ANY_SHARD, false, steps, sink));
  }

  /** A blocking call counts when it begins, because it may never end. Its waiting is not latency. */
  wait(
    shard: ShardId,
    call: CommandInvocation,
    forMs: number,
    timeoutMs: number,
    sink: ReplySink,
  ): WaitingCall {
    const summary = (): RequestSummary =>
      summaryOf(shard, [{ command: { type: "call", ...call }, query: null }]);
    const beganMs = this.#clock.nowMs();
    recordOutcome(this.#recorder, { isWrite: true, summary }, 0, null);
    return this.#inner.wait(shard, call, forMs, timeoutMs, {
      ...(sink.onTurn === undefined ? {} : { onTurn: sink.onTurn.bind(sink) }),
      reply: (value) => sink.reply(value),
      fail: (error) => {
        // Closing is the usual way to end a consumer that waits without a limit.
        if (error.code !== "CREMA_CLOSED" && error.code !== "CREMA_NOT_ALLOWED")
          this.#recorder.recordFailure(summary().name, error, this.#clock.nowMs() - beganMs);
        sink.fail(error);
      },
    });
  }

  /** A read of the local replica takes less time than reading the clock twice, so it counts as taking none. */
  readNow(shard: ShardId, query: Query, by: Confirmation): Reply | undefined {
    const recorder = this.#recorder;
    let reply: Reply | undefined;
    try {
      reply = this.#inner.readNow(shard, query, by);
    } catch (error) {
      if (error instanceof CremaError) recordOutcome(recorder, localRead(shard, query), 0, error);
      throw error;
    }
    if (reply !== undefined) this.#recordInstant(shard, query);
    return reply;
  }

  get usesLeases(): boolean | undefined {
    return this.#inner.usesLeases;
  }

  #recordInstant(shard: ShardId, query: Query): void {
    const recorder = this.#recorder;
    recorder.record(false, 0);
    if (recorder.sampler.isDue()) recorder.sampler.sample(localRead(shard, query).summary().keys, false);
    if (recorder.slowMs === 0) recorder.recordSlow(localRead(shard, query).summary(), 0);
  }

  #timed(shard: ShardId, isWrite: boolean, subject: Subject, sink: ReplySink): ReplySink {
    const request = new TimedRequest(this.#recorder, this.#clock, shard, isWrite, subject, sink);
    if (sink.overdue === undefined && sink.onAttempt === undefined && sink.onLateRead === undefined)
      return request;
    // The optional callbacks are copied only if the sink has them, because their presence changes how a router treats the
    // request.
    const { overdue, onAttempt, onLateRead } = sink;
    return Object.assign(request, {
      ...(overdue && { overdue: overdue.bind(sink) }),
      ...(onAttempt && { onAttempt: onAttempt.bind(sink) }),
      ...(onLateRead && { onLateRead: onLateRead.bind(sink) }),
    });
  }
}

type Subject = LogOp | Query | readonly Operation[];

class TimedRequest implements ReplySink {
  readonly isWrite: boolean;
  readonly #recorder: RequestRecorder;
  readonly #clock: Pick<Clock, "nowMs">;
  readonly #shard: ShardId;
  readonly #subject: Subject;
  readonly #sink: ReplySink;
  readonly #startedMs: number;

  constructor(
    recorder: RequestRecorder,
    clock: Pick<Clock, "nowMs">,
    shard: ShardId,
    isWrite: boolean,
    subject: Subject,
    sink: ReplySink,
  ) {
    this.isWrite = isWrite;
    this.#recorder = recorder;
    this.#clock = clock;
    this.#shard = shard;
    this.#subject = subject;
    this.#sink = sink;
    this.#startedMs = clock.nowMs();
  }

  get isAuxiliary(): boolean {
    return this.#sink.isAuxiliary === true;
  }

  isAbandoned(): boolean {
    return this.#sink.isAbandoned?.() === true;
  }

  reply(value: Reply): void {
    this.#record(value instanceof ErrorReply ? faultError(value) : null);
    this.#sink.reply(value);
  }

  fail(error: CremaError): void {
    this.#record(error);
    this.#sink.fail(error);
  }

  summary(): RequestSummary {
    const subject = this.#subject;
    if (!("type" in subject)) return { ...summaryOf(this.#shard, subject), name: "transaction" };
    const operation = this.isWrite
      ? { command: subject as LogOp, query: null }
      : { command: null, query: subject as Query };
    return summaryOf(this.#shard, [operation]);
  }

  #record(error: CremaError | null): void {
    recordOutcome(this.#recorder, this, this.#clock.nowMs() - this.#startedMs, error);
  }
}

function localRead(shard: ShardId, query: Query) {
  return { isWrite: false, summary: () => summaryOf(shard, [{ command: null, query }]) };
}

/** Summarises a request for the logs. The summary is named after the first operation. */
function summaryOf(shard: ShardId, operations: readonly Operation[]): RequestSummary {
  const keys = new Set<string>();
  const payload = { key: (key: string) => keys.size < SUMMARY_KEYS_MAX && keys.add(key), value: () => {} };
  for (const { command, query } of operations.slice(0, SUMMARY_KEYS_MAX)) {
    if (command?.type === "acquire-lock") keys.add(command.name);
    else if (query?.type === "keys-under" || query?.type === "key-range") keys.add(query.prefix);
    else if (command !== null) logOpSpec(command).carry(command, payload, SHARD_COMMANDS);
    else if (query !== null) querySpec(query).carry(query, payload, SHARD_COMMANDS);
  }
  const first = operations[0]?.command ?? operations[0]?.query;
  return { name: first ? nameOf(first) : "", keys: [...keys], shard: shard === ANY_SHARD ? null : shard };
}

function nameOf(operation: LogOp | Query): string {
  if (operation.type === "uncounted") return nameOf(operation.query);
  if (operation.type === "call" || operation.type === "wait") return (operation.args[0] ?? "").toLowerCase();
  return operation.type;
}
