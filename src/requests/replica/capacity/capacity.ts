/**
 * Keeps this node within its limits, with every replica it holds, whoever leads them. Nothing is ever dropped here: what
 * has to go is chosen by the leader of its shard and removed by a committed entry, so that replicas stay equal.
 *
 * A node that holds too much works out how much each of its shards may keep. Those it leads it brings there itself, in
 * the turn in which the limit was passed; the leaders of the others are asked, if they have not done so by themselves
 * within a sweep (they mostly have: they hold the same data). Where nothing may be removed, growth is refused instead.
 */

import type { RaftGroup } from "../../../consensus/host/raft-group.ts";
import type { LogLevel, NodeEvent } from "../../../fleet/member/node-events.ts";
import { SPLIT_FILL } from "../../../fleet/placement/planner.ts";
import { FULL, type MachineCapacity } from "../../../fleet/placement/usage.ts";
import { type NodeId, type ShardId, SYSTEM_GROUP, shardOfGroup } from "../../../foundation/base/ids.ts";
import type { NodeOptions } from "../../../foundation/config/options.ts";
import type { Clock } from "../../../foundation/ports/clock.ts";
import type { DataBounds } from "../../../foundation/ports/machine.ts";
import { IDLE, SOON, type Tasks } from "../../../foundation/scheduler/tasks.ts";
import type { CallSpec } from "../../../network/transport/call.ts";
import type { Rpc } from "../../../network/transport/rpc.ts";
import type { CacheMachine } from "../../../storage/shard/cache-machine.ts";
import type { ShardCommands } from "../../../storage/shard/execution/command-table.ts";
import type { Query } from "../../../storage/shard/query.ts";
import { HeatMeter } from "../../../storage/store/heat.ts";
import { ENGINE_COSTS } from "../../../storage/store/memory-cost.ts";
import { ShardMachine } from "../shard-machine.ts";
import type { ShardService } from "../shard-service.ts";
import { CapacityLimits, type Holding } from "./capacity-limits.ts";
import { KEYS_USED, MAKE_ROOM, type RoomRequest, type UsedKeys } from "./capacity-messages.ts";
import { earlyTargets } from "./expected-sizes.ts";
import { ExpiringKeys } from "./expiring-keys.ts";
import { fairShare } from "./fair-share.ts";
import { GrowthGate } from "./growth-gate.ts";
import { GrowthPace } from "./growth-pace.ts";
import { IdleRemoval } from "./idle-removal.ts";
import { type HeldBytes, MemoryHeadroom } from "./memory-headroom.ts";
import { ShardEvictions } from "./shard-evictions.ts";
import { ShardHoldings } from "./shard-holdings.ts";
import { UseHints } from "./use-hints.ts";

/** Other leaders are asked at most so often. */
const ASK_EVERY_MS = 200;
/** A shard that was asked not to grow may grow again so long after the last time, if nobody says so before. */
const HOLD_MS = 2_000;
/** A pace ends unless it is renewed within this time. */
const PACE_MS = 1_000;
/** While this much memory is free, plain entries of this size together wait for the next count. A sweep counts them within 100 ms. */
const UNCOUNTED = Object.freeze({ bytesMax: 64 * 1024, freeBytesMin: 64 * 1024 * 1024 });
const HINTS_EVERY_MS = 1_000;
/** The interval at which data beside the shards is checked. Its growth causes no wake-up. */
const BESIDE_CHECK_MS = 1_000;
/** Where writes will be refused at a limit, people are warned before; again after it has been left this far. */
export const NEAR_SHARE = 0.8;
const FAR_SHARE = 0.7;
const LEFT_SHARE = 0.9;
/** Placement relies on a volatile policy to make room only if this share of the keys has an expiry. */
const EXPIRING_SHARE_MIN = 0.75;

/** What it needs of the node. */
export interface CapacityDeps {
  readonly self: NodeId;
  readonly clock: Clock;
  readonly tasks: Tasks;
  readonly options: NodeOptions;
  /** What its process can take; null: as much as comes. */
  readonly memory: DataBounds | null;
  /** The same, where a memory limit is set instead. */
  readonly processMemory: DataBounds | null;
  /** Its part of the limits and of the memory, when it holds these shards. Default 1. @see worker-share.ts */
  share?(held: Iterable<ShardId>): number;
  /** The present layout, if an automatic split would free memory on a node with so many replicas. @see growth-pace.ts */
  layoutToRelieve?(replicas: number, evicts: boolean): string | null;
  /** @see limit-scale.ts */
  limitScale?(): number;
  /** What lies in its memory beside the shards. */
  readonly beside: HeldBytes;
  /** Returns the sizes of the replicas after the arriving snapshots. @see expected-sizes.ts */
  readonly expectedSizes?: () => ReadonlyMap<ShardId, number>;
  readonly shards: ShardService;
  readonly calls: Rpc;
  readonly commands: ShardCommands;
  groups(): Iterable<RaftGroup<unknown>>;
  leaderOf(shard: ShardId): NodeId | null;
  emit(event: NodeEvent): void;
  log(level: LogLevel, message: string): void;
}

export class Capacity {
  #limits: CapacityLimits;
  #options: NodeOptions;
  readonly #expiring = new ExpiringKeys();
  readonly held = new ShardHoldings();
  readonly #memory: MemoryHeadroom;
  readonly #processMemory: MemoryHeadroom;
  #share = 1;
  readonly gate: GrowthGate;
  /** For the machines of this node. */
  readonly meter: HeatMeter;
  readonly #node: CapacityDeps;
  readonly #evictions: ShardEvictions;
  #idle: IdleRemoval;
  readonly #hints: UseHints;
  readonly #pace = new GrowthPace();
  /** Set while pacing would begin at a higher fill, which a burst can pass between two sweeps. */
  #awaitedRelief: string | null = null;
  /** The shards whose replicas have reached the limits of the storage engine. */
  readonly #fullShards = new Set<ShardId>();
  /** Leaders that have not answered yet. */
  readonly #asked = new Set<NodeId>();
  /** Shards whose leaders were asked not to let them grow. */
  readonly #heldBack = new Set<ShardId>();
  readonly #counters = { asks: 0, callsFailed: 0, hintsSent: 0, hintsReceived: 0 };
  #checkScheduled = false;
  /** The bytes of the ordered indexes that were begun since all replicas were last counted. */
  #newIndexBytes = 0;
  /** The bytes of plain entries that may still be applied before the next count. */
  #bytesUntilCount = 0;
  /** The limit was passed, and has not been left by far since. */
  #reached = false;
  /** It was said that the node will soon be full. */
  #warned = false;
  /** It was over its limit at the last sweep, too. */
  #wasOver = false;
  #askedAtMs = Number.NEGATIVE_INFINITY;

  constructor(node: CapacityDeps) {
    const { clock, options, shards, calls } = node;
    this.#node = node;
    this.#hints = new UseHints(node.commands);
    this.#options = options;
    this.#limits = new CapacityLimits(options);
    const { idleTtlMs, usesMax } = this.limits;
    const nowMs = (): number => clock.nowMs();
    this.meter = new HeatMeter(usesMax, idleTtlMs > 0 ? nowMs : null, idleTtlMs);
    this.#memory = new MemoryHeadroom(node.memory, this.held, node.beside);
    this.#processMemory = new MemoryHeadroom(node.memory ?? node.processMemory, this.held, node.beside);
    this.gate = new GrowthGate(this.limits, this.held, this.#memory, nowMs, this.#processMemory);
    this.gate.replicas = () =>
      [...node.groups()].flatMap(({ machine }) => (machine instanceof ShardMachine ? machine.cache : []));
    // A write may be too large for a node that is not full.
    this.gate.onFull = () => this.#tellCrossing(this.usedShare >= LEFT_SHARE);
    this.#evictions = new ShardEvictions(shards, clock);
    this.#idle = new IdleRemoval(idleTtlMs, this.#evictions, nowMs);
    node.tasks.add(() => this.#sweep());
    node.tasks.every(HINTS_EVERY_MS, () => this.#sendHints());
    calls.handle(MAKE_ROOM, (request, { node }) => this.#makeRoomFor(request, node));
    calls.handle(KEYS_USED, (used) => this.#noteUsed(used));
  }

  get limits(): CapacityLimits {
    return this.#limits;
  }

  /** What all replicas together can hold before keys are evicted or writes are refused. Infinity: no limit. */
  get shardLimit(): Holding & HeldBytes {
    const { memory, processMemory, beside } = this.#node;
    const { allBytes = Number.POSITIVE_INFINITY, heapBytes = Number.POSITIVE_INFINITY } =
      memory ?? processMemory ?? {};
    const { bytes, entries } = this.#limits.limit;
    return {
      bytes: Math.min(bytes, Math.max(0, allBytes * this.#share - beside.bytes)),
      entries,
      heapBytes: Math.max(0, heapBytes - beside.heapBytes),
    };
  }

  /** The limits of the whole machine, for placement. The heap and the reserved memory are those of this process. */
  get ofMachine(): MachineCapacity {
    const { memory, processMemory, beside } = this.#node;
    const none = Number.POSITIVE_INFINITY;
    const { bytes, entries } = new CapacityLimits(this.#options).limit;
    const processBytes = processMemory?.allBytes ?? none;
    const allBytes = Math.min(memory?.allBytes ?? none, processBytes);
    const limit = {
      bytes: Math.min(bytes, allBytes),
      entries,
      heapBytes: (memory ?? processMemory)?.heapBytes ?? none,
    };
    // Data beside the shards counts against the memory of the process, but not against a configured limit.
    const reservedBytes = Math.max(0, beside.bytes - (allBytes > bytes ? allBytes - bytes : 0));
    return {
      limit,
      reserved: { bytes: reservedBytes, entries: 0, heapBytes: beside.heapBytes },
      fatalBytes: bytes === none ? processBytes : this.limits.refuses ? Math.max(bytes, processBytes) : none,
      evicts: this.#makesRoom,
    };
  }

  /** Whether eviction could make room for further replicas, so that no write would be refused. */
  get #makesRoom(): boolean {
    const { isLimited, volatile, refuses } = this.limits;
    if (!isLimited || !this.#evicts || this.#memory.usedShare >= FULL) return false;
    if (volatile === null || this.held.entries === 0) return true;
    return !refuses && this.#expiring.count >= EXPIRING_SHARE_MIN * this.held.entries;
  }

  /** There is no room for even the smallest key, and eviction is not about to make any. */
  get isFull(): boolean {
    return this.#isAtCeiling && !this.gate.credit.awaitsEviction;
  }

  get #isAtCeiling(): boolean {
    return this.#limits.isBeyondCeiling(this.held, { bytes: ENGINE_COSTS.entryBytes, entries: 1 });
  }

  /**
   * Keeps another limit, or by another policy, from now on. Keys whose use was not noted so far count as unused. Settles when the leaders of its
   * shards know whether they may let them grow, or do not answer. `isDerived` says that the memory limit was derived from the memory of the
   * process. A cache runs at such a limit, so the nearby bound of the process must not refuse its writes.
   */
  async changeLimits(
    changed: Pick<NodeOptions, "maxMemoryBytes" | "maxEntries" | "evictionPolicy">,
    isDerived = false,
  ): Promise<void> {
    this.#memory.isHeapOnly = isDerived && changed.evictionPolicy !== "none";
    this.#setLimits({ ...this.#node.options, ...changed });
    await Promise.all([...this.#requests(false)].map(([leader, request]) => this.#ask(leader, request)));
  }

  /** Follows a change of the option `idleTtlMs`. Every key counts as used now. */
  followIdleTtl(): void {
    const { clock, options } = this.#node;
    const { idleTtlMs } = options;
    const nowMs = (): number => clock.nowMs();
    this.meter.measureIdle(idleTtlMs > 0 ? nowMs : null, idleTtlMs);
    this.#idle = new IdleRemoval(idleTtlMs, this.#evictions, nowMs);
    this.#setLimits({ ...this.#options, idleTtlMs });
  }

  #setLimits(options: CapacityDeps["options"]): void {
    this.#options = options;
    this.#limits = new CapacityLimits(options, false, this.#share);
    this.meter.usesMax = this.#limits.usesMax;
    this.gate.limits = this.#limits;
    this.#recount();
    this.#node.tasks.wake();
  }

  /** It matters how much is held. */
  get counts(): boolean {
    return this.limits.isLimited || this.#memory.isBounded;
  }

  /** Of the limit that is nearest; 0 without limits. */
  get usedShare(): number {
    const { bytes, entries } = this.limits.limit;
    return Math.max(this.held.bytes / bytes, this.held.entries / entries, this.#memory.usedShare);
  }

  /** Whether splits and moves are urgent, because writers wait for them or the node is near its limit. */
  get needsRelief(): boolean {
    return this.gate.credit.isPaced || this.usedShare >= NEAR_SHARE;
  }

  /** The used share of the nearest limit at which writes are refused. A limit that eviction keeps does not count. */
  get refusalShare(): number {
    return this.limits.refuses ? this.usedShare : this.#memory.usedShare;
  }

  /** Returns whether a replica may begin an ordered index of `bytes`. It must fit, unless any key may be evicted to make room for it. */
  reserveIndex(bytes: number): boolean {
    if (!this.counts) return true;
    // The indexes of all shards begin in one turn. Counting each time would take quadratic time.
    this.#newIndexBytes += bytes;
    const { refuses, volatile, limit } = this.#limits;
    const evictsFreely = !refuses && volatile === null && this.#newIndexBytes < limit.bytes / 2;
    const fits = evictsFreely || this.held.bytes + this.#newIndexBytes <= limit.bytes;
    const isAllowed = fits && this.#memory.takes(this.#newIndexBytes);
    if (isAllowed) this.#node.tasks.wake();
    else this.#newIndexBytes -= bytes;
    return isAllowed;
  }

  /** For what lies beside the shards. */
  hasMemoryFor(bytes: number): boolean {
    return this.#memory.takes(bytes);
  }

  /**
   * Counts the replica of `shard` after a change. `plainBytes` is the size of an entry that grows it only in proportion, and otherwise
   * infinite. A node without a limit, and with much free memory, counts such entries together.
   */
  changed(shard: ShardId, cache: CacheMachine, plainBytes = Number.POSITIVE_INFINITY): void {
    if (cache.isFull || this.#fullShards.size > 0) this.#holdWhileFull(shard, cache.isFull);
    this.#bytesUntilCount -= plainBytes;
    const { isLimited } = this.#limits;
    if (!isLimited && !this.gate.credit.isPaced && (this.#bytesUntilCount > 0 || !this.#memory.isBounded))
      return;
    this.#count(shard, cache);
    if (this.#awaitedRelief !== null && this.usedShare >= SPLIT_FILL) this.#paceGrowth(this.#awaitedRelief);
    if (this.#limits.volatile !== null) this.#followExhaustion();
    const hasMuchRoom =
      !isLimited && this.#awaitedRelief === null && this.#memory.freeBytes > UNCOUNTED.freeBytesMin;
    this.#bytesUntilCount = hasMuchRoom ? UNCOUNTED.bytesMax : 0;
    if (!isLimited || this.#checkScheduled || !this.#limits.isOver(this.held)) return;
    this.#checkScheduled = true;
    this.#node.clock.defer(() => {
      this.#checkScheduled = false;
      this.#followShare();
      if (!this.limits.isOver(this.held)) return;
      this.#tellCrossing(true);
      this.#shrinkOwn();
    });
  }

  /** A query was answered by a replica here that may not be the leader's. */
  readHere(shard: ShardId, query: Query): void {
    if (this.meter.isNeeded && this.#node.shards.group(shard)?.isLeader !== true)
      this.#hints.note(shard, query);
  }

  /** Counts the replicas and enforces the limits. Returns the delay until its next run. */
  #sweep(): number {
    this.#bytesUntilCount = 0;
    this.gate.credit.sweep(this.#node.clock.nowMs(), () =>
      [...this.gate.replicas()].reduce((sum, { statistics }) => sum + statistics.evictions, 0),
    );
    this.gate.credit.allowed = null;
    this.#awaitedRelief = null;
    if (this.counts) {
      this.#recount();
      const layout = this.#node.layoutToRelieve?.(this.held.replicaCount, this.#makesRoom) ?? null;
      if (layout === null) this.#pace.reset();
      else this.#paceGrowth(layout);
      this.#keepLimit();
    }
    if (this.limits.idleTtlMs > 0) this.#idle.sweep(this.#node.groups());
    const isShort =
      this.limits.isOver(this.held) ||
      this.#earlyTargets().length > 0 ||
      this.isFull ||
      !this.#memory.takes(1);
    if (isShort || this.gate.credit.isPaced || this.#heldBack.size > 0 || this.limits.idleTtlMs > 0)
      return SOON;
    return this.#node.beside.bytes > 0 ? BESIDE_CHECK_MS : IDLE;
  }

  counters(): Record<string, number> {
    return {
      capacity_removals_proposed_total: this.#evictions.counters.proposals,
      capacity_writes_refused_total: this.gate.counters.refusals,
      capacity_writes_delayed_total: this.gate.counters.delays,
      capacity_asks_total: this.#counters.asks,
      capacity_calls_failed_total: this.#counters.callsFailed,
      use_hints_sent_total: this.#counters.hintsSent,
      use_hints_received_total: this.#counters.hintsReceived,
      use_hints_dropped_total: this.#hints.counters.dropped,
    };
  }

  /** Refuses the growth of a shard that its storage engine could not hold. Only the leader's replica decides. */
  #holdWhileFull(shard: ShardId, isFull: boolean): void {
    const { self, log } = this.#node;
    if (isFull === this.#fullShards.has(shard)) return;
    if (isFull) {
      this.#fullShards.add(shard);
      this.gate.hold(shard, self, Number.POSITIVE_INFINITY);
      log(
        "warn",
        `shard ${shard} has reached its maximum size, and refuses growth until it is split or keys are removed`,
      );
    } else {
      this.#fullShards.delete(shard);
      this.gate.release(shard, self);
    }
  }

  #paceGrowth(layout: string): void {
    const fill = this.usedShare;
    this.#awaitedRelief = fill < SPLIT_FILL ? layout : null;
    const factor = this.#pace.allowedGrowth(fill, this.held, layout, this.#node.clock.nowMs());
    if (factor !== null)
      this.gate.credit.allowed = { bytes: factor * this.held.bytes, entries: factor * this.held.entries };
  }

  /** While growth is paced, the size that each shard may have. Each gets an equal part of the growth. */
  *#paces(): Generator<readonly [ShardId, Holding]> {
    const { allowed } = this.gate.credit;
    if (allowed === null) return;
    const grown = (size: Holding, unit: keyof Holding): number =>
      Math.max(0, size[unit] + (allowed[unit] - this.held[unit]) / this.held.replicaCount);
    const { shards, self } = this.#node;
    // A learner has only a part of its shard yet. A pace at that size would stop all writes until it has caught up.
    for (const [shard, size] of this.held.all())
      if (
        shards.canReadLocally(shard) &&
        shards.group(shard)?.raft.configuration.voters.includes(self) === true
      )
        yield [shard, { bytes: grown(size, "bytes"), entries: grown(size, "entries") }];
  }

  #keepLimit(): void {
    const over = this.limits.isOver(this.held);
    this.#tellCrossing(over || !this.#memory.takes(1));
    this.#warn();
    const willBeOver = this.#earlyTargets().length > 0;
    if (over || willBeOver) this.#shrinkOwn();
    this.#askOthers((over && this.#wasOver) || willBeOver);
    this.#wasOver = over;
  }

  /** A volatile policy cannot know which keys of a snapshot it may evict, and waits until that is installed. */
  #earlyTargets(): readonly (readonly [ShardId, Holding])[] {
    const sizes = this.#evicts && this.limits.volatile === null ? this.#node.expectedSizes?.() : undefined;
    return sizes === undefined ? [] : earlyTargets(sizes, this.limits);
  }

  /** Replicas come and go without a word: count them all. */
  #recount(): void {
    const present = new Set<ShardId>();
    for (const { id, machine } of this.#node.groups()) {
      if (id === SYSTEM_GROUP || !(machine instanceof ShardMachine)) continue;
      const shard = shardOfGroup(id);
      present.add(shard);
      this.#count(shard, machine.cache);
    }
    this.held.keepOnly(present);
    this.#newIndexBytes = 0;
    this.#followShare();
    const isOver = this.limits.volatile !== null && this.limits.isOver(this.held);
    this.#expiring.sweep(present, isOver, this.#node.clock.nowMs());
    if (this.limits.volatile !== null) this.#followExhaustion();
  }

  #count(shard: ShardId, cache: CacheMachine): void {
    // The keys of a retired shard count in its parent, and a merge must not cause eviction.
    if (cache.merger.state.isRetired) this.held.update(shard, 0, 0, 0);
    else this.held.update(shard, cache.accountedBytes, cache.entryCount, cache.heapBytes, cache.order.bytes);
    if (this.#limits.volatile !== null) this.#expiring.update(shard, cache);
  }

  #followShare(): void {
    const share = this.#node.share?.(this.held.shards()) ?? 1;
    if (share === this.#share) return;
    this.#share = share;
    this.#memory.limitTo(share);
    this.#processMemory.limitTo(share);
    this.#limits = new CapacityLimits(this.#options, this.limits.refuses, share);
    this.gate.limits = this.#limits;
  }

  /** A volatile policy refuses writes at the limit while it cannot evict. */
  #followExhaustion(): void {
    const isExhausted = this.#expiring.isExhausted || !this.#evicts;
    if (isExhausted === this.limits.refuses) return;
    this.#limits = new CapacityLimits(this.#options, isExhausted, this.#share);
    this.gate.limits = this.#limits;
  }

  get #evicts(): boolean {
    return this.limits.policy !== "none";
  }

  /** Before writes are refused. Not where keys are removed instead: such a node lives at its limit. */
  #warn(): void {
    const share = this.refusalShare;
    if (share < FAR_SHARE) this.#warned = false;
    if (share < NEAR_SHARE || this.#warned) return;
    this.#warned = true;
    const { bytes, entries } = this.held;
    this.#node.emit({ type: "capacity-near", bytes, entries, usedShare: share });
  }

  /** Said once, not with every removal of a node that lives at its limit. */
  #tellCrossing(over: boolean): void {
    const { bytes, entries } = this.held;
    if (over && !this.#reached) {
      this.#reached = true;
      this.#node.emit({ type: "capacity-reached", bytes, entries });
    } else if (this.#reached && this.limits.hasLeft(this.held) && this.#memory.usedShare < LEFT_SHARE) {
      this.#reached = false;
      this.#node.emit({ type: "capacity-left", bytes, entries });
    }
  }

  /** Brings the shards that this node leads down to what they may hold. */
  #shrinkOwn(): void {
    if (!this.#evicts) return;
    for (const [shard, target] of this.#tooLarge())
      if (this.#node.shards.group(shard)?.isReadyLeader === true)
        this.#evictions.shrink(shard, target, this.limits.volatile);
  }

  /** Asks whoever leads the others to make them smaller, or at least not to let them grow. */
  #askOthers(tooMuch: boolean): void {
    const nowMs = this.#node.clock.nowMs();
    if (nowMs - this.#askedAtMs < ASK_EVERY_MS) return;
    for (const [leader, request] of this.#requests(tooMuch)) {
      this.#askedAtMs = nowMs;
      if (!this.#asked.has(leader)) void this.#ask(leader, request);
    }
  }

  /** What is to be asked now of the other leaders. */
  #requests(tooMuch: boolean): ReadonlyMap<NodeId, RoomRequest> {
    const slowsWriters = this.gate.credit.awaitsEviction;
    const full = (this.#isAtCeiling && !slowsWriters) || !this.#memory.takes(1);
    const requests = new Map<
      NodeId,
      Record<"shrink" | "pace", [ShardId, Holding][]> & Record<"hold" | "release", ShardId[]>
    >();
    const requestTo = (leader: NodeId) => {
      const request = requests.get(leader) ?? { shrink: [], pace: [], hold: [], release: [] };
      requests.set(leader, request);
      return request;
    };
    if (tooMuch && this.#evicts)
      for (const [shard, target] of this.#tooLarge()) {
        const leader = this.#otherLeader(shard);
        if (leader === null) continue;
        requestTo(leader).shrink.push([shard, target]);
        const allowed = (unit: keyof Holding): number =>
          target[unit] + this.gate.credit.headroom(unit) / this.held.replicaCount;
        if (slowsWriters)
          requestTo(leader).pace.push([shard, { bytes: allowed("bytes"), entries: allowed("entries") }]);
      }
    for (const [shard, allowed] of this.#paces()) {
      const leader = this.#otherLeader(shard);
      if (leader !== null) requestTo(leader).pace.push([shard, allowed]);
    }
    for (const shard of full ? [] : this.#heldBack) {
      const leader = this.#otherLeader(shard);
      if (leader !== null) requestTo(leader).release.push(shard);
      this.#heldBack.delete(shard);
    }
    for (const [shard] of full ? this.held.all() : []) {
      const leader = this.#otherLeader(shard);
      if (leader === null) continue;
      requestTo(leader).hold.push(shard);
      this.#heldBack.add(shard);
    }
    return requests;
  }

  async #ask(leader: NodeId, request: RoomRequest): Promise<void> {
    this.#asked.add(leader);
    this.#counters.asks++;
    const { volatile } = this.limits;
    await this.#call(leader, MAKE_ROOM, volatile === null ? request : { ...request, volatile });
    this.#asked.delete(leader);
  }

  /** Shards of this node that hold more than they may, and how much that is. */
  *#tooLarge(): Generator<readonly [ShardId, Holding]> {
    const { held } = this;
    const { limit, target } = this.limits;
    if (this.limits.volatile !== null) {
      const excess = (unit: keyof Holding): number =>
        held[unit] > limit[unit] ? held[unit] - target[unit] : 0;
      if (this.limits.isOver(held))
        yield* this.#expiring.targets(held.all(), { bytes: excess("bytes"), entries: excess("entries") });
      return;
    }
    const early = this.#earlyTargets();
    if (early.length > 0 && held.entries <= limit.entries) {
      yield* early;
      return;
    }
    // Tag records and leased keys cannot be evicted, so the shards share what these leave of the limit.
    const all = [...held.all()].map(([shard, size]) => {
      const cache = this.#node.shards.machine(shard)?.cache;
      const pinned = cache?.unevictable ?? { bytes: 0, entries: 0 };
      return { shard, size, pinned };
    });
    const level = (unit: keyof Holding): number => {
      if (held[unit] <= limit[unit]) return Number.POSITIVE_INFINITY;
      const shared = all.reduce(
        (left, { pinned }) => left - pinned[unit],
        target[unit] - (unit === "bytes" ? held.indexBytes : 0),
      );
      const amounts = all.map(({ size, pinned }) => Math.max(0, size[unit] - pinned[unit]));
      return fairShare(amounts, Math.max(0, shared));
    };
    const [bytes, entries] = [level("bytes"), Math.floor(level("entries"))];
    for (const { shard, size, pinned } of all) {
      const allowed: Holding = { bytes: bytes + pinned.bytes, entries: entries + pinned.entries };
      if (size.bytes > allowed.bytes || size.entries > allowed.entries) yield [shard, allowed];
    }
  }

  /** Another node is short of room. A leader that removes nothing at least stops growing. */
  #makeRoomFor({ shrink, pace, hold, release, volatile }: RoomRequest, asker: NodeId): null {
    this.#node.tasks.wake();
    for (const [shard, target] of shrink) {
      if (this.#node.shards.group(shard)?.isReadyLeader !== true) continue;
      if (this.#evicts) this.#evictions.shrink(shard, target, this.limits.volatile ?? volatile ?? null);
      else this.gate.hold(shard, asker, HOLD_MS);
    }
    for (const [shard, allowed] of pace) {
      const raft = this.#node.shards.group(shard)?.raft;
      const commit = raft?.commit ?? 0;
      const yields = (): boolean => (raft?.status().progress.get(asker)?.match ?? commit) < commit;
      this.gate.credit.pace(shard, asker, { allowed, untilMs: this.#node.clock.nowMs() + PACE_MS, yields });
    }
    for (const shard of hold) this.gate.hold(shard, asker, HOLD_MS);
    for (const shard of release) this.gate.release(shard, asker);
    return null;
  }

  #noteUsed(used: UsedKeys): null {
    for (const [shard, keys] of used) {
      const cache = this.#node.shards.machine(shard)?.cache;
      if (cache === undefined) continue;
      this.#counters.hintsReceived += keys.length;
      for (const key of keys) cache.noteUse(key);
    }
    return null;
  }

  #sendHints(): void {
    if (!this.meter.isNeeded) return;
    this.#hints.limitScale = this.#node.limitScale?.() ?? 1;
    const batches = new Map<NodeId, (readonly [ShardId, readonly string[]])[]>();
    for (const [shard, keys] of this.#hints.take()) {
      const leader = this.#otherLeader(shard);
      if (leader === null) continue;
      const batch = batches.get(leader);
      if (batch === undefined) batches.set(leader, [[shard, keys]]);
      else batch.push([shard, keys]);
      this.#counters.hintsSent += keys.length;
    }
    for (const [leader, batch] of batches) void this.#call(leader, KEYS_USED, batch);
  }

  /** Resolves when it has ended, however: the next sweep sees for itself what is still to be done. */
  async #call<Request>(leader: NodeId, spec: CallSpec<Request>, request: Request): Promise<void> {
    try {
      await this.#node.calls.call(leader, spec, request);
    } catch {
      this.#counters.callsFailed++;
    }
  }

  #otherLeader(shard: ShardId): NodeId | null {
    const leader = this.#node.leaderOf(shard);
    return leader === this.#node.self ? null : leader;
  }
}
