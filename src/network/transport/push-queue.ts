/**
 * The frames that wait for one channel and that its peer has not asked for one by one, such as messages and changes. They wait in order, as
 * references to bodies that all receivers share. The channel gets only a window of them, because it copies what it is given.
 */
import { BoundedQueue } from "../../foundation/base/bounded-queue.ts";
import { ByteWriter, LENT_BYTES_MIN } from "../../foundation/encoding/byte-writer.ts";
import type { Backlog, Parcel } from "../../foundation/scheduler/backlogs.ts";
import type { Channel } from "./channel.ts";

/** A channel always takes this much, which does not count. Above it, the channel reports its drain. */
const WINDOW_BYTES_MIN = 64 * 1024;
/** The memory of a waiting frame without its body. */
const FRAME_BYTES = 64;

/** The part of a frame that is equal for all its receivers. A large one is encoded once, and the channels borrow those bytes. */
export class SharedBody implements Parcel {
  readonly bytes: number;
  holders = 0;
  #content: ((writer: ByteWriter) => void) | Uint8Array;

  constructor(bytes: number, encode: (writer: ByteWriter) => void) {
    this.bytes = bytes;
    this.#content = encode;
  }

  get isLent(): boolean {
    return this.bytes >= LENT_BYTES_MIN;
  }

  writeTo(writer: ByteWriter): void {
    if (typeof this.#content === "function" && this.isLent) {
      const encoded = new ByteWriter(undefined, "pooled");
      this.#content(encoded);
      // This reference is never released, so the garbage collector frees the buffer.
      this.#content = encoded.take();
    }
    if (typeof this.#content === "function") this.#content(writer);
    else writer.lend(this.#content);
  }
}

export interface PushedFrame {
  readonly body: SharedBody | null;
  /** Whether the peer no longer wants the frame, which is then skipped. */
  readonly isObsolete?: boolean;
  /** Writes the whole frame, including its body. */
  write(writer: ByteWriter): void;
}

export class PushQueue<Frame extends PushedFrame = PushedFrame> {
  /** The size of the waiting bodies. */
  bytes = 0;
  readonly #channel: Channel;
  readonly #type: number;
  readonly #windowBytes: number;
  readonly #backlog: Backlog | null;
  readonly #waiting = new BoundedQueue<Frame>(Number.POSITIVE_INFINITY);
  /** The bodies that the channel may still have borrowed, oldest first, and their size. */
  readonly #lent = new BoundedQueue<SharedBody>(Number.POSITIVE_INFINITY);
  #lentBytes = 0;
  /** An upper bound on the bytes that the channel has copied and not sent. */
  #copiedBytes = 0;

  /** `type` is that of the frames. Without a `backlog`, the owner must bound the queue. */
  constructor(channel: Channel, type: number, windowBytes: number, backlog: Backlog | null) {
    this.#channel = channel;
    this.#type = type;
    this.#windowBytes = windowBytes;
    this.#backlog = backlog;
  }

  get size(): number {
    return this.#waiting.size;
  }

  add(frame: Frame): void {
    if (!this.#channel.isOpen) return;
    if (this.size > 0 || !this.#send(frame)) this.#keep(frame);
    this.#count();
  }

  /** Sends what the channel takes now. */
  drained(): void {
    for (let next = this.#waiting.at(0); next !== undefined; next = this.#waiting.at(0)) {
      if (next.isObsolete !== true && !this.#send(next)) break;
      this.#shift();
    }
    this.#count();
  }

  /** Removes the waiting frames that `isDropped` selects. If there are none, only closing frees memory, and a client's channel is closed. */
  cutOff(isDropped: (frame: Frame) => boolean): void {
    const before = this.size;
    for (let left = before; left > 0; left--) {
      const frame = this.#shift();
      if (!isDropped(frame)) this.#keep(frame);
    }
    this.#count();
    if (this.size < before || this.#channel.terms.purpose !== "client") return;
    this.#channel.destroy(new Error("the client does not read its messages and changes"));
    this.close();
  }

  /** Releases everything, because the channel has closed. */
  close(): void {
    while (this.size > 0) this.#shift();
    this.#count(0);
  }

  #keep(frame: Frame): void {
    this.#waiting.push(frame);
    if (frame.body === null) return;
    this.bytes += frame.body.bytes;
    this.#backlog?.add(frame.body);
  }

  #shift(): Frame {
    const frame = this.#waiting.shift() as Frame;
    if (frame.body === null) return frame;
    this.bytes -= frame.body.bytes;
    this.#backlog?.remove(frame.body);
    return frame;
  }

  #send(frame: Frame): boolean {
    const writer = this.#hasRoom() ? this.#channel.beginFrame(this.#type) : null;
    if (writer === null) return false;
    const start = writer.length;
    frame.write(writer);
    if (frame.body?.isLent === true) {
      this.#lent.push(frame.body);
      this.#lentBytes += frame.body.bytes;
      this.#backlog?.add(frame.body);
    } else this.#copiedBytes += writer.length - start;
    this.#channel.endFrame();
    return true;
  }

  #hasRoom(): boolean {
    const channel = this.#channel;
    if (channel.bufferedBytes < WINDOW_BYTES_MIN) return true;
    // The window of a member's link stays open, because other traffic fills it too.
    if (channel.terms.purpose !== "client") return channel.bufferedBytes < this.#windowBytes;
    const windowBytes = this.#backlog?.hasSpare === false ? WINDOW_BYTES_MIN : this.#windowBytes;
    // The network takes far more in one turn than a window.
    if (channel.bufferedBytes >= windowBytes) channel.flush();
    return channel.bufferedBytes < windowBytes;
  }

  /** Updates the backlog. A channel sends in order, so it has sent whatever is followed by `bufferedBytes` of later frames. */
  #count(bufferedBytes = this.#channel.bufferedBytes): void {
    for (let oldest = this.#lent.at(0); oldest !== undefined; oldest = this.#lent.at(0)) {
      if (this.#lentBytes - oldest.bytes < bufferedBytes) break;
      this.#lent.shift();
      this.#lentBytes -= oldest.bytes;
      this.#backlog?.remove(oldest);
    }
    this.#copiedBytes = Math.min(this.#copiedBytes, bufferedBytes);
    this.#backlog?.setOwn(this.size * FRAME_BYTES + Math.max(0, this.#copiedBytes - WINDOW_BYTES_MIN));
  }
}
