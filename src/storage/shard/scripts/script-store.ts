/**
 * The scripts that a shard knows by their names, equally on all replicas. So an entry in the log names a script
 * instead of telling it again.
 */
import {
  SCRIPT_BYTES_MAX,
  SCRIPTS_KEPT_BYTES_MAX,
  SCRIPTS_KEPT_MAX,
} from "../../../foundation/base/limits.ts";

export class ScriptStore {
  /** By SHA-1 in lower case; the one that was used last stands last. */
  readonly #sources = new Map<string, string>();
  #bytes = 0;
  /** The name that stands last. */
  #latest = "";

  /** The text of a script, which counts as used now; undefined when it is not known, or not any more. */
  use(name: string): string | undefined {
    const source = this.#sources.get(name);
    if (source === undefined || name === this.#latest) return source;
    this.#sources.delete(name);
    this.#sources.set(name, source);
    this.#latest = name;
    return source;
  }

  /** As {@link use}, without changing the order of use. */
  peek(name: string): string | undefined {
    return this.#sources.get(name);
  }

  has(name: string): boolean {
    return this.#sources.has(name);
  }

  /** Beyond the limits times `limitScale`, the least recently used scripts are dropped. */
  add(name: string, source: string, limitScale = 1): void {
    if (source.length > SCRIPT_BYTES_MAX || this.use(name) !== undefined) return;
    this.#sources.set(name, source);
    this.#latest = name;
    this.#bytes += source.length;
    for (const [oldest, text] of this.#sources) {
      if (
        this.#sources.size <= SCRIPTS_KEPT_MAX * limitScale &&
        this.#bytes <= SCRIPTS_KEPT_BYTES_MAX * limitScale
      )
        return;
      this.#sources.delete(oldest);
      this.#bytes -= text.length;
    }
  }

  copy(): ScriptStore {
    const copy = new ScriptStore();
    for (const [name, source] of this.#sources) copy.#sources.set(name, source);
    copy.#bytes = this.#bytes;
    return copy;
  }

  clear(): void {
    this.#sources.clear();
    this.#bytes = 0;
  }

  /** In the order of their last use. */
  entries(): readonly (readonly [name: string, source: string])[] {
    return [...this.#sources];
  }
}
