/** A cache of compiled scripts that evicts the oldest first. An evicted script is compiled again, which costs only time. */
import { NODE_BYTES } from "../lua/runtime/prices.ts";

/** The bytes counted per character of source, which constants and error messages keep alive. */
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

  /** Adds a script under `key`, which must be new. The newest entry stays even if it exceeds the budget alone. */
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
