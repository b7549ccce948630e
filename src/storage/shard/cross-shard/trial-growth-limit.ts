/**
 * Applies the rule for full nodes to cross-shard execution: a job that removes or moves data may afterwards add some, within the reserve. The
 * copies of a trial say nothing about the size of the shards, so this class only decides whether the writes are entitled to the reserve. The leader
 * of each shard checks that its part fits.
 * @see ../metering/reserve.ts
 */
import { logOpSpec } from "../log-op-table.ts";
import type { ShardState } from "../shard-state.ts";
import { mayStepGrow, type Step } from "../transactions/step.ts";

type Write = NonNullable<Step["command"]>;

export class TrialGrowthLimit {
  /** Whether the running script began on a full node. */
  isShortOfMemory = false;
  readonly #copies: ShardState;
  /** Whether the current job has removed or moved data. */
  #hasRemoved = false;
  /**
   * Whether some job of the trial may have added data before its first removal. The next field says the same for additions after
   * it.
   */
  #addsBeforeRemoval = false;
  #addsAfterRemoval = false;

  constructor(copies: ShardState) {
    this.#copies = copies;
  }

  /**
   * Whether the commit may use the memory reserve. A batch in which only some jobs are entitled does not use the reserve. If it
   * is refused, its jobs are tried singly.
   */
  get usesReserve(): boolean {
    return this.#addsAfterRemoval && !this.#addsBeforeRemoval;
  }

  beginJob(): void {
    this.#hasRemoved = false;
  }

  /** Whether the job may run `command`. While {@link isShortOfMemory} is set, its keys must have been copied. */
  admits(command: Write): boolean {
    const copies = this.#copies;
    this.#hasRemoved ||=
      command.type === "call" && copies.commands.find(command.args[0] ?? "")?.moves === true;
    if (!this.isShortOfMemory || this.#hasRemoved) return true;
    const { bytes, entries } = logOpSpec(command).growth(copies, command);
    return bytes <= 0 && entries <= 0;
  }

  /** Notes that `command` becomes a step of the commit. `changesValue` is false if it only sets an expiry, or deletes a key that is absent. */
  planned(command: Write, changesValue: boolean): void {
    if (!mayStepGrow({ command, query: null }, this.#copies.commands)) this.#hasRemoved ||= changesValue;
    else if (this.#hasRemoved) this.#addsAfterRemoval = true;
    // While memory is short, `admits` has already found that the command adds nothing.
    else if (!this.isShortOfMemory) this.#addsBeforeRemoval = true;
  }
}
