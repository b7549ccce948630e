/** The charges of one Redis command on collections. */
import { COMMAND_STEPS_MAX } from "../../../foundation/base/limits.ts";
import type { ErrorReply } from "../reply.ts";
import { type EntryMeter, TOO_MUCH_MEMORY, TOO_MUCH_WORK } from "./entry-meter.ts";
import { FREE_STEPS_PER_ARGUMENT } from "./prices.ts";

/** Accounts for a command's work before the work is done. */
export interface Charges {
  /** `bytes`: memory that the command keeps until it ends. Returns why the command has to stop; null if it may continue. */
  spend(steps: number, bytes: number): ErrorReply | null;
}

/** Charges the meter of the shard. */
export class MeteredCharges implements Charges {
  readonly #meter: EntryMeter;
  readonly #canPause: boolean;
  #freeSteps: number;
  #bytes = 0;
  /** Steps of a query outside of an entry, which the meter does not add up. */
  #querySteps = 0;

  constructor(meter: EntryMeter, argumentCount: number, canPause: boolean) {
    this.#meter = meter;
    this.#canPause = canPause;
    // A script makes its arguments itself, so the size of the entry does not limit them.
    this.#freeSteps = meter.isInScript ? 0 : argumentCount * FREE_STEPS_PER_ARGUMENT;
  }

  /** Whether {@link spend} would accept `steps` and `bytes`. */
  admits(steps: number, bytes: number): boolean {
    const due = steps - this.#freeSteps;
    if (this.#bytes + bytes > this.#meter.memoryBytesMax) return false;
    return due <= 0 || this.#meter.refusalOfSteps(due, this.#canPause) === null;
  }

  spend(steps: number, bytes: number): ErrorReply | null {
    this.#bytes += bytes;
    if (bytes > 0 && this.#bytes > this.#meter.memoryBytesMax) return TOO_MUCH_MEMORY;
    const due = steps - this.#freeSteps;
    this.#freeSteps = Math.max(0, -due);
    if (this.#meter.entry.isApplying) return this.#meter.charge(due, this.#canPause);
    this.#querySteps += Math.max(0, due);
    return this.#meter.refusalOfSteps(this.#querySteps, this.#canPause);
  }
}

/** Counts work that is done in pieces between entries: a long query, or a command that is computed before its entry is applied. */
export class DeferredCharges implements Charges {
  steps = 0;
  bytes = 0;
  readonly #bytesMax: number;

  constructor(meter: EntryMeter) {
    this.#bytesMax = meter.memoryBytesMax;
  }

  /** Why the work had to stop; null if it did not. */
  get refusal(): ErrorReply | null {
    if (this.bytes > this.#bytesMax) return TOO_MUCH_MEMORY;
    return this.steps > COMMAND_STEPS_MAX ? TOO_MUCH_WORK : null;
  }

  spend(steps: number, bytes: number): ErrorReply | null {
    this.steps += steps;
    this.bytes += bytes;
    return this.refusal;
  }
}
