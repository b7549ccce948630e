import { limitArguments } from "../../../requests/contracts/argument-counts.ts";
import { checkArray, checkedInteger, collectEntries } from "../arguments.ts";
import { MISSING } from "../engine/operations.ts";
import { readValue, type Source } from "../engine/value-bytes.ts";
import { KEEP_EXPIRY } from "../engine/write.ts";
import { expiryOption, type TtlOptions } from "../options.ts";
import { type Packed, PackedValues } from "../packed-values.ts";
import type { StoreCore } from "../store-core.ts";
import type { StoreKey, StoreValue } from "../store-types.ts";
import { binaryOf, sourceOf, textOf } from "../text.ts";
import { type Chunk, type ChunkChange, type Chunks, entryBytes, SESSION_FORMAT } from "./chunk-log.ts";
import { LoggedValue } from "./logged-value.ts";

/**
 * Named chunks of bytes at one key, such as the attention cache of one conversation. They are routed once, expire and are
 * evicted together, and each call is atomic over all its chunks. The store's `ttl`, `expire` and `delete` apply to the key.
 */
export class StoreSession {
  readonly #core: StoreCore;
  readonly #value: LoggedValue<Chunks, Chunk[], ChunkChange>;

  /** @internal */
  constructor(core: StoreCore, key: StoreKey) {
    this.#core = core;
    this.#value = new LoggedValue(core, key, SESSION_FORMAT);
  }

  /** The number of chunks. */
  get size(): number {
    return this.#value.state().byName.size;
  }

  /** Returns the names of the chunks, in the order in which they were added. */
  names(): string[] {
    return Array.from(this.#value.state().byName.keys(), textOf);
  }

  /** Returns whether a chunk exists. */
  has(name: string): boolean {
    return this.#value.state().byName.has(binaryOf(name));
  }

  /** Returns a copy of a chunk, or null. */
  get(name: string): Uint8Array | null {
    const wanted = binaryOf(name);
    return this.#value.withRecord(({ byName }, memory, record) => {
      const chunk = byName.get(wanted);
      if (chunk === undefined) return null;
      const copy = new Uint8Array(chunk.length);
      readValue(memory, record, chunk.offset, chunk.length, copy, 0);
      return copy;
    });
  }

  /** Returns a read-only view of a chunk, or null. The rules of {@link EmbeddedStore.getView} apply. */
  getView(name: string): Uint8Array | null {
    return this.getManyViews([name])[0] ?? null;
  }

  /** Returns views that are valid together: of `names` in that order, or of all chunks in the order in which they were added. */
  getManyViews(names?: readonly string[]): (Uint8Array | null)[] {
    if (names !== undefined) checkArray("names", names);
    const wanted = names?.map(binaryOf);
    const { views } = this.#core;
    const found = this.#value.withRecord(({ byName }, memory, record) => {
      const chunks = wanted?.map((name) => byName.get(name)) ?? [...byName.values()];
      views.begin();
      return chunks.map((chunk) =>
        chunk === undefined ? null : views.lend(memory, record, chunk.offset, chunk.length),
      );
    });
    views.track(found);
    return found;
  }

  /** Copies chunks into one buffer: those of `names` in that order, or all in the order in which they were added. Returns `into`. */
  getPacked(names?: readonly string[], into: PackedValues = new PackedValues()): PackedValues {
    if (names !== undefined) checkArray("names", names);
    if (!(into instanceof PackedValues)) throw new TypeError("into must be a PackedValues");
    const wanted = names?.map(binaryOf);
    return this.#value.withRecord(({ byName }, memory, record) => {
      const chunks = wanted?.map((name) => byName.get(name)) ?? [...byName.values()];
      into.begin(chunks.length);
      for (const [index, chunk] of chunks.entries()) {
        if (chunk !== undefined) {
          const offset = into.reserve(chunk.length);
          readValue(memory, record, chunk.offset, chunk.length, into.buffer, offset);
        }
        into.commit(index, chunk?.length ?? MISSING);
      }
      return into;
    });
  }

  /** Stores a chunk. The expiry of the session stays unless `ttlMs` is given. */
  set(name: string, value: StoreValue, options?: TtlOptions): void {
    this.setMany([[name, value]], options);
  }

  /** Stores several chunks, all or none. */
  setMany(chunks: Iterable<readonly [string, StoreValue]>, options?: TtlOptions): void {
    const expiresAtMs = expiryOption(options, KEEP_EXPIRY);
    const change = new Map<string, Source>();
    for (const [name, value] of collectEntries(chunks))
      change.set(binaryOf(name), this.#core.views.stable(sourceOf(value)));
    let bytes = 0;
    for (const [name, { length }] of change) bytes += entryBytes(name, 0) + length;
    this.#core.engine.checkLength(bytes);
    this.#value.update(() => (change.size === 0 ? { result: null } : { result: null, change }), expiresAtMs);
  }

  /** Stores the values of a packed buffer under `names`, all or none. Missing values are skipped. */
  setPacked(names: readonly string[], { bytes, offsets, lengths }: Packed, options?: TtlOptions): void {
    checkArray("names", names);
    if (offsets.length !== names.length || lengths.length !== names.length)
      throw new RangeError(`${names.length} names need as many offsets and lengths`);
    const chunks = names.flatMap((name, index) => {
      if (lengths[index] === MISSING) return [];
      const offset = checkedInteger("an offset", offsets[index] as number, 0, bytes.length);
      const length = checkedInteger("a length", lengths[index] as number, 0, bytes.length - offset);
      return [[name, bytes.subarray(offset, offset + length)] as const];
    });
    this.setMany(chunks, options);
  }

  /** Removes chunks. Returns how many existed. */
  delete(names: string | readonly string[]): number {
    const wanted = (typeof names === "string" ? [names] : names).map(binaryOf);
    return this.#value.update(({ byName }) => {
      const change = new Map(wanted.filter((name) => byName.has(name)).map((name) => [name, null]));
      return change.size === 0
        ? { result: 0 }
        : { result: change.size, change, empties: change.size === byName.size };
    });
  }
}

limitArguments(StoreSession.prototype, {
  sync: {
    names: 0,
    has: 1,
    get: 1,
    getView: 1,
    getManyViews: 1,
    delete: 1,
    getPacked: 2,
    setMany: 2,
    set: 3,
    setPacked: 3,
  },
  async: {},
});
