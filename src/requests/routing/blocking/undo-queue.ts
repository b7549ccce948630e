/**
 * Commands that put back the elements that were popped for a caller that has left. They have no deadline, so they keep their
 * place ahead of later commands through any outage, and are sent again if the shard refuses them for lack of capacity.
 */
import { RETRY_MS } from "../../../foundation/base/backoff.ts";
import type { ShardId } from "../../../foundation/base/ids.ts";
import type { Clock, Timer } from "../../../foundation/ports/clock.ts";
import type { LogOp } from "../../../storage/shard/log-op.ts";
import { ErrorReply } from "../../../storage/shard/reply.ts";
import { faultError } from "../../contracts/promised-reply.ts";
import type { ShardWrites } from "../transactions/shard-writes.ts";

export class UndoQueue {
  readonly #shard: ShardId;
  readonly #writes: ShardWrites;
  readonly #clock: Clock;
  readonly #retries = new Set<Timer>();
  #inFlight = 0;

  constructor(shard: ShardId, writes: ShardWrites, clock: Clock) {
    this.#shard = shard;
    this.#writes = writes;
    this.#clock = clock;
  }

  get isBusy(): boolean {
    return this.#inFlight + this.#retries.size > 0;
  }

  /** Sends `command` until it is applied, then calls `done`. After an ambiguous failure it is not repeated: an element could be added twice. */
  send(command: LogOp, done: () => void = () => {}): void {
    const ended = (repeats: boolean): void => {
      this.#inFlight--;
      if (repeats) this.#retryLater(command, done);
      else done();
    };
    this.#inFlight++;
    // A placement rule may have moved the key since its last element was taken.
    const shard = command.type === "call" ? this.#writes.shardOf(command.args[1] ?? "") : this.#shard;
    this.#writes.sendInOrder(shard, command, Number.POSITIVE_INFINITY, {
      reply: (reply) => ended(reply instanceof ErrorReply && isTemporary(reply)),
      fail: ({ ambiguous, code }) => ended(!ambiguous && code !== "CREMA_CLOSED"),
      overdue: () => {},
    });
  }

  close(): void {
    for (const timer of this.#retries) timer.cancel();
    this.#retries.clear();
  }

  #retryLater(command: LogOp, done: () => void): void {
    const timer = this.#clock.setTimer(RETRY_MS.outage, () => {
      this.#retries.delete(timer);
      this.send(command, done);
    });
    this.#retries.add(timer);
  }
}

function isTemporary(fault: ErrorReply): boolean {
  const { retryable, code } = faultError(fault);
  return retryable || code === "CREMA_CAPACITY";
}
