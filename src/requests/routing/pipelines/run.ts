/** The consecutive requests of one connection that share a batch. If the batch cannot take them, they are sent one by one. */
import type { SpanWriter } from "../../../foundation/base/argument-bytes.ts";
import { CremaError } from "../../../foundation/base/errors.ts";
import { ANY_SHARD, NO_SHARD, type ShardId } from "../../../foundation/base/ids.ts";
import { ByteReader } from "../../../foundation/encoding/byte-reader.ts";
import type { ByteWriter } from "../../../foundation/encoding/byte-writer.ts";
import type { ShardMap } from "../../../foundation/sharding/shard-map.ts";
import type { ShardCommands } from "../../../storage/shard/execution/command-table.ts";
import { EFFORT_AT_ONCE_MAX } from "../../../storage/shard/execution/incremental.ts";
import type { Reply } from "../../../storage/shard/reply.ts";
import type { KeysQuestion, ReplySink, TransactionStep } from "../../../storage/shard/shard-api.ts";
import {
  isNeverRefused,
  PART_REQUESTS_MAX,
  readBatchRequest,
} from "../../../storage/shard/transactions/batch-part.ts";
import { keysOfSteps, writeStep } from "../../../storage/shard/transactions/step.ts";
import { type TransactionOp, transactionOp } from "../../../storage/shard/transactions/transaction.ts";
import { encodeStepHeader } from "../../../storage/shard-codec/log-op-codec.ts";
import type { PipelineRun, RequestApi } from "../../contracts/request-api.ts";
import { commandBytes, limitError } from "../../replica/request-limits.ts";
import type { CrossShardPrefixes } from "../cross-shard-prefixes.ts";
import { GatheredReplies, PartSink } from "../gathered-replies.ts";
import { isUndecided } from "../pending-request.ts";

/** A run takes no further request once it has this many steps, or this many bytes. One request may have as much again. */
export const RUN_STEPS_MAX = PART_REQUESTS_MAX / 4;
export const RUN_BYTES_MAX = 256 * 1024;

/** One operation or query of a run. Its bytes end at `end`, where those of the next one begin. */
export interface RunStep {
  readonly run: Run;
  readonly shard: ShardId;
  readonly isWrite: boolean;
  readonly start: number;
  readonly end: number;
  readonly sink: ReplySink;
}

export interface RunDeps {
  /** Sends requests outside any batch. */
  readonly router: Pick<RequestApi, "write" | "read" | "readAcrossShards" | "transact">;
  readonly commands: ShardCommands;
  readonly prefixes: Pick<CrossShardPrefixes, "note">;
  /** Takes back a writer that is no longer used. */
  recycle(writer: ByteWriter): void;
}

export class Run implements PipelineRun {
  /** The layout by which the steps are addressed. */
  readonly map: ShardMap;
  readonly timeoutMs: number;
  readonly steps: RunStep[] = [];
  /** The shard of all steps, or `ANY_SHARD`. */
  shard: ShardId = ANY_SHARD;
  /** @see ShardCommand.effort */
  effort = 0;
  /** The number of batches that were aborted with this run in them. */
  aborts = 0;
  /** Whether the run has waited for a slow shard. Its next batch waits for all shards, and takes only such runs. */
  isPatient = false;
  readonly #deps: RunDeps;
  readonly #writer: ByteWriter;
  #isSealed = false;
  #view: DataView | null = null;
  /** The offset of the last write. */
  #lastWriteStart = -1;

  constructor(deps: RunDeps, writer: ByteWriter, map: ShardMap, timeoutMs: number) {
    this.#deps = deps;
    this.#writer = writer;
    this.map = map;
    this.timeoutMs = timeoutMs;
  }

  get bytes(): number {
    return this.#writer.length;
  }

  takes(effort: number): boolean {
    return (
      !this.#isSealed &&
      this.steps.length < RUN_STEPS_MAX &&
      this.#writer.length < RUN_BYTES_MAX &&
      this.effort + effort <= EFFORT_AT_ONCE_MAX
    );
  }

  add<Source>(
    shard: ShardId,
    isWrite: boolean,
    encode: (source: Source, to: SpanWriter) => boolean,
    source: Source,
    sink: ReplySink,
  ): boolean {
    const start = this.#writer.length;
    encodeStepHeader(this.#writer, isWrite);
    const isEncoded = encode(source, this.#writer);
    if (isEncoded) this.#note(shard, isWrite, start, sink);
    else this.#writer.reset(start);
    return isEncoded;
  }

  addSteps(steps: readonly TransactionStep[], sink: ReplySink): void {
    const { commands, prefixes } = this.#deps;
    const isSpread = steps.some(({ shard }) => shard !== steps[0]?.shard);
    if (isSpread && steps.some(({ command }) => command !== null))
      prefixes.note(keysOfSteps(steps, commands) ?? []);
    const request = new GatheredReplies(steps, sink);
    for (const [position, step] of steps.entries()) {
      const start = this.#writer.length;
      writeStep(this.#writer, step);
      this.#note(step.shard, step.command !== null, start, new PartSink(request, position));
    }
  }

  addTransaction(steps: readonly TransactionStep[], sink: ReplySink): boolean {
    const { commands } = this.#deps;
    const op = { type: "transaction", steps, conditions: [] } as const;
    const shard = steps[0]?.shard ?? ANY_SHARD;
    const isSpread = steps.some((step) => step.shard !== shard);
    const fits = ({ shard, command, query }: TransactionStep): boolean =>
      shard < NO_SHARD &&
      (!isSpread || (command === null ? query?.type !== "call" : isNeverRefused({ command, query })));
    const keys = steps.length <= RUN_STEPS_MAX && steps.every(fits) ? keysOfSteps(steps, commands) : null;
    if (
      keys === null ||
      keys.length === 0 ||
      commandBytes(op) > RUN_BYTES_MAX ||
      limitError(op, commands) !== null
    )
      return false;
    if (!isSpread) return this.add(shard, true, encodeTransaction, op, sink);
    this.addSteps(steps, sink);
    return true;
  }

  seal(): void {
    this.#isSealed = true;
  }

  /** The number of steps on the shard that has the most. */
  get largestPart(): number {
    const parts = Map.groupBy(this.steps, ({ shard }) => shard);
    return Math.max(...parts.values().map(({ length }) => length));
  }

  uses(shard: ShardId): boolean {
    return this.steps.some((step) => step.shard === shard);
  }

  /** The encoded steps of a sealed run. They are valid until {@link release}. */
  get encoded(): Uint8Array {
    return this.#writer.view();
  }

  copyStep({ start, end }: RunStep, to: ByteWriter): void {
    if (this.#view === null) {
      const { buffer, byteOffset, length } = this.encoded;
      this.#view = new DataView(buffer, byteOffset, length);
    }
    to.rawSpan(this.#view, start, end - start);
  }

  /** Frees the encoded steps, which will not be sent again. */
  release(): void {
    this.#deps.recycle(this.#writer);
  }

  /** Fails a step whose batch has or may have committed. The error of a read is ambiguous if a later write of the run may have taken effect. */
  failStep({ isWrite, start, sink }: RunStep, error: CremaError): void {
    if (isWrite || start < this.#lastWriteStart) sink.fail(error);
    else
      sink.fail(new CremaError(error.code, "the read was not answered", { retryable: true, cause: error }));
  }

  /** Sends each request when the one before it has its outcome. Those for a shard in `lost` fail at once with its error. */
  sendSingly(lost: ReadonlyMap<ShardId, CremaError> = new Map()): void {
    this.seal();
    void this.#sendEach(new Map(lost));
  }

  async #sendEach(lost: Map<ShardId, CremaError>): Promise<void> {
    const reader = new ByteReader(this.encoded);
    const decoded = this.steps.map(() => readBatchRequest(reader));
    this.release();
    const { router } = this.#deps;
    for (const [at, { shard, sink: own }] of this.steps.entries()) {
      if (own instanceof PartSink && own.position > 0) continue;
      const steps = own instanceof PartSink ? (own.request.parts as readonly TransactionStep[]) : null;
      const sink = own instanceof PartSink ? own.request.sink : own;
      const refusal = (steps ?? [{ shard }]).map((step) => lost.get(step.shard)).find(Boolean);
      if (refusal !== undefined) {
        sink.fail(new CremaError(refusal.code, `${REFUSED_BEHIND}: ${refusal.message}`, { retryable: true }));
        continue;
      }
      const { promise, resolve } = Promise.withResolvers<void>();
      const next: ReplySink = {
        reply(reply) {
          sink.reply(reply);
          resolve();
        },
        fail(error) {
          if (isUndecided(error) && (steps?.length ?? 1) === 1) lost.set(shard, error);
          sink.fail(error);
          resolve();
        },
      };
      const single = steps?.length === 1 ? { ...next, reply: (reply: Reply) => next.reply([reply]) } : next;
      const { command, query } = decoded[at] as (typeof decoded)[number];
      // The locks of a transaction would make shards refuse further batches, whose reads would then lock too.
      if (steps !== null && steps.length > 1 && steps.every(isKeysQuestion))
        router.readAcrossShards(steps, this.timeoutMs, { ...next, batching: "never" });
      else if (steps !== null && steps.length > 1) router.transact(steps, [], this.timeoutMs, next);
      else if (command !== null) router.write(shard, command, this.timeoutMs, single);
      else if (query !== null) router.read(shard, query, "linearizable", this.timeoutMs, single);
      await promise;
    }
  }

  #note(shard: ShardId, isWrite: boolean, start: number, sink: ReplySink): void {
    this.shard = this.steps.length === 0 || shard === this.shard ? shard : ANY_SHARD;
    if (isWrite) this.#lastWriteStart = start;
    this.steps.push({ run: this, shard, isWrite, start, end: this.#writer.length, sink });
  }
}

function isKeysQuestion(step: TransactionStep): step is TransactionStep & KeysQuestion {
  return step.query?.type === "get-many" || step.query?.type === "exists";
}

function encodeTransaction(op: TransactionOp, to: SpanWriter): true {
  transactionOp.write(to, op);
  return true;
}

const REFUSED_BEHIND = "nothing was changed, because an earlier request to the same shard has failed";
