/**
 * Finds out whether the subscribers of this node have missed plain messages, which are not repeated. Each member numbers the messages that it
 * publishes, and remembers their channels. On a new link, or after the member was late to learn of a subscription, this node asks it what it
 * has published since the last message that arrived. Only the listeners of those channels are notified.
 * @see docs/decisions/0075-logged-messages.md
 */
import type { BootNonce, NodeId } from "../../../foundation/base/ids.ts";
import type { Timer } from "../../../foundation/ports/clock.ts";
import type { Channel } from "../../../network/transport/channel.ts";
import { FRAME_MESSAGES } from "../../../network/transport/format/frame-types.ts";
import type { MessagePeers } from "../announcer.ts";
import { OP_CHECK_GAP } from "../message-frames.ts";
import type { GapReport } from "./gap-report.ts";
import { type ChannelName, RecentChannels } from "./recent-channels.ts";

/** A member that does not respond for this long after its link has ended is presumed to have published. */
const UNANSWERED_MS_MAX = 10_000;
/** A link that breaks this soon after a message may have had more messages in its buffers. */
const IN_FLIGHT_MS = 1_000;

interface Sender {
  readonly boot: BootNonce;
  channel: Channel;
  /** Whether it numbers its messages on {@link channel}. */
  isNumbered: boolean;
  /** Each of its messages up to this number has arrived, was reported as missed, or had no subscriber here. */
  sequence: number;
  /** For each unanswered check: since when this node then had subscribers. */
  readonly checks: number[];
  heard: RecentChannels;
  /** Set from the end of a link until a check is answered. It is presumed to publish on the channels that it has used since `sinceMs`. */
  doubt: { readonly timer: Timer; readonly sinceMs: number } | null;
}

export class GapDetector {
  readonly #node: MessagePeers;
  readonly #onGap: (channels: readonly ChannelName[] | null) => void;
  readonly #senders = new Map<NodeId, Sender>();
  /** Since when this node has had a confirmed subscription; infinite while it has none. */
  #subscribedSinceMs = Number.POSITIVE_INFINITY;

  /** `onGap` gets the channels whose messages may be lost, or null for all. */
  constructor(node: MessagePeers, onGap: (channels: readonly ChannelName[] | null) => void) {
    this.#node = node;
    this.#onGap = onGap;
  }

  /** Notes that a subscription was confirmed to its client, or that the last one has ended. */
  setSubscribed(isSubscribed: boolean): void {
    this.#subscribedSinceMs = isSubscribed
      ? Math.min(this.#subscribedSinceMs, this.#node.clock.nowMs())
      : Number.POSITIVE_INFINITY;
  }

  /** Asks the member behind `channel`, to which all topics were announced. Returns false if the link has no room now. */
  check(channel: Channel): boolean {
    const sender = this.#senderBehind(channel);
    const writer = channel.beginFrame(FRAME_MESSAGES, "light");
    if (writer === null) return false;
    writer.u8(OP_CHECK_GAP);
    writer.varint(sender.sequence);
    channel.endFrame();
    sender.checks.push(this.#subscribedSinceMs);
    return true;
  }

  /** Notes a message that has arrived. `sequence` is 0 if it has no number. */
  received(channel: Channel, name: ChannelName, sequence: number): void {
    const sender = this.#senderBehind(channel);
    sender.heard.note(name, sequence, this.#node.clock.nowMs());
    if (sender.checks.length === 0) sender.sequence = Math.max(sender.sequence, sequence);
  }

  onReport(channel: Channel, { cause, sequence, missed }: GapReport): void {
    const sender = this.#senderBehind(channel);
    const sinceMs = cause === "response" ? (sender.checks.shift() ?? 0) : Number.NEGATIVE_INFINITY;
    const nowMs = this.#node.clock.nowMs();
    sender.isNumbered = true;
    if (sender.checks.length === 0) sender.sequence = Math.max(sender.sequence, sequence);
    if (cause === "response") this.#endDoubt(sender);
    const lost = missed.filter(
      (each) =>
        nowMs - each.ageMs >= sinceMs &&
        (cause === "dropped" ||
          each.name === null ||
          (sender.heard.latestOf(each.name)?.sequence ?? 0) < each.sequence),
    );
    const names = lost.flatMap(({ name }) => name ?? []);
    if (lost.length > 0) this.#onGap(names.length < lost.length ? null : names);
  }

  channelClosed(channel: Channel): void {
    const sender = this.#senders.get(channel.remote.node);
    if (sender?.channel !== channel || sender.doubt !== null || channel.ending === "goodbye") return;
    if (this.#subscribedSinceMs === Number.POSITIVE_INFINITY) return;
    const { clock } = this.#node;
    const timer = clock.setTimer(UNANSWERED_MS_MAX, () => this.#presumeGap(sender));
    // After a silence the member may have run on for long. A connection that breaks is that of a process that has died, or is soon replaced.
    const sinceMs = channel.ending === "given-up" ? this.#subscribedSinceMs : clock.nowMs() - IN_FLIGHT_MS;
    sender.doubt = { timer, sinceMs };
  }

  /** Forgets the senders that are no members any more. */
  membersChanged(): void {
    if (this.#senders.size === 0) return;
    const peers = new Set(this.#node.peers());
    for (const peer of this.#senders.keys()) if (!peers.has(peer)) this.#drop(peer);
  }

  close(): void {
    for (const sender of this.#senders.values()) this.#endDoubt(sender);
    this.#senders.clear();
    this.setSubscribed(false);
  }

  #senderBehind(channel: Channel): Sender {
    const { node, boot } = channel.remote;
    const known = this.#senders.get(node);
    if (known?.channel === channel) return known;
    if (known?.boot === boot && known.isNumbered) {
      known.channel = channel;
      known.checks.length = 0;
      return known;
    }
    const sender = {
      boot,
      channel,
      isNumbered: false,
      sequence: 0,
      checks: [],
      heard: new RecentChannels(),
      doubt: null,
    };
    this.#senders.set(node, sender);
    if (known !== undefined) this.#presumeGap(known);
    return sender;
  }

  #drop(peer: NodeId): void {
    const sender = this.#senders.get(peer);
    this.#senders.delete(peer);
    if (sender !== undefined) this.#presumeGap(sender);
  }

  /** Settles the doubt about a sender that cannot be asked. A node that is cut off from most members misses the messages of any channel. */
  #presumeGap(sender: Sender): void {
    const { doubt, heard } = sender;
    if (doubt === null) return;
    this.#endDoubt(sender);
    sender.heard = new RecentChannels();
    const sinceMs = Math.max(doubt.sinceMs, this.#subscribedSinceMs);
    const isForgotten = heard.forgotten !== null && heard.forgotten.atMs >= sinceMs;
    this.#onGap(isForgotten || this.#isCutOff ? null : heard.all().filter(({ atMs }) => atMs >= sinceMs));
  }

  get #isCutOff(): boolean {
    const peers = this.#node.peers();
    const lost = peers.filter((peer) => {
      const channel = this.#senders.get(peer)?.channel;
      return channel?.isOpen === false && channel.ending === "given-up";
    });
    return 2 * lost.length > peers.length;
  }

  #endDoubt(sender: Sender): void {
    sender.doubt?.timer.cancel();
    sender.doubt = null;
  }
}
