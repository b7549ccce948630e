/** Like `Uint8Array.from({ length }, byteAt)`, which is much slower. */
export function generatedBytes(length: number, byteAt: (at: number) => number): Uint8Array {
  const bytes = new Uint8Array(length);
  for (let at = 0; at < length; at++) bytes[at] = byteAt(at);
  return bytes;
}
