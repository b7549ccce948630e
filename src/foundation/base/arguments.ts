/**
 * Reads the arguments of public methods, which plain JavaScript may give in any type. A value with one clear meaning is converted, such as
 * a number from an environment variable or a numeric id as a key. Any other is refused, so that it is never misread.
 */

const NEGATIVE_WORD = /^\s*(false|no|off|0|null|undefined)\s*$/i;
/**
 * Matches the default string form of objects, and the replacement character for invalid UTF-8. Either would map different values
 * to the same key.
 */
const AMBIGUOUS_TEXT = /\[object \w+\]|\uFFFD/;

/** Returns a number, or the number in a string. Throws `RangeError` for anything else, including NaN. */
export function numberArgument(name: string, value: unknown): number {
  const number = typeof value === "string" && value.trim() !== "" ? Number(value) : value;
  if (typeof number === "number" && !Number.isNaN(number)) return number;
  throw new RangeError(`${name} must be a number, got ${describe(value)}`);
}

/** Returns whether `value` is truthy. Throws `TypeError` for a string such as "false", which would count as true. */
export function flagArgument(name: string, value: unknown): boolean {
  if (typeof value === "string" && NEGATIVE_WORD.test(value))
    throw new TypeError(`${name} must be true or false, got ${describe(value)}`);
  return Boolean(value);
}

/**
 * Returns the text of a key or name. Numbers and objects with a text of their own, such as the ids of a database, are accepted. Throws
 * `TypeError` for values that would collide with others: undefined, null, NaN, functions and plain objects.
 */
export function nameArgument(name: string, value: unknown): string {
  const text = nameOrNull(value);
  if (text === null) throw new TypeError(`${name} must be a string, got ${describe(value)}`);
  return text;
}

/** Like {@link nameArgument}, for a lookup, in which an invalid key finds nothing. */
export function nameOrNull(value: unknown): string | null {
  if (typeof value === "string") return value;
  const isMissing = value === undefined || value === null || Number.isNaN(value);
  if (isMissing || typeof value === "function" || typeof value === "symbol") return null;
  return AMBIGUOUS_TEXT.test(`${value}`) ? null : `${value}`;
}

/** Throws `TypeError` unless `value` is an object. A string in its place would be read as a list of characters. */
export function objectArgument<Value>(name: string, value: Value): Value {
  if (typeof value === "object" && value !== null) return value;
  throw new TypeError(`${name} must be an array or another object, got ${describe(value)}`);
}

/** Returns the entries of a record. A `Map` is accepted too, which would otherwise count as empty. */
export function recordEntries<Value>(
  name: string,
  record: Readonly<Record<string, Value>>,
): [string, Value][] {
  return Object.prototype.toString.call(objectArgument(name, record)) === "[object Map]"
    ? [...(record as unknown as Map<string, Value>)]
    : Object.entries(record);
}

/** Returns whether `value` is a `Uint8Array` of any realm. Under jsdom, even a `Buffer` is no instance of the global `Uint8Array`. */
export function isBytes(value: unknown): value is Uint8Array {
  return (
    value instanceof Uint8Array ||
    (ArrayBuffer.isView(value) && Reflect.get(value, Symbol.toStringTag) === "Uint8Array")
  );
}

/** Describes a refused value for an error message. A string is named as one, because "5000" would look like a number. */
export function describe(value: unknown): string {
  if (typeof value === "string") return `the string ${JSON.stringify(value.slice(0, 40))}`;
  if (typeof value === "function") return "a function";
  return typeof value === "object" && value !== null ? "an object" : String(value);
}
