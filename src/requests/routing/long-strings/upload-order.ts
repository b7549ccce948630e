/**
 * Keeps the calls of a program in order when one of them writes a long string. That write enters the log only after its pieces, so later calls
 * on its keys wait here, within their own timeouts. A Redis connection orders its requests itself, and does not use this class.
 */
import { CremaError } from "../../../foundation/base/errors.ts";
import type { ShardId } from "../../../foundation/base/ids.ts";
import type { Clock } from "../../../foundation/ports/clock.ts";
import type { LogOp } from "../../../storage/shard/log-op.ts";
import { hasLongValue } from "../../../storage/shard/long-strings/op-values.ts";
import type { Query } from "../../../storage/shard/query.ts";
import type { Reply } from "../../../storage/shard/reply.ts";
import {
  type Confirmation,
  type Consistency,
  isLocal,
  type ReadRole,
  type ReplySink,
  type TransactionCondition,
  type TransactionStep,
} from "../../../storage/shard/shard-api.ts";
import { keysOf } from "../../../storage/shard/transactions/keys-of.ts";
import type { EmbeddedApi } from "../../contracts/request-api.ts";
import { CurrentRequestApi } from "../current-request-api.ts";
import { overloadError } from "../pending-request.ts";
import type { Router } from "../router.ts";

/** The queue is limited, because each new call is compared with every call in it. */
const QUEUED_CALLS_MAX = 1_000;

interface Call {
  /** The keys of the call, or null if it may use any key. */
  readonly keys: ReadonlySet<string> | null;
  /** Starts the call. It is null once the call has started. */
  start: (() => void) | null;
}

export class UploadOrder extends CurrentRequestApi implements EmbeddedApi {
  readonly #router: Router;
  readonly #clock: Clock;
  /** Running uploads and waiting calls, in order of arrival. */
  readonly #queue = new Set<Call>();

  constructor(router: Router, clock: Clock) {
    super(router);
    this.#router = router;
    this.#clock = clock;
  }

  get usesLeases(): boolean {
    return this.#router.usesLeases;
  }

  /** During an upload, the caller falls back to {@link read}, which waits if the upload concerns its keys. */
  override readNow(shard: ShardId, query: Query, by: Confirmation): Reply | undefined {
    return this.#queue.size === 0 || isLocal(by) ? this.#router.readNow(shard, query, by) : undefined;
  }

  override write(shard: ShardId, command: LogOp, timeoutMs: number, sink: ReplySink): void {
    const isUpload = hasLongValue(command);
    if (!isUpload && this.#queue.size === 0) this.#router.write(shard, command, timeoutMs, sink);
    else
      this.#inTurn(command, isUpload, timeoutMs, sink, (...rest) =>
        this.#router.write(shard, command, ...rest),
      );
  }

  override read(
    shard: ShardId,
    query: Query,
    consistency: Consistency,
    timeoutMs: number,
    sink: ReplySink,
    role?: ReadRole,
  ): void {
    if (this.#queue.size === 0 || consistency !== "linearizable" || role !== undefined)
      this.#router.read(shard, query, consistency, timeoutMs, sink, role);
    else
      this.#inTurn({ type: "ask", query }, false, timeoutMs, sink, (...rest) =>
        this.#router.read(shard, query, consistency, ...rest),
      );
  }

  override transact(
    steps: readonly TransactionStep[],
    conditions: readonly TransactionCondition[],
    timeoutMs: number,
    sink: ReplySink,
  ): void {
    const isUpload = steps.some(({ command }) => hasLongValue(command));
    if (!isUpload && this.#queue.size === 0) this.#router.transact(steps, conditions, timeoutMs, sink);
    else
      this.#inTurn({ type: "transaction", steps, conditions }, isUpload, timeoutMs, sink, (...rest) =>
        this.#router.transact(steps, conditions, ...rest),
      );
  }

  #inTurn(
    op: LogOp,
    isUpload: boolean,
    timeoutMs: number,
    sink: ReplySink,
    send: (timeoutMs: number, sink: ReplySink) => void,
  ): void {
    // A count or a scan does not wait, because all later calls would then wait for it.
    const keys = keysOf(op, this.#router.commands) ?? (op.type === "ask" ? [] : null);
    const call: Call = { keys: keys && new Set(keys), start: null };
    const start = (leftMs: number): void => {
      if (!isUpload) this.#queue.delete(call);
      send(leftMs, isUpload ? this.#dequeuingSink(call, sink) : sink);
    };
    const waits = this.#isBlocked(call);
    if (waits && this.#queue.size >= QUEUED_CALLS_MAX) {
      sink.fail(overloadError(QUEUED_CALLS_MAX));
      return;
    }
    this.#queue.add(call);
    if (!waits) {
      start(timeoutMs);
      return;
    }
    const deadlineMs = this.#clock.nowMs() + timeoutMs;
    const timer = this.#clock.setTimer(timeoutMs, () => this.#dequeuingSink(call, sink).fail(timedOut()));
    call.start = () => {
      call.start = null;
      timer.cancel();
      start(isUpload ? timeoutMs : Math.max(1, deadlineMs - this.#clock.nowMs()));
    };
  }

  /** Returns a sink that removes `call` from the queue, and starts the calls that have waited for it. */
  #dequeuingSink(call: Call, sink: ReplySink): ReplySink {
    const leave = (): void => {
      this.#queue.delete(call);
      for (const next of this.#queue) if (!this.#isBlocked(next)) next.start?.();
    };
    return {
      reply(value) {
        sink.reply(value);
        leave();
      },
      fail(error) {
        sink.fail(error);
        leave();
      },
    };
  }

  #isBlocked(call: Call): boolean {
    for (const earlier of this.#queue) {
      if (earlier === call) break;
      if (call.keys === null) return true;
      for (const key of call.keys) if (earlier.keys?.has(key) !== false) return true;
    }
    return false;
  }
}

function timedOut(): CremaError {
  return new CremaError(
    "CREMA_TIMEOUT",
    "an earlier call is still writing a long string to this key; nothing was changed",
    { retryable: true },
  );
}
