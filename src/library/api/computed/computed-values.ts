/**
 * `getOrSet` and `getOrSetMany`: cache stampede protection. A missing value is loaded once for all callers in the
 * cluster, and callers in one process share one load. A call never returns a value that was invalidated before it
 * began: if the load cannot prove that, the call starts over.
 * @see docs/decisions/0046-computed-values.md
 */

import { isOutOfSpace } from "../../../foundation/base/errors.ts";
import { nextTurn } from "../../../foundation/ports/clock.ts";
import type { DataSource } from "../data-source.ts";
import { ComputedCall, isOutage } from "./computed-call.ts";
import { acceptedFor, type LookupResult, look, lookUpNear, type Place, valueFor } from "./computed-lookup.ts";
import { type GetOrSetOptions, type Load, type LoadMany, termsOf } from "./computed-options.ts";
import { LoadBatch } from "./load-batch.ts";
import { KeyContext } from "./load-context.ts";
import { LoadFlight, type Outcome } from "./load-flight.ts";
import { LoadRequests } from "./load-requests.ts";
import { LoadScope, selfWait } from "./load-scope.ts";
import { gaveUp } from "./load-wait.ts";

/** A call for more keys begins the others in later turns of the event loop. */
const LOOKUPS_PER_TURN = 1_000;

export type { Load, Place };

type Flights = Map<string, LoadFlight<unknown>>;

export class ComputedValues {
  readonly #source: () => DataSource;
  readonly #flights: Flights = new Map();
  /** Loads that run without the cluster, because it is unreachable or full. */
  readonly #fallbacks: Flights = new Map();
  #ticks = 0;
  readonly #tick = (): number => ++this.#ticks;

  constructor(source: () => DataSource) {
    this.#source = source;
  }

  /** The value at `place`, computed by `load` if there is none. */
  getOrSet<Value>(place: Place<Value>, load: Load<Value>, options: GetOrSetOptions = {}): Promise<Value> {
    const loadOne: LoadMany<Value> = async (_, context) => [await load(new KeyContext(context, place.name))];
    const what = `'${place.key}'`;
    try {
      const call = this.#begin([place], loadOne, options, what);
      return call.bounded(this.#valueAt(call, place), what);
    } catch (error) {
      return Promise.reject(error);
    }
  }

  /** The values of `names` in their order, null where there is none. `load` is called with the names that have no value. */
  async getOrSetMany<Value>(
    names: readonly string[],
    placeOf: (name: string) => Place<Value>,
    load: LoadMany<Value>,
    options: GetOrSetOptions = {},
  ): Promise<(Value | null)[]> {
    if (!Array.isArray(names) || !names.every((name) => typeof name === "string"))
      throw new TypeError("keys must be an array of strings");
    if (typeof load !== "function") throw new TypeError("load must be a function");
    const asked: readonly string[] = [...names];
    const places = [...new Set(asked)].map(placeOf);
    const what = `${places.length} keys`;
    const call = this.#begin(places, load, options, what);
    let turn: Promise<void> | null = null;
    const entries = places.map(async (place, at) => {
      if (at > 0 && at % LOOKUPS_PER_TURN === 0)
        turn = Promise.resolve(turn).then(() => nextTurn(call.requests.source.clock));
      if (turn !== null) await turn;
      return [place.name, await this.#valueAt(call, place)] as const;
    });
    try {
      const values = new Map(await call.bounded(Promise.all(entries), what));
      return asked.map((name) => values.get(name) ?? null);
    } catch (error) {
      call.end(error);
      throw error;
    }
  }

  #begin<Value>(
    places: readonly Place<Value>[],
    load: LoadMany<Value>,
    options: GetOrSetOptions,
    what: string,
  ): ComputedCall<Value> {
    const terms = termsOf(options);
    if (terms.signal?.aborted) throw gaveUp(what, terms.signal);
    const scope = LoadScope.current;
    const nested = scope && places.find(({ key }) => scope.loads(this, key));
    if (nested !== undefined) throw selfWait(nested.key);
    const source = this.#source();
    const names = places.map(({ name }) => name);
    const batch = new LoadBatch(this, source.clock, names, load, scope);
    return new ComputedCall(terms, new LoadRequests(source, terms.unreachableAfterMs), batch, this.#tick());
  }

  async #valueAt<Value>(call: ComputedCall<Value>, place: Place<Value>): Promise<Value> {
    const { terms, batch } = call;
    for (let isReachable = true; ;) {
      let seen: LookupResult<Value> | null = null;
      try {
        if (isReachable) seen = await this.#look(call, place);
      } catch (error) {
        isReachable = !fallsBack(call, error);
        if (isReachable) {
          batch.skip(place.name);
          throw error;
        }
      }
      if (seen?.found?.isStale === false) {
        batch.skip(place.name);
        return valueFor(place, seen.decoded ?? seen.found);
      }
      if (call.ended !== null) batch.skip(place.name);
      call.throwIfEnded();
      const flight = this.#flightFor(call, place, seen);
      if (seen?.found) {
        flight.keep(terms.onRefreshError);
        return valueFor(place, seen.decoded ?? seen.found);
      }
      const { result, failure } = await flight.join(call);
      call.throwIfEnded();
      if (failure !== null && !failure.byLoader && fallsBack(call, failure.error)) isReachable = false;
      else if (failure !== null && !isOwnersFailure(flight.owner, call, failure)) throw failure.error;
      if (result !== null && call.begunAt < result.validAt) {
        const { content, isOwnersOnly } = result;
        if (isOwnersOnly && flight.owner !== call) continue;
        // The owner of the flight may have another schema.
        const accepted = flight.owner === call ? content : acceptedFor(place, content);
        if (accepted === null) continue;
        const value = valueFor(place, accepted);
        // A remembered miss is null, whether the loader returned null or undefined.
        return terms.nullTtlMs > 0 ? (value ?? (null as Value)) : value;
      }
    }
  }

  async #look<Value>(call: ComputedCall<Value>, place: Place<Value>): Promise<LookupResult<Value>> {
    const { connecting, pace } = call.requests.source.cache;
    const { unreachableAfterMs: timeoutMs, signal } = call.terms;
    if (connecting !== null) await connecting.run({ timeoutMs, signal }, () => {});
    const near = place.near ? await lookUpNear(call, place.near, place.name) : null;
    if (near !== null) return pace.pass(near);
    const flight = this.#flights.get(place.key);
    const held = flight?.guardVersion ?? 0;
    const seen = await look(call, place, call.terms.consistency, held !== 0);
    // A load that has lost its guard will not be stored, so waiting for it is of no use.
    const isOvertaken = held !== 0 && seen.found === null && seen.guardVersion !== held;
    if (isOvertaken && this.#flights.get(place.key) === flight) this.#flights.delete(place.key);
    return pace.pass(seen);
  }

  /** The flight under way for `place`, or a new one that `call` owns. `seen` is null when the cluster is unreachable or full. */
  #flightFor<Value>(
    call: ComputedCall<Value>,
    place: Place<Value>,
    seen: LookupResult<Value> | null,
  ): LoadFlight<Value> {
    const flights = (seen === null ? this.#fallbacks : this.#flights) as Map<string, LoadFlight<Value>>;
    const current = flights.get(place.key);
    if (current !== undefined) {
      call.batch.skip(place.name);
      return current;
    }
    const flight: LoadFlight<Value> = new LoadFlight(call, place, seen, this.#tick, () => {
      if (flights.get(place.key) === flight) flights.delete(place.key);
    });
    flights.set(place.key, flight);
    return flight;
  }
}

/** Whether `call` goes on without the cluster after `error`. Reports the error if it is an outage. */
function fallsBack<Value>({ terms }: ComputedCall<Value>, error: unknown): boolean {
  if (terms.loadIfFull && isOutOfSpace(error)) return true;
  if (terms.unreachableAfterMs === undefined || !isOutage(error)) return false;
  terms.onUnreachable?.(error);
  return true;
}

/**
 * Whether a flight may have failed for a reason that concerns only the call that began it: its loader obeyed that caller's signal, or its
 * requests had that caller's short timeout. Other calls then try for themselves.
 */
function isOwnersFailure<Value>(
  owner: ComputedCall<Value>,
  call: ComputedCall<Value>,
  { error, byLoader }: NonNullable<Outcome<Value>["failure"]>,
): boolean {
  if (owner === call) return false;
  return byLoader ? owner.ended !== null : owner.terms.unreachableAfterMs !== undefined && isOutage(error);
}
