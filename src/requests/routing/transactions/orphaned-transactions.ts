/**
 * Finishes what others have left: the node that ran a transaction may die at any moment, and its keys must not stay held. The leader of a
 * shard that is prepared asks the deciding one, which decides "no" if it had decided nothing; the leader of a deciding shard has the others end.
 */

import type { MultiRaft } from "../../../consensus/host/multi-raft.ts";
import type { NodeId, ShardId } from "../../../foundation/base/ids.ts";
import { shardOfGroup } from "../../../foundation/base/ids.ts";
import { IDLE, SOON } from "../../../foundation/scheduler/tasks.ts";
import type { Reply } from "../../../storage/shard/reply.ts";
import type { ReplySink } from "../../../storage/shard/shard-api.ts";
import { discardOp } from "../../../storage/shard/transactions/stage-op.ts";
import { nameOfTransaction, type TransactionId } from "../../../storage/shard/transactions/transaction-id.ts";
import type { DecisionRecord } from "../../../storage/shard/transactions/transaction-records.ts";
import type { BatchOrder, EndOp, PrepareOp } from "../../../storage/shard/transactions/two-phase-ops.ts";
import type { PendingTransactions } from "../../../storage/shard/transactions/two-phase-participant.ts";
import { ShardMachine } from "../../replica/shard-machine.ts";
import type { ShardWrites } from "./shard-writes.ts";

/** A transaction that holds keys for so long is looked after. Longer than one takes that waits for others. */
const LEFT_AFTER_MS = 2_000;
/** Longer than one takes mostly: it is time to see which processes have ended. All that they have left may stand in one line. */
const SLOW_AFTER_MS = 200;
/**
 * The time that a coordinator gets to end its committed transaction, after a leader has found it overdue. Only the first `end` of a part
 * gets its replies, and a stall of the log makes a transaction overdue at the moment when its coordinator learns of the commit.
 */
const HEAD_START_MS = 1_000;
/** For one command. What fails is begun again. */
const PATIENCE_MS = 5_000;

export class OrphanedTransactions {
  readonly #groups: MultiRaft;
  readonly #writes: ShardWrites;
  readonly #isDead: (node: NodeId) => boolean;
  /** What is being looked after, by name. */
  readonly #underWay = new Set<string>();

  /** `isDead`: what this node knows of another. */
  constructor(groups: MultiRaft, writes: ShardWrites, isDead: (node: NodeId) => boolean) {
    this.#groups = groups;
    this.#writes = writes;
    this.#isDead = isDead;
  }

  /** Checks the shards that have transactions. Returns the delay until its next run. */
  look(): number {
    let delayMs = IDLE;
    for (const group of this.#groups.groups()) {
      if (!group.isReadyLeader || !(group.machine instanceof ShardMachine)) continue;
      const { cache } = group.machine;
      if (!cache.hasTransactions) continue;
      delayMs = SOON;
      const nowMs = group.machineClock.nowMs();
      const beforeMs = nowMs - LEFT_AFTER_MS;
      const shard = shardOfGroup(group.id);
      for (const prepared of cache.transactions.heldSince(beforeMs, true))
        this.#ask(shard, prepared, HEAD_START_MS, () => cache.transactions.queuedWith(prepared));
      if (cache.transactions.heldSince(nowMs - SLOW_AFTER_MS).length > 0)
        for (const prepared of cache.transactions.leftBehind(this.#isDead)) this.#ask(shard, prepared, 0);
      for (const decision of cache.transactions.decidedSince(beforeMs))
        void this.#spread(shard, decision, cache.transactions);
      for (const { id } of cache.transactions.abandonedPieces(nowMs)) this.#discard(shard, id);
    }
    return delayMs;
  }

  /**
   * What is prepared on `shard` ends as the deciding shard says. If its process has not ended it by then, the `queued` parts of that process are
   * resolved at once: gossip knows nothing of a dead client, and each of its parts would hold the keys for the full time in turn.
   * A part that has committed is ended only after `headStartMs`, unless it belongs to a batch, whose replies are kept for its sender.
   */
  #ask(
    shard: ShardId,
    { id }: PrepareOp,
    headStartMs: number,
    queued: () => readonly PrepareOp[] = () => [],
  ): void {
    const name = `${shard}<${nameOfTransaction(id)}`;
    if (!this.#begin(name)) return;
    const { session, sequence } = id;
    const others = queued();
    const end = (outcome: Reply): void =>
      this.#send(shard, endOf(id, outcome), name, (ended) => {
        this.#underWay.delete(name);
        if (Array.isArray(ended)) for (const other of others) this.#ask(shard, other, 0);
      });
    this.#send(id.shard, { type: "decide", session, sequence }, name, (outcome) => {
      if (outcome === null) this.#underWay.delete(name);
      else if (outcome === 1 && headStartMs > 0)
        void this.#writes.pause(headStartMs).then(() => end(outcome));
      else end(outcome);
    });
  }

  /** All participants of what was committed on `shard` do their parts, and then it is forgotten. */
  async #spread(shard: ShardId, decision: DecisionRecord, pending: PendingTransactions): Promise<void> {
    const { session, sequence, participants } = decision;
    const id = { shard, session, sequence };
    const name = nameOfTransaction(id);
    if (!this.#begin(name)) return;
    const end = endOf(id, decision.isBatch ? pending.batchesBefore(decision) : 1);
    await this.#writes.pause(HEAD_START_MS);
    let left = participants.length;
    for (const participant of participants)
      this.#send(participant, end, name, () => {
        if (--left > 0) return;
        this.#send(shard, { type: "forget", session, sequences: [sequence] }, name, () =>
          this.#underWay.delete(name),
        );
      });
  }

  #discard(shard: ShardId, id: number): void {
    const name = `${shard} staged ${id}`;
    if (this.#begin(name)) this.#send(shard, discardOp(id), name, () => this.#underWay.delete(name));
  }

  #begin(name: string): boolean {
    if (this.#underWay.has(name)) return false;
    this.#underWay.add(name);
    return true;
  }

  #send(
    shard: ShardId,
    command: Parameters<ShardWrites["send"]>[1],
    name: string,
    reply: ReplySink["reply"],
  ): void {
    const fail = (): void => {
      this.#underWay.delete(name);
    };
    this.#writes.send(shard, command, this.#writes.nowMs + PATIENCE_MS, { reply, fail });
  }
}

/** Returns the `end` of transaction `id` for the reply to its `decide`. */
function endOf(id: TransactionId, outcome: Reply): EndOp {
  return Array.isArray(outcome)
    ? { type: "end", id, commits: true, after: outcome as BatchOrder }
    : { type: "end", id, commits: outcome === 1 };
}
