/** Repeats the check of an automatic recovery, one at a time, from its construction until it is closed. */
import { CremaError } from "../../../foundation/base/errors.ts";
import type { Clock, Timer } from "../../../foundation/ports/clock.ts";

interface RecoveryLoopDeps {
  readonly clock: Clock;
  readonly intervalMs: number;
  readonly check: () => Promise<void>;
  /** Called when a recovery is refused, which is expected and is not logged. */
  readonly onRefused?: () => void;
  readonly warn: (text: string) => void;
}

export class RecoveryLoop {
  readonly #deps: RecoveryLoopDeps;
  #timer: Timer | null;

  constructor(deps: RecoveryLoopDeps) {
    this.#deps = deps;
    this.#timer = this.#schedule();
  }

  get isClosed(): boolean {
    return this.#timer === null;
  }

  close(): void {
    this.#timer?.cancel();
    this.#timer = null;
  }

  #schedule(): Timer {
    const { clock, intervalMs, check, onRefused, warn } = this.#deps;
    return clock.setTimer(intervalMs, () => {
      void check()
        .catch((error: unknown) => {
          if (this.isClosed) return;
          if (error instanceof CremaError && error.code === "CREMA_RECOVERY_REFUSED") onRefused?.();
          else warn(`automatic recovery is incomplete and will be retried: ${String(error)}`);
        })
        .finally(() => {
          if (!this.isClosed) this.#timer = this.#schedule();
        });
    });
  }
}
