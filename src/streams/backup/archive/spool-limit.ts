/** Limits the spool of a full backup, which holds the data and all changes that are made while the data is read. */

const DATA_SHARE = 3;
const BASE_BYTES = 128 * 1024 * 1024;

export class SpoolLimit {
  readonly #measure: () => Promise<number | null>;
  #bytes = 0;
  #bytesMax = BASE_BYTES;

  /** `measure` returns the size of the data, or null if that is unknown. It asks other members, so it is called only at the limit. */
  constructor(measure: () => Promise<number | null>) {
    this.#measure = measure;
  }

  /** Counts spooled bytes. Returns true if {@link isExceeded} must be asked. */
  add(bytes: number): boolean {
    this.#bytes += bytes;
    return this.#bytes > this.#bytesMax;
  }

  /** Measures the data, and returns whether the spool has outgrown it. An unknown size postpones the decision. */
  async isExceeded(): Promise<boolean> {
    const dataBytes = await this.#measure();
    this.#bytesMax = BASE_BYTES + (dataBytes === null ? this.#bytes : DATA_SHARE * dataBytes);
    return this.#bytes > this.#bytesMax;
  }
}
