/**
 * One leader among all candidates of a name. Who is elected holds a lock, and remains leader until it resigns, dies or is cut off; then whoever has
 * waited longest is next.
 */

import { nameArgument } from "../../../foundation/base/arguments.ts";
import { CremaError, type CremaErrorCode } from "../../../foundation/base/errors.ts";
import { ELECTION_VALUE_BYTES_MAX } from "../../../foundation/base/limits.ts";
import { CALL_OPTIONS, type CallOptions, checkOptions } from "../../../requests/contracts/call-options.ts";
import type { Lease } from "../../../requests/contracts/lease.ts";
import { promisedReply } from "../../../requests/contracts/promised-reply.ts";
import { binaryFromText, textFromBinary } from "../../../storage/shard-codec/binary-text.ts";
import type { DataSource } from "../data-source.ts";
import { type Listening, listening } from "../listening.ts";
import type { LockGuard } from "../transaction-operations.ts";
import { Lock, type LockOptions, termsOf } from "./lock.ts";
import { checkedLockTtl } from "./renewal.ts";
import { leaseOf } from "./ticket-holder.ts";

/** Options of {@link CremaCache.elect}. */
export interface ElectionOptions {
  /** How long a dead leader keeps the leadership, in milliseconds. Default 10,000; at least 100. */
  readonly ttlMs?: number | undefined;
  /** Renews the leadership with this lease, and ends the candidacy when the lease ends. Excludes `ttlMs`. */
  readonly lease?: Lease | undefined;
  /** A text of up to 64 KiB, such as an address, that {@link CremaCache.leader} returns while this candidate leads. */
  readonly value?: string | undefined;
}

/** The leader of an election, returned by {@link CremaCache.leader}. */
export interface Leader {
  /** The `value` with which it stood, or null if it has none. */
  readonly value: string | null;
  /** The fencing token of its term. */
  readonly token: number;
}

/** One term as leader. */
export interface Leadership {
  /** A fencing token that increases with every leader. */
  readonly token: number;
  /** Aborts when the term ends. */
  readonly signal: AbortSignal;
  /** An operation that makes a transaction return null and change nothing unless this term still lasts. */
  readonly ifHeld: LockGuard;
}

/** The events of an {@link Election}, with their arguments. */
export interface ElectionEvents {
  /** This candidate has become the leader. */
  readonly elected: Leadership;
  /** This candidate has lost the leadership. It remains a candidate unless it has resigned. */
  readonly deposed: Leadership;
  /**
   * The cluster refuses this candidate. CREMA_NOT_ALLOWED ends the candidacy, and is unhandled
   * rejections without a listener. After CREMA_NOT_AUTHENTICATED or CREMA_CERTIFICATE_INVALID it continues once the client can log in again.
   */
  readonly error: CremaError;
}

type Listener<Event> = (event: Event) => void;

const OPTIONS: Readonly<Record<keyof ElectionOptions, true>> = Object.freeze({
  ttlMs: true,
  lease: true,
  value: true,
});
const TTL_MS = 10_000;
/** Who could not stand because nobody leads the shard tries again after so long. */
const AGAIN_MS = 200;
const LOGIN_FAILURES: ReadonlySet<CremaErrorCode> = new Set([
  "CREMA_NOT_AUTHENTICATED",
  "CREMA_CERTIFICATE_INVALID",
]);

/**
 * A candidacy, returned by {@link CremaCache.elect}. A leader remains until it resigns, dies or is partitioned; the
 * candidate that has waited longest follows.
 */
export class Election {
  /** The name of the election. */
  readonly name: string;
  readonly #source: () => DataSource;
  readonly #lifetime: Pick<LockOptions, "ttlMs" | "lease">;
  /** Binary. */
  readonly #value: string | undefined;
  readonly #lockName: string;
  readonly #resigned = new AbortController();
  readonly #listeners: { readonly [Type in keyof ElectionEvents]: Set<Listener<ElectionEvents[Type]>> } = {
    elected: new Set(),
    deposed: new Set(),
    error: new Set(),
  };
  readonly #ended: Promise<void>;
  #term: { readonly lock: Lock; readonly leadership: Leadership } | null = null;

  /** A candidate from now on. */
  constructor(name: string, source: () => DataSource, given: ElectionOptions = {}) {
    const options = checkOptions(given, OPTIONS);
    this.name = name;
    this.#source = source;
    const hasLease = leaseOf(options)?.isHeldBy(source().cache) !== undefined;
    this.#lifetime = hasLease ? { lease: options.lease } : { ttlMs: checkedLockTtl(options.ttlMs ?? TTL_MS) };
    this.#value = options.value === undefined ? undefined : checkedValue(options.value);
    this.#lockName = termsOfElection(name).name;
    this.#ended = this.#stand();
  }

  /** The current term, or null while this candidate is not the leader. */
  get leadership(): Leadership | null {
    return this.#term?.lock.isHeld === true ? this.#term.leadership : null;
  }

  /** Adds a listener. Returns a function that removes it. */
  on<Type extends keyof ElectionEvents>(
    type: Type,
    listener: Listener<ElectionEvents[Type]>,
  ): Listening<ElectionEvents> {
    this.#listeners[type].add(listener);
    return listening<ElectionEvents>(this, () => void this.#listeners[type].delete(listener));
  }

  /** Ends the candidacy, so that another candidate can lead at once. Idempotent. */
  async resign(): Promise<void> {
    this.#resigned.abort();
    await this.#ended;
  }

  /** Calls `resign`. */
  [Symbol.asyncDispose](): Promise<void> {
    return this.resign();
  }

  async #stand(): Promise<void> {
    const { signal } = this.#resigned;
    let lastCode: CremaErrorCode | null = null;
    while (!signal.aborted) {
      const source = this.#source();
      const { locks } = source.router;
      try {
        const options = { ...this.#lifetime, signal };
        await this.#lead(await Lock.acquire(source, this.#lockName, "exclusive", options, this.#value));
        lastCode = null;
      } catch (error) {
        if (!(error instanceof CremaError)) throw error;
        if (error.code === "CREMA_LEASE_ENDED") return;
        if (error.code === "CREMA_NOT_ALLOWED") {
          if (this.#listeners.error.size === 0) throw error;
          return this.#tell("error", error);
        }
        if (LOGIN_FAILURES.has(error.code) && error.code !== lastCode) this.#tell("error", error);
        lastCode = error.code;
        if (!signal.aborted) await locks.pause(AGAIN_MS);
      }
      if (!locks.isClosed) continue;
      // A node that was removed from its cluster continues under a new id, and so does its candidate.
      await locks.succession;
      if (this.#source().router.locks === locks) return;
    }
  }

  /** Resolves when the term is over and the lock is released. */
  async #lead(lock: Lock): Promise<void> {
    const ends = [lock.signal, this.#resigned.signal];
    if (lock.isHeld && !this.#resigned.signal.aborted) {
      await new Promise<void>((resolve) => {
        const over = new AbortController();
        const leadership: Leadership = Object.freeze({
          token: lock.token,
          signal: over.signal,
          ifHeld: lock.ifHeld,
        });
        // Runs within the abort, so that the term has ended before the lock is released.
        const depose = (): void => {
          for (const end of ends) end.removeEventListener("abort", depose);
          this.#term = null;
          over.abort(new CremaError("CREMA_ABORTED", `leadership of '${this.name}' has ended`));
          this.#tell("deposed", leadership);
          resolve();
        };
        for (const end of ends) end.addEventListener("abort", depose);
        this.#term = { lock, leadership };
        this.#tell("elected", leadership);
      });
    }
    await lock.release();
  }

  /** An error of a listener becomes an unhandled rejection, and affects neither the election nor other listeners. */
  #tell<Type extends keyof ElectionEvents>(type: Type, event: ElectionEvents[Type]): void {
    for (const listener of this.#listeners[type]) {
      try {
        listener(event);
      } catch (error) {
        void Promise.reject(error);
      }
    }
  }
}

/** Returns the leader of the election `name` as of a moment during the call, or null if it has none. */
export async function leaderOf(
  source: DataSource,
  name: string,
  given: CallOptions = {},
): Promise<Leader | null> {
  const { cache } = source;
  const options = checkOptions(given, CALL_OPTIONS);
  const query = { type: "lock-holder", name: tableNameOf(name) } as const;
  if (cache.connecting !== null)
    return cache.connecting.run(options, (timeoutMs) => leaderOf(source, name, { ...options, timeoutMs }));
  const shard = cache.shardOf(query.name);
  const { timeoutMs = cache.requestTimeoutMs, signal } = options;
  const reply = await promisedReply(
    (sink) => cache.requests.read(shard, query, "linearizable", timeoutMs, sink),
    signal,
  );
  if (reply === null) return null;
  const [token, value] = reply as readonly [number, string | null];
  return { value: value === null ? null : textFromBinary(value), token };
}

/** Returns the binary name of an election in the lock table. */
export function tableNameOf(name: string): string {
  return binaryFromText(termsOfElection(name).tableName);
}

function termsOfElection(name: string): ReturnType<typeof termsOf> {
  return termsOf(`election:${nameArgument("the name of an election", name)}`, "exclusive");
}

function checkedValue(value: string): string {
  if (typeof value !== "string") throw new TypeError("the value of a candidate must be a string");
  const binary = binaryFromText(value);
  if (binary.length <= ELECTION_VALUE_BYTES_MAX) return binary;
  throw new RangeError(
    `the value of a candidate may have at most ${ELECTION_VALUE_BYTES_MAX} bytes, got ${binary.length}`,
  );
}
