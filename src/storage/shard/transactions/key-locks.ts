/**
 * Who waits for whom on one shard. While a transaction over several shards is undecided it claims its keys. Whatever else concerns these keys
 * makes a claim of its own and waits, in the order of arrival, so pipelined writes to a key keep their order behind a lock, too.
 *
 * A claim is free when none before it concerns any of its keys. A claim on all keys waits for all before it, and all behind it wait for it.
 * The parts of batches are the exception: shard 0 orders them, so they hold their keys together, and never wait.
 */
import { assert } from "../../../foundation/base/assert.ts";
import { LateResult } from "../../../foundation/base/late-result.ts";
import { callsIn } from "../execution/commands-in.ts";
import type { TicketRecord } from "../locks/lock-records.ts";
import type { LogOp } from "../log-op.ts";
import type { Reply } from "../reply.ts";
import { payloadBytes } from "./keys-of.ts";

/** What the keys of a lock follow from. */
export interface LockRequest {
  /** Of the command's reply; 0 without a session. */
  readonly session: number;
  readonly sequence: number;
  readonly command: LogOp;
  /** Set if the command locks the keys that it names and these, although it may use others. @see narrow-locks.ts */
  readonly foundKeys: readonly string[] | null;
}

/** A running script has met a key that an earlier lock covers. null: it needs the whole shard. */
export class KeyConflict {
  readonly key: string | null;

  constructor(key: string | null) {
    this.key = key;
  }
}

export class KeyLock implements LockRequest {
  readonly session: number;
  readonly sequence: number;
  /** Only {@link KeyLocks.upgrade} changes it, and what follows from it. */
  command: LogOp;
  foundKeys: readonly string[] | null;
  /** null: all keys of the shard. The part of a batch may lack its keys. @see KeyLocks.addBatch */
  keys: readonly string[] | null;
  /** Settled before its turn comes, it does nothing then. */
  readonly reply = new LateResult<Reply>();
  /** Of a transaction that is prepared: the machine time since when it holds its keys. null: it waits for them. */
  heldSinceMs: number | null = null;
  /** The caller may know by now what its steps will answer: they must answer that. */
  isPredicted = false;
  /** Of a prepared part: the keys that its steps write, once a read has asked. */
  changedKeys: ReadonlySet<string> | null = null;
  /** Rises with every claim of this replica. */
  order = 0;
  /** Claims before it that must be released first. */
  blockers = 0;
  readonly followers: KeyLock[] = [];
  /** The bytes that its command carries. Batches count nothing, because their senders bound them. */
  bytes: number;
  hasCalls: boolean;
  /** Whether this is the prepared part of a batch. */
  readonly isOrdered: boolean;

  constructor({ session, sequence, command, foundKeys }: LockRequest, keys: readonly string[] | null) {
    this.foundKeys = foundKeys;
    this.session = session;
    this.sequence = sequence;
    this.command = command;
    this.keys = keys;
    this.isOrdered = command.type === "prepare" && command.batch !== undefined;
    this.bytes = this.isOrdered ? 0 : payloadBytes(command);
    this.hasCalls = callsIn(command).length > 0;
  }
}

export class KeyLocks {
  /** In the order of arrival. */
  #all = new Set<KeyLock>();
  /** By key, the claims that name it, the oldest first. */
  #index = new Map<string, KeyLock[]>();
  /** The newest claims, as long as these are batches and nobody has asked for a key. Each has the function that finds its keys. */
  #unindexed: (readonly [KeyLock, () => readonly string[] | null])[] = [];
  /** The claims on all keys, the oldest first. */
  #onAll: KeyLock[] = [];
  /** Whether {@link guard} is running, which every step asks. Only this class sets it. */
  isGuarding = false;
  /** Set during {@link guard}. */
  #guarded: { readonly claim: KeyLock | null; conflict: KeyConflict | null } | null = null;
  /** Not blocked any more, and not taken out yet. */
  readonly #free = new Set<KeyLock>();
  #newest = 0;
  /** The number of claims of transactions that lock their keys. */
  #locking = 0;
  /** The number of claims that may find further keys. */
  #narrow = 0;
  /** How many there are: nearly always none, which every command asks. */
  count = 0;
  /** What the commands of all of them carry. */
  bytes = 0;
  /** How many have commands with calls. */
  withCalls = 0;

  /** Drops all locks, before a snapshot is restored. */
  clear(): void {
    this.#all.clear();
    this.#index.clear();
    this.#unindexed = [];
    this.#onAll = [];
    this.#free.clear();
    this.count = 0;
    this.bytes = 0;
    this.withCalls = 0;
    this.#locking = 0;
    this.#narrow = 0;
  }

  get #queues(): Map<string, KeyLock[]> {
    if (this.#unindexed.length > 0) this.#indexBatches();
    return this.#index;
  }

  #indexBatches(): void {
    for (const [claim, findKeys] of this.#unindexed.splice(0)) {
      claim.keys = findKeys();
      this.#enqueue(claim);
    }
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
    return this.#queues.has(key);
  }

  /** Whether a prepared transaction has the condition that `ticket` holds `lock`. */
  reliesOn(lock: string, { owner, id }: Pick<TicketRecord, "owner" | "id">): boolean {
    const oldest = this.#queues.get(lock)?.[0];
    if (oldest?.command.type !== "prepare" || oldest.heldSinceMs === null) return false;
    return oldest.command.conditions.some(({ ticket }) => ticket?.id === id && ticket.owner === owner);
  }

  keys(): Iterable<string> {
    return this.#queues.keys();
  }

  /** Whether a command or query on `keys` that came now would have to wait. */
  blocks(keys: readonly string[] | null): boolean {
    if (this.count === 0) return false;
    return keys === null || this.#onAll.length > 0 || keys.some((key) => this.#queues.has(key));
  }

  /**
   * Whether a batch with `keys` has to be refused. It may pass a command that waits only for earlier batches, which then takes effect before
   * it. That is wrong for a command that may wait for a transaction which commits later, or that may find further keys.
   */
  blocksBatch(keys: readonly string[] | null): boolean {
    const blocks = ({ isOrdered, foundKeys }: KeyLock): boolean =>
      !isOrdered && (this.#locking > 0 || foundKeys !== null);
    return this.#onAll.length > 0 || keys?.some((key) => this.#queues.get(key)?.some(blocks)) === true;
  }

  /** Whether {@link blocksBatch} is true for any keys. */
  get mayBlockBatch(): boolean {
    return this.#locking + this.#narrow + this.#onAll.length > 0;
  }

  /** Whether a read of `keys` has to wait: some claim on them satisfies `mayChange`, which gets null for all keys of the claim. */
  blocksRead(
    keys: readonly string[] | null,
    mayChange: (claim: KeyLock, key: string | null) => boolean,
  ): boolean {
    for (const claim of keys === null ? this.#all : this.#onAll) if (mayChange(claim, null)) return true;
    return keys?.some((key) => this.#queues.get(key)?.some((claim) => mayChange(claim, key))) === true;
  }

  /**
   * Calls `run`, whose scripts are rolled back at the first key that they may not use yet. `claim`: its own, if it has waited. Claims that
   * wait behind it have had no effect, and are ignored.
   */
  guard(claim: KeyLock | null, run: () => Reply): Reply | KeyConflict {
    const guarded = { claim, conflict: null };
    this.#guarded = guarded;
    this.isGuarding = true;
    try {
      const reply = run();
      return guarded.conflict ?? reply;
    } finally {
      this.#guarded = null;
      this.isGuarding = false;
    }
  }

  admits(keys: readonly string[] | null): boolean {
    const guarded = this.#guarded;
    if (guarded === null) return true;
    const { claim } = guarded;
    const isAhead = (other: KeyLock): boolean =>
      claim === null || other.heldSinceMs !== null || other.order < claim.order;
    const key = keys === null ? null : keys.find((each) => this.#queues.get(each)?.some(isAhead));
    if (key === undefined || (key === null && claim !== null && this.count === 1)) return true;
    guarded.conflict ??= new KeyConflict(key);
    return false;
  }

  /**
   * Gives `claim`, which has been taken as free, further keys. It keeps its place among the waiting claims. Those that hold their keys move
   * to the front: they wait for nothing on this shard, so no cycle can form.
   */
  widen(claim: KeyLock, foundKeys: readonly string[] | null, keys: readonly string[] | null): void {
    claim.foundKeys = foundKeys;
    claim.keys = keys;
    this.#indexBatches();
    const held = [...this.#all].filter(({ heldSinceMs }) => heldSinceMs !== null);
    const waiting = [...this.#all].filter(({ heldSinceMs }) => heldSinceMs === null);
    this.clear();
    for (const each of [...held, ...waiting]) {
      each.blockers = 0;
      each.followers.length = 0;
      this.add(each);
    }
    for (const each of waiting) if (each.blockers === 0) this.#free.add(each);
  }

  /** Adds the newest claim. It is free if `blockers` is 0. */
  add(claim: KeyLock): void {
    const lastOnAll = this.#onAll.at(-1);
    if (lastOnAll !== undefined) follow(lastOnAll, claim);
    if (claim.keys === null) {
      for (const before of this.#all) follow(before, claim);
      this.#onAll.push(claim);
    }
    this.#enqueue(claim);
    claim.order = ++this.#newest;
    this.#all.add(claim);
    this.count++;
    if (isLocking(claim)) this.#locking++;
    if (claim.foundKeys !== null) this.#narrow++;
    this.bytes += claim.bytes;
    if (claim.hasCalls) this.withCalls++;
  }

  /** Adds the part of a batch, which has no keys yet. Most parts end before anything else uses the shard, and never need them. */
  addBatch(claim: KeyLock, findKeys: () => readonly string[] | null): void {
    this.add(claim);
    this.#unindexed.push([claim, findKeys]);
  }

  #enqueue(claim: KeyLock): void {
    for (const key of claim.keys ?? []) {
      const queue = this.#queues.get(key);
      if (queue === undefined) this.#index.set(key, [claim]);
      else if (queue.at(-1) !== claim) {
        if (!claim.isOrdered) followQueue(queue, claim);
        queue.push(claim);
      }
    }
  }

  /**
   * Gives a claim that holds its keys another command, whose `keys` must include them. Returns false, and changes nothing, if it would have to
   * wait for further keys.
   */
  upgrade(claim: KeyLock, command: LogOp, keys: readonly string[] | null): boolean {
    if (!this.canUpgrade(claim, keys)) return false;
    for (const key of keys ?? []) if (!this.#queues.has(key)) this.#queues.set(key, [claim]);
    this.bytes -= claim.bytes;
    claim.command = command;
    claim.changedKeys = null;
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
    return ![...further].some((key) => this.#queues.has(key));
  }

  /** Whoever waited for nobody else is free from now on. */
  release(claim: KeyLock): void {
    assert(
      claim.blockers === 0 && this.#all.delete(claim),
      "a claim is released once, and only when it was free",
    );
    this.count--;
    if (isLocking(claim)) this.#locking--;
    if (claim.foundKeys !== null) this.#narrow--;
    if (claim.isOrdered) this.#unindexed = this.#unindexed.filter(([each]) => each !== claim);
    this.bytes -= claim.bytes;
    if (claim.hasCalls) this.withCalls--;
    if (claim.keys === null) this.#onAll.shift();
    for (const key of claim.keys ?? []) {
      const queue = this.#index.get(key);
      const position = queue?.indexOf(claim) ?? -1;
      if (queue === undefined || position < 0) continue;
      if (queue.length === 1) this.#index.delete(key);
      else if (position === 0) queue.shift();
      else queue.splice(position, 1);
    }
    for (const follower of claim.followers) if (--follower.blockers === 0) this.#free.add(follower);
    if (this.count > 0) return;
    // V8 makes the next table of an old collection among the old objects, and each table that it has left keeps its members alive.
    this.#all = new Set();
    this.#index = new Map();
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

function isLocking({ command, isOrdered }: KeyLock): boolean {
  return !isOrdered && (command.type === "prepare" || command.type === "commit");
}

/** Makes `claim` wait for the last claim of `queue` that has waited its turn, and for all batches behind that one. */
function followQueue(queue: readonly KeyLock[], claim: KeyLock): void {
  for (let at = queue.length - 1; at >= 0; at--) {
    const before = queue[at] as KeyLock;
    follow(before, claim);
    if (!before.isOrdered) return;
  }
}

function follow(before: KeyLock, claim: KeyLock): void {
  before.followers.push(claim);
  claim.blockers++;
}
