/** Waiting for what nobody announces. */
import type { Clock } from "../../foundation/ports/clock.ts";

/** How often it is looked at. */
const POLL_MS = 20;

/** Resolves when `condition` holds; false when time ran out. */
export function waitFor(clock: Clock, condition: () => boolean, timeoutMs: number): Promise<boolean> {
  const deadlineMs = clock.nowMs() + timeoutMs;
  return new Promise((resolve) => {
    const check = (): void => {
      if (condition()) resolve(true);
      else if (clock.nowMs() >= deadlineMs) resolve(false);
      else clock.setTimer(POLL_MS, check);
    };
    check();
  });
}
