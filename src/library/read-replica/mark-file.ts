/**
 * The file in which a read replica marks how far its stored copy is synced. The file is empty, and its name is the mark:
 * `<generation>.<bytes of its log>.end`. @see src/storage/log-files/log-end.ts
 */

import { lostEndMessage, type MarkFile } from "../../storage/log-files/log-end.ts";
import type { Files } from "./files.ts";

const NAME = /^(\d+)\.(\d+)\.end$/;

/** Synced bytes of the log of a generation whose snapshot is complete. */
export interface CopyExtent {
  readonly generation: number;
  readonly logBytes: number;
}

export class CopyMarkFile implements MarkFile<CopyExtent> {
  /** Every change through `Files` is durable, so the mark needs no separate sync. */
  readonly syncEveryMs = null;
  readonly #files: Files;
  #name: string | null = null;

  constructor(files: Files) {
    this.#files = files;
  }

  get path(): string {
    return `${this.#files.path}/${this.#name ?? "*.end"}`;
  }

  /** Finds the mark among the file `names`. Returns a message if the loaded copy ends before the mark, and otherwise null. */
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
    return lostEndMessage(
      `${what}, so the replica serves no reads until it has caught up with its source`,
      "Make the source reachable",
      this.path,
    );
  }

  async write({ generation, logBytes }: CopyExtent): Promise<void> {
    const name = `${generation}.${logBytes}.end`;
    if (this.#name === null) await this.#files.append(name, new Uint8Array(0));
    else if (this.#name !== name) await this.#files.rename(this.#name, name);
    this.#name = name;
  }
}
