/**
 * How far the stored copy of a read replica is known to reach, kept as the name of an empty file: `<generation>.<bytes of its log>.end`.
 * The mark follows the files that it describes, so it may be too low and is never too high.
 */
import type { Files } from "../../foundation/ports/files.ts";

const NAME = /^(\d+)\.(\d+)\.end$/;

/** Synced bytes of the log of a generation whose snapshot is complete. */
export interface CopyExtent {
  readonly generation: number;
  readonly logBytes: number;
}

export class StoredEnd {
  readonly #files: Files;
  #name: string | null = null;
  #last: Promise<unknown> = Promise.resolve();

  constructor(files: Files) {
    this.#files = files;
  }

  /** Reads the mark among the file `names`. Describes the loss if the copy that was `found` ends earlier; else null. */
  lossIn(names: readonly string[], found: CopyExtent): string | null {
    this.#name = names.find((name) => NAME.test(name)) ?? null;
    const [generation = 0, logBytes = 0] =
      NAME.exec(this.#name ?? "")
        ?.slice(1)
        .map(Number) ?? [];
    if (found.generation > generation || (found.generation === generation && found.logBytes >= logBytes))
      return null;
    const { path } = this.#files;
    const what =
      found.generation < generation
        ? `${path}/${generation}.snapshot is missing`
        : `${path}/${generation}.log has ${found.logBytes} of the ${logBytes} bytes that were synced`;
    return `${what}, so the replica serves no reads until it has caught up with its source. If that is gone, delete ${path}/${this.#name} to accept the loss`;
  }

  /** Resolves when the mark says `extent`. */
  advance({ generation, logBytes }: CopyExtent): Promise<void> {
    const name = `${generation}.${logBytes}.end`;
    const written = this.#last.then(async () => {
      if (this.#name === null) await this.#files.append(name, new Uint8Array(0));
      else if (this.#name !== name) await this.#files.rename(this.#name, name);
      this.#name = name;
    });
    // The caller gets the failure; later marks need only the order.
    this.#last = written.catch(() => {});
    return written;
  }
}
