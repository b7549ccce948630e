/** How typed values are stored, and read again. */
// @public
import { CremaError } from "../../foundation/base/errors.ts";
import { addInt64, parseInt64 } from "../../foundation/base/integer-text.ts";
import {
  bytesFromBinary,
  isAscii,
  pooledBytesFromBinary,
  textFromBinary,
} from "../../storage/shard-codec/binary-text.ts";
import type { StringValue } from "../../storage/store/value-table.ts";
import type { Codec } from "./cache-api.ts";
import { binaryOf, type CacheValue } from "./cache-values.ts";
import { checkSchema, isSameOutput, type StandardSchema, validated } from "./value-schema.ts";

/**
 * `packed` stores strings as they are and other values as MessagePack: objects, arrays, `Date`, `Uint8Array`, bigint,
 * `Map` and `Set`. `json` suits programs in other languages. A {@link Codec} defines a custom encoding.
 */
export type CodecChoice<Value> = "packed" | "json" | Codec<Value>;

const UTF8 = new TextDecoder("utf-8", { fatal: true });
const EXACT_UTF8 = new TextDecoder("utf-8", { fatal: true, ignoreBOM: true });
const LOSSY_KINDS = /^(?:Map|Set|Error|RegExp|Promise|\w+Array)$/;
const JSON_CODEC: Codec<unknown> = Object.freeze({
  encode(value: unknown): string {
    const text = JSON.stringify(value, refuseLoss);
    if (text === undefined) throw new TypeError(`a value of type ${typeof value} cannot be encoded as JSON`);
    return text;
  },
  decode: (bytes: Uint8Array): unknown => JSON.parse(UTF8.decode(bytes)),
});

/** Refuses the values for which JSON would store `null`, or an object without their contents. */
function refuseLoss(_field: string, value: unknown): unknown {
  if (typeof value === "number" && !Number.isFinite(value)) throw notJson(String(value));
  if (typeof value !== "object" || value === null || Array.isArray(value)) return value;
  const kind = Object.prototype.toString.call(value).slice("[object ".length, -1);
  if (kind === "Object" || !(LOSSY_KINDS.test(kind) || Object.keys(value).length === 0)) return value;
  throw notJson(`a value of type ${kind}`);
}

function notJson(what: string): TypeError {
  return new TypeError(`${what} cannot be encoded as JSON; convert it first, or use another codec`);
}

/** Provides the `packed` codec: a node, a client or an embedded store. */
interface PackedSource {
  readonly cache: { readonly packed: Codec<unknown> };
}

/** The error for a stored value that its codec can decode, but that fails the schema. */
export class SchemaMismatch extends CremaError {}

export class ValueCodec<Value> {
  readonly #source: () => PackedSource;
  /** null: `packed`, which is loaded with the first node or client. */
  readonly #given: Codec<Value> | null;
  readonly #schema: StandardSchema<Value> | undefined;
  readonly #storesParsed: boolean;

  constructor(
    source: () => PackedSource,
    codec: CodecChoice<Value> = "packed",
    schema?: StandardSchema<Value>,
    storesParsed = schema !== undefined,
  ) {
    if (typeof codec === "string" && codec !== "packed" && codec !== "json")
      throw new TypeError(
        `codec must be 'packed', 'json' or an object with encode and decode, got '${codec}'`,
      );
    if (schema !== undefined) checkSchema(schema);
    else if (storesParsed) throw new TypeError("storeParsed requires a schema");
    this.#storesParsed = storesParsed;
    this.#schema = schema;
    this.#source = source;
    this.#given = codec === "packed" ? null : codec === "json" ? (JSON_CODEC as Codec<Value>) : codec;
  }

  get #codec(): Codec<Value> {
    return this.#given ?? (this.#source().cache.packed as Codec<Value>);
  }

  /** Throws `TypeError` for what it cannot store, or what the schema would refuse when it is read. */
  encode(value: Value): CacheValue {
    if (this.#storesParsed) return this.#encodeOutput(this.validate(value));
    const encoded = this.#codec.encode(value);
    if (this.#schema === undefined) return encoded;
    // The schema sees the decoded value, as a reader's will, because a codec may change it: JSON turns a Date into a string.
    const bytes = bytesFromBinary(binaryOf(encoded));
    validated(this.#schema, this.#codec.decode(new Uint8Array(bytes)));
    return bytes;
  }

  /** Reads apply the schema too, so an output can be stored only if the schema leaves it unchanged. */
  #encodeOutput(output: Value): CacheValue {
    const bytes = bytesFromBinary(binaryOf(this.#codec.encode(output)));
    const refusal = "the output of the schema must read back as itself";
    const advice = "pass storeParsed: false to store the input instead";
    try {
      if (isSameOutput(output, this.validate(this.#codec.decode(new Uint8Array(bytes))))) return bytes;
    } catch (cause) {
      throw new TypeError(`${refusal}, but ${reasonOf(cause)}; ${advice}`, { cause });
    }
    throw new TypeError(`${refusal}, but a transform or the codec changes it; ${advice}`);
  }

  /**
   * The value with which a new counter begins, if shards can add to it. Otherwise null: the caller must read the counter, and write
   * the result of {@link add}.
   */
  get zeroForShards(): CacheValue | null {
    if (this.#schema !== undefined) return null;
    if (this.#given === JSON_CODEC) return "0";
    return this.#given === null ? this.#codec.encode(0 as Value) : null;
  }

  /**
   * Adds to the counter in the binary string `stored`, which is null for a new one. Decimal text stays text, and any other counter is a number
   * or bigint of the codec. Throws CREMA_WRONG_TYPE for another value or an overflow, and `TypeError` if the schema refuses the sum.
   */
  add(
    key: string,
    stored: string | null,
    by: number | bigint,
  ): { sum: number | bigint; encoded: CacheValue } {
    // The bytes of a custom codec may look like decimal text by chance.
    const isBuiltIn = this.#given === null || this.#given === JSON_CODEC;
    const text = stored !== null && isBuiltIn ? parseInt64(stored) : null;
    const old = stored === null ? 0 : (text ?? this.decodeInput(key, bytesFromBinary(stored)));
    const isInteger = typeof old === "bigint" || Number.isSafeInteger(old);
    if (!isInteger) throw new CremaError("CREMA_WRONG_TYPE", `the value at '${key}' is not a 64-bit integer`);
    const sum = addInt64(old as number | bigint, by);
    if (sum === null) throw new CremaError("CREMA_WRONG_TYPE", "the sum would not fit 64 bits");
    const isText = text !== null || this.#given === JSON_CODEC;
    if (isText && this.#schema === undefined) return { sum, encoded: String(sum) };
    const value =
      text !== null && this.#given === null ? String(sum) : typeof old === "bigint" ? BigInt(sum) : sum;
    return { sum, encoded: this.encode(value as Value) };
  }

  /** Returns the output of the schema for a value that is not stored. Throws `TypeError` if it is invalid. */
  validate(value: Value): Value {
    return this.#schema === undefined ? value : validated(this.#schema, value);
  }

  /** Throws CREMA_WRONG_TYPE for what was stored otherwise, or fails the schema. `key`: where it was found. */
  decode(key: string, bytes: Uint8Array): Value {
    return this.#checked(key, bytes, decodeBytes);
  }

  /** Like {@link decode}, for a value as a shard returns it. The built-in codecs read ASCII text without converting it to bytes. */
  decodeStored(key: string, stored: StringValue): Value {
    const given = this.#given;
    return this.#checked(
      key,
      stored,
      given === null ? decodePacked : given === JSON_CODEC ? decodeJson : decodeCopy,
    );
  }

  #checked<Input>(key: string, input: Input, decode: (codec: Codec<Value>, input: Input) => Value): Value {
    let Failure = CremaError;
    try {
      const stored = decode(this.#codec, input);
      Failure = SchemaMismatch;
      return this.validate(stored);
    } catch (cause) {
      throw new Failure("CREMA_WRONG_TYPE", `the value at '${key}' cannot be decoded: ${reasonOf(cause)}`, {
        cause,
      });
    }
  }

  /** Like {@link decode}, but returns the value as it is stored, without the defaults and transforms of the schema. */
  decodeInput(key: string, bytes: Uint8Array): unknown {
    if (this.#schema === undefined) return this.decode(key, bytes);
    // The value is decoded twice, because a transform may modify its argument.
    this.decode(key, new Uint8Array(bytes));
    return this.#codec.decode(bytes);
  }
}

/** Decodes a value as a shard returns it. `packed` must be the built-in codec of that name, which stores text as it is. */
export function decodePacked<Value>(packed: Codec<Value>, stored: StringValue): Value {
  if (typeof stored !== "string") return decodeCopy(packed, stored);
  return isAscii(stored) ? (textFromBinary(stored) as Value) : packed.decode(pooledBytesFromBinary(stored));
}

/** Decodes text that is written back, for which replacing a malformed sequence would corrupt the value. Throws CREMA_WRONG_TYPE. */
export function decodeExactText(key: string, bytes: Uint8Array): string {
  try {
    return EXACT_UTF8.decode(bytes);
  } catch (cause) {
    const message = `the value at '${key}' is not UTF-8 text; update it through a namespace with its codec`;
    throw new CremaError("CREMA_WRONG_TYPE", message, { cause });
  }
}

function decodeJson<Value>(json: Codec<Value>, stored: StringValue): Value {
  if (typeof stored !== "string") return decodeCopy(json, stored);
  return isAscii(stored) ? JSON.parse(stored) : json.decode(pooledBytesFromBinary(stored));
}

/** A custom codec may keep its argument, so it gets bytes of its own. */
function decodeCopy<Value>(codec: Codec<Value>, stored: StringValue): Value {
  return codec.decode(bytesFromBinary(stored));
}

function decodeBytes<Value>(codec: Codec<Value>, bytes: Uint8Array): Value {
  return codec.decode(bytes);
}

function reasonOf(cause: unknown): string {
  return cause instanceof Error ? cause.message : String(cause);
}
