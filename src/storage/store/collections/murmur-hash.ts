/** MurmurHash64A with the seed that Redis gives its HyperLogLogs. The 64 bits are two words, because BigInt is twenty times slower. */
const FACTOR_HIGH = 0xc6a4a793;
const FACTOR_LOW = 0x5bd1e995;
const SEED = 0xadc83b19;
const WORD_BYTES = 8;
/** Shifting 64 bits right by 47 leaves the high word shifted by this. */
const SHIFT = 47 - 32;

/** Two unsigned words of 32 bits. */
export interface Hash64 {
  readonly high: number;
  readonly low: number;
}

export function murmur64(text: string): Hash64 {
  let high = productHigh(0, text.length);
  let low = Math.imul(text.length, FACTOR_LOW) ^ SEED;
  for (let at = 0; at < text.length; at += WORD_BYTES) {
    let wordHigh = wordAt(text, at + 4);
    let wordLow = wordAt(text, at);
    // The last bytes are added as they are, unless they fill a word.
    if (at + WORD_BYTES <= text.length) {
      const mixedHigh = productHigh(wordHigh, wordLow);
      const mixedLow = Math.imul(wordLow, FACTOR_LOW) ^ (mixedHigh >>> SHIFT);
      wordHigh = productHigh(mixedHigh, mixedLow);
      wordLow = Math.imul(mixedLow, FACTOR_LOW);
    }
    high = productHigh(high ^ wordHigh, low ^ wordLow);
    low = Math.imul(low ^ wordLow, FACTOR_LOW);
  }
  low ^= high >>> SHIFT;
  high = productHigh(high, low);
  return { high: high >>> 0, low: (Math.imul(low, FACTOR_LOW) ^ (high >>> SHIFT)) >>> 0 };
}

/** The high word of the 64-bit product with the factor. */
function productHigh(high: number, low: number): number {
  const lower = low & 0xffff;
  const upper = low >>> 16;
  const middle = upper * (FACTOR_LOW & 0xffff) + ((lower * (FACTOR_LOW & 0xffff)) >>> 16);
  const crossed = lower * (FACTOR_LOW >>> 16) + (middle & 0xffff);
  const carry = upper * (FACTOR_LOW >>> 16) + (middle >>> 16) + (crossed >>> 16);
  return (carry + Math.imul(high, FACTOR_LOW) + Math.imul(low, FACTOR_HIGH)) | 0;
}

/** Four bytes from `at`, the lowest first; zeros behind the end. */
function wordAt(text: string, at: number): number {
  let word = 0;
  for (let byte = Math.min(at + 4, text.length) - 1; byte >= at; byte--)
    word = (word << 8) | text.charCodeAt(byte);
  return word;
}
