/**
 * A disk for simulated worlds: one file that only grows, of framed and checksummed records, and a few cells that are changed in place.
 * What is synced takes a drawn time to reach the platter; many writes are under way at once, and are confirmed in order. When the power goes,
 * each record that was not synced is there, torn or missing, whatever became of those before it. The disk outlives the process that writes to it;
 * each life opens it anew.
 *
 * Nothing here knows what the records mean, and every fault acts on real bytes: who reads must find it by the checksum.
 */

import { assert } from "../foundation/base/assert.ts";
import { CremaError } from "../foundation/base/errors.ts";
import { Random } from "../foundation/base/random.ts";
import type { Clock, Timer } from "../foundation/ports/clock.ts";
import { type FoundRecord, frameRecord, readRecord } from "./disk-record.ts";
import { VirtualJournal } from "./virtual-journal.ts";

/** How a disk behaves; may be changed at any time with {@link VirtualDisk.setConditions}. */
export interface DiskConditions {
  /** Mean time until a write is synced, in milliseconds; drawn from 0 .. twice that. Default 1. */
  readonly syncMeanMs: number;
  /** Share of writes that take `slowFactor` times as long, 0 .. 1. Default 0.01. */
  readonly slowRate: number;
  /** Default 20. */
  readonly slowFactor: number;
}

export const DEFAULT_DISK_CONDITIONS: DiskConditions = Object.freeze({
  syncMeanMs: 1,
  slowRate: 0.01,
  slowFactor: 20,
});

/**
 * What a crash may do to writes that are not synced yet. A process that dies leaves them to its kernel, which still brings
 * them to the platter; a machine that loses its power may lose them, and may have written one of them by half.
 */
export interface CrashDamage {
  readonly loses: boolean;
  readonly tears: boolean;
}

/** Which records there are behind a hole decides nothing but whether they are taken for more than they are. */
const HOLES_SEED = 0x401e5;
const POWER_LOST: CrashDamage = Object.freeze({ loses: true, tears: true });

/** The records up to `to` are synced, and those before `from` are not needed. */
export interface DiskMark {
  readonly to: number;
  readonly from: number;
}

/** null: the write is synced, and all before it. */
export type DiskDone = (error: Error | null) => void;

/** One record on the file. */
interface DiskRecord {
  bytes: Uint8Array;
}

/** A write or a sync under way. `failed`: the disk did not take it. */
interface OpenWrite {
  readonly dueAtMs: number;
  readonly failed: boolean;
  /** How many records there were ever when it began, if it syncs them. */
  readonly syncsTo: number | null;
  readonly done: DiskDone;
}

/** One disk. `clock` must be the world's: the disk outlives every process. */
export class VirtualDisk {
  readonly #clock: Clock;
  readonly #random: Random;
  #conditions: DiskConditions;
  /** Everything on the file, in order: first what is synced, then what is under way. */
  #records: DiskRecord[] = [];
  /** How many of them are synced. */
  #synced = 0;
  /** How many records are not on the file any more, so that all there ever were can be counted. */
  #dropped = 0;
  /** Where the power was lost last, each record behind the first that went may be there all the same. */
  readonly #holes: Random;
  /** Small things that are changed in place, and durable as soon as that is confirmed. */
  readonly cells = new Map<number, Uint8Array>();
  readonly journal = new VirtualJournal();
  /** What the store has noted of its log, which is durable at once. */
  mark: DiskMark = Object.freeze({ to: 0, from: 1 });
  /** Oldest first: they end in this order. */
  #open: OpenWrite[] = [];
  #timer: Timer | null = null;
  #stalledUntilMs = 0;
  /** Nothing fits any more: who writes must wait, or fail. */
  full = false;
  /** So little fits that its owner should rather not write. */
  nearlyFull = false;
  /** Nothing can be opened for now: who writes or syncs must try again. */
  short = false;
  /** Writes fail, whatever they are. */
  broken = false;
  /** Asked when a write has reached the platter and before anybody hears of it; true: the power is gone just now. */
  onSynced: (() => boolean) | null = null;
  readonly counters = {
    writes: 0,
    syncs: 0,
    bytes: 0,
    failed: 0,
    kept: 0,
    lost: 0,
    torn: 0,
    flipped: 0,
    rewrites: 0,
  };

  constructor(clock: Clock, random: Random, conditions: Partial<DiskConditions> = {}) {
    this.#clock = clock;
    this.#random = random;
    this.#holes = new Random(HOLES_SEED, HOLES_SEED);
    this.#conditions = { ...DEFAULT_DISK_CONDITIONS, ...conditions };
  }

  get conditions(): DiskConditions {
    return this.#conditions;
  }

  setConditions(change: Partial<DiskConditions>): void {
    this.#conditions = { ...this.#conditions, ...change };
  }

  /** Records on the file, synced or not. */
  get recordCount(): number {
    return this.#records.length;
  }

  get unsyncedCount(): number {
    return this.#records.length - this.#synced;
  }

  /** Bytes of the whole file. */
  get size(): number {
    return this.#records.reduce((sum, { bytes }) => sum + bytes.length, 0);
  }

  /** As fast as ever, sound, and with space again. */
  recover(): void {
    this.full = false;
    this.nearlyFull = false;
    this.short = false;
    this.broken = false;
    this.#stalledUntilMs = 0;
    this.#conditions = DEFAULT_DISK_CONDITIONS;
  }

  /** Nothing is synced for so long, counted from now. */
  stallFor(durationMs: number): void {
    this.#stalledUntilMs = Math.max(this.#stalledUntilMs, this.#clock.nowMs() + durationMs);
  }

  /**
   * Adds a record of `payload`, which is copied. `done` is called later, in the order of the calls, unless the disk crashes: once the record is
   * synced, with all before it; with `late` as soon as the system has it.
   */
  append(payload: Uint8Array, done: DiskDone, late = false): void {
    this.counters.writes++;
    const failed = this.#takesNothing;
    if (failed) {
      this.counters.failed++;
    } else {
      const bytes = frameRecord(payload);
      this.counters.bytes += bytes.length;
      this.#records.push({ bytes });
    }
    this.#begin({ failed, syncs: !late, takesMs: late ? 0 : this.#drawSyncMs() }, done);
  }

  /** Syncs all records there are. */
  sync(done: DiskDone): void {
    this.#begin({ failed: this.broken, syncs: true, takesMs: this.#drawSyncMs() }, done);
  }

  /** Changes the cell `cell` in place. */
  keep(cell: number, content: Uint8Array, done: DiskDone): void {
    this.#begin({ failed: this.broken, syncs: false, takesMs: this.#drawSyncMs() }, (error) => {
      if (error === null) this.cells.set(cell, content);
      done(error);
    });
  }

  /**
   * The process, or the machine, is gone. Without `loses` the system still writes back everything. Else each record that is not synced may be
   * lost, or torn at a random byte, and those behind it may be there.
   */
  crash({ loses, tears }: CrashDamage = POWER_LOST): void {
    this.journal.crash(loses);
    this.#timer?.cancel();
    this.#timer = null;
    this.#open = [];
    const unsynced = this.unsyncedCount;
    const kept = unsynced === 0 || !loses ? unsynced : this.#random.nextBelow(unsynced + 1);
    const [next, ...behind] = this.#records.splice(this.#synced + kept);
    this.counters.kept += kept;
    this.counters.lost += unsynced - kept;
    if (next === undefined) return;
    if (tears && this.#random.nextBelow(2) === 1)
      this.#tear(next.bytes, this.#random.nextBelow(next.bytes.length));
    for (const record of behind) {
      const fate = this.#holes.nextBelow(3);
      if (fate === 0) this.#records.push(record);
      else if (fate === 1 && tears) this.#tear(record.bytes, this.#holes.nextBelow(record.bytes.length));
    }
  }

  /**
   * All records that can be found, in order, for a process that starts. One that is not intact is left out if it can be a torn write: it was
   * never synced. Any other was damaged after it had been confirmed.
   */
  read(): readonly FoundRecord[] {
    assert(this.#open.length === 0, "a disk is read before anything is written to it");
    const found: FoundRecord[] = [];
    this.#records = this.#records.filter(({ bytes }, at) => {
      const record = readRecord(bytes);
      const counts = record.intact || at < this.#synced;
      if (counts) found.push(record);
      return counts;
    });
    // Who has read them counts on them, and so will have had them synced.
    this.#synced = this.#records.length;
    return found;
  }

  /** Only the first `count` records stay. */
  cut(count: number): void {
    this.#records.length = Math.min(this.#records.length, count);
    this.#synced = Math.min(this.#synced, count);
  }

  /** The payloads that the running process can read back, synced or not. */
  written(): readonly Uint8Array[] {
    return this.#records.map(({ bytes }) => readRecord(bytes).payload);
  }

  /** The payloads that are synced, for who wants to rewrite them; null when one of them is damaged. */
  synced(): readonly Uint8Array[] | null {
    const payloads: Uint8Array[] = [];
    for (const { bytes } of this.#records.slice(0, this.#synced)) {
      const { payload, intact } = readRecord(bytes);
      if (!intact) return null;
      payloads.push(payload);
    }
    return payloads;
  }

  /** Puts `payloads`, which say the same, in the place of all that is synced: as a new file that is renamed over the old one. */
  rewrite(payloads: readonly Uint8Array[]): void {
    const records = payloads.map((payload): DiskRecord => ({ bytes: frameRecord(payload) }));
    this.#dropped += this.#synced - records.length;
    this.#records = [...records, ...this.#records.slice(this.#synced)];
    this.#synced = records.length;
    this.counters.rewrites++;
  }

  /** Damages one random bit of what is stored; false when nothing is. */
  flipBit(): boolean {
    return this.flipBitAt(this.size === 0 ? 0 : this.#random.nextBelow(this.size));
  }

  /** Damages a bit of the byte at `offset`; false when there is none. */
  flipBitAt(offset: number): boolean {
    let target = offset;
    for (const record of this.#records) {
      if (target >= record.bytes.length) {
        target -= record.bytes.length;
        continue;
      }
      const bytes = new Uint8Array(record.bytes);
      bytes[target] = (bytes[target] as number) ^ (1 << this.#random.nextBelow(8));
      record.bytes = bytes;
      this.counters.flipped++;
      return true;
    }
    return false;
  }

  /** A disk as it would be found had only the first `bytes` of this file ever been written, and none of it synced. */
  cutAt(bytes: number): VirtualDisk {
    const copy = new VirtualDisk(this.#clock, this.#random.fork(), this.#conditions);
    let left = bytes;
    for (const record of this.#records) {
      if (left >= record.bytes.length) copy.#records.push({ bytes: record.bytes });
      else copy.#tear(record.bytes, left);
      left -= record.bytes.length;
      if (left <= 0) break;
    }
    return copy;
  }

  /** The same bytes once more, whole and synced: what an image of this disk holds. */
  clone(): VirtualDisk {
    const copy = new VirtualDisk(this.#clock, this.#random.fork(), this.#conditions);
    copy.#records = this.#records.slice(0, this.#synced).map(({ bytes }) => ({ bytes }));
    copy.#synced = this.#synced;
    copy.mark = this.mark;
    for (const [cell, content] of this.cells) copy.cells.set(cell, content);
    return copy;
  }

  /** Leaves only the first `length` bytes of a record behind the last whole one. */
  #tear(bytes: Uint8Array, length: number): void {
    if (length === 0) return;
    this.counters.torn++;
    this.#records.push({ bytes: bytes.slice(0, length) });
  }

  /** One that follows a failed one must fail too, even if the disk is well again: it would leave a hole behind it. */
  get #takesNothing(): boolean {
    return this.full || this.broken || this.#open.some((write) => write.failed);
  }

  #begin(
    {
      failed,
      syncs,
      takesMs,
    }: { readonly failed: boolean; readonly syncs: boolean; readonly takesMs: number },
    done: DiskDone,
  ): void {
    this.#open.push({
      dueAtMs: this.#clock.nowMs() + takesMs,
      failed,
      syncsTo: syncs ? this.#dropped + this.#records.length : null,
      done,
    });
    this.#arm();
  }

  /** One timer, for the oldest write: so none overtakes another, whatever was drawn. */
  #arm(): void {
    const [first] = this.#open;
    if (first === undefined || this.#timer !== null) return;
    const nowMs = this.#clock.nowMs();
    const delayMs = Math.max(first.dueAtMs, this.#stalledUntilMs) - nowMs;
    this.#timer = this.#clock.setTimer(Math.max(0, delayMs), () => {
      this.#timer = null;
      if (this.#stalledUntilMs <= this.#clock.nowMs()) this.#endFirst();
      this.#arm();
    });
  }

  #endFirst(): void {
    const first = this.#open.shift();
    if (first === undefined) return;
    if (first.failed) {
      first.done(new CremaError("CREMA_INTERNAL", "the virtual disk takes no more"));
      return;
    }
    if (first.syncsTo !== null) {
      this.#synced = Math.max(this.#synced, first.syncsTo - this.#dropped);
      this.counters.syncs++;
      if (this.onSynced?.() === true) return;
    }
    first.done(null);
  }

  #drawSyncMs(): number {
    const { syncMeanMs, slowRate, slowFactor } = this.#conditions;
    const usualMs = this.#random.nextFloat() * 2 * syncMeanMs;
    return this.#random.nextFloat() < slowRate ? usualMs * slowFactor : usualMs;
  }
}
