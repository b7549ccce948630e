/**
 * A collection or session as one value of the engine: a log of its changes. Objects cannot lie in shared memory, so each
 * thread replays the log into objects of its own, keeps them, and later replays only what was appended. A change therefore
 * costs its own size, in memory and on disk. When more than half of a log is obsolete, it is rewritten.
 *
 * Being one record, the value expires, is evicted and survives a terminated thread as a whole.
 */
import { CremaError } from "../../../foundation/base/errors.ts";
import { type Key, retainedKey } from "../engine/key.ts";
import { NONE, offsetOf } from "../engine/layout.ts";
import type { Memory } from "../engine/memory.ts";
import { MISSING, type NoValue, WRONG_TYPE } from "../engine/operations.ts";
import { originOf, typeOf } from "../engine/record.ts";
import type { Stripe } from "../engine/stripe.ts";
import { type Source, valueLength } from "../engine/value-bytes.ts";
import { DONE, KEEP_EXPIRY, NO_ROOM, type Outcome, REFUSED, Write } from "../engine/write.ts";
import { type StoreCore, TYPE_NAMES, wrongType } from "../store-core.ts";
import type { StoredType, StoreKey } from "../store-types.ts";
import type { Decoded } from "./decoded-cache.ts";

/** How one type encodes its changes. `Delta` is a part of a log that was copied out of the store. */
export interface LogFormat<State, Delta, Change> {
  readonly type: number;
  create(): State;
  /** Copies a range of the log out of the store. It may see torn data, and may then return anything or throw. */
  read(memory: Memory, record: number, from: number, end: number): Delta;
  apply(state: State, delta: Delta): void;
  encode(change: Change): Source;
  /** The shortest log of `state` after `change`. Must not modify `state`. */
  rewrite(state: State, change: Change, memory: Memory, record: number): Source;
  /** Returns an upper bound on the length of the shortest log of `state`, in constant time. */
  liveBytes(state: State): number;
  heapBytes(state: State, logBytes: number): number;
}

/** The change and the result of a write, computed from the current state. */
export interface Plan<Change, Result> {
  readonly result: Result;
  /** The change to store. Omitted if nothing changes. */
  readonly change?: Change;
  /** Whether the change removes the last member, and with it the key. */
  readonly empties?: boolean;
}

interface Appended<Delta> {
  readonly origin: number;
  readonly length: number;
  /** The part of the log that is not decoded yet, or null if the decoded state is current. */
  readonly delta: Delta | null;
}

/** Obsolete bytes that a short log may have. */
const SLACK_BYTES = 256;
const ENTRY_HEAP_BYTES = 160;
/** The maximum attempts to read a session's chunks. A read restarts if the log was rewritten meanwhile. */
const READ_ATTEMPTS_MAX = 1_000;

export class LoggedValue<State, Delta, Change> {
  /** The key with one byte in each code unit. */
  readonly name: string;
  readonly #core: StoreCore;
  readonly #key: Key;
  readonly #format: LogFormat<State, Delta, Change>;

  constructor(core: StoreCore, key: StoreKey, format: LogFormat<State, Delta, Change>) {
    core.checkOpen();
    this.#core = core;
    this.#key = retainedKey(core.key(key));
    this.#format = format;
    this.name = this.#key.bytes().toString("latin1");
  }

  /** The current state, which the caller must not modify. Empty if the key does not exist. Throws CREMA_WRONG_TYPE. */
  state(): State {
    return this.#load()?.state ?? this.#format.create();
  }

  /** Runs `read` on the current state and the record that it describes, which is none if the key does not exist. */
  withRecord<Result>(read: (state: State, memory: Memory, record: number) => Result): Result {
    const { engine } = this.#core;
    const { memory } = engine.context;
    for (let attempts = 0; attempts < READ_ATTEMPTS_MAX; attempts++) {
      const decoded = this.#load();
      if (decoded === null) return read(this.#format.create(), memory, NONE);
      const reader = (_: Stripe, record: number): [Result] | null =>
        this.#originOf(memory, record) === decoded.origin ? [read(decoded.state, memory, record)] : null;
      const found = engine.read(this.#key, reader, undefined);
      if (found !== null) return found[0];
    }
    throw new CremaError("CREMA_BUSY", "other threads keep replacing the value", { retryable: true });
  }

  /** Plans and stores a change atomically. `plan` runs under the lock, perhaps several times, and must not call the user's code. */
  update<Result>(plan: (state: State) => Plan<Change, Result>, expiresAtMs = KEEP_EXPIRY): Result {
    const core = this.#core;
    core.admit(this.#key);
    // Most of the decoding happens here, outside the lock.
    if (core.engine.context.memory.isShared) this.#load();
    let result: Result | undefined;
    const failures: unknown[] = [];
    const writer = (stripe: Stripe, key: Key, isLastResort: boolean): Outcome => {
      const record = stripe.findForWrite(key);
      let step: () => Outcome;
      try {
        const decoded = this.#catchUp((known) => this.#readAppended(stripe, record, known));
        const planned = plan(decoded?.state ?? this.#format.create());
        step = this.#prepare(stripe, record, decoded, planned, expiresAtMs, isLastResort);
        result = planned.result;
      } catch (error) {
        // Nothing in the store has changed, so the lock is released as usual.
        failures.push(error);
        return REFUSED;
      }
      return step();
    };
    const engine = core.beginWrites();
    const isFull =
      engine.write(this.#key, writer, false) === NO_ROOM && engine.write(this.#key, writer, true) === NO_ROOM;
    core.endWrites();
    if (isFull) throw engine.capacityError();
    if (failures.length > 0) throw failures[0];
    return result as Result;
  }

  /**
   * Encodes a planned change, and returns the step that stores it. As a last resort in a full store, the log is rewritten
   * in place, so that members can still be removed.
   */
  #prepare(
    stripe: Stripe,
    record: number,
    decoded: Decoded<State> | null,
    { change, empties }: Plan<Change, unknown>,
    expiresAtMs: number,
    isLastResort: boolean,
  ): () => Outcome {
    const key = this.#key;
    const format = this.#format;
    const { engine } = this.#core;
    if (change === undefined) return () => DONE;
    if (empties) return () => stripe.remove(key, record);
    const appending = this.#writeOf(format.encode(change), expiresAtMs);
    const length = (decoded?.length ?? 0) + appending.value.length;
    if (decoded === null) {
      engine.checkLength(length);
      return () => stripe.put(key, record, appending);
    }
    const canAppend = length <= engine.valueBytesMax;
    const isBloated = decoded.length > 2 * format.liveBytes(decoded.state) + SLACK_BYTES;
    if (canAppend && !isBloated && !isLastResort) return () => stripe.append(key, record, appending);
    const rewriting = this.#writeOf(
      format.rewrite(decoded.state, change, stripe.memory, record),
      expiresAtMs,
    );
    engine.checkLength(rewriting.value.length);
    rewriting.reusesCapacity = isLastResort;
    return () => {
      const outcome = stripe.put(key, record, rewriting);
      return outcome === NO_ROOM && isLastResort && canAppend
        ? stripe.append(key, record, appending)
        : outcome;
    };
  }

  #writeOf(value: Source, expiresAtMs: number): Write {
    const write = new Write();
    write.type = this.#format.type;
    write.value = value;
    write.expiresAtMs = expiresAtMs;
    return write;
  }

  #load(): Decoded<State> | null {
    return this.#catchUp((known) =>
      this.#core.engine.read(
        this.#key,
        (stripe, record) => this.#readAppended(stripe, record, known),
        undefined,
      ),
    );
  }

  #catchUp(read: (known: Decoded<unknown> | undefined) => Appended<Delta> | NoValue): Decoded<State> | null {
    const format = this.#format;
    const known = this.#core.decoded.take(this.name) as Decoded<State> | undefined;
    const appended = read(known);
    if (appended === MISSING) return null;
    if (appended === WRONG_TYPE) throw wrongType(TYPE_NAMES[format.type] as StoredType);
    const { origin, length, delta } = appended;
    const state = known?.origin === origin ? known.state : format.create();
    if (delta !== null) format.apply(state, delta);
    const heapBytes = ENTRY_HEAP_BYTES + this.name.length + format.heapBytes(state, length);
    const decoded = { origin, length, state, heapBytes };
    this.#core.decoded.put(this.name, decoded);
    return decoded;
  }

  #readAppended(
    stripe: Stripe,
    record: number,
    known: Decoded<unknown> | undefined,
  ): Appended<Delta> | NoValue {
    const { memory } = stripe;
    const origin = this.#originOf(memory, record);
    if (origin < 0) return origin as NoValue;
    stripe.touch(memory.view(record), offsetOf(record));
    const length = valueLength(memory.view(record), offsetOf(record));
    const from = known?.origin === origin ? known.length : 0;
    return {
      origin,
      length,
      delta: from === length ? null : this.#format.read(memory, record, from, length),
    };
  }

  #originOf(memory: Memory, record: number): number {
    if (record === NONE) return MISSING;
    const view = memory.view(record);
    return typeOf(view, offsetOf(record)) === this.#format.type
      ? originOf(view, offsetOf(record))
      : WRONG_TYPE;
  }
}
