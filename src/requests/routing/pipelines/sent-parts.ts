/**
 * The parts of batches that this node has sent, until their requests are answered. If the node has a current replica of the shard, that one
 * alone runs the reads, and all replies come from it. Otherwise they come from the leader.
 */
import { CremaError } from "../../../foundation/base/errors.ts";
import type { ShardId } from "../../../foundation/base/ids.ts";
import type { Clock, Timer } from "../../../foundation/ports/clock.ts";
import { hasReference } from "../../../storage/shard/long-strings/references.ts";
import { isLimitReply } from "../../../storage/shard/metering/limit-replies.ts";
import { ErrorReply, type Reply } from "../../../storage/shard/reply.ts";
import { type BatchPart, REPLY_DROPPED } from "../../../storage/shard/transactions/batch-part.ts";
import type { OwnPart, PartReader } from "../../../storage/shard/transactions/own-parts.ts";
import { awaitsRepair } from "../../replica/repair-gate.ts";
import type { Lanes } from "../lanes.ts";
import type { Downloads } from "../long-strings/downloads.ts";
import type { RouterDeps } from "../router-deps.ts";
import type { RunStep } from "./run.ts";

/** A replica that is more entries than this behind its node's last write would delay the reads, and might skip them by a snapshot. */
const LAG_ENTRIES_MAX = 64;

export interface SentPartsDeps {
  readonly node: Pick<RouterDeps, "self" | "boot" | "shards" | "replicas">;
  readonly clock: Pick<Clock, "setTimer">;
  readonly lanes: Pick<Lanes, "of">;
  readonly downloads: Pick<Downloads, "complete">;
}

export class SentPart implements OwnPart {
  readonly shard: ShardId;
  readonly steps: readonly RunStep[];
  readonly batch: BatchPart;
  /** The replies of the local replica, once it has applied the part. */
  own: readonly Reply[] | null = null;
  /** Ends the wait for the local replica. */
  timer: Timer | null = null;
  isDone = false;
  readonly #applied: SentPart[];

  constructor(shard: ShardId, steps: readonly RunStep[], batch: BatchPart, applied: SentPart[]) {
    this.shard = shard;
    this.steps = steps;
    this.batch = batch;
    this.#applied = applied;
  }

  acceptsPacked(position: number): boolean {
    return this.steps[position]?.sink.acceptsPacked === true;
  }

  onApplied(replies: readonly Reply[]): void {
    this.own = replies;
    this.#applied.push(this);
  }
}

export class SentParts {
  readonly #deps: SentPartsDeps;
  /** The parts that the local replicas are to answer, by their numbers. */
  readonly #own = new Map<number, SentPart>();
  /** The parts in the entry that is being applied. */
  readonly #applied: SentPart[] = [];
  #lastId = 0;

  constructor(deps: SentPartsDeps) {
    this.#deps = deps;
  }

  /** Returns the part for `steps`, whose encoding is `bytes`. It must end by {@link answer}, {@link fail} or {@link discard}. */
  create(shard: ShardId, steps: readonly RunStep[], bytes: Uint8Array): SentPart {
    const reader = this.#readsHere(shard) ? { boot: this.#deps.node.boot, id: ++this.#lastId } : null;
    const batch = { reader, requests: [], encoded: { count: steps.length, bytes } };
    const part = new SentPart(shard, steps, batch, this.#applied);
    if (reader !== null) this.#own.set(reader.id, part);
    return part;
  }

  /** @see OwnParts */
  find({ boot, id }: PartReader): SentPart | undefined {
    return boot === this.#deps.node.boot ? this.#own.get(id) : undefined;
  }

  /** Answers the parts in the entry at `index`, which the replica of `shard` has just applied. */
  onApplied(shard: ShardId, index: number): void {
    if (this.#applied.length === 0) return;
    // Parts of another shard are left from an entry that has failed.
    const parts = this.#applied.splice(0).filter((part) => part.shard === shard);
    this.#deps.lanes.of(shard).localReads.floor.acknowledged(index);
    for (const part of parts) this.#deliver(part, part.own as readonly Reply[], true);
  }

  /** Takes the `stored` replies from the leader. Reads of the local replica are not among them, and may take until their timeout. */
  answer(part: SentPart, stored: readonly Reply[]): void {
    if (part.isDone) return;
    if (part.own !== null) this.#deliver(part, part.own, true);
    else if (part.batch.reader === null || part.steps.every(({ isWrite }) => isWrite))
      this.#deliver(part, stored, true);
    else {
      const { timeoutMs } = (part.steps[0] as RunStep).run;
      part.timer = this.#deps.clock.setTimer(timeoutMs, () => this.#deliver(part, stored, false));
    }
  }

  /** Fails the requests of a part that may have been applied. */
  fail(part: SentPart, error: CremaError): void {
    if (part.isDone) return;
    this.discard(part);
    for (const step of part.steps) step.run.failStep(step, error);
  }

  /** Forgets `part`, and answers none of its requests. */
  discard(part: SentPart): void {
    part.isDone = true;
    part.timer?.cancel();
    if (part.batch.reader !== null) this.#own.delete(part.batch.reader.id);
  }

  /** Fails the parts that wait only for a local replica. */
  close(): void {
    for (const part of this.#own.values()) if (part.timer !== null) this.fail(part, replyLost());
  }

  #deliver(part: SentPart, replies: readonly Reply[], hasReads: boolean): void {
    if (part.isDone) return;
    this.discard(part);
    const { steps } = part;
    for (let position = 0; position < steps.length; position++) {
      const step = steps[position] as RunStep;
      const reply = replies[position] ?? null;
      if (!(hasReads || step.isWrite) || isLost(step, reply)) step.run.failStep(step, replyLost());
      else if (hasReference(reply)) this.#deps.downloads.complete(reply, step.run.timeoutMs, step.sink, null);
      else step.sink.reply(reply);
    }
  }

  /** Whether the local replica is sure to apply the next entries soon. A learner or a joint configuration announces that a replica will go. */
  #readsHere(shard: ShardId): boolean {
    const { self, shards } = this.#deps.node;
    const group = shards.group(shard);
    if (group === undefined || group.isHalted || group.isRestoring || awaitsRepair(group.machine))
      return false;
    const { voters, votersOutgoing, learners } = group.raft.configuration;
    const isStable = votersOutgoing.length === 0 && (learners.length === 0 || group.isLeader);
    return (
      isStable &&
      voters.includes(self) &&
      this.#deps.node.replicas(shard).includes(self) &&
      group.raft.applied + LAG_ENTRIES_MAX >= this.#deps.lanes.of(shard).localReads.floor.index
    );
  }
}

/** Whether `reply` shows that a limit of the batch has taken the place of the real reply. */
function isLost({ isWrite }: RunStep, reply: Reply): boolean {
  return (
    reply instanceof ErrorReply && (reply.text === REPLY_DROPPED.text || (!isWrite && isLimitReply(reply)))
  );
}

export function replyLost(): CremaError {
  return new CremaError("CREMA_TIMEOUT", "the pipeline was applied, but this reply was lost", {
    ambiguous: true,
  });
}
