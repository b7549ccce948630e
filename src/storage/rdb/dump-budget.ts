/** Bounds what one dump expands to. Compressed strings, packed lists and the shared names of a stream make a value far larger than its dump. */
import { DUMP_EXPANDED_BYTES_MAX } from "../../foundation/base/limits.ts";

/** What a member of a packed list counts as, and the steps for reading and storing it. */
const MEMBER_BYTES = 16;
const MEMBER_STEPS = 16;

/** The steps for decompressing a string of any length, which allocates a buffer. */
const DECOMPRESSION_STEPS = 128;

/** Thrown when a dump exceeds its budget; caught by the function that reads the dump. */
export class OversizedDump extends Error {}

export class DumpBudget {
  #bytes: number;
  readonly #charge: ((steps: number) => void) | undefined;

  /** `charge` receives the steps of the work before it is done, and may throw. */
  constructor(charge?: (steps: number) => void, bytes = DUMP_EXPANDED_BYTES_MAX) {
    this.#charge = charge;
    this.#bytes = bytes;
  }

  /** `bytes` that the dump does not hold are about to be created. */
  expand(bytes: number): void {
    this.#take(bytes, bytes >>> 2);
  }

  /** A compressed string is about to be expanded to `bytes`. */
  decompress(bytes: number): void {
    this.#take(bytes, DECOMPRESSION_STEPS + (bytes >>> 2));
  }

  /** A member is about to be read from a packed list. */
  addMember(): void {
    this.#take(MEMBER_BYTES, MEMBER_STEPS);
  }

  #take(bytes: number, steps: number): void {
    this.#bytes -= bytes;
    if (this.#bytes < 0) throw new OversizedDump();
    this.#charge?.(steps);
  }
}
