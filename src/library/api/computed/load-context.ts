/**
 * The arguments of loaders. A loader may destructure or spread its context, so every member is an own property. All contexts share their
 * getters: an object literal would create new ones for each load, and V8 would then give each context a slow layout.
 */
import { nameOrNull } from "../../../foundation/base/arguments.ts";
import type { Abandonment } from "./abandonment.ts";
import { checkTags, type LoadContext, type LoadManyContext } from "./computed-options.ts";
import { checkChosenTtl } from "./load-wait.ts";

/** The state of one key while its loader runs. */
export interface KeyState {
  /** Decodes the value that the load refreshes, or returns undefined. */
  readonly stale: () => unknown;
  ttlMs: number | undefined;
  readonly tags: string[];
}

/** The context of a loader of `getOrSetMany`. */
export class BatchContext implements LoadManyContext {
  static readonly #SIGNAL: PropertyDescriptor = {
    enumerable: true,
    get(this: BatchContext): AbortSignal {
      return this.#abandonment.signal;
    },
  };

  declare readonly signal: AbortSignal;
  readonly #keys: ReadonlyMap<string | null, KeyState>;
  readonly #abandonment: Abandonment;

  constructor(keys: ReadonlyMap<string, KeyState>, abandonment: Abandonment) {
    this.#keys = keys;
    this.#abandonment = abandonment;
    Object.defineProperty(this, "signal", BatchContext.#SIGNAL);
  }

  readonly staleOf = (name: unknown): unknown => this.#keys.get(nameOrNull(name))?.stale();

  readonly setTtl = (name: unknown, ttlMs: number): void => {
    checkChosenTtl(ttlMs);
    this.#stateOf(name).ttlMs = ttlMs;
  };

  readonly addTags = (name: unknown, tags: readonly string[]): void => {
    checkTags(tags);
    for (const tag of tags) this.#stateOf(name).tags.push(tag);
  };

  #stateOf(name: unknown): KeyState {
    const state = this.#keys.get(nameOrNull(name));
    if (state === undefined) throw new RangeError(`'${name}' is not among the keys of this load`);
    return state;
  }
}

/** The context of a loader of `getOrSet`, which is a batch of one key. */
export class KeyContext implements LoadContext {
  static readonly #SIGNAL: PropertyDescriptor = {
    enumerable: true,
    get(this: KeyContext): AbortSignal {
      return this.#batch.signal;
    },
  };

  /** The value is decoded on demand, so one in an old format can still be refreshed. */
  static readonly #STALE: PropertyDescriptor = {
    enumerable: true,
    get(this: KeyContext): unknown {
      return this.#batch.staleOf(this.#name);
    },
  };

  declare readonly signal: AbortSignal;
  declare readonly stale: unknown;
  readonly #batch: LoadManyContext;
  readonly #name: string;

  constructor(batch: LoadManyContext, name: string) {
    this.#batch = batch;
    this.#name = name;
    Object.defineProperty(this, "signal", KeyContext.#SIGNAL);
    Object.defineProperty(this, "stale", KeyContext.#STALE);
  }

  readonly setTtl = (ttlMs: number): void => this.#batch.setTtl(this.#name, ttlMs);

  readonly addTags = (tags: readonly string[]): void => this.#batch.addTags(this.#name, tags);
}
