/**
 * The state that the two Next.js handlers share: their options, and a connection that is opened at the first use.
 */
import { AsyncLocalStorage } from "node:async_hooks";
import { checkOptions } from "../../requests/contracts/call-options.ts";
import type { CremaCache } from "../api/crema-cache.ts";
import { type Durations, NextTags } from "./next-tags.ts";

/** Options of the Next.js cache handlers. */
export interface NextCacheOptions {
  /** Key prefix, followed by a colon. Use a different one for each site. Default `next`. */
  readonly prefix?: string;
  /** Maximum lifetime of an entry, in milliseconds. Default: 30 days. */
  readonly ttlMs?: number;
  /** Called when a read or write fails. The page is still rendered. Default: a process warning. */
  readonly onError?: (error: unknown) => void;
}

/** Opens the node or client. Called on first use, and again after a failure. */
export type Connect = () => CremaCache | Promise<CremaCache>;

export interface SiteConnection {
  readonly cache: CremaCache;
  readonly tags: NextTags;
}

const OPTIONS: Readonly<Record<keyof NextCacheOptions, true>> = Object.freeze({
  prefix: true,
  ttlMs: true,
  onError: true,
});
const MONTH_MS = 30 * 86_400_000;
const RECONNECT_MS = 5_000;

export class NextSite {
  readonly prefix: string;
  readonly #ttlMs: number;
  readonly #onError: (error: unknown) => void;
  readonly #connect: Connect;
  /**
   * Runs a function outside the asynchronous context of a rendering. Inside it, Next.js takes each use of the clock for a sign that the
   * page is dynamic, and sockets opened there would retain the request.
   */
  readonly #runOutsideRendering = AsyncLocalStorage.snapshot();
  #opening: Promise<SiteConnection> | null = null;

  constructor(connect: Connect, options: NextCacheOptions) {
    const { prefix = "next", ttlMs = MONTH_MS, onError = warn } = checkOptions(options, OPTIONS);
    if (typeof connect !== "function")
      throw new TypeError("connect must be a function that returns a node or client");
    if (!(ttlMs > 0)) throw new RangeError(`ttlMs must be > 0, got ${ttlMs}`);
    this.prefix = prefix;
    this.#ttlMs = ttlMs;
    this.#onError = onError;
    this.#connect = connect;
  }

  /** Runs `work`. A failure goes to `onError` and resolves to null, because a site works without its cache. */
  async attempt<Result>(work: (connection: SiteConnection) => Promise<Result>): Promise<Result | null> {
    try {
      return await this.#run(work);
    } catch (error) {
      this.#onError(error);
      return null;
    }
  }

  /** Revalidates tags. Rejects if the cluster could not be updated, because other servers would go on serving old entries. */
  async revalidate(tags: readonly string[], durations: Durations | undefined): Promise<void> {
    if (tags.length > 0) await this.#run((connection) => connection.tags.revalidate(tags, durations));
  }

  /** The options for storing an entry that Next.js may use for `expire` seconds. */
  lifetime(expire = Number.POSITIVE_INFINITY): { readonly ttlMs: number } {
    const ttlMs = Math.max(1, Math.min(expire * 1_000, this.#ttlMs));
    return { ttlMs: Number.isFinite(ttlMs) ? ttlMs : 0 };
  }

  #run<Result>(work: (connection: SiteConnection) => Promise<Result>): Promise<Result> {
    return this.#runOutsideRendering(async () => work(await this.#opened()));
  }

  #opened(): Promise<SiteConnection> {
    if (this.#opening !== null) return this.#opening;
    this.#opening = Promise.resolve()
      .then(this.#connect)
      .then((cache) => ({ cache, tags: new NextTags(cache, this.prefix) }));
    // Until the next attempt, requests do not wait for a cluster that is not there.
    const forget = (): void => {
      this.#opening = null;
    };
    this.#opening.catch(() => setTimeout(forget, RECONNECT_MS).unref());
    return this.#opening;
  }
}

function warn(error: unknown): void {
  process.emitWarning(error instanceof Error ? error : String(error));
}
