/**
 * The messages of one turn, of all groups: what goes to one peer is one frame, or a few if it is much. What the link does not
 * take is dropped; raft says it again. What keeps a group alive (heartbeats, votes, acknowledgements, of which a turn has at most some for each
 * group) goes ahead of the entries of large values that wait, and is taken when those are not any more.
 */

import type { GroupId, NodeId } from "../../foundation/base/ids.ts";
import type { Channel } from "../../network/transport/channel.ts";
import { FRAME_RAFT } from "../../network/transport/format/frame-types.ts";
import type { FrameManner } from "../../network/transport/frame-stream.ts";
import type { RaftMessage } from "../raft/messages.ts";
import { encodeRaftMessage } from "../raft-codec/raft-codec.ts";

/** The part of a channel that takes Raft frames. */
export type RaftLink = Pick<Channel, "beginFrame" | "endFrame" | "isHeldUp">;

export interface RaftFrames {
  /** Returns the link to `node`, or null while it is down. */
  channel(node: NodeId): RaftLink | null;
}

/** A frame beyond this takes no further message. A large entry thus fills its frame, whose buffer the receiver keeps as that of the entry. */
const FRAME_BYTES_AIM = 16 * 1024;

interface OutgoingMessage {
  readonly group: GroupId;
  readonly message: RaftMessage;
}

export class RaftOutbox {
  readonly #frames: RaftFrames;
  readonly #counters: { messagesSent: number; messagesDropped: number };
  readonly #waiting = new Map<NodeId, OutgoingMessage[]>();

  constructor(frames: RaftFrames, counters: { messagesSent: number; messagesDropped: number }) {
    this.#frames = frames;
    this.#counters = counters;
  }

  post(group: GroupId, message: RaftMessage): void {
    const waiting = this.#waiting.get(message.to);
    if (waiting === undefined) this.#waiting.set(message.to, [{ group, message }]);
    else waiting.push({ group, message });
  }

  sendAll(): void {
    for (const [node, messages] of this.#waiting) {
      if (messages.length === 0) continue;
      const link = this.#frames.channel(node);
      const sent = link === null ? 0 : this.#send(link, messages);
      this.#counters.messagesSent += sent;
      this.#counters.messagesDropped += messages.length - sent;
      messages.length = 0;
    }
  }

  /** Returns how many of `messages` the link has taken. */
  #send(link: RaftLink, messages: readonly OutgoingMessage[]): number {
    let sent = 0;
    while (sent < messages.length && !link.isHeldUp) {
      const count = this.#sendFrame(link, messages, sent, "usual");
      if (count === 0) break;
      sent += count;
    }
    return sent < messages.length ? sent + this.#sendSorted(link, messages.slice(sent)) : sent;
  }

  /** The link is busy, or takes no entries: what depends on nothing before it goes first. Answers how many were sent. */
  #sendSorted(link: RaftLink, messages: readonly OutgoingMessage[]): number {
    const free = messages.filter(({ message }) => message.type !== "append-request");
    const appends = messages.filter(({ message }) => message.type === "append-request");
    const sentFree = this.#sendSeries(link, free, "ahead");
    const sent = this.#sendSeries(link, appends, "usual");
    const light = appends.slice(sent).filter(({ message }) => isLight(message));
    return sentFree + sent + this.#sendSeries(link, light, "light");
  }

  /** As many of `messages` as the link takes, in as many frames as that needs. */
  #sendSeries(link: RaftLink, messages: readonly OutgoingMessage[], manner: FrameManner): number {
    let sent = 0;
    while (sent < messages.length) {
      const count = this.#sendFrame(link, messages, sent, manner);
      if (count === 0) break;
      sent += count;
    }
    return sent;
  }

  /** As many messages from `first` on as one frame should hold; 0 when the link takes none. */
  #sendFrame(
    link: RaftLink,
    messages: readonly OutgoingMessage[],
    first: number,
    manner: FrameManner,
  ): number {
    const writer = link.beginFrame(FRAME_RAFT, manner);
    if (writer === null) return 0;
    const start = writer.length;
    let next = first;
    do {
      const { group, message } = messages[next++] as OutgoingMessage;
      writer.varint(group);
      encodeRaftMessage(writer, message);
    } while (next < messages.length && writer.length - start < FRAME_BYTES_AIM);
    link.endFrame();
    return next - first;
  }
}

function isLight(message: RaftMessage): boolean {
  return message.type !== "append-request" || message.entries.length === 0;
}
