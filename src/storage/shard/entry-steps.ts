/**
 * Tracks which command of a log entry is running, so that a failure can be attributed to it and an operator can skip it.
 * A step is one command of the entry, or one earlier command that waited for a transaction and runs when that command releases its keys.
 */
// @public
import { refusal } from "./reply.ts";

/** The step outside any command: decoding, or the work after its last command. Skipping it skips the whole entry. */
export const WHOLE_ENTRY = -1;
/** A step is `position * STEPS_PER_COMMAND`, plus 1, 2, 3, ... for the waiting commands that run after that command. */
export const STEPS_PER_COMMAND = 2 ** 20;

/** The stored reply of a skipped command: a retry gets it and does not run the command. */
export const SKIPPED = refusal("ERR the command could not be applied and was skipped by an operator");

export class EntrySteps {
  /** The step that began last. */
  current = WHOLE_ENTRY;
  /** The shard's revision when the current step began. */
  revision = 0;
  /** Called before each step; returning false skips it. null on the normal path. */
  guard: ((step: number) => boolean) | null = null;

  /** Begins the command at `position` of the entry. Returns whether it is to run. */
  command(position: number, revision: number): boolean {
    return this.#begin(position * STEPS_PER_COMMAND, revision);
  }

  /** Begins a command that waited for a transaction. Returns whether it is to run. */
  waiter(revision: number): boolean {
    return this.#begin(this.current + 1, revision);
  }

  /** Records that all commands of the entry are done. */
  end(revision: number): void {
    this.#begin(WHOLE_ENTRY, revision);
  }

  #begin(step: number, revision: number): boolean {
    this.current = step;
    this.revision = revision;
    return this.guard === null || this.guard(step);
  }
}
