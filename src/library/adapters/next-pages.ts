/**
 * The `cacheHandler` of Next.js: pages, responses of routes and fetched data, shared by all servers of a site.
 */

import { readFileSync } from "node:fs";
import { createRequire } from "node:module";
import { resolve } from "node:path";
import { types } from "node:util";
import type { CremaCache } from "../api/crema-cache.ts";
import type { Namespace } from "../api/namespace.ts";
import { type Connect, type NextCacheOptions, NextSite, type SiteConnection } from "./next-site.ts";
import type { Durations, Stamp } from "./next-tags.ts";

/** How long an entry is fresh, and how long it may be served at all, in seconds. */
interface CacheControl {
  readonly revalidate?: number | false;
  readonly expire?: number | undefined;
}

/** A page, a response of a route, or fetched data. */
interface NextValue {
  readonly kind: string;
  readonly headers?: Readonly<Record<string, unknown>>;
  readonly revalidate?: number | false;
  readonly tags?: readonly string[];
}

/** The cache hit that `get` returns to Next.js. */
interface Found {
  readonly value: NextValue | null;
  readonly lastModified: number;
  readonly cacheControl?: CacheControl | undefined;
}

interface Entry extends Found {
  readonly tags: readonly string[];
  /** The revalidation stamp that was read before the rendering began. */
  readonly stamp?: Stamp;
}

/** The context that Next.js passes when it reads or stores an entry. */
interface NextContext {
  readonly kind?: string;
  readonly fetchCache?: boolean;
  readonly tags?: readonly string[];
  /** Implicit tags of the path for which the data is fetched. */
  readonly softTags?: readonly string[];
  readonly revalidate?: number | false;
  readonly cacheControl?: CacheControl;
}

/** The `CacheHandler` class of Next.js 16. Next.js creates an instance for each request. */
export interface PageCacheHandler {
  get(key: string, context?: NextContext): Promise<Found | null>;
  set(key: string, value: NextValue | null, context?: NextContext): Promise<void>;
  revalidateTag(tags: string | readonly string[], durations?: Durations): Promise<void>;
  resetRequestCache(): void;
}

const BUILDING = "phase-production-build";
const TAGS_HEADER = "x-next-cache-tags";
const PRERENDERED_KINDS: ReadonlySet<unknown> = new Set(["APP_PAGE", "APP_ROUTE", "PAGES"]);
/** Keys whose last read one handler remembers. Next.js makes a handler for each request, but keeps the one for images. */
const READS_MAX = 1_000;
/** Next.js computes ages with another clock than `Date.now()`. */
const AGE_MARGIN_MS = 1_000;

/** Returns the class to export from the file that `cacheHandler` names. */
export function cremaCacheHandler(
  connect: Connect,
  options: NextCacheOptions = {},
): new (
  server?: NextServerContext,
) => PageCacheHandler {
  const site = new NextSite(connect, options);
  const entriesIn = (cache: CremaCache): Namespace<Entry> => cache.namespace(`${site.prefix}:entry`);
  let build: string | null = null;
  let builtPages: BuiltPages<Found> | null = null;

  /** Returns an entry's key, or null for a page during a build. All builds share data; a page belongs to the build of its scripts. */
  const entryKeyOf = (key: string, isData: boolean): string | null => {
    if (isData) return key;
    return process.env.NEXT_PHASE === BUILDING ? null : `${build}:${key}`;
  };

  return class CremaCacheHandler {
    readonly #server: NextServerContext;
    /** For each entry's key, the stamp of the last read, after which Next.js renders. null: the read failed. */
    readonly #reads = new Map<string, Stamp | null>();

    constructor(server: NextServerContext = {}) {
      this.#server = server;
      build ??= buildIdOf(server);
    }

    async get(key: string, context: NextContext = {}): Promise<Found | null> {
      const entryKey = entryKeyOf(key, context.kind === "FETCH");
      if (entryKey === null) return null;
      const read = await site.attempt((connection) => this.#read(connection, key, entryKey, context));
      this.#reads.delete(entryKey);
      this.#reads.set(entryKey, read?.stamp ?? null);
      if (this.#reads.size > READS_MAX) this.#reads.delete(this.#reads.keys().next().value as string);
      return read?.found ?? null;
    }

    async set(key: string, value: NextValue | null, context: NextContext = {}): Promise<void> {
      const isData = context.fetchCache === true;
      const entryKey = entryKeyOf(key, isData);
      if (entryKey === null) return;
      const readAt = this.#reads.get(entryKey);
      this.#reads.delete(entryKey);
      // Without a stamp, a revalidation during the rendering would go unnoticed.
      if (readAt === null) return;
      await site.attempt(async ({ cache, tags }) => {
        const stamp = readAt ?? (await tags.read([])).now;
        const { cacheControl } = context;
        const ownTags = [...new Set([...tagsOf(value), ...(context.tags ?? [])])];
        const entry: Entry = { value, lastModified: Date.now(), cacheControl, tags: ownTags, stamp };
        if (!isData) await tags.supersede(entryKey);
        await entriesIn(cache).put(entryKey, entry, site.lifetime(cacheControl?.expire));
      });
    }

    /** @see NextSite.revalidate */
    revalidateTag(tags: string | readonly string[], durations?: Durations): Promise<void> {
      return site.revalidate([tags].flat(), durations);
    }

    /** Nothing is cached for the time of a request. */
    resetRequestCache(): void {}

    async #read(
      { cache, tags }: SiteConnection,
      key: string,
      entryKey: string,
      context: NextContext,
    ): Promise<{ readonly stamp: Stamp; readonly found: Found | null }> {
      const entry = await entriesIn(cache).consistentGet(entryKey);
      const found = entry === null ? await this.#prerendered(key, context) : restored(entry);
      if (found === null) return { stamp: (await tags.read([])).now, found };
      const ownTags = entry?.tags ?? tagsOf(found.value);
      const reading = await tags.read(
        [...ownTags, ...(context.tags ?? []), ...(context.softTags ?? [])],
        entryKey,
      );
      const state =
        entry === null ? reading.stateOfBuilt(found.lastModified) : reading.stateSince(entry.stamp);
      if (state === "expired") return { stamp: reading.now, found: null };
      return { stamp: reading.now, found: state === "fresh" ? found : asStale(found, context) };
    }

    async #prerendered(key: string, context: NextContext): Promise<Found | null> {
      if (!PRERENDERED_KINDS.has(context.kind)) return null;
      builtPages ??= builtPagesOf(this.#server);
      return (await builtPages?.get(key, context)) ?? null;
    }
  };
}

/** Returns the tags of a value. Pages have theirs in a header. */
function tagsOf(value: NextValue | null): readonly string[] {
  const header = value?.headers?.[TAGS_HEADER];
  return [...(value?.tags ?? []), ...(typeof header === "string" ? header.split(",") : [])];
}

function restored({ value, lastModified, cacheControl }: Entry): Found {
  return { value: withBuffers(value), lastModified, ...(cacheControl === undefined ? {} : { cacheControl }) };
}

/** A handler cannot mark an entry as stale. It can only report an age between the entry's `revalidate` and its `expire`. */
function asStale(found: Found, context: NextContext): Found {
  const olderThan = (seconds: number): number =>
    Math.min(found.lastModified, Date.now() - seconds * 1_000 - AGE_MARGIN_MS);
  if (found.value?.kind === "FETCH")
    return { ...found, lastModified: olderThan(context.revalidate || found.value.revalidate || 0) };
  const { revalidate, expire } = found.cacheControl ?? {};
  const hasStalePeriod =
    typeof revalidate === "number" &&
    (expire === undefined || (expire - revalidate) * 1_000 > 2 * AGE_MARGIN_MS);
  if (hasStalePeriod) return { ...found, lastModified: olderThan(revalidate) };
  return { ...found, lastModified: olderThan(1), cacheControl: { revalidate: 1, expire } };
}

/** Turns bytes back into the buffers that Next.js stored. */
function withBuffers<Value>(value: Value): Value {
  if (types.isUint8Array(value)) return Buffer.from(value) as unknown as Value;
  if (value instanceof Map)
    return new Map([...value].map(([key, each]) => [key, withBuffers(each)])) as unknown as Value;
  if (typeof value !== "object" || value === null || Object.getPrototypeOf(value) !== Object.prototype)
    return value;
  return Object.fromEntries(Object.entries(value).map(([key, each]) => [key, withBuffers(each)])) as Value;
}

// The output of `next build`, as a server finds it on its disk: the id of the build, and the pages that were prerendered. Pages are read by
// the file system cache of the site's own Next.js, because their layout changes between its releases.

/** The context that Next.js passes to the constructor of a cache handler. */
interface NextServerContext {
  readonly serverDistDir?: string;
  /** The file system interface of Next.js. */
  readonly fs?: unknown;
}

/** Reads prerendered pages. `get` resolves to null for a page that the build does not have. */
interface BuiltPages<Page> {
  get(key: string, context: object): Promise<Page | null>;
}

const FILE_SYSTEM_CACHE = "next/dist/server/lib/incremental-cache/file-system-cache.js";

/** Returns the build id. It is empty in development, and during a build it may be that of the previous one. */
function buildIdOf({ serverDistDir }: NextServerContext): string {
  if (serverDistDir === undefined) return "";
  try {
    return readFileSync(resolve(serverDistDir, "../BUILD_ID"), "utf8").trim();
  } catch (error) {
    if ((error as NodeJS.ErrnoException).code === "ENOENT") return "";
    throw error;
  }
}

/** Returns the reader of prerendered pages, or null if the context names no build. Throws if Next.js cannot be loaded from there. */
function builtPagesOf<Page>({ fs, serverDistDir }: NextServerContext): BuiltPages<Page> | null {
  if (fs === undefined || serverDistDir === undefined) return null;
  const FileSystemCache = createRequire(resolve(serverDistDir, "index.js"))(FILE_SYSTEM_CACHE).default;
  return new FileSystemCache({ fs, serverDistDir, flushToDisk: false, revalidatedTags: [] });
}
