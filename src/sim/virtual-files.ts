/** The `Files` port on a simulated disk, which outlives the processes that use it. */
import { CremaError } from "../foundation/base/errors.ts";
import type { Random } from "../foundation/base/random.ts";
import { type Clock, sleep } from "../foundation/ports/clock.ts";
import type { Files } from "../library/read-replica/files.ts";

const DELAY_MS_MAX = 40;

export class VirtualFiles {
  /** While set, an append writes only a part and fails. */
  isFull = false;
  readonly #files = new Map<string, Uint8Array[]>();
  readonly #random: Random;

  constructor(random: Random) {
    this.#random = random;
  }

  /** The files as the process of `clock` sees them. If it is killed during an append, the file keeps a part of it. */
  of(clock: Clock): Files {
    const files = this.#files;
    const delay = (): Promise<void> => sleep(clock, this.#random.nextBelow(DELAY_MS_MAX));
    return {
      path: "virtual",
      list: () => delay().then(() => [...files.keys()]),
      async *read(name) {
        await delay();
        yield* files.get(name) ?? [];
      },
      append: async (name, bytes) => {
        await delay();
        const pieces = files.get(name) ?? [];
        const cut = this.#random.nextBelow(bytes.length + 1);
        files.set(name, pieces);
        pieces.push(bytes.subarray(0, cut));
        await delay();
        if (this.isFull) throw new CremaError("CREMA_DISK_FULL", "the disk is full");
        pieces.push(bytes.subarray(cut));
      },
      async rename(name, newName) {
        await delay();
        files.set(newName, files.get(name) ?? []);
        files.delete(name);
      },
      remove: (name) => delay().then(() => void files.delete(name)),
    };
  }
}
