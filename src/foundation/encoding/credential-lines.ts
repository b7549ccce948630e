/**
 * The one reader of secret, password and ACL files. It accepts what editors and shells write: UTF-8, UTF-16 with a byte
 * order mark, any line ending, comment lines, and white space or invisible characters around a line. Error messages never quote the content.
 */
import { Buffer, isUtf8 } from "node:buffer";
import { encodingOf, fileText, unknownEncoding } from "./file-text.ts";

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
  const binary = singleBytes(Buffer.from(content)).toString("latin1");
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

/** Converts UTF-16 to UTF-8. Other files keep their bytes, because a password or a key need not be text. */
function singleBytes(bytes: Buffer): Buffer {
  const text = fileText(bytes);
  if (!encodingOf(bytes).startsWith("utf-16")) return bytes;
  if (text.includes("\ufffd")) throw unknownEncoding();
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
