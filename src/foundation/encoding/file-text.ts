/** The text of a file that a person has saved: UTF-8, unless a byte order mark names UTF-16, as Windows editors and PowerShell write it. */
import { getBOMEncoding } from "@exodus/bytes/encoding-lite.js";

export function encodingOf(bytes: Uint8Array): string {
  return getBOMEncoding(bytes) ?? "utf-8";
}

/** Returns the text without its mark. Invalid bytes become U+FFFD. Throws `TypeError` for UTF-32, or UTF-16 without a mark. */
export function fileText(bytes: Uint8Array): string {
  const text = new TextDecoder(encodingOf(bytes)).decode(bytes);
  // A later zero byte may belong to a binary key in an ACL rule.
  if (text.slice(0, 2).includes("\0")) throw unknownEncoding();
  return text;
}

export function unknownEncoding(): TypeError {
  return new TypeError(
    "the file's encoding is neither UTF-8 nor UTF-16 with a byte order mark: save it as UTF-8",
  );
}
