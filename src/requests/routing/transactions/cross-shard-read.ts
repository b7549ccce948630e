/**
 * Reads keys of several shards as one snapshot. It is an ordinary read of each shard, which locks and writes nothing, as long as none of
 * the keys changes meanwhile: all replies then show the moment at which the round began. Otherwise a member reads them in a batch. A client
 * has no batches, so it asks all shards again, and in the end uses a transaction.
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

export class CrossShardRead {
  readonly #shardApi: CrossShardReadDeps;
  readonly #known: Positions;
  readonly #questions: readonly KeysQuestion[];
  readonly #deadlineMs: number;
  readonly #rereadUntilMs: number;
  readonly #sink: ReplySink;
  #rounds = 0;
  /** Of the current round. */
  #answers: Reply[] = [];
  #sinks: PartSink[] = [];
  /** The number of questions that have been sent, and of those that are unanswered. */
  #asked = 0;
  #left = 0;
  #bytes = 0;
  #isWhole = true;
  #failure: CremaError | null = null;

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
    const questions = this.#questions;
    this.#rounds++;
    this.#answers = new Array<Reply>(questions.length).fill(null);
    this.#asked = 0;
    this.#bytes = 0;
    this.#isWhole = true;
    // All sinks come first, because an answer at once raises what is known.
    this.#sinks = questions.map(({ shard }, at) => new PartSink(this, at, this.#known.positionOf(shard)));
    this.#askMore(mayOvertake);
  }

  #askMore(mayOvertake: boolean): void {
    const questions = this.#questions;
    const sinks = this.#sinks;
    const leftMs = this.#leftMs;
    const first = this.#asked;
    let end = first;
    for (let keys = 0; end < questions.length && keys < ASKED_KEYS_MAX; end++)
      keys += (questions[end] as KeysQuestion).query.keys.length;
    this.#asked = end;
    this.#left = end - first;
    for (let at = first; at < end; at++) {
      const { shard, query } = questions[at] as KeysQuestion;
      const marked = { type: MARKED[query.type], keys: query.keys };
      if (mayOvertake) readUnordered(this.#shardApi, shard, marked, "lease", leftMs, sinks[at] as PartSink);
      else this.#shardApi.read(shard, marked, "linearizable", leftMs, sinks[at] as PartSink);
    }
  }

  /** The question at `at` has its reply. Its shard had reached `before` when this round began. */
  onPartReply(at: number, before: ShardPosition, reply: Reply): void {
    const [index, , answer, revision, lastChange] = reply as MarkedReply;
    this.#answers[at] = answer;
    if (this.#asked < this.#questions.length) this.#bytes += replyBytes(answer);
    const isCurrent =
      index === before.index ||
      (revision !== undefined && isUnchanged(before.revision, revision, lastChange as number));
    if (!isCurrent) this.#isWhole = false;
    const { shard } = this.#questions[at] as KeysQuestion;
    this.#known.noteReported(shard, { index, revision: revision ?? before.revision });
    this.#endPart();
  }

  onPartFailure(error: CremaError): void {
    this.#failure ??= error;
    this.#endPart();
  }

  #endPart(): void {
    if (--this.#left > 0) return;
    const failure = this.#failure;
    if (this.#rounds === 1 && (failure !== null || !this.#isWhole)) this.#sink.onLateRead?.();
    // A transaction follows its keys over a split.
    if (failure?.code === "CREMA_MISPLACED") this.#transact();
    else if (failure !== null) this.#sink.fail(failure);
    else if (this.#bytes > ANSWER_BYTES_MAX) this.#sink.fail(tooManyBytes());
    else if (this.#isWhole && this.#asked < this.#questions.length) this.#askMore(false);
    else if (this.#isWhole) this.#sink.reply(this.#answers);
    else if (this.#shardApi.pipelines.transact(this.#steps, this.#leftMs, this.#sinkOfSteps)) return;
    else if (this.#mayReadAgain) this.begin();
    else this.#transact();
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

class PartSink implements ReplySink {
  readonly #read: CrossShardRead;
  readonly #at: number;
  readonly #before: ShardPosition;

  constructor(read: CrossShardRead, at: number, before: ShardPosition) {
    this.#read = read;
    this.#at = at;
    this.#before = before;
  }

  reply(reply: Reply): void {
    this.#read.onPartReply(this.#at, this.#before, reply);
  }

  fail(error: CremaError): void {
    this.#read.onPartFailure(error);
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
