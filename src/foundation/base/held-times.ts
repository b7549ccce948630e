/** The expiry times that `crema import` stores while only its source may expire keys. @see docs/decisions/0058-import.md */

/** The shift of a held expiry time. It is half of the limit for the expiry of a hash field. */
export const SHIFT_MS = 2 ** 45;

/** Shifts an expiry time. Times in the years 3084 to 4199 would look shifted, so they are clamped first. Later ones stay unchanged. */
export function held(atMs: number): number {
  return atMs >= 2 * SHIFT_MS ? atMs : Math.min(Math.max(atMs, 1), SHIFT_MS - 1) + SHIFT_MS;
}

/** Reverses the shift of an expiry time. A time that is not shifted stays unchanged. */
export function released(atMs: number): number {
  return atMs > SHIFT_MS && atMs < 2 * SHIFT_MS ? atMs - SHIFT_MS : atMs;
}
