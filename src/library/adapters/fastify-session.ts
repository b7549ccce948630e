/**
 * A session store for `@fastify/session`, backed by a node or client.
 */
import type { CremaCache } from "../api/crema-cache.ts";
import {
  type Callback,
  SessionRecords,
  type SessionStoreOptions,
  type StoredSession,
  tell,
} from "./session-records.ts";

export type { SessionStoreOptions } from "./session-records.ts";

/**
 * Marks a session that came from the store. @fastify/session copies the enumerable string keys of such a session into a new object and has
 * no hook for that. The value is `undefined`, so JSON omits it.
 */
const STORED = "crema:stored";

/** What @fastify/session stores with a session. Without it, the generation is the id. */
interface Metadata {
  readonly __fastifySessionMetadata?: { readonly generation?: string };
}

/** Use as `app.register(session, { store: new CremaSessionStore(client) })`. The store does not close the node or client. */
export class CremaSessionStore {
  readonly #records: SessionRecords<StoredSession>;

  /** Creates a store that uses `cache`. */
  constructor(cache: CremaCache, options: SessionStoreOptions = {}) {
    this.#records = new SessionRecords(cache, options);
  }

  /** Reads a session; the result is null if it does not exist. */
  // biome-ignore lint/suspicious/noExplicitAny: programs add fields of their own to the sessions of Fastify.
  get(id: string, callback: (error: any, session?: any) => void): void {
    const marked = (session: StoredSession | null) => session && { ...session, [STORED]: undefined };
    tell(this.#records.read(id).then(marked), callback);
  }

  /** Stores a session. */
  set(id: string, session: StoredSession, callback: Callback<void>): void {
    if (STORED in session) this.#records.markStored(id, session);
    tell(this.#records.write(id, session), callback);
  }

  /** Replaces a session atomically. Fails with the code `ENOENT` if it was destroyed or regenerated. Used by @fastify/session 11.2 and later. */
  compareAndSet(
    id: string,
    expectedGeneration: string,
    session: StoredSession,
    callback: Callback<void>,
  ): void {
    const matches = (stored: StoredSession & Metadata): boolean =>
      (stored.__fastifySessionMetadata?.generation ?? id) === expectedGeneration;
    const replaced = this.#records.replaceIf(id, session, matches).then((isReplaced) => {
      if (!isReplaced)
        throw Object.assign(new Error("the session was destroyed or regenerated"), { code: "ENOENT" });
    });
    tell(replaced, callback);
  }

  /** Deletes a session. */
  destroy(id: string, callback: Callback<void>): void {
    tell(this.#records.remove(id), callback);
  }
}
