/** Reads values of unknown size, as many at a time as their replies allow. A node refuses reads while too many bytes wait for their link. */
import { CremaError } from "../../foundation/base/errors.ts";

const BYTES_AT_ONCE = 8 * 1024 * 1024;
const READS_AT_ONCE_MAX = 200;
/** The factor by which the number of concurrent reads grows while their values are small. */
const GROWTH = 4;

export class SizedReads {
  #width = 2;

  /** Calls `read` for each item. `read` resolves with the bytes that it has received, and may be repeated. */
  async forEach<Item>(items: readonly Item[], read: (item: Item) => Promise<number>): Promise<void> {
    for (let at = 0; at < items.length;) {
      const batch = items.slice(at, at + this.#width);
      at += batch.length;
      const outcomes = await Promise.allSettled(batch.map(read));
      let largest = 1;
      for (const [position, outcome] of outcomes.entries()) {
        if (outcome.status === "rejected" && !(batch.length > 1 && isBusy(outcome.reason)))
          throw outcome.reason;
        const bytes = outcome.status === "fulfilled" ? outcome.value : await read(batch[position] as Item);
        largest = Math.max(largest, bytes);
      }
      this.#width = Math.min(READS_AT_ONCE_MAX, GROWTH * this.#width, Math.ceil(BYTES_AT_ONCE / largest));
    }
  }
}

function isBusy(error: unknown): boolean {
  return error instanceof CremaError && error.code === "CREMA_BUSY";
}
