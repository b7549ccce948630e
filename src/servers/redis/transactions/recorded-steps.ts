/**
 * The door that the commands of a transaction find: it asks nobody, but notes what they want of which shard. All of it is asked at one moment, and
 * then each gets its answer.
 */

import { assert } from "../../../foundation/base/assert.ts";
import { CremaError } from "../../../foundation/base/errors.ts";
import type { ShardId } from "../../../foundation/base/ids.ts";
import type { ShardMap } from "../../../foundation/sharding/shard-map.ts";
import { isSingle, type LogOp } from "../../../storage/shard/log-op.ts";
import type { Query } from "../../../storage/shard/query.ts";
import type { Reply } from "../../../storage/shard/reply.ts";
import type { Consistency, ReplySink, ShardApi, TransactionStep } from "../../../storage/shard/shard-api.ts";

export class RecordedSteps implements ShardApi {
  readonly steps: TransactionStep[] = [];
  readonly transact = null;
  readonly readAcrossShards = null;
  readonly wait = null;
  readonly #shardApi: ShardApi;
  readonly #sinks: ReplySink[] = [];
  #isAnswered = false;

  /** `door`: knows the cluster. */
  constructor(shardApi: ShardApi) {
    this.#shardApi = shardApi;
  }

  get shardMap(): ShardMap {
    return this.#shardApi.shardMap;
  }

  shardOf(key: string): ShardId {
    return this.#shardApi.shardOf(key);
  }

  wallMs(): number {
    return this.#shardApi.wallMs();
  }

  randomU32(): number {
    return this.#shardApi.randomU32();
  }

  write(shard: ShardId, command: LogOp, _timeoutMs: number, sink: ReplySink): void {
    assert(isSingle(command), "no command is a transaction itself");
    this.#note({ shard, command, query: null, ignoresVersion: true }, sink);
  }

  read(shard: ShardId, query: Query, _consistency: Consistency, _timeoutMs: number, sink: ReplySink): void {
    this.#note({ shard, command: null, query }, sink);
  }

  /** Adds the sink of a step that has already been sent. */
  expect(sink: ReplySink): void {
    this.#sinks.push(sink);
  }

  /** Gives each step its own of `replies`. */
  answer(replies: readonly Reply[]): void {
    this.#isAnswered = true;
    for (const [at, sink] of this.#sinks.entries()) sink.reply(replies[at] ?? null);
  }

  #note(step: TransactionStep, sink: ReplySink): void {
    if (this.#isAnswered) {
      sink.fail(
        new CremaError(
          "CREMA_INTERNAL",
          "a transaction command sent a request after the transaction was decided",
        ),
      );
      return;
    }
    this.steps.push(step);
    this.#sinks.push(sink);
  }
}
