/**
 * Decides whether the nodes that hold a shard have room for a write. The leader asks before it proposes, so a refused write is in no log.
 * Reads, removals, and writes that add nothing go on. Near a limit, what is proposed and not applied yet counts as held, so that the leader
 * itself never goes beyond it. Other nodes report that they are full by holds, a little later.
 *
 * Estimates can be wrong, and that of a script says nothing. So each log entry also carries the size that its shard may reach, which
 * every replica enforces while it applies the entry.
 */

import type { CreditSource } from "../../../consensus/host/catch-up/credit-source.ts";
import type { NodeId, ShardId } from "../../../foundation/base/ids.ts";
import type { AttemptSink, BatchSink } from "../../../requests/contracts/attempt.ts";
import type { CacheMachine } from "../../../storage/shard/cache-machine.ts";
import type { EntryLimits } from "../../../storage/shard/current-entry.ts";
import { type Growth, NO_GROWTH } from "../../../storage/shard/growth.ts";
import { withReserve } from "../../../storage/shard/metering/reserve.ts";
import type { StageOp } from "../../../storage/shard/transactions/stage-op.ts";
import { decodeIfStage } from "../../../storage/shard-codec/log-op-codec.ts";
import type { Write } from "../write.ts";
import type { CapacityLimits, Holding } from "./capacity-limits.ts";
import { GrowthCredit, grows } from "./growth-credit.ts";
import type { MemoryHeadroom } from "./memory-headroom.ts";
import type { ShardHoldings } from "./shard-holdings.ts";

/** The free memory of the process is divided among at most this many shards, and no share is smaller than the minimum. */
const SHARERS_MAX = 16;
const SHARE_BYTES_MIN = 4 * 1024 * 1024;
/** Enough for a value of any size. */
const TRIAL_BYTES_MIN = 32 * 1024 * 1024;
/** A short key is accounted with several times the bytes that it has in the log. */
const ACCOUNTED_PER_PENDING_BYTE = 4;
/** Upper bounds on what one byte of a batch adds, as by a key of two bytes. */
const GROWTH_PER_BATCH_BYTE: Holding = Object.freeze({ bytes: 32, entries: 1 / 2 });

/** A write of this size counts as pending even far from the ceiling, which a burst of such writes could pass before any is applied. */
export const COUNTED_BYTES_MIN = 32 * 1024;
/** All pieces of a long string but its last are larger than this. */
const PIECE_BYTES_MIN = 512 * 1024;
/** The long strings that are staged on one node at a time. More would share the same bandwidth, and all finish late. */
const UPLOADS_MAX = 3;

type ShardSize = Pick<CacheMachine, "accountedBytes" | "entryCount">;
type Total = Record<keyof Holding, number>;

export class GrowthGate {
  limits: CapacityLimits;
  readonly credit: GrowthCredit;
  readonly held: ShardHoldings;
  readonly #memory: MemoryHeadroom;
  readonly #processMemory: MemoryHeadroom;
  /** Estimated growth of proposed commands that add much more than they carry. */
  readonly #expected = new Map<ShardId, Total>();
  readonly #nowMs: () => number;
  /** Shards that other nodes asked not to let grow, and until when. */
  readonly #holds = new Map<ShardId, Map<NodeId, number>>();
  /** The size of each of these shards at its first and its latest entry during the hold. */
  readonly #sizesOnHold = new Map<ShardId, { readonly first: Holding; readonly now: Holding }>();
  /** Growth that was admitted and is not decided yet. */
  readonly #pending = { bytes: 0, entries: 0 };
  /** The size of the batches that were admitted whole below a limit that refuses, and are not decided yet. */
  #batchBytes = 0;
  /** The number and the size of the uploads whose first pieces are proposed and not applied yet. */
  readonly #beginning = { entries: 0, bytes: 0 };
  readonly counters = { refusals: 0, delays: 0 };
  /** Returns the replicas on this node. */
  replicas: () => Iterable<CacheMachine> = () => [];
  /** This node itself has no room for a write. */
  onFull: () => void = () => {};

  /** `memory`: the bounds that are enforced. `processMemory`: those of the process, whether they are enforced or not. */
  constructor(
    limits: CapacityLimits,
    held: ShardHoldings,
    memory: MemoryHeadroom,
    nowMs: () => number,
    processMemory: MemoryHeadroom = memory,
  ) {
    this.#processMemory = processMemory;
    this.limits = limits;
    this.held = held;
    this.credit = new GrowthCredit(this);
    this.#memory = memory;
    this.#nowMs = nowMs;
  }

  /** `node`, which holds `shard`, is full. */
  hold(shard: ShardId, node: NodeId, forMs: number): void {
    this.#holds.set(shard, (this.#holds.get(shard) ?? new Map()).set(node, this.#nowMs() + forMs));
  }

  /** It has room again. */
  release(shard: ShardId, node: NodeId): void {
    const holders = this.#holds.get(shard);
    holders?.delete(node);
    if (holders?.size !== 0) return;
    this.#holds.delete(shard);
    this.#sizesOnHold.delete(shard);
  }

  /** Returns `held` and the growth that is admitted and not applied yet. */
  withPending({ bytes, entries }: Holding): Holding {
    return { bytes: bytes + this.#pending.bytes, entries: entries + this.#pending.entries };
  }

  /** Returns the sources of credit that limit the growth of the shard of `write`. Usually there are none. */
  sourcesOf(write: Write): readonly CreditSource[] {
    const sources = this.credit.sourcesOf(write);
    if (this.#batchBytes === 0 || !grows(write.growth) || this.#hasRoom(write.growth, this.#batchBytes))
      return sources;
    return [...sources, { cause: "pending", covers: () => false }];
  }

  /** Returns the sink for the `count` commands of a batch, or null if each needs an estimate of its growth. */
  admitBatch({ shard, encoded: { length } }: Write, count: number, sink: BatchSink): BatchSink | null {
    if (!this.#refusesAtLimit) return this.#isOpen(shard) ? sink : null;
    // Half of the room stays for the writes that are admitted singly.
    if (!this.#isOpen(shard) || !this.#hasRoom(NO_GROWTH, 2 * (this.#batchBytes + length))) return null;
    this.#batchBytes += length;
    let left = count;
    const decided = (): void => {
      if (--left === 0) this.#batchBytes -= length;
    };
    return { ...whenDecided(sink, decided), split: () => whenDecided(sink.split(), decided) };
  }

  /** Returns the sink to propose `write` with, or the reason for its refusal. */
  admit(write: Write, sink: AttemptSink): AttemptSink | "busy" | "capacity" {
    const piece = write.encoded.length < PIECE_BYTES_MIN ? null : decodeIfStage(write.encoded);
    const admitted =
      piece?.target === undefined ? this.#admitGrowth(write, sink) : this.#admitPiece(write, piece, sink);
    if (typeof admitted === "string") this.counters[admitted === "busy" ? "delays" : "refusals"]++;
    return admitted;
  }

  #admitGrowth(write: Write, sink: AttemptSink): AttemptSink | "capacity" {
    if (!this.#refusesAtLimit && this.#isOpen(write.shard)) {
      const bytes = this.limits.isLimited ? write.encoded.length : 0;
      return bytes < COUNTED_BYTES_MIN ? sink : counted(this.#pending, { bytes, entries: 0 }, sink);
    }
    if (!grows(write.growth)) return sink;
    const hasRoom = this.#hasRoom(write.growth, 0);
    if ((this.#isOnHold(write.shard) || !hasRoom) && !this.#fitsReserve(write)) {
      if (!hasRoom) this.onFull();
      return "capacity";
    }
    return this.#refusesAtLimit || this.#isTight ? counted(this.#pending, write.growth, sink) : sink;
  }

  /**
   * Lets the uploads of long strings take turns. One begins only if it fits beside what the others have announced. Later it competes only
   * with the bytes that have arrived, so of two that began together the one that is ahead can finish.
   */
  #admitPiece(
    write: Write,
    { id, piece, growth }: StageOp,
    sink: AttemptSink,
  ): AttemptSink | "busy" | "capacity" {
    let { entries: uploads, bytes } = piece === 0 ? this.#beginning : NO_GROWTH;
    for (const { transactions } of this.replicas()) {
      const { parts, announced, arrived } = transactions.stagedBeside(id);
      uploads += piece === 0 ? parts : 0;
      bytes += piece === 0 ? announced : arrived;
    }
    if (uploads >= UPLOADS_MAX || !this.#fits(growth.bytes + bytes))
      return piece === 0 && this.#fits(growth.bytes) ? "busy" : "capacity";
    const admitted = this.#admitGrowth(write, sink);
    if (piece !== 0 || admitted === "capacity") return admitted;
    return counted(this.#beginning, { entries: 1, bytes: growth.bytes }, admitted);
  }

  /** Notes that a proposed command may add `bytes` to `shard`, until it is decided. Returns the sink to propose it with. */
  expect(shard: ShardId, bytes: number, sink: AttemptSink): AttemptSink {
    const expected = this.#expected.get(shard) ?? { bytes: 0, entries: 0 };
    this.#expected.set(shard, expected);
    return counted(expected, { bytes, entries: 0 }, sink);
  }

  /**
   * What `shard`, which holds `size` now, may hold after the entries that are proposed next. The limits are absolute, so entries in flight share
   * them. `pendingBytes`: of its commands that are not applied yet. `stagedBytes`: the growth of its staged parts, which counts against the
   * limit of each further piece.
   */
  limitsOf(shard: ShardId, size: ShardSize, pendingBytes: number, stagedBytes = 0): EntryLimits {
    const { ceiling } = this.limits;
    // Entries of other shards grow at the same time, under other leaders too. Together they must not end the process.
    const sharers = Math.max(1, Math.min(SHARERS_MAX, this.held.replicaCount));
    const share = Math.max(SHARE_BYTES_MIN, this.#processMemory.freeBytes / sharers);
    const replyBytesMax = Math.max(SHARE_BYTES_MIN, share / 2);
    const isOnHold = this.#isOnHold(shard);
    const { freeBytes } = this.#memory;
    const excess = this.#excess(shard, size, isOnHold, freeBytes);
    if (isOnHold) return { bytesMax: size.accountedBytes, keysMax: size.entryCount, replyBytesMax, excess };
    const foreseen =
      (this.#expected.get(shard)?.bytes ?? 0) + stagedBytes + pendingBytes * ACCOUNTED_PER_PENDING_BYTE;
    const bytes = Math.min(ceiling.bytes - this.held.bytes, freeBytes, share + foreseen);
    return {
      bytesMax: size.accountedBytes + Math.max(0, bytes),
      keysMax: size.entryCount + Math.max(0, ceiling.entries - this.held.entries),
      replyBytesMax,
      excess,
    };
  }

  /** How much a cross-shard trial may write to its copies. This node holds them until the commit, wherever their shards are. */
  get trialBytesMax(): number {
    return Math.max(TRIAL_BYTES_MIN, Math.min(this.limits.ceiling.bytes, this.#processMemory.freeBytes / 2));
  }

  /** The bytes that neither the data nor the long strings that are being staged take. */
  get freeBytes(): number {
    let bytes = Math.min(this.limits.ceiling.bytes - this.held.bytes, this.#processMemory.freeBytes);
    for (const { transactions } of this.replicas()) bytes -= transactions.stagedBeside(null).arrived;
    return bytes;
  }

  get #refusesAtLimit(): boolean {
    return this.limits.refuses && this.limits.isLimited;
  }

  get #isTight(): boolean {
    return this.#memory.isNearlyFull || this.credit.isPaced || this.credit.awaitsEviction;
  }

  /** Whether no node that holds `shard` is known to be short of room. */
  #isOpen(shard: ShardId): boolean {
    return (
      !this.#isTight &&
      !this.#isOnHold(shard) &&
      !this.limits.isBeyondCeiling(this.held, { bytes: 1, entries: 1 })
    );
  }

  #isOnHold(shard: ShardId): boolean {
    if (this.#holds.size === 0) return false;
    for (const [node, untilMs] of this.#holds.get(shard) ?? []) {
      if (untilMs > this.#nowMs()) return true;
      this.release(shard, node);
    }
    return false;
  }

  /**
   * How far this node is above its ceiling; undefined if it is not. The excess of another node that is full is unknown, so the growth of the
   * shards that are on hold stands for it.
   */
  #excess(
    shard: ShardId,
    { accountedBytes, entryCount }: ShardSize,
    isOnHold: boolean,
    freeBytes: number,
  ): Holding | undefined {
    const { ceiling } = this.limits;
    let bytes = Math.max(0, this.held.bytes - ceiling.bytes, -freeBytes);
    let entries = Math.max(0, this.held.entries - ceiling.entries);
    if (isOnHold) {
      const now = { bytes: accountedBytes, entries: entryCount };
      this.#sizesOnHold.set(shard, { first: this.#sizesOnHold.get(shard)?.first ?? now, now });
      const sizes = [...this.#sizesOnHold].filter(([each]) => this.#isOnHold(each));
      const grown = (unit: keyof Holding): number =>
        sizes.reduce((sum, [, size]) => sum + size.now[unit] - size.first[unit], 0);
      bytes = Math.max(bytes, grown("bytes"));
      entries = Math.max(entries, grown("entries"));
    }
    return bytes > 0 || entries > 0 ? { bytes: Math.ceil(bytes), entries } : undefined;
  }

  #fitsReserve({ shard, cache, op, growth }: Write): boolean {
    const usesReserve =
      op.type === "prepare" || op.type === "commit"
        ? op.options?.usesReserve
        : "args" in op && cache.commands.find(op.args[0] ?? "")?.moves;
    if (usesReserve !== true) return false;
    const { bytesMax, keysMax } = withReserve(this.limitsOf(shard, cache, 0));
    return (
      cache.accountedBytes + this.#pending.bytes + growth.bytes <= bytesMax &&
      cache.entryCount + this.#pending.entries + growth.entries <= keysMax
    );
  }

  #fits(bytes: number): boolean {
    return !this.limits.isBeyondCeiling(this.held, { bytes, entries: 0 }) && this.#memory.takes(bytes);
  }

  /** Whether `growth` fits beside the pending writes, and the most that batches of `batchBytes` can add. */
  #hasRoom(growth: Growth, batchBytes: number): boolean {
    const bytes = growth.bytes + GROWTH_PER_BATCH_BYTE.bytes * batchBytes;
    const entries = growth.entries + GROWTH_PER_BATCH_BYTE.entries * batchBytes;
    if (this.limits.isBeyondCeiling(this.withPending(this.held), { bytes, entries })) return false;
    return bytes <= 0 || this.#memory.takes(this.#pending.bytes + bytes);
  }
}

/** Adds `growth` to `total` until the outcome of the returned sink is decided. */
export function counted(total: Total, { bytes, entries }: Growth, sink: AttemptSink): AttemptSink {
  total.bytes += bytes;
  total.entries += entries;
  return whenDecided(sink, () => {
    total.bytes -= bytes;
    total.entries -= entries;
  });
}

/** Returns a sink that calls `decided` before it passes an outcome on. */
function whenDecided(sink: AttemptSink, decided: () => void): AttemptSink {
  return {
    answered: (reply, index) => {
      decided();
      sink.answered(reply, index);
    },
    dropped: (why) => {
      decided();
      sink.dropped(why);
    },
  };
}
