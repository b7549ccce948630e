/**
 * Sessions of web servers as keys: JSON, so that programs in other languages read them, too, and for as long as their cookies last.
 */

import { CremaError } from "../../foundation/base/errors.ts";
import { checkOptions } from "../../requests/contracts/call-options.ts";
import type { CremaCache } from "../api/crema-cache.ts";
import type { Namespace } from "../api/namespace.ts";
import { OwnKeys } from "./own-keys.ts";
import { readMany } from "./read-many.ts";

/** Options of the session stores. */
export interface SessionStoreOptions {
  /** Key prefix, followed by a colon. Default `session`. */
  readonly prefix?: string;
  /** Lifetime of a session whose cookie has no expiry, in milliseconds since its last use. Default: one day. */
  readonly ttlMs?: number;
}

/** The part of a session that the store inspects. */
export interface StoredSession {
  readonly cookie?: { readonly expires?: Date | string | boolean | null | undefined };
}

/** A Node.js-style callback. */
export type Callback<Value> = (error?: unknown, value?: Value) => void;

const OPTIONS: Readonly<Record<keyof SessionStoreOptions, true>> = Object.freeze({
  prefix: true,
  ttlMs: true,
});
const ATTEMPTS_MAX = 1_000;
const DAY_MS = 86_400_000;

export class SessionRecords<Session extends StoredSession> {
  readonly #cache: CremaCache;
  readonly #sessions: Namespace<Session>;
  readonly #own: OwnKeys;
  readonly #ttlMs: number;
  /** Session objects that were read from the store or written to it, with their ids. */
  readonly #stored = new WeakMap<Session, string>();

  constructor(cache: CremaCache, options: SessionStoreOptions) {
    const { prefix = "session", ttlMs = DAY_MS } = checkOptions(options, OPTIONS);
    if (!(ttlMs > 0)) throw new RangeError(`ttlMs must be > 0, got ${ttlMs}`);
    this.#cache = cache;
    this.#sessions = cache.namespace(prefix, { codec: "json" });
    this.#own = new OwnKeys(cache, "a session", /^\s*\{/);
    this.#ttlMs = ttlMs;
  }

  /** Linearizable: the next request of a browser may come to another server. */
  async read(id: string): Promise<Session | null> {
    const session = await this.#sessions.consistentGet(id);
    if (typeof session === "object" && session !== null) this.markStored(id, session);
    return session;
  }

  /** Declares that `session` was made from the stored session `id`. */
  markStored(id: string, session: Session): void {
    this.#stored.set(session, id);
  }

  /** A session that was stored before is only replaced, so a request that outlasts a logout cannot bring it back. */
  async write(id: string, session: Session): Promise<void> {
    const ttlMs = this.#ttlOf(session);
    if (!(ttlMs > 0)) return this.remove(id);
    if (this.#stored.get(session) === id) await this.#sessions.put(id, session, { ttlMs, ifPresent: true });
    else if ((await this.#sessions.put(id, session, { ttlMs, ifAbsent: true })) === null) {
      await this.#own.check(this.#sessions.keyOf(id));
      await this.#sessions.put(id, session, { ttlMs });
    }
    this.markStored(id, session);
  }

  /** Atomically replaces the stored session if there is one and it `matches`. Returns whether it did. */
  async replaceIf(id: string, session: Session, matches: (stored: Session) => boolean): Promise<boolean> {
    // Each repetition means that another request has saved the session.
    for (let attempts = 0; attempts < ATTEMPTS_MAX; attempts++) {
      const stored = await this.#sessions.getVersioned(id);
      if (stored === null || !matches(stored.value)) return false;
      const ttlMs = this.#ttlOf(session);
      const result =
        ttlMs > 0
          ? await this.#sessions.cas(id, stored.version, session, { ttlMs })
          : await this.#cache.transaction([{ type: "delete", key: this.#sessions.keyOf(id) }], {
              ifVersions: { [this.#sessions.keyOf(id)]: stored.version },
            });
      if (result !== null) return true;
    }
    throw new CremaError("CREMA_BUSY", "too many requests are saving this session at once", {
      retryable: true,
    });
  }

  /** It was used. One that has been removed meanwhile stays away. */
  async touch(id: string, session: Session): Promise<void> {
    const ttlMs = this.#ttlOf(session);
    if (!(ttlMs > 0)) return this.remove(id);
    if (this.#stored.get(session) !== id) await this.#own.check(this.#sessions.keyOf(id));
    await this.#sessions.expire(id, ttlMs);
  }

  async remove(id: string): Promise<void> {
    await this.#own.delete(this.#sessions.keyOf(id));
  }

  async all(): Promise<Session[]> {
    const ids: string[] = [];
    for await (const id of this.#sessions.keys()) ids.push(id);
    const sessions = await readMany(ids, (id) => this.#sessions.consistentGet(id));
    return sessions.filter((session) => session !== null);
  }

  async clear(): Promise<void> {
    await this.#own.clear(this.#sessions.name);
  }

  #ttlOf({ cookie }: Session): number {
    const { expires } = cookie ?? {};
    if (typeof expires !== "string" && !(expires instanceof Date)) return this.#ttlMs;
    return new Date(expires).getTime() - Date.now();
  }
}

/** Tells the end of `work` as servers want it. What `callback` throws is its own affair. */
export function tell<Value>(work: Promise<Value>, callback: Callback<Value> = () => {}): void {
  work.then(
    (value) => process.nextTick(callback, null, value),
    (error: unknown) => process.nextTick(callback, error),
  );
}
