/**
 * A handler for `cacheHandlers` of Next.js: the results of functions and components with `"use cache"`, shared by all servers of a site.
 */
import { buffer } from "node:stream/consumers";
import type { CremaCache } from "../api/crema-cache.ts";
import type { Namespace } from "../api/namespace.ts";
import { type Connect, type NextCacheOptions, NextSite } from "./next-site.ts";
import { type Durations, type Stamp, WALL_MARGIN_MS } from "./next-tags.ts";

/** A result as Next.js passes it. Durations are in seconds. */
export interface UseCacheEntry {
  value: ReadableStream<Uint8Array>;
  tags: string[];
  stale: number;
  /** When the computation began, in milliseconds since 1970. */
  timestamp: number;
  expire: number;
  revalidate: number;
}

/** The `CacheHandler` interface of Next.js 16. */
export interface UseCacheHandler {
  get(key: string, softTags?: readonly string[]): Promise<UseCacheEntry | undefined>;
  set(key: string, pending: Promise<UseCacheEntry>): Promise<void>;
  refreshTags(): Promise<void>;
  getExpiration(tags: readonly string[]): Promise<number>;
  updateTags(tags: readonly string[], durations?: Durations): Promise<void>;
}

interface Stored extends Omit<UseCacheEntry, "value"> {
  readonly bytes: Uint8Array;
  /** The revalidation stamp that was read before the computation began. */
  readonly stamp: Stamp;
}

/** Distinct stamps that a process remembers. */
const STAMPS_MAX = 1_000;
/** How long a write in progress delays the reads of its key. A computation that hangs must not block the key for ever. */
const WRITE_WAIT_MS_MAX = 30_000;

/** Returns the object to export from a file that `cacheHandlers` names. */
export function cremaUseCacheHandler(connect: Connect, options: NextCacheOptions = {}): UseCacheHandler {
  const site = new NextSite(connect, options);
  const entriesIn = (cache: CremaCache): Namespace<Stored> => cache.namespace(`${site.prefix}:use-cache`);
  const history = new StampHistory();
  /** Writes in progress. Next.js requires that a read of their key waits for them. */
  const writes = new Map<string, Promise<void>>();

  const store = async (key: string, pending: Promise<UseCacheEntry>): Promise<void> => {
    // Next.js reports a failed computation to its caller. A partial result must not be stored.
    const complete = await pending.then(bufferEntry).catch(() => null);
    if (complete === null || complete.expire <= 0) return;
    await site.attempt(async ({ cache, tags }) => {
      const stamp =
        history.before(complete.timestamp) ?? estimateStamp((await tags.read([])).now, complete.timestamp);
      await entriesIn(cache).put(key, { ...complete, stamp }, site.lifetime(complete.expire));
    });
  };

  return {
    async get(key, softTags = []) {
      await writes.get(key);
      const found = await site.attempt(async ({ cache, tags }) => {
        const stored = await entriesIn(cache).consistentGet(key);
        const reading = await tags.read(stored === null ? [] : [...stored.tags, ...softTags]);
        history.note(reading.now);
        const state = reading.stateSince(stored?.stamp);
        if (stored === null || state === "expired") return null;
        const { bytes, stamp: _stamp, ...entry } = stored;
        // With a negative `revalidate`, Next.js serves the entry and computes a new one.
        return { ...entry, revalidate: state === "stale" ? -1 : entry.revalidate, value: streamOf(bytes) };
      });
      return found ?? undefined;
    },
    async set(key, pending) {
      const write = store(key, pending);
      let timer: NodeJS.Timeout | undefined;
      const overdue = new Promise<void>((resolve) => {
        timer = setTimeout(resolve, WRITE_WAIT_MS_MAX).unref();
      });
      const wait = Promise.race([write, overdue]);
      writes.set(key, wait);
      try {
        await wait;
      } finally {
        clearTimeout(timer);
        if (writes.get(key) === wait) writes.delete(key);
      }
      await write;
    },
    /** `get` reads the tags of each entry from the cluster, so there is no copy to refresh. */
    refreshTags: async () => {},
    /** `Infinity` makes Next.js pass the tags of the path to `get`. */
    getExpiration: async () => Number.POSITIVE_INFINITY,
    updateTags: (tags, durations) => site.revalidate(tags, durations),
  };
}

/** When this process first read each stamp. One handler serves all requests, so a write finds its stamp by the time its computation began. */
class StampHistory {
  readonly #seen: { readonly atMs: number; readonly stamp: Stamp }[] = [];

  note(stamp: Stamp): void {
    const last = this.#seen.at(-1)?.stamp;
    if (last?.epoch === stamp.epoch && last.clock >= stamp.clock) return;
    // The clock of Next.js' timestamps. Rounding down allows for timestamps in whole milliseconds.
    this.#seen.push({ atMs: Math.floor(performance.timeOrigin + performance.now()), stamp });
    if (this.#seen.length > STAMPS_MAX) this.#seen.shift();
  }

  before(timestamp: number): Stamp | undefined {
    return this.#seen.findLast(({ atMs }) => atMs <= timestamp)?.stamp;
  }
}

/** A stamp that is certainly not later than the wall time `timestamp`. */
function estimateStamp({ epoch, clock }: Stamp, timestamp: number): Stamp {
  return { epoch, clock: Math.min(clock, timestamp - WALL_MARGIN_MS) };
}

async function bufferEntry(entry: UseCacheEntry): Promise<Omit<Stored, "stamp">> {
  const { value, tags, stale, timestamp, expire, revalidate } = entry;
  return { bytes: await buffer(value), tags, stale, timestamp, expire, revalidate };
}

function streamOf(bytes: Uint8Array): ReadableStream<Uint8Array> {
  return new ReadableStream({
    start(controller) {
      controller.enqueue(bytes);
      controller.close();
    },
  });
}
