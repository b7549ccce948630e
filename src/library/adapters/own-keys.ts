/**
 * Keeps an adapter from replacing or deleting an application's key that lies under its prefix. The adapter recognizes its own keys by the form
 * of their values, and any other is an error that names the key.
 */
import type { CremaCache } from "../api/crema-cache.ts";
import { foreignKeyError, namingCollision } from "../api/foreign-keys.ts";
import { readMany } from "./read-many.ts";

export class OwnKeys {
  readonly #cache: CremaCache;
  readonly #purpose: string;
  readonly #form: RegExp;

  /** `form` matches the adapter's values, and `purpose` names one, such as "a session". */
  constructor(cache: CremaCache, purpose: string, form: RegExp) {
    this.#cache = cache;
    this.#purpose = purpose;
    this.#form = form;
  }

  /** Rejects with CREMA_WRONG_TYPE if `key` holds other data. */
  async check(key: string): Promise<void> {
    const value = await namingCollision(this.#cache.consistentGet(key), key, this.#purpose);
    if (value !== null && !this.#form.test(value)) throw foreignKeyError(key, this.#purpose);
  }

  /** Deletes a key. Returns whether it existed. */
  async delete(key: string): Promise<boolean> {
    await this.check(key);
    return await this.#cache.delete(key);
  }

  /** Deletes the keys of the namespace `name`, or none if one of them holds other data. */
  async clear(name: string): Promise<void> {
    const namespace = this.#cache.namespace(name);
    const keys: string[] = [];
    for await (const key of namespace.keys()) keys.push(namespace.keyOf(key));
    await readMany(keys, (key) => this.check(key));
    await readMany(keys, (key) => this.#cache.delete(key));
  }
}
