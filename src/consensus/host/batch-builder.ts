/**
 * Joins encoded session commands into the data of one log entry: stamp (f64), count (varint), commands, trailer. The
 * leader does not decode commands for this.
 */
import { ByteSlab } from "../../foundation/encoding/byte-slab.ts";
import { ByteWriter } from "../../foundation/encoding/byte-writer.ts";

/** A larger buffer for copied commands is freed after its entry, so that a burst costs no memory for ever. */
const KEPT_BYTES_MAX = 1024 * 1024;

/** The header of the entry that is being finished. All builders share it. */
const header = new ByteWriter();

export class BatchBuilder {
  /** The commands. Large ones stay in the buffers in which they arrived, until the size of the entry is known. */
  readonly #commands = new ByteWriter(undefined, "borrowing");
  readonly #keeper: ByteSlab;
  /** Commands appended since the last `finish`. */
  count = 0;

  /** `keeper` provides the memory for entries. */
  constructor(keeper: ByteSlab = new ByteSlab()) {
    this.#keeper = keeper;
  }

  /** The bytes of those commands. */
  get bytes(): number {
    return this.#commands.length;
  }

  /** Adds `count` commands as `encodeSessionOp` wrote them. The bytes are copied or retained, so `commands` may be a view. */
  append(commands: Uint8Array, count = 1): void {
    this.#commands.lend(commands);
    this.count += count;
  }

  /** Returns the entry's data, with a reference that belongs to the caller. `trailer` follows the commands. Leaves the builder empty. */
  finish(stampMs: number, trailer: Uint8Array | null = null): Uint8Array {
    if (trailer !== null) this.#commands.raw(trailer);
    header.reset();
    header.f64(stampMs);
    header.varint(this.count);
    const headerBytes = header.length;
    const data = this.#keeper.allocate(headerBytes + this.#commands.length);
    header.copyTo(data, 0);
    this.#commands.copyTo(data, headerBytes);
    this.clear();
    return data;
  }

  /** Forgets what was appended. */
  clear(): void {
    this.#commands.reset();
    if (this.#commands.roomBytes > KEPT_BYTES_MAX) this.#commands.take();
    this.count = 0;
  }
}
