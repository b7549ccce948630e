/**
 * An unmetered script's budget for the work and memory that release 0.2.0 did not count. Such a script must have the result that
 * it has in that release, so the allowance is large: several seconds, and half of the smallest default heap.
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
