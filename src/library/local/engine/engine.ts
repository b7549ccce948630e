/**
 * The byte engine of an embedded store, as one thread uses it. It routes a key to its stripe, runs a read or write there
 * with the right synchronization, and makes room when a write lacks memory. A private store has one stripe and no locks.
 *
 * A thread holds at most one lock, so there are no deadlocks. No code of the user runs under a lock.
 */
import { CremaError } from "../../../foundation/base/errors.ts";
import { LOCAL_VALUE_BYTES_MAX } from "../../../foundation/base/limits.ts";
import type { HashSeed } from "../../../storage/store/engine/key-hasher.ts";
import { Kernel } from "../kernel/kernel.ts";
import { StripeLocks } from "../threads/stripe-locks.ts";
import { BlockPool } from "./block-pool.ts";
import { cleanAfterWrite } from "./cleaning.ts";
import { Control, Counter, Field } from "./control.ts";
import { USES_MAX } from "./eviction.ts";
import { Ghosts } from "./ghosts.ts";
import type { Key } from "./key.ts";
import { KeyHash } from "./key-hash.ts";
import { blocksIn, bytesOfBlocks, NONE, offsetOf, PAYLOAD_BYTES } from "./layout.ts";
import { Memory } from "./memory.ts";
import { Reclaimer } from "./reclaimer.ts";
import { rebuild, repair } from "./repair.ts";
import { allocateStorage, type Storage } from "./storage.ts";
import { Stripe, type StripeContext } from "./stripe.ts";
import { NO_ROOM, type Outcome } from "./write.ts";

export interface EngineSettings {
  readonly maxBytes: number;
  readonly maxEntries: number;
  readonly eviction: "lru" | "lfu" | "none";
  /** The default time to live, or 0 for none. */
  readonly defaultTtlMs: number;
  /** The number of stripes, a power of two. */
  readonly stripes: number;
  readonly lockTimeoutMs: number;
  readonly seed: HashSeed;
  readonly wantsKernel: boolean;
}

/** The settings and memory that a thread needs to use a store. They survive structured cloning. */
export interface EngineResources {
  readonly settings: EngineSettings;
  readonly storage: Storage;
  readonly ghosts: ArrayBufferLike | null;
}

/** Reads a record, which may be none. It may run several times and see torn data; only the last result counts. */
export type Reader<Argument, Result> = (stripe: Stripe, record: number, argument: Argument) => Result;

/** Changes a stripe under its lock. It reports refusals in its result, because an exception causes a repair. */
export type Writer<Argument> = (stripe: Stripe, key: Key, argument: Argument) => Outcome;

/** After this many lock-free attempts that conflicted with writes, a reader takes the lock, so that it cannot starve. */
const OPTIMISTIC_READS = 8;
/** Each stripe needs an index page, a tail segment and a spare block. */
export const BLOCKS_PER_STRIPE_MIN = 3;
/** Versions begin at the time of creation times this, so that those of a reopened store differ from earlier ones. */
const VERSIONS_PER_MS = 1_024;

export class Engine {
  readonly parts: EngineResources;
  readonly context: StripeContext;
  readonly stripes: readonly Stripe[];
  readonly reclaimer: Reclaimer;
  /** The maximum size of a value: at most half of the memory, because a value and its replacement briefly exist together. */
  readonly valueBytesMax: number;
  /** Keeps the loads of {@link Engine.prefetch} from being optimized away. */
  prefetched = 0;
  readonly #kernel: Kernel | null;
  readonly #locks: StripeLocks | null;
  readonly #stripeShift: number;
  /** Whether an exception, such as a stack overflow, has interrupted a write to a private store. Set without a call, which could overflow too. */
  #needsRepair = false;

  constructor(parts: EngineResources) {
    const { settings, storage } = parts;
    const memory = new Memory(storage);
    const blocks = blocksIn(settings.maxBytes);
    const control = new Control(
      storage.control.buffer,
      storage.control.offset,
      settings.stripes,
      storage.blocks,
    );
    this.parts = parts;
    this.context = {
      memory,
      control,
      pool: new BlockPool(memory, control, blocks),
      hasher: new KeyHash(settings.seed),
      usesMax: settings.eviction === "none" ? 0 : USES_MAX,
      ghosts: parts.ghosts && new Ghosts(parts.ghosts),
      entriesMax: settings.maxEntries,
      nowMs: () => Date.now(),
      defaultTtlMs: settings.defaultTtlMs,
      journal: null,
      onDrop: null,
      blocksNeeded: 0,
    };
    this.stripes = control.states.map((state) => new Stripe(this.context, state));
    this.reclaimer = new Reclaimer(this);
    const usableBlocks = blocks - BLOCKS_PER_STRIPE_MIN * settings.stripes;
    this.valueBytesMax = Math.min(LOCAL_VALUE_BYTES_MAX, Math.floor(usableBlocks / 2) * PAYLOAD_BYTES);
    this.#locks = memory.isShared ? new StripeLocks(settings.lockTimeoutMs) : null;
    this.#stripeShift = 31 - Math.log2(settings.stripes);
    this.#kernel = storage.kernelMemory && Kernel.create(storage.kernelMemory, this.context, settings.seed);
  }

  static create(settings: EngineSettings, isShared: boolean): Engine {
    const storage = allocateStorage(settings.maxBytes, settings.stripes, isShared, settings.wantsKernel);
    const ghosts =
      settings.eviction === "lfu" ? Ghosts.allocate(settings.maxBytes, settings.maxEntries, isShared) : null;
    const engine = new Engine({ settings, storage, ghosts });
    for (const stripe of engine.stripes) {
      stripe.state.setCounter(Counter.VERSION, Date.now() * VERSIONS_PER_MS);
      rebuild(stripe);
    }
    return engine;
  }

  /** The fast path for plain values, if this store and thread have one. */
  get kernel(): Kernel | null {
    return this.#needsRepair ? null : this.#kernel;
  }

  /** The memory in use. It may miss other threads' writes in progress. */
  get memoryBytes(): number {
    return bytesOfBlocks(this.context.control.total(Field.BLOCKS));
  }

  stripeOf(hash: number): Stripe {
    // Two shifts, because JavaScript treats a shift by 32 as a shift by 0.
    return this.stripes[(hash >>> 1) >>> this.#stripeShift] as Stripe;
  }

  /** Reads the record of a key without a lock. */
  read<Argument, Result>(key: Key, reader: Reader<Argument, Result>, argument: Argument): Result {
    const stripe = this.stripeOf(key.hash);
    const locks = this.#locks;
    if (locks === null) {
      if (this.#needsRepair) this.#repair(stripe);
      return reader(stripe, stripe.lookUp(key), argument);
    }
    for (let attempts = 0; attempts < OPTIMISTIC_READS; attempts++) {
      const stamp = locks.stamp(stripe);
      try {
        const result = reader(stripe, stripe.lookUp(key), argument);
        if (locks.isCurrent(stripe, stamp)) return result;
      } catch (error) {
        if (locks.isCurrent(stripe, stamp)) throw error;
      }
    }
    return this.#readLocked(stripe, key, reader, argument);
  }

  /** Runs a writer, and frees space and retries while it lacks space. Returns {@link NO_ROOM} only if no more can be freed. */
  write<Argument>(key: Key, writer: Writer<Argument>, argument: Argument): Outcome {
    const stripe = this.stripeOf(key.hash);
    for (let attempts = 0; ; attempts++) {
      let outcome: Outcome;
      this.#lock(stripe);
      try {
        outcome = writer(stripe, key, argument);
        if (outcome !== NO_ROOM) cleanAfterWrite(stripe);
      } catch (error) {
        this.#needsRepair = this.#locks === null;
        this.#abandon(stripe);
        throw error;
      }
      this.#locks?.unlock(stripe);
      if (outcome !== NO_ROOM || !this.reclaimer.makeRoom(key, this.context.blocksNeeded, attempts))
        return outcome;
    }
  }

  /** Runs `work` under the lock of a stripe. */
  exclusive<Result>(stripe: Stripe, work: (stripe: Stripe) => Result): Result {
    let result: Result;
    this.#lock(stripe);
    try {
      result = work(stripe);
    } catch (error) {
      this.#needsRepair = this.#locks === null;
      this.#abandon(stripe);
      throw error;
    }
    this.#locks?.unlock(stripe);
    return result;
  }

  /** Reads counters of a stripe between two writes. */
  inspect<Result>(stripe: Stripe, read: (stripe: Stripe) => Result): Result {
    const locks = this.#locks;
    if (locks !== null) {
      const stamp = locks.stamp(stripe);
      const result = read(stripe);
      if (locks.isCurrent(stripe, stamp)) return result;
    }
    return this.exclusive(stripe, read);
  }

  /**
   * Loads the slots of the first `count` keys, and then their records, into the processor's cache. The loads of one loop
   * do not depend on each other, so their misses overlap. `records` is scratch space.
   */
  prefetch(keys: readonly Key[], count: number, records: Int32Array): void {
    const { memory } = this.context;
    let sum = 0;
    try {
      for (let at = 0; at < count; at++) {
        const { hash } = keys[at] as Key;
        sum ^= this.stripeOf(hash).index.touchSlot(hash);
      }
      for (let at = 0; at < count; at++) {
        const { hash } = keys[at] as Key;
        records[at] = this.stripeOf(hash).index.candidate(hash);
      }
      for (let at = 0; at < count; at++) {
        const record = records[at] as number;
        if (record === NONE) continue;
        const view = memory.view(record);
        sum ^= view.getUint8(offsetOf(record)) ^ view.getUint8(offsetOf(record) + 88);
      }
    } catch (error) {
      // Without a stamp, any address may be torn. The reads that follow do not depend on this one.
      if (!memory.isShared) throw error;
    }
    this.prefetched = sum;
  }

  /** The error for a write that returned {@link NO_ROOM}. */
  capacityError(): CremaError {
    const { maxBytes, maxEntries } = this.parts.settings;
    const limit = this.context.blocksNeeded === 0 ? `maxEntries (${maxEntries})` : `maxBytes (${maxBytes})`;
    return new CremaError(
      "CREMA_CAPACITY",
      `the store has reached ${limit}: delete keys or raise the limit`,
      {
        retryable: true,
      },
    );
  }

  /** Throws CREMA_VALUE_TOO_LARGE if `length` exceeds the limit for a value. */
  checkLength(length: number): void {
    if (length > this.valueBytesMax)
      throw new CremaError(
        "CREMA_VALUE_TOO_LARGE",
        `a key of this store can hold ${this.valueBytesMax} bytes, got ${length}`,
      );
  }

  #readLocked<Argument, Result>(
    stripe: Stripe,
    key: Key,
    reader: Reader<Argument, Result>,
    argument: Argument,
  ): Result {
    this.#lock(stripe);
    try {
      return reader(stripe, stripe.lookUp(key), argument);
    } finally {
      this.#locks?.unlock(stripe);
    }
  }

  #lock(stripe: Stripe): void {
    if (this.#locks !== null) this.#locks.lock(stripe);
    else if (this.#needsRepair) this.#repair(stripe);
  }

  #abandon(stripe: Stripe): void {
    this.#locks?.abandon(stripe);
    this.context.journal?.interrupt();
  }

  #repair(stripe: Stripe): void {
    this.context.journal?.interrupt();
    repair(stripe);
    this.#needsRepair = false;
  }
}
