/**
 * The entry `crema-node/express-session`: a store for express-session on a node or client.
 */
import { type SessionData, Store } from "express-session";
import type { CremaCache } from "../crema-cache.ts";
import { type Callback, SessionRecords, type SessionStoreOptions, tell } from "./session-records.ts";

export type { SessionStoreOptions } from "./session-records.ts";

/** `session({ store: new CremaSessionStore(client), … })`. The node or client is closed by whoever opened it. */
export class CremaSessionStore extends Store {
  readonly #records: SessionRecords<SessionData>;

  constructor(cache: CremaCache, options: SessionStoreOptions = {}) {
    super();
    this.#records = new SessionRecords(cache, options);
  }

  get(id: string, callback: Callback<SessionData | null>): void {
    tell(this.#records.read(id), callback);
  }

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

  touch(id: string, session: SessionData, callback?: Callback<void>): void {
    tell(this.#records.touch(id, session), callback);
  }

  destroy(id: string, callback?: Callback<void>): void {
    tell(this.#records.remove(id), callback);
  }

  all(callback: Callback<SessionData[]>): void {
    tell(this.#records.all(), callback);
  }

  length(callback: Callback<number>): void {
    tell(
      this.#records.all().then(({ length }) => length),
      callback,
    );
  }

  clear(callback?: Callback<void>): void {
    tell(this.#records.clear(), callback);
  }
}
