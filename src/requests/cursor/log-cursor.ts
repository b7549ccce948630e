/**
 * A reader's place in the logs of all shards. Watches, the change stream and the messages of scripts each have one. The cursor attaches
 * each shard to a replica, retries and fails over, holds a merged shard behind its child, and decides when a position is lost. A
 * {@link LogAdapter} speaks the reader's wire format.
 *
 * Silence proves nothing, because a replica may be cut off from its group. A cursor is therefore current only up to the last head that a
 * leader has confirmed and that it has reached. It leaves a replica that does not deliver such a head.
 * @see docs/decisions/0077-log-cursor.md
 */

import { type NodeId, type ShardId, shardId } from "../../foundation/base/ids.ts";
import { STALE_MS_MAX } from "../../foundation/base/staleness.ts";
import type { Clock, Timer } from "../../foundation/ports/clock.ts";
import type { LogHead, LogHeads } from "./log-heads.ts";
import { CHECK_MS, type CheckedCursor, type ProgressChecks } from "./progress-checks.ts";
import type { ReplicaRoutes } from "./replica-routes.ts";

/** A replica is left after it has delivered nothing of a confirmed head for this long. The time doubles, because one change may be large. */
const STALL_MS = Object.freeze({ min: 1_500, max: 24_000 });
/** If only stalled replicas have what follows a position, they get this long to catch up. */
const CATCH_UP_MS = 10_000;
/** After this many failed attempts, stalled replicas are tried too. */
const AVOIDING_TRIES = 16;
/** This many attempts follow each other at once, because the history of a busy shard is short. The pause then grows with each attempt. */
const IMMEDIATE_TRIES = 4;
const RETRY_MS = Object.freeze({ step: 5, max: 200 });
/** A child that no replica serves this long after its merge is lost. */
const MERGED_CHILD_WAIT_MS = 5_000;
/** A shard is lost if more deliveries than this wait for its merged child, or if those of all shards exceed this size. */
const HELD_MAX = 100_000;
const HELD_BYTES_MAX = 64 * 1024 * 1024;
/** The position of a head that cannot be reached before the cursor has learnt of a split or a merge. */
const OTHER_LAYOUT = Number.POSITIVE_INFINITY;

/** A confirmed head that has not been reached yet. */
interface Target {
  readonly position: number;
  readonly askedAtMs: number;
  readonly leader: NodeId;
  /** How long the cursor has been waiting for it. */
  waitedMs: number;
}

/** A merge that the parent has reported. What follows `position` in the parent's log waits until the child is read to its end. */
interface Merge {
  readonly child: ShardId;
  readonly position: number;
  /** Ends the child if it has delivered everything. Returns whether it has ended. */
  endChild(): boolean;
}

/** The part of a cursor for one shard. Each reader extends it with the state of its protocol. */
export class ShardCursor {
  readonly shard: ShardId;
  /** The node that the shard is attached to. It is null between two attempts. */
  node: NodeId | null = null;
  /** The number of attempts since a replica last served the shard. */
  tries = 0;
  /** The replicas that lack what follows the position. Another one may have a longer history. */
  gap: { readonly nodes: Set<NodeId>; readonly sinceMs: number } | null = null;
  /** The merges whose children have not ended, the oldest first. */
  readonly merges: (Merge & { readonly sinceMs: number })[] = [];
  /** The deliveries that wait for {@link merges}. */
  readonly held: { readonly position: number; readonly deliver: () => void; readonly bytes: number }[] = [];
  /** Everything that was acknowledged before this time has been delivered. It is on the monotonic clock. */
  confirmedAtMs = Number.NEGATIVE_INFINITY;
  /** Whether {@link confirmedAtMs} stays within {@link STALE_MS_MAX} until the next check. */
  isLive = false;
  target: Target | null = null;
  /** The position of the newest head. */
  headPosition = 0;
  /** The position at which the cursor is waiting for its target, and how long it has been there. */
  stall: { readonly position: number | null; waitedMs: number } | null = null;
  stallMsMax: number = STALL_MS.min;
  /** A position that the cursor had at a known time. No head that is requested later can be lower. */
  known: { readonly position: number; readonly atMs: number } | null = null;

  constructor(shard: ShardId) {
    this.shard = shard;
  }

  /** Records that a replica serves the shard. */
  served(): void {
    this.tries = 0;
    this.gap = null;
  }
}

/** The wire format of a reader. It reports outcomes through {@link ShardCursor.served}, {@link LogCursor.failed} and {@link LogCursor.lacks}. */
export interface LogAdapter<Cursor extends ShardCursor> {
  /** How long after a gap a replica may fail before it counts as lacking the position too. The default is 0. */
  readonly gapWaitMs?: number;
  /** Returns the preferred ones of `replicas`. Without this method, a shard is read from its leader unless that has a gap. */
  choose?(cursor: Cursor, replicas: readonly NodeId[]): readonly NodeId[];
  /** Begins to read from `node`, and may report the outcome before it returns. Returns false if `node` cannot be asked now. */
  attach(cursor: Cursor, node: NodeId): boolean;
  /** Stops reading, and ignores the responses that are in flight. */
  detach(cursor: Cursor): void;
  /** Handles a position that no replica can continue. It must remove the shard. */
  lost(cursor: Cursor): void;
  /** Is called after a round of retries, so that their requests can share a message. */
  retried?(): void;
}

/** How a cursor checks the progress of its reader. */
export interface CursorReader<Cursor extends ShardCursor> {
  /** How far behind its head a position may be before other replicas are likely to lack it. By default there is no such limit. */
  readonly replayMax?: number;
  /** Returns the position of `head`, in the reader's unit. */
  positionOf(head: LogHead): number;
  /** Returns the position up to which everything has been delivered, or null if there is none at present. */
  delivered(cursor: Cursor): number | null;
  /** Handles a position that lies beyond its shard's log, and so belongs to another cluster or timeline. A protocol may detect that itself. */
  forked?(cursor: Cursor): void;
  /** Is called when {@link ShardCursor.isLive} has changed for some shard. */
  liveChanged(): void;
  /** Is called after each round, even if that has confirmed nothing. */
  checked?(): void;
}

export class LogCursor<Cursor extends ShardCursor> implements CheckedCursor {
  /** The oldest {@link ShardCursor.confirmedAtMs} of all shards, as of the last check. */
  confirmedAtMs = Number.NEGATIVE_INFINITY;
  /** Whether all shards were live at the last check. */
  isLive = false;
  readonly #clock: Clock;
  readonly #adapter: LogAdapter<Cursor>;
  readonly #routes: ReplicaRoutes;
  readonly #shards = new Map<ShardId, Cursor>();
  #retry: { readonly timer: Timer; readonly atMs: number } | null = null;
  #heldBytes = 0;
  #isClosed = false;
  #checkedAtMs = 0;
  #progress: { readonly checks: ProgressChecks; readonly reader: CursorReader<Cursor> } | null = null;

  constructor(clock: Clock, routes: ReplicaRoutes, adapter: LogAdapter<Cursor>) {
    this.#adapter = adapter;
    this.#clock = clock;
    this.#routes = routes;
  }

  get size(): number {
    return this.#shards.size;
  }

  get(shard: number): Cursor | undefined {
    return this.#shards.get(shard as ShardId);
  }

  /** Returns whether `cursor` has been neither removed nor replaced. */
  has(cursor: Cursor): boolean {
    return this.#shards.get(cursor.shard) === cursor;
  }

  /** Returns a copy of the list of shards, in the order in which they were added. */
  all(): Cursor[] {
    return [...this.#shards.values()];
  }

  /** Adds a shard as the last one, without attaching it. The child of a split is as current as its `parent`. */
  add(cursor: Cursor, parent?: Cursor): Cursor {
    if (parent !== undefined) {
      cursor.confirmedAtMs = parent.confirmedAtMs;
      cursor.isLive = parent.isLive;
    }
    this.#shards.delete(cursor.shard);
    if (!this.#isClosed) this.#shards.set(cursor.shard, cursor);
    return cursor;
  }

  /** Removes `shard`, and detaches it. */
  delete(shard: ShardId): void {
    const cursor = this.#shards.get(shard);
    this.#shards.delete(shard);
    if (cursor === undefined) return;
    this.#takeHeld(cursor);
    this.#detach(cursor);
  }

  /** Attaches `cursor` to a replica unless it has one, and keeps trying until that succeeds or the position is lost. */
  connect(cursor: Cursor): void {
    if (cursor.node !== null || !this.has(cursor)) return;
    const nodes = this.#candidates(cursor);
    const first = cursor.tries++ % Math.max(1, nodes.length);
    for (const node of [...nodes.slice(first), ...nodes.slice(0, first)]) {
      cursor.node = node;
      if (this.#adapter.attach(cursor, node)) return;
      this.#giveUpNode(cursor, null);
    }
    if (cursor.gap !== null && nodes.length === 0) this.#adapter.lost(cursor);
    // A shard without a position cannot fall behind, so it has time to dial a preferred replica.
    else if (this.#progress?.reader.delivered(cursor) === null) this.#retryAfter(RETRY_MS.max);
    else this.#retryAfter(cursor.tries * RETRY_MS.step);
  }

  /** Chooses the replica of `cursor` anew. */
  move(cursor: Cursor): void {
    this.#detach(cursor);
    this.connect(cursor);
  }

  /** Moves `cursor` if it is attached to a former leader. */
  followLeader(cursor: Cursor): void {
    const { shard, node, gap } = cursor;
    if (node !== null && gap === null && node !== this.#routes.leaderOf(shard)) this.move(cursor);
  }

  /** Handles a replica that cannot serve `cursor` at present. `leader` is the node to ask instead, if one is known. */
  failed(cursor: Cursor, leader: NodeId | null = null): void {
    this.#giveUpNode(cursor, leader);
    if (cursor.tries < IMMEDIATE_TRIES) this.connect(cursor);
    else if (this.has(cursor)) this.#retryAfter(cursor.tries * RETRY_MS.step);
  }

  /** Handles a replica that will never serve what follows the position of `cursor`. */
  lacks(cursor: Cursor): void {
    cursor.gap ??= { nodes: new Set(), sinceMs: this.#clock.nowMs() };
    if (cursor.node !== null) cursor.gap.nodes.add(cursor.node);
    this.move(cursor);
  }

  /** Ends the pause of the shards that wait for their next attempt. */
  retry(): void {
    if (this.#retry === null) return;
    this.#retry.timer.cancel();
    this.#retry = null;
    // A replica may have reported the last position of a child as it closed.
    this.completeMerges();
    const lateMs = this.#clock.nowMs() - MERGED_CHILD_WAIT_MS;
    for (const { merges } of this.all()) {
      const child = merges[0] && merges[0].sinceMs < lateMs ? this.get(merges[0].child) : undefined;
      if (child?.node === null) this.#adapter.lost(child);
    }
    for (const cursor of this.all()) this.connect(cursor);
    this.#adapter.retried?.();
  }

  /** Holds `parent` behind its child, so that the changes of each key stay in order. */
  merged(parent: Cursor, merge: Merge): void {
    parent.merges.push({ ...merge, sinceMs: this.#clock.nowMs() });
  }

  /** Calls `deliver`, which concerns `position`, now or when the merges before that position are complete. */
  inOrder(cursor: Cursor, position: number, deliver: () => void, bytes = 0): void {
    if (position <= (cursor.merges[0]?.position ?? position)) {
      deliver();
      return;
    }
    if (!this.has(cursor)) return;
    this.#heldBytes += bytes;
    const count = cursor.held.push({ position, deliver, bytes });
    if (count > HELD_MAX || this.#heldBytes > HELD_BYTES_MAX) this.#adapter.lost(cursor);
  }

  #takeHeld(cursor: Cursor): ShardCursor["held"] {
    for (const { bytes } of cursor.held) this.#heldBytes -= bytes;
    return cursor.held.splice(0);
  }

  /** Lets each parent continue past the merges whose children have ended. */
  completeMerges(): void {
    for (const parent of this.all())
      while (this.has(parent) && parent.merges[0]?.endChild() === true) {
        parent.merges.shift();
        for (const { position, deliver, bytes } of this.#takeHeld(parent))
          this.inOrder(parent, position, deliver, bytes);
      }
  }

  /**
   * Begins to compare the positions with confirmed heads, until {@link clear}. A shard without a position begins with the next change, so it
   * is current now. Any other position is verified at once.
   */
  expectProgress(checks: ProgressChecks, reader: CursorReader<Cursor>): void {
    if (this.#progress !== null) return;
    const nowMs = this.#clock.nowMs();
    this.#progress = { checks, reader };
    checks.add(this);
    for (const cursor of this.#shards.values()) {
      const position = reader.delivered(cursor);
      cursor.isLive = position === null;
      if (position === null) cursor.confirmedAtMs = nowMs;
      else cursor.known = { position, atMs: nowMs };
    }
    this.#summarize();
    if (!this.isLive) checks.askSoon();
  }

  /** Removes all shards, and stops the retries and the checks of progress. */
  clear(): void {
    for (const { shard } of this.all()) this.delete(shard);
    this.#retry?.timer.cancel();
    this.#retry = null;
    this.#progress?.checks.delete(this);
    this.#progress = null;
    this.confirmedAtMs = Number.NEGATIVE_INFINITY;
  }

  /** Clears the cursor, and ignores the shards that are added later. */
  close(): void {
    this.#isClosed = true;
    this.clear();
  }

  expect(heads: LogHeads, askedAtMs: number): void {
    const reader = this.#progress?.reader;
    if (reader === undefined) return;
    this.#setTargets(reader, heads, askedAtMs);
    this.check();
    this.#progress?.reader.checked?.();
  }

  check(): void {
    const nowMs = this.#clock.nowMs();
    // The time for which this process was paused, or its event loop blocked, does not count against a replica.
    const elapsedMs = Math.min(CHECK_MS, nowMs - this.#checkedAtMs);
    this.#checkedAtMs = nowMs;
    let hasChanged = false;
    for (const cursor of this.all()) {
      if (this.#progress === null) return;
      if (this.has(cursor)) this.#pursueTarget(this.#progress.reader, cursor, elapsedMs);
      const isLive = nowMs - cursor.confirmedAtMs < STALE_MS_MAX - CHECK_MS;
      hasChanged ||= isLive !== cursor.isLive;
      cursor.isLive = isLive;
    }
    if (this.#progress === null) return;
    const wasLive = this.isLive;
    this.#summarize();
    if (hasChanged || wasLive !== this.isLive) this.#progress.reader.liveChanged();
  }

  /** Returns the nodes that are worth asking. If there is a gap and none remains, the position is lost. */
  #candidates(cursor: Cursor): readonly NodeId[] {
    const { shard, gap, target, tries } = cursor;
    if (gap === null && this.#adapter.choose === undefined)
      return [this.#routes.leaderOf(shard)].filter((node) => node !== null);
    const able = this.#routes.replicasOf(shard).filter((node) => gap?.nodes.has(node) !== true);
    const current = able.filter((node) => !this.#routes.hasStalled(shard, node));
    const hasWaited = gap !== null && target !== null && target.waitedMs > CATCH_UP_MS;
    const nodes = hasWaited || (current.length > 0 && tries < AVOIDING_TRIES) ? current : able;
    return this.#adapter.choose?.(cursor, nodes) ?? nodes;
  }

  #giveUpNode(cursor: Cursor, leader: NodeId | null): void {
    const { shard, node, gap } = cursor;
    if (node === null) return;
    if (gap === null) this.#routes.refused(shard, node, leader);
    else if (this.#clock.nowMs() - gap.sinceMs >= (this.#adapter.gapWaitMs ?? 0)) gap.nodes.add(node);
    this.#detach(cursor);
  }

  #detach(cursor: Cursor): void {
    cursor.node = null;
    this.#adapter.detach(cursor);
  }

  #retryAfter(wantedMs: number): void {
    const delayMs = Math.min(RETRY_MS.max, wantedMs);
    const atMs = this.#clock.nowMs() + delayMs;
    if (this.#retry !== null && this.#retry.atMs <= atMs) return;
    this.#retry?.timer.cancel();
    this.#retry = { atMs, timer: this.#clock.setTimer(delayMs, () => this.retry()) };
  }

  #setTargets(reader: CursorReader<Cursor>, heads: LogHeads, askedAtMs: number): void {
    const cursors = this.all();
    const absorbing = new Set<ShardId>();
    for (const { shard } of cursors) {
      const holder = heads.holderOf(shard)?.shard ?? shard;
      if (holder !== shard) absorbing.add(holder);
    }
    for (const cursor of cursors) {
      const { shard, known } = cursor;
      const head = heads.holderOf(shard);
      if (head === undefined || askedAtMs < cursor.confirmedAtMs) continue;
      const position = reader.positionOf(head);
      if (head.shard === shard && known !== null && known.atMs <= askedAtMs) {
        if (position < known.position && reader.forked !== undefined) {
          reader.forked(cursor);
          return;
        }
        cursor.known = null;
      }
      const delivered = reader.delivered(cursor);
      if (delivered !== null) cursor.known ??= { position: delivered, atMs: this.#clock.nowMs() };
      const hasLayout = head.shard === shard && !absorbing.has(shard) && this.#hasChildren(head);
      const target = {
        position: hasLayout ? position : OTHER_LAYOUT,
        askedAtMs,
        leader: head.leader,
        waitedMs: 0,
      };
      cursor.headPosition = position;
      // An earlier target stays until it is reached, because a cursor slightly behind a busy shard never reaches the newest head.
      this.#reachTarget(cursor, delivered);
      if (cursor.target === null || cursor.target.position === OTHER_LAYOUT) cursor.target = target;
    }
  }

  /** Returns whether each shard that has split off the shard of `head` is being read. A split need not change the parent's position. */
  #hasChildren({ shard, shardCount }: LogHead): boolean {
    for (let half = shardCount / 2; Number.isInteger(half) && half > shard; half /= 2)
      if (!this.#shards.has(shardId(shard + half))) return false;
    return true;
  }

  #reachTarget(cursor: Cursor, delivered: number | null): void {
    const { target } = cursor;
    if (target === null || delivered === null || delivered < target.position) return;
    cursor.confirmedAtMs = Math.max(cursor.confirmedAtMs, target.askedAtMs);
    cursor.target = null;
    cursor.stall = null;
    cursor.stallMsMax = STALL_MS.min;
  }

  #pursueTarget(reader: CursorReader<Cursor>, cursor: Cursor, elapsedMs: number): void {
    if (cursor.target === null) return;
    const position = reader.delivered(cursor);
    this.#reachTarget(cursor, position);
    const { shard, node, target, stall } = cursor;
    if (target === null) return;
    target.waitedMs += elapsedMs;
    if (node === null || stall?.position !== position) {
      cursor.stall = node === null ? null : { position, waitedMs: 0 };
      return;
    }
    stall.waitedMs += elapsedMs;
    // A move would probably lose the position, whereas the present replica delivers everything if it recovers.
    const isFarBehind =
      position !== null && cursor.headPosition - position > (reader.replayMax ?? Number.POSITIVE_INFINITY);
    if (stall.waitedMs < Math.max(cursor.stallMsMax, isFarBehind ? STALE_MS_MAX : 0)) return;
    if (this.#routes.isTransferring(node)) {
      stall.waitedMs = 0;
      return;
    }
    cursor.stall = null;
    cursor.stallMsMax = Math.min(STALL_MS.max, 2 * cursor.stallMsMax);
    this.#routes.stalled(shard, node);
    this.failed(cursor, target.leader);
  }

  #summarize(): void {
    this.confirmedAtMs = Number.POSITIVE_INFINITY;
    this.isLive = true;
    for (const { confirmedAtMs, isLive } of this.#shards.values()) {
      this.confirmedAtMs = Math.min(this.confirmedAtMs, confirmedAtMs);
      this.isLive &&= isLive;
    }
  }
}
