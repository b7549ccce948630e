/**
 * Sends the runs of all connections of this node. A run on one shard is one operation of its lane. The others share one batch at a time, so
 * they share its rounds, and stay open for further requests until it is their turn.
 *
 * A run that uses a silent shard waits here, where it holds no keys. While shard 0 is silent, the others are sent request by request.
 * @see docs/decisions/0083-order-across-shards.md
 */
import type { SpanWriter } from "../../../foundation/base/argument-bytes.ts";
import { SINCE } from "../../../foundation/base/cluster-version.ts";
import type { CremaError } from "../../../foundation/base/errors.ts";
import { ANY_SHARD, type ShardId, shardId } from "../../../foundation/base/ids.ts";
import { ByteWriter } from "../../../foundation/encoding/byte-writer.ts";
import type { Clock, Timer } from "../../../foundation/ports/clock.ts";
import { EFFORT_AT_ONCE_MAX } from "../../../storage/shard/execution/incremental.ts";
import type { CommandInvocation } from "../../../storage/shard/execution/shard-context.ts";
import type { LogOp } from "../../../storage/shard/log-op.ts";
import type { ReplySink, TransactionStep } from "../../../storage/shard/shard-api.ts";
import {
  OUTCOME,
  PART_REQUESTS_MAX,
  type PipelineOp,
  pipelineOp,
} from "../../../storage/shard/transactions/batch-part.ts";
import type { ByteRequests, PipelineApi, PipelineRun } from "../../contracts/request-api.ts";
import type { CrossShardPrefixes } from "../cross-shard-prefixes.ts";
import { isUndecided } from "../pending-request.ts";
import type { RouterDeps } from "../router-deps.ts";
import type { CompletedTransactions } from "../transactions/completed-transactions.ts";
import type { ShardWrites } from "../transactions/shard-writes.ts";
import { type BatchOwner, DECIDER, OrderedBatch } from "./ordered-batch.ts";
import { RUN_STEPS_MAX, Run, type RunDeps } from "./run.ts";
import { SentParts, type SentPartsDeps } from "./sent-parts.ts";

/** A batch takes no further run once it has this much, with `steps` counted for one shard. No part can then exceed its limit. */
const BATCH = Object.freeze({
  steps: PART_REQUESTS_MAX - 2 * RUN_STEPS_MAX,
  bytes: 1024 * 1024,
  effort: 8 * EFFORT_AT_ONCE_MAX,
});
/** A run is sent request by request after this many of its batches were aborted for other runs. */
const ABORTS_MAX = 4;
/**
 * The next batch waits this long at most for the connections of the last one, which usually send again at once. Otherwise two halves of
 * them would take turns, with twice the rounds. A wait below a millisecond is left out.
 */
const GATHERING = Object.freeze({ shareOfBatch: 0.25, msMax: 5 });
const SPARE_WRITERS_MAX = 256;
/** The steps of a script that take as long as one unit of effort. */
const SCRIPT_STEPS_PER_EFFORT = 32;

export interface PipelinesDeps extends Omit<SentPartsDeps, "node" | "clock"> {
  readonly node: RouterDeps;
  readonly clock: Clock;
  readonly router: RunDeps["router"] & Pick<ByteRequests, "isReady" | "send">;
  readonly writes: ShardWrites;
  readonly prefixes: CrossShardPrefixes;
  readonly completed: CompletedTransactions;
}

export class Pipelines implements PipelineApi, BatchOwner, RunDeps {
  readonly router: PipelinesDeps["router"];
  readonly writes: ShardWrites;
  readonly clock: Clock;
  readonly parts: SentParts;
  readonly commands: RunDeps["commands"];
  readonly prefixes: CrossShardPrefixes;
  roundMs = 0;
  readonly #deps: PipelinesDeps;
  readonly #spareWriters: ByteWriter[] = [];
  /** Each connection has one run at most, which bounds this queue. */
  #waiting: Run[] = [];
  #current: OrderedBatch | null = null;
  /** The number of overdue operations on each silent shard. */
  readonly #silent = new Map<ShardId, number>();
  #isDue = false;
  #beganMs = 0;
  /** The number of runs that the next batch waits for, and the timer that ends the wait. */
  #expected = 0;
  #gathering: Timer | null = null;

  constructor(deps: PipelinesDeps) {
    this.#deps = deps;
    this.router = deps.router;
    this.writes = deps.writes;
    this.clock = deps.clock;
    this.commands = deps.node.commands;
    this.prefixes = deps.prefixes;
    this.parts = new SentParts(deps);
  }

  get isAvailable(): boolean {
    return this.#deps.node.version?.allows(SINCE.batches) === true && this.router.isReady;
  }

  open(timeoutMs: number): PipelineRun {
    const run = new Run(this, this.writer(), this.writes.shardMap, timeoutMs);
    this.#waiting.push(run);
    this.#sendSoon();
    return run;
  }

  effortOfCall(shard: ShardId, call: CommandInvocation): number {
    return this.#deps.node.shards.machine(shard)?.cache.effortOf({ type: "call", ...call }) ?? 0;
  }

  /** If the script has not run on a local replica of `shard`, it is judged by its runs on another shard. */
  effortOfScript(shard: ShardId, name: string): number {
    const { count } = this.writes.shardMap;
    let steps: number | undefined;
    for (let offset = 0; offset < count && steps === undefined; offset++)
      steps = this.#deps.node.shards.machine(shardId((shard + offset) % count))?.cache.stepsOfScript(name);
    return (steps ?? Number.POSITIVE_INFINITY) / SCRIPT_STEPS_PER_EFFORT;
  }

  /** Sends a transaction without conditions as a run of its own, if it spans shards and a run takes it. Returns whether it did. */
  transact(steps: readonly TransactionStep[], timeoutMs: number, sink: ReplySink): boolean {
    const isSpread = steps.some(({ shard }) => shard !== steps[0]?.shard);
    return isSpread && this.isAvailable && this.open(timeoutMs).addTransaction(steps, sink);
  }

  writer(): ByteWriter {
    return this.#spareWriters.pop() ?? new ByteWriter(4_096, "pooled");
  }

  recycle(writer: ByteWriter): void {
    writer.recycle();
    if (this.#spareWriters.length < SPARE_WRITERS_MAX) this.#spareWriters.push(writer);
  }

  takeForget(): LogOp {
    return this.#deps.completed.take(DECIDER);
  }

  retry(runs: readonly Run[]): void {
    for (const run of runs) run.aborts++;
    this.#waiting.unshift(...runs);
    this.#sendSoon();
  }

  onSilence(shard: ShardId): (error: CremaError | null) => void {
    this.#silent.set(shard, (this.#silent.get(shard) ?? 0) + 1);
    return (error) => {
      const left = (this.#silent.get(shard) as number) - 1;
      if (left === 0) this.#silent.delete(shard);
      else this.#silent.set(shard, left);
      this.#sendSoon();
      if (error === null || !isUndecided(error)) return;
      const failed = this.#waiting.filter((run) => run.isPatient && run.uses(shard));
      this.#waiting = this.#waiting.filter((run) => !failed.includes(run));
      for (const run of failed) run.sendSingly(new Map([[shard, error]]));
    };
  }

  expect(batch: OrderedBatch, runs: number): void {
    if (this.#current === batch) this.#expected = this.#waiting.length + runs;
  }

  makeWay(batch: OrderedBatch): void {
    if (this.#current !== batch) return;
    this.#current = null;
    this.#sendSoon();
    const waitMs = Math.min(GATHERING.msMax, GATHERING.shareOfBatch * (this.writes.nowMs - this.#beganMs));
    const stop = (): void => {
      this.#expected = 0;
      this.#sendSoon();
    };
    if (waitMs < 1) stop();
    else this.#gathering = this.clock.setTimer(waitMs, stop);
  }

  #sendSoon(): void {
    if (this.#isDue || this.#waiting.length === 0) return;
    this.#isDue = true;
    this.#deps.node.beforeSending(() => {
      this.#isDue = false;
      this.#sendWaiting();
    });
  }

  #sendWaiting(): void {
    const waiting = this.#waiting;
    const batch: Run[] = [];
    const left = { ...BATCH };
    const isFree = this.#current === null && waiting.length >= this.#expected;
    this.#waiting = [];
    const map = this.router.isReady ? this.writes.shardMap : null;
    for (const run of waiting) {
      const usesSilent = this.#silent.size > 0 && run.steps.some(({ shard }) => this.#silent.has(shard));
      const hasRoom = isFree && left.steps > 0 && left.bytes > 0 && left.effort > 0;
      if (run.map !== map || run.aborts >= ABORTS_MAX || run.steps.length === 0) run.sendSingly();
      else if (run.shard !== ANY_SHARD) this.#sendAlone(run);
      else if (this.#silent.has(DECIDER) && !usesSilent) run.sendSingly();
      else if (usesSilent || !hasRoom || run.isPatient !== (batch[0] ?? run).isPatient) {
        run.isPatient ||= usesSilent;
        this.#waiting.push(run);
      } else {
        run.seal();
        batch.push(run);
        left.steps -= run.largestPart;
        left.bytes -= run.bytes;
        left.effort -= run.effort;
      }
    }
    if (batch.length === 0) return;
    this.#gathering?.cancel();
    this.#expected = 0;
    this.#beganMs = this.writes.nowMs;
    this.#current = new OrderedBatch(this, batch);
    this.#current.begin();
  }

  #sendAlone(run: Run): void {
    const { parts } = this;
    run.seal();
    const { shard, timeoutMs } = run;
    const part = parts.create(shard, run.steps, run.encoded);
    const op: PipelineOp = { type: "pipeline", batch: part.batch, steps: [], conditions: [] };
    const refused = (lost?: ReadonlyMap<ShardId, CremaError>): void => {
      parts.discard(part);
      run.sendSingly(lost);
    };
    const sink: ReplySink = {
      reply(reply) {
        if (!Array.isArray(reply) || reply[0] !== OUTCOME.applied) {
          refused();
          return;
        }
        run.release();
        parts.answer(part, reply[1]);
      },
      fail(error) {
        if (!error.ambiguous && !part.isDone) {
          refused(new Map(isUndecided(error) ? [[shard, error]] : []));
          return;
        }
        run.release();
        parts.fail(part, error);
      },
    };
    if (!this.router.send(shard, true, encodePipeline, op, timeoutMs, sink))
      this.writes.send(shard, op, this.writes.nowMs + timeoutMs, sink);
  }
}

function encodePipeline(op: PipelineOp, to: SpanWriter): true {
  pipelineOp.write(to, op);
  return true;
}
