/**
 * In a merge, the leader of the child shard copies its keys to the parent shard and keeps that copy up to date. Once the child
 * has retired, which means that it accepts no more writes, the leader tells the parent to absorb the copy. The parent stores the
 * progress, so a new leader of either shard can resume.
 *
 * @see docs/decisions/0062-splits-and-merges.md
 */

import type { Member } from "../../fleet/member/member.ts";
import { RETRY_MS } from "../../foundation/base/backoff.ts";
import { CremaError } from "../../foundation/base/errors.ts";
import type { ShardId } from "../../foundation/base/ids.ts";
import type { Background } from "../../foundation/scheduler/background.ts";
import { promisedReply } from "../../requests/contracts/promised-reply.ts";
import type { ShardService } from "../../requests/replica/shard-service.ts";
import type { ShardWrites } from "../../requests/routing/transactions/shard-writes.ts";
import type { CacheMachine } from "../../storage/shard/cache-machine.ts";
import type { LogOp } from "../../storage/shard/log-op.ts";
import type { BeginCopyOp } from "../../storage/shard/merge/merge-ops.ts";
import type { CopyPosition } from "../../storage/shard/merge/merge-state.ts";
import type { ShardPlacement } from "../../storage/shard/placement/shard-placement.ts";
import type { Reply } from "../../storage/shard/reply.ts";
import type { ChangeLog } from "../../streams/changes/stream/change-log.ts";
import type { ChangeServer } from "../../streams/changes/stream/change-server.ts";
import { type BatchContent, isWalked, nextStep, startOfCopy } from "./copy-batches.ts";
import { MergePace } from "./merge-pace.ts";

const OPERATION_TIMEOUT_MS = 5_000;
/**
 * The pause between two updates of a complete copy. It is short, because the changes of the last pause are copied while the
 * requests of both shards wait.
 */
const STEP_PAUSE_MS = 10;
/** An idle child sends an empty batch this often, and so learns if the copy was lost. */
const IDLE_MS = 1_000;

export interface SendingNode extends Pick<Member, "clock" | "log" | "lifecycle"> {
  readonly shards: ShardService;
  readonly background: Background;
  readonly changeServer: Pick<ChangeServer, "backlogOf" | "memory">;
  readonly router: { readonly writes: ShardWrites };
}

/** Describes the merge of one child with its parent. */
export interface PairMerge extends Pick<BeginCopyOp, "halvings" | "mapVersion" | "placement"> {
  /** The placement of the parent after the merge. */
  readonly merged: ShardPlacement;
  /** Whether the cluster map already routes the child's requests to the parent. */
  readonly isHalving: boolean;
}

export class ChildSender {
  /** Whether the parent has received every key. The latest changes may still be missing. */
  isCopied = false;
  readonly #node: SendingNode;
  readonly #shard: ShardId;
  readonly #cache: CacheMachine;
  readonly #currentMerge: () => PairMerge | null;
  #isStopped = false;
  #wake: (() => void) | null = null;
  #ticket = 0;
  #batches = 0;

  /** `currentMerge` must return null once this node no longer leads the child, or the merge is over. */
  constructor(node: SendingNode, shard: ShardId, cache: CacheMachine, currentMerge: () => PairMerge | null) {
    this.#node = node;
    this.#shard = shard;
    this.#cache = cache;
    this.#currentMerge = currentMerge;
  }

  /**
   * Copies the child until this sender is no longer needed. It keeps polling the parent after the copy has been absorbed, because
   * a forced recovery can roll the parent back.
   */
  async run(): Promise<void> {
    for (let merge = this.#merge; merge !== null; merge = this.#merge) {
      let isAbsorbed = false;
      try {
        isAbsorbed = await this.#attempt(merge);
      } catch (error) {
        if (!(error instanceof CremaError)) throw error;
        this.#node.log(
          "debug",
          `copying shard ${this.#shard} to its parent failed, retrying: ${error.message}`,
        );
      }
      this.isCopied = false;
      await this.#pause(isAbsorbed ? IDLE_MS : RETRY_MS.urgent);
    }
  }

  /** Ends a pause, because the child may have retired. */
  wake(): void {
    this.#wake?.();
  }

  get #merge(): PairMerge | null {
    const { lifecycle, shards } = this.#node;
    const isCurrent =
      !this.#isStopped && !lifecycle.isClosed && shards.machine(this.#shard)?.cache === this.#cache;
    const merge = isCurrent ? this.#currentMerge() : null;
    this.#isStopped = merge === null;
    return merge;
  }

  /** Returns whether the parent has absorbed the child. */
  async #attempt(merge: PairMerge): Promise<boolean> {
    let begun = await this.#begin(merge, true);
    const log = await this.#node.changeServer.backlogOf(this.#shard);
    if (begun === "absorbed" || begun === "busy" || log === null || this.#merge === null)
      return begun === "absorbed";
    const status = begun === null ? null : log.statusOf(begun);
    // If a forced recovery has rolled the child back, the parent's copy is the best remaining version of its keys.
    if (begun !== null && (status === "ahead" || status === "forked") && merge.isHalving && isWalked(begun))
      return this.#finish(merge, "salvage");
    if (begun !== null && status !== "held") begun = await this.#begin(merge, false);
    if (begun === "absorbed" || begun === "busy") return begun === "absorbed";
    const pace = new MergePace(this.#node.changeServer.memory.bytesMax, merge.placement.shardCount);
    const sources = this.#node.shards.group(this.#shard)?.creditSources;
    sources?.add(pace);
    try {
      if (!(await this.#copy(merge, begun, pace))) return false;
    } finally {
      sources?.delete(pace);
    }
    return this.#finish(merge, "absorb");
  }

  /** Begins or resumes the copy on the parent. Returns its position, or null if the copy is empty. */
  async #begin(
    { halvings, mapVersion, placement }: PairMerge,
    resumes: boolean,
  ): Promise<CopyPosition | null | "absorbed" | "busy"> {
    const reply = await this.#send(placement, {
      type: "begin-copy",
      halvings,
      mapVersion,
      placement,
      resumes,
    });
    if (!Array.isArray(reply)) return reply === null ? "absorbed" : "busy";
    const [ticket = 0, sequence, check = 0, walkedTo = 0, walkEnd = 0, revision = 0] =
      reply as readonly number[];
    this.#ticket = ticket;
    this.#batches = 0;
    return sequence === undefined ? null : { sequence, check, walkedTo, walkEnd, revision };
  }

  /** Returns true when the child has retired and the copy is final, and false if it has to be begun again. */
  async #copy(merge: PairMerge, start: CopyPosition | null, pace: MergePace): Promise<boolean> {
    const { changeServer, clock } = this.#node;
    const cache = this.#cache;
    let [position, sentAtMs] = [start, Number.NEGATIVE_INFINITY];
    for (;;) {
      const log = await changeServer.backlogOf(this.#shard);
      if (log === null || this.#merge === null) return false;
      position ??= startOfCopy(cache, log);
      if (log.statusOf(position) !== "held") return false;
      pace.position = { log, sequence: position.sequence };
      const { isRetired } = cache.merger.state;
      if (isRetired || !isUpToDate(position, log) || clock.nowMs() - sentAtMs >= IDLE_MS) {
        sentAtMs = clock.nowMs();
        const step = nextStep(cache, log, position);
        if (!(await this.#sendBatches(merge, step.batches, step.position, pace))) return false;
        position = step.position;
      }
      this.isCopied = isWalked(position);
      if (this.isCopied && isRetired) return true;
      if (!cache.merger.state.isRetired)
        await (this.isCopied ? this.#pause(STEP_PAUSE_MS) : this.#nextTurn());
    }
  }

  async #sendBatches(
    { placement }: PairMerge,
    batches: Iterable<BatchContent>,
    end: CopyPosition,
    pace: MergePace,
  ): Promise<boolean> {
    const send = async (
      { records, deadlines, sideRecords, bytes }: BatchContent,
      position: CopyPosition | null,
    ): Promise<boolean> => {
      const group = this.#node.shards.group(this.#shard);
      if (group === undefined || this.#merge === null) return false;
      // The time is rounded down, so that no key expires early.
      const nowMs = Math.floor(group.machineClock.nowMs());
      const epochMs = Math.round(this.#cache.clockMarks?.epochMs ?? 0);
      const head = {
        type: "copy-batch",
        ticket: this.#ticket,
        number: this.#batches++,
        position,
        nowMs,
        epochMs,
      } as const;
      const reply = await this.#send(placement, { ...head, records, deadlines, sideRecords });
      pace.sent(bytes);
      return reply === 1;
    };
    let previous: BatchContent | null = null;
    for (const batch of batches) {
      if (previous !== null && !(await send(previous, null))) return false;
      previous = batch;
    }
    return send(previous as BatchContent, end);
  }

  async #finish({ halvings, merged }: PairMerge, role: "absorb" | "salvage"): Promise<boolean> {
    const child = this.#cache.merger.counters;
    return (
      (await this.#send(merged, {
        type: "merge",
        role,
        halvings,
        placement: merged,
        child,
        ticket: this.#ticket,
      })) === 1
    );
  }

  #send({ shard }: ShardPlacement, command: LogOp): Promise<Reply> {
    const { writes } = this.#node.router;
    return promisedReply((sink) =>
      writes.send(shard as ShardId, command, writes.nowMs + OPERATION_TIMEOUT_MS, sink),
    );
  }

  #nextTurn(): Promise<void> {
    return new Promise((resolve) => this.#node.background.queue("copying a shard to its parent", resolve));
  }

  #pause(ms: number): Promise<void> {
    return new Promise((resolve) => {
      const timer = this.#node.clock.setTimer(ms, resolve);
      this.#wake = () => {
        timer.cancel();
        resolve();
      };
    });
  }
}

function isUpToDate(position: CopyPosition, { head }: ChangeLog): boolean {
  return isWalked(position) && position.sequence === head.sequence;
}
