/**
 * How full the disk of the data directory is. It is asked without waiting for it: a disk that stalls must hold up nobody.
 */
import { statfs } from "node:fs/promises";

export class DiskUse {
  readonly #folder: () => string | null;
  #share: number | null = null;

  /** `folder` returns null while the node keeps nothing on a disk. */
  constructor(folder: () => string | null = () => null) {
    this.#folder = folder;
    void this.look();
  }

  /** Share that was in use when the disk answered last, 0 .. 1; null: it never has. */
  get share(): number | null {
    return this.#share;
  }

  /** Resolves when the disk has answered, or cannot. */
  async look(): Promise<void> {
    const folder = this.#folder();
    if (folder === null) return;
    try {
      const { bavail, bfree, blocks } = await statfs(folder);
      // As df says it: of what this node may use, which can be less than the disk has.
      const used = blocks - bfree;
      this.#share = used + bavail === 0 ? null : used / (used + bavail);
    } catch {
      this.#share = null;
    }
  }
}
