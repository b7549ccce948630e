/**
 * A map of which every replica can be written, and whose replicas become equal by telling each other what they hold, in any order and as often as
 * they like: of two values of a key the one that was written last stays.
 *
 * A deleted key stays as a tombstone, so that an older value which arrives later does not bring it back. Tombstones go when all replicas are known to
 * have them ({@link LwwMap.purge}); from then on what is older than that, and unknown here, is a value that was deleted.
 */
import { compareStamps, type Stamp } from "./stamp.ts";

export interface LwwRecord {
  /** A binary string; null: the key was deleted. */
  readonly value: string | null;
  readonly stamp: Stamp;
  /** When the value ends, in milliseconds since 1970; 0: never. In a tombstone that has the stamp of the write it deletes: the time of the deletion. */
  readonly expiresMs: number;
}

/** Hears every change of a record; undefined: there was none, or there is none any more. */
export type LwwListener = (key: string, before: LwwRecord | undefined, now: LwwRecord | undefined) => void;

export interface LwwMapOptions {
  /** Of the other maps that are purged together with this one. Default 0. */
  readonly floorMs?: number;
  readonly listener?: LwwListener;
  /** This replica has not yet heard of all values of `key` that the others have, old ones included. Default: it has. */
  readonly isYoung?: (key: string) => boolean;
}

export class LwwMap {
  readonly #records = new Map<string, LwwRecord>();
  readonly #tombstones = new Set<string>();
  readonly #listener: LwwListener;
  readonly #isYoung: (key: string) => boolean;
  /** The tombstones that have not been looked at since the last purge. */
  #sweeping: IterableIterator<string> | null = null;
  /** Likewise the records, since the last {@link LwwMap.age}. */
  #ageing: IterableIterator<[string, LwwRecord]> | null = null;
  #ageingMs = 0;
  #floorMs: number;
  #horizonMs = 0;
  /** Of the last {@link LwwMap.age} that began to look at all records. */
  #agedMs = 0;
  /** Values that end. */
  #ending = 0;

  constructor({ floorMs = 0, listener = () => {}, isYoung = () => false }: LwwMapOptions = {}) {
    this.#floorMs = floorMs;
    this.#listener = listener;
    this.#isYoung = isYoung;
  }

  /** Keys and tombstones. */
  get size(): number {
    return this.#records.size;
  }

  get tombstones(): number {
    return this.#tombstones.size;
  }

  /** Tombstones, too. */
  get(key: string): LwwRecord | undefined {
    return this.#records.get(key);
  }

  /** Tombstones, too. May go on while the map changes. */
  records(): IterableIterator<[string, LwwRecord]> {
    return this.#records.entries();
  }

  /** Takes `record` if it is newer than what is here, which is `known`. True when it was. */
  merge(key: string, record: LwwRecord, known: LwwRecord | undefined = this.#records.get(key)): boolean {
    if (known === undefined && changedMs(record) < this.#floorMs && !this.#isYoung(key)) return false;
    return this.adopt(key, record, known);
  }

  /** Like {@link LwwMap.merge}, for a record that is known not to be deleted, however old it is. */
  adopt(key: string, record: LwwRecord, known: LwwRecord | undefined = this.#records.get(key)): boolean {
    if (this.isAgedOut(record) || (known !== undefined && !isNewer(record, known))) return false;
    this.#put(key, known, record);
    return true;
  }

  /** Whether `record` is from before the horizon, and therefore refused. */
  isAgedOut(record: LwwRecord): boolean {
    return record.stamp.ms < this.#horizonMs;
  }

  /** Sets the horizon without a sweep. It moves back when a time to live is extended. */
  setHorizon(horizonMs: number): void {
    this.#horizonMs = Math.max(0, horizonMs);
  }

  /** Every replica has all that was written before `floorMs`, and the tombstones from that time: {@link LwwMap.sweep} removes them. */
  purge(floorMs: number): void {
    if (floorMs <= this.#floorMs) return;
    this.#floorMs = floorMs;
    this.#sweeping = this.#tombstones.values();
  }

  /** Accepts unknown records from `floorMs` on again, until the next {@link LwwMap.purge}. */
  lowerFloor(floorMs: number): void {
    this.#floorMs = Math.min(this.#floorMs, floorMs);
  }

  /** Looks at the next `tombstonesMax` tombstones, and removes the old ones. True while there are more to look at. */
  sweep(tombstonesMax: number): boolean {
    for (let looked = 0; looked < tombstonesMax && this.#sweeping !== null; looked++) {
      const { value: key, done } = this.#sweeping.next();
      const record = done === true ? undefined : this.#records.get(key);
      if (done === true) this.#sweeping = null;
      else if (record !== undefined && changedMs(record) < this.#floorMs && !this.#isYoung(key))
        this.forget(key);
    }
    return this.#sweeping !== null;
  }

  /** What was written before `horizonMs` is nothing any more, and is not taken again; and values end. {@link LwwMap.sweepAged} removes them. */
  age(horizonMs: number, nowMs: number): void {
    this.#horizonMs = Math.max(this.#horizonMs, horizonMs);
    if (this.#ageing !== null || (this.#horizonMs === this.#agedMs && this.#ending === 0)) return;
    this.#ageing = this.#records.entries();
    this.#agedMs = this.#horizonMs;
    this.#ageingMs = nowMs;
  }

  /** Looks at the next `recordsMax` records, and removes what has ended. True while there are more to look at. */
  sweepAged(recordsMax: number): boolean {
    for (let looked = 0; looked < recordsMax && this.#ageing !== null; looked++) {
      const { value, done } = this.#ageing.next();
      if (done === true) {
        this.#ageing = null;
        continue;
      }
      const [key, record] = value;
      if (record.stamp.ms < this.#horizonMs) this.forget(key);
      // What it had replaced may still be on its way, so its place is kept like that of a deleted one.
      else if (record.value !== null && record.expiresMs !== 0 && record.expiresMs <= this.#ageingMs)
        this.#put(key, record, { value: null, stamp: record.stamp, expiresMs: 0 });
    }
    return this.#ageing !== null;
  }

  /** Removes `key` without a trace: the others have deleted it, and purged that. */
  forget(key: string): void {
    const known = this.#records.get(key);
    if (known === undefined) return;
    this.#records.delete(key);
    if (known.value === null) this.#tombstones.delete(key);
    if (isEnding(known)) this.#ending--;
    this.#listener(key, known, undefined);
  }

  #put(key: string, known: LwwRecord | undefined, record: LwwRecord): void {
    this.#records.set(key, record);
    if (record.value === null) this.#tombstones.add(key);
    else if (known !== undefined && known.value === null) this.#tombstones.delete(key);
    if (isEnding(record)) this.#ending++;
    if (known !== undefined && isEnding(known)) this.#ending--;
    this.#listener(key, known, record);
  }
}

/** When the key got this state: the time of the write, or of the deletion. */
export function changedMs({ value, stamp, expiresMs }: LwwRecord): number {
  return value === null ? Math.max(stamp.ms, expiresMs) : stamp.ms;
}

function isEnding({ value, expiresMs }: LwwRecord): boolean {
  return value !== null && expiresMs !== 0;
}

/** Whether `record` takes the place of `known`. What deletes exactly one write has the stamp of that write. */
export function isNewer(record: LwwRecord, known: LwwRecord): boolean {
  const order = compareStamps(record.stamp, known.stamp);
  return order > 0 || (order === 0 && record.value === null && known.value !== null);
}
