/**
 * A durable log store on a virtual disk: every call is one record, encoded and replayed by the code that real adapters use,
 * appended to the one file there is. One process life of one node; the disk goes on to the next.
 */

import { mustLast, NewVotes } from "../consensus/log-store/lasting-changes.ts";
import type {
  Checkpoint,
  CheckpointWriter,
  GroupWrite,
  KeptCheckpoint,
  LogBase,
  LogStore,
  NodeRecord,
  StoreDone,
  StoredPast,
  StoredReplica,
} from "../consensus/log-store/log-store.ts";
import {
  type StoreChange,
  type StoredMachine,
  StoreRecordEncoder,
} from "../consensus/log-store/store-record.ts";
import { type Replayed, StoreReplay } from "../consensus/log-store/store-replay.ts";
import { voteCells, votesIn } from "../consensus/log-store/vote-codec.ts";
import type { Tombstone } from "../consensus/raft/tombstone.ts";
import { CremaError } from "../foundation/base/errors.ts";
import type { FsyncPolicy } from "../foundation/base/fsync-policy.ts";
import type { GroupId } from "../foundation/base/ids.ts";
import type { Clock } from "../foundation/ports/clock.ts";
import type { DiskDone, VirtualDisk } from "./virtual-disk.ts";
import { ENTRY, type VirtualProcess } from "./virtual-process.ts";

/** Bytes appended between two times at which the file is rewritten, at least. */
const REWRITE_BYTES_MIN = 4 * 1024 * 1024;
/** Of every group so many, with the log behind the oldest. */
const CHECKPOINTS_KEPT = 2;
/** How often a full disk is looked at again. */
const FULL_POLL_MS = 200;
/** A shortage of descriptors is told when it has lasted so long, as the real store does. */
const SHORT_TOLD_MS = 2_000;
/** Within this a system writes back what nobody syncs. Real ones take half a minute. */
export const SYSTEM_SYNCS_MS = 5_000;

export interface VirtualStoreOptions {
  /** How far the file may grow, at least, before what is outdated in it is dropped. Default 4 MiB. */
  readonly rewriteBytesMin?: number;
  /** Default: always. */
  readonly fsync?: FsyncPolicy;
}

/** The slices of a checkpoint: they become durable with the record that uses them. */
class KeptSlices implements KeptCheckpoint {
  readonly slices: readonly Uint8Array[];

  constructor(slices: readonly Uint8Array[]) {
    this.slices = slices;
  }

  discard(): void {}
}

/** A call that waits for space. */
interface Waiting {
  readonly changes: readonly StoreChange[];
  readonly done: StoreDone;
}

export class VirtualLogStore implements LogStore {
  readonly durable = true;
  onStall: (reason: string | null, takesWrites?: boolean) => void = () => {};
  onFailed: (error: Error) => void = () => {};
  readonly #disk: VirtualDisk;
  readonly #clock: Clock;
  readonly #fsync: FsyncPolicy;
  readonly #newVotes = new NewVotes();
  #syncsLater = false;
  #nearlyFull = false;
  readonly #rewriteBytesMin: number;
  readonly #process: VirtualProcess | null;
  readonly #encoder = new StoreRecordEncoder();
  #sequence = 0;
  /** Appends under way. */
  #open = 0;
  #waiting: Waiting[] = [];
  #failure: Error | null = null;
  /** Bytes appended since the file was rewritten, and how many it takes until it is again: what it had then, at least. */
  #appendedBytes = 0;
  #rewriteBytes: number;
  #closed = false;
  #onIdle: (() => void)[] = [];

  /** `clock`: of the owner; polls a full disk. `process`: where confirmations are heard; null for an owner that is no process. */
  constructor(
    disk: VirtualDisk,
    clock: Clock,
    options: VirtualStoreOptions = {},
    process: VirtualProcess | null = null,
  ) {
    const { rewriteBytesMin = REWRITE_BYTES_MIN, fsync = { type: "always" } } = options;
    this.#disk = disk;
    this.#clock = clock;
    this.#process = process;
    this.#fsync = fsync;
    this.#rewriteBytesMin = rewriteBytesMin;
    this.#rewriteBytes = Math.max(rewriteBytesMin, disk.size);
  }

  get syncsLate(): boolean {
    return this.#fsync.type !== "always";
  }

  async load(): Promise<StoredPast> {
    return this.past();
  }

  /** What `load` answers, at once: a virtual disk keeps nobody waiting. Throws CREMA_STORE_DAMAGED. */
  past(): StoredPast {
    const disk = this.#disk;
    const replay = new StoreReplay(CHECKPOINTS_KEPT, disk.mark);
    let sound = 0;
    for (const { payload } of disk.read()) if (replay.add(payload)) sound++;
    replay.end();
    replay.index.recall(votesIn(disk.cells));
    disk.cut(sound);
    const { firstSequence: from, lastSequence: to } = replay.index;
    disk.mark = { to, from };
    this.#sequence = to;
    return pastOf(replay.finish(() => null));
  }

  write(writes: readonly GroupWrite[], done: StoreDone): void {
    const changes = writes.map(({ group, base, checkpoint, entries, hardState }): StoreChange => {
      return { type: "group", group, base, machine: machineOf(checkpoint), entries, hardState };
    });
    this.#append(changes, done);
  }

  beginCheckpoint(): CheckpointWriter {
    const slices: Uint8Array[] = [];
    return {
      write: (slice) => void slices.push(slice),
      finish: (done) => done(null, new KeptSlices(slices)),
      abandon: () => {},
    };
  }

  checkpoint(group: GroupId, base: LogBase, checkpoint: Checkpoint, done: StoreDone): void {
    this.#append([{ type: "checkpoint", group, base, machine: machineOf(checkpoint) }], done);
  }

  async reread(group: GroupId): Promise<StoredReplica | null> {
    const replay = new StoreReplay(CHECKPOINTS_KEPT);
    for (const payload of this.#disk.written()) replay.add(payload);
    const stored = pastOf(replay.finish(() => null)).groups.find((each) => each.group === group);
    return stored === undefined ? null : { ...stored, index: stored.base.index };
  }

  remove(group: GroupId, tombstone: Tombstone): void {
    this.#append([{ type: "remove", group, tombstone }], () => {});
  }

  saveNode(record: NodeRecord, done: StoreDone): void {
    this.#append([{ type: "node", ...record }], done);
  }

  counters(): Readonly<Record<string, number>> {
    return this.#disk.counters;
  }

  close(): Promise<void> {
    this.#closed = true;
    this.#refuseWaiting();
    if (this.#open === 0) return Promise.resolve();
    return new Promise((resolve) => void this.#onIdle.push(resolve));
  }

  /** As the real store does, which asks its file system now and then. */
  #lookAtSpace(): void {
    const { nearlyFull } = this.#disk;
    if (nearlyFull === this.#nearlyFull || this.#closed) return;
    this.#nearlyFull = nearlyFull;
    if (this.#waiting.length === 0) this.#tellSpace();
    if (nearlyFull) this.#clock.setTimer(FULL_POLL_MS, () => this.#lookAgain());
  }

  #lookAgain(): void {
    this.#lookAtSpace();
    if (this.#nearlyFull && !this.#closed) this.#clock.setTimer(FULL_POLL_MS, () => this.#lookAgain());
  }

  #tellSpace(): void {
    this.onStall(this.#nearlyFull ? "the virtual disk is nearly full" : null, this.#nearlyFull);
  }

  #append(changes: readonly StoreChange[], done: StoreDone): void {
    this.#lookAtSpace();
    if (this.#closed || this.#failure !== null) {
      done(this.#refusal());
      return;
    }
    if (this.#disk.full || this.#disk.short || this.#waiting.length > 0) this.#wait({ changes, done });
    else this.#write(changes, done);
  }

  #write(changes: readonly StoreChange[], done: StoreDone): void {
    this.#open++;
    const { bytes: payload } = this.#encoder.encode(++this.#sequence, changes);
    this.#appendedBytes += payload.length;
    this.#persist(payload, changes, (error) => {
      if (this.#process === null) this.#ended(error, done);
      else this.#process.enter(ENTRY.disk, payload.length, () => this.#ended(error, done));
    });
  }

  /** As the real store does: late, but for what must last. */
  #persist(payload: Uint8Array, changes: readonly StoreChange[], done: DiskDone): void {
    const sequence = this.#sequence;
    const disk = this.#disk;
    const synced: DiskDone = (error) => {
      if (error === null) disk.mark = { ...disk.mark, to: sequence };
      done(error);
    };
    if (this.#fsync.type === "always" || mustLast(changes)) {
      disk.append(payload, synced);
      return;
    }
    this.#syncLater();
    const votes = this.#newVotes.among(changes);
    if (votes === null) {
      disk.append(payload, done, true);
      return;
    }
    let failure: Error | null = null;
    const note: DiskDone = (error) => {
      failure ??= error;
    };
    disk.append(payload, note, true);
    const cells = [...voteCells(votes)];
    for (const [at, [cell, content]] of cells.entries())
      disk.keep(cell, content, at < cells.length - 1 ? note : (error) => done(failure ?? error));
  }

  #syncLater(): void {
    if (this.#syncsLater) return;
    this.#syncsLater = true;
    const { type } = this.#fsync;
    this.#clock.setTimer(type === "interval" ? this.#fsync.intervalMs : SYSTEM_SYNCS_MS, () => {
      this.#syncsLater = false;
      // The system writes back by itself; a store has to open what it syncs.
      if (this.#disk.short && type === "interval") return this.#syncLater();
      const to = this.#sequence;
      this.#disk.sync((error) => {
        // Nobody tells the store what its system has written back.
        if (error === null && type === "interval") this.#disk.mark = { ...this.#disk.mark, to };
      });
    });
  }

  #wait(call: Waiting): void {
    this.#waiting.push(call);
    if (this.#waiting.length > 1) return;
    this.#poll(this.#clock.nowMs() + SHORT_TOLD_MS, false);
  }

  /** `told`: that it waits. */
  #poll(quietUntilMs: number, told: boolean): void {
    const tells = !told && (this.#disk.full || this.#clock.nowMs() >= quietUntilMs);
    if (tells)
      this.onStall(this.#disk.full ? "the virtual disk is full" : "the virtual system is short of files");
    this.#clock.setTimer(FULL_POLL_MS, () => {
      if (this.#closed || this.#failure !== null) return this.#refuseWaiting();
      if (this.#disk.full || this.#disk.short) return this.#poll(quietUntilMs, told || tells);
      for (const { changes, done } of this.#waiting.splice(0)) this.#write(changes, done);
      this.#tellSpace();
    });
  }

  #refuseWaiting(): void {
    for (const { done } of this.#waiting.splice(0)) done(this.#refusal());
  }

  #refusal(): Error {
    return this.#failure ?? new CremaError("CREMA_CLOSED", "the store is closed");
  }

  #ended(error: Error | null, done: StoreDone): void {
    this.#open--;
    if (error !== null && this.#failure === null) {
      this.#failure = error;
      this.onFailed(error);
    }
    if (this.#appendedBytes > this.#rewriteBytes) this.#rewrite();
    // What was on its way when the first one failed may have reached the disk; nobody is to count on it.
    done(this.#failure);
    if (this.#open === 0) for (const idle of this.#onIdle.splice(0)) idle();
  }

  /** Costs no time: a real store does it beside its work. What is damaged is left as it is, for the next load to find. */
  #rewrite(): void {
    this.#appendedBytes = 0;
    const before = this.#disk.synced();
    if (before === null) return;
    const replay = new StoreReplay(CHECKPOINTS_KEPT);
    for (const payload of before) replay.add(payload);
    const replayed = replay.finish(() => null);
    if (replayed.damaged.length > 0) return;
    // The records that follow go on counting from the last of these.
    const rewritten = changesOf(replayed);
    const first = replay.index.lastSequence - rewritten.length + 1;
    if (rewritten.length > replay.index.lastSequence) return;
    const payloads = rewritten.map((change, at) => this.#encoder.encode(first + at, [change]).bytes);
    this.#disk.rewrite(payloads);
    this.#disk.mark = { ...this.#disk.mark, from: first };
    const bytes = payloads.reduce((sum, { length }) => sum + length, 0);
    this.#rewriteBytes = Math.max(this.#rewriteBytesMin, bytes);
  }
}

function machineOf(checkpoint: Checkpoint): StoredMachine {
  if (checkpoint === null) return null;
  return checkpoint instanceof KeptSlices ? checkpoint.slices : (checkpoint as readonly Uint8Array[]);
}

function pastOf({ node, groups, tombstones, damaged }: Replayed): StoredPast {
  return {
    node,
    groups: groups.map(({ machine, ...rest }) => ({ ...rest, checkpoint: machine as readonly Uint8Array[] })),
    tombstones,
    damaged,
  };
}

/** The fewest changes that add up to the same. */
function changesOf({ node, groups, tombstones }: Replayed): StoreChange[] {
  const changes: StoreChange[] = node === null ? [] : [node];
  for (const each of tombstones) changes.push({ type: "remove", ...each });
  for (const each of groups) changes.push({ type: "group", ...each });
  return changes;
}
