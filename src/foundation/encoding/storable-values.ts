/**
 * Reduces a program's value to plain data that MessagePack returns unchanged, or refuses it. The result is a copy, so each getter and
 * each `toJSON` runs once and the encoder sees only what was checked here.
 *
 * The result uses only the tags of `tagged-collections.ts`, which every release with typed values reads.
 */
import { types } from "node:util";
import { VALUE_BYTES_MAX } from "../../foundation/base/limits.ts";
import { NESTING_MAX } from "./messagepack-check.ts";
import { NEGATIVE_ZERO } from "./messagepack-exact.ts";
import { MAP, OBJECT, SET } from "./tagged-collections.ts";

/** msgpackr writes the number of an object's fields in 16 bits. */
const FIELDS_MAX = 0xffff;
/** Readers accept extensions of up to 65,535 bytes. */
const BIGINT_BITS_MAX = 0xffff * 8;
const LONE_SURROGATE = /\p{Surrogate}/u;

export interface Storable {
  readonly data: unknown;
  /** Whether `data` must be passed through `untagCollections` after decoding. */
  readonly isTagged: boolean;
}

/** Throws `TypeError` for a value that would not be read back as it is. */
export function storable(value: unknown): Storable {
  const reduction = new Reduction();
  return { data: reduction.of(value, 0), isTagged: reduction.isTagged };
}

/** Throws `TypeError` for a string that UTF-8 cannot represent. */
export function checkedText(text: string): string {
  if (LONE_SURROGATE.test(text))
    throw new TypeError("a string with a lone surrogate cannot be stored; toWellFormed() replaces it");
  return text;
}

class Reduction {
  isTagged = false;
  /** The parts visited so far, each of at least one byte. The count bounds the work for a value that repeats the same objects. */
  #parts = 0;

  /** Reduces a value to plain data. `depth` is the number of MessagePack containers around it. */
  of(given: unknown, depth: number): unknown {
    if (++this.#parts > VALUE_BYTES_MAX)
      throw new TypeError(`a value of more than ${VALUE_BYTES_MAX} bytes cannot be stored`);
    if (depth > NESTING_MAX) throw tooDeep();
    const value = afterToJson(given);
    if (typeof value !== "object" || value === null) return this.#primitive(value);
    if (Array.isArray(value)) return this.#items(value, depth + 1);
    // These tests also recognise objects of another realm, such as the sandbox of a test runner.
    if (types.isUint8Array(value)) return new Uint8Array(value.buffer, value.byteOffset, value.length);
    if (types.isDate(value)) return new Date(value.getTime());
    if (types.isMap(value)) return this.#tagged(MAP, value, depth);
    if (types.isSet(value)) return this.#tagged(SET, value, depth);
    return this.#fields(value, depth);
  }

  #primitive(value: unknown): unknown {
    if (typeof value === "string") return checkedText(value);
    if (typeof value === "function" || typeof value === "symbol")
      throw new TypeError(`a ${typeof value} cannot be stored`);
    if (typeof value === "bigint" && BigInt.asIntN(64, value) !== value) checkWidth(value);
    // Members of sets are compared by their bytes, and the stored format sets the flag for NaN.
    if (Number.isNaN(value)) this.isTagged = true;
    return Object.is(value, -0) ? NEGATIVE_ZERO : value;
  }

  #items(items: Iterable<unknown>, depth: number): unknown[] {
    const reduced: unknown[] = [];
    for (const item of items) reduced.push(this.of(item, depth));
    return reduced;
  }

  #tagged(tag: string, items: Iterable<unknown>, depth: number): object {
    if (depth + 1 > NESTING_MAX) throw tooDeep();
    this.isTagged = true;
    return { [tag]: this.#items(items, depth + 2) };
  }

  #fields(value: object, depth: number): object {
    const fields = Object.entries(value).filter(
      ([name, field]) => name !== "toJSON" || typeof field !== "function",
    );
    const kind = Object.prototype.toString.call(value).slice("[object ".length, -1);
    if (isOpaque(value) || (kind !== "Object" && fields.length === 0))
      throw new TypeError(`a ${kind} cannot be stored`);
    if (needsPairs(fields)) return this.#tagged(OBJECT, fields, depth);
    const reduced: Record<string, unknown> = {};
    for (const [name, field] of fields) reduced[checkedText(name)] = this.of(field, depth + 1);
    return reduced;
  }
}

/** Applies `toJSON`, and that of its result in turn, so that a wrapper cannot expose what the wrapped object hides. */
function afterToJson(given: unknown): unknown {
  let value = given;
  for (let calls = 0; calls < NESTING_MAX; calls++) {
    const toJson = toJsonOf(value);
    if (toJson === null) return value;
    const result: unknown = toJson.call(value);
    // A spread copy of an object also has its `toJSON` field.
    if (result === value || (toJsonOf(result) === toJson && Object.hasOwn(result as object, "toJSON")))
      return result;
    value = result;
  }
  throw tooDeep();
}

/** Returns the `toJSON` to apply, or null. Dates and bytes are stored as such, although they have a built-in `toJSON`. */
function toJsonOf(value: unknown): (() => unknown) | null {
  if (typeof value !== "object" || value === null) return null;
  const { toJSON } = value as { readonly toJSON?: unknown };
  if (typeof toJSON !== "function" || types.isUint8Array(value)) return null;
  return types.isDate(value) && toJSON === builtInOf(value).toJSON ? null : (toJSON as () => unknown);
}

/** `Date.prototype` of the realm of `date`. */
function builtInOf(date: object): { readonly toJSON?: unknown } {
  let prototype = date;
  while (!Object.hasOwn(prototype, "getUTCDay")) prototype = Object.getPrototypeOf(prototype);
  return prototype;
}

/** Whether the content of `value` is not in its fields. */
function isOpaque(value: object): boolean {
  return (
    ArrayBuffer.isView(value) ||
    value instanceof Error ||
    types.isNativeError(value) ||
    types.isBoxedPrimitive(value) ||
    types.isRegExp(value) ||
    types.isPromise(value)
  );
}

/** Whether an object would be misread as a MessagePack map: msgpackr renames `__proto__`, and calls `toJSON` unless `constructor` is `Object`. */
function needsPairs(fields: readonly (readonly [string, unknown])[]): boolean {
  const has = (wanted: string): boolean => fields.some(([name]) => name === wanted);
  return (
    fields.length > FIELDS_MAX ||
    fields.some(([name]) => name.startsWith("\0") || name === "__proto__") ||
    (has("toJSON") && has("constructor"))
  );
}

function checkWidth(value: bigint): void {
  // The encoder may round the length up to a multiple of 64 bits.
  const bits = BIGINT_BITS_MAX - 64;
  if (BigInt.asIntN(bits, value) !== value)
    throw new TypeError(`a bigint of more than ${bits} bits cannot be stored`);
}

function tooDeep(): TypeError {
  return new TypeError(`a value that is circular or nested more than ${NESTING_MAX} deep cannot be stored`);
}
