/**
 * The budget of unmetered Lua code for the work and memory that its steps do not count. Function libraries register in this mode, and
 * scripts in entries of cluster version 2 run in it. Those must have the results of release 0.2.0, so the allowance is large: several
 * seconds, and half of the smallest default heap.
 */

/** Smaller objects do not count, because the limits of 0.2.0 bound their number. */
const OBJECT_BYTES_MIN = 512;

export class UnmeteredAllowance {
  #steps = 400_000_000;
  #bytes = 1024 * 1024 * 1024;

  /** Returns false if the allowance is exceeded. */
  takeSteps(steps: number): boolean {
    this.#steps -= steps;
    return !(this.#steps < 0);
  }

  /** Returns false if the allowance is exceeded. */
  takeBytes(bytes: number): boolean {
    if (bytes >= OBJECT_BYTES_MIN) this.#bytes -= bytes;
    return this.#bytes >= 0;
  }
}
