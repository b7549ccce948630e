/** A client that repeats work on a new connection, trying each address of a server in turn. */

import { setTimeout as sleep } from "node:timers/promises";
import { BACKOFF, Backoff } from "../../../foundation/base/backoff.ts";
import { ImportFailed, Refused, Unavailable } from "../failures.ts";
import { type Command, Connection } from "./connection.ts";
import type { Endpoint } from "./endpoint.ts";
import type { Reply } from "./reply-parser.ts";

/** The context that all components of one import run share. */
export interface Session {
  /** Aborting it closes every connection. */
  readonly signal: AbortSignal;
  /** Receives a line for the operator. */
  notify(text: string): void;
}

const OUTAGE_MS_MAX = 300_000;
const SCAN_COUNT = "1000";

/** The pauses between the attempts during one outage. */
export class Outage {
  readonly #startedAtMs = performance.now();
  readonly #backoff = new Backoff(BACKOFF.stream);

  /** Waits before the next attempt. Throws instead if `error` is not transient, or the outage has lasted too long. */
  async waitToRetry(error: unknown, { signal }: Session): Promise<void> {
    signal.throwIfAborted();
    if (!(error instanceof Unavailable)) throw error;
    if (performance.now() - this.#startedAtMs > OUTAGE_MS_MAX)
      throw new ImportFailed(`gave up after ${OUTAGE_MS_MAX / 60_000} minutes: ${error.message}`, {
        cause: error,
      });
    await sleep(this.#backoff.next(), undefined, { signal });
  }
}

type ConnectionCheck = (connection: Connection) => Promise<void>;

export class Client {
  readonly endpoints: readonly Endpoint[];
  readonly session: Session;
  readonly database: number;
  readonly #check: ConnectionCheck | null;
  #connection: Promise<Connection> | null = null;
  #attempts = 0;
  #isFailing = false;

  /** Connects on first use. `check` may reject each new connection. */
  constructor(
    endpoints: readonly Endpoint[],
    session: Session,
    database = 0,
    check: ConnectionCheck | null = null,
  ) {
    this.#check = check;
    this.endpoints = endpoints;
    this.session = session;
    this.database = database;
  }

  /** Another client of the same server, with a connection of its own. */
  fork(database = 0, session = this.session): Client {
    return new Client(this.endpoints, session, database);
  }

  /** Runs `work` until it does not throw `Unavailable`. It must be safe to repeat. */
  async attempt<Result>(work: (connection: Connection) => Promise<Result>): Promise<Result> {
    for (let outage: Outage | undefined; ;) {
      this.#connection ??= this.#open();
      const connecting = this.#connection;
      try {
        const result = await work(await connecting);
        this.#isFailing = false;
        return result;
      } catch (error) {
        if (error instanceof Unavailable && this.#connection === connecting) {
          if (!this.#isFailing && !this.session.signal.aborted)
            this.session.notify(`${error.message}; retrying`);
          this.#isFailing = true;
          this.close();
        }
        outage ??= new Outage();
        await outage.waitToRetry(error, this.session);
      }
    }
  }

  async call(...command: Command): Promise<Reply> {
    return (await this.callAll([command]))[0] ?? null;
  }

  /** Throws `ImportFailed` for the first error among the replies. */
  callAll(commands: readonly Command[]): Promise<Reply[]> {
    return this.attempt((connection) => connection.callAll(commands));
  }

  /** The pages of SCAN, or with a `prefix` such as `["HSCAN", key]` those of a collection. */
  async *scan(prefix: Command = ["SCAN"], ...options: Command): AsyncGenerator<readonly string[], void> {
    let cursor = "0";
    do {
      const page = (await this.call(...prefix, cursor, "COUNT", SCAN_COUNT, ...options)) as [
        string,
        string[],
      ];
      cursor = page[0];
      if (page[1].length > 0) yield page[1];
    } while (cursor !== "0");
  }

  /** Closes the connection. A later request connects again. */
  close(): void {
    // A failed connection attempt was reported to the request that made it.
    this.#connection?.then(
      (connection) => connection.close(),
      () => undefined,
    );
    this.#connection = null;
  }

  async #open(): Promise<Connection> {
    const endpoint = this.endpoints[this.#attempts++ % this.endpoints.length] as Endpoint;
    const connection = await Connection.open(endpoint, this.database, this.session.signal);
    await this.#check?.(connection).catch((error) => {
      connection.close();
      throw error;
    });
    return connection;
  }
}

/** Runs `work` on the first of `endpoints` that accepts a connection, without waiting for any. */
export async function withFirstAvailable<Result>(
  endpoints: readonly Endpoint[],
  { signal }: Session,
  work: (connection: Connection) => Promise<Result>,
): Promise<Result> {
  const failures: string[] = [];
  for (const endpoint of endpoints) {
    let connection: Connection | undefined;
    try {
      connection = await Connection.open(endpoint, 0, signal);
      return await work(connection);
    } catch (error) {
      if (!(error instanceof Unavailable)) throw error;
      failures.push(error.message);
    } finally {
      connection?.close();
    }
  }
  throw new Unavailable(failures.join("; "));
}

/** The result of `request`, or null if the server refuses it. */
export async function unlessRefused<Result>(request: Promise<Result>): Promise<Result | null> {
  try {
    return await request;
  } catch (error) {
    if (error instanceof Refused) return null;
    throw error;
  }
}

/** One field of a reply to INFO. */
export function infoField(info: Reply | undefined, name: string): string | undefined {
  return new RegExp(`^${name}:(.*?)\\r?$`, "m").exec(String(info))?.[1];
}
