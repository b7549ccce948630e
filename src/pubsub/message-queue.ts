/**
 * Messages that wait for the link to one peer. The link never has many of them before it, for Raft uses it, too. They wait as what they are, in
 * order; those for which there is no room are lost, and counted.
 */
import { BoundedQueue } from "../base/bounded-queue.ts";
import type { Channel } from "../transport/channel.ts";
import { FRAME_MESSAGES } from "../wire/frame-types.ts";
import type { Message } from "./listeners.ts";
import { OP_MESSAGE, writeMessage } from "./message-frames.ts";

/** A link on which more waits gets no message. */
export const LINK_BYTES_MAX = 1024 * 1024;
/** Messages that wait for one peer. */
export const WAITING_BYTES_MAX = 64 * 1024 * 1024;
const WAITING_MAX = 1_000_000;

export class MessageQueue {
  readonly channel: Channel;
  readonly #waiting = new BoundedQueue<Message>(WAITING_MAX);
  #bytes = 0;

  constructor(channel: Channel) {
    this.channel = channel;
  }

  /** Sends `message` now, or when its turn has come. False: it is lost. */
  add(message: Message): boolean {
    if (this.#waiting.size === 0 && this.#send(message)) return true;
    const bytes = bytesOf(message);
    if (!this.channel.isOpen || this.#bytes + bytes > WAITING_BYTES_MAX || !this.#waiting.push(message))
      return false;
    this.#bytes += bytes;
    return true;
  }

  /** The link has sent what it had. */
  drained(): void {
    while (this.channel.isOpen && this.channel.bufferedBytes < LINK_BYTES_MAX) {
      const next = this.#waiting.shift();
      if (next === undefined) return;
      this.#bytes -= bytesOf(next);
      this.#send(next);
    }
  }

  /** False: the link takes nothing now. */
  #send(message: Message): boolean {
    if (this.channel.bufferedBytes >= LINK_BYTES_MAX) return false;
    const writer = this.channel.beginFrame(FRAME_MESSAGES);
    if (writer === null) return false;
    writer.u8(OP_MESSAGE);
    writeMessage(writer, message);
    this.channel.endFrame();
    return true;
  }
}

/** With what an object costs. */
function bytesOf({ channel, text }: Message): number {
  return channel.length + text.length + 64;
}
