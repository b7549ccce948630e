/** The hashes of one keyspace that have fields with an expiry, by the earliest one. It is derived from the values, so snapshots do not contain it. */
import { isExpiringHash } from "./collections/hash.ts";
import { SortedSet } from "./collections/sorted-set.ts";
import type { StoredValue } from "./value-table.ts";

/** The index as the users of a keyspace see it. */
export type FieldExpiries = Readonly<Pick<FieldExpiryIndex, "nextMs" | "size" | "countDue" | "dueKeys">>;

export class FieldExpiryIndex {
  /** The machine time at which the first field of any hash expires; infinite if none does. */
  nextMs = Number.POSITIVE_INFINITY;
  readonly #keys: SortedSet;
  readonly #changing = new WeakSet<object>();

  /** `seed` may differ between replicas. */
  constructor(seed: number) {
    this.#keys = new SortedSet(seed);
  }

  get size(): number {
    return this.#keys.size;
  }

  get heapBytes(): number {
    return this.#keys.size === 0 ? 0 : this.#keys.bytes - this.#keys.sealedBytes;
  }

  /** Indexes a new key if its value has expiring fields. */
  added(key: string, value: StoredValue): void {
    if (isExpiringHash(value)) this.#set(key, value.nextExpiryMs);
  }

  /** Notes that `value` is about to be changed in place. */
  willChange(value: StoredValue): void {
    if (isExpiringHash(value)) this.#changing.add(value);
  }

  /** Updates the index after a change in place. A collection that has never had expiries costs no look-up. */
  changed(key: string, value: StoredValue): void {
    if (isExpiringHash(value) || (this.#keys.size !== 0 && this.#changing.delete(value as object)))
      this.update(key, value);
  }

  /** Updates the index after the value of `key` was replaced. */
  update(key: string, value: StoredValue): void {
    if (isExpiringHash(value)) this.#set(key, value.nextExpiryMs);
    else this.remove(key);
  }

  /** Records that the first field of `key` expires at `firstMs`, which may be infinite. */
  #set(key: string, firstMs: number): void {
    if (this.#keys.get(key) === firstMs) return;
    this.#keys.set(key, firstMs);
    this.#findNext();
  }

  remove(key: string): void {
    if (this.#keys.size !== 0 && this.#keys.delete(key)) this.#findNext();
  }

  /** Returns how many hashes have a field that expires at or before `nowMs`. */
  countDue(nowMs: number): number {
    return this.nextMs > nowMs ? 0 : this.#keys.countBelow(nowMs, true);
  }

  /** Returns up to `max` keys of hashes with a field that expires at or before `nowMs`. */
  dueKeys(nowMs: number, max: number): string[] {
    const keys: string[] = [];
    const count = Math.min(max, this.countDue(nowMs));
    if (count > 0) this.#keys.visit(0, count, (key) => void keys.push(key));
    return keys;
  }

  #findNext(): void {
    this.nextMs = Number.POSITIVE_INFINITY;
    this.#keys.visit(0, Math.min(1, this.size), (_, firstMs) => {
      this.nextMs = firstMs;
    });
  }
}
