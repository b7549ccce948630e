/** A timeout for a transfer, which may take any time as long as it advances. */
// @public
import type { Clock, Timer } from "../ports/clock.ts";

/** Calls `onStall` after the first period of `periodMs` in which the value of `progress` has not changed. */
export function setStallTimer(
  clock: Pick<Clock, "setTimer">,
  periodMs: number,
  progress: () => number,
  onStall: () => void,
): Timer {
  let timer: Timer;
  const watch = (before: number): void => {
    timer = clock.setTimer(periodMs, () => {
      const after = progress();
      if (after === before) onStall();
      else watch(after);
    });
  };
  watch(progress());
  return { cancel: () => timer.cancel() };
}
