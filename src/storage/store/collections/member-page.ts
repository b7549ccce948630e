/**
 * Packed texts that are members: each its name alone (width 1), or name and value (width 2). Searched from the start.
 */
import { append, type PackedTexts, splice, TextReader } from "./packed-texts.ts";

/** Texts of a member. */
export type MemberWidth = 1 | 2;

/** What members are like, and how they are packed. */
export interface MemberShape {
  readonly width: MemberWidth;
  /** A longer text lies beside the others, where something else may share it. Left out: as long as possible. */
  readonly packedBytesMax?: number;
}

export type MemberPart = "names" | "values" | "both";

/** The reader behind the name of a member, so before its value; null when there is none. */
export function findMember(page: PackedTexts, name: string, width: MemberWidth): TextReader | null {
  const reader = new TextReader(page);
  if (!reader.seek(name, width)) return null;
  reader.skip();
  return reader;
}

/** `page` with another value for the member that `found` has found. */
export function withValue(page: PackedTexts, found: TextReader, value: string): PackedTexts {
  const { at, apart } = found;
  found.skip();
  return splice(page, { at, apart }, found, [value]);
}

export function withMember(
  page: PackedTexts,
  name: string,
  value: string,
  { width, packedBytesMax }: MemberShape,
): PackedTexts {
  return append(page, width === 1 ? [name] : [name, value], packedBytesMax);
}

/** null when there is no such member. */
export function withoutMember(page: PackedTexts, name: string, width: MemberWidth): PackedTexts | null {
  const reader = new TextReader(page);
  if (!reader.seek(name, width)) return null;
  const { at, apart } = reader;
  skipMember(reader, width);
  return splice(page, { at, apart }, reader, []);
}

/** Appends names, values, or both in turn, to `into`. */
export function collectMembers(
  page: PackedTexts,
  into: string[],
  part: MemberPart,
  width: MemberWidth,
): void {
  const reader = new TextReader(page);
  while (!reader.isAtEnd) {
    if (part === "values") reader.skip();
    else into.push(reader.next());
    if (width === 1) continue;
    if (part === "names") reader.skip();
    else into.push(reader.next());
  }
}

/** The member at `place`, with its value; null when there are fewer. */
export function memberAt(page: PackedTexts, place: number, width: MemberWidth): readonly string[] | null {
  const reader = new TextReader(page);
  for (let left = place; left > 0 && !reader.isAtEnd; left--) skipMember(reader, width);
  if (reader.isAtEnd) return null;
  return width === 1 ? [reader.next()] : [reader.next(), reader.next()];
}

/** Returns the offset behind the member at `at`, in a page without long texts. */
export function endOfMember(page: string, at: number, width: MemberWidth): number {
  const end = at + 1 + page.charCodeAt(at);
  return width === 1 ? end : end + 1 + page.charCodeAt(end);
}

/** Whether the packed texts at two offsets are equal. They are compared from the end, because names often begin alike. */
export function isSameText(page: string, at: number, other: string, otherAt: number): boolean {
  let left = page.charCodeAt(at);
  if (left !== other.charCodeAt(otherAt)) return false;
  while (left > 0 && page.charCodeAt(at + left) === other.charCodeAt(otherAt + left)) left--;
  return left === 0;
}

/** Returns the offset of the member between `from` and `end` whose name is the packed text at `nameAt` of `names`, or `end`. */
export function offsetOfName(
  page: string,
  from: number,
  end: number,
  names: string,
  nameAt: number,
  width: MemberWidth,
): number {
  let at = from;
  while (at < end && !isSameText(page, at, names, nameAt)) at = endOfMember(page, at, width);
  return at;
}

function skipMember(reader: TextReader, width: MemberWidth): void {
  reader.skip();
  if (width === 2) reader.skip();
}
