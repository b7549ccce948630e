/** SHA-1, by which Redis names scripts. For names only: it withstands no attack. */

const BLOCK_BYTES = 64;

/** Forty hexadecimal digits for a binary string. */
export function sha1(text: string): string {
  let [a, b, c, d, e] = [0x67452301, 0xefcdab89, 0x98badcfe, 0x10325476, 0xc3d2e1f0].map(
    (word) => word | 0,
  ) as [number, number, number, number, number];
  const words = new Int32Array(80);
  const blocks = Math.floor((text.length + 8) / BLOCK_BYTES) + 1;
  for (let block = 0; block < blocks; block++) {
    for (let word = 0; word < 16; word++) words[word] = wordAt(text, block * BLOCK_BYTES + word * 4);
    if (block === blocks - 1) {
      words[14] = Math.floor(text.length / 0x2000_0000);
      words[15] = text.length << 3;
    }
    for (let at = 16; at < 80; at++) {
      const mixed = word(words, at - 3) ^ word(words, at - 8) ^ word(words, at - 14) ^ word(words, at - 16);
      words[at] = rotated(mixed, 1);
    }
    let [v, w, x, y, z] = [a, b, c, d, e];
    for (let at = 0; at < 80; at++) {
      const sum = (rotated(v, 5) + chosen(at, w, x, y) + z + word(words, at)) | 0;
      [v, w, x, y, z] = [sum, v, rotated(w, 30), x, y];
    }
    a = (a + v) | 0;
    b = (b + w) | 0;
    c = (c + x) | 0;
    d = (d + y) | 0;
    e = (e + z) | 0;
  }
  return [a, b, c, d, e].map((part) => (part >>> 0).toString(16).padStart(8, "0")).join("");
}

/** Four bytes of the text, behind which a single bit stands, and zeros. */
function wordAt(text: string, at: number): number {
  let value = 0;
  for (let byte = at; byte < at + 4; byte++) {
    value = (value << 8) | (byte < text.length ? text.charCodeAt(byte) : byte === text.length ? 0x80 : 0);
  }
  return value;
}

function chosen(at: number, x: number, y: number, z: number): number {
  if (at < 20) return ((x & y) | (~x & z)) + 0x5a827999;
  if (at < 40) return (x ^ y ^ z) + 0x6ed9eba1;
  if (at < 60) return ((x & y) | (x & z) | (y & z)) + 0x8f1bbcdc;
  return (x ^ y ^ z) + 0xca62c1d6;
}

function word(words: Int32Array, at: number): number {
  return words[at] as number;
}

function rotated(value: number, count: number): number {
  return (value << count) | (value >>> (32 - count));
}
