/** Reads a long string of an RDB file in pieces, so that memory does not depend on its length. */
import { readLatin1 } from "../../foundation/base/latin1.ts";
import type { Parsing, RdbInput } from "./rdb-input.ts";
import { DamagedDump } from "./rdb-reader.ts";

const PIECE_BYTES = 1024 * 1024;
/** The farthest that an LZF match reaches back. */
const WINDOW_BYTES = 8_192;
/** The largest size of one LZF item, compressed and decompressed. */
const ITEM_BYTES_MAX = Object.freeze({ packed: 33, plain: 264 });
const LITERALS_MAX = 32;
const LONG_MATCH = 7;

/** Yields the pieces of the string at the position of `input`, none of which is empty. Throws {@link DamagedDump}. */
export function* stringPieces(input: RdbInput): Parsing<void, string> {
  const { length, storedBytes, isPacked } = yield* input.read((reader) => reader.stringHeader());
  if (isPacked) return yield* unpackedPieces(input, storedBytes, length);
  for (let left = length; left > 0; left -= PIECE_BYTES)
    yield yield* input.read((reader) => reader.bytes(Math.min(left, PIECE_BYTES)));
}

function* unpackedPieces(input: RdbInput, storedBytes: number, length: number): Parsing<void, string> {
  const decoder = new LzfDecoder();
  for (let left = storedBytes; left > 0 || decoder.unread.length > 0;) {
    if (decoder.unread.length < ITEM_BYTES_MAX.packed) {
      const count = Math.min(left, PIECE_BYTES);
      decoder.unread += yield* input.read((reader) => reader.bytes(count));
      left -= count;
    }
    const piece = decoder.next(left === 0);
    if (decoder.length > length) throw invalid();
    yield piece;
  }
  if (decoder.length !== length) throw invalid();
}

class LzfDecoder {
  unread = "";
  /** The total length of the pieces that have been decoded so far. */
  length = 0;
  /** The end of the earlier output, followed by the current piece. */
  readonly #out = new Uint8Array(WINDOW_BYTES + PIECE_BYTES + ITEM_BYTES_MAX.plain);

  /** Decodes up to about one piece. Unless the input `isComplete`, it stops before an item that may be cut off. */
  next(isComplete: boolean): string {
    const [packed, out] = [this.unread, this.#out];
    const lastStart = packed.length - (isComplete ? 1 : ITEM_BYTES_MAX.packed);
    const firstValid = WINDOW_BYTES - this.length;
    let written = WINDOW_BYTES;
    let at = 0;
    while (at <= lastStart && written < WINDOW_BYTES + PIECE_BYTES) {
      const control = packed.charCodeAt(at++);
      if (control < LITERALS_MAX) {
        for (let left = control + 1; left > 0; left--) out[written++] = packed.charCodeAt(at++);
        continue;
      }
      const count = 2 + (control >>> 5) + (control >>> 5 === LONG_MATCH ? packed.charCodeAt(at++) : 0);
      const from = written - (((control & 31) << 8) | packed.charCodeAt(at++)) - 1;
      if (from < firstValid) throw invalid();
      for (let next = from; next < from + count; next++) out[written++] = out[next] as number;
    }
    if (at > packed.length) throw invalid();
    const piece = readLatin1(out, WINDOW_BYTES, written - WINDOW_BYTES);
    out.copyWithin(0, written - WINDOW_BYTES, written);
    this.unread = packed.slice(at);
    this.length += piece.length;
    return piece;
  }
}

function invalid(): DamagedDump {
  return new DamagedDump("invalid compressed string");
}
