/**
 * Keeps a large request from running if its client has left while the request waited in its socket for longer than the request timeout.
 * Such a client has usually sent it again. The old copy would take the time of those that still wait, and could overwrite a newer value.
 */
import type { TransitBudget } from "../../../foundation/scheduler/transit-budget.ts";
import type { Request } from "../request.ts";

export const OVERDUE_REQUEST =
  "TIMEOUT the request waited too long for memory, and the connection was closed meanwhile; this command and all later ones were not run";

export class DepartureCheck {
  /** Whether the request that is being read has waited too long. */
  isDue = false;
  /** Whether the check is running. The connection must then read on, although it may take no further requests. */
  needsInput = false;
  readonly #transit: TransitBudget;
  readonly #onChecked: () => void;
  #request: Request | null = null;

  /** `onChecked` is called when the connection knows whether its client has left, and the request is no longer held back. */
  constructor(transit: TransitBudget, onChecked: () => void) {
    this.#transit = transit;
    this.#onChecked = onChecked;
  }

  /** Notes that `request` has been read. */
  received(request: Request): void {
    if (this.isDue) this.#request ??= request;
    this.isDue = false;
  }

  holdsBack(request: Request): boolean {
    if (request !== this.#request) return false;
    if (this.needsInput) return true;
    this.needsInput = true;
    this.#transit.afterNextPoll(() => {
      this.#request = null;
      this.needsInput = false;
      this.#onChecked();
    });
    return true;
  }
}
