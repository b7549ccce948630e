/**
 * Estimates which keys and prefixes get the most requests. A sampler picks a few requests, and a bounded table counts their keys.
 * Neither depends on the eviction policy or on the replicas, and neither draws from the node's random source, which would change the
 * history of every simulator seed. Keys are binary strings that carry the mark of their database.
 */
import { GUARD_PREFIX } from "../../foundation/base/computed-keys.ts";
import { keyStart } from "../../foundation/base/databases.ts";
import type { Clock } from "../../foundation/ports/clock.ts";
import { detached } from "../../storage/store/flat-string.ts";

/** The sampler aims at this many samples per second. Below that load it takes every request. */
const SAMPLES_PER_SECOND = 64;
/**
 * The sampler reads the clock at least once in this many requests, on average. Otherwise it would notice too late that the load
 * has fallen.
 */
const STRIDE_MAX = 128;
/** A sample counts at most this many keys of one request. */
const KEYS_PER_SAMPLE_MAX = 16;
const TABLE_NAMES_MAX = 1_024;
const TABLE_BYTES_MAX = 256 * 1024;
/** Rates cover the current period and the one before it. */
const PERIOD_MS = 10_000;
const COVERED_MS_MIN = 1_000;
/** A key counts for its prefixes up to this many separators. */
const PREFIX_LEVELS = 3;
const PREFIX_BYTES_MAX = 256;

/** A key or prefix with its reads and writes. */
export type KeyUse = readonly [name: string, reads: number, writes: number];

export interface KeyUseSink {
  add(name: string, reads: number, writes: number): void;
}

/** Picks requests at random distances, because a fixed distance could always hit the same step of a client's loop. */
export class KeySampler {
  readonly #clock: Pick<Clock, "nowMs">;
  readonly #sink: KeyUseSink;
  #countdown = 1;
  /** The mean number of requests between samples. It grows with the load, so the cost per second stays the same. */
  #gap = 1;
  /** The mean length of a countdown. If `#gap` is larger, only some countdowns end in a sample. */
  #stride = 1;
  /** The number of requests that the due sample stands for. */
  #weight = 1;
  #secondBeganMs: number;
  #samplesInSecond = 0;
  #requestsInSecond = 0;
  /** The state of a xorshift generator. */
  #state = 0x2545f491;

  constructor(clock: Pick<Clock, "nowMs">, sink: KeyUseSink) {
    this.#clock = clock;
    this.#sink = sink;
    this.#secondBeganMs = clock.nowMs();
  }

  /** Called once for each request. If it returns true, the caller passes the request's keys to {@link sample}. */
  isDue(): boolean {
    return --this.#countdown <= 0 && this.#endCountdown();
  }

  sample(keys: readonly string[], isWrite: boolean): void {
    const weight = this.#weight;
    for (const key of keys.slice(0, KEYS_PER_SAMPLE_MAX))
      this.#sink.add(key, isWrite ? 0 : weight, isWrite ? weight : 0);
  }

  /** Begins the next countdown, and returns whether this one ends in a sample. */
  #endCountdown(): boolean {
    const stride = this.#stride;
    this.#adaptGap();
    this.#weight = Math.max(stride, this.#gap);
    const isSample = this.#weight === stride || this.#draw(this.#weight) < stride;
    if (isSample && ++this.#samplesInSecond % SAMPLES_PER_SECOND === 0) this.#gap *= 2;
    this.#stride = Math.min(STRIDE_MAX, this.#gap);
    this.#countdown = 1 + this.#draw(2 * this.#stride - 1);
    return isSample;
  }

  #adaptGap(): void {
    const nowMs = this.#clock.nowMs();
    const elapsedMs = nowMs - this.#secondBeganMs;
    this.#requestsInSecond += this.#stride;
    if (elapsedMs < 1_000) return;
    const perSecond = (1_000 * this.#requestsInSecond) / elapsedMs;
    this.#gap = Math.ceil(perSecond / SAMPLES_PER_SECOND);
    this.#secondBeganMs = nowMs;
    this.#samplesInSecond = 0;
    this.#requestsInSecond = 0;
  }

  /** Returns an integer from 0 to `count` - 1. */
  #draw(count: number): number {
    this.#state ^= this.#state << 13;
    this.#state ^= this.#state >>> 17;
    this.#state ^= this.#state << 5;
    return (this.#state >>> 1) % count;
  }
}

/** Counts by name in bounded memory. A full table forgets its less used half, so it can underestimate a name but never overestimates one. */
export class KeyCounts implements KeyUseSink {
  readonly #uses = new Map<string, [name: string, reads: number, writes: number]>();
  #bytes = 0;

  add(name: string, reads: number, writes: number): void {
    const use = this.#uses.get(name);
    if (use !== undefined) {
      use[1] += reads;
      use[2] += writes;
      return;
    }
    while (this.#uses.size >= TABLE_NAMES_MAX || this.#bytes > TABLE_BYTES_MAX) this.#forgetColderHalf();
    // A key can be a slice of a whole socket read, which the table must not keep alive.
    const own = detached(name);
    this.#uses.set(own, [own, reads, writes]);
    this.#bytes += own.length;
  }

  /** Returns the counts, most used name first. */
  uses(): readonly KeyUse[] {
    return [...this.#uses.values()].sort(hottestFirst);
  }

  #forgetColderHalf(): void {
    for (const [name] of this.uses().slice(this.#uses.size >> 1)) {
      this.#uses.delete(name);
      this.#bytes -= name.length;
    }
  }
}

/** The requests per second of keys and prefixes, in descending order. */
export interface KeyRates {
  readonly keys: readonly KeyUse[];
  readonly prefixes: readonly KeyUse[];
}

type Period = Readonly<Record<keyof KeyRates, KeyCounts>>;

/** The samples of the last 10 to 20 seconds. Prefixes have tables of their own, because a hot prefix can consist of cold keys. */
export class HotKeys implements KeyUseSink {
  readonly #clock: Pick<Clock, "nowMs">;
  readonly #beganMs: number;
  #periodEndMs: number;
  #current = emptyPeriod();
  #previous = emptyPeriod();

  constructor(clock: Pick<Clock, "nowMs">) {
    this.#clock = clock;
    this.#beganMs = clock.nowMs();
    this.#periodEndMs = this.#beganMs + PERIOD_MS;
  }

  add(name: string, reads: number, writes: number): void {
    // The guard of a load only repeats the key that it guards, which is counted itself.
    if (name.startsWith(GUARD_PREFIX)) return;
    this.#advance(this.#clock.nowMs());
    const { keys, prefixes } = this.#current;
    keys.add(name, reads, writes);
    const end = Math.min(name.length, PREFIX_BYTES_MAX);
    for (let at = keyStart(name), levels = 0; at < end && levels < PREFIX_LEVELS; at++) {
      if (name[at] !== ":" && name[at] !== "/") continue;
      prefixes.add(name.slice(0, at + 1), reads, writes);
      levels++;
    }
  }

  rates(): KeyRates {
    const nowMs = this.#clock.nowMs();
    this.#advance(nowMs);
    const coveredMs = nowMs - Math.max(this.#beganMs, this.#periodEndMs - 2 * PERIOD_MS);
    const seconds = Math.max(COVERED_MS_MIN, coveredMs) / 1_000;
    const ratesOf = (table: keyof KeyRates): readonly KeyUse[] =>
      sumOfUses([this.#previous[table].uses(), this.#current[table].uses()]).map(([name, reads, writes]) => [
        name,
        reads / seconds,
        writes / seconds,
      ]);
    return { keys: ratesOf("keys"), prefixes: ratesOf("prefixes") };
  }

  #advance(nowMs: number): void {
    if (nowMs < this.#periodEndMs) return;
    const periods = Math.floor((nowMs - this.#periodEndMs) / PERIOD_MS) + 1;
    this.#previous = periods === 1 ? this.#current : emptyPeriod();
    this.#current = emptyPeriod();
    this.#periodEndMs += periods * PERIOD_MS;
  }
}

/** Adds up `lists` by name, and returns the hottest first. */
export function sumOfUses(lists: readonly (readonly KeyUse[])[]): readonly KeyUse[] {
  const sums = new Map<string, KeyUse>();
  for (const [name, reads, writes] of lists.flat()) {
    const [, readsBefore = 0, writesBefore = 0] = sums.get(name) ?? [];
    sums.set(name, [name, readsBefore + reads, writesBefore + writes]);
  }
  return [...sums.values()].sort(hottestFirst);
}

function hottestFirst(left: KeyUse, right: KeyUse): number {
  return right[1] + right[2] - left[1] - left[2];
}

function emptyPeriod(): Period {
  return { keys: new KeyCounts(), prefixes: new KeyCounts() };
}
