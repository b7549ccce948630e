/**
 * Scores as texts whose order is that of the numbers, so that members are found and sorted by comparing bytes alone. A
 * small whole number takes one to three bytes, any other one at most eight.
 */

const view = new DataView(new ArrayBuffer(8));
const SCORE_BYTES_MAX = 8;

/** The text of a score, which must not be NaN. There is one zero: -0 becomes 0. */
export function scoreText(score: number): string {
  view.setFloat64(0, score + 0);
  // The bits of a double are in order but for the sign: above zero its bit must be the higher one, below zero all are reversed.
  if (score < 0) {
    view.setUint32(0, ~view.getUint32(0));
    view.setUint32(4, ~view.getUint32(4));
  } else {
    view.setUint8(0, view.getUint8(0) | 0x80);
  }
  let length = SCORE_BYTES_MAX;
  while (length > 1 && view.getUint8(length - 1) === 0) length--;
  const [high, low] = [view.getUint32(0), view.getUint32(4)];
  const text = String.fromCharCode(
    high >>> 24,
    (high >>> 16) & 0xff,
    (high >>> 8) & 0xff,
    high & 0xff,
    low >>> 24,
    (low >>> 16) & 0xff,
    (low >>> 8) & 0xff,
    low & 0xff,
  );
  return length === SCORE_BYTES_MAX ? text : text.slice(0, length);
}

export function scoreOf(text: string): number {
  for (let at = 0; at < SCORE_BYTES_MAX; at++) view.setUint8(at, at < text.length ? text.charCodeAt(at) : 0);
  if (view.getUint8(0) >= 0x80) {
    view.setUint8(0, view.getUint8(0) & 0x7f);
  } else {
    view.setUint32(0, ~view.getUint32(0));
    view.setUint32(4, ~view.getUint32(4));
  }
  return view.getFloat64(0);
}

const LOWEST = scoreText(Number.NEGATIVE_INFINITY);
const HIGHEST = scoreText(Number.POSITIVE_INFINITY);
/** What -0 would be. */
const NEGATIVE_ZERO = "\x7f\xff\xff\xff\xff\xff\xff\xff";

/** Whether `text` is one that {@link scoreText} makes. Beyond the infinite scores are the numbers that are none. */
export function isScoreText(text: string): boolean {
  const { length } = text;
  if (length === 0 || length > SCORE_BYTES_MAX || (length > 1 && text.charCodeAt(length - 1) === 0))
    return false;
  return text >= LOWEST && text <= HIGHEST && text !== NEGATIVE_ZERO;
}
