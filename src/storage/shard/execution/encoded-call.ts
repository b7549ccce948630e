/**
 * A Redis command whose arguments stay in its log entry. They lie there as the client sent them, each behind its length, which is also how a
 * small collection stores its members. A command can therefore move many members from the entry to its collection in one piece, and the
 * checks that need only a name or a key create no other string.
 * @see docs/decisions/0001-request-lanes.md
 */
import { readLatin1, readName } from "../../../foundation/base/latin1.ts";
import { listFor } from "../../../foundation/base/short-list.ts";

/** A varint below this value is one byte. */
const SHORT_LIMIT = 0x80;

export class EncodedCall {
  readonly type = "call";
  readonly name: string;
  /** The number of arguments including the name, which is at least 2. */
  readonly count: number;
  /** The offset behind the command. */
  readonly end: number;
  /** The log entry. It is null once {@link args} has been decoded. */
  #data: Uint8Array | null;
  /** The offset of the length of argument 1. */
  readonly #keyAt: number;
  /** The length of the longest argument behind the key. */
  readonly #longestBytes: number;
  #key: string | null = null;
  #args: string[] | null = null;

  private constructor(data: Uint8Array, nameAt: number, count: number, longestBytes: number, end: number) {
    const nameBytes = data[nameAt] as number;
    this.name = readName(data, nameAt + 1, nameBytes);
    this.count = count;
    this.end = end;
    this.#data = data;
    this.#keyAt = nameAt + 1 + nameBytes;
    this.#longestBytes = longestBytes;
  }

  /**
   * Reads the call whose fields begin at `start`. Returns null unless it is valid, carries nothing but up to 63 arguments below 16 KiB, and has
   * a name and a key below 128 bytes. @see readCall
   */
  static read(data: Uint8Array, start: number): EncodedCall | null {
    const doubled = data[start + 1] ?? 0;
    if (data[start] !== 0 || doubled < 4 || doubled >= SHORT_LIMIT || doubled % 2 !== 0) return null;
    const count = doubled >>> 1;
    let at = start + 2;
    let longestBytes = 0;
    for (let index = 0; index < count; index++) {
      if (at >= data.length) return null;
      let length = data[at++] as number;
      if (length >= SHORT_LIMIT) {
        const high = data[at++] ?? 0;
        if (index < 2 || high === 0 || high >= SHORT_LIMIT) return null;
        length += (high - 1) * SHORT_LIMIT;
      }
      if (index >= 2 && length > longestBytes) longestBytes = length;
      at += length;
    }
    return at > data.length ? null : new EncodedCall(data, start + 2, count, longestBytes, at);
  }

  /** Argument 1, which is the key of most commands. */
  get key(): string {
    const data = this.#data as Uint8Array;
    this.#key ??= readLatin1(data, this.#keyAt + 1, data[this.#keyAt] as number);
    return this.#key;
  }

  /** The name and all arguments. The first use decodes them. */
  get args(): readonly string[] {
    return this.#args ?? this.decode();
  }

  /** Decodes and returns the arguments. The call no longer refers to its entry then. */
  decode(): readonly string[] {
    const data = this.#data;
    if (data === null) return this.#args as string[];
    const args = listFor<string>(this.count);
    args[0] = this.name;
    args[1] = this.key;
    for (let index = 2, at = this.#keyAt + 1 + this.key.length; index < this.count; index++) {
      let length = data[at++] as number;
      if (length >= SHORT_LIMIT) length += ((data[at++] as number) - 1) * SHORT_LIMIT;
      args[index] = readLatin1(data, at, length);
      at += length;
    }
    this.#data = null;
    this.#args = args;
    return args;
  }

  /** Returns the arguments behind the key as packed texts. Returns null if one is longer than `bytesMax`, or if they have been decoded. */
  packed(bytesMax: number): string | null {
    if (this.#data === null || this.#longestBytes > Math.min(bytesMax, SHORT_LIMIT - 1)) return null;
    const start = this.#keyAt + 1 + this.key.length;
    return readLatin1(this.#data, start, this.end - start);
  }
}

/** A call that is encoded or decoded. */
export interface WithArguments {
  readonly args: readonly string[];
}

/** Returns the name of the command without decoding its arguments. */
export function nameOfCall(call: WithArguments): string {
  return call instanceof EncodedCall ? call.name : (call.args[0] ?? "");
}

/** Returns the number of arguments, including the name, without decoding them. */
export function argumentCountOf(call: WithArguments): number {
  return call instanceof EncodedCall ? call.count : call.args.length;
}
