/**
 * NOLOOP: which changes are those of the client itself. Changes do not tell who made them, but each has a revision of its shard. So a write of such a
 * client goes to its shard in one transaction with the question for the revision before it and after it: what lies between is its own.
 */

import { replyArray, replyNumber } from "../../../execution/commands/replies/reply-forms.ts";
import { assert } from "../../../foundation/base/assert.ts";
import { ANY_SHARD, type ShardId } from "../../../foundation/base/ids.ts";
import type { RequestApi } from "../../../requests/contracts/request-api.ts";
import { CurrentRequestApi } from "../../../requests/routing/current-request-api.ts";
import { isSingle, type LogOp } from "../../../storage/shard/log-op.ts";
import { ErrorReply, type Reply } from "../../../storage/shard/reply.ts";
import type { ReplySink, TransactionCondition, TransactionStep } from "../../../storage/shard/shard-api.ts";

/** Writes whose changes have yet to come. Of an older one the client is told after all. */
const RANGES_MAX = 1_000;

/** Revisions above `from`, up to `to`. */
interface Range {
  readonly shard: ShardId;
  readonly from: number;
  readonly to: number;
}

/** A change of which it is not known yet whose it is. */
interface Doubtful {
  readonly shard: ShardId;
  readonly key: string;
  readonly revision: number;
}

/** The door of a client that does not want to hear of its own changes. */
export class OwnWrites extends CurrentRequestApi {
  #ranges: readonly Range[] = [];
  #doubtful: readonly Doubtful[] = [];
  /** By shard: writes that are not answered. */
  readonly #unanswered = new Map<ShardId, number>();
  /** Told of changes that were doubtful, and are those of others. */
  readonly #tell: (key: string) => void;

  constructor(shardApi: RequestApi, tell: (key: string) => void) {
    super(shardApi);
    this.#tell = tell;
  }

  /** Whether the client must be told now that `key` has changed. */
  isForeign(key: string, revision: number): boolean {
    const shard = this.shardOf(key);
    if (this.#isOwn(shard, revision)) return false;
    if (!this.#unanswered.has(shard)) return true;
    this.#doubtful = [...this.#doubtful, { shard, key, revision }];
    return false;
  }

  override write(shard: ShardId, command: LogOp, timeoutMs: number, sink: ReplySink): void {
    assert(isSingle(command), "clients ask for single commands");
    this.#transactWithRevisions([{ shard, command, query: null }], [], timeoutMs, {
      origin: sink.origin,
      reply: (value) => sink.reply(value instanceof ErrorReply ? value : (replyArray(value)[0] ?? null)),
      fail: (error) => sink.fail(error),
    });
  }

  override transact(
    steps: readonly TransactionStep[],
    conditions: readonly TransactionCondition[],
    timeoutMs: number,
    sink: ReplySink,
  ): void {
    // A script in MULTI may need cross-shard execution. One outside MULTI is sent there again by its request.
    if (steps.some(({ command }) => command !== null && "order" in command))
      super.transact(steps, conditions, timeoutMs, sink);
    else this.#transactWithRevisions(steps, conditions, timeoutMs, sink);
  }

  #transactWithRevisions(
    steps: readonly TransactionStep[],
    conditions: readonly TransactionCondition[],
    timeoutMs: number,
    sink: ReplySink,
  ): void {
    const shards = [...new Set(steps.map(({ shard }) => shard))];
    // Cross-shard execution learns no revisions, so the client is told of these changes.
    if (shards.includes(ANY_SHARD)) {
      super.transact(steps, conditions, timeoutMs, sink);
      return;
    }
    const questions = shards.map((shard) => ({ shard, command: null, query: { type: "stats" } }) as const);
    for (const shard of shards) this.#unanswered.set(shard, (this.#unanswered.get(shard) ?? 0) + 1);
    const { version } = this.shardMap;
    super.transact([...questions, ...steps, ...questions], conditions, timeoutMs, {
      origin: sink.origin,
      reply: (value) => {
        const answers = value === null || value instanceof ErrorReply ? null : replyArray(value);
        const after = steps.length + shards.length;
        // After a split or a merge the revisions may be those of another shard.
        const revisions = this.shardMap.version === version ? answers : null;
        for (const [at, shard] of shards.entries())
          this.#answered(shard, revisionOf(revisions?.[at]), revisionOf(revisions?.[after + at]));
        sink.reply(answers === null ? value : answers.slice(shards.length, after));
      },
      fail: (error) => {
        for (const shard of shards) this.#answered(shard, null, null);
        sink.fail(error);
      },
    });
  }

  #isOwn(shard: ShardId, revision: number): boolean {
    return this.#ranges.some(
      (range) => range.shard === shard && revision > range.from && revision <= range.to,
    );
  }

  /** `from`, `to`: the revisions before and after; null when they are not known. */
  #answered(shard: ShardId, from: number | null, to: number | null): void {
    const unanswered = (this.#unanswered.get(shard) ?? 1) - 1;
    if (unanswered === 0) this.#unanswered.delete(shard);
    else this.#unanswered.set(shard, unanswered);
    if (from !== null && to !== null && from < to)
      this.#ranges = [...this.#ranges, { shard, from, to }].slice(-RANGES_MAX);
    if (this.#doubtful.length > 0) this.#decide(shard, to ?? 0);
  }

  /** A shard takes writes in the order in which they are asked: changes up to the end of an answered one are decided. */
  #decide(shard: ShardId, to: number): void {
    const isDecided = (change: Doubtful): boolean =>
      change.shard === shard && (change.revision <= to || !this.#unanswered.has(shard));
    const decided = this.#doubtful.filter(isDecided);
    this.#doubtful = this.#doubtful.filter((change) => !isDecided(change));
    for (const { key, revision } of decided) if (!this.#isOwn(shard, revision)) this.#tell(key);
  }
}

/** The third of what a `stats` query answers. */
function revisionOf(stats: Reply | undefined): number | null {
  return stats === undefined || stats === null || stats instanceof ErrorReply
    ? null
    : replyNumber(replyArray(stats)[2]);
}
