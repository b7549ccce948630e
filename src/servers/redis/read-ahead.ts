/**
 * The unparsed input of a client that sends a whole pipeline before it reads a reply, as synchronous clients do. Backpressure would deadlock
 * with such a client. A connection whose output has stalled therefore reads on, and keeps the bytes here until the client takes its replies.
 * A client that keeps reading is slowed down as usual.
 */
import { ByteQueue } from "../../foundation/base/buffers/byte-queue.ts";
import type { Clock, Timer } from "../../foundation/ports/clock.ts";

/** The output has stalled if it is full, and the client has taken none of it for this long. */
const STALL_MS = 200;
/** A client whose input exceeds the limit has this long to begin reading. */
const DEADLOCK_MS = 5_000;
const SLICE_BYTES = 64 * 1024;

export interface ReadAheadOwner {
  /** The limit on the unparsed input. One chunk may exceed it. */
  readonly readAheadBytesMax: number;
  /** Called when {@link ReadAhead.wantsInput} has become true. */
  onOutputStalled(): void;
  /** Called when the limit is exceeded, and the client still does not read. */
  onDeadlock(): void;
}

export class ReadAhead {
  readonly #clock: Pick<Clock, "setTimer">;
  readonly #owner: ReadAheadOwner;
  #queue: ByteQueue | null = null;
  #isStalled = false;
  #timer: Timer | null = null;

  constructor(clock: Pick<Clock, "setTimer">, owner: ReadAheadOwner) {
    this.#clock = clock;
    this.#owner = owner;
  }

  get bytes(): number {
    return this.#queue === null ? 0 : this.#queue.end - this.#queue.start;
  }

  /** Whether new input belongs here, and not in the parser. */
  get isActive(): boolean {
    return this.#isStalled || this.#queue !== null;
  }

  /** Whether the connection must read although it cannot start further requests. */
  get wantsInput(): boolean {
    return this.#isStalled && this.bytes <= this.#owner.readAheadBytesMax;
  }

  /** Notes that the output is full. Must be called again after each {@link push}. */
  awaitClient(): void {
    if (this.#timer !== null || this.wantsInput) return;
    this.#timer = this.#clock.setTimer(this.#isStalled ? DEADLOCK_MS : STALL_MS, () => {
      this.#timer = null;
      if (this.#isStalled) this.#owner.onDeadlock();
      this.#isStalled = true;
      this.#owner.onOutputStalled();
    });
  }

  /** Notes that the client has read some output, or has gone. */
  endStall(): void {
    this.#isStalled = false;
    this.#timer?.cancel();
    this.#timer = null;
  }

  push(chunk: Uint8Array): void {
    this.#queue ??= new ByteQueue();
    this.#queue.push(new DataView(chunk.buffer), chunk.byteOffset, chunk.length);
  }

  /** Removes and returns the oldest bytes, or returns null if there are none. */
  shift(): Uint8Array | null {
    const queue = this.#queue;
    if (queue === null) return null;
    const slice = queue.read(queue.start, Math.min(SLICE_BYTES, this.bytes));
    queue.dropBefore(queue.start + slice.length);
    if (this.bytes === 0) this.clear();
    return slice;
  }

  clear(): void {
    this.#queue = null;
  }
}
