/**
 * The one reader of secret, password and ACL files. It accepts what editors and shells write: UTF-8 with or without a byte order mark,
 * UTF-16, any line ending, comment lines, and white space or invisible characters around a line. Error messages never quote the content.
 */
import { Buffer, isUtf8 } from "node:buffer";

/** A line that is neither blank nor a comment. */
export interface CredentialLine {
  /** The line number, counted from 1. */
  readonly number: number;
  /** The line as a binary string. Text from a UTF-16 file is in UTF-8, which is what clients send. */
  readonly text: string;
}

/** White space, and characters without a glyph such as the zero-width space and the byte order mark. */
const BLANK = /[\p{White_Space}\p{Default_Ignorable_Code_Point}]/u;
/** Some Windows tools end a text file with Ctrl-Z. */
const END_OF_FILE_MARK = "\x1a";

/** Returns the lines of `content` that are neither blank nor comments. Throws `TypeError` for an encoding that cannot be read. */
export function credentialLines(content: Uint8Array | string): readonly CredentialLine[] {
  const binary = withoutUtf16(Buffer.from(content)).toString("latin1");
  return (binary.endsWith(END_OF_FILE_MARK) ? binary.slice(0, -1) : binary)
    .split(/\r\n?|\n/)
    .map((line, at) => ({ number: at + 1, text: trimmed(line) }))
    .filter(({ text }) => text !== "" && !text.startsWith("#"));
}

/** Returns the passwords of a password file, as binary strings. Throws `TypeError` when there is none, or a line is ambiguous. */
export function passwordsIn(content: Uint8Array): readonly [string, ...string[]] {
  const [first, ...others] = credentialLines(content).map(({ number, text }) => {
    // Cutting the line would shorten a password silently; keeping it would make the comment a part of it.
    if (/[ \t]#/.test(text))
      throw new TypeError(`line ${number} has a # after a space: put a comment on a line of its own`);
    // biome-ignore lint/suspicious/noControlCharactersInRegex: they indicate a binary file or mixed encodings
    if (/[\x00-\x08\x0b-\x1f\x7f]/.test(text))
      throw new TypeError(`line ${number} has a control character: save the file as UTF-8 text`);
    return text;
  });
  if (first === undefined)
    throw new TypeError(
      "the file contains no password (blank lines and lines that begin with # are ignored)",
    );
  return [first, ...others];
}

/** Converts UTF-16 to UTF-8. Without a byte order mark, the zero byte of a first character in ASCII identifies it. */
function withoutUtf16(bytes: Buffer): Buffer {
  const [first, second] = bytes;
  const isBigEndian = first === 0 || (first === 0xfe && second === 0xff);
  if (!isBigEndian && second !== 0 && !(first === 0xff && second === 0xfe)) return bytes;
  const text = bytes.length % 2 === 0 ? (isBigEndian ? bytes.swap16() : bytes).toString("utf16le") : null;
  if (text === null || text.includes("\0") || /\p{Surrogate}/u.test(text))
    throw new TypeError("its encoding is neither UTF-8 nor UTF-16: save the file as UTF-8");
  return Buffer.from(text);
}

/** Trims blank characters from both ends. A line that is not UTF-8 keeps its bytes, because ACL rules may name binary keys. */
function trimmed(line: string): string {
  const bytes = Buffer.from(line, "latin1");
  const encoding = isUtf8(bytes) ? "utf8" : "latin1";
  const characters = [...bytes.toString(encoding)];
  const isVisible = (character: string): boolean => !BLANK.test(character);
  const start = characters.findIndex(isVisible);
  if (start < 0) return "";
  const visible = characters.slice(start, characters.findLastIndex(isVisible) + 1);
  return Buffer.from(visible.join(""), encoding).toString("latin1");
}
