/**
 * Transactions that are done everywhere, until their deciding shards have been told that they need not remember them. Nobody waits for that, so
 * many share a command. What is lost on the way is found by {@link OrphanedTransactions}.
 */

import type { ShardId } from "../../../foundation/base/ids.ts";
import type { Clock, Timer } from "../../../foundation/ports/clock.ts";
import { NO_SINK } from "../../../storage/shard/shard-api.ts";
import type { TransactionId } from "../../../storage/shard/transactions/transaction-id.ts";
import type { ForgetOp } from "../../../storage/shard/transactions/two-phase-ops.ts";
import type { ShardWrites } from "./shard-writes.ts";

/** Below the time after which a transaction counts as left. */
const GATHERING_MS = 1_000;
const PATIENCE_MS = 5_000;

/** Of one session of this node. */
interface Done {
  readonly shard: ShardId;
  readonly session: number;
  readonly sequences: number[];
}

export class CompletedTransactions {
  readonly #writes: Pick<ShardWrites, "send" | "nowMs">;
  readonly #clock: Clock;
  #done = new Map<ShardId, Done>();
  #timer: Timer | null = null;

  constructor(writes: Pick<ShardWrites, "send" | "nowMs">, clock: Clock) {
    this.#writes = writes;
    this.#clock = clock;
  }

  add({ shard, session, sequence }: TransactionId): void {
    const done = this.#done.get(shard);
    if (done?.session === session) {
      done.sequences.push(sequence);
    } else {
      if (done !== undefined) this.#tell(done);
      this.#done.set(shard, { shard, session, sequences: [sequence] });
    }
    this.#timer ??= this.#clock.setTimer(GATHERING_MS, () => this.#tellAll());
  }

  /** Returns the operation that tells `shard` now what is done, which may be nothing. */
  take(shard: ShardId): ForgetOp {
    const { session = 0, sequences = [] } = this.#done.get(shard) ?? {};
    this.#done.delete(shard);
    return { type: "forget", session, sequences };
  }

  close(): void {
    this.#timer?.cancel();
  }

  #tellAll(): void {
    this.#timer = null;
    const all = this.#done;
    this.#done = new Map();
    for (const done of all.values()) this.#tell(done);
  }

  #tell({ shard, session, sequences }: Done): void {
    this.#writes.send(
      shard,
      { type: "forget", session, sequences },
      this.#writes.nowMs + PATIENCE_MS,
      NO_SINK,
    );
  }
}
