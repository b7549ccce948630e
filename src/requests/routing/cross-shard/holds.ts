/** Locks the keys of a cross-shard attempt before it runs, so that conflicts with other writers cannot starve it. */
import { CremaError } from "../../../foundation/base/errors.ts";
import type { ShardId } from "../../../foundation/base/ids.ts";
import type { LogOp } from "../../../storage/shard/log-op.ts";
import type { HoldOp } from "../../../storage/shard/ops/hold.ts";
import type { Reply } from "../../../storage/shard/reply.ts";
import { optionsField } from "../../../storage/shard/transactions/part-options.ts";
import type { TransactionId } from "../../../storage/shard/transactions/transaction-id.ts";
import { VOTE } from "../../../storage/shard/transactions/two-phase-ops.ts";
import { promisedReply } from "../../contracts/promised-reply.ts";
import { misplacedError } from "../pending-request.ts";
import type { ShardPart } from "../transactions/shard-parts.ts";
import type { ShardWrites } from "../transactions/shard-writes.ts";
import { inUse, OPEN_SESSION, releaseLocks, unchanged } from "../transactions/two-phase-coordinator.ts";

/** After this many refusals the shards are locked one by one, which wastes no log entries. */
const PARALLEL_ROUNDS_MAX = 3;
/** A vote does not report whether it waited. It is assumed to have waited if it took this many times as long as non-waiting votes. */
const QUEUED_FACTOR = 2.5;

/** The keys to lock, by shard. There is at least one shard. An empty list locks the whole shard. */
export type WantedLocks = ReadonlyMap<ShardId, readonly string[]>;

export class Holds {
  /** The transaction that owns the locks. The lowest shard decides its outcome. */
  readonly id: TransactionId;
  /** A lock was refused, or took so long that it was probably in use. */
  hasCompeted = false;
  readonly #writes: ShardWrites;
  readonly #wanted: WantedLocks;
  #extraMs = 0;

  private constructor(writes: ShardWrites, id: TransactionId, wanted: WantedLocks) {
    this.#writes = writes;
    this.id = id;
    this.#wanted = wanted;
  }

  /**
   * Locks all shards in parallel. If one is in use, it releases the lower ones, waits for that one, and continues. So it never waits
   * while it holds a lower shard, as in two-phase commit. With `queues`, it first waits for the highest shard, where competitors queue.
   * Rejects with CREMA_MISPLACED after a split, because a lock request could wait for a split that waits for these locks.
   */
  static async acquire(
    writes: ShardWrites,
    wanted: WantedLocks,
    deadlineMs: number,
    extraMs: number,
    queues: boolean,
  ): Promise<Holds> {
    let remaining = [...wanted.keys()].sort((one, other) => other - one);
    const deciding = remaining.at(-1) as ShardId;
    const { version } = writes.shardMap;
    const send = (shard: ShardId, command: LogOp): Promise<Reply> =>
      promisedReply((sink) => writes.send(shard, command, deadlineMs, sink));
    let holds: Holds | null = null;
    try {
      let number = writes.reserve(deciding);
      for (; number === null; number = writes.reserve(deciding)) await send(deciding, OPEN_SESSION);
      const id = { shard: deciding, ...number };
      const created = new Holds(writes, id, wanted);
      created.#extraMs = extraMs;
      holds = created;
      const lock = async (shard: ShardId, waits: boolean): Promise<boolean> => {
        if (writes.shardMap.version !== version) throw misplacedError(shard);
        const vote = await send(shard, created.#prepareOn(shard, waits));
        if (waits && vote !== VOTE.yes) throw inUse();
        return vote === VOTE.yes;
      };
      for (let round = 0; remaining.length > 0; round++) {
        const startMs = writes.nowMs;
        if (round > 0 || queues || remaining.length === 1) await lock(remaining.shift() as ShardId, true);
        if (round >= PARALLEL_ROUNDS_MAX || remaining.length === 0) continue;
        const askedMs = writes.nowMs;
        // A refusal often comes from a committed transaction whose release is in flight.
        const asked = remaining.map(async (shard) => (await lock(shard, false)) || lock(shard, false));
        // A release does not wait for a split, and would overtake a request that does.
        await Promise.allSettled(asked);
        const votes = await Promise.all(asked);
        const refusedAt = votes.indexOf(false);
        created.hasCompeted ||=
          refusedAt >= 0 || askedMs - startMs > QUEUED_FACTOR * (writes.nowMs - askedMs);
        if (refusedAt < 0) break;
        remaining = remaining.slice(refusedAt);
        const tooEarly = remaining.filter((_, at) => votes[refusedAt + at]);
        await Promise.all(tooEarly.map((shard) => send(shard, { type: "end", id, commits: false })));
      }
      return created;
    } catch (error) {
      holds?.release();
      throw error instanceof CremaError ? unchanged(error) : error;
    }
  }

  get shards(): ShardId[] {
    return [...this.#wanted.keys()];
  }

  /** @see PartOptions.extraMs */
  get extraMs(): number {
    return this.#extraMs;
  }

  /** Keeps the locks for `extraMs` from now. If one has timed out already, the transaction was aborted, and its commit fails in any case. */
  async extend(extraMs: number, deadlineMs: number): Promise<void> {
    this.#extraMs = extraMs;
    const votes = await Promise.allSettled(
      this.shards.map((shard) =>
        promisedReply((sink) => this.#writes.send(shard, this.#prepareOn(shard, false), deadlineMs, sink)),
      ),
    );
    for (const vote of votes) {
      if (vote.status === "rejected")
        throw vote.reason instanceof CremaError ? unchanged(vote.reason) : vote.reason;
      if (vote.value !== VOTE.yes) throw inUse();
    }
  }

  /** Returns `planned` plus the steps that take over the locks, with the deciding shard first. */
  takeOver(planned: readonly ShardPart[]): ShardPart[] {
    const parts = new Map(planned.map((part) => [part.shard, part]));
    for (const shard of this.#wanted.keys()) {
      const { steps = [], conditions = [] } = parts.get(shard) ?? {};
      parts.set(shard, {
        shard,
        steps: [{ command: this.#holdOn(shard), query: null }, ...steps],
        conditions,
      });
    }
    const deciding = parts.get(this.id.shard) as ShardPart;
    return [deciding, ...[...parts.values()].filter((part) => part !== deciding)];
  }

  /** Ends the transaction without a commit. */
  release(): void {
    this.#writes.giveBack(this.id.shard, this.id);
    releaseLocks(this.#writes, this.id, this.#wanted.keys());
  }

  #prepareOn(shard: ShardId, waits: boolean): LogOp {
    const steps = [{ command: this.#holdOn(shard), query: null }];
    return {
      type: "prepare",
      id: this.id,
      waits,
      predicts: false,
      steps,
      conditions: [],
      ...optionsField({ extraMs: this.#extraMs }),
    };
  }

  #holdOn(shard: ShardId): HoldOp {
    return { type: "hold", keys: this.#wanted.get(shard) ?? [], isDeciding: shard === this.id.shard };
  }
}
