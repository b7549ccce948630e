/** Writes a hash whose fields expire, in the encoding that Redis has read since 7.4. */
import type { Hash } from "../store/collections/hash.ts";
import { bytesOfNumber } from "./little-endian.ts";
import { lengthText, stringText } from "./rdb-encoding.ts";

export const EXPIRING_HASH = 24;
/** The first RDB version that has it. */
export const EXPIRING_HASH_VERSION = 12;

/** The earliest expiry, the number of fields, and for each its expiry relative to that (plus 1; 0: none), its name and its value. */
export function* expiringHashPieces(hash: Hash): Generator<string, void> {
  let firstMs = Number.MAX_SAFE_INTEGER;
  for (const pairs of hash.inPieces()) {
    for (let at = 0; at < pairs.length; at += 2)
      firstMs = Math.min(firstMs, hash.momentOf(pairs[at] as string) ?? firstMs);
    yield "";
  }
  yield bytesOfNumber(firstMs, 8) + lengthText(hash.size);
  for (const pairs of hash.inPieces()) {
    let text = "";
    for (let at = 0; at < pairs.length; at += 2) {
      const field = pairs[at] as string;
      const momentMs = hash.momentOf(field);
      text += lengthText(momentMs === undefined ? 0 : momentMs - firstMs + 1);
      text += stringText(field) + stringText(pairs[at + 1] as string);
    }
    yield text;
  }
}
