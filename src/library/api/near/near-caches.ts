/**
 * What the namespaces of one node or client keep near. A program may ask for the same namespace again and again: with the same options it gets the
 * values that are there.
 */
import type { Codec } from "../cache-api.ts";
import type { WatchedSource } from "../data-source.ts";
import { NearCache, type NearOptions } from "./near-cache.ts";

interface Known<Value> {
  readonly codec: string | Codec<Value>;
  readonly schema: object | undefined;
  readonly options: string;
  readonly cache: NearCache<Value>;
}

export class NearCaches {
  readonly #source: () => WatchedSource;
  /** By prefix of the keys. */
  readonly #known = new Map<string, Known<unknown>[]>();

  constructor(source: () => WatchedSource) {
    this.#source = source;
  }

  /** Throws for options that mean nothing. */
  cacheOf<Value>(
    prefix: string,
    codec: string | Codec<Value>,
    options: NearOptions,
    decode: (key: string, bytes: Uint8Array) => Value,
    schema?: object,
  ): NearCache<Value> {
    const known = (this.#known.get(prefix) ?? []) as Known<Value>[];
    const shape = JSON.stringify(options, Object.keys(options).sort());
    const same = known.find(
      (each) => each.codec === codec && each.schema === schema && each.options === shape,
    );
    if (same !== undefined) return same.cache;
    const cache = new NearCache(this.#source, prefix, decode, options);
    this.#known.set(prefix, [...known, { codec, schema, options: shape, cache }] as Known<unknown>[]);
    return cache;
  }
}
