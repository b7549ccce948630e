// @public
import type { Clock } from "../../foundation/ports/clock.ts";

/** The system's clock, with timers that do not keep the process alive. */
export const UNREF_CLOCK: Pick<Clock, "nowMs" | "setTimer"> = {
  nowMs: () => performance.now(),
  setTimer(delayMs, callback) {
    const timer = setTimeout(callback, delayMs).unref();
    return { cancel: () => clearTimeout(timer) };
  },
};
