/** Serialises the calls to a database, opens it on demand, and reopens it after a failure, so that a retried write starts clean. */
import { CremaError } from "../../foundation/base/errors.ts";

export class Reopening<Database extends { close(): Promise<void> }> {
  readonly #open: () => Promise<Database>;
  readonly #explain: (error: unknown) => Error;
  #database: Database | null = null;
  #last: Promise<unknown> = Promise.resolve();
  #isClosed = false;

  /** `explain` turns a failure into the error that callers get. */
  constructor(open: () => Promise<Database>, explain: (error: unknown) => Error) {
    this.#open = open;
    this.#explain = explain;
  }

  /** Runs `work` after all earlier calls. Rejects with CREMA_CLOSED after `close`. */
  use<Result>(work: (database: Database) => Promise<Result>): Promise<Result> {
    if (this.#isClosed) return Promise.reject(new CremaError("CREMA_CLOSED", "the storage is closed"));
    return this.#enqueue(async () => {
      try {
        this.#database ??= await this.#open();
        return await work(this.#database);
      } catch (error) {
        await this.#release();
        throw this.#explain(error);
      }
    });
  }

  /** Waits for earlier calls, then closes the database. Idempotent. */
  close(): Promise<void> {
    this.#isClosed = true;
    return this.#enqueue(() => this.#release());
  }

  async #release(): Promise<void> {
    const database = this.#database;
    this.#database = null;
    await database?.close();
  }

  #enqueue<Result>(work: () => Promise<Result>): Promise<Result> {
    const result = this.#last.then(work);
    // The caller gets the failure; later calls only need the order.
    this.#last = result.catch(() => {});
    return result;
  }
}
