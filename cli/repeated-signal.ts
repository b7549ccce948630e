/** A terminal signals the whole process group, and npm forwards the same signal to its child. One Ctrl-C can thus arrive twice. */
const DUPLICATE_MS = 500;

/** Whether a signal that arrives now is a second request. `firstAtMs` is the `performance.now()` of the first. */
export function isSecondRequest(firstAtMs: number): boolean {
  return performance.now() - firstAtMs >= DUPLICATE_MS;
}
