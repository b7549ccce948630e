/**
 * The memory that one process spends on large requests and replies in transit, over all its interfaces.
 *
 * The size of a request is known before its bytes arrive, so its connection claims that much, and stops reading until the claim is
 * granted. The size of a reply is known only once it exists, and it usually shares its bytes with the store. Replies are therefore not
 * delayed but counted, and the slowest readers are disconnected if they hold too much. Long reads, which build their replies, do not
 * start meanwhile.
 * @see docs/reference/limits.md
 */
// @public
import type { Clock, Timer } from "../ports/clock.ts";
import { BACKLOG_BYTES, Backlogs } from "./backlogs.ts";
import { type Waiter, WaitingLine } from "./waiting-line.ts";

const MIB = 1024 * 1024;
/** A connection may have this much in transit without a claim, so small requests never wait. */
export const UNCLAIMED_BYTES_MAX = 256 * 1024;
/** A write of this size or more is limited by the bytes that are on their way to the shards, and a smaller one only by their number. */
export const LARGE_WRITE_BYTES_MIN = 4 * 1024;
/** The pool for claims is this share of the node's limit on data, within these bounds. */
const POOL = Object.freeze({ share: 1 / 8, bytesMin: 32 * MIB, bytesMax: 256 * MIB });
/**
 * Admitted writes that wait for their shard delay the small requests behind them. The pool then shrinks to `bytes`, so that large
 * requests wait in their own connections instead, and it doubles in each `doublingMs` without such a wait.
 */
const BACKED_UP_POOL = Object.freeze({ bytes: 4 * MIB, doublingMs: 1_000 });
/** Unsent replies may take this share of the limit on data, besides the largest one. */
const REPLY_SHARE = 1 / 4;
/** While a claim waits, a client that has been granted one must transfer this many bytes in this time. */
const PROGRESS = Object.freeze({ bytesMin: MIB, withinMs: 10_000 });
/** A reader is not disconnected for a reply that is younger than this. */
const REPLY_GRACE_MS = 1_000;
const CHECK_MS = 250;

/** The connection for which a {@link TransitClaim} is made. */
export interface Claimant {
  /** Called when a claim that had to wait has been granted, and never from within a call of this claimant. */
  onGranted(): void;
  /** Closes the connection, because its client is too slow while others wait. */
  onTooSlow(): void;
}

/** The bytes that one connection needs in one direction. */
export class TransitClaim implements Waiter {
  readonly claimant: Claimant;
  /** Only the budget changes these. `wantedBytes` exceeds `grantedBytes` while the claim waits. */
  grantedBytes = 0;
  wantedBytes = 0;
  /** Whether the granted bytes can be released only after the client has sent or read more. */
  awaitsClient = false;
  /** The bytes that the client has transferred since `progressMs`. */
  transferredBytes = 0;
  progressMs = 0;
  sinceMs = 0;
  /** The duration of the last wait. */
  waitedMs = 0;
  readonly #budget: TransitBudget;

  constructor(budget: TransitBudget, claimant: Claimant) {
    this.#budget = budget;
    this.claimant = claimant;
  }

  /**
   * Claims `bytes` in all, instead of the previous amount. `newBytes` of them belong to a request for which nothing has been granted yet.
   * Returns false if the connection has to wait. It must then call again whenever it needs less.
   */
  set(bytes: number, awaitsClient: boolean, newBytes = 0): boolean {
    if (bytes <= UNCLAIMED_BYTES_MAX && this.wantedBytes === 0) return true;
    return this.#budget.change(this, bytes, awaitsClient, newBytes);
  }

  release(): void {
    this.set(0, false);
  }

  fits(isFirst: boolean): boolean {
    return this.#budget.makeRoom(this, isFirst);
  }

  start(): void {
    this.#budget.grantWaiting(this);
  }
}

/** A large reply that has not been sent yet. */
export interface HeldReply<Value> {
  /** The value to send. Readers of equal strings all get the same copy. */
  readonly value: Value;
  release(): void;
}

interface SharedReply {
  readonly value: unknown;
  readonly bytes: number;
  readonly isStored: (() => boolean) | undefined;
  /** The time since which each reader has held the reply, by the function that disconnects that reader. */
  readonly readers: Map<() => void, number>;
}

export class TransitBudget {
  /** Returns the most data that the node can hold. */
  dataBytesMax: () => number = () => Number.POSITIVE_INFINITY;
  /** The last time at which too many bytes of writes were on their way to the shards. */
  backedUpMs = Number.NEGATIVE_INFINITY;
  readonly counters = { waits: 0, disconnects: 0 };
  /** The messages and changes that wait for connections. */
  readonly unsent: Backlogs;
  /** The messages and changes that wait for readers in this process. Their bound is fixed, because they lie on the heap of its program. */
  readonly unread: Backlogs;
  /** The size of the small replies that wait for their sockets. @see hasSmallReplyRoom */
  smallReplyBytes = 0;
  readonly #clock: Pick<Clock, "nowMs" | "setTimer" | "defer">;
  readonly #granted = new Set<TransitClaim>();
  readonly #line: WaitingLine;
  /** The granted bytes, without those of {@link #beyondPool}. */
  #pooledBytes = 0;
  /**
   * One claim at a time may exceed the pool, and grow without waiting. A request that is larger than the pool can therefore proceed, and
   * connections that each hold a part of a request cannot deadlock.
   */
  #beyondPool: TransitClaim | null = null;
  /** The unsent replies, by their identity. */
  readonly #replies = new Map<unknown, SharedReply>();
  #replyBytes = 0;
  /** Maps the identity of a long string to a function that returns whether the store still holds that string. */
  readonly #isStored = new WeakMap<object, () => boolean>();
  #check: Timer | null = null;

  constructor(clock: Pick<Clock, "nowMs" | "setTimer" | "defer">) {
    this.#clock = clock;
    this.#line = new WaitingLine(clock);
    this.unsent = new Backlogs(clock);
    this.unsent.bytesMax = () => Math.max(BACKLOG_BYTES, this.#poolBytes);
    this.unread = new Backlogs(clock);
  }

  /** The size above which a request can never fit, and is refused at its length header. */
  get requestBytesMax(): number {
    return Math.max(POOL.bytesMin, this.dataBytesMax());
  }

  /** The bytes that further replies may take before readers are disconnected. */
  get freeReplyBytes(): number {
    return Math.max(POOL.bytesMin, REPLY_SHARE * this.dataBytesMax()) - this.#replyBytes;
  }

  /** Whether the unsent replies are within their limit. If not, they soon will be, because the slowest readers are disconnected. */
  get hasReplyRoom(): boolean {
    return this.freeReplyBytes >= 0 || this.#excessReplyBytes <= 0;
  }

  /** Whether connections may run their usual number of requests ahead of their readers. */
  get hasSmallReplyRoom(): boolean {
    return this.smallReplyBytes <= BACKLOG_BYTES;
  }

  /** The bytes that are granted to requests, or held by replies, messages and changes. */
  get usedBytes(): number {
    const waitingBytes = this.#replyBytes + this.smallReplyBytes + this.unsent.bytes + this.unread.bytes;
    return this.#pooledBytes + (this.#beyondPool?.grantedBytes ?? 0) + waitingBytes;
  }

  /** Whether a request of `bytes` should wait for the earlier ones of its pipeline, because the shards have too many such writes. */
  delaysPipelined(bytes: number): boolean {
    return (
      bytes >= LARGE_WRITE_BYTES_MIN && this.#clock.nowMs() - this.backedUpMs < BACKED_UP_POOL.doublingMs
    );
  }

  claim(claimant: Claimant): TransitClaim {
    return new TransitClaim(this, claimant);
  }

  /** @see TransitClaim.set */
  change(claim: TransitClaim, bytes: number, awaitsClient: boolean, newBytes: number): boolean {
    const { waiters } = this.#line;
    // A pipeline beyond the pool finishes the requests that it has, and then takes its turn behind the other claims.
    if (claim === this.#beyondPool && newBytes > 0 && waiters.size > 0) {
      this.change(claim, Math.min(claim.grantedBytes, bytes - newBytes), awaitsClient, 0);
      if (claim === this.#beyondPool) return false;
    }
    claim.wantedBytes = bytes <= UNCLAIMED_BYTES_MAX ? 0 : bytes;
    if (claim.wantedBytes > claim.grantedBytes) {
      if (waiters.has(claim)) return false;
      if (!this.makeRoom(claim, waiters.size === 0)) {
        this.counters.waits++;
        claim.sinceMs = this.#clock.nowMs();
        waiters.add(claim);
        this.#scheduleCheck();
        return false;
      }
    }
    if (awaitsClient && !claim.awaitsClient) this.#restartProgress(claim);
    claim.awaitsClient = awaitsClient;
    // Another claim may be the oldest now.
    if (waiters.delete(claim) || claim.wantedBytes < claim.grantedBytes) this.#line.advanceSoon();
    this.#grant(claim);
    return true;
  }

  /** Calls `done` when a connection knows whether its client has left. The end of the stream shows only in the poll after its last request. */
  afterNextPoll(done: () => void): void {
    this.#clock.defer(() => this.#clock.defer(done));
  }

  /** Notes that replies with `identity` share their memory with the store for as long as `isStored` returns true. */
  noteStored(identity: object, isStored: () => boolean): void {
    this.#isStored.set(identity, isStored);
  }

  /**
   * Counts `bytes` until the reply is released. Replies with the same `identity` share their memory, and count once. `onTooSlow` must
   * close the connection of the reader, and release the reply.
   */
  holdReply<Value>(
    value: Value,
    identity: object | string,
    bytes: number,
    onTooSlow: () => void,
  ): HeldReply<Value> {
    const isStored = typeof identity === "string" ? undefined : this.#isStored.get(identity);
    const shared = this.#replies.get(identity) ?? { value, bytes, isStored, readers: new Map() };
    const disconnect = (): void => onTooSlow();
    if (shared.readers.size === 0) {
      this.#replies.set(identity, shared);
      this.#replyBytes += bytes;
      if (this.freeReplyBytes < 0) this.#scheduleCheck();
    }
    shared.readers.set(disconnect, this.#clock.nowMs());
    return {
      value: typeof value === "string" ? (shared.value as Value) : value,
      release: () => {
        if (!shared.readers.delete(disconnect) || shared.readers.size > 0) return;
        this.#replies.delete(identity);
        this.#replyBytes -= shared.bytes;
      },
    };
  }

  get #poolBytes(): number {
    return Math.min(POOL.bytesMax, Math.max(POOL.bytesMin, POOL.share * this.dataBytesMax()));
  }

  /** Returns whether the wanted bytes of `claim` can be granted: in the pool, or beyond it if the claim `isFirst` in the line. */
  makeRoom(claim: TransitClaim, isFirst: boolean): boolean {
    if (claim === this.#beyondPool) return true;
    const doublings = (this.#clock.nowMs() - this.backedUpMs) / BACKED_UP_POOL.doublingMs;
    const poolBytes = Math.min(this.#poolBytes, BACKED_UP_POOL.bytes * 2 ** doublings);
    if (this.#pooledBytes + claim.wantedBytes - claim.grantedBytes <= poolBytes) return true;
    if (this.#beyondPool !== null || !isFirst) return false;
    this.#beyondPool = claim;
    this.#pooledBytes -= claim.grantedBytes;
    return true;
  }

  #grant(claim: TransitClaim): void {
    if (claim !== this.#beyondPool) this.#pooledBytes += claim.wantedBytes - claim.grantedBytes;
    else if (claim.wantedBytes === 0) this.#beyondPool = null;
    claim.grantedBytes = claim.wantedBytes;
    if (claim.grantedBytes === 0) this.#granted.delete(claim);
    else this.#granted.add(claim);
  }

  /** Grants a claim that has waited, and for which there is room. */
  grantWaiting(claim: TransitClaim): void {
    this.#grant(claim);
    this.#restartProgress(claim);
    claim.waitedMs = claim.progressMs - claim.sinceMs;
    claim.claimant.onGranted();
  }

  #restartProgress(claim: TransitClaim): void {
    claim.transferredBytes = 0;
    claim.progressMs = this.#clock.nowMs();
  }

  #scheduleCheck(): void {
    this.#check ??= this.#clock.setTimer(CHECK_MS, () => {
      this.#check = null;
      this.#line.advance();
      this.#disconnectSlowClaimants();
      this.#disconnectSlowReaders();
      if (this.#line.waiters.size > 0 || this.freeReplyBytes < 0) this.#scheduleCheck();
    });
  }

  #disconnectSlowClaimants(): void {
    if (this.#line.waiters.size === 0) return;
    for (const claim of [...this.#granted]) {
      const isExcused = !claim.awaitsClient || this.#line.waiters.has(claim);
      if (isExcused || claim.transferredBytes >= PROGRESS.bytesMin) this.#restartProgress(claim);
      else if (this.#clock.nowMs() - claim.progressMs >= PROGRESS.withinMs) {
        this.counters.disconnects++;
        claim.claimant.onTooSlow();
      }
    }
  }

  /**
   * One reply may exceed the share of replies. Unless it is still stored, it gets only what a request larger than the pool leaves of
   * {@link requestBytesMax}: a node has memory for one value of the largest size beside its data, but not for two.
   */
  get #excessReplyBytes(): number {
    const requestBytes = this.#beyondPool?.grantedBytes ?? 0;
    const leftBytes =
      requestBytes > this.#poolBytes ? this.requestBytesMax - requestBytes : Number.POSITIVE_INFINITY;
    let exemptBytes = 0;
    for (const { bytes, isStored } of this.#replies.values())
      exemptBytes = Math.max(exemptBytes, bytes <= leftBytes || isStored?.() ? bytes : leftBytes);
    return -this.freeReplyBytes - exemptBytes;
  }

  /** Disconnects the readers of the oldest replies. A reply that a new reader has just joined is still stored, and so takes no extra memory. */
  #disconnectSlowReaders(): void {
    const oldMs = this.#clock.nowMs() - REPLY_GRACE_MS;
    for (const { readers } of [...this.#replies.values()]) {
      if (this.#excessReplyBytes <= 0) return;
      if ([...readers.values()].some((sinceMs) => sinceMs > oldMs)) continue;
      this.counters.disconnects += readers.size;
      for (const disconnect of [...readers.keys()]) disconnect();
    }
  }
}
