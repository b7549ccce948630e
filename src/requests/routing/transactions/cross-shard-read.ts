/**
 * Reads keys of several shards as one snapshot. It is an ordinary read of each shard, which locks and writes nothing, as long as none of
 * the keys changes meanwhile: all replies then show the moment at which the round began. Otherwise all shards are asked again, and in the
 * end they are read by a batch, or without one by a transaction. A batch takes log entries on all of them, which only pipelines share.
 * @see src/requests/routing/read-checks.ts
 */
import { CremaError } from "../../../foundation/base/errors.ts";
import { type Reply, replyBytes } from "../../../storage/shard/reply.ts";
import {
  type KeysQuestion,
  type ReplySink,
  readUnordered,
  type TransactionStep,
} from "../../../storage/shard/shard-api.ts";
import type { RequestApi } from "../../contracts/request-api.ts";
import { GatheredReplies, PartSink } from "../gathered-replies.ts";
import type { Pipelines } from "../pipelines/pipelines.ts";
import { isUnchanged, type ReadChecks, type ShardPosition } from "../read-checks.ts";

/**
 * The number of rounds before a read uses a transaction. Its locks delay writers, and the readers behind those, whose rounds then fail too.
 * Reads of a few frequently written keys therefore get many rounds, as long as these have no more than {@link REREAD_KEYS_MAX} keys together.
 */
const ROUNDS_MIN = 3;
const ROUNDS_MAX = 64;
const REREAD_KEYS_MAX = 8_192;
/** The share of its timeout after which a read begins no further round beyond the first {@link ROUNDS_MIN}. */
const REREAD_TIME_SHARE = 0.25;
/** A round asks for further keys only when these have their values, so that other requests get their turn. */
const ASKED_KEYS_MAX = 10_000;
const ANSWER_BYTES_MAX = 256 * 1024 * 1024;
const MARKED = Object.freeze({ "get-many": "marked-get-many", exists: "marked-exists" } as const);

export interface CrossShardReadDeps extends Pick<RequestApi, "read" | "readNow" | "transact"> {
  readonly pipelines: Pick<Pipelines, "transact">;
  nowMs(): number;
}

type Positions = Pick<ReadChecks, "positionOf" | "noteReported">;

/** @see MarkedQuery */
type MarkedReply = readonly [
  index: number,
  unused: number,
  answer: Reply,
  revision?: number,
  lastChange?: number,
];

export class CrossShardRead implements ReplySink {
  readonly #shardApi: CrossShardReadDeps;
  readonly #known: Positions;
  readonly #questions: readonly KeysQuestion[];
  readonly #deadlineMs: number;
  readonly #rereadUntilMs: number;
  readonly #sink: ReplySink;
  #rounds = 0;
  /** The answers of the current round so far, their size, and the positions of the shards when it began. */
  #answers: Reply[] = [];
  #bytes = 0;
  #before: readonly ShardPosition[] = [];

  constructor(
    shardApi: CrossShardReadDeps,
    known: Positions,
    questions: readonly KeysQuestion[],
    deadlineMs: number,
    sink: ReplySink,
  ) {
    this.#shardApi = shardApi;
    this.#known = known;
    this.#questions = questions;
    this.#deadlineMs = deadlineMs;
    this.#rereadUntilMs = deadlineMs - (1 - REREAD_TIME_SHARE) * this.#leftMs;
    this.#sink = sink;
  }

  /** `mayOvertake`: this round need not wait for other requests of the node. */
  begin(mayOvertake = false): void {
    this.#rounds++;
    this.#answers = [];
    this.#bytes = 0;
    this.#before = this.#questions.map(({ shard }) => this.#known.positionOf(shard));
    this.#askMore(mayOvertake);
  }

  #askMore(mayOvertake: boolean): void {
    const questions = this.#questions;
    const leftMs = this.#leftMs;
    let end = this.#answers.length;
    for (let keys = 0; end < questions.length && keys < ASKED_KEYS_MAX; end++)
      keys += (questions[end] as KeysQuestion).query.keys.length;
    const asked = new GatheredReplies(questions.slice(this.#answers.length, end), this);
    for (const [at, { shard, query }] of asked.parts.entries()) {
      const marked = { type: MARKED[query.type], keys: query.keys };
      if (mayOvertake) readUnordered(this.#shardApi, shard, marked, "lease", leftMs, new PartSink(asked, at));
      else this.#shardApi.read(shard, marked, "linearizable", leftMs, new PartSink(asked, at));
    }
  }

  reply(replies: Reply): void {
    const answers = this.#answers;
    const hasMore = answers.length + (replies as readonly Reply[]).length < this.#questions.length;
    let isWhole = true;
    for (const [index, , answer, revision, lastChange] of replies as readonly MarkedReply[]) {
      const before = this.#before[answers.length] as ShardPosition;
      const { shard } = this.#questions[answers.length] as KeysQuestion;
      const isCurrent =
        index === before.index ||
        (revision !== undefined && isUnchanged(before.revision, revision, lastChange as number));
      if (!isCurrent) isWhole = false;
      this.#known.noteReported(shard, { index, revision: revision ?? before.revision });
      answers.push(answer);
      if (hasMore) this.#bytes += replyBytes(answer);
    }
    if (!isWhole) this.#sink.onLateRead?.();
    if (this.#bytes > ANSWER_BYTES_MAX) this.#sink.fail(tooManyBytes());
    else if (isWhole && hasMore) this.#askMore(false);
    else if (isWhole) this.#sink.reply(answers);
    else if (this.#joinBatch()) return;
    else if (this.#mayReadAgain) this.begin();
    else this.#transact();
  }

  #joinBatch(): boolean {
    const { batching } = this.#sink;
    const isDue = batching === "at-once" || (batching !== "never" && !this.#mayReadAgain);
    return isDue && this.#shardApi.pipelines.transact(this.#steps, this.#leftMs, this.#sinkOfSteps);
  }

  fail(error: CremaError): void {
    this.#sink.onLateRead?.();
    // A transaction follows its keys over a split.
    if (error.code === "CREMA_MISPLACED") this.#transact();
    else this.#sink.fail(error);
  }

  get #mayReadAgain(): boolean {
    if (this.#rounds < ROUNDS_MIN) return true;
    const keys = this.#questions.reduce((sum, { query }) => sum + query.keys.length, 0);
    return (
      this.#rounds < Math.min(ROUNDS_MAX, REREAD_KEYS_MAX / keys) &&
      this.#shardApi.nowMs() < this.#rereadUntilMs
    );
  }

  #transact(): void {
    this.#shardApi.transact(this.#steps, [], this.#leftMs, this.#sinkOfSteps);
  }

  get #steps(): readonly TransactionStep[] {
    return this.#questions.map(({ shard, query }) => ({ shard, command: null, query }));
  }

  get #sinkOfSteps(): ReplySink {
    return {
      reply: (replies) => this.#sink.reply(replies),
      fail: (error) => this.#sink.fail(error.ambiguous ? unanswered(error) : error),
    };
  }

  get #leftMs(): number {
    return Math.max(1, this.#deadlineMs - this.#shardApi.nowMs());
  }
}

function tooManyBytes(): CremaError {
  const message = `the values have more than ${ANSWER_BYTES_MAX} bytes, ask for fewer keys at a time`;
  return new CremaError("CREMA_VALUE_TOO_LARGE", message);
}

/** Whatever became of the transaction, it has changed nothing. */
function unanswered(cause: CremaError): CremaError {
  return new CremaError(cause.code, "the keys were modified or locked during every attempt", {
    retryable: true,
    cause,
  });
}
