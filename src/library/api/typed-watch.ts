/** The watch of a namespace: changes with keys relative to the namespace, and with decoded values. */

import { CremaError } from "../../foundation/base/errors.ts";
import { binaryFromBytes, textFromBinary } from "../../storage/shard-codec/binary-text.ts";
import type { WatchChange } from "../../streams/changes/watch-feed.ts";
import type { Watch } from "../../streams/changes/watch-reader.ts";

/** A change reported by {@link Namespace.watch}. The key lacks the prefix of the namespace, and is empty for `clear`. */
export type TypedChange<Value> = Pick<WatchChange, "shard" | "revision" | "key"> &
  (
    | { readonly type: "put"; readonly value: Value }
    | {
        readonly type: Exclude<WatchChange["type"], "put">;
        readonly value: null;
        /** A value that cannot be decoded is reported as `update`, with this CREMA_WRONG_TYPE error. The watch continues. */
        readonly error?: CremaError;
      }
  );

/** Decodes the value of a full key. Throws CREMA_WRONG_TYPE. */
export type Decode<Value> = (key: string, bytes: Uint8Array) => Value;

/** Decodes a value as UTF-8 text, as `get` does. */
export const decodeText: Decode<string> = (_key, bytes) => textFromBinary(binaryFromBytes(bytes));

export function typedWatch<Value>(
  watch: Watch,
  namespacePrefix: string,
  decode: Decode<Value>,
): Watch<TypedChange<Value>> {
  const typedChange = ({ shard, revision, type, key, bytes }: WatchChange): TypedChange<Value> => {
    const place = { shard, revision, key: key.slice(namespacePrefix.length) };
    if (type !== "put" || !bytes) return { ...place, type: type === "put" ? "update" : type, value: null };
    try {
      return { ...place, type, value: decode(key, bytes) };
    } catch (error) {
      if (!(error instanceof CremaError)) throw error;
      return { ...place, type: "update", value: null, error };
    }
  };
  return {
    started: watch.started,
    get isLive() {
      return watch.isLive;
    },
    get position() {
      return watch.position;
    },
    async next() {
      const result = await watch.next();
      return result.done === true ? result : { done: false, value: typedChange(result.value) };
    },
    async return() {
      await watch[Symbol.asyncDispose]();
      return { done: true, value: undefined };
    },
    [Symbol.asyncDispose]: () => watch[Symbol.asyncDispose](),
    [Symbol.asyncIterator]() {
      return this;
    },
  };
}
