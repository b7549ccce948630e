/** Binary strings as bytes and back, for what works on single bytes. */

/** Arguments of one call of `fromCharCode`. */
const CODES_AT_ONCE = 4_096;

export function bytesOfText(text: string): Uint8Array {
  const bytes = new Uint8Array(text.length);
  for (let at = 0; at < bytes.length; at++) bytes[at] = text.charCodeAt(at);
  return bytes;
}

/** `bytes` as one flat text. */
export function textOfBytes(bytes: Uint8Array): string {
  // To spread the bytes takes several times as long.
  if (bytes.length <= CODES_AT_ONCE) return Reflect.apply(String.fromCharCode, null, bytes);
  const parts: string[] = [];
  for (let at = 0; at < bytes.length; at += CODES_AT_ONCE)
    parts.push(Reflect.apply(String.fromCharCode, null, bytes.subarray(at, at + CODES_AT_ONCE)));
  return parts.join("");
}
