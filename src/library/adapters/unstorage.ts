/**
 * A driver for unstorage, backed by a node or client.
 */

import { types } from "node:util";
import { checkOptions } from "../../requests/contracts/call-options.ts";
import type { CremaCache } from "../api/crema-cache.ts";
import { OwnKeys } from "./own-keys.ts";

/** Options of {@link cremaDriver}. */
export interface CremaDriverOptions {
  /** Key prefix, followed by a colon. Default `storage`. */
  readonly prefix?: string;
  /** Default time to live, in seconds as elsewhere in unstorage. Default: that of the node or client. */
  readonly ttl?: number;
}

/** Options for one item. `ttl` is in seconds. */
interface ItemOptions {
  readonly ttl?: number;
}

type RawValue = string | ArrayBuffer | ArrayBufferView;

const OPTIONS: Readonly<Record<keyof CremaDriverOptions, true>> = Object.freeze({ prefix: true, ttl: true });

/** Use as `createStorage({ driver: cremaDriver(client) })`. The driver does not close the node or client. */
export function cremaDriver(cache: CremaCache, options: CremaDriverOptions = {}) {
  checkOptions(options, OPTIONS);
  const { prefix = "storage" } = options;
  const keyOf = (key: string): string => `${prefix}:${key}`;
  const put = async (key: string, value: string | Uint8Array, { ttl = options.ttl }: ItemOptions = {}) => {
    const ttlMs = ttl === Number.POSITIVE_INFINITY ? 0 : Number(ttl) * 1_000;
    await cache.put(keyOf(key), value, ttl === undefined ? {} : { ttlMs });
  };
  // Any string may be an item, so only collections are recognized as other data.
  const own = new OwnKeys(cache, "an item", /^/);
  const under = (base: string) => cache.namespace(keyOf(base).replace(/:$/, ""));
  return {
    name: "crema",
    options,
    hasItem: (key: string) => cache.contains(keyOf(key)),
    getItem: (key: string) => cache.consistentGet(keyOf(key)),
    getItemRaw: async (key: string): Promise<Buffer | null> => {
      const bytes = await cache.consistentGetBytes(keyOf(key));
      return bytes && Buffer.from(bytes.buffer, bytes.byteOffset, bytes.length);
    },
    setItem: put,
    setItemRaw: (key: string, value: RawValue, itemOptions?: ItemOptions) =>
      put(key, rawOf(value), itemOptions),
    removeItem: async (key: string) => void (await own.delete(keyOf(key))),
    /** Returns the remaining time to live, in seconds. */
    getMeta: async (key: string): Promise<{ ttl?: number } | null> => {
      const found = await cache.getVersioned(keyOf(key));
      if (found === null) return null;
      return found.ttlMs === null ? {} : { ttl: found.ttlMs / 1_000 };
    },
    getKeys: async (base = "") => {
      const keys: string[] = [];
      for await (const key of under(base).keys()) keys.push(base + key);
      return keys;
    },
    clear: (base = "") => own.clear(under(base).name),
  };
}

function rawOf(value: RawValue): string | Uint8Array {
  if (ArrayBuffer.isView(value)) return new Uint8Array(value.buffer, value.byteOffset, value.byteLength);
  return types.isArrayBuffer(value) ? new Uint8Array(value) : value;
}
