/** How much one call may read of streams: clients read on from the last id, and others want their turn. */
import type { Fields } from "../../../storage/store/collections/ordered-page.ts";

export const ENTRIES_MAX = 10_000;
const BYTES_MAX = 8 * 1024 * 1024;

export class ReadBudget {
  #entries = 0;
  #bytes = 0;

  /** Whether one more entry may be read, which then counts. The first one always may. */
  takes(fields: Fields | undefined): boolean {
    let bytes = 0;
    for (const field of fields ?? []) bytes += field.length;
    const fits = this.#entries < ENTRIES_MAX && this.#bytes + bytes <= BYTES_MAX;
    if (!fits && this.#entries > 0) return false;
    this.#entries++;
    this.#bytes += bytes;
    return true;
  }
}
