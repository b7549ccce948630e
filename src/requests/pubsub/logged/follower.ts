/**
 * Reads the logged messages of all shards while this node has subscribers. It keeps a {@link LogCursor} and one read per shard in flight, so each
 * message is delivered once and in the order of its log, whichever replica responds.
 *
 * A child is read from the entry at which its parent has split. A parent that has merged is not read further until its child is read to the
 * end. If no replica has the messages behind a position, the subscribers are notified and all positions start anew.
 */

import { type NodeId, type ShardId, shardId } from "../../../foundation/base/ids.ts";
import type { Message } from "../../../foundation/base/message.ts";
import type { Clock } from "../../../foundation/ports/clock.ts";
import { halvingsIn, shardCountIn } from "../../../foundation/sharding/layout-version.ts";
import { childrenOf } from "../../../foundation/sharding/shard-tree.ts";
import { type CursorReader, LogCursor, ShardCursor } from "../../cursor/log-cursor.ts";
import type { ProgressChecks } from "../../cursor/progress-checks.ts";
import { type ReplicaHints, ReplicaRoutes } from "../../cursor/replica-routes.ts";
import type { LoggedMessage } from "../subscription-start.ts";
import type { LogRead, LogResponse } from "./protocol.ts";

/** A subscription waits this long for a shard without a leader. */
export const START_MS = 1_000;
/** The timeout of a read that is not a long poll. It doubles with each timeout, because the link may be busy. */
const RESPONSE_MS = 1_000;
const RESPONSE_MS_MAX = 16_000;
/** If one replica lacks the next messages, the others have this long to apply them. */
const GAP_WAIT_MS = 200;
/** A publisher waits this long until its messages are delivered. */
export const DELIVERY_MS = 500;

/** What the cluster map says about the shards. */
export interface KnownShards {
  readonly layoutVersion: number;
  /** Whether some shards may not have reached this layout yet. */
  readonly isChanging: boolean;
}

export interface FollowerDeps extends Pick<ReplicaHints, "movedAtMs"> {
  readonly clock: Clock;
  readonly progress: ProgressChecks;
  /** Returns null until this node belongs to a cluster. */
  shards(): KnownShards | null;
  leaderOf(shard: ShardId): NodeId | null;
  replicas(shard: ShardId): readonly NodeId[];
  /** Returns false if `peer` cannot be asked now. The response may arrive before this returns. */
  send(peer: NodeId, read: LogRead): boolean;
  /** Makes `peer` respond at once to the pending long poll for `shard`. */
  hurry(peer: NodeId, shard: ShardId): void;
  deliver(message: LoggedMessage): void;
  /** Is called when the leaders stop confirming that the messages are current, and when they do so again. */
  liveChanged(isLive: boolean): void;
  /** Called when messages of `shard` may have been lost. */
  missed(shard: ShardId): void;
}

interface PendingRead {
  readonly id: number;
  readonly cursor: Cursor;
  readonly peer: NodeId;
  readonly messages: LoggedMessage[];
  sentMs: number;
  isHeld: boolean;
}

class Cursor extends ShardCursor {
  layoutVersion: number;
  isStarted = false;
  sequence = 0;
  index = 0;
  era = 0;
  read: PendingRead | null = null;
  /** The node that has answered the last read as the leader. */
  leader: NodeId | null = null;
  timeoutMs = RESPONSE_MS;

  constructor(shard: ShardId, layoutVersion: number) {
    super(shard);
    this.layoutVersion = layoutVersion;
  }
}

interface Waiter {
  readonly index: number;
  /** The id of the last read that was sent before the waiter came. */
  readonly readId: number;
  readonly untilMs: number;
  readonly done: () => void;
}

export class LogFollower {
  readonly #deps: FollowerDeps;
  readonly #routes: ReplicaRoutes;
  readonly #cursors: LogCursor<Cursor>;
  readonly #reads = new Map<number, PendingRead>();
  readonly #waiters = new Map<ShardId, Waiter[]>();
  readonly #whenOpen: (() => void)[] = [];
  /** A forked history needs no handler, because each read names its era. */
  readonly #reader: CursorReader<Cursor> = {
    positionOf: ({ sequence }) => sequence,
    delivered: ({ isStarted, sequence }) => (isStarted ? sequence : null),
    liveChanged: () => this.#deps.liveChanged(this.#cursors.isLive),
  };
  #lastId = 0;
  #startedMs = 0;
  /** The time since which subscribers are guaranteed all messages. It is null while the starting positions are being fetched. */
  #openedMs: number | null = null;

  constructor(deps: FollowerDeps) {
    this.#deps = deps;
    this.#routes = new ReplicaRoutes(deps);
    this.#cursors = new LogCursor(deps.clock, this.#routes, {
      gapWaitMs: GAP_WAIT_MS,
      attach: (cursor) => {
        this.#read(cursor);
        return true;
      },
      detach: (cursor) => this.#cancel(cursor),
      lost: (cursor) => this.#lost(cursor),
    });
  }

  /** Every message that was acknowledged before this time has been delivered or reported as missed, or precedes the subscriptions. */
  get confirmedAtMs(): number {
    const cursors = this.#cursors.all();
    if (cursors.length === 0 || !cursors.every(({ isStarted }) => isStarted)) return Number.NEGATIVE_INFINITY;
    return Math.max(this.#startedMs, this.#cursors.confirmedAtMs);
  }

  /** Begins to follow all shards from their present positions, unless it does so already. */
  start(): void {
    if (this.#cursors.size === 0) this.#restart();
  }

  stop(): void {
    this.#cursors.clear();
    for (const done of this.#whenOpen.splice(0)) done();
    for (const shard of [...this.#waiters.keys()]) this.#release(shard, () => true);
  }

  /** Calls `done` once every later message will be either delivered or reported as missed. */
  whenOpen(done: () => void): void {
    if (this.#cursors.size === 0 || this.#openedMs !== null) done();
    else this.#whenOpen.push(done);
  }

  /** Calls `done` once the messages of `shard` are delivered up to the committed `index`. It is never called after {@link DELIVERY_MS}. */
  whenDelivered(shard: ShardId, index: number, done: () => void): void {
    const cursor = this.#cursors.get(shard);
    if (this.#cursors.size === 0 || (cursor !== undefined && cursor.index >= index)) {
      done();
      return;
    }
    const waiters = this.#waiters.get(shard) ?? [];
    this.#waiters.set(shard, waiters);
    waiters.push({ index, readId: this.#lastId, untilMs: this.#deps.clock.nowMs() + DELIVERY_MS, done });
    const read = cursor?.read;
    if (read?.isHeld !== true) return;
    read.isHeld = false;
    read.sentMs = this.#deps.clock.nowMs();
    this.#deps.hurry(read.peer, shard);
  }

  /** Takes a message of the response to read `id`. It is delivered when the response is complete. */
  onMessage(id: number, { kind, channel, text }: Message, sequence: number): void {
    const read = this.#reads.get(id);
    read?.messages.push({ kind, channel, text, shard: read.cursor.shard, sequence });
  }

  onResponse(response: LogResponse): void {
    const read = this.#reads.get(response.id);
    if (read === undefined) return;
    const { cursor } = read;
    const { outcome } = response;
    this.#cancel(cursor);
    cursor.timeoutMs = RESPONSE_MS;
    if (outcome === "leader") cursor.leader = read.peer;
    else this.#routes.refused(cursor.shard, read.peer, this.#deps.leaderOf(cursor.shard));
    if (outcome === "gap") this.#cursors.lacks(cursor);
    else if (outcome === "leader" && !cursor.isStarted) this.#begin(cursor, response);
    else if (outcome === "leader" || (outcome === "follower" && response.sequence > cursor.sequence))
      this.#advance(read, response);
    else this.#failed(cursor);
  }

  linkClosed(peer: NodeId): void {
    for (const cursor of this.#cursors.all()) if (cursor.node === peer) this.#cursors.move(cursor);
  }

  leaderChanged(shard: ShardId): void {
    const cursor = this.#cursors.get(shard);
    if (cursor !== undefined) this.#cursors.followLeader(cursor);
    this.#cursors.retry();
  }

  /** Ends the reads and the waits that have taken too long. */
  sweep(): void {
    const nowMs = this.#deps.clock.nowMs();
    for (const [shard, waiters] of this.#waiters)
      this.#keep(
        shard,
        waiters.filter(({ untilMs }) => untilMs > nowMs),
      );
    if (nowMs - this.#startedMs >= START_MS) this.#open();
    for (const cursor of this.#cursors.all()) {
      this.#cursors.followLeader(cursor);
      if (cursor.read?.isHeld !== false || nowMs - cursor.read.sentMs < cursor.timeoutMs) continue;
      if (this.#routes.isTransferring(cursor.read.peer)) continue;
      cursor.timeoutMs = Math.min(RESPONSE_MS_MAX, 2 * cursor.timeoutMs);
      this.#failed(cursor);
    }
    if (this.#openedMs !== null) this.#cursors.expectProgress(this.#deps.progress, this.#reader);
  }

  #restart(): void {
    const layoutVersion = this.#deps.shards()?.layoutVersion ?? 0;
    const former = new Map(this.#cursors.all().map((cursor) => [cursor.shard, cursor]));
    this.#cursors.clear();
    this.#startedMs = this.#deps.clock.nowMs();
    this.#openedMs = null;
    for (let shard = 0; shard < shardCountIn(layoutVersion); shard++) {
      const cursor = new Cursor(shardId(shard), layoutVersion);
      cursor.sequence = former.get(cursor.shard)?.sequence ?? 0;
      cursor.era = former.get(cursor.shard)?.era ?? 0;
      this.#cursors.add(cursor);
    }
    for (const cursor of this.#cursors.all()) this.#cursors.connect(cursor);
  }

  #open(): void {
    if (this.#openedMs !== null) return;
    this.#openedMs = this.#deps.clock.nowMs();
    for (const cursor of this.#cursors.all()) this.#read(cursor);
    for (const done of this.#whenOpen.splice(0)) done();
  }

  /** Takes the first position of a shard. All shards start in the same layout, so that each split and merge is seen from both sides. */
  #begin(cursor: Cursor, { sequence, index, era, layoutVersion, quietMs }: LogResponse): void {
    const hasLayout =
      layoutVersion === 0
        ? this.#deps.shards()?.isChanging === false
        : layoutVersion === cursor.layoutVersion;
    // A deposed leader may be behind the messages that were delivered before a restart.
    if (!hasLayout || (era === cursor.era && sequence < cursor.sequence)) {
      this.#failed(cursor);
      return;
    }
    Object.assign(cursor, { isStarted: true, sequence, index, era });
    cursor.served();
    if (this.#openedMs !== null && quietMs <= this.#deps.clock.nowMs() - this.#openedMs)
      this.#deps.missed(cursor.shard);
    if (this.#cursors.all().every(({ isStarted }) => isStarted)) this.#open();
    this.#read(cursor);
  }

  #advance({ id, cursor, messages }: PendingRead, response: LogResponse): void {
    const { shard } = cursor;
    cursor.sequence = response.sequence;
    cursor.index = response.index;
    cursor.era = response.era;
    cursor.served();
    for (const message of messages) this.#deps.deliver(message);
    const changesLayout = response.layoutVersion > cursor.layoutVersion;
    if (changesLayout) this.#followLayout(cursor, response.layoutVersion);
    // A read that was sent after a waiter came is a poll, for which the leader confirms its head.
    const isAtEnd = response.outcome === "leader" && messages.length === 0 && !changesLayout;
    const isRetired = !this.#cursors.has(cursor);
    this.#release(
      shard,
      ({ index, readId }) => index <= cursor.index || isRetired || (isAtEnd && readId < id),
    );
    for (const each of changesLayout ? this.#cursors.all() : [cursor]) {
      this.#cursors.followLeader(each);
      this.#cursors.connect(each);
      this.#read(each);
    }
  }

  #followLayout(cursor: Cursor, layoutVersion: number): void {
    const { shard, sequence, index } = cursor;
    const [formerCount, count] = [shardCountIn(cursor.layoutVersion), shardCountIn(layoutVersion)];
    cursor.layoutVersion = layoutVersion;
    // Only the child's own last response says where its log ends.
    const endChild = (): boolean => this.#cursors.get(shard + count) === undefined;
    if (shard >= count) this.#cursors.delete(shard);
    else if (count < formerCount)
      this.#cursors.merged(cursor, { child: shardId(shard + count), position: sequence, endChild });
    this.#cursors.completeMerges();
    for (const child of childrenOf(shard, formerCount, count))
      this.#cursors.add(
        Object.assign(new Cursor(child, layoutVersion), { isStarted: true, sequence, index }),
        cursor,
      );
  }

  /** Handles a failed read. A shard cannot start once the cluster has left the layout in which the others started. */
  #failed(cursor: Cursor): void {
    const { layoutVersion = cursor.layoutVersion, isChanging } = this.#deps.shards() ?? {};
    const hasMerged = halvingsIn(layoutVersion) > halvingsIn(cursor.layoutVersion) && !isChanging;
    if (!cursor.isStarted && layoutVersion !== cursor.layoutVersion) this.#lost(cursor);
    else if (hasMerged && cursor.shard >= shardCountIn(layoutVersion)) this.#cursors.lacks(cursor);
    else this.#cursors.failed(cursor, this.#deps.leaderOf(cursor.shard));
  }

  #lost({ shard }: Cursor): void {
    if (this.#openedMs !== null) this.#deps.missed(shard);
    this.#restart();
  }

  #read(cursor: Cursor): void {
    const { shard, node: peer } = cursor;
    if (peer === null || cursor.read !== null || cursor.merges.length > 0) return;
    if (cursor.isStarted && this.#openedMs === null) return;
    const id = ++this.#lastId;
    const isHeld = cursor.leader === peer && !this.#waiters.has(shard);
    const mode = cursor.isStarted ? (isHeld ? "wait" : "poll") : "start";
    cursor.read = { id, cursor, peer, messages: [], sentMs: this.#deps.clock.nowMs(), isHeld };
    this.#reads.set(id, cursor.read);
    if (!this.#deps.send(peer, { id, shard, mode, after: cursor.sequence, era: cursor.era }))
      this.#failed(cursor);
  }

  #cancel(cursor: Cursor): void {
    if (cursor.read !== null) this.#reads.delete(cursor.read.id);
    cursor.read = null;
    cursor.leader = null;
  }

  #release(shard: ShardId, isDone: (waiter: Waiter) => boolean): void {
    const waiters = this.#waiters.get(shard);
    if (waiters === undefined) return;
    this.#keep(
      shard,
      waiters.filter((waiter) => !isDone(waiter)),
    );
    for (const { done } of waiters.filter(isDone)) done();
  }

  #keep(shard: ShardId, waiters: Waiter[]): void {
    if (waiters.length === 0) this.#waiters.delete(shard);
    else this.#waiters.set(shard, waiters);
  }
}
