/** SHA-1, by which Redis names scripts. For names only: it withstands no attack. */
import { Buffer } from "node:buffer";
import { hash } from "node:crypto";

/** Forty hexadecimal digits for a binary string. */
export function sha1(text: string): string {
  return hash("sha1", Buffer.from(text, "latin1"));
}
