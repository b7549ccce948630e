/**
 * One attempt of this process to obtain a value, shared by the callers that want it meanwhile. It waits while another program loads the key, and
 * otherwise takes the guard, runs the loader of the call that began it, and stores the result.
 */

import { backoffMs } from "../../../foundation/base/backoff.ts";
import { sleep } from "../../../foundation/ports/clock.ts";
import { stringValueOf } from "../cache-values.ts";
import { Abandonment } from "./abandonment.ts";
import type { ComputedCall } from "./computed-call.ts";
import { type Content, type LookupResult, look, type Place, valueFor } from "./computed-lookup.ts";
import type { Loaded } from "./load-batch.ts";
import { LoadGuard, ValueKeys } from "./load-guard.ts";
import { loadTimedOut } from "./load-wait.ts";

/** A flight that waits for another program reads again after this long, and then less and less often. */
const POLL_BACKOFF = Object.freeze({ firstMs: 10, maxMs: 100 });

interface Result<Value> {
  readonly content: Content<Value>;
  /** The content is the loader's own object, which cannot be copied. Other calls have to load for themselves. */
  readonly isOwnersOnly?: boolean;
}

export interface Outcome<Value> {
  /** The value reflects every invalidation that returned before tick `validAt`. A call that began later must not be given it. */
  result: (Result<Value> & { readonly validAt: number }) | null;
  /** A result may come with a failure to store it. */
  failure: { readonly error: unknown; readonly byLoader: boolean } | null;
}

export class LoadFlight<Value> {
  readonly owner: ComputedCall<Value>;
  /** The version of the guard while this flight holds it, else 0. */
  guardVersion = 0;
  readonly #place: Place<Value>;
  readonly #tick: () => number;
  readonly #isRefresh: boolean;
  readonly #abandonment = new Abandonment();
  readonly #outcome: Outcome<Value> = { result: null, failure: null };
  readonly #ended: Promise<Outcome<Value>>;
  #waiting = 0;
  /** The stale value at the version that the guard was taken for. */
  #stale: Content<Value> | null = null;

  /**
   * `first` is the result of the owner's lookup; null runs the loader without the cluster. `tick` returns rising numbers.
   * `onClosed` is called, possibly twice, when no caller may join any more.
   */
  constructor(
    owner: ComputedCall<Value>,
    place: Place<Value>,
    first: LookupResult<Value> | null,
    tick: () => number,
    onClosed: () => void,
  ) {
    this.owner = owner;
    this.#place = place;
    this.#tick = tick;
    this.#isRefresh = first !== null && first.found !== null;
    this.#abandonment.onAbandon(onClosed);
    this.#ended = this.#run(first, onClosed);
  }

  /** Waits on behalf of `call`. The flight is abandoned when the last call has stopped waiting. Never rejects. */
  async join(call: ComputedCall<Value>): Promise<Outcome<Value>> {
    const leave = (reason: unknown): void => {
      if (--this.#waiting === 0) this.#abandonment.abandon(reason);
    };
    this.#waiting++;
    call.onEnd.add(leave);
    await this.#ended;
    call.onEnd.delete(leave);
    return this.#outcome;
  }

  /** Lets the flight run to its end, although no call waits. */
  keep(onError: ((error: unknown) => void) | undefined): void {
    this.#waiting++;
    if (onError !== undefined) void this.#ended.then(({ failure }) => failure && onError(failure.error));
  }

  async #run(first: LookupResult<Value> | null, onClosed: () => void): Promise<Outcome<Value>> {
    try {
      await (first === null ? this.#load() : this.#obtain(first));
    } catch (error) {
      this.#outcome.failure ??= { error, byLoader: false };
    }
    this.owner.batch.skip(this.#place.name);
    onClosed();
    return this.#outcome;
  }

  async #obtain(first: LookupResult<Value>): Promise<void> {
    const { requests, batch } = this.owner;
    const keys = new ValueKeys(requests, this.#place.key);
    let seen = first;
    for (let polls = 0; ;) {
      if (!seen.isLoading) {
        this.#stale = seen.found;
        const guard = await LoadGuard.take(requests, keys, seen.valueVersion, seen.guardVersion);
        if (guard !== null) return await this.#loadUnder(guard);
      } else {
        batch.skip(this.#place.name);
        await sleep(requests.source.clock, backoffMs(POLL_BACKOFF, polls++));
      }
      this.#abandonment.throwIfAbandoned();
      const validAt = this.#tick();
      seen = await look(this.owner, this.#place, "linearizable", true);
      if (seen.found?.isStale === false) {
        this.#outcome.result = { content: seen.found, validAt };
        return;
      }
    }
  }

  /** Loads and stores the value while holding `guard`. */
  async #loadUnder(guard: LoadGuard): Promise<void> {
    this.guardVersion = guard.version;
    const { tags } = this.owner.terms;
    try {
      if (tags.length > 0) await guard.tags.register(tags);
      await this.#store(guard, await this.#load());
      await guard.release();
    } catch (error) {
      // The release is not awaited, because an unavailable cluster may have caused the error.
      void guard.release();
      throw error;
    } finally {
      this.guardVersion = 0;
    }
  }

  async #load(): Promise<Loaded<Result<Value>>> {
    const validAt = this.#tick();
    const loaded = await this.#callLoader();
    const result = this.#resultOf(loaded);
    this.#outcome.result = { ...result, validAt };
    return { ...loaded, value: result };
  }

  #resultOf({ value, ttlMs }: Loaded<Value>): Result<Value> {
    if (value === null || value === undefined) return { content: { value } };
    try {
      return { content: { stored: stringValueOf(this.#place.encode(value)) } };
    } catch (error) {
      // A loader may call `setTtl(0)` precisely because its result cannot be stored.
      if (ttlMs !== 0) throw error;
      const { validate } = this.#place;
      return { content: { value: validate === undefined ? value : validate(value) }, isOwnersOnly: true };
    }
  }

  async #callLoader(): Promise<Loaded<Value>> {
    const { batch, requests, terms } = this.owner;
    const { name, key } = this.#place;
    const timer = requests.source.clock.setTimer(terms.loadTimeoutMs, () =>
      this.#abandonment.abandon(loadTimedOut(key, terms.loadTimeoutMs)),
    );
    try {
      return await batch.load({
        name,
        key,
        abandonment: this.#abandonment,
        isRefresh: this.#isRefresh,
        stale: () => (this.#stale === null ? undefined : valueFor(this.#place, this.#stale)),
      });
    } catch (error) {
      this.#outcome.failure = { error, byLoader: true };
      throw error;
    } finally {
      timer.cancel();
    }
  }

  /** Stores the result. If that succeeds, the result was still valid, so calls that began during the load may use it too. */
  async #store(guard: LoadGuard, loaded: Loaded<Result<Value>>): Promise<void> {
    const validAt = this.#tick();
    if (loaded.tags.length > 0 && !(await guard.tags.registerLate(loaded.tags, loaded.begunMs))) return;
    if (await this.#commit(guard, loaded)) this.#outcome.result = { ...loaded.value, validAt };
  }

  #commit(
    guard: LoadGuard,
    { value: { content }, ttlMs: chosenMs }: Loaded<Result<Value>>,
  ): Promise<boolean> {
    const { terms, requests } = this.owner;
    const { staleMs, jitter, nullTtlMs } = terms;
    if (chosenMs === 0) return guard.storeNothing();
    if ("value" in content) return nullTtlMs === 0 ? guard.storeNothing() : guard.storeMiss(nullTtlMs);
    const ttlMs = chosenMs ?? terms.ttlMs;
    const share = 1 - (jitter * requests.source.router.randomU32()) / 2 ** 32;
    return guard.storeValue(content.stored, ttlMs && Math.max(1, ttlMs * share) + staleMs, terms.lease);
  }
}
