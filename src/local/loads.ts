/** The running loads of `getOrSet` in one store object, at most one per key. */
import type { Key } from "./engine/key.ts";
import type { StoreValue } from "./store-types.ts";

export class Loads {
  readonly #running = new Map<string, Promise<StoreValue>>();

  /** Returns the running load of `key`, or starts one. `store` gets its result, unless the load was abandoned. */
  join(
    key: Key,
    load: () => StoreValue | PromiseLike<StoreValue>,
    store: (value: StoreValue) => void,
  ): Promise<StoreValue> {
    const name = nameOf(key);
    const known = this.#running.get(name);
    if (known !== undefined) return known;
    const end = (): boolean => this.#running.get(name) === running && this.#running.delete(name);
    const running: Promise<StoreValue> = Promise.resolve()
      .then(() => load())
      .then(
        (value) => {
          if (end()) store(value);
          return value;
        },
        (error: unknown) => {
          end();
          throw error;
        },
      );
    this.#running.set(name, running);
    return running;
  }

  /** The load of `key` may have read outdated data: its result is not stored, and later calls start another. */
  abandon(key: Key): void {
    if (this.#running.size > 0) this.#running.delete(nameOf(key));
  }

  abandonAll(): void {
    this.#running.clear();
  }
}

function nameOf(key: Key): string {
  return key.bytes().toString("latin1");
}
