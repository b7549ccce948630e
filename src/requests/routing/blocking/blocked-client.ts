/** One call of a client of this node that waits on a shard, from its beginning to its answer. */

import { CremaError } from "../../../foundation/base/errors.ts";
import type { Timer } from "../../../foundation/ports/clock.ts";
import { isRepeatable, isReversible, readsFromNow } from "../../../storage/shard/blocking/blocked-clients.ts";
import type { ShardCommands } from "../../../storage/shard/execution/command-table.ts";
import type { CommandInvocation } from "../../../storage/shard/execution/shard-context.ts";
import type { Reply } from "../../../storage/shard/reply.ts";
import { NO_WAIT, type ReplySink, type WaitingCall } from "../../../storage/shard/shard-api.ts";
import type { CrossShardApi } from "../transactions/cross-shard-api.ts";
import type { Timeouts } from "./timeouts.ts";

/** What the line of its shard does for it. */
export interface WaitingLine {
  readonly timeouts: Timeouts;
  readonly commands: ShardCommands;
  /** Sends the call under a new ticket. */
  begin(client: BlockedClient): void;
  /** Fetches the answer if there is one, and ends the waiting. */
  fetch(client: BlockedClient): void;
  /** Ends the waiting and puts back what was taken. Returns whether the shard still has the answer, and so can do that by itself. */
  abandon(client: BlockedClient): boolean;
  putBack(args: readonly string[], answer: Reply): void;
}

export class BlockedClient implements WaitingCall, ReplySink {
  /** After a split it has the positions that the shard has resolved. */
  call: CommandInvocation;
  /** For the shard to answer. */
  readonly timeoutMs: number;
  ticket = 0;
  /** The shard has said that it waits. */
  waits = false;
  /** False: it takes what is there and never waits. */
  readonly mayWait: boolean;
  /** This node was silent for so long that the shard may have dropped the call together with its answer. */
  mayBeDropped = false;
  /** A split changes it. */
  line: WaitingLine;
  /** What has taken the call over, because a split has put its keys on several shards. */
  #across: WaitingCall | null = null;
  readonly #sink: ReplySink;
  readonly #timer: Timer | null;
  #end: "none" | "time" | "left" | "answered" = "none";

  constructor(line: WaitingLine, call: CommandInvocation, forMs: number, timeoutMs: number, sink: ReplySink) {
    this.line = line;
    this.call = call;
    this.timeoutMs = timeoutMs;
    this.#sink = sink;
    this.mayWait = forMs !== NO_WAIT;
    this.#timer = forMs > 0 ? line.timeouts.set(forMs, () => this.stop()) : null;
  }

  /** @see ReplySink.runsAlone */
  get mayBeHeld(): boolean {
    return this.#sink.runsAlone === true && this.mayWait;
  }

  /** Neither its time is over nor its client gone. */
  get isAwaited(): boolean {
    return this.#end === "none";
  }

  /** Its client has gone, or has had its answer. */
  get isOver(): boolean {
    return this.#end === "left" || this.#end === "answered";
  }

  /** Begins the call again by cross-shard execution, which only members have. No shard has it any more. */
  continueAcross(crossShard: Pick<CrossShardApi, "wait"> | null): void {
    const { commands } = this.line;
    const { args } = this.call;
    if (this.#end !== "none") this.endedEmpty(true);
    else if (this.waits && this.mayBeDropped && !isRepeatable(commands, args))
      this.fail(droppedError(commands, this.call));
    else if (crossShard === null || (this.waits && readsFromNow(commands, args))) this.fail(splitError());
    else
      this.#across = crossShard.wait(this.call, 0, this.timeoutMs, {
        reply: (value) => this.answered(value),
        fail: (error) => this.fail(error),
      });
  }

  stop(): void {
    if (this.#end !== "none") return;
    this.#end = "time";
    this.#timer?.cancel();
    if (this.#across === null) this.line.fetch(this);
    else this.#across.stop();
  }

  leave(): boolean {
    if (this.#end === "left" || this.#end === "answered") return false;
    this.#end = "left";
    this.#timer?.cancel();
    if (this.#across !== null) return this.#across.leave();
    return this.line.abandon(this) && isReversible(this.line.commands, this.call.args);
  }

  /** The shard has answered the call itself; null: it waits. */
  reply(value: Reply): void {
    if (value === null && this.mayWait) this.waits = true;
    else this.answered(value);
  }

  /** Whether the shard's answer is a reservation, which fetching it would end. */
  get awaitsTurn(): boolean {
    return this.#sink.onTurn !== undefined && this.waits && this.#end === "none";
  }

  /** @see ReplySink.onTurn */
  takeTurn(release: () => void): void {
    this.#finish();
    this.#sink.onTurn?.(release);
  }

  /** It will not be answered any more. */
  fail(error: CremaError): void {
    const isAwaited = this.#end === "none" || this.#end === "time";
    this.#finish();
    if (isAwaited) this.#sink.fail(error);
  }

  answered(value: Reply): void {
    const end = this.#end;
    this.#finish();
    // What comes for a client that has gone, or has heard something else meanwhile, belongs to nobody.
    if (end === "left" || end === "answered") this.line.putBack(this.call.args, value);
    else this.#sink.reply(value);
  }

  /** The shard had no answer, and it does not wait there any more. `wasKnown`: false if the shard had dropped it before. */
  endedEmpty(wasKnown: boolean): void {
    if (!wasKnown && this.mayBeDropped && !isRepeatable(this.line.commands, this.call.args))
      this.fail(droppedError(this.line.commands, this.call));
    else if (this.#end === "time") this.answered(null);
    else if (this.#end === "none") this.line.begin(this);
  }

  #finish(): void {
    this.#end = "answered";
    this.#timer?.cancel();
  }
}

function splitError(): CremaError {
  const message = "a split has put the keys of the blocking read on several shards: nothing was read, retry";
  return new CremaError("CREMA_MISPLACED", message, { retryable: true });
}

function droppedError(commands: ShardCommands, { args }: CommandInvocation): CremaError {
  const ambiguous = !isReversible(commands, args);
  const advice = ambiguous ? "entries may be pending for this consumer" : "entries may have been added since";
  return new CremaError(
    "CREMA_TIMEOUT",
    `the shard dropped the blocking read while this process was unreachable; ${advice}`,
    {
      ambiguous,
      retryable: !ambiguous,
    },
  );
}
