/**
 * Refuses writes that would make a shard grow when some node that holds it has no room and removes nothing: by its
 * policy, or because eviction is stuck. The leader refuses before it proposes, so a refused write is in no log. Reads,
 * removals, and writes that add nothing go on.
 *
 * With the policy `none` what is proposed and not applied yet counts as held, so that the leader itself never goes
 * beyond its limit. Other nodes are heard of by holds, a little later.
 *
 * Estimates can be wrong, and that of a script says nothing. So each log entry also carries the size that its shard may reach, which
 * every replica enforces while it applies the entry.
 */

import type { NodeId, ShardId } from "../../../foundation/base/ids.ts";
import { ByteReader } from "../../../foundation/encoding/byte-reader.ts";
import type { AttemptSink } from "../../../requests/contracts/attempt.ts";
import type { CacheMachine } from "../../../storage/shard/cache-machine.ts";
import type { EntryLimits } from "../../../storage/shard/current-entry.ts";
import { type Growth, NO_GROWTH } from "../../../storage/shard/growth.ts";
import type { LogOp } from "../../../storage/shard/log-op.ts";
import { withReserve } from "../../../storage/shard/metering/reserve.ts";
import type { Reply } from "../../../storage/shard/reply.ts";
import { decodeIfStage, decodeSessionOp } from "../../../storage/shard-codec/log-op-codec.ts";
import type { ShardMachine } from "../shard-machine.ts";
import type { CapacityLimits, Holding } from "./capacity-limits.ts";
import { EvictionLag } from "./eviction-lag.ts";
import type { MemoryHeadroom } from "./memory-headroom.ts";
import type { ShardHoldings } from "./shard-holdings.ts";

/** The free memory of the process is divided among at most this many shards, and no share is smaller than the minimum. */
const SHARERS_MAX = 16;
const SHARE_BYTES_MIN = 4 * 1024 * 1024;
/** Enough for a value of any size. */
const TRIAL_BYTES_MIN = 32 * 1024 * 1024;
/** A short key is accounted with several times the bytes that it has in the log. */
const ACCOUNTED_PER_PENDING_BYTE = 4;

/** A write of this size counts as pending even far from the ceiling, which a burst of such writes could pass before any is applied. */
export const COUNTED_BYTES_MIN = 32 * 1024;
/** All pieces of a long string but its last are larger than this. */
const PIECE_BYTES_MIN = 512 * 1024;
/** The long strings that are staged on one node at a time. More would share the same bandwidth, and all finish late. */
const UPLOADS_MAX = 3;

type ShardSize = Pick<CacheMachine, "accountedBytes" | "entryCount">;

export class GrowthGate {
  limits: CapacityLimits;
  readonly evictionLag: EvictionLag;
  readonly #held: ShardHoldings;
  readonly #memory: MemoryHeadroom;
  readonly #processMemory: MemoryHeadroom;
  /** Estimated growth of proposed commands that add much more than they carry. */
  readonly #expected = new Map<ShardId, number>();
  readonly #nowMs: () => number;
  /** Shards that other nodes asked not to let grow, and until when. */
  readonly #holds = new Map<ShardId, Map<NodeId, number>>();
  /** The size of each of these shards at its first and its latest entry during the hold. */
  readonly #sizesOnHold = new Map<ShardId, { readonly first: Holding; readonly now: Holding }>();
  /** By shard and node, the size beyond which writes wait, and until when. @see growth-pace.ts */
  readonly #paces = new Map<ShardId, Map<NodeId, { readonly allowed: Holding; readonly untilMs: number }>>();
  /** By shard and session, the sequence number of a write that was delayed since the last sweep. */
  readonly #delayed = new Map<string, number>();
  /** Growth that was admitted and is not decided yet. */
  readonly #pending = { bytes: 0, entries: 0 };
  /** The uploads whose first pieces are proposed and not applied yet. */
  readonly #beginning = { uploads: 0, bytes: 0 };
  readonly counters = { refusals: 0, delays: 0 };
  /** Writes wait while all replicas here together hold more. Unlike a pace, it covers the children of a split at once. */
  allowed: Holding | null = null;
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
    this.#held = held;
    this.evictionLag = new EvictionLag(this, held, this.#pending);
    this.#memory = memory;
    this.#nowMs = nowMs;
  }

  /** `node`, which holds `shard`, is full. */
  hold(shard: ShardId, node: NodeId, forMs: number): void {
    const untilMs = this.#nowMs() + forMs;
    const holders = this.#holds.get(shard);
    if (holders === undefined) this.#holds.set(shard, new Map([[node, untilMs]]));
    else holders.set(node, untilMs);
  }

  /** It has room again. */
  release(shard: ShardId, node: NodeId): void {
    const holders = this.#holds.get(shard);
    holders?.delete(node);
    if (holders?.size !== 0) return;
    this.#holds.delete(shard);
    this.#sizesOnHold.delete(shard);
  }

  /** For `forMs`, writes wait while `shard` holds more than `node` has `allowed`. */
  pace(shard: ShardId, node: NodeId, allowed: Holding, forMs: number): void {
    const paces = this.#paces.get(shard) ?? new Map();
    this.#paces.set(shard, paces.set(node, { allowed, untilMs: this.#nowMs() + forMs }));
  }

  /** Whether writes to some shard may have to wait, for this node or another. */
  get isPaced(): boolean {
    return this.allowed !== null || this.#paces.size > 0;
  }

  /** Forgets the paces that were not renewed. */
  sweep(): void {
    this.#delayed.clear();
    this.evictionLag.sweep(this.#nowMs(), () =>
      [...this.replicas()].reduce((sum, { statistics }) => sum + statistics.evictions, 0),
    );
    for (const [shard, paces] of this.#paces) {
      for (const [node, { untilMs }] of paces) if (untilMs <= this.#nowMs()) paces.delete(node);
      if (paces.size === 0) this.#paces.delete(shard);
    }
  }

  /** Whether `command` has to wait: because it would let `shard` outgrow its pace or eviction, or because it must not overtake such a command. */
  delays(shard: ShardId, { cache }: ShardMachine, command: Uint8Array): boolean {
    const { slowsWriters } = this.evictionLag;
    if (!this.isPaced && !slowsWriters) {
      if (this.#delayed.size > 0) this.#delayed.clear();
      return false;
    }
    const exceeds = ({ bytes, entries }: Holding, allowed: Holding): boolean =>
      bytes + this.#pending.bytes > allowed.bytes || entries + this.#pending.entries > allowed.entries;
    const size = { bytes: cache.accountedBytes, entries: cache.entryCount };
    const isAhead =
      (this.allowed !== null && exceeds(this.#held, this.allowed)) ||
      [...(this.#paces.get(shard)?.values() ?? [])].some(({ allowed }) => exceeds(size, allowed));
    if (!isAhead && !slowsWriters && this.#delayed.size === 0) return false;
    const { session, sequence, command: op } = decodeSessionOp(new ByteReader(command));
    // Other shards hold key locks until these steps are applied. The growth of a transaction is paced when it prepares.
    if (op.type === "end" || op.type === "decide") return false;
    const lane = `${shard} ${session}`;
    const isBehindDelayed = sequence > (this.#delayed.get(lane) ?? sequence);
    if (!isBehindDelayed) {
      const exceedsPace = isAhead && op.type !== "commit";
      const growth = exceedsPace || slowsWriters ? cache.growthOf(op) : NO_GROWTH;
      const grows = growth.bytes > 0 || growth.entries > 0;
      if (!grows || !(exceedsPace || this.evictionLag.delays(growth))) {
        this.#delayed.delete(lane);
        return false;
      }
      this.#delayed.set(lane, sequence);
    }
    this.counters.delays++;
    return true;
  }

  /** Whether commands are proposed now without an estimate of their growth. */
  admitsAll(shard: ShardId): boolean {
    return (
      !this.#countsPending && !this.#isOnHold(shard) && !this.limits.isBeyondCeiling(this.#held, ANYTHING)
    );
  }

  /** The sink to propose `command` with, or null when it is refused. */
  admit(shard: ShardId, machine: ShardMachine, command: Uint8Array, sink: AttemptSink): AttemptSink | null {
    if (command.length >= PIECE_BYTES_MIN && !this.#hasRoomForPiece(command)) {
      this.counters.refusals++;
      return null;
    }
    if (this.admitsAll(shard))
      return command.length >= COUNTED_BYTES_MIN && this.limits.isLimited
        ? this.#counted({ bytes: command.length, entries: 0 }, sink)
        : sink;
    const onHold = this.#isOnHold(shard);
    const op = decodeSessionOp(new ByteReader(command)).command;
    const growth = machine.cache.growthOf(op);
    if (growth.bytes <= 0 && growth.entries <= 0) return sink;
    const hasRoom = this.#hasRoom(growth);
    if ((onHold || !hasRoom) && !this.#fitsReserve(shard, machine.cache, op, growth)) {
      this.counters.refusals++;
      if (!hasRoom) this.onFull();
      return null;
    }
    return this.#countsPending ? this.#counted(growth, sink) : sink;
  }

  /**
   * Lets uploads of long strings take turns. Returns the sink to propose `command` with, or null if it begins an upload that has to wait:
   * enough others are running, or they have announced the memory that it needs.
   */
  admitUpload(command: Uint8Array, sink: AttemptSink): AttemptSink | null {
    if (command.length < PIECE_BYTES_MIN) return sink;
    const op = decodeIfStage(command);
    if (op?.target === undefined || op.piece !== 0) return sink;
    const beginning = this.#beginning;
    let { uploads, bytes } = beginning;
    for (const { transactions } of this.replicas()) {
      const { parts, announced } = transactions.stagedBeside(op.id);
      uploads += parts;
      bytes += announced;
    }
    // An upload that does not fit even alone goes on, and is refused for its size.
    if (this.#fits(op.growth.bytes) && (uploads >= UPLOADS_MAX || !this.#fits(op.growth.bytes + bytes))) {
      this.counters.delays++;
      return null;
    }
    beginning.uploads++;
    beginning.bytes += op.growth.bytes;
    return whenDecided(sink, () => {
      beginning.uploads--;
      beginning.bytes -= op.growth.bytes;
    });
  }

  /** Notes that a proposed command may add `bytes` to `shard`, until it is decided. Returns the sink to propose it with. */
  expect(shard: ShardId, bytes: number, sink: AttemptSink): AttemptSink {
    this.#expected.set(shard, (this.#expected.get(shard) ?? 0) + bytes);
    return whenDecided(sink, () => {
      const left = (this.#expected.get(shard) ?? 0) - bytes;
      if (left > 0) this.#expected.set(shard, left);
      else this.#expected.delete(shard);
    });
  }

  /**
   * What `shard`, which holds `size` now, may hold after the entries that are proposed next. The limits are absolute, so entries in flight share
   * them. `pendingBytes`: of its commands that are not applied yet. `stagedBytes`: the growth of its staged parts, which counts against the
   * limit of each further piece.
   */
  limitsOf(shard: ShardId, size: ShardSize, pendingBytes: number, stagedBytes = 0): EntryLimits {
    const { ceiling } = this.limits;
    // Entries of other shards grow at the same time, under other leaders too. Together they must not end the process.
    const sharers = Math.max(1, Math.min(SHARERS_MAX, this.#held.replicaCount));
    const share = Math.max(SHARE_BYTES_MIN, this.#processMemory.freeBytes / sharers);
    const replyBytesMax = Math.max(SHARE_BYTES_MIN, share / 2);
    const isOnHold = this.#isOnHold(shard);
    const { freeBytes } = this.#memory;
    const excess = this.#excess(shard, size, isOnHold, freeBytes);
    if (isOnHold) return { bytesMax: size.accountedBytes, keysMax: size.entryCount, replyBytesMax, excess };
    const foreseen =
      (this.#expected.get(shard) ?? 0) + stagedBytes + pendingBytes * ACCOUNTED_PER_PENDING_BYTE;
    const bytes = Math.min(ceiling.bytes - this.#held.bytes, freeBytes, share + foreseen);
    return {
      bytesMax: size.accountedBytes + Math.max(0, bytes),
      keysMax: size.entryCount + Math.max(0, ceiling.entries - this.#held.entries),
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
    let bytes = Math.min(this.limits.ceiling.bytes - this.#held.bytes, this.#processMemory.freeBytes);
    for (const { transactions } of this.replicas()) bytes -= transactions.stagedBeside(null).arrived;
    return bytes;
  }

  get #countsPending(): boolean {
    return (
      (this.limits.refuses && this.limits.isLimited) ||
      this.#memory.isNearlyFull ||
      this.isPaced ||
      this.evictionLag.slowsWriters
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
    let bytes = Math.max(0, this.#held.bytes - ceiling.bytes, -freeBytes);
    let entries = Math.max(0, this.#held.entries - ceiling.entries);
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

  #fitsReserve(shard: ShardId, cache: CacheMachine, op: LogOp, growth: Growth): boolean {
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

  /**
   * Whether the long string of which `command` may be a piece fits beside those that are being staged on all replicas here. An upload that
   * has begun competes only with the bytes that have arrived, so of two that began together the one that is ahead can finish.
   */
  #hasRoomForPiece(command: Uint8Array): boolean {
    const op = decodeIfStage(command);
    if (op?.target === undefined) return true;
    let bytes = op.growth.bytes;
    for (const { transactions } of this.replicas()) {
      const { arrived, announced } = transactions.stagedBeside(op.id);
      bytes += op.piece === 0 ? announced : arrived;
    }
    return this.#fits(bytes);
  }

  #fits(bytes: number): boolean {
    return !this.limits.isBeyondCeiling(this.#held, { bytes, entries: 0 }) && this.#memory.takes(bytes);
  }

  #hasRoom(growth: Growth): boolean {
    const withPending = {
      bytes: this.#held.bytes + this.#pending.bytes,
      entries: this.#held.entries + this.#pending.entries,
    };
    if (this.limits.isBeyondCeiling(withPending, growth)) return false;
    return growth.bytes <= 0 || this.#memory.takes(this.#pending.bytes + growth.bytes);
  }

  #counted({ bytes, entries }: Growth, sink: AttemptSink): AttemptSink {
    this.#pending.bytes += bytes;
    this.#pending.entries += entries;
    return whenDecided(sink, () => {
      this.#pending.bytes -= bytes;
      this.#pending.entries -= entries;
    });
  }
}

/** Returns a sink that calls `decided` before it passes an outcome on. */
export function whenDecided(sink: AttemptSink, decided: () => void): AttemptSink {
  return {
    answered: (reply: Reply, index: number) => {
      decided();
      sink.answered(reply, index);
    },
    dropped: (why) => {
      decided();
      sink.dropped(why);
    },
    appliedLater: (reply, index) => sink.appliedLater?.(reply, index),
  };
}

const ANYTHING: Growth = Object.freeze({ bytes: 1, entries: 1 });
