/**
 * The locks that one node or client holds or waits for. It ends them together when the process closes or leaves its cluster, and owns the
 * channels on which grants arrive.
 */

import { ballotOf } from "../../../fleet/cluster/recovery/recovery.ts";
import { CremaError } from "../../../foundation/base/errors.ts";
import type { BootNonce, ShardId } from "../../../foundation/base/ids.ts";
import type { Clock } from "../../../foundation/ports/clock.ts";
import type { ShardWrites } from "../transactions/shard-writes.ts";
import { LeaderAttempts } from "./leader-attempts.ts";
import { LockGrantPoller, type LockGrantPollerDeps } from "./lock-grant-poller.ts";
import { SharedRenewals } from "./shared-renewals.ts";

/** How long closing waits for releases. Locks that remain expire. */
const RELEASE_ALL_MS = 1_000;
const ORPHAN_TIMEOUT_MS = 5_000;

/** A lock that is held or waited for. */
export interface LockUse {
  /**
   * Aborts the signal of a held lock at once, or rejects a waiting call with `reason`. Resolves when its release has succeeded or failed.
   * `releases` false: a held lock is left to expire.
   */
  end(reason: CremaError, releases: boolean): Promise<void>;
  /** Checks that the shard still has the lock. Only a held lock has this method. */
  verify?(): void;
}

export class ProcessLocks {
  /** Set when a node closes to continue under a new id. Resolves when the new node runs, or will not. */
  succession: Promise<void> | null = null;
  readonly attempts: LeaderAttempts;
  readonly renewals: SharedRenewals;
  readonly #node: LockGrantPollerDeps;
  readonly #writes: ShardWrites;
  readonly #clock: Clock;
  readonly #uses = new Set<LockUse>();
  readonly #pollers = new Map<ShardId, LockGrantPoller>();
  /** Callbacks that end the current pauses before retries. */
  readonly #pauses = new Set<() => void>();
  #lastId = 0;
  #ballot = 0;
  #isClosed = false;

  constructor(node: LockGrantPollerDeps, writes: ShardWrites, clock: Clock) {
    this.#node = node;
    this.#writes = writes;
    this.#clock = clock;
    this.attempts = new LeaderAttempts(node, clock);
    this.renewals = new SharedRenewals({
      owner: node.boot,
      clock,
      attempts: this.attempts,
      layoutVersion: () => (writes.shardMap.hasChanged ? writes.shardMap.version : 0),
      pause: (delayMs) => this.pause(delayMs),
      isClosed: () => this.#isClosed,
    });
  }

  /** The owner of this process's tickets and leases. */
  get owner(): BootNonce {
    return this.#node.boot;
  }

  get isClosed(): boolean {
    return this.#isClosed;
  }

  /** Throws CREMA_CLOSED once closing has begun. */
  add(use: LockUse): void {
    if (this.#isClosed) throw closedError();
    this.#uses.add(use);
  }

  delete(use: LockUse): void {
    this.#uses.delete(use);
  }

  nextTicketId(): number {
    return ++this.#lastId;
  }

  pollerOf(shard: ShardId): LockGrantPoller {
    const poller =
      this.#pollers.get(shard) ??
      new LockGrantPoller(shard, this.#node, this.#clock, {
        onOrphan: (id) => this.#releaseOrphan(shard, id),
        isMerged: () => shard >= this.#writes.shardMap.count,
      });
    this.#pollers.set(shard, poller);
    return poller;
  }

  /** Resends the waiting tickets after a split or a merge, each to the shard that now owns its lock. */
  followLayout(): void {
    for (const poller of this.#pollers.values()) poller.dropAll();
  }

  /** Verifies all held locks if `mapVersion` shows a forced recovery, which may have lost locks. */
  followRecovery(mapVersion: number): void {
    if (ballotOf(mapVersion) === this.#ballot) return;
    this.#ballot = ballotOf(mapVersion);
    for (const use of this.#uses) use.verify?.();
  }

  routeChanged(shard: ShardId): void {
    this.#pollers.get(shard)?.routeChanged();
  }

  /** Resolves after `delayMs`, or when closing begins, so that no retry keeps the process alive. */
  pause(delayMs: number): Promise<void> {
    if (this.#isClosed) return Promise.resolve();
    return new Promise((resolve) => {
      const end = (): void => {
        timer.cancel();
        this.#pauses.delete(end);
        resolve();
      };
      const timer = this.#clock.setTimer(delayMs, end);
      this.#pauses.add(end);
    });
  }

  /**
   * Gives up every lock at once, for example because the cluster was replaced. Signals abort and waiting calls reject with `reason`;
   * candidates of elections campaign again. New locks can be taken afterwards.
   */
  giveUpAll(reason: CremaError): void {
    // In another cluster, the version of a lease key may belong to another holder.
    void this.#endAll(reason, false);
  }

  /** Gives up every lock, refuses new ones, and waits briefly until the shards have released them. */
  async releaseAll(): Promise<void> {
    const released = this.#close();
    await new Promise<void>((resolve) => {
      const timer = this.#clock.setTimer(RELEASE_ALL_MS, resolve);
      void released.then(() => {
        timer.cancel();
        resolve();
      });
    });
  }

  /** Gives up every lock without waiting. Idempotent. */
  close(): void {
    void this.#close();
  }

  #close(): Promise<unknown> {
    this.#isClosed = true;
    this.attempts.close();
    for (const end of this.#pauses) end();
    return this.#endAll(closedError(), true);
  }

  #endAll(reason: CremaError, releases: boolean): Promise<unknown> {
    for (const poller of this.#pollers.values()) poller.close();
    this.#pollers.clear();
    return Promise.all([...this.#uses].map((use) => use.end(reason, releases)));
  }

  /** Releases a lock that was granted to an abandoned ticket. If the release fails, the lease expires. */
  #releaseOrphan(shard: ShardId, id: number): void {
    const command = { type: "release-lock", owner: this.#node.boot, id } as const;
    this.#writes.send(shard, command, this.#writes.nowMs + ORPHAN_TIMEOUT_MS, { reply() {}, fail() {} });
  }
}

function closedError(): CremaError {
  return new CremaError("CREMA_CLOSED", "the node or client is closed");
}
