/**
 * The scripts that a shard knows by their names, equally on all replicas. So an entry in the log names a script
 * instead of telling it again. The scripts of `SCRIPT LOAD` are pinned until a flush; the others are evicted.
 */
import {
  SCRIPT_BYTES_MAX,
  SCRIPTS_KEPT_BYTES_MAX,
  SCRIPTS_KEPT_MAX,
} from "../../../foundation/base/limits.ts";
import { LIMIT_SCALE_MAX } from "../limit-scale.ts";

/** The memory of a pinned script besides its source. */
const PINNED_BYTES = 128;

/** A script that the shard knows, as snapshots, splits and merges carry it. */
export interface StoredScript {
  readonly type: "script";
  readonly name: string;
  readonly source: string;
  readonly isPinned?: true;
}

export class ScriptStore {
  readonly #pinned = new Map<string, string>();
  #pinnedBytes = 0;
  /** By SHA-1 in lower case; the one that was used last stands last. */
  readonly #sources = new Map<string, string>();
  #bytes = 0;
  /** The name that stands last. */
  #latest = "";

  /** The text of a script, which counts as used now; undefined when it is not known, or not any more. */
  use(name: string): string | undefined {
    const source = this.#sources.get(name);
    if (source === undefined) return this.#pinned.get(name);
    if (name === this.#latest) return source;
    this.#sources.delete(name);
    this.#sources.set(name, source);
    this.#latest = name;
    return source;
  }

  /** As {@link use}, without changing the order of use. */
  peek(name: string): string | undefined {
    return this.#sources.get(name) ?? this.#pinned.get(name);
  }

  has(name: string): boolean {
    return this.#sources.has(name) || this.#pinned.has(name);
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

  /** Keeps a script until {@link clear}. Returns false, with no effect, if the pinned ones would exceed their limit times `limitScale`. */
  pin(name: string, source: string, limitScale: number): boolean {
    if (this.#pinned.has(name)) return true;
    const pinnedBytes = this.#pinnedBytes + source.length + PINNED_BYTES;
    if (pinnedBytes > SCRIPTS_KEPT_BYTES_MAX * limitScale) return false;
    if (this.#sources.delete(name)) this.#bytes -= source.length;
    this.#pinned.set(name, source);
    this.#pinnedBytes = pinnedBytes;
    return true;
  }

  /** Adds one of the {@link records} of another store. */
  restore({ name, source, isPinned }: StoredScript): void {
    if (isPinned) this.pin(name, source, Number.POSITIVE_INFINITY);
    else this.add(name, source, LIMIT_SCALE_MAX);
  }

  copy(): ScriptStore {
    const copy = new ScriptStore();
    for (const record of this.records()) copy.restore(record);
    return copy;
  }

  clear(): void {
    this.#sources.clear();
    this.#pinned.clear();
    this.#bytes = 0;
    this.#pinnedBytes = 0;
  }

  /** The pinned scripts, and then the others in the order of their last use. */
  records(): readonly StoredScript[] {
    return [
      ...[...this.#pinned].map(
        ([name, source]) => ({ type: "script", name, source, isPinned: true }) as const,
      ),
      ...[...this.#sources].map(([name, source]) => ({ type: "script", name, source }) as const),
    ];
  }
}
