/**
 * One batch across shards, from its parts to its replies. It is a two-phase commit that shard 0 decides, and whose parts never wait:
 *
 * 1. Every other shard holds its part. Shard 0 is asked at the same time, so that no decision is sent to a shard that is lost.
 * 2. Shard 0 applies its own part, and returns the batches that it has committed before.
 * 3. Every other shard applies those of them that it still holds, and then this one.
 *
 * Until step 2 the sender can abort by itself. It does so if a shard refuses or is silent, and only the runs that are the cause leave.
 * @see docs/decisions/0083-order-across-shards.md
 */
import { CremaError } from "../../../foundation/base/errors.ts";
import { type ShardId, shardId } from "../../../foundation/base/ids.ts";
import type { ByteWriter } from "../../../foundation/encoding/byte-writer.ts";
import type { Clock, Timer } from "../../../foundation/ports/clock.ts";
import type { LogOp } from "../../../storage/shard/log-op.ts";
import type { Reply } from "../../../storage/shard/reply.ts";
import { OUTCOME } from "../../../storage/shard/transactions/batch-part.ts";
import type { TransactionId } from "../../../storage/shard/transactions/transaction-id.ts";
import { type BatchOrder, VOTE } from "../../../storage/shard/transactions/two-phase-ops.ts";
import { type CommandNumber, isUndecided } from "../pending-request.ts";
import type { ShardWrites } from "../transactions/shard-writes.ts";
import { OPEN_SESSION, releaseLocks } from "../transactions/two-phase-coordinator.ts";
import type { Run, RunStep } from "./run.ts";
import { replyLost, type SentPart, type SentParts } from "./sent-parts.ts";

export const DECIDER = shardId(0);

/** A shard counts as silent after this time, plus a multiple of the time that the fastest shards have lately taken. */
const PATIENCE_MS = 250;
const PATIENCE_ROUNDS = 4;

/** The reply of a shard, or the error of its lane. */
type Outcome = Reply | CremaError;

export interface BatchOwner {
  readonly writes: ShardWrites;
  readonly clock: Pick<Clock, "setTimer">;
  readonly parts: SentParts;
  /** The time until the first response of recent rounds. */
  roundMs: number;
  writer(): ByteWriter;
  recycle(writer: ByteWriter): void;
  /** Returns the operation that makes shard 0 forget this node's finished batches. */
  takeForget(): LogOp;
  /** Takes runs that have had no effect back, for a later batch. */
  retry(runs: readonly Run[]): void;
  /** Reports that `shard` is silent. The returned function must be called with the outcome, once there is one. */
  onSilence(shard: ShardId): (error: CremaError | null) => void;
  /** Reports that the `runs` of `batch` are about to be answered. */
  expect(batch: OrderedBatch, runs: number): void;
  /** Lets the next batch begin. It may be called more than once. */
  makeWay(batch: OrderedBatch): void;
}

export class OrderedBatch {
  readonly #owner: BatchOwner;
  readonly #runs: readonly Run[];
  readonly #timeoutMs: number;
  /** The parts by their shards. Shard 0 always has one, which may be empty. */
  readonly #parts = new Map<ShardId, SentPart>();
  /** The reserved number of `commit` on shard 0, and of `end` on the others. */
  readonly #numbers = new Map<ShardId, CommandNumber>();
  readonly #writers: ByteWriter[] = [];
  /** The operations in the lanes, which may still read the writers, plus one until the batch is decided. */
  #users = 1;

  /** `runs` are sealed, and all have the current layout. */
  constructor(owner: BatchOwner, runs: readonly Run[]) {
    this.#owner = owner;
    this.#runs = runs;
    this.#timeoutMs = Math.min(...runs.map(({ timeoutMs }) => timeoutMs));
  }

  begin(): void {
    const { writes, parts } = this.#owner;
    const byShard = new Map<ShardId, RunStep[]>([[DECIDER, []]]);
    for (const { steps } of this.#runs)
      for (const step of steps) {
        const own = byShard.get(step.shard);
        if (own === undefined) byShard.set(step.shard, [step]);
        else own.push(step);
      }
    for (const shard of byShard.keys()) {
      const number = writes.reserve(shard);
      if (number !== null) this.#numbers.set(shard, number);
    }
    const closed = [...byShard.keys()].filter((shard) => !this.#numbers.has(shard));
    if (closed.length > 0) {
      this.#round(
        closed,
        () => OPEN_SESSION,
        (outcomes) => this.#abort(outcomes),
        true,
      );
      return;
    }
    for (const [shard, steps] of byShard) {
      const writer = this.#owner.writer();
      this.#writers.push(writer);
      for (const step of steps) step.run.copyStep(step, writer);
      this.#parts.set(shard, parts.create(shard, steps, writer.view()));
    }
    this.#round(
      [...byShard.keys()],
      (shard) => this.#firstOp(shard),
      (votes) => this.#count(votes),
      true,
    );
  }

  #firstOp(shard: ShardId): LogOp {
    if (shard === DECIDER) return this.#owner.takeForget();
    const { batch } = this.#parts.get(shard) as SentPart;
    const endNumber = this.#numbers.get(shard) as CommandNumber;
    return {
      type: "prepare",
      id: this.#id,
      waits: false,
      predicts: false,
      steps: [],
      conditions: [],
      batch,
      endNumber,
    };
  }

  #count(votes: ReadonlyMap<ShardId, Outcome>): void {
    const isPrepared = [...this.#parts.keys()].every(
      (shard) => votes.get(shard) === (shard === DECIDER ? null : VOTE.yes),
    );
    if (!isPrepared || this.#runs[0]?.map !== this.#owner.writes.shardMap) {
      this.#abort(votes);
      return;
    }
    const { batch } = this.#parts.get(DECIDER) as SentPart;
    const op = {
      type: "commit",
      participants: this.#participants,
      steps: [],
      conditions: [],
      batch,
    } as const;
    this.#round(
      [DECIDER],
      () => op,
      (outcomes) => this.#decided(outcomes),
      false,
    );
  }

  #decided(outcomes: ReadonlyMap<ShardId, Outcome>): void {
    const { writes, parts } = this.#owner;
    const outcome = outcomes.get(DECIDER);
    const id = this.#id;
    if (outcome instanceof CremaError && outcome.ambiguous) this.#findOut(outcome);
    else if (!Array.isArray(outcome) || outcome[0] !== OUTCOME.applied) this.#abort(outcomes, id);
    else {
      this.#owner.expect(this, this.#runs.length);
      const op = { type: "end", id, commits: true, after: outcome[2] as BatchOrder } as const;
      const ended = (outcomes: ReadonlyMap<ShardId, Outcome>): void => {
        if (![...outcomes.values()].some((each) => each instanceof CremaError)) writes.done(id);
        this.#owner.makeWay(this);
      };
      this.#round(
        this.#participants,
        () => op,
        ended,
        false,
        (shard, reply) => {
          const part = this.#parts.get(shard) as SentPart;
          if (Array.isArray(reply) && reply[0] === OUTCOME.applied) parts.answer(part, reply[1]);
          else parts.fail(part, replyLost());
        },
      );
      parts.answer(this.#parts.get(DECIDER) as SentPart, outcome[1]);
      this.#endRuns();
    }
  }

  /** Fails all requests, because the decision is unknown. If the batch has committed, the leaders finish it. */
  #findOut(error: CremaError): void {
    const { writes, parts } = this.#owner;
    const id = this.#id;
    const deadlineMs = writes.nowMs + this.#timeoutMs;
    for (const shard of this.#participants) writes.giveBack(shard, this.#numbers.get(shard) as CommandNumber);
    writes.send(DECIDER, { type: "decide", session: id.session, sequence: id.sequence }, deadlineMs, {
      reply: (reply) => {
        if (reply === 0) releaseLocks(writes, id, this.#participants);
      },
      fail: () => {},
    });
    for (const part of this.#parts.values()) parts.fail(part, error);
    this.#endRuns();
    this.#owner.makeWay(this);
  }

  /** Ends a batch that has not committed and never will. `sentId` is set if shard 0 has refused it. A silent shard has no outcome. */
  #abort(outcomes: ReadonlyMap<ShardId, Outcome>, sentId: TransactionId | null = null): void {
    const { writes, parts } = this.#owner;
    if (this.#parts.size > 0) releaseLocks(writes, this.#id, this.#participants);
    for (const [shard, number] of this.#numbers)
      if (sentId === null || shard !== DECIDER) writes.giveBack(shard, number);
    for (const part of this.#parts.values()) parts.discard(part);
    const lost = new Map<ShardId, CremaError>();
    const causes = new Set<Run>();
    for (const [shard, outcome] of outcomes) {
      if (outcome === null || outcome === VOTE.yes) continue;
      if (outcome instanceof CremaError && isUndecided(outcome)) lost.set(shard, outcome);
      for (const run of this.#causesOf(shard, outcome)) causes.add(run);
    }
    this.#owner.retry(this.#runs.filter((run) => !causes.has(run)));
    this.#release();
    this.#owner.makeWay(this);
    for (const run of causes) run.sendSingly(lost);
  }

  /** Returns the runs for which `shard` has refused the batch. If shard 0 decides nothing, those are all of them. */
  #causesOf(shard: ShardId, outcome: Outcome): readonly Run[] {
    if (Array.isArray(outcome)) {
      const { steps } = this.#parts.get(shard) as SentPart;
      return (outcome[1] as readonly number[]).map((position) => (steps[position] as RunStep).run);
    }
    const users = this.#runs.filter((run) => run.uses(shard));
    const isLost = outcome instanceof CremaError && isUndecided(outcome);
    return shard === DECIDER && (isLost || users.length === 0) ? this.#runs : users;
  }

  /**
   * Sends an operation to each of `shards`, and calls `done` once with their outcomes. Shards that are silent let the next batch begin. If
   * `mayAbort`, they also end the round without their outcomes, unless no run would gain by that.
   */
  #round(
    shards: readonly ShardId[],
    opFor: (shard: ShardId) => LogOp,
    done: (outcomes: ReadonlyMap<ShardId, Outcome>) => void,
    mayAbort: boolean,
    onOutcome: (shard: ShardId, outcome: Outcome) => void = () => {},
  ): void {
    const owner = this.#owner;
    const startMs = owner.writes.nowMs;
    const outcomes = new Map<ShardId, Outcome>();
    const silences = new Map<ShardId, (error: CremaError | null) => void>();
    let isOver = false;
    const timer: Timer = owner.clock.setTimer(PATIENCE_MS + PATIENCE_ROUNDS * owner.roundMs, () => {
      const silent = shards.filter((shard) => !outcomes.has(shard));
      for (const shard of silent) silences.set(shard, owner.onSilence(shard));
      const gains = (run: Run): boolean => !run.isPatient && !silent.some((shard) => run.uses(shard));
      isOver = mayAbort && this.#runs.some(gains);
      if (isOver) done(outcomes);
      else owner.makeWay(this);
    });
    const note = (shard: ShardId, outcome: Outcome): void => {
      const error = outcome instanceof CremaError ? outcome : null;
      if (outcomes.size === 0 && shards.length > 1 && error === null)
        owner.roundMs = Math.max(owner.writes.nowMs - startMs, 0.9 * owner.roundMs);
      silences.get(shard)?.(error);
      outcomes.set(shard, outcome);
      onOutcome(shard, outcome);
      if (outcomes.size === shards.length) timer.cancel();
      if (outcomes.size === shards.length && !isOver) done(outcomes);
      this.#release();
    };
    this.#users += shards.length;
    for (const shard of shards) {
      const op = opFor(shard);
      const number = op.type === "commit" || op.type === "end" ? this.#numbers.get(shard) : undefined;
      const sink = {
        reply: (reply: Reply) => note(shard, reply),
        fail: (error: CremaError) => note(shard, error),
      };
      owner.writes.send(shard, op, startMs + this.#timeoutMs, sink, number);
    }
  }

  #endRuns(): void {
    for (const run of this.#runs) run.release();
    this.#release();
  }

  #release(): void {
    if (--this.#users === 0) for (const writer of this.#writers) this.#owner.recycle(writer);
  }

  get #id(): TransactionId {
    return { shard: DECIDER, ...(this.#numbers.get(DECIDER) as CommandNumber) };
  }

  get #participants(): readonly ShardId[] {
    return [...this.#parts.keys()].filter((shard) => shard !== DECIDER).sort((one, other) => one - other);
  }
}
