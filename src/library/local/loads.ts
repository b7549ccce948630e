/**
 * `getOrSet` of one store object: its running loads and remembered misses, by key. The contract is that of the cluster's `getOrSet`.
 * A write of a key invalidates both, so a result that was read before the write is never stored, nor given to a later call.
 */
import { Buffer } from "node:buffer";
import { isOutOfSpace } from "../../foundation/base/errors.ts";
import type { Timer } from "../../foundation/ports/clock.ts";
import { checkOptions, NO_OPTIONS } from "../../requests/contracts/call-options.ts";
import { LoadScope, selfWait } from "../api/computed/load-scope.ts";
import {
  checkChosenTtl,
  gaveUp,
  LOAD_OPTIONS,
  type LoadOptions,
  type LoadTerms,
  LoadWait,
  loadTermsOf,
  loadTimedOut,
} from "../api/computed/load-wait.ts";
import type { Key } from "./engine/key.ts";
import { checkedTtl, type TtlOptions } from "./options.ts";
import type { StoreValue } from "./store-types.ts";
import { sourceOf, textOf } from "./text.ts";

/** The argument of a loader. */
export interface StoreLoadContext {
  /** Aborts after `loadTimeoutMs`, or when no caller is waiting any more. */
  readonly signal: AbortSignal;
  /** Overrides the option `ttlMs` for this value. With 0 the result is returned but not stored. */
  readonly setTtl: (ttlMs: number) => void;
}

/** Computes a value. */
export type StoreLoad<Value> = (context: StoreLoadContext) => Value | PromiseLike<Value>;

/** Options of {@link EmbeddedStore.getOrSet}. Without `loadTimeoutMs`, a loader is never aborted for its duration, but blocks other callers for only 30 seconds. */
export interface StoreLoadOptions extends TtlOptions, LoadOptions {}

/** The options of a call whose loader may report a missing row. */
export interface NullableLoadOptions extends StoreLoadOptions {
  /** How long a null or undefined result of `load` is remembered, in milliseconds, or 0. The call returns null for both. */
  readonly nullTtlMs: number;
}

export type AnyLoad = StoreLoad<StoreValue | null | undefined>;

export interface ResolvedStoreLoadOptions extends LoadTerms {
  readonly ttlMs: number | undefined;
  /** Whether null and undefined stand for a missing row. */
  readonly acceptsMiss: boolean;
  /** Whether the loader is aborted after `loadTimeoutMs`. Otherwise only the call that began it goes on waiting. */
  readonly abortsLoader: boolean;
}

/** One key of the store. */
export interface LoadTarget {
  readonly key: Key;
  read(): Uint8Array | null;
  /** Stores a value unless the key exists. */
  store(value: Uint8Array, ttlMs: number | undefined): void;
}

const OPTIONS = Object.freeze({ ttlMs: true, ...LOAD_OPTIONS });
/** The heap limit for remembered misses. Beyond it, the oldest are evicted. */
const MISS_BYTES_MAX = 4 * 1024 * 1024;
const MISS_OVERHEAD_BYTES = 80;

/** Throws `TypeError` and `RangeError` for invalid options, and CREMA_ABORTED if the signal has aborted already. */
export function resolveStoreLoadOptions(given: StoreLoadOptions = NO_OPTIONS): ResolvedStoreLoadOptions {
  const options = checkOptions(given, OPTIONS);
  const { ttlMs } = options;
  if (ttlMs !== undefined) checkedTtl(ttlMs);
  const { nullTtlMs, loadTimeoutMs, signal, timeoutMs, loadIfFull } = loadTermsOf(options);
  if (signal?.aborted) throw gaveUp("a value", signal);
  const acceptsMiss = options.nullTtlMs !== undefined;
  const abortsLoader = options.loadTimeoutMs !== undefined;
  return { nullTtlMs, loadTimeoutMs, signal, timeoutMs, loadIfFull, ttlMs, acceptsMiss, abortsLoader };
}

type Wait = LoadWait<ResolvedStoreLoadOptions>;
/** The result or error of a load. `value` is null for a missing row. */
type Outcome =
  | { readonly value: Uint8Array | null }
  /** `unstored` is the result of a load that has succeeded, if the store had no space for it. */
  | { readonly error: unknown; readonly unstored?: Uint8Array | null | undefined };

/** The loads of one key since it was last written. */
interface Generation {
  /** The load that a new call joins. */
  current: Flight | null;
  /** Loads that may still store their result, including overdue ones. */
  running: number;
}

export class Loads {
  readonly #generations = new Map<string, Generation>();
  /** When each remembered miss expires, oldest first. */
  readonly #misses = new Map<string, number>();
  #missBytes = 0;

  /** Returns the caller's own copy of the value of a key that was just found absent, or null for a missing row. */
  obtain(target: LoadTarget, load: AnyLoad, terms: ResolvedStoreLoadOptions): Promise<Uint8Array | null> {
    const name = nameOf(target.key);
    const wait = new LoadWait(terms, { setTimer });
    return wait.bounded(this.#obtain(name, target, load, wait), `'${textOf(name)}'`);
  }

  /** Called when `key` is written. The results of its running loads are then not stored, and later calls load again. */
  invalidate(key: Key): void {
    if (this.#generations.size === 0 && this.#misses.size === 0) return;
    const name = nameOf(key);
    this.#generations.delete(name);
    this.#forgetMiss(name);
  }

  invalidateAll(): void {
    this.#generations.clear();
    this.#misses.clear();
    this.#missBytes = 0;
  }

  async #obtain(name: string, target: LoadTarget, load: AnyLoad, wait: Wait): Promise<Uint8Array | null> {
    const { terms } = wait;
    const scope = LoadScope.current;
    for (;;) {
      if (terms.nullTtlMs > 0 && (this.#misses.get(name) ?? 0) > Date.now()) return null;
      const current = this.#generations.get(name)?.current;
      if (current && scope?.loads(this, name)) throw selfWait(textOf(name));
      const flight = current ?? this.#begin(name, target, load, wait, scope);
      const outcome = await flight.join(wait);
      wait.throwIfEnded();
      if (outcome !== null && "error" in outcome) {
        if (terms.loadIfFull && outcome.unstored) return outcome.unstored.slice();
        // The loader may have failed because it obeyed the signal of the call that began it.
        if (flight.owner.ended === null) throw outcome.error;
      } else if (outcome?.value) return outcome.value.slice();
      else if (outcome !== null && terms.acceptsMiss) return null;
      const found = target.read();
      if (found !== null) return found;
    }
  }

  #begin(
    name: string,
    target: LoadTarget,
    load: AnyLoad,
    owner: Wait,
    parent: LoadScope | undefined,
  ): Flight {
    const generation = this.#generations.get(name) ?? { current: null, running: 0 };
    const { nullTtlMs, ttlMs } = owner.terms;
    const flight: Flight = new Flight(name, owner, load, new LoadScope(this, [name], parent), {
      close: () => {
        if (generation.current === flight) generation.current = null;
      },
      end: (loaded) => {
        if (this.#generations.get(name) !== generation) return;
        if (--generation.running === 0) this.#generations.delete(name);
        if (loaded === null || loaded.ttlMs === 0) return;
        if (loaded.value !== null) target.store(loaded.value, loaded.ttlMs ?? ttlMs);
        else if (nullTtlMs > 0) this.#rememberMiss(name, Date.now() + nullTtlMs);
      },
    });
    generation.current = flight;
    generation.running++;
    this.#generations.set(name, generation);
    return flight;
  }

  #rememberMiss(name: string, expiresAtMs: number): void {
    this.#forgetMiss(name);
    this.#misses.set(name, expiresAtMs);
    this.#missBytes += name.length + MISS_OVERHEAD_BYTES;
    if (this.#missBytes <= MISS_BYTES_MAX) return;
    // Evict down to three quarters of the limit, because each new iterator of a `Map` first skips the slots of deleted entries.
    for (const oldest of this.#misses.keys()) {
      this.#forgetMiss(oldest);
      if (this.#missBytes <= 0.75 * MISS_BYTES_MAX) return;
    }
  }

  #forgetMiss(name: string): void {
    if (this.#misses.delete(name)) this.#missBytes -= name.length + MISS_OVERHEAD_BYTES;
  }
}

interface Loaded {
  readonly value: Uint8Array | null;
  /** The TTL that the loader chose, if any. */
  readonly ttlMs: number | undefined;
}

interface FlightListener {
  /** Called, possibly twice, when no caller may join the load any more. */
  close(): void;
  /** Called once, with null if the load failed or was aborted. An exception goes to the callers. */
  end(loaded: Loaded | null): void;
}

/** One call of a loader, and the callers that wait for it. */
class Flight {
  readonly owner: Wait;
  readonly #scope: LoadScope;
  readonly #listener: FlightListener;
  readonly #timer: NodeJS.Timeout;
  readonly #abort = new AbortController();
  readonly #waiting = new Map<Wait, (outcome: Outcome | null) => void>();
  #hasEnded = false;

  constructor(name: string, owner: Wait, load: AnyLoad, scope: LoadScope, listener: FlightListener) {
    this.owner = owner;
    this.#scope = scope;
    this.#listener = listener;
    const { loadTimeoutMs, abortsLoader } = owner.terms;
    this.#timer = abortsLoader
      ? setTimeout(() => this.#abandon(loadTimedOut(textOf(name), loadTimeoutMs)), loadTimeoutMs)
      : setTimeout(() => this.#dismissOthers(), loadTimeoutMs).unref();
    Promise.resolve()
      .then(() => this.#run(load))
      .then(
        (loaded) => this.#end(loaded, loaded),
        (error: unknown) => this.#end(null, { error }),
      );
  }

  /** Resolves to null if the caller has stopped waiting or has to start over. The last caller to leave aborts the load. */
  join(wait: Wait): Promise<Outcome | null> {
    return new Promise((resolve) => {
      const leave = (reason: unknown): void => {
        answer(null);
        if (this.#waiting.size === 0) this.#abandon(reason);
      };
      const answer = (outcome: Outcome | null): void => {
        this.#waiting.delete(wait);
        wait.onEnd.delete(leave);
        resolve(outcome);
      };
      this.#waiting.set(wait, answer);
      wait.onEnd.add(leave);
    });
  }

  async #run(load: AnyLoad): Promise<Loaded> {
    const abort = this.#abort;
    if (this.#hasEnded) throw abort.signal.reason;
    let ttlMs: number | undefined;
    const context: StoreLoadContext = {
      // Node.js creates the signal on first use, which takes longer than the rest of a load.
      get signal() {
        return abort.signal;
      },
      setTtl(chosenMs) {
        checkChosenTtl(chosenMs);
        ttlMs = chosenMs;
      },
    };
    const result = await this.#scope.run(() => load(context));
    if ((result === null || result === undefined) && this.owner.terms.acceptsMiss)
      return { value: null, ttlMs };
    const source = sourceOf(result);
    return { value: new Uint8Array(typeof source === "string" ? Buffer.from(source) : source), ttlMs };
  }

  /** Makes all callers but the owner start over. Called when the load is overdue. */
  #dismissOthers(): void {
    this.#close();
    for (const [wait, answer] of this.#waiting) if (wait !== this.owner) answer(null);
    if (this.#waiting.size === 0) this.#abandon(this.owner.ended?.reason);
  }

  #abandon(reason: unknown): void {
    this.#end(null, { error: reason });
    this.#abort.abort(reason);
  }

  #close(): void {
    clearTimeout(this.#timer);
    this.#scope.close();
    this.#listener.close();
  }

  #end(loaded: Loaded | null, outcome: Outcome): void {
    if (this.#hasEnded) return;
    this.#hasEnded = true;
    this.#close();
    let final = outcome;
    try {
      this.#listener.end(loaded);
    } catch (error) {
      final = { error, unstored: isOutOfSpace(error) ? loaded?.value : null };
    }
    for (const answer of this.#waiting.values()) answer(final);
  }
}

function setTimer(delayMs: number, callback: () => void): Timer {
  const timer = setTimeout(callback, delayMs);
  return { cancel: () => clearTimeout(timer) };
}

function nameOf(key: Key): string {
  return key.bytes().toString("latin1");
}
