/**
 * What transactions need of the lanes of this node: commands that go on although their caller has been answered, and one whose number is known
 * before it is sent.
 */

import type { ShardId } from "../../../foundation/base/ids.ts";
import type { ShardMap } from "../../../foundation/sharding/shard-map.ts";
import type { LogOp } from "../../../storage/shard/log-op.ts";
import type { ReplySink } from "../../../storage/shard/shard-api.ts";
import type { TransactionId } from "../../../storage/shard/transactions/transaction-id.ts";
import type { PagedString } from "../../../storage/store/collections/paged-string.ts";
import type { CommandNumber } from "../pending-request.ts";
import type { ShardPart } from "./shard-parts.ts";

export interface ShardWrites {
  /** Returns what the replica in this process, if there is one, has staged of a long string. */
  stagedHere(shard: ShardId, id: number, slot: number): PagedString | undefined;
  readonly nowMs: number;
  readonly shardMap: ShardMap;
  shardOf(key: string): ShardId;
  /** Resolves after `delayMs`. */
  pause(delayMs: number): Promise<void>;
  /** As {@link send}, but it keeps its place among the requests of callers over a split, and follows its keys. */
  sendInOrder(shard: ShardId, command: LogOp, deadlineMs: number, sink: ReplySink): void;
  /** `deadlineMs` is on the clock of {@link nowMs}. `number`: what {@link reserve} gave; it is sent under no other. */
  send(shard: ShardId, command: LogOp, deadlineMs: number, sink: ReplySink, number?: CommandNumber): void;
  /** null: no session is open. Any command opens one. Each is to be sent, or to be given back. */
  reserve(shard: ShardId): CommandNumber | null;
  /** Nothing was ever sent under `number`, and nothing will be. */
  giveBack(shard: ShardId, number: CommandNumber): void;
  /** All shards have done their parts of `transaction`. */
  done(transaction: TransactionId): void;
  /** The caller of `transaction` is about to be answered, and its other shards have yet to do their `parts`. */
  carryOut(transaction: TransactionId, parts: readonly ShardPart[], applied?: () => void): void;
}
