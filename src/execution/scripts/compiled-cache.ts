/** Compiled scripts that are kept, the oldest first. The others are compiled again, which changes nothing but the time it takes. */
import { NODE_BYTES } from "../lua/runtime/prices.ts";

/** Constants and error messages keep the source alive. */
const CHARACTER_BYTES = 2;
const BYTES_MAX = 32 * 1024 * 1024;

export class CompiledCache<Compiled> {
  readonly #countMax: number;
  readonly #entries = new Map<string, { readonly compiled: Compiled; readonly bytes: number }>();
  #bytes = 0;

  constructor(countMax: number) {
    this.#countMax = countMax;
  }

  get(key: string): Compiled | undefined {
    return this.#entries.get(key)?.compiled;
  }

  /** `key` is new. The newest entry stays even if it exceeds the budget alone. */
  add(key: string, compiled: Compiled, source: string, nodes: number): void {
    const bytes = nodes * NODE_BYTES + source.length * CHARACTER_BYTES;
    this.#bytes += bytes;
    for (const [oldest, entry] of this.#entries) {
      if (this.#entries.size < this.#countMax && this.#bytes <= BYTES_MAX) break;
      this.#entries.delete(oldest);
      this.#bytes -= entry.bytes;
    }
    this.#entries.set(key, { compiled, bytes });
  }
}
