/**
 * Whom a leader asks to take over when its node should not lead. Each voter that answers is asked once, the one with the longest log first.
 * When all of them have declined, they may be in the same state for long: then the leader keeps the group, and asks again now and then.
 */
import type { NodeId } from "../../foundation/base/ids.ts";

/** Between two rounds. Commands wait while somebody is asked, so this is not done often. */
const ROUND_PAUSE_MS = 30_000;

export class Succession {
  #asked = 0;
  #quietUntilMs = Number.NEGATIVE_INFINITY;
  /** Everybody was asked, and nobody leads. */
  isVain = false;

  /** The next of `able` to ask; null: none, or not yet. Call when the one before has not taken over. `urgent`: without a pause. */
  next(able: readonly NodeId[], nowMs: number, urgent: boolean): NodeId | null {
    if (this.#asked >= able.length) {
      this.isVain = true;
      this.#asked = 0;
      this.#quietUntilMs = urgent ? nowMs : nowMs + ROUND_PAUSE_MS;
    }
    if (nowMs < this.#quietUntilMs) return null;
    return able[this.#asked++] ?? null;
  }
}
