/**
 * Keeps a large request from running if its client has left while the request waited in its socket for longer than the request timeout.
 * Such a client has usually sent it again. The old copy would take the time of those that still wait, and could overwrite a newer value.
 * The end of the stream lies behind the request, so it shows only in the poll after the request has been read.
 */
import type { Clock } from "../../../foundation/ports/clock.ts";
import type { Request } from "../request.ts";

export const OVERDUE_REQUEST =
  "TIMEOUT the request waited too long for memory, and the connection was closed meanwhile; this command and all later ones were not run";

export class DepartureCheck {
  /** Whether the request that is being read has waited too long. */
  isDue = false;
  readonly #clock: Pick<Clock, "defer">;
  readonly #onChecked: () => void;
  #request: Request | null = null;
  #isRunning = false;

  /** `onChecked` is called when the connection knows whether its client has left, and the request is no longer held back. */
  constructor(clock: Pick<Clock, "defer">, onChecked: () => void) {
    this.#clock = clock;
    this.#onChecked = onChecked;
  }

  /** Whether the connection must read on, although it may take no further requests. */
  get needsInput(): boolean {
    return this.#isRunning;
  }

  /** Notes that `request` has been read. */
  received(request: Request): void {
    if (this.isDue) this.#request ??= request;
    this.isDue = false;
  }

  holdsBack(request: Request): boolean {
    if (request !== this.#request) return false;
    if (this.#isRunning) return true;
    this.#isRunning = true;
    // The first callback ends this turn, and the second one follows the next poll.
    this.#clock.defer(() =>
      this.#clock.defer(() => {
        this.#request = null;
        this.#isRunning = false;
        this.#onChecked();
      }),
    );
    return true;
  }
}
