/**
 * Messages that wait for the link to one peer. The link never has many of them before it, for Raft uses it, too. They wait as what they are, in
 * order; those for which there is no room are lost, and counted.
 */

import type { ByteWriter } from "../../foundation/encoding/byte-writer.ts";
import type { Backlog } from "../../foundation/scheduler/backlogs.ts";
import type { Channel } from "../../network/transport/channel.ts";
import { FRAME_MESSAGES } from "../../network/transport/format/frame-types.ts";
import { PushQueue, SharedBody } from "../../network/transport/push-queue.ts";
import type { Message } from "./listeners.ts";
import { OP_MESSAGE, OP_NUMBERED_MESSAGE, writeMessage } from "./message-frames.ts";

/** A link on which more waits gets no message. */
export const LINK_BYTES_MAX = 1024 * 1024;
/** Messages that wait for one peer. */
export const WAITING_BYTES_MAX = 64 * 1024 * 1024;
const WAITING_MAX = 1_000_000;

/** Control frames may exceed both limits by this many. */
const CONTROL_FRAMES_MAX = 500_000;

/**
 * The links share the body of a message of this size at any time. They share a smaller one only while it is the latest, because a weak map
 * with a backlog of small messages makes each garbage collection take hundreds of milliseconds.
 */
const MAPPED_BYTES_MIN = 4 * 1024;

const bodies = new WeakMap<Message, SharedBody>();
let latest: { readonly message: Message; readonly body: SharedBody } | undefined;

export class MessageQueue {
  readonly channel: Channel;
  readonly #frames: PushQueue;

  /** Only the queue of a client has a `backlog`. That of a member drops new messages at its own limit, and reports them. */
  constructor(channel: Channel, backlog: Backlog | null = null) {
    this.channel = channel;
    this.#frames = new PushQueue(channel, FRAME_MESSAGES, LINK_BYTES_MAX, backlog);
  }

  /** Sends `message` now, or when its turn has come, with its `sequence` unless that is null. False: it is lost. */
  add(message: Message, sequence: number | null = null): boolean {
    return this.addFrame(message, (writer, body) => {
      writer.u8(sequence === null ? OP_MESSAGE : OP_NUMBERED_MESSAGE);
      if (sequence !== null) writer.varint(sequence);
      body.writeTo(writer);
    });
  }

  /** As {@link add} for any frame that carries `message`. */
  addFrame(message: Message, write: (writer: ByteWriter, body: SharedBody) => void): boolean {
    const body = bodyOf(message);
    const { bytes, size } = this.#frames;
    if (!this.channel.isOpen || bytes + body.bytes > WAITING_BYTES_MAX || size >= WAITING_MAX) return false;
    this.#frames.add({ body, write: (writer) => write(writer, body) });
    return true;
  }

  /** Sends a short frame behind the waiting messages. The peer waits for it, so it is lost only together with the link. */
  addControl(write: (writer: ByteWriter) => void): void {
    if (this.#frames.size >= WAITING_MAX + CONTROL_FRAMES_MAX) this.channel.close();
    else this.#frames.add({ body: null, write });
  }

  /** The link has sent what it had. */
  drained(): void {
    this.#frames.drained();
  }

  /** Drops the waiting messages. @see PushQueue.cutOff */
  cutOff(): void {
    this.#frames.cutOff(({ body }) => body !== null);
  }

  close(): void {
    this.#frames.close();
  }
}

function bodyOf(message: Message): SharedBody {
  if (latest?.message === message) return latest.body;
  const bytes = messageBytes(message);
  const body = bodies.get(message) ?? new SharedBody(bytes, (writer) => writeMessage(writer, message));
  if (bytes >= MAPPED_BYTES_MIN) bodies.set(message, body);
  else latest = { message, body };
  return body;
}

/** With what an object costs. */
export function messageBytes({ channel, text }: Message): number {
  return channel.length + text.length + 64;
}
