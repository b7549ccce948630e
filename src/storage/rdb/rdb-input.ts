/**
 * The unread part of an RDB file that arrives in chunks. The file is parsed in small units. A unit that reaches beyond the
 * buffered input is parsed again when more has arrived, so memory depends on the largest unit and not on the file.
 */
import { Crc64 } from "./crc64.ts";
import { DumpBudget } from "./dump-budget.ts";
import { DamagedDump, type RdbDialect, RdbReader, TruncatedDump } from "./rdb-reader.ts";

/** The size limit of a unit: one member, one packed list, or the consumer groups of one stream. */
const UNIT_BYTES_MAX = 256 * 1024 * 1024;

/** An incremental parser, which yields null when it needs more input. */
export type Parsing<Result, Item = never> = Generator<Item | null, Result, undefined>;

export class RdbInput {
  dialect: RdbDialect = "redis";
  /** No further chunk follows. */
  isEnded = false;
  readonly #checksum = new Crc64();
  #text = "";
  #at = 0;
  #droppedBytes = 0;

  /** The offset in the file of the next unit. */
  get position(): number {
    return this.#droppedBytes + this.#at;
  }

  get unreadBytes(): number {
    return this.#text.length - this.#at;
  }

  get unread(): string {
    return this.#text.slice(this.#at);
  }

  /** The checksum of all that was read. */
  checksum(): string {
    this.#dropRead();
    return this.#checksum.text;
  }

  push(chunk: string): void {
    this.#dropRead();
    this.#text += chunk;
  }

  /** Runs `parse`, which must have no effect if it throws `TruncatedDump`. */
  *read<Result>(parse: (reader: RdbReader) => Result): Parsing<Result> {
    for (;;) {
      const budget = new DumpBudget(undefined, UNIT_BYTES_MAX);
      const reader = new RdbReader(this.unread, budget, this.dialect, UNIT_BYTES_MAX);
      try {
        const result = parse(reader);
        this.#at += reader.position;
        return result;
      } catch (error) {
        if (!(error instanceof TruncatedDump) || this.isEnded) throw error;
      }
      if (this.unreadBytes >= UNIT_BYTES_MAX)
        throw new DamagedDump(`a member has more than ${UNIT_BYTES_MAX} bytes`);
      // Doubling keeps the repeated work linear.
      const wantedBytes = Math.min(2 * this.unreadBytes + 1, UNIT_BYTES_MAX);
      while (this.unreadBytes < wantedBytes && !this.isEnded) yield null;
    }
  }

  /** Like {@link read}, but the bytes stay unread. */
  *peek<Result>(parse: (reader: RdbReader) => Result): Parsing<Result> {
    const [result, bytes] = yield* this.read((reader) => [parse(reader), reader.position] as const);
    this.#at -= bytes;
    return result;
  }

  *skip(bytes: number): Parsing<void> {
    for (let left = bytes; ; yield null) {
      const taken = Math.min(left, this.unreadBytes);
      this.#at += taken;
      left -= taken;
      if (left === 0) return;
      if (this.isEnded) throw new TruncatedDump("it ends too early");
    }
  }

  #dropRead(): void {
    if (this.#at === 0) return;
    this.#checksum.add(this.#text.slice(0, this.#at));
    this.#droppedBytes += this.#at;
    this.#text = this.#text.slice(this.#at);
    this.#at = 0;
  }
}
