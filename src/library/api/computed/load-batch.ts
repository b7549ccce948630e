/**
 * Gathers the keys of one call that have to be loaded, and calls the loader once for all of them: as soon as every key is either queued here or
 * known to need no load for now. A key that needs one later, because another program's load failed, goes into a further batch.
 */

import { nameOrNull } from "../../../foundation/base/arguments.ts";
import type { Clock } from "../../../foundation/ports/clock.ts";
import { Abandonment } from "./abandonment.ts";
import type { LoadMany } from "./computed-options.ts";
import { BatchContext, type KeyState } from "./load-context.ts";
import { LoadScope } from "./load-scope.ts";

/** How long a further batch waits for more keys. */
const GATHER_MS = 20;

/** The loader's value for one key, with the TTL and tags that it set. */
export interface Loaded<Value> {
  value: Value;
  ttlMs: number | undefined;
  readonly tags: string[];
  /** When the loader was called, on the monotonic clock. */
  readonly begunMs: number;
}

/** One key to load. */
export interface KeyToLoad {
  /** The key as the loader knows it. */
  readonly name: string;
  /** The key in the cluster. */
  readonly key: string;
  readonly abandonment: Abandonment;
  /** No caller waits for the result. */
  readonly isRefresh: boolean;
  /** Decodes the value that the load refreshes, or returns undefined. */
  readonly stale: () => unknown;
}

interface Queued<Value> extends KeyToLoad {
  readonly resolve: (loaded: Loaded<Value>) => void;
  readonly reject: (error: unknown) => void;
}

export class LoadBatch<Value> {
  readonly #cache: object;
  readonly #clock: Clock;
  readonly #load: LoadMany<Value>;
  readonly #parent: LoadScope | undefined;
  readonly #size: number;
  /** Names that are neither queued nor skipped yet. */
  readonly #undecided: Set<string>;
  #queued: Queued<Value>[] = [];

  constructor(
    cache: object,
    clock: Clock,
    names: Iterable<string>,
    load: LoadMany<Value>,
    parent: LoadScope | undefined,
  ) {
    this.#cache = cache;
    this.#clock = clock;
    this.#load = load;
    this.#parent = parent;
    this.#undecided = new Set(names);
    this.#size = this.#undecided.size;
  }

  /** Stops the batch from waiting for `name`. Idempotent. */
  skip(name: string): void {
    if (this.#undecided.delete(name) && this.#undecided.size === 0) this.#flush();
  }

  /** Queues a key for the loader. Rejects with the loader's error, or with the reason of `order.abandonment`. */
  load(order: KeyToLoad): Promise<Loaded<Value>> {
    return new Promise((resolve, reject) => {
      order.abandonment.throwIfAbandoned();
      order.abandonment.onAbandon(reject);
      this.#queued.push({ ...order, resolve, reject });
      if (this.#undecided.size > 0) this.skip(order.name);
      else if (this.#size === 1) this.#flush();
      else if (this.#queued.length === 1) this.#clock.setTimer(GATHER_MS, () => this.#flush());
    });
  }

  #flush(): void {
    if (this.#queued.length === 0) return;
    const orders = this.#queued.filter(({ abandonment }) => abandonment.ended === null);
    this.#queued = [];
    if (orders.length > 0) void this.#run(orders);
  }

  async #run(orders: readonly Queued<Value>[]): Promise<void> {
    const parent = orders.every(({ isRefresh }) => isRefresh) ? undefined : this.#parent;
    const keys = orders.map(({ key }) => key);
    const scope = new LoadScope(this.#cache, keys, parent);
    const abandonment = Abandonment.ofAll(orders.map((order) => order.abandonment));
    abandonment.onAbandon(() => scope.close());
    const begunMs = this.#clock.nowMs();
    const results = new Map<string, KeyState>();
    for (const { name, stale } of orders) results.set(name, { stale, ttlMs: undefined, tags: [] });
    try {
      const names = [...results.keys()];
      const values = await scope.run(() => this.#load([...names], new BatchContext(results, abandonment)));
      for (const [at, value] of inOrder<Value>(names, values).entries()) {
        const order = orders[at] as Queued<Value>;
        const { ttlMs, tags } = results.get(order.name) as KeyState;
        order.resolve({ value, ttlMs, tags, begunMs });
      }
    } catch (error) {
      for (const { reject } of orders) reject(error);
    } finally {
      scope.close();
    }
  }
}

/** The loader's values in the order of `names`. */
function inOrder<Value>(names: readonly string[], values: unknown): readonly Value[] {
  if (Array.isArray(values) && values.length === names.length) return values;
  if (Object.prototype.toString.call(values) !== "[object Map]")
    throw new TypeError(`the loader must return a Map by key, or an array of ${names.length} values`);
  const given = values as Map<unknown, Value>;
  // The map may be keyed by the ids of rows, such as numbers.
  const converted = new Map<string | null, Value>();
  if (names.some((name) => !given.has(name)))
    for (const [key, value] of given) if (typeof key !== "string") converted.set(nameOrNull(key), value);
  return names.map((name) => given.get(name) ?? converted.get(name) ?? (null as Value));
}
