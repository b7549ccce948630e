/**
 * Delivers the messages of scripts and transactions. It connects this node's backlog and follower to each other and to those of its peers.
 * @see docs/decisions/0075-logged-messages.md
 */

import { type NodeId, type ShardId, shardId } from "../../../foundation/base/ids.ts";
import type { Message } from "../../../foundation/base/message.ts";
import { STALE_MS_MAX } from "../../../foundation/base/staleness.ts";
import type { ByteReader } from "../../../foundation/encoding/byte-reader.ts";
import type { ByteWriter } from "../../../foundation/encoding/byte-writer.ts";
import { WireError } from "../../../foundation/encoding/wire-error.ts";
import { IDLE, SOON, type Tasks } from "../../../foundation/scheduler/tasks.ts";
import type { Channel } from "../../../network/transport/channel.ts";
import { FRAME_MESSAGES } from "../../../network/transport/format/frame-types.ts";
import type { HeadSource } from "../../cursor/log-heads.ts";
import type { Announcer } from "../announcer.ts";
import type { Audience } from "../audience.ts";
import type { Listeners } from "../listeners.ts";
import type { Liveness } from "../liveness.ts";
import {
  OP_CONFIRM,
  OP_CONFIRMED,
  OP_LOG_HURRY,
  OP_LOG_MESSAGE,
  OP_LOG_READ,
  OP_LOG_RESPONSE,
  readMessage,
} from "../message-frames.ts";
import type { SubscriptionStart } from "../subscription-start.ts";
import { type BacklogReader, type BacklogReplicas, MessageBacklog } from "./backlog.ts";
import { type FollowerDeps, LogFollower } from "./follower.ts";
import { type LogRead, readLogRead, readLogResponse, readShard, writeLogRead } from "./protocol.ts";
import { Receipts } from "./receipts.ts";
import { Starts } from "./starts.ts";

/** What logged messages need of their node. */
export interface ShardLogs
  extends BacklogReplicas,
    Pick<FollowerDeps, "clock" | "progress" | "shards" | "leaderOf" | "replicas"> {
  readonly self: NodeId;
  readonly tasks: Tasks;
  readonly heads: HeadSource;
  /** Returns the newest log index of `shard` that was acknowledged to this node. */
  acknowledgedIndex(shard: ShardId): number;
  warn(text: string): void;
}

/** The state that logged messages share with direct ones. */
export interface Subscriptions {
  readonly listeners: Listeners;
  readonly liveness: Liveness;
  readonly announcer: Announcer;
  readonly audiences: ReadonlyMap<NodeId, Audience>;
  readonly counters: { received: number };
}

export class LoggedMessages {
  readonly backlog: MessageBacklog;
  readonly #node: ShardLogs;
  readonly #subscriptions: Subscriptions;
  readonly #follower: LogFollower;
  readonly #ownReader: BacklogReader;
  readonly #ownReceipts: Receipts;
  readonly #starts: Starts;
  #isLive = true;
  #isClosed = false;

  constructor(node: ShardLogs, subscriptions: Subscriptions) {
    const { listeners, announcer } = subscriptions;
    this.#node = node;
    this.#subscriptions = subscriptions;
    node.tasks.add(() => this.#sweep());
    this.backlog = new MessageBacklog(node.clock, node);
    this.#ownReceipts = new Receipts(node.clock);
    this.#starts = new Starts(node.clock, node.heads, () => listeners.releaseHeld());
    this.#follower = new LogFollower({
      ...node,
      liveChanged: (isLive) => {
        if (this.#isLive && !isLive)
          node.warn(
            "messages of scripts and transactions may be late, because a shard's leader is unreachable",
          );
        this.#isLive = isLive;
      },
      movedAtMs: (peer) => (peer === node.self ? undefined : announcer.linkTo(peer)?.movedAtMs),
      send: (peer, read) => this.#send(peer, read),
      hurry: (peer, shard) => {
        if (peer === node.self) node.clock.defer(() => this.backlog.hurry(this.#ownReader, shard));
        else sendFrame(announcer.linkTo(peer), OP_LOG_HURRY, (writer) => writer.varint(shard));
      },
      deliver: (message) => listeners.deliver(message),
      missed: (shard) => this.reportLoss(`on shard ${shard}`),
    });
    this.#ownReader = {
      wants: ({ kind, channel }) => listeners.receivers(kind, channel) > 0,
      respond: (messages, response) => {
        for (const [message, sequence] of messages) this.#follower.onMessage(response.id, message, sequence);
        this.#follower.onResponse(response);
      },
    };
  }

  get #hasJoined(): boolean {
    return this.#node.shards() !== null;
  }

  /** Returns the start of a subscription that begins now, or null if this node is closed or has not joined a cluster. */
  nextStart(): SubscriptionStart | null {
    this.#node.tasks.wake();
    return !this.#isClosed && this.#hasJoined ? this.#starts.next() : null;
  }

  /** Calls `done` once the present subscribers will get every later message, or be notified that they have missed one. */
  whenFollowing(done: () => void): void {
    if (!this.#isClosed && !this.#subscriptions.listeners.isEmpty) this.#follower.start();
    if (!this.#hasJoined) done();
    else
      this.#follower.whenOpen(() => {
        this.#updateLiveness();
        this.#starts.whenKnown(done);
      });
  }

  /** @see PubSubApi.whenDelivered */
  whenDelivered(shard: ShardId, messages: readonly Message[], done: () => void): void {
    this.#node.tasks.wake();
    const index = this.#node.acknowledgedIndex(shard);
    const isWanted = (reader: BacklogReader): boolean => messages.some((message) => reader.wants(message));
    const audiences = [...this.#subscriptions.audiences.values()].filter(isWanted);
    const confirmed = afterCalls(audiences.length + 1, done);
    for (const audience of audiences) audience.confirm(shard, index, confirmed);
    const receipts = this.#ownReceipts;
    if (!isWanted(this.#ownReader)) confirmed();
    else
      receipts.expect(
        (id) => this.#follower.whenDelivered(shard, index, () => receipts.received(id)),
        confirmed,
      );
  }

  /** @see PubSubApi.isFlushed */
  get isFlushed(): boolean {
    for (const { sent, confirmed } of this.#subscriptions.audiences.values())
      if (confirmed < sent) return false;
    return true;
  }

  /** @see PubSubApi.whenFlushed */
  whenFlushed(done: () => void): void {
    this.#node.tasks.wake();
    const audiences = [...this.#subscriptions.audiences.values()].filter(
      ({ sent, confirmed }) => confirmed < sent,
    );
    const confirmed = afterCalls(audiences.length + 1, done);
    // Every follower has passed index 0 of shard 0, so this confirmation waits only for the direct messages.
    for (const audience of audiences) audience.confirm(shardId(0), 0, confirmed);
    confirmed();
  }

  /** @see PubSubApi.awaitsOthers */
  awaitsOthers(caughtUp: () => void): boolean {
    let behind: Audience | null = null;
    for (const audience of this.#subscriptions.audiences.values()) {
      if (audience.isReceiptDue) {
        this.#node.tasks.wake();
        audience.confirm(shardId(0), 0, () => {});
      }
      if (audience.isFarBehind) behind = audience;
    }
    behind?.paced.push(caughtUp);
    return behind !== null;
  }

  /** Handles a frame whose operation has been read. `audience` is the sender, if it has announced topics on `channel`. Throws `WireError`. */
  onFrame(channel: Channel, audience: Audience | undefined, operation: number, reader: ByteReader): void {
    switch (operation) {
      case OP_LOG_READ:
        this.#node.tasks.wake();
        if (audience !== undefined) this.backlog.read(audience, readLogRead(reader));
        break;
      case OP_LOG_HURRY:
        if (audience !== undefined) this.backlog.hurry(audience, readShard(reader));
        break;
      case OP_LOG_MESSAGE:
        this.#subscriptions.counters.received++;
        this.#follower.onMessage(reader.varint(), readMessage(reader), reader.varint());
        break;
      case OP_LOG_RESPONSE:
        this.#follower.onResponse(readLogResponse(reader));
        break;
      case OP_CONFIRM: {
        const id = reader.varint();
        this.#follower.whenDelivered(readShard(reader), reader.varint(), () =>
          sendFrame(channel, OP_CONFIRMED, (writer) => writer.varint(id)),
        );
        break;
      }
      case OP_CONFIRMED:
        audience?.receipts.received(reader.varint());
        break;
      default:
        throw new WireError("unknown pub/sub operation", 0);
    }
  }

  /** Notifies the subscribers that messages may have been lost. `where` tells the log which ones. */
  reportLoss(where: string): void {
    const { listeners, liveness } = this.#subscriptions;
    // After a forced recovery, new messages may have lower sequences than the heads of before.
    this.#starts.forget();
    if (!this.#hasJoined || listeners.isEmpty) return;
    this.#node.warn(
      `messages of scripts or transactions ${where} may be lost; disconnecting Redis subscribers`,
    );
    liveness.revoke();
    listeners.missed();
  }

  leaderChanged(shard: ShardId): void {
    this.backlog.serveSoon(shard);
    if (!this.#subscriptions.listeners.isEmpty)
      this.#node.clock.defer(() => this.#follower.leaderChanged(shard));
  }

  /** Cancels the reads that were sent to `peer`, whose link has closed. */
  linkClosed(peer: NodeId): void {
    this.#follower.linkClosed(peer);
  }

  /** Drops old messages, handles timeouts, and follows the shards while there are subscribers. Returns the delay until its next run. */
  #sweep(): number {
    const { listeners, audiences } = this.#subscriptions;
    const pending = [this.backlog.sweep(), this.#ownReceipts.sweep()];
    this.#starts.sweep();
    for (const { receipts } of audiences.values()) pending.push(receipts.sweep());
    this.#updateLiveness();
    if (this.#isClosed || listeners.isEmpty) {
      this.#follower.stop();
      return pending.includes(true) ? SOON : IDLE;
    }
    this.#follower.start();
    this.#follower.sweep();
    return SOON;
  }

  close(): void {
    this.#isClosed = true;
    this.#starts.close();
    this.#follower.stop();
    this.#ownReceipts.giveUp();
    this.#subscriptions.liveness.revoke();
  }

  #updateLiveness(): void {
    this.#subscriptions.liveness.confirm(this.#follower.confirmedAtMs + STALE_MS_MAX);
  }

  #send(peer: NodeId, read: LogRead): boolean {
    if (peer !== this.#node.self)
      return sendFrame(this.#subscriptions.announcer.linkTo(peer), OP_LOG_READ, (writer) =>
        writeLogRead(writer, read),
      );
    this.backlog.read(this.#ownReader, read);
    return true;
  }
}

/** Returns false if the link is down or full. */
function sendFrame(channel: Channel | null, operation: number, write: (writer: ByteWriter) => void): boolean {
  if (channel === null) return false;
  const writer = channel.beginFrame(FRAME_MESSAGES, "light");
  if (writer === null) return false;
  writer.u8(operation);
  write(writer);
  channel.endFrame();
  return true;
}

/** Returns a function that calls `done` once it has itself been called `count` times. */
function afterCalls(count: number, done: () => void): () => void {
  let left = count;
  return () => {
    if (--left === 0) done();
  };
}
