/**
 * The forms in which Redis packs short collections into one string: listpacks (since 7.0), ziplists and zipmaps (before), and whole numbers in order.
 * Each is a row of texts here; a listpack is also written, because entries of streams have no other form.
 */

import { detached } from "../store/flat-string.ts";
import type { DumpBudget } from "./dump-budget.ts";
import { bytesOfNumber, integerOf, wholeOf } from "./little-endian.ts";
import { DamagedDump, type RdbReader } from "./rdb-reader.ts";

const LISTPACK_HEADER_BYTES = 6;
const ZIPLIST_HEADER_BYTES = 10;
const INTEGERS_HEADER_BYTES = 8;
const LONG_STRING_HEADER_BYTES = 5;
/** Both lists end with it. */
const END = 0xff;
/** Listpacks and ziplists with more members than 16 bits can say do not count them. */
const UNCOUNTED = 0xffff;

/** Where a text of a list lies, and where the next one begins. */
interface Place {
  readonly text: string;
  readonly end: number;
}

export function listpackTexts(list: string, { budget, dialect }: RdbReader): string[] {
  return textsOf(list, budget, LISTPACK_HEADER_BYTES, wholeOf(list.slice(4, 6)), (at) => {
    const { text, end } = listpackText(list, at);
    const isShort = dialect !== "redis-7.2" && isAmbiguousLength(end - at) && list.charCodeAt(end) !== 0;
    return { text, end: end + trailerBytes(end - at) - (isShort ? 1 : 0) };
  });
}

export function ziplistTexts(list: string, budget: DumpBudget): string[] {
  return textsOf(list, budget, ZIPLIST_HEADER_BYTES, wholeOf(list.slice(8, 10)), (at) => {
    // In front of each text stands how long the one before is.
    return ziplistText(list, at + (list.charCodeAt(at) === 0xfe ? 5 : 1));
  });
}

/** After an unreliable count, fields and values alternate, each behind its length. A value also has a number of unused bytes. */
export function zipmapTexts(map: string, budget: DumpBudget): string[] {
  const texts: string[] = [];
  let at = 1;
  while (at < map.length && map.charCodeAt(at) !== END) {
    budget.addMember();
    const isLong = map.charCodeAt(at) === 0xfe;
    const length = isLong ? Number(wholeOf(map.slice(at + 1, at + 5))) : map.charCodeAt(at);
    at += isLong ? 5 : 1;
    const unusedBytes = texts.length % 2 === 1 ? map.charCodeAt(at++) : 0;
    texts.push(detached(map.slice(at, at + length)));
    at += length + unusedBytes;
  }
  if (at !== map.length - 1) throw new DamagedDump("invalid zipmap");
  return texts;
}

/** Numbers of equal width, behind that width and how many there are. */
export function integerTexts(list: string, budget: DumpBudget): string[] {
  const width = Number(wholeOf(list.slice(0, 4)));
  const count = Number(wholeOf(list.slice(4, INTEGERS_HEADER_BYTES)));
  if (![2, 4, 8].includes(width) || list.length !== INTEGERS_HEADER_BYTES + width * count)
    throw new DamagedDump("invalid set of integers");
  const texts: string[] = [];
  for (let at = INTEGERS_HEADER_BYTES; at < list.length; at += width) {
    budget.addMember();
    texts.push(String(integerOf(list.slice(at, at + width))));
  }
  return texts;
}

function textsOf(
  list: string,
  budget: DumpBudget,
  start: number,
  count: number | bigint,
  read: (at: number) => Place,
): string[] {
  const last = list.length - 1;
  const isWhole = last >= start && wholeOf(list.slice(0, 4)) === list.length && list.charCodeAt(last) === END;
  const texts: string[] = [];
  let at = start;
  while (isWhole && at < last) {
    budget.addMember();
    const { text, end } = read(at);
    texts.push(text);
    at = end;
  }
  if (!isWhole || at !== last || (count !== UNCOUNTED && count !== texts.length))
    throw new DamagedDump("invalid packed list");
  return texts;
}

function listpackText(list: string, at: number): Place {
  const first = list.charCodeAt(at);
  if (first < 0x80) return { text: String(first), end: at + 1 };
  if (first < 0xc0) return stringAt(list, at + 1, first & 63);
  if (first < 0xe0) {
    const value = (first & 31) * 256 + list.charCodeAt(at + 1);
    return { text: String(value >= 2 ** 12 ? value - 2 ** 13 : value), end: at + 2 };
  }
  if (first < 0xf0) return stringAt(list, at + 2, (first & 15) * 256 + list.charCodeAt(at + 1));
  if (first === 0xf0) return stringAt(list, at + 5, Number(wholeOf(list.slice(at + 1, at + 5))));
  const width = { 241: 2, 242: 3, 243: 4, 244: 8 }[first];
  if (width === undefined) throw new DamagedDump("invalid member of a packed list");
  return numberAt(list, at + 1, width);
}

function ziplistText(list: string, at: number): Place {
  const first = list.charCodeAt(at);
  if (first < 0x40) return stringAt(list, at + 1, first);
  if (first < 0x80) return stringAt(list, at + 2, (first & 63) * 256 + list.charCodeAt(at + 1));
  if (first === 0x80) {
    let length = 0;
    for (let byte = at + 1; byte < at + 5; byte++) length = length * 256 + list.charCodeAt(byte);
    return stringAt(list, at + 5, length);
  }
  if (first > 0xf0 && first < 0xfe) return { text: String((first & 15) - 1), end: at + 1 };
  const width = { 192: 2, 208: 4, 224: 8, 240: 3, 254: 1 }[first];
  if (width === undefined) throw new DamagedDump("invalid member of a packed list");
  return numberAt(list, at + 1, width);
}

/** Who reaches beyond the end is found out by where it ends. */
function stringAt(list: string, from: number, length: number): Place {
  return { text: detached(list.slice(from, from + length)), end: from + length };
}

function numberAt(list: string, from: number, width: number): Place {
  return { text: String(integerOf(list.slice(from, from + width))), end: from + width };
}

/** Behind each member stands how long it is, in 7 bits of each byte, so that a list can be read from its end. */
function trailerBytes(length: number): number {
  let bytes = 1;
  // The last number of each width is written in one byte more.
  for (let most = 128; length >= most - (bytes > 1 ? 1 : 0); most *= 128) bytes++;
  return bytes;
}

/** Redis 7 writes these lengths with a leading zero byte, Redis 8.8 and Valkey 9.1 without. Each reads only its own form. */
function isAmbiguousLength(length: number): boolean {
  return length === 2 ** 14 - 1 || length === 2 ** 21 - 1;
}

/** Whether releases of Redis disagree on how a listpack holds `text`. */
export function isAmbiguousInListpack(text: string): boolean {
  return isAmbiguousLength(text.length + LONG_STRING_HEADER_BYTES);
}

function trailerOf(length: number): string {
  const bytes = trailerBytes(length);
  let trailer = "";
  for (let byte = bytes - 1; byte >= 0; byte--)
    trailer += String.fromCharCode((Math.floor(length / 128 ** byte) & 127) | (byte === bytes - 1 ? 0 : 128));
  return trailer;
}

/** Numbers and texts as one listpack. */
export function listpackOf(members: readonly (number | bigint | string)[]): string {
  const parts: string[] = [];
  let bytes = LISTPACK_HEADER_BYTES + 1;
  for (const member of members) {
    const text = typeof member === "string" ? listpackString(member) : listpackNumber(member);
    const trailer = trailerOf(text.length);
    parts.push(text, trailer);
    bytes += text.length + trailer.length;
  }
  const count = Math.min(members.length, UNCOUNTED);
  return `${bytesOfNumber(bytes, 4)}${bytesOfNumber(count, 2)}${parts.join("")}\xff`;
}

function listpackString(text: string): string {
  const { length } = text;
  if (length < 64) return String.fromCharCode(0x80 | length) + text;
  if (length < 4_096) return String.fromCharCode(0xe0 | (length >>> 8), length & 0xff) + text;
  return `\xf0${bytesOfNumber(length, 4)}${text}`;
}

function listpackNumber(value: number | bigint): string {
  if (value >= 0 && value < 128) return String.fromCharCode(Number(value));
  if (value >= -(2 ** 31) && value < 2 ** 31) return `\xf3${bytesOfNumber(value, 4)}`;
  return `\xf4${bytesOfNumber(value, 8)}`;
}
