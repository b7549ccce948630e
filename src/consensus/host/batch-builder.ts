/**
 * Joins encoded session commands into the data of one log entry: stamp (f64), count (varint), commands, trailer. The
 * leader does not decode commands for this.
 */
import { ByteSlab } from "../../foundation/encoding/byte-slab.ts";
import { ByteWriter } from "../../foundation/encoding/byte-writer.ts";

/** Largest header before the commands: eight bytes of stamp, and the count. */
const HEADER_BYTES = 16;
const HEADER_ROOM = new Uint8Array(HEADER_BYTES);
/** A buffer larger than this is not kept. If it is mostly used, it becomes the entry itself. */
const KEPT_BYTES_MAX = 1024 * 1024;

export class BatchBuilder {
  /** Room for the header, then the commands. */
  readonly #commands = new ByteWriter();
  readonly #header = new ByteWriter(HEADER_BYTES);
  readonly #keeper: ByteSlab;
  #count = 0;

  /** `keeper` provides the memory for entries. */
  constructor(keeper: ByteSlab = new ByteSlab()) {
    this.#keeper = keeper;
    this.#commands.raw(HEADER_ROOM);
  }

  /** Commands appended since the last `finish`. */
  get count(): number {
    return this.#count;
  }

  /** Their bytes. */
  get bytes(): number {
    return this.#commands.length - HEADER_BYTES;
  }

  /**
   * Adds `count` commands as `encodeSessionOp` wrote them. The bytes are copied, so `commands` may be a view.
   */
  append(commands: Uint8Array, count = 1): void {
    this.#commands.raw(commands);
    this.#count += count;
  }

  /** The entry's data, which belongs to the caller. `trailer` follows the commands. Leaves the builder empty. */
  finish(stampMs: number, trailer: Uint8Array | null = null): Uint8Array {
    if (trailer !== null) this.#commands.raw(trailer);
    this.#header.reset();
    this.#header.f64(stampMs);
    this.#header.varint(this.#count);
    const start = HEADER_BYTES - this.#header.length;
    this.#commands.patch(start, this.#header.view());
    const whole = this.#commands.view(start);
    if (this.bytes > KEPT_BYTES_MAX && 4 * whole.length >= 3 * whole.buffer.byteLength) {
      this.clear();
      return whole;
    }
    const data = this.#keeper.keep(whole);
    this.clear();
    return data;
  }

  /** Forgets what was appended. */
  clear(): void {
    // After a burst of large values the buffer is freed.
    if (this.bytes > KEPT_BYTES_MAX) {
      this.#commands.take();
      this.#commands.raw(HEADER_ROOM);
    } else this.#commands.reset(HEADER_BYTES);
    this.#count = 0;
  }
}
