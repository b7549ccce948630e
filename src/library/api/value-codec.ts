/** How typed values are stored, and read again. */
import { CremaError } from "../../foundation/base/errors.ts";
import { bytesFromBinary } from "../../storage/shard-codec/binary-text.ts";
import type { Codec } from "./cache-api.ts";
import { binaryOf, type CacheValue } from "./cache-values.ts";
import { checkSchema, type StandardSchema, validated } from "./value-schema.ts";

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
  readonly #schema: StandardSchema<Value> | undefined;

  constructor(
    source: () => PackedSource,
    codec: CodecChoice<Value> = "packed",
    schema?: StandardSchema<Value>,
  ) {
    if (typeof codec === "string" && codec !== "packed" && codec !== "json")
      throw new TypeError(
        `codec must be 'packed', 'json' or an object with encode and decode, got '${codec}'`,
      );
    if (schema !== undefined) checkSchema(schema);
    this.#schema = schema;
    this.#source = source;
    this.#given = codec === "packed" ? null : codec === "json" ? (JSON_CODEC as Codec<Value>) : codec;
  }

  get #codec(): Codec<Value> {
    return this.#given ?? (this.#source().cache.packed as Codec<Value>);
  }

  /** Throws `TypeError` for what it cannot store, or what the schema would refuse when it is read. */
  encode(value: Value): CacheValue {
    const encoded = this.#codec.encode(value);
    if (this.#schema === undefined) return encoded;
    // The schema sees the decoded value, as a reader's will, because a codec may change it: JSON turns a Date into a string.
    const bytes = bytesFromBinary(binaryOf(encoded));
    validated(this.#schema, this.#codec.decode(new Uint8Array(bytes)));
    return bytes;
  }

  /** Returns the output of the schema for a value that is not stored. Throws `TypeError` if it is invalid. */
  validate(value: Value): Value {
    return this.#schema === undefined ? value : validated(this.#schema, value);
  }

  /** Throws CREMA_WRONG_TYPE for what was stored otherwise, or fails the schema. `key`: where it was found. */
  decode(key: string, bytes: Uint8Array): Value {
    try {
      return this.validate(this.#codec.decode(bytes));
    } catch (cause) {
      const reason = cause instanceof Error ? cause.message : String(cause);
      throw new CremaError("CREMA_WRONG_TYPE", `the value at '${key}' cannot be decoded: ${reason}`, {
        cause,
      });
    }
  }
}
