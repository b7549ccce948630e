/** Bounds the expanded size of a dump. Compressed strings, packed lists and a stream's shared names make a value far larger. */
import { DUMP_EXPANDED_BYTES_MAX } from "../../foundation/base/limits.ts";

/** The bytes that are charged for a member of a packed list, and the steps for reading and storing it. */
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

  /** Charges for `bytes` that are about to be created and that the dump does not contain. */
  expand(bytes: number): void {
    this.#take(bytes, bytes >>> 2);
  }

  /** Charges for a compressed string that is about to be expanded to `bytes`. */
  decompress(bytes: number): void {
    this.#take(bytes, DECOMPRESSION_STEPS + (bytes >>> 2));
  }

  /** Charges for a member that is about to be read from a packed list. */
  addMember(): void {
    this.#take(MEMBER_BYTES, MEMBER_STEPS);
  }

  #take(bytes: number, steps: number): void {
    this.#bytes -= bytes;
    if (this.#bytes < 0) throw new OversizedDump();
    this.#charge?.(steps);
  }
}
