/**
 * Tells the other members what the clients of this node listen to, and knows when they have heard it. Every link is told everything once, then
 * what has changed. Whoever subscribes waits until the others know: a message that is published after that reaches them.
 */
import { RETRY_MS } from "../../foundation/base/backoff.ts";
import type { NodeId } from "../../foundation/base/ids.ts";
import type { Clock, Timer } from "../../foundation/ports/clock.ts";
import type { Channel } from "../../network/transport/channel.ts";
import { FRAME_MESSAGES } from "../../network/transport/format/frame-types.ts";
import type { LinkWaiter } from "../../network/transport/peer-link.ts";
import type { Listeners } from "./listeners.ts";
import { OP_LISTENERS, writeTopic } from "./message-frames.ts";
import { TOPIC_KINDS, type Topic, type TopicKind } from "./topic-table.ts";

/** How long a subscriber waits for a member that does not answer. From then on nobody waits for it before it answers again. */
const PATIENCE_MS = 1_000;
/** Names in one frame. */
const FRAME_NAMES_BYTES_MAX = 64 * 1024;

export interface MessagePeers {
  readonly clock: Clock;
  /** All other members, if they know of messages. */
  peers(): readonly NodeId[];
  /** Calls `waiter` once, when the link to `peer` is up or the present attempt has failed; perhaps at once. */
  whenUp(peer: NodeId, waiter: LinkWaiter): void;
}

/** What the other end of one link was told. */
interface Told {
  readonly channel: Channel;
  /** By kind: names whose number of listeners it does not know. */
  readonly untold: Readonly<Record<TopicKind, Set<string>>>;
  /** The last change that it says to know. */
  known: number;
  /** Whether it may have published without knowing of a confirmed subscription. */
  needsCheck: boolean;
}

interface Waiting {
  readonly change: number;
  readonly done: () => void;
  readonly sinceMs: number;
}

export class Announcer {
  readonly #node: MessagePeers;
  readonly #listeners: Listeners;
  readonly #checkGap: (channel: Channel) => boolean;
  readonly #told = new Map<NodeId, Told>();
  /** Asked for a link. */
  readonly #dialling = new Set<NodeId>();
  /** Nobody waits for these. */
  readonly #late = new Set<NodeId>();
  /** The number of the last change. */
  #changes = 0;
  /** The oldest first, and so the one that waits for the earliest change. */
  readonly #waiting: Waiting[] = [];
  #deferred = false;
  #retryTimer: Timer | null = null;
  #patienceTimer: Timer | null = null;
  #closed = false;

  /** `checkGap` is called behind an announcement that may come too late, until it returns true. */
  constructor(node: MessagePeers, listeners: Listeners, checkGap: (channel: Channel) => boolean) {
    this.#checkGap = checkGap;
    this.#node = node;
    this.#listeners = listeners;
  }

  /** Somebody has come to `topic`, or left it. */
  changed({ kind, name }: Topic): void {
    this.#changes++;
    for (const { untold } of this.#told.values()) untold[kind].add(name);
    this.tellSoon();
  }

  /** Tells whoever does not know everything, at the end of this turn. */
  tellSoon(): void {
    if (this.#deferred || this.#closed || (this.#listeners.isEmpty && this.#told.size === 0)) return;
    this.#deferred = true;
    this.#node.clock.defer(() => {
      this.#deferred = false;
      this.#tellAll();
    });
  }

  /** Calls `done` once all members that answer know of every change up to now; perhaps at once. */
  whenKnown(done: () => void): void {
    if (this.#closed || this.#knownToAll() >= this.#changes) {
      done();
      if (!this.#closed) this.#checkLate();
      return;
    }
    this.#waiting.push({ change: this.#changes, done, sinceMs: this.#node.clock.nowMs() });
    this.#armPatience();
  }

  /** `peer` knows of the changes up to `change`. */
  known(peer: NodeId, channel: Channel, change: number): void {
    const told = this.#told.get(peer);
    if (told?.channel !== channel) return;
    told.known = Math.max(told.known, change);
    if (told.known === this.#changes) this.#late.delete(peer);
    this.#answerWaiting();
  }

  /** Returns the link to `peer` if all topics have been announced on it, so that the peer filters the responses to later frames correctly. */
  linkTo(peer: NodeId): Channel | null {
    const told = this.#told.get(peer);
    if (told === undefined) return null;
    this.#tell(told);
    return hasUntold(told) ? null : told.channel;
  }

  channelDrained(channel: Channel): void {
    const told = this.#told.get(channel.remote.node);
    if (told?.channel === channel) this.#tell(told);
  }

  channelClosed(channel: Channel): void {
    const peer = channel.remote.node;
    if (this.#told.get(peer)?.channel !== channel) return;
    this.#told.delete(peer);
    this.tellSoon();
  }

  close(): void {
    this.#closed = true;
    this.#retryTimer?.cancel();
    this.#patienceTimer?.cancel();
    for (const { done } of this.#waiting.splice(0)) done();
  }

  #tellAll(): void {
    if (this.#closed) return;
    const peers = this.#node.peers();
    for (const peer of peers) {
      const told = this.#told.get(peer);
      if (told !== undefined) this.#tell(told);
      else if (!this.#listeners.isEmpty) this.#reach(peer);
    }
    // Who is no member any more keeps nobody waiting.
    this.#answerWaiting();
  }

  #reach(peer: NodeId): void {
    if (this.#dialling.has(peer)) return;
    this.#dialling.add(peer);
    this.#node.whenUp(peer, (channel) => {
      this.#dialling.delete(peer);
      if (this.#closed) return;
      if (channel === null) {
        this.#late.add(peer);
        this.#retryLater();
        this.#answerWaiting();
        return;
      }
      const untold = {
        channel: new Set<string>(),
        pattern: new Set<string>(),
        "shard-channel": new Set<string>(),
      };
      for (const { kind, name } of this.#listeners.all()) untold[kind].add(name);
      const told = { channel, untold, known: -1, needsCheck: true };
      this.#told.set(peer, told);
      this.#tell(told);
    });
  }

  /** As much as the link takes. */
  #tell(told: Told): void {
    while (hasUntold(told)) {
      const writer = told.channel.beginFrame(FRAME_MESSAGES, "light");
      if (writer === null) return;
      writer.u8(OP_LISTENERS);
      let bytes = 0;
      for (const kind of TOPIC_KINDS) {
        for (const name of told.untold[kind]) {
          if (bytes > FRAME_NAMES_BYTES_MAX) break;
          bytes += name.length + 4;
          told.untold[kind].delete(name);
          writer.bool(true);
          writeTopic(writer, { kind, name }, this.#listeners.count({ kind, name }));
        }
      }
      writer.bool(false);
      writer.varint(hasUntold(told) ? 0 : this.#changes);
      told.channel.endFrame();
    }
    if (told.needsCheck) told.needsCheck = !this.#checkGap(told.channel);
  }

  /** The last change that everybody knows who has not been given up on. */
  #knownToAll(): number {
    let least = this.#changes;
    for (const peer of this.#node.peers())
      if (!this.#late.has(peer)) least = Math.min(least, this.#told.get(peer)?.known ?? -1);
    return least;
  }

  #answerWaiting(): void {
    if (this.#waiting.length === 0) return;
    const known = this.#knownToAll();
    const next = this.#waiting.findIndex(({ change }) => change > known);
    const answered = this.#waiting.splice(0, next < 0 ? this.#waiting.length : next);
    for (const { done } of answered) done();
    if (answered.length > 0) this.#checkLate();
  }

  /** The subscriptions that were just confirmed are unknown to the late members. */
  #checkLate(): void {
    for (const peer of this.#late) {
      const told = this.#told.get(peer);
      if (told === undefined) continue;
      told.needsCheck = true;
      this.#tell(told);
    }
  }

  #armPatience(): void {
    const [oldest] = this.#waiting;
    if (this.#patienceTimer !== null || oldest === undefined) return;
    const waitedMs = this.#node.clock.nowMs() - oldest.sinceMs;
    this.#patienceTimer = this.#node.clock.setTimer(Math.max(1, PATIENCE_MS - waitedMs), () => {
      this.#patienceTimer = null;
      this.#giveUpOnLate();
      this.#armPatience();
    });
  }

  #giveUpOnLate(): void {
    const [oldest] = this.#waiting;
    if (oldest === undefined || this.#node.clock.nowMs() - oldest.sinceMs < PATIENCE_MS) return;
    for (const peer of this.#node.peers())
      if ((this.#told.get(peer)?.known ?? -1) < oldest.change) this.#late.add(peer);
    this.#answerWaiting();
  }

  #retryLater(): void {
    this.#retryTimer ??= this.#node.clock.setTimer(RETRY_MS.link, () => {
      this.#retryTimer = null;
      this.#tellAll();
    });
  }
}

function hasUntold({ untold }: Told): boolean {
  return TOPIC_KINDS.some((kind) => untold[kind].size > 0);
}
