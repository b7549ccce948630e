/**
 * The coordinator of two-phase commit, on the node that received a cross-shard transaction. Every shard but the lowest
 * prepares: it locks its keys and changes nothing. The lowest shard then decides, and the others commit or abort.
 *
 * All participants first prepare at once, without waiting for locks. If some are refused, the transaction releases the shards below
 * the highest of those, waits for that one, and goes on with the lower ones in the same way. A waiting transaction therefore holds only
 * higher shards, which rules out deadlock.
 *
 * If all participants can predict their replies, the caller is answered at the decision instead of after the last
 * commit.
 * @see docs/decisions/0033-transactions.md
 */
import { CremaError } from "../../../foundation/base/errors.ts";
import type { ShardId } from "../../../foundation/base/ids.ts";
import type { LogOp } from "../../../storage/shard/log-op.ts";
import { isLimitReply } from "../../../storage/shard/metering/limit-replies.ts";
import { ErrorReply, type Reply } from "../../../storage/shard/reply.ts";
import {
  NO_SINK,
  overdueOf,
  type ReplySink,
  type TransactionStep,
} from "../../../storage/shard/shard-api.ts";
import { optionsField, type PartOptions } from "../../../storage/shard/transactions/part-options.ts";
import type { TransactionId } from "../../../storage/shard/transactions/transaction-id.ts";
import { type PrepareOp, VOTE } from "../../../storage/shard/transactions/two-phase-ops.ts";
import { GatheredReplies, PartSink } from "../gathered-replies.ts";
import { type CommandNumber, misplacedError } from "../pending-request.ts";
import { inOrderOf, type ShardPart } from "./shard-parts.ts";
import type { ShardWrites } from "./shard-writes.ts";

/** How long keys are freed for that a transaction holds whose caller has been answered. Who is left then is found by {@link OrphanedTransactions}. */
const FREEING_MS = 5_000;
/** A prediction runs every step twice, which for more steps takes longer than the round that it saves. */
const PREDICTED_STEPS_MAX = 1_000;
/** After this many refused rounds the remaining shards prepare one by one, which wastes no log entries. */
const REFUSALS_MAX = 4;

/** What one shard said when it was asked to prepare. An error reply is that of a limit. */
type Vote = number | CremaError | ErrorReply;

/** Any command opens a session. */
export const OPEN_SESSION: LogOp = Object.freeze({ type: "forget", session: 0, sequences: [] });

/**
 * A transaction of cross-shard execution. Its caller knows the replies already and is answered at the decision. It is answered null instead of
 * waiting for a participant's locks, because their holder will probably break its conditions.
 */
export interface TriedTransaction {
  /** Set if it holds keys already, on the shards `held`. */
  readonly id: TransactionId | null;
  readonly held: readonly ShardId[];
  /** A further condition, which is checked while the shards prepare. It never rejects. */
  readonly confirmed: Promise<boolean> | null;
  /** All shards have applied their parts. */
  applied(): void;
}

export class TwoPhaseCoordinator {
  readonly #writes: ShardWrites;
  readonly #steps: readonly TransactionStep[];
  readonly #deciding: ShardPart;
  /** The other parts, by ascending shards. */
  readonly #others: readonly ShardPart[];
  readonly #deadlineMs: number;
  readonly #sink: ReplySink;
  #id: TransactionId | null = null;
  /** Shards that may hold keys for this transaction. */
  readonly #prepared = new Set<ShardId>();
  /** What shards that are prepared will answer, where they know it. */
  readonly #predicted = new Map<ShardId, readonly Reply[]>();
  /** The number of rounds in which a shard has refused to prepare without waiting. */
  #refusals = 0;
  readonly #predicts: boolean;
  readonly #options: Partial<PartOptions>;
  readonly #tried: TriedTransaction | null;
  /** By which the parts were made. After a split, a step on all shards would miss the new ones. */
  readonly #layoutVersion: number;

  /** `parts`: two at least, by ascending shards. If keys are held already: the deciding part, and then any others. */
  constructor(
    writes: ShardWrites,
    steps: readonly TransactionStep[],
    parts: readonly ShardPart[],
    deadlineMs: number,
    sink: ReplySink,
    tried: TriedTransaction | null = null,
    options: Partial<PartOptions> = {},
  ) {
    const [deciding, ...others] = parts;
    if (deciding === undefined) throw new CremaError("CREMA_INTERNAL", "a transaction has a shard");
    this.#writes = writes;
    this.#steps = steps;
    this.#deciding = deciding;
    this.#others = others;
    this.#deadlineMs = deadlineMs;
    this.#sink = sink;
    this.#tried = tried;
    this.#options = options;
    this.#layoutVersion = writes.shardMap.version;
    for (const shard of tried?.held ?? []) this.#prepared.add(shard);
    this.#predicts =
      tried === null &&
      parts.every(({ stagedValues }) => stagedValues === undefined) &&
      steps.length <= PREDICTED_STEPS_MAX &&
      steps.every(({ command, ignoresVersion }) => command?.type !== "set" || ignoresVersion === true);
  }

  begin(): void {
    const { shard } = this.#deciding;
    const number = this.#tried?.id ?? this.#writes.reserve(shard);
    if (number !== null) {
      this.#id = { shard, ...number };
      if (this.#others.length === 0) this.#commit();
      else if (this.#tried === null) this.#prepareBelow(this.#others.length);
      else this.#prepareAtOnce(this.#others);
      return;
    }
    this.#send(shard, OPEN_SESSION, {
      reply: () => this.begin(),
      fail: (error) => this.#sink.fail(unchanged(error)),
    });
  }

  /** Prepares the first `count` of the other parts. All behind them hold their keys. */
  #prepareBelow(count: number): void {
    if (count === 0) this.#commit();
    else if (count === 1 || this.#refusals >= REFUSALS_MAX) this.#awaitPart(count - 1, []);
    else this.#prepareAtOnce(this.#others.slice(0, count));
  }

  #prepareAtOnce(parts: readonly ShardPart[]): void {
    const votes: Vote[] = [];
    let left = parts.length;
    for (const [at, part] of parts.entries())
      this.#prepare(part, false, (vote) => {
        votes[at] = vote;
        if (--left === 0) this.#count(votes);
      });
  }

  /** `votes` are those of the lowest parts, in their order. */
  #count(votes: readonly Vote[]): void {
    const failure = votes.find((vote) => typeof vote !== "number");
    const refusedAt = votes.lastIndexOf(VOTE.claimed);
    if (refusedAt >= 0) this.#refusals++;
    if (failure !== undefined) this.#giveUp(failure);
    else if (votes.includes(VOTE.no)) this.#refuse();
    else if (refusedAt < 0) this.#commitIfConfirmed();
    else if (this.#tried !== null) this.#refuse();
    else
      this.#awaitPart(
        refusedAt,
        this.#others.filter((_, at) => at < refusedAt && votes[at] === VOTE.yes),
      );
  }

  #commitIfConfirmed(): void {
    const confirmed = this.#tried?.confirmed ?? null;
    if (confirmed === null) this.#commit();
    else void confirmed.then((holds) => (holds ? this.#commit() : this.#refuse()));
  }

  /**
   * Waits for the keys of the part at `at`, and meanwhile releases those of the lower parts `tooEarly`. These are prepared again only after
   * their release is confirmed, because a late one would free keys that are held anew.
   */
  #awaitPart(at: number, tooEarly: readonly ShardPart[]): void {
    let left = tooEarly.length + 1;
    let outcome: Vote = VOTE.yes;
    const ended = (vote: Vote): void => {
      if (outcome === VOTE.yes) outcome = vote;
      if (--left > 0) return;
      if (outcome === VOTE.yes) this.#prepareBelow(at);
      else if (outcome === VOTE.no) this.#refuse();
      else this.#giveUp(typeof outcome === "number" ? inUse() : outcome);
    };
    for (const { shard } of tooEarly) {
      const reply = (): void => {
        this.#prepared.delete(shard);
        ended(VOTE.yes);
      };
      this.#send(shard, { type: "end", id: this.#name, commits: false }, { reply, fail: ended });
    }
    this.#prepare(this.#others[at] as ShardPart, true, ended);
  }

  #fieldsOf({
    steps,
    conditions,
    staged,
    stagedValues,
  }: ShardPart): Pick<PrepareOp, "steps" | "conditions" | "options"> {
    const sent = staged === undefined ? steps : steps.filter(({ command }) => command?.type === "hold");
    return {
      steps: sent,
      conditions,
      ...optionsField(this.#options, staged ?? stagedValues ?? null),
    };
  }

  #prepare(part: ShardPart, waits: boolean, voted: (vote: Vote) => void): void {
    const { shard, conditions } = part;
    if (this.#isOutdated) {
      voted(misplacedError(shard));
      return;
    }
    this.#prepared.add(shard);
    this.#send(
      shard,
      { type: "prepare", id: this.#name, waits, predicts: this.#predicts, ...this.#fieldsOf(part) },
      {
        reply: (reply) => {
          const predicted = Array.isArray(reply) ? (reply as readonly Reply[]) : null;
          const vote = predicted === null ? reply : VOTE.yes;
          // It may be asked again, and have changed meanwhile.
          if (predicted === null) this.#predicted.delete(shard);
          else this.#predicted.set(shard, predicted);
          if (vote !== VOTE.yes) this.#prepared.delete(shard);
          // A part without conditions votes "no" only if its staged data is incomplete.
          const wasEnded = vote instanceof ErrorReply || (vote === VOTE.no && conditions.length === 0);
          voted(wasEnded && !isLimitReply(vote) ? inUse() : (vote as Vote));
        },
        fail: voted,
      },
    );
  }

  #commit(): void {
    const { shard } = this.#deciding;
    if (this.#isOutdated) {
      this.#giveUp(misplacedError(shard));
      return;
    }
    const participants = this.#others.map((part) => part.shard);
    this.#send(
      shard,
      { type: "commit", participants, ...this.#fieldsOf(this.#deciding) },
      {
        reply: (reply) => {
          // It exceeds a limit, a leader has aborted it, or its session is forgotten.
          if (reply instanceof ErrorReply) this.#fail(isLimitReply(reply) ? reply : inUse());
          else if (reply === null) this.#answerNothing();
          else if (this.#tried !== null || this.#predicted.size === this.#others.length)
            this.#promise(reply as readonly Reply[]);
          else this.#end(reply as readonly Reply[]);
        },
        fail: (error) => {
          if (error.ambiguous) this.#findOut(error);
          else this.#fail(error);
        },
        // If the decision takes that long, the leaders of the participants ask for it and release their keys.
        ...overdueOf(this.#sink),
      },
      this.#name,
    );
  }

  /** It has committed, and what the others will answer is known. Whoever asks for their keys from now on comes behind their parts. */
  #promise(own: readonly Reply[]): void {
    this.#predicted.set(this.#deciding.shard, own);
    this.#writes.carryOut(this.#name, this.#others, this.#tried?.applied);
    this.#sink.reply(inOrderOf(this.#steps, this.#predicted));
  }

  /** It has committed: the others do their parts, and their replies make the answer whole. */
  #end(own: readonly Reply[]): void {
    const fail = (): void => this.#sink.fail(repliesLost());
    const reply = (all: Reply): void => {
      const ends = all as readonly (readonly Reply[])[];
      if (ends.every(Array.isArray)) {
        const replies = new Map(this.#others.map(({ shard }, at) => [shard, ends[at] as readonly Reply[]]));
        this.#writes.done(this.#name);
        this.#sink.reply(inOrderOf(this.#steps, replies.set(this.#deciding.shard, own)));
      } else fail();
    };
    const ended = new GatheredReplies(this.#others, { reply, fail });
    for (const [at, { shard }] of this.#others.entries())
      this.#send(shard, { type: "end", id: this.#name, commits: true }, new PartSink(ended, at));
  }

  /** The caller is told that nobody knows. The keys are freed as soon as somebody does. */
  #findOut(error: CremaError): void {
    this.#sink.fail(error);
    const { shard, session, sequence } = this.#name;
    this.#writes.send(shard, { type: "decide", session, sequence }, this.#freeingDeadlineMs, {
      // If it has committed, the leader of the deciding shard sees to the others.
      reply: (reply) => {
        if (reply === 0) this.#free();
      },
      fail: () => {},
    });
  }

  /** A condition does not hold. */
  #refuse(): void {
    this.#writes.giveBack(this.#deciding.shard, this.#name);
    this.#answerNothing();
  }

  #answerNothing(): void {
    this.#free();
    this.#sink.reply(null);
  }

  /** Nothing was sent to the deciding shard: it can never commit. */
  #giveUp(error: CremaError | ErrorReply): void {
    this.#writes.giveBack(this.#deciding.shard, this.#name);
    this.#fail(error);
  }

  #fail(error: CremaError | ErrorReply): void {
    this.#free();
    if (error instanceof ErrorReply) this.#sink.reply(error);
    else this.#sink.fail(unchanged(error));
  }

  /** It does not commit: whoever holds keys lets them go. */
  #free(): void {
    releaseLocks(this.#writes, this.#name, this.#prepared);
    this.#prepared.clear();
  }

  get #isOutdated(): boolean {
    return this.#writes.shardMap.version !== this.#layoutVersion;
  }

  get #freeingDeadlineMs(): number {
    return this.#writes.nowMs + FREEING_MS;
  }

  get #name(): TransactionId {
    if (this.#id === null) throw new CremaError("CREMA_INTERNAL", "a transaction has a name when it begins");
    return this.#id;
  }

  #send(shard: ShardId, command: LogOp, sink: ReplySink, number?: CommandNumber): void {
    this.#writes.send(shard, command, this.#deadlineMs, sink, number);
  }
}

/** Ends a transaction that does not commit. */
export function releaseLocks(writes: ShardWrites, id: TransactionId, shards: Iterable<ShardId>): void {
  for (const shard of shards)
    writes.send(shard, { type: "end", id, commits: false }, writes.nowMs + FREEING_MS, NO_SINK);
}

/** Whatever became of a part that was to be prepared: nothing has committed, so nothing has changed. */
export function unchanged(error: CremaError): CremaError {
  if (!error.ambiguous) return error;
  return new CremaError(error.code, "the transaction timed out before it was decided; nothing was changed", {
    retryable: true,
  });
}

export function inUse(): CremaError {
  return new CremaError(
    "CREMA_BUSY",
    "the transaction timed out waiting for key locks; nothing was changed",
    {
      retryable: true,
    },
  );
}

function repliesLost(): CremaError {
  return new CremaError("CREMA_TIMEOUT", "the transaction was committed, but some of its replies were lost", {
    ambiguous: true,
  });
}
