/** Parts of DUMP payloads in the forms that Redis writes and Crema only reads. */

import { bytesOfNumber } from "../../../src/storage/rdb/little-endian.ts";
import { listpackOf } from "../../../src/storage/rdb/packed-lists.ts";
import { lengthText, stringText } from "../../../src/storage/rdb/rdb-encoding.ts";
import { packLzf } from "../../../src/storage/store/collections/lzf.ts";

export function compressed(text: string): string {
  const packed = packLzf(text);
  return `\xc3${lengthText(packed.length)}${lengthText(text.length)}${packed}`;
}

/** Of members shorter than 64 bytes. */
export function ziplistOf(members: readonly string[]): string {
  const body = members.map((member) => `\0${String.fromCharCode(member.length)}${member}`).join("");
  return `${bytesOfNumber(body.length + 11, 4)}\0\0\0\0${bytesOfNumber(members.length, 2)}${body}\xff`;
}

/** The body of a list of `count` equal parts. */
export function repeatedList(part: string, count: number, isPacked: boolean): string {
  return `\x12${lengthText(count)}${((isPacked ? "\x02" : "\x01") + compressed(part)).repeat(count)}`;
}

/** The body of a stream whose `count` entries share one field name. */
export function streamWithName(name: string, count: number): string {
  const entries = Array.from({ length: count }, (_, at) => [2, at + 1, 0, "", 4]).flat();
  const list = listpackOf([count, 0, 1, name, 0, ...entries]);
  return `\x0f\x01${stringText("\0".repeat(16))}${compressed(list)}${lengthText(count)}${lengthText(count)}\0\0`;
}
