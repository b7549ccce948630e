import { backoffMs } from "../../../foundation/base/backoff.ts";
import { CremaError } from "../../../foundation/base/errors.ts";
import type { ShardId } from "../../../foundation/base/ids.ts";
import type { Random } from "../../../foundation/base/random.ts";
import {
  bytesOfSteps,
  exceedsEntry,
  type Piece,
  piecesOf,
  piecesOfValues,
} from "../../../storage/shard/cross-shard/pieces.ts";
import { Restart } from "../../../storage/shard/cross-shard/task.ts";
import type { ShardCommands } from "../../../storage/shard/execution/command-table.ts";
import type { Growth } from "../../../storage/shard/growth.ts";
import { detachValues } from "../../../storage/shard/long-strings/op-values.ts";
import { isLimitReply, LimitExceeded } from "../../../storage/shard/metering/limit-replies.ts";
import type { ErrorReply, Reply } from "../../../storage/shard/reply.ts";
import type { StagedRef } from "../../../storage/shard/transactions/part-options.ts";
import { discardOp, type StageOp } from "../../../storage/shard/transactions/stage-op.ts";
import { mayStepGrow } from "../../../storage/shard/transactions/step.ts";
import { misplacedError } from "../pending-request.ts";
import type { ShardPart } from "../transactions/shard-parts.ts";
import type { ShardWrites } from "../transactions/shard-writes.ts";
import { unchanged } from "../transactions/two-phase-coordinator.ts";

/** The size of a staged piece, as a fraction of `partBytesMax`. */
const PIECE_SHARE = 1 / 24;
const DISCARD_TIMEOUT_MS = 5_000;
/** Each attempt sends a whole piece, so the pauses are long. */
const TURN_BACKOFF = Object.freeze({ firstMs: 100, maxMs: 1_000 });

export interface StagingDeps {
  readonly commands: ShardCommands;
  readonly random: Random;
  /** The maximum size of a part that is sent whole. A larger part is staged. */
  readonly partBytesMax: number;
}

export class Staging {
  readonly #writes: ShardWrites;
  readonly #deps: StagingDeps;
  readonly #layoutVersion: number;
  readonly #begun: { readonly shard: ShardId; readonly id: number }[] = [];

  constructor(writes: ShardWrites, deps: StagingDeps) {
    this.#writes = writes;
    this.#deps = deps;
    this.#layoutVersion = writes.shardMap.version;
  }

  isNeeded(part: ShardPart): boolean {
    return exceedsEntry(part, this.#deps.partBytesMax);
  }

  /** Resolves with `part` as it is to be committed. Rejects with {@link Restart}, {@link LimitExceeded} or an unambiguous `CremaError`. */
  async stage(part: ShardPart, deadlineMs: number): Promise<ShardPart> {
    const { commands } = this.#deps;
    const { shard, conditions } = part;
    const steps = part.steps.filter(({ command }) => command?.type !== "hold");
    const growing = steps.filter((step) => mayStepGrow(step, commands));
    const entries = growing.length === 0 ? 0 : conditions.filter(({ version }) => version === 0).length;
    const growth = { bytes: bytesOfSteps(growing), entries };
    const staged = await this.#send(shard, piecesOf(steps, this.#pieceBytes), growth, deadlineMs);
    return staged.pieces === 0 ? part : { ...part, staged };
  }

  /** Like {@link stage}, but stages only the long strings of `part`. Each piece must be stored within `timeoutMs`. */
  async stageValues(part: ShardPart, deadlineMs: number, timeoutMs: number): Promise<ShardPart> {
    const { steps, values } = detachValues(part.steps);
    if (values.length === 0) return part;
    const growth = { bytes: values.reduce((sum, { value }) => sum + value.length, 0), entries: 0 };
    const contents = piecesOfValues(values, this.#pieceBytes);
    // The request keeps its strings for a retry. It shares them with the local replica, so that the node does not hold them twice.
    const sharePages = (id: number): void => {
      for (const { slot, value } of values) {
        const staged = this.#writes.stagedHere(part.shard, id, slot);
        if (staged !== undefined) value.sharePagesOf(staged);
      }
    };
    return {
      ...part,
      steps,
      stagedValues: await this.#send(part.shard, contents, growth, deadlineMs, timeoutMs, sharePages),
    };
  }

  get #pieceBytes(): number {
    return Math.ceil(this.#deps.partBytesMax * PIECE_SHARE);
  }

  async #send(
    shard: ShardId,
    contents: Iterable<Piece>,
    growth: Growth,
    deadlineMs: number,
    timeoutMs = Number.POSITIVE_INFINITY,
    onPieceStored?: (id: number) => void,
  ): Promise<StagedRef> {
    const { random } = this.#deps;
    const id = random.nextU32() * 2 ** 16 + (random.nextU32() >>> 16);
    this.#begun.push({ shard, id });
    let pieces = 0;
    for (const content of contents) {
      // The piece would wait for its shard to split, which may wait for the locks of this attempt.
      if (this.#writes.shardMap.version !== this.#layoutVersion) throw misplacedError(shard);
      const piece = pieces++;
      const send = (): Promise<Reply> => {
        const keepMs = Math.max(1, Math.ceil(deadlineMs - this.#writes.nowMs));
        const op: StageOp = { type: "stage", id, piece, keepMs, growth, ...content };
        return new Promise<Reply>((resolve, reject) =>
          this.#writes.send(shard, op, Math.min(deadlineMs, this.#writes.nowMs + timeoutMs), {
            reply: resolve,
            fail: (error) => reject(unchanged(error)),
          }),
        );
      };
      const reply = await (piece === 0 && content.target !== undefined
        ? this.#inTurn(shard, send, deadlineMs)
        : send());
      if (isLimitReply(reply)) throw new LimitExceeded(reply as ErrorReply);
      if (reply !== 1) throw new Restart("changed");
      onPieceStored?.(id);
    }
    return { id, pieces };
  }

  /** Repeats the first piece of a long string while its leader is busy. The wait takes at most half of the time to the deadline. */
  async #inTurn(shard: ShardId, send: () => Promise<Reply>, deadlineMs: number): Promise<Reply> {
    const untilMs = (this.#writes.nowMs + deadlineMs) / 2;
    for (let attempts = 0; ; attempts++) {
      try {
        return await send();
      } catch (error) {
        const isBusy = error instanceof CremaError && error.code === "CREMA_BUSY";
        if (!isBusy || this.#writes.nowMs >= untilMs) throw error;
      }
      await this.#writes.pause(
        backoffMs(TURN_BACKOFF, attempts) * (0.5 + this.#deps.random.nextU32() / 2 ** 32),
      );
      if (this.#writes.shardMap.version !== this.#layoutVersion) throw misplacedError(shard);
    }
  }

  /** Drops the pieces that no prepared transaction uses. If that fails, they expire. */
  discard(): void {
    for (const { shard, id } of this.#begun.splice(0))
      this.#writes.send(shard, discardOp(id), this.#writes.nowMs + DISCARD_TIMEOUT_MS, {
        reply: () => {},
        fail: () => {},
      });
  }
}
