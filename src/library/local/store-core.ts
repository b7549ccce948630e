/**
 * The core that a store shares with its collections, sessions and typed views: the engine, the conversion of keys, and the
 * steps around every write.
 */
import { CremaError } from "../../foundation/base/errors.ts";
import { DecodedCache } from "./collections/decoded-cache.ts";
import type { Persistence } from "./disk/persistence.ts";
import type { Engine, Writer } from "./engine/engine.ts";
import { type Key, KeyStage } from "./engine/key.ts";
import { DONE, NO_ROOM } from "./engine/write.ts";
import { Loads } from "./loads.ts";
import type { StoreSettings } from "./options.ts";
import { partOf } from "./parts.ts";
import type { Removals } from "./removals.ts";
import type { Part, StoredType, StoreKey } from "./store-types.ts";
import { Views } from "./views.ts";

/** The amount of ballast that is enough to trigger a full garbage collection. */
const BALLAST_BYTES_MAX = 128 * 1024 * 1024;
const STORES_REMEMBERED = 16;

const reportedStoreIds: number[] = [];
/** Ballast buffers are kept until they add up to the maximum, or minor collections would free them one by one. */
const ballast: ArrayBuffer[] = [];

/**
 * V8 starts a full garbage collection when ordinary buffers have grown by about 64 MiB, but does not count shared memory. A thread
 * that allocates little else would keep closed shared stores for ever. So closing one allocates an ordinary buffer in its place,
 * which is never written and takes no physical memory.
 *
 * Reports that this thread has closed the store `id`. A worker that attaches to the same store for every task reports it once.
 */
function reportClosedStore(id: number, bytes: number): void {
  if (reportedStoreIds.includes(id)) return;
  if (reportedStoreIds.push(id) > STORES_REMEMBERED) reportedStoreIds.shift();
  if (ballast.reduce((sum, { byteLength }) => sum + byteLength, 0) >= BALLAST_BYTES_MAX) ballast.length = 0;
  try {
    ballast.push(new ArrayBuffer(Math.min(bytes, BALLAST_BYTES_MAX)));
  } catch (error) {
    // V8 has collected all garbage before it refuses an allocation.
    if (!(error instanceof RangeError)) throw error;
  }
}

/** The names of the value types, indexed by the type of a record. */
export const TYPE_NAMES: readonly StoredType[] = ["string", "hash", "list", "set", "zset", "session"];

export function wrongType(expected: StoredType): CremaError {
  return new CremaError(
    "CREMA_WRONG_TYPE",
    `WRONGTYPE the key holds another kind of value than a ${expected}`,
  );
}

function closedError(): CremaError {
  return new CremaError("CREMA_CLOSED", "the store is closed");
}

export class StoreCore {
  readonly views: Views;
  readonly decoded: DecodedCache;
  readonly part: Part | null;
  readonly loads = new Loads();
  persistence: Persistence | null = null;
  removals: Removals | null = null;
  #engine: Engine | null;
  readonly #stage: KeyStage;

  constructor(engine: Engine, { debug, decodedBytesMax, part }: StoreSettings) {
    this.#engine = engine;
    this.#stage = new KeyStage(engine.context.hasher);
    this.views = new Views(debug);
    this.decoded = new DecodedCache(decodedBytesMax, () => this.engine.memoryBytes);
    this.part = part;
  }

  /** The store's engine. Throws CREMA_CLOSED after `close`. */
  get engine(): Engine {
    if (this.#engine === null) throw closedError();
    return this.#engine;
  }

  checkOpen(): void {
    if (this.#engine === null) throw closedError();
  }

  /** Converts a key. The result is valid until the next call, so read options first: a getter could use the store. */
  key(key: StoreKey): Key {
    return this.#stage.load(key);
  }

  /** Throws CREMA_KEY_INVALID for a key of another part. */
  checkOwner(key: Key): void {
    if (this.part === null) return;
    const owner = partOf(key, this.part.count, this.part.routing);
    if (owner !== this.part.index)
      throw new CremaError(
        "CREMA_KEY_INVALID",
        `the key belongs to part ${owner}, not to part ${this.part.index}`,
      );
  }

  /** Precedes every write that may create `key`. Throws as {@link StoreCore.checkOwner} does, and invalidates the key's loads. */
  admit(key: Key): void {
    this.checkOwner(key);
    this.loads.invalidate(key);
  }

  /** Runs one write. Returns whether its condition was met, and throws CREMA_CAPACITY. */
  write<Argument>(key: Key, writer: Writer<Argument>, argument: Argument): boolean {
    const engine = this.beginWrites();
    const outcome = engine.write(key, writer, argument);
    this.endWrites();
    if (outcome === NO_ROOM) throw engine.capacityError();
    return outcome === DONE;
  }

  /** Throws if the store cannot be written, before anything is changed. A batch passes the number and size of its keys. */
  beginWrites(keys = 0, keyBytes = 0): Engine {
    const { engine } = this;
    this.views.end();
    this.persistence?.beginWrites(keys, keyBytes);
    return engine;
  }

  /** Logs the changes since {@link StoreCore.beginWrites}, and calls `onEviction`, which may write again. */
  endWrites(): void {
    this.persistence?.endWrites();
    this.removals?.deliver();
  }

  /** As `beginWrites` for a call that only removes keys, which a full disk does not refuse. */
  beginRemovals(): Engine {
    const { engine } = this;
    this.views.end();
    this.persistence?.checkWritable();
    return engine;
  }

  endRemovals(): void {
    this.persistence?.endRemovals();
    this.removals?.deliver();
  }

  /** Closes the store, after delivering pending removals to `onEviction`, such as those of opening a store beyond its limits. */
  close(): void {
    try {
      this.removals?.deliver();
    } finally {
      this.#release();
    }
  }

  #release(): void {
    const { persistence } = this;
    if (this.#engine?.context.memory.isShared)
      reportClosedStore(this.#engine.parts.settings.seed[0], this.#engine.memoryBytes);
    this.#engine = null;
    this.persistence = null;
    this.decoded.clear();
    this.loads.invalidateAll();
    persistence?.close();
    this.views.end();
  }
}
