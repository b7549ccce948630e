/** How typed values are stored, and read again. */
import { CremaError } from "../../foundation/base/errors.ts";
import type { Codec } from "./cache-api.ts";
import type { CacheValue } from "./cache-values.ts";

/**
 * `packed` stores strings as they are and other values as MessagePack: objects, arrays, `Date`, `Uint8Array`, bigint,
 * `Map` and `Set`. `json` suits programs in other languages. A {@link Codec} defines a custom encoding.
 */
export type CodecChoice<Value> = "packed" | "json" | Codec<Value>;

const JSON_CODEC: Codec<unknown> = Object.freeze({
  encode(value: unknown): string {
    const text = JSON.stringify(value);
    if (text === undefined) throw new TypeError(`a value of type ${typeof value} cannot be encoded as JSON`);
    return text;
  },
  decode: (bytes: Uint8Array): unknown => JSON.parse(new TextDecoder("utf-8", { fatal: true }).decode(bytes)),
});

/** Provides the `packed` codec: a node, a client or an embedded store. */
interface PackedSource {
  readonly cache: { readonly packed: Codec<unknown> };
}

export class ValueCodec<Value> {
  readonly #source: () => PackedSource;
  /** null: `packed`, which is loaded with the first node or client. */
  readonly #given: Codec<Value> | null;

  constructor(source: () => PackedSource, codec: CodecChoice<Value> = "packed") {
    if (typeof codec === "string" && codec !== "packed" && codec !== "json")
      throw new TypeError(
        `codec must be 'packed', 'json' or an object with encode and decode, got '${codec}'`,
      );
    this.#source = source;
    this.#given = codec === "packed" ? null : codec === "json" ? (JSON_CODEC as Codec<Value>) : codec;
  }

  get #codec(): Codec<Value> {
    return this.#given ?? (this.#source().cache.packed as Codec<Value>);
  }

  /** Throws `TypeError` for what it cannot store. */
  encode(value: Value): CacheValue {
    return this.#codec.encode(value);
  }

  /** Throws CREMA_WRONG_TYPE for what was stored otherwise. `key`: where it was found. */
  decode(key: string, bytes: Uint8Array): Value {
    try {
      return this.#codec.decode(bytes);
    } catch (cause) {
      const reason = cause instanceof Error ? cause.message : String(cause);
      throw new CremaError("CREMA_WRONG_TYPE", `the value at '${key}' cannot be decoded: ${reason}`, {
        cause,
      });
    }
  }
}
