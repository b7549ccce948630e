import type { Key } from "./key.ts";
import type { Source } from "./value-bytes.ts";

/** Receives each change of a persistent store in order, including evictions and the removal of expired keys. */
export interface Journal {
  put(key: Key, type: number, value: Source, expiresAtMs: number): void;
  /** Records an append. `from` is the previous length of the value. */
  append(key: Key, from: number, value: Source, expiresAtMs: number): void;
  expire(key: Key, expiresAtMs: number): void;
  remove(key: Key): void;
  /** An exception has interrupted a write, so memory may hold a change that the journal lacks. */
  interrupt(): void;
}
