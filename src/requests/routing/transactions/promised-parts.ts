/**
 * Parts of transactions whose callers have been answered, until their shards have done them. No replica shows yet what callers were told, so whoever
 * wants to read such a key from one has to ask the leader, where he waits for the part.
 */

import { ANY_SHARD, type ShardId } from "../../../foundation/base/ids.ts";
import type { Clock } from "../../../foundation/ports/clock.ts";
import type { ShardCommands } from "../../../storage/shard/execution/command-table.ts";
import type { Query } from "../../../storage/shard/query.ts";
import { querySpec } from "../../../storage/shard/query-table.ts";
import { ErrorReply } from "../../../storage/shard/reply.ts";
import { keysOfSteps } from "../../../storage/shard/transactions/step.ts";
import type { TransactionId } from "../../../storage/shard/transactions/transaction-id.ts";
import type { ShardPart } from "./shard-parts.ts";
import type { ShardWrites } from "./shard-writes.ts";

const PATIENCE_MS = 5_000;
const AGAIN_MS = 250;

export class PromisedParts {
  readonly #writes: Pick<ShardWrites, "send" | "nowMs" | "done">;
  readonly #clock: Pick<Clock, "setTimer">;
  readonly #commands: ShardCommands;
  /** By key, how many parts concern it. A part that may concern any key is counted under its shard and `ANY_SHARD`. */
  readonly #keys = new Map<string | ShardId, number>();
  #closed = false;

  constructor(
    writes: Pick<ShardWrites, "send" | "nowMs" | "done">,
    clock: Pick<Clock, "setTimer">,
    commands: ShardCommands,
  ) {
    this.#commands = commands;
    this.#writes = writes;
    this.#clock = clock;
  }

  /** Whether a replica may lack what callers of this node were told of the keys in `query`, which is null if it is not decoded. */
  concerns(shard: ShardId, query: Query | null): boolean {
    if (this.#keys.size === 0) return false;
    if (query === null || this.#keys.has(shard)) return true;
    if (query.type === "get") return this.#keys.has(query.key);
    if (querySpec(query).readsNoKey === true) return false;
    const keys = keysOfSteps([{ command: null, query }], this.#commands);
    return keys === null || keys.some((key) => this.#keys.has(key));
  }

  /** `transaction` has committed: its other shards do their `parts`, however long it takes to reach them. */
  carryOut(transaction: TransactionId, parts: readonly ShardPart[], applied?: () => void): void {
    let left = parts.length;
    const done = (): void => {
      this.#writes.done(transaction);
      applied?.();
    };
    if (left === 0) done();
    for (const { shard, steps } of parts) {
      const keys = keysOfSteps(steps, this.#commands) ?? [shard, ANY_SHARD];
      this.#count(keys, 1);
      this.#end(shard, transaction, () => {
        this.#count(keys, -1);
        if (--left === 0) done();
      });
    }
  }

  close(): void {
    this.#closed = true;
  }

  #end(shard: ShardId, id: TransactionId, ended: () => void): void {
    const again = (): void => {
      if (!this.#closed) this.#clock.setTimer(AGAIN_MS, () => this.#end(shard, id, ended));
    };
    this.#writes.send(shard, { type: "end", id, commits: true }, this.#writes.nowMs + PATIENCE_MS, {
      // null: somebody else has ended it.
      reply: (reply) => (reply instanceof ErrorReply ? again() : ended()),
      fail: again,
    });
  }

  #count(keys: readonly (string | ShardId)[], by: 1 | -1): void {
    for (const key of keys) {
      const count = (this.#keys.get(key) ?? 0) + by;
      if (count === 0) this.#keys.delete(key);
      else this.#keys.set(key, count);
    }
  }
}
