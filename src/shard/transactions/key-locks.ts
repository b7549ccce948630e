/**
 * Who waits for whom on one shard. While a transaction over several shards is undecided it claims its keys. Whatever else concerns these keys
 * makes a claim of its own and waits, in the order of arrival, so pipelined writes to a key keep their order behind a lock, too.
 *
 * A claim is free when none before it concerns any of its keys. A claim on all keys waits for all before it, and all behind it wait for it.
 */
import { assert } from "../../base/assert.ts";
import { LateResult } from "../../base/late-result.ts";
import { callsIn } from "../execution/commands-in.ts";
import type { LogOp } from "../log-op.ts";
import type { Reply } from "../reply.ts";
import { payloadBytes } from "./keys-of.ts";

export class KeyLock {
  /** Whose reply it brings; 0 without a session. */
  readonly session: number;
  readonly sequence: number;
  /** Only {@link KeyLocks.upgrade} changes it, and what follows from it. */
  command: LogOp;
  /** null: all keys of the shard. */
  keys: readonly string[] | null;
  /** Settled before its turn comes, it does nothing then. */
  readonly reply = new LateResult<Reply>();
  /** Of a transaction that is prepared: the machine time since when it holds its keys. null: it waits for them. */
  heldSinceMs: number | null = null;
  /** The caller may know by now what its steps will answer: they must answer that. */
  isPredicted = false;
  /** Rises with every claim of this replica. */
  order = 0;
  /** Claims before it that must be released first. */
  blockers = 0;
  readonly followers: KeyLock[] = [];
  /** What its command carries. */
  bytes: number;
  hasCalls: boolean;

  constructor(session: number, sequence: number, command: LogOp, keys: readonly string[] | null) {
    this.session = session;
    this.sequence = sequence;
    this.command = command;
    this.keys = keys;
    this.bytes = payloadBytes(command);
    this.hasCalls = callsIn(command).length > 0;
  }
}

export class KeyLocks {
  /** In the order of arrival. */
  #all = new Set<KeyLock>();
  /** By key, the last claim that names it. */
  #last = new Map<string, KeyLock>();
  #lastOnAll: KeyLock | null = null;
  /** Not blocked any more, and not taken out yet. */
  readonly #free = new Set<KeyLock>();
  #newest = 0;
  /** How many there are: nearly always none, which every command asks. */
  count = 0;
  /** What the commands of all of them carry. */
  bytes = 0;
  /** How many have commands with calls. */
  withCalls = 0;

  /** Drops all locks, before a snapshot is restored. */
  clear(): void {
    this.#all.clear();
    this.#last.clear();
    this.#lastOnAll = null;
    this.#free.clear();
    this.count = 0;
    this.bytes = 0;
    this.withCalls = 0;
  }

  values(): IterableIterator<KeyLock> {
    return this.#all.values();
  }

  /** Whether a prepared transaction holds all keys. Its claim is then the oldest, since it has waited for all before it. */
  get holdsAll(): boolean {
    const [oldest] = this.#all;
    return oldest !== undefined && oldest.keys === null && oldest.heldSinceMs !== null;
  }

  /** Whether some claim names `key`. */
  has(key: string): boolean {
    return this.#last.has(key);
  }

  /** Whether a command or query on `keys` that came now would have to wait. */
  blocks(keys: readonly string[] | null): boolean {
    if (this.count === 0) return false;
    return keys === null || this.#lastOnAll !== null || keys.some((key) => this.#last.has(key));
  }

  /** Adds the newest claim. It is free if `blockers` is 0. */
  add(claim: KeyLock): void {
    if (this.#lastOnAll !== null) follow(this.#lastOnAll, claim);
    if (claim.keys === null) {
      for (const before of this.#all) follow(before, claim);
      this.#lastOnAll = claim;
    } else {
      for (const key of claim.keys) {
        const before = this.#last.get(key);
        if (before !== undefined && before !== claim) follow(before, claim);
        this.#last.set(key, claim);
      }
    }
    claim.order = ++this.#newest;
    this.#all.add(claim);
    this.count++;
    this.bytes += claim.bytes;
    if (claim.hasCalls) this.withCalls++;
  }

  /**
   * Gives a claim that holds its keys another command, whose `keys` must include them. Returns false, and changes nothing, if it would have to
   * wait for further keys.
   */
  upgrade(claim: KeyLock, command: LogOp, keys: readonly string[] | null): boolean {
    if (!this.canUpgrade(claim, keys)) return false;
    for (const key of keys ?? []) if (!this.#last.has(key)) this.#last.set(key, claim);
    this.bytes -= claim.bytes;
    claim.command = command;
    claim.keys = keys;
    claim.bytes = payloadBytes(command);
    claim.hasCalls = callsIn(command).length > 0;
    this.bytes += claim.bytes;
    if (claim.hasCalls) this.withCalls++;
    return true;
  }

  /** Whether `keys` include all that `claim` holds, and nobody else claims the further ones. */
  canUpgrade({ keys: held }: KeyLock, keys: readonly string[] | null): boolean {
    if (held === null || keys === null) return held === keys;
    const further = new Set(keys);
    for (const key of new Set(held)) if (!further.delete(key)) return false;
    return ![...further].some((key) => this.#last.has(key));
  }

  /** Whoever waited for nobody else is free from now on. */
  release(claim: KeyLock): void {
    assert(
      claim.blockers === 0 && this.#all.delete(claim),
      "a claim is released once, and only when it was free",
    );
    this.count--;
    this.bytes -= claim.bytes;
    if (claim.hasCalls) this.withCalls--;
    if (this.#lastOnAll === claim) this.#lastOnAll = null;
    for (const key of claim.keys ?? []) if (this.#last.get(key) === claim) this.#last.delete(key);
    for (const follower of claim.followers) if (--follower.blockers === 0) this.#free.add(follower);
    if (this.count > 0) return;
    // V8 makes the next table of an old collection among the old objects, and each table that it has left keeps its members alive.
    this.#all = new Set();
    this.#last = new Map();
  }

  /**
   * The oldest of those that have become free; null when there is none. The order is the same on every replica, also on one that knows the
   * claims from a snapshot.
   */
  takeFree(): KeyLock | null {
    if (this.#free.size === 0) return null;
    let oldest: KeyLock | null = null;
    for (const claim of this.#free) if (oldest === null || claim.order < oldest.order) oldest = claim;
    if (oldest !== null) this.#free.delete(oldest);
    return oldest;
  }
}

function follow(before: KeyLock, claim: KeyLock): void {
  before.followers.push(claim);
  claim.blockers++;
}
