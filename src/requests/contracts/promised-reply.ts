/**
 * A reply sink for callers that wait with a promise.
 */

import {
  type AbortSignalLike,
  addAbortListener,
  removeAbortListener,
} from "../../foundation/base/abort-signal.ts";
import { rejectionForCaller } from "../../foundation/base/caller-stack.ts";
import { CremaError } from "../../foundation/base/errors.ts";
import {
  ENTRY_EXHAUSTED,
  OUT_OF_MEMORY,
  REPLIES_PENDING,
  TOO_LONG_TO_READ,
  TOO_MUCH_MEMORY,
  TOO_MUCH_WORK,
} from "../../storage/shard/metering/entry-meter.ts";
import { ErrorReply, type Reply } from "../../storage/shard/reply.ts";
import type { ReplySink } from "../../storage/shard/shard-api.ts";

/**
 * Calls `start` with a sink and resolves with its reply; faults and failures reject as `CremaError`. An abort cancels a
 * long read. A write that was already sent may still be applied, and the error says so.
 */
export function promisedReply(start: (sink: ReplySink) => void, signal?: AbortSignalLike): Promise<Reply> {
  return promisedResult(start, asItIs, signal);
}

/**
 * Likewise, but resolves with what `resultOf` makes of the reply: one promise where another one behind it would make two. `resultOf` is
 * called where the reply is found, in the turn of the node, so it must be quick and must not throw.
 */
export function promisedResult<Result>(
  start: (sink: ReplySink) => void,
  resultOf: (reply: Reply) => Result,
  signal?: AbortSignalLike,
): Promise<Result> {
  return new Promise((resolve, reject) => {
    if (!signal) {
      start(new PromiseSink(resolve, resultOf));
    } else if (signal.aborted) {
      reject(new CremaError("CREMA_ABORTED", "aborted before anything was sent", { cause: signal.reason }));
    } else {
      start(new AbortableSink(new PromiseSink(resolve, resultOf), signal));
    }
  });
}

/** Returns the replies of a transaction's steps, or throws for the first step that was refused. */
export function throwFaults(replies: readonly Reply[]): readonly Reply[] {
  for (const reply of replies) if (reply instanceof ErrorReply) throw faultError(reply);
  return replies;
}

function asItIs(reply: Reply): Reply {
  return reply;
}

class PromiseSink<Result> implements ReplySink {
  readonly #resolve: (result: Result | PromiseLike<never>) => void;
  readonly #resultOf: (reply: Reply) => Result;

  constructor(resolve: (result: Result | PromiseLike<never>) => void, resultOf: (reply: Reply) => Result) {
    this.#resolve = resolve;
    this.#resultOf = resultOf;
  }

  reply(value: Reply): void {
    if (value instanceof ErrorReply) this.fail(faultError(value));
    else this.#resolve(this.#resultOf(value));
  }

  fail(error: CremaError): void {
    this.#resolve(rejectionForCaller(error));
  }
}

/** Fails `sink` when `signal` aborts; what comes later has no effect on its promise. */
class AbortableSink implements ReplySink {
  readonly #sink: ReplySink;
  readonly #signal: AbortSignalLike;
  readonly #onAbort = (): void => {
    this.#sink.fail(
      new CremaError("CREMA_ABORTED", "aborted while waiting for the reply", {
        ambiguous: true,
        cause: this.#signal.reason,
      }),
    );
  };

  constructor(sink: ReplySink, signal: AbortSignalLike) {
    this.#sink = sink;
    this.#signal = signal;
    addAbortListener(signal, this.#onAbort);
  }

  isAbandoned(): boolean {
    return this.#signal.aborted;
  }

  reply(value: Reply): void {
    removeAbortListener(this.#signal, this.#onAbort);
    this.#sink.reply(value);
  }

  fail(error: CremaError): void {
    removeAbortListener(this.#signal, this.#onAbort);
    this.#sink.fail(error);
  }
}

export function faultError(fault: ErrorReply): CremaError {
  switch (fault.code) {
    case "not-an-integer":
    case "not-a-float":
    case "wrong-type":
      return new CremaError(
        "CREMA_WRONG_TYPE",
        `the stored value is not valid for this command: ${fault.code}`,
      );
    case "increment-overflow":
    case "increment-nan":
      return new CremaError("CREMA_WRONG_TYPE", `the result is out of range: ${fault.code}`);
    case "shard-full":
      return new CremaError("CREMA_BUSY", "the shard is full", { retryable: true });
    case "long-string":
    case "value-too-large":
      return new CremaError("CREMA_VALUE_TOO_LARGE", "the resulting value would be too large");
    case "no-such-key":
      return new CremaError("CREMA_WRONG_TYPE", "no such key");
    case "refused":
      if (fault.text === TOO_LONG_TO_READ.text)
        return new CremaError("CREMA_VALUE_TOO_LARGE", fault.text.slice("ERR ".length));
      if (fault.text === OUT_OF_MEMORY.text)
        return new CremaError(
          "CREMA_CAPACITY",
          "the result does not fit into the memory of the shard's nodes",
        );
      if (fault.text === ENTRY_EXHAUSTED.text || fault.text === REPLIES_PENDING.text)
        return new CremaError("CREMA_BUSY", fault.text.slice("BUSY ".length), {
          retryable: true,
        });
      if (fault.text === TOO_MUCH_WORK.text || fault.text === TOO_MUCH_MEMORY.text)
        return new CremaError("CREMA_VALUE_TOO_LARGE", fault.text.slice("ERR ".length));
      return new CremaError("CREMA_WRONG_TYPE", `the call was refused: ${fault.text}`);
    case "session-expired":
    case "session-overrun":
    case "already-acknowledged":
      return new CremaError("CREMA_INTERNAL", `the command was rejected by its session: ${fault.code}`);
    case "transaction-ended":
      return new CremaError("CREMA_BUSY", "the transaction timed out and was aborted: nothing was changed", {
        retryable: true,
      });
    case "denied":
      return new CremaError("CREMA_NOT_ALLOWED", fault.text);
    case "queue-full":
      return new CremaError(
        "CREMA_BUSY",
        "too many requests are waiting for a transaction that locks this key: nothing was changed",
        { retryable: true },
      );
  }
}
