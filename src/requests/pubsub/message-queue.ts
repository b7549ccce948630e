/**
 * Messages that wait for the link to one peer. The link never has many of them before it, for Raft uses it, too. They wait as what they are, in
 * order; those for which there is no room are lost, and counted.
 */

import { BoundedQueue } from "../../foundation/base/bounded-queue.ts";
import type { ByteWriter } from "../../foundation/encoding/byte-writer.ts";
import type { Channel } from "../../network/transport/channel.ts";
import { FRAME_MESSAGES } from "../../network/transport/format/frame-types.ts";
import type { Message } from "./listeners.ts";
import { OP_MESSAGE, OP_NUMBERED_MESSAGE, writeMessage } from "./message-frames.ts";

/** A link on which more waits gets no message. */
export const LINK_BYTES_MAX = 1024 * 1024;
/** Messages that wait for one peer. */
export const WAITING_BYTES_MAX = 64 * 1024 * 1024;
const WAITING_MAX = 1_000_000;

/** Control frames may exceed both limits by this many. */
const CONTROL_FRAMES_MAX = 500_000;

interface Frame {
  readonly bytes: number;
  readonly write: (writer: ByteWriter) => void;
}

export class MessageQueue {
  readonly channel: Channel;
  readonly #waiting = new BoundedQueue<Frame>(WAITING_MAX + CONTROL_FRAMES_MAX);
  #bytes = 0;

  constructor(channel: Channel) {
    this.channel = channel;
  }

  /** Sends `message` now, or when its turn has come, with its `sequence` unless that is null. False: it is lost. */
  add(message: Message, sequence: number | null = null): boolean {
    return this.addFrame(messageBytes(message), (writer) => {
      writer.u8(sequence === null ? OP_MESSAGE : OP_NUMBERED_MESSAGE);
      if (sequence !== null) writer.varint(sequence);
      writeMessage(writer, message);
    });
  }

  /** As {@link add} for any frame that carries a message of `bytes`. */
  addFrame(bytes: number, write: Frame["write"]): boolean {
    if (this.#waiting.size === 0 && this.#send(write)) return true;
    if (!this.channel.isOpen || this.#bytes + bytes > WAITING_BYTES_MAX || this.#waiting.size >= WAITING_MAX)
      return false;
    this.#bytes += bytes;
    return this.#waiting.push({ bytes, write });
  }

  /** Sends a short frame behind the waiting messages. The peer waits for it, so it is lost only together with the link. */
  addControl(write: Frame["write"]): void {
    if (this.#waiting.size === 0 && this.#send(write)) return;
    if (!this.#waiting.push({ bytes: 0, write })) this.channel.close();
  }

  /** The link has sent what it had. */
  drained(): void {
    while (this.channel.isOpen && this.channel.bufferedBytes < LINK_BYTES_MAX) {
      const next = this.#waiting.at(0);
      if (next === undefined || !this.#send(next.write)) return;
      this.#waiting.shift();
      this.#bytes -= next.bytes;
    }
  }

  /** False: the link takes nothing now. */
  #send(write: Frame["write"]): boolean {
    if (this.channel.bufferedBytes >= LINK_BYTES_MAX) return false;
    const writer = this.channel.beginFrame(FRAME_MESSAGES);
    if (writer === null) return false;
    write(writer);
    this.channel.endFrame();
    return true;
  }
}

/** With what an object costs. */
export function messageBytes({ channel, text }: Message): number {
  return channel.length + text.length + 64;
}
