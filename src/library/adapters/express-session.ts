/**
 * A session store for express-session, backed by a node or client.
 */
import { type SessionData, Store } from "express-session";
import type { CremaCache } from "../api/crema-cache.ts";
import { type Callback, SessionRecords, type SessionStoreOptions, tell } from "./session-records.ts";

export type { SessionStoreOptions } from "./session-records.ts";

/** Use as `session({ store: new CremaSessionStore(client) })`. The store does not close the node or client. */
export class CremaSessionStore extends Store {
  readonly #records: SessionRecords<SessionData>;

  /** Creates a store that uses `cache`. */
  constructor(cache: CremaCache, options: SessionStoreOptions = {}) {
    super();
    this.#records = new SessionRecords(cache, options);
  }

  /** Reads a session; the result is null if it does not exist. */
  get(id: string, callback: Callback<SessionData | null>): void {
    tell(this.#records.read(id), callback);
  }

  /** Stores a session. */
  set(id: string, session: SessionData, callback?: Callback<void>): void {
    tell(this.#records.write(id, session), callback);
  }

  /** express-session copies each stored session into a new object here. */
  // biome-ignore lint/suspicious/noExplicitAny: must fit the declarations of `@types/express-session`, which programs may have.
  override createSession(request: any, data: SessionData): any {
    const session = super.createSession(request, data);
    this.#records.markStored(request.sessionID, session);
    return session;
  }

  /** Extends the lifetime of a session. */
  touch(id: string, session: SessionData, callback?: Callback<void>): void {
    tell(this.#records.touch(id, session), callback);
  }

  /** Deletes a session. */
  destroy(id: string, callback?: Callback<void>): void {
    tell(this.#records.remove(id), callback);
  }

  /** Reads all sessions. */
  all(callback: Callback<SessionData[]>): void {
    tell(this.#records.all(), callback);
  }

  /** Counts the sessions by reading all of them. */
  length(callback: Callback<number>): void {
    tell(
      this.#records.all().then(({ length }) => length),
      callback,
    );
  }

  /** Deletes all sessions. */
  clear(callback?: Callback<void>): void {
    tell(this.#records.clear(), callback);
  }
}
