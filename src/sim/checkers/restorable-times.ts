/**
 * Checks that every time that a listing of the bucket offers restores the values of that time, and every time in a listed hole is
 * refused. Like `backup-age.ts`, this checker is asynchronous, so its scenario calls it.
 */

import type { HashModulo } from "../../foundation/sharding/shard-map.ts";
import { findArchivedState, TimeNotRecorded } from "../../streams/backup/archive/archive-reader.ts";
import { takeInventory } from "../../streams/backup/archive/inventory.ts";
import { restoredState } from "../../streams/backup/history/restored-state.ts";
import type { Span } from "../../streams/backup/history/timeline.ts";
import type { ObjectStore } from "../../streams/backup/object-store.ts";
import type { VirtualBucket } from "../virtual-bucket.ts";

/** The wall clocks of the nodes differ by less than this. */
const SKEW_MS = 500;
const SAMPLE_EVERY_MS = 2_000;

interface Write {
  readonly startedAtMs: number;
  acknowledgedAtMs: number;
}

/**
 * Records writes, and compares restored states with them. Times are on the wall clock. Each key has one write at a time, and its
 * values begin with their number, from 1.
 */
export class RestorableTimes {
  readonly name = "restorable-times";
  /** The time spans that the last listing has reported as not restorable. */
  holes: readonly Span[] = [];
  readonly #bucket: VirtualBucket;
  readonly #hashModulo: HashModulo;
  readonly #writes = new Map<string, Write[]>();
  #restored: { readonly numbers: ReadonlyMap<string, number>; readonly atMs: number } | null = null;

  constructor(bucket: VirtualBucket, hashModulo: HashModulo) {
    this.#bucket = bucket;
    this.#hashModulo = hashModulo;
  }

  /** Records the start of a write, and returns its number. */
  started(key: string, atMs: number): number {
    const writes = this.#writes.get(key) ?? [];
    this.#writes.set(key, writes);
    return writes.push({ startedAtMs: atMs, acknowledgedAtMs: Number.POSITIVE_INFINITY });
  }

  acknowledged(key: string, number: number, atMs: number): void {
    (this.#writes.get(key)?.[number - 1] as Write).acknowledgedAtMs = atMs;
  }

  /** Records which write of each key a restored cluster has. Later writes were lost with the previous cluster. */
  restored(numbers: ReadonlyMap<string, number>, atMs: number): void {
    this.#restored = { numbers, atMs };
  }

  /** The number of the last write of `key` that was acknowledged before `atMs`; 0 if there is none. */
  acknowledgedBefore(key: string, atMs: number): number {
    return (this.#writes.get(key) ?? []).findLastIndex(({ acknowledgedAtMs }) => acknowledgedAtMs < atMs) + 1;
  }

  /** Checks the times from `sinceMs` to `nowMs`. Describes the first that is wrong; null if all are right. */
  async violation(sinceMs: number, nowMs: number): Promise<string | null> {
    const store = this.#bucket.snapshot();
    const { chains, holes } = await takeInventory(store, { replay: null, onProgress: () => {} });
    this.holes = holes;
    const spans = chains.flatMap((chain) => chain.spans);
    const times = [...spans.flat(), ...holes.map(([fromMs, toMs]) => Math.floor((fromMs + toMs) / 2))];
    for (let atMs = Math.floor(nowMs); atMs > sinceMs; atMs -= SAMPLE_EVERY_MS) times.push(atMs);
    for (const atMs of new Set(times.filter((each) => each >= sinceMs))) {
      const isOffered = spans.some(([fromMs, toMs]) => fromMs <= atMs && atMs <= toMs);
      const values = await this.#restore(store, atMs);
      if (values === null && isOffered) return `${atMs} is listed, and its restore is refused`;
      if (values !== null && holes.some(([fromMs, toMs]) => fromMs < atMs && atMs < toMs))
        return `${atMs} lies in a listed hole, and is restored`;
      const difference = values && this.#difference(values, atMs);
      if (difference !== null) return difference;
    }
    return null;
  }

  /** Restores the state at `atMs`, and returns the number of each key's write. Returns null if that time is refused. */
  async #restore(store: ObjectStore, atMs: number): Promise<ReadonlyMap<string, number> | null> {
    const state = await findArchivedState(store, atMs).catch((error: unknown) => {
      if (error instanceof TimeNotRecorded) return null;
      throw error;
    });
    if (state === null) return null;
    const values = new Map<string, number>();
    for await (const piece of restoredState(state.history, state.point, this.#hashModulo))
      for (const { key, value } of piece.type === "keys" ? piece.entries : [])
        if (typeof value === "string") values.set(key, Number.parseInt(value, 10));
    return values;
  }

  #difference(values: ReadonlyMap<string, number>, atMs: number): string | null {
    for (const [key, writes] of this.#writes) {
      const kept =
        atMs > (this.#restored?.atMs ?? 0) - SKEW_MS ? this.#restored?.numbers.get(key) : undefined;
      const least = kept ?? this.acknowledgedBefore(key, atMs - SKEW_MS);
      const most = writes.findLastIndex(({ startedAtMs }) => startedAtMs < atMs + SKEW_MS) + 1;
      const found = values.get(key) ?? 0;
      if (found < least || found > most)
        return `the restore to ${atMs} has write ${found} of ${key}, instead of one from ${least} to ${most}`;
    }
    return null;
  }
}
