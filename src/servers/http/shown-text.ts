/** Turns stored bytes, given as binary strings, into text for people. */
import { StringDecoder } from "node:string_decoder";
import { binaryFromText, textFromBinary } from "../../storage/shard-codec/binary-text.ts";
import { packedText } from "./packed-text.ts";

const PACKED_ITEMS_MAX = 100;

/** UTF-8 as text, what programs have packed as they would write it, and anything else with its bytes as `\xff`. */
export function shown(binary: string): string {
  const packed = shownPacked(binary);
  if (packed !== null) return packed;
  const text = textFromBinary(binary);
  if (binaryFromText(text) === binary) return text;
  return binary.replace(/[^ -~]/g, (byte) => `\\x${byte.charCodeAt(0).toString(16).padStart(2, "0")}`);
}

export function shownPacked(binary: string): string | null {
  return packedText(Buffer.from(binary, "latin1"), { depth: 8, maxArrayLength: PACKED_ITEMS_MAX });
}

/** Drops the character that a cut has divided, if `beginning` is otherwise UTF-8. */
export function wholeCharacters(beginning: string): string {
  const whole = binaryFromText(new StringDecoder("utf8").write(Buffer.from(beginning, "latin1")));
  return beginning.startsWith(whole) ? whole : beginning;
}

/** Whether a browser's text field returns these bytes unchanged. It would turn a carriage return into a line feed. */
export function isPlainText(binary: string): boolean {
  const text = shown(binary);
  return binaryFromText(text) === binary && !/[^\P{Cc}\n\t]/u.test(text);
}
