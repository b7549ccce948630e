/** The apply journal of a virtual disk. A power loss has the worst possible effect: it restores the last mark whose removal was not synced. */
import type { JournalFile } from "../consensus/log-store/log-store.ts";

export class VirtualJournal {
  #content = new Uint8Array(0);
  #afterPowerLoss = this.#content;
  /** Counts the processes that have opened the journal: only the newest can write. */
  #owner = 0;

  open(environment = "simulator"): JournalFile {
    const owner = ++this.#owner;
    return {
      environment,
      read: () => this.#content,
      write: (bytes, offset) => {
        if (owner !== this.#owner) return;
        const content = new Uint8Array(Math.max(this.#content.length, offset + bytes.length));
        content.set(this.#content);
        content.set(bytes, offset);
        this.#content = content;
        if (bytes.some((byte) => byte !== 0)) this.#afterPowerLoss = content;
      },
      sync: () => {
        if (owner === this.#owner) this.#afterPowerLoss = this.#content;
      },
      close: () => {},
    };
  }

  /** Simulates the death of the process: later writes are ignored, even those of the current event. */
  crash(losesPower: boolean): void {
    this.#owner++;
    if (losesPower) this.#content = this.#afterPowerLoss;
  }
}
