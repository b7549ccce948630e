/**
 * A session store for `@fastify/session`, backed by a node or client.
 */
import type { CremaCache } from "../crema-cache.ts";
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

  /** Deletes a session. */
  destroy(id: string, callback: Callback<void>): void {
    tell(this.#records.remove(id), callback);
  }
}
