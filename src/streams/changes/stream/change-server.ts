/**
 * A node's side of the change stream: the backlogs of its replicas, and the requests of consumers.
 * Any replica serves frames, because they hold only committed changes. Only a leader waits for new ones and gives barriers.
 */

import { Buffer } from "node:buffer";
import type { Member } from "../../../fleet/member/member.ts";
import { CremaError } from "../../../foundation/base/errors.ts";
import { groupOfShard, type ShardId } from "../../../foundation/base/ids.ts";
import type { Clock } from "../../../foundation/ports/clock.ts";
import type { SpillQueue } from "../../../foundation/ports/spill-queue.ts";
import type { Background } from "../../../foundation/scheduler/background.ts";
import type { Bulk } from "../../../network/transport/bulk.ts";
import { atReadBarrier } from "../../../requests/replica/read-barrier.ts";
import type { ShardMachine } from "../../../requests/replica/shard-machine.ts";
import type { ShardService } from "../../../requests/replica/shard-service.ts";
import type { CacheMachine } from "../../../storage/shard/cache-machine.ts";
import type { ReadRights } from "../change-feed.ts";
import type { Mark } from "../format/entry-frame.ts";
import { BacklogMemory, type ChangeLog, type FrameRun } from "./change-log.ts";
import { CopyBudget } from "./copy-budget.ts";
import { PART_BYTES } from "./large-entry.ts";
import {
  type ChangeRequest,
  HOLD_ALL,
  READ_WAIT_MS,
  type ReadRequest,
  type ShardRead,
  type ShardResponse,
} from "./protocol.ts";
import { filterFrames, type RecordFilter, recordFilter } from "./record-filter.ts";
import { type ServedConsumer, ServedConsumers } from "./served-consumers.ts";
import { ServedSnapshot } from "./served-snapshot.ts";
import { ShardTap } from "./shard-tap.ts";
import { SpilledFrames } from "./spilled-frames.ts";
import { WriterBrake } from "./writer-brake.ts";

/** A response must fit a remote call. */
const RESPONSE_BYTES_MAX = 2 * 1024 * 1024;
const SNAPSHOT_RESPONSE_BYTES = 1024 * 1024;
/** A response to a snapshot request is sent after this time, even if it is small. */
const SNAPSHOT_RESPONSE_MS = 250;
/** A busy node runs few background steps, so each encodes as many slices as fit into this time. */
const SNAPSHOT_STEP = Object.freeze({ ms: 1, slicesMax: 8 });

export interface ChangeServerDeps extends Pick<Member, "clock" | "leaderOf" | "groups" | "log"> {
  readonly options: Pick<Member["options"], "backupTo" | "changeBacklogBytes" | "changeRetentionMs">;
  readonly shards: ShardService;
  readonly background: Background;
  readonly bulk: Pick<Bulk, "reserve">;
}

export class ChangeServer {
  readonly counters = { sentBytes: 0, snapshots: 0, misses: 0 };
  readonly memory: BacklogMemory;
  readonly consumers: ServedConsumers;
  readonly #deps: ChangeServerDeps;
  readonly #brake: WriterBrake;
  readonly #budget: CopyBudget;
  readonly #openSpill: () => SpillQueue;
  /** Shards with a `record-changes` operation in flight. */
  readonly #renewals = new Map<ShardId, Promise<void>>();
  readonly #taps = new Map<ShardId, ShardTap>();

  constructor(deps: ChangeServerDeps, openSpill: () => SpillQueue) {
    this.#openSpill = openSpill;
    this.#deps = deps;
    this.memory = new BacklogMemory(deps.options.changeBacklogBytes, deps.clock);
    this.consumers = new ServedConsumers(
      deps.clock,
      (shard) => this.#brake.update(shard),
      () => this.#budget.enforce(),
    );
    this.memory.onTrim = (log, after, frames) => this.#spill(log, after, frames);
    this.#budget = new CopyBudget({
      consumers: this.consumers,
      memory: deps.groups.memory,
      heldBytes: () =>
        [...this.#taps.keys()].reduce((sum, shard) => sum + (deps.shards.machine(shard)?.sizeBytes ?? 0), 0),
      backlogBytes: this.memory.bytesMax,
      log: (level, message) => deps.log(level, message),
    });
    this.#brake = new WriterBrake({
      consumers: this.consumers,
      backlogBytes: this.memory.bytesMax,
      creditSourcesOf: (shard) => deps.shards.group(shard)?.creditSources,
      ledLog: (shard) =>
        deps.shards.group(shard)?.isLeader === true ? (this.#taps.get(shard)?.startedLog ?? null) : null,
    });
  }

  /** The tap for a new replica of `shard`. */
  createTap(shard: ShardId, machine: ShardMachine): ShardTap {
    const { shards, clock } = this.#deps;
    this.replicaClosed(shard);
    const tap = new ShardTap({
      shard,
      machine,
      clock,
      memory: this.memory,
      keepsLargeEntries: this.#deps.options.backupTo !== "",
      termAt: (index) => shards.group(shard)?.raft.termAt(index) ?? 0,
      isCompacted: (index) => index < (shards.group(shard)?.raft.firstIndex ?? 0) - 1,
      isHalted: () => shards.machine(shard) !== machine,
      onAdvance: () => {
        this.consumers.wake(shard);
        this.#brake.advanced(shard);
      },
    });
    this.#taps.set(shard, tap);
    return tap;
  }

  /** The consumers that copy `parent` or slow its writers need all frames of the child that its entry at `sequence` has split off. */
  inheritHolds(parent: ShardId, child: ShardId, sequence: number): void {
    for (const { holds, spills } of this.consumers.values()) {
      if (holds.has(parent)) holds.set(child, sequence);
      if (spills.has(parent)) spills.set(child, new SpilledFrames(this.#openSpill(), sequence));
    }
    this.#brake.update(child);
  }

  replicaClosed(shard: ShardId): void {
    this.#taps.get(shard)?.stop();
    this.#taps.delete(shard);
    // A later shard with this number must not wait for these consumers.
    for (const consumer of this.consumers.values()) {
      consumer.holds.delete(shard);
      consumer.closeSpill(shard);
    }
    this.#brake.update(shard);
  }

  /** The backlog of `shard`, which is led here and records from now on; null if that has failed. */
  async backlogOf(shard: ShardId): Promise<ChangeLog | null> {
    await this.#keepRecording(shard);
    return this.#taps.get(shard)?.log ?? null;
  }

  /** The consumers that have asked this node about `shard` since `sinceMs`. */
  consumersOf(shard: ShardId, sinceMs: number): readonly ServedConsumer[] {
    return [...this.consumers.values()].filter(
      ({ askedAtMs }) => (askedAtMs.get(shard) ?? -Infinity) >= sinceMs,
    );
  }

  /** Handles a request. `rights` is null if the consumer may read everything. */
  async answer(
    request: ChangeRequest,
    rights: ReadRights | null,
  ): Promise<readonly ShardResponse[] | Uint8Array | null> {
    if (request.type === "close") {
      this.consumers.forget(request.consumer);
      return null;
    }
    const consumer = this.consumers.heard(request.consumer);
    if (request.type === "read") return this.#read(consumer, request, recordFilter(request.prefixes, rights));
    if (request.type === "snapshot") return this.#nextOfSnapshot(consumer, request.shard);
    if (request.type === "barrier") {
      // A new leader learns of holds here, even if the consumer reads nothing.
      for (const [at, shard] of request.shards.entries()) {
        consumer.askedAtMs.set(shard, consumer.heardAtMs);
        const sequence = request.holds?.[at] ?? null;
        if (sequence !== null) this.#hold(consumer, shard, sequence);
      }
      return Promise.all(request.shards.map((shard) => this.#atBarrier(shard, () => {})));
    }
    if (request.type === "begin-snapshot") {
      const filter = recordFilter(request.prefixes, rights);
      const begin = (tap: ShardTap, log: ChangeLog, cache: CacheMachine): void => {
        const { shard, pacesWriters } = request;
        this.consumers.openSnapshot(consumer, shard, () => {
          const snapshot = new ServedSnapshot({
            source: cache.beginSnapshot("plain"),
            shardBytes: () => (this.#taps.get(shard) === tap ? cache.accountedBytes : null),
            head: tap.head(),
            epochMs: tap.wallMsOf(0),
            filter,
          });
          const sources = pacesWriters === true ? this.#deps.shards.group(shard)?.creditSources : undefined;
          const pace = this.#budget.paceOf(snapshot);
          sources?.add(pace);
          return { snapshot, onClosed: () => sources?.delete(pace) };
        });
        consumer.spills.set(shard, new SpilledFrames(this.#openSpill(), log.head.sequence));
        this.counters.snapshots++;
        if (request.slowsWriters) this.#hold(consumer, request.shard, log.head.sequence);
      };
      return [await this.#atBarrier(request.shard, begin)];
    }
    consumer.waiting?.wake();
    return null;
  }

  /** Whether a replica on this node records changes, which all do while the cluster has a consumer. */
  get isRecording(): boolean {
    return [...this.#taps.keys()].some(
      (shard) => (this.#deps.shards.machine(shard)?.cache.recordsUntilMs ?? 0) > 0,
    );
  }

  /** Call before a stop. Returns a function that reports whether active consumers have all that this node's leaders hold now. */
  finish(): () => boolean {
    const { shards, clock } = this.#deps;
    const heads = [...this.#taps.keys()].map(
      (shard) => [shard, this.#logOf(shard)?.head.sequence ?? 0] as const,
    );
    const isBehind = ({ received, readAtMs }: ServedConsumer): boolean =>
      clock.nowMs() - readAtMs < 2 * READ_WAIT_MS &&
      heads.some(
        ([shard, head]) => shards.group(shard)?.isLeader === true && (received.get(shard) ?? 0) < head,
      );
    return () => ![...this.consumers.values()].some(isBehind);
  }

  gauges(): Record<string, number> {
    return {
      changes_backlog_bytes: this.memory.bytes,
      changes_spilled_bytes: this.#budget.spilledBytes,
      changes_consumers: this.consumers.size,
      changes_slowed_shards: this.#brake.slowed.size,
    };
  }

  close(): void {
    this.consumers.close();
    for (const shard of this.#taps.keys()) this.replicaClosed(shard);
  }

  async #read(
    consumer: ServedConsumer,
    request: ReadRequest,
    filter: RecordFilter | null,
  ): Promise<ShardResponse[]> {
    const { clock } = this.#deps;
    consumer.waiting?.wake();
    consumer.readAtMs = clock.nowMs();
    for (const { shard, sequence } of request.shards) {
      consumer.received.set(shard, sequence);
      consumer.askedAtMs.set(shard, consumer.readAtMs);
      if (request.slowsWriters) this.#hold(consumer, shard, sequence);
      this.#advanceCopy(consumer, shard, sequence, request.isCopying === true);
    }
    await new Promise<void>((resolve) => {
      // Never respond in the same turn, or a consumer in this process would starve the event loop.
      if (request.shards.some((read) => !this.#isUpToDate(read))) return clock.defer(resolve);
      const wake = (): void => {
        timer.cancel();
        consumer.waiting = null;
        resolve();
      };
      const timer = clock.setTimer(READ_WAIT_MS, wake);
      consumer.waiting = { shards: new Set(request.shards.map(({ shard }) => shard)), wake };
    });
    const responses: ShardResponse[] = [];
    let room = RESPONSE_BYTES_MAX;
    for (const read of request.shards) {
      if (room <= 0 || this.#isUpToDate(read)) continue;
      const spill = consumer.spills.get(read.shard);
      let response: ShardResponse;
      if (read.witness === null && spill?.continues(read.sequence) === true) {
        const runs = await spill.read(read, Math.min(request.bytesMax, room)).catch((error: Error) => {
          this.#budget.abandon(consumer, read.shard, `cannot read its temporary file: ${error.message}`);
          return null;
        });
        response =
          runs === null ? this.#readShard(read, request, room, filter) : framesOf(read, runs, room, filter);
      } else response = this.#readShard(read, request, room, filter);
      if (response.status === "frames") room -= response.bytes.length;
      responses.push(response);
    }
    this.counters.sentBytes += RESPONSE_BYTES_MAX - room;
    return responses;
  }

  /** Keeps the frames that leave `log` for the consumers that copy its shard. */
  #spill(log: ChangeLog, after: Mark, frames: FrameRun): void {
    for (const consumer of this.consumers.values())
      for (const [shard, spill] of consumer.spills) {
        if (this.#taps.get(shard)?.startedLog !== log) continue;
        // Later frames are of no use after a gap, which a very large entry causes.
        if (!spill.add(after, frames)) consumer.closeSpill(shard);
        const overflow = spill.queue.bytes > 0 ? spill.queue.overflow : null;
        if (overflow !== null) this.#budget.abandon(consumer, shard, overflow.message);
      }
  }

  /** Drops the spilled frames up to `sequence`. The copy ends when the consumer is in the newer half of the backlog. */
  #advanceCopy(consumer: ServedConsumer, shard: ShardId, sequence: number, isCopying: boolean): void {
    const spill = consumer.spills.get(shard);
    if (spill === undefined || consumer.snapshots.has(shard)) return;
    consumer.copiedAtMs = consumer.readAtMs;
    spill.advance(sequence);
    const log = this.#logOf(shard);
    if (!isCopying && spill.queue.bytes === 0 && log !== null && 2 * log.bytesAfter(sequence) <= log.bytes)
      consumer.closeSpill(shard);
  }

  /** Whether this node leads the shard and the consumer has all its frames. */
  #isUpToDate({ shard, sequence, check, witness }: ShardRead): boolean {
    const head = this.#logOf(shard)?.head;
    if (head?.sequence !== sequence || head.check !== check || witness !== null) return false;
    return this.#deps.shards.group(shard)?.isLeader === true;
  }

  #readShard(
    read: ShardRead,
    request: ReadRequest,
    room: number,
    filter: RecordFilter | null,
  ): ShardResponse {
    const { shard, sequence, skipBytes, witness } = read;
    const log = this.#logOf(shard);
    if (log === null) return this.#elsewhere(shard);
    // A large entry is sent unfiltered.
    const takesLargeEntries = request.takesLargeEntries === true && filter === null;
    let status = log.statusOf(read, takesLargeEntries);
    if (status === "held" && witness !== null) status = log.statusOf(witness, takesLargeEntries);
    if (status === "compacted" || status === "forked") {
      this.counters.misses++;
      return { shard, status };
    }
    if (status === "ahead" || sequence === log.head.sequence) return this.#elsewhere(shard);
    const large = log.largeAfter(sequence);
    if (large !== undefined) {
      const bytes = large.read(read.skipParts ?? 0, skipBytes, Math.min(room, PART_BYTES));
      // A redirection makes the consumer ask again from its last whole part.
      return bytes === null ? this.#elsewhere(shard) : { shard, status: "frames", bytes };
    }
    const runs = log.framesAfter(sequence, Math.min(Math.max(1, request.bytesMax), room));
    return framesOf(read, runs, room, filter);
  }

  /** Calls `begin` in the turn in which the barrier is passed, and responds with the mark of that moment. */
  async #atBarrier(
    shard: ShardId,
    begin: (tap: ShardTap, log: ChangeLog, cache: CacheMachine) => void,
  ): Promise<ShardResponse> {
    const { shards, clock } = this.#deps;
    await this.#keepRecording(shard);
    try {
      return await atReadBarrier(shards, clock, shard, (_group, cache): ShardResponse => {
        const [log, tap] = [this.#logOf(shard), this.#taps.get(shard)];
        if (log === null || tap === undefined) return this.#elsewhere(shard);
        begin(tap, log, cache);
        return { status: "mark", ...tap.head(), splitCount: cache.splitter.count };
      });
    } catch (error) {
      if (!(error instanceof CremaError) || error.code === "CREMA_BUSY") throw error;
      return this.#elsewhere(shard);
    }
  }

  #hold(consumer: ServedConsumer, shard: ShardId, sequence: number): void {
    const oldest = this.#logOf(shard)?.base.sequence ?? sequence;
    consumer.holds.set(shard, sequence === HOLD_ALL ? oldest : sequence);
    this.#brake.update(shard);
  }

  async #nextOfSnapshot(consumer: ServedConsumer, shard: ShardId): Promise<Uint8Array | null> {
    const { background, bulk, clock } = this.#deps;
    const open = consumer.snapshots.get(shard);
    if (open !== undefined) {
      const { snapshot } = open;
      open.readAtMs = clock.nowMs();
      consumer.copiedAtMs = open.readAtMs;
      // The snapshot stops resting once the writes have outrun the backlog.
      const urgency = (consumer.spills.get(shard)?.queue.bytes ?? 0) > 0 ? "pressing" : "urgent";
      await new Promise<void>((resolve, reject) => {
        const step = (): void => {
          try {
            const isDue = clock.nowMs() - open.readAtMs > SNAPSHOT_RESPONSE_MS;
            if (snapshot.readyBytes >= SNAPSHOT_RESPONSE_BYTES || !advanceStep(snapshot, clock) || isDue)
              resolve();
            else background.queueAs(urgency, "snapshot for the change stream", step);
          } catch (error) {
            reject(error);
          }
        };
        background.queueAs(urgency, "snapshot for the change stream", step);
      });
    }
    const bytesMax = await bulk.reserve(Math.min(RESPONSE_BYTES_MAX, open?.snapshot.readyBytes ?? 0));
    if (open === undefined || open !== consumer.snapshots.get(shard))
      throw new CremaError("CREMA_WATCH_LAGGED", `the snapshot of shard ${shard} was closed`, {
        retryable: true,
      });
    const bytes = open.snapshot.take(bytesMax);
    if (bytes === null) consumer.closeSnapshot(shard);
    this.counters.sentBytes += bytes?.length ?? 0;
    return bytes;
  }

  /**
   * On the leader, starts the recording on all replicas or extends it. Waits only if the shard has no mark that all replicas know: nothing is
   * recorded yet, or this replica began with a snapshot and no data entry has followed.
   */
  async #keepRecording(shard: ShardId): Promise<void> {
    const { shards, options } = this.#deps;
    const group = shards.group(shard);
    const untilMs = shards.machine(shard)?.cache.recordsUntilMs;
    if (group?.isReadyLeader !== true || untilMs === undefined) return;
    const needsEntry = untilMs === 0 || this.#logOf(shard)?.isHeadUncertain === true;
    if (!needsEntry && untilMs - group.machineClock.nowMs() >= options.changeRetentionMs) return;
    let renewal = this.#renewals.get(shard);
    if (renewal === undefined) {
      // Add a margin, so that the next renewal is not due at once.
      const forMs = Math.ceil(1.25 * options.changeRetentionMs);
      renewal = shards.recordChanges(group, forMs).then(() => void this.#renewals.delete(shard));
      this.#renewals.set(shard, renewal);
    }
    if (needsEntry) await renewal;
  }

  #logOf(shard: ShardId): ChangeLog | null {
    // Backups and replicas keep their copy of a lost shard until it has been refilled.
    if (this.#deps.shards.machine(shard)?.repair === "closed") return null;
    return this.#deps.shards.canReadLocally(shard) ? (this.#taps.get(shard)?.log ?? null) : null;
  }

  #elsewhere(shard: ShardId): ShardResponse {
    return { shard, status: "elsewhere", leader: this.#deps.leaderOf(groupOfShard(shard)) };
  }
}

/** Returns the response with up to `room` bytes of `runs`. */
function framesOf(
  { shard, skipBytes }: ShardRead,
  runs: readonly Uint8Array[],
  room: number,
  filter: RecordFilter | null,
): ShardResponse {
  const [first, ...others] = filter === null ? runs : runs.map((run) => filterFrames(run, filter));
  const pieces = [(first as Uint8Array).subarray(skipBytes), ...others];
  const length = pieces.reduce((sum, piece) => sum + piece.length, 0);
  return { shard, status: "frames", bytes: Buffer.concat(pieces, Math.min(length, room)) };
}

/** Encodes the slices of one background step. Returns false at the end of the snapshot. */
function advanceStep(snapshot: ServedSnapshot, clock: Clock): boolean {
  const untilMs = clock.nowMs() + SNAPSHOT_STEP.ms;
  for (let left = SNAPSHOT_STEP.slicesMax; left > 0; left--) {
    if (!snapshot.advance()) return false;
    if (clock.nowMs() >= untilMs) break;
  }
  return true;
}
