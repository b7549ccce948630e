/** Tracks which keys the running code is loading, so that a loader that asks for its own key fails instead of waiting for itself. */
// @public
import { AsyncLocalStorage } from "node:async_hooks";

const storage = new AsyncLocalStorage<LoadScope>();

/** One call of a loader. */
export class LoadScope {
  readonly #cache: object;
  readonly #parent: LoadScope | undefined;
  #keys: ReadonlySet<string> | null;

  /** `cache` identifies the node, client or embedded store. `parent` is the load that waits for this one. */
  constructor(cache: object, keys: Iterable<string>, parent: LoadScope | undefined) {
    this.#cache = cache;
    this.#keys = new Set(keys);
    this.#parent = parent;
  }

  static get current(): LoadScope | undefined {
    return storage.getStore();
  }

  /** Whether this load, or one that waits for it, is loading `key`. */
  loads(cache: object, key: string): boolean {
    if (this.#keys === null) return false;
    return (this.#cache === cache && this.#keys.has(key)) || this.#parent?.loads(cache, key) === true;
  }

  run<Result>(load: () => Result): Result {
    return storage.run(this, load);
  }

  /** Ends the scope. Idempotent. */
  close(): void {
    this.#keys = null;
  }
}

/** The error for a call inside the loader of its own key. */
export function selfWait(key: string): TypeError {
  return new TypeError(
    `getOrSet of '${key}' was called inside the loader of the same key, and would wait for itself`,
  );
}
