/**
 * Reads from several shards that never show half of a transaction. It is an ordinary read of each, as long as no transaction over several
 * shards interferes: nobody is locked, and nothing is written.
 *
 * Each shard says since which entry no such transaction has changed it. Was that entry applied before this read began, then every transaction
 * whose effects are in the answers had been decided before, and from its decision on a shard answers with its effects or lets who asks wait:
 * so the others show them, too. Else all are asked once more, and in the end they are read by a transaction.
 */
import { CremaError } from "../../../foundation/base/errors.ts";
import type { ShardId } from "../../../foundation/base/ids.ts";
import type { Reply } from "../../../storage/shard/reply.ts";
import type { KeysQuestion, ReplySink } from "../../../storage/shard/shard-api.ts";
import type { RequestApi } from "../../contracts/request-api.ts";

/** Each is cheaper than to hold all keys. */
const ROUNDS = 4;
const MARKED = Object.freeze({ "get-many": "marked-get-many", exists: "marked-exists" } as const);

export interface CrossShardReadDeps extends Pick<RequestApi, "read" | "readLeased" | "transact"> {
  nowMs(): number;
}

/** By shard, an entry that it had applied when it was last asked. */
export type KnownEntries = Map<ShardId, number>;

export class CrossShardRead {
  readonly #shardApi: CrossShardReadDeps;
  readonly #known: KnownEntries;
  readonly #questions: readonly KeysQuestion[];
  readonly #deadlineMs: number;
  readonly #sink: ReplySink;
  #rounds = 0;
  /** Of the current round. */
  #answers: Reply[] = [];
  #left = 0;
  #isWhole = true;
  #failure: CremaError | null = null;
  /** Of the first round, which alone has its place among the requests of the caller; null if it has failed. */
  #firstAnswers: Reply = null;

  constructor(
    shardApi: CrossShardReadDeps,
    known: KnownEntries,
    questions: readonly KeysQuestion[],
    deadlineMs: number,
    sink: ReplySink,
  ) {
    this.#shardApi = shardApi;
    this.#known = known;
    this.#questions = questions;
    this.#deadlineMs = deadlineMs;
    this.#sink = sink;
  }

  /** `mayOvertake`: this round need not wait for other requests of the node. */
  begin(mayOvertake = false): void {
    const questions = this.#questions;
    const leftMs = this.#leftMs;
    this.#rounds++;
    this.#answers = new Array<Reply>(questions.length).fill(null);
    this.#left = questions.length;
    this.#isWhole = true;
    // All sinks come first, because an answer at once raises what is known.
    const sinks = questions.map(({ shard }, at) => new PartSink(this, at, this.#known.get(shard) ?? 0));
    for (let at = 0; at < questions.length; at++) {
      const { shard, query } = questions[at] as KeysQuestion;
      const marked = { type: MARKED[query.type], keys: query.keys };
      const reply = mayOvertake ? this.#shardApi.readLeased?.(shard, marked, false) : undefined;
      if (reply !== undefined) sinks[at]?.reply(reply);
      else this.#shardApi.read(shard, marked, "linearizable", leftMs, sinks[at] as PartSink);
    }
  }

  /** The question at `at` has its reply. Its shard had applied the entry at `before` when this round began. */
  onPartReply(at: number, before: number, reply: Reply): void {
    const [applied, changed, answer] = reply as readonly [number, number, Reply];
    this.#answers[at] = answer;
    // After a recovery by force a shard may number its entries from an earlier one on.
    if (changed > before || applied < before) this.#isWhole = false;
    this.#known.set((this.#questions[at] as KeysQuestion).shard, applied);
    this.#endPart();
  }

  onPartFailure(error: CremaError): void {
    this.#failure ??= error;
    this.#endPart();
  }

  #endPart(): void {
    if (--this.#left > 0) return;
    const failure = this.#failure;
    if (this.#rounds === 1 && failure === null) this.#firstAnswers = this.#answers;
    // A transaction follows its keys over a split.
    if (failure?.code === "CREMA_MISPLACED") this.#transact();
    else if (failure !== null) this.#sink.fail(failure);
    else if (this.#isWhole) this.#reply(this.#answers);
    else if (this.#rounds < ROUNDS) this.begin();
    else this.#transact();
  }

  #transact(): void {
    const steps = this.#questions.map(({ shard, query }) => ({ shard, command: null, query }));
    this.#shardApi.transact(steps, [], this.#leftMs, {
      reply: (replies) => this.#reply(replies),
      fail: (error) => this.#sink.fail(error.ambiguous ? unanswered(error) : error),
    });
  }

  #reply(answers: Reply): void {
    if (!areEqual(answers, this.#firstAnswers)) this.#sink.onLateRead?.();
    this.#sink.reply(answers);
  }

  get #leftMs(): number {
    return Math.max(1, this.#deadlineMs - this.#shardApi.nowMs());
  }
}

class PartSink implements ReplySink {
  readonly #read: CrossShardRead;
  readonly #at: number;
  readonly #before: number;

  constructor(read: CrossShardRead, at: number, before: number) {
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

function areEqual(one: Reply, other: Reply): boolean {
  if (one === other) return true;
  return Array.isArray(one) && Array.isArray(other) && one.every((each, at) => areEqual(each, other[at]));
}

/** Whatever became of the transaction, it has changed nothing. */
function unanswered(cause: CremaError): CremaError {
  return new CremaError(cause.code, "the keys were modified or locked during every attempt", {
    retryable: true,
    cause,
  });
}
