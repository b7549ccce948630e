/**
 * Codecs for the structured values that calls between nodes carry. One codec gives a value its type, its form on the wire and its validation.
 *
 * Decoders ignore the fields that they do not know, so a release may append one. That field needs {@link optional} or {@link nullable},
 * because the previous release omits it.
 */
import { isBytes } from "../base/arguments.ts";
import * as ids from "../base/ids.ts";
import { WireError } from "./wire-error.ts";

/** Converts between a typed value and a plain one that MessagePack can carry. */
export interface Codec<Value> {
  encode(value: Value): unknown;
  /** Throws `WireError` if `data` is malformed. */
  decode(data: unknown): Value;
}

/** The type that a codec decodes. */
export type ValueOf<Of> = Of extends { decode(data: unknown): infer Value } ? Value : never;
type Optional = { readonly isOptional: true };
type Fields = Readonly<Record<string, Codec<unknown>>>;
type ObjectOf<Of extends Fields> = {
  readonly [Name in keyof Of as Of[Name] extends Optional ? never : Name]: ValueOf<Of[Name]>;
} & {
  readonly [Name in keyof Of as Of[Name] extends Optional ? Name : never]?: Exclude<
    ValueOf<Of[Name]>,
    undefined
  >;
};

/** Throws the `WireError` for a value that is not what was `expected`. */
export function refuse(expected: string): never {
  throw new WireError(`expected ${expected}`, 0);
}

/** A value that is sent as it is, and accepted if `isValid` holds. */
export function checked<Value>(expected: string, isValid: (data: unknown) => boolean): Codec<Value> {
  return { encode: (value) => value, decode: (data) => (isValid(data) ? (data as Value) : refuse(expected)) };
}

/** A value that is not validated, because it is only displayed or its consumer validates it. */
export function unchecked<Value = unknown>(): Codec<Value> {
  return checked("", () => true);
}

/** A value that is converted, and then sent by `codec`. */
export function mapped<Sent, Value>(
  codec: Codec<Sent>,
  decode: (sent: Sent) => Value,
  encode: (value: Value) => NoInfer<Sent>,
): Codec<Value> {
  return { encode: (value) => codec.encode(encode(value)), decode: (data) => decode(codec.decode(data)) };
}

/** The values of `codec` for which `isValid` holds. */
export function where<Value>(
  codec: Codec<Value>,
  expected: string,
  isValid: (value: Value) => boolean,
): Codec<Value> {
  return mapped(
    codec,
    (value) => (isValid(value) ? value : refuse(expected)),
    (value) => value,
  );
}

/** No value. It is sent as null, and anything is accepted. */
export const none: Codec<null> = { encode: () => null, decode: () => null };
/** A boolean that is false unless it is true, so it may be absent. */
export const flag: Codec<boolean> = { encode: (value) => value, decode: (data) => data === true };
export const boolean = checked<boolean>("a boolean", (data) => typeof data === "boolean");
export const number = checked<number>("a number", (data) => typeof data === "number");
/** A number that is not negative. It may be fractional or infinite. */
export const amount = where(number, "a number >= 0", (value) => value >= 0);
export const natural = integer(0, Number.MAX_SAFE_INTEGER);
export const string = checked<string>("a string", (data) => typeof data === "string");
export const strings = list(string);
export const bytes = checked<Uint8Array>("bytes", isBytes);
const hex64 = where(string, "16 hexadecimal digits", ids.isHex64);
export const nodeId = mapped(hex64, ids.nodeId, String);
export const bootNonce = mapped(hex64, ids.bootNonce, String);
export const clusterId = mapped(hex64, ids.clusterId, String);
export const shardId = mapped(integer(0, ids.SHARDS_MAX - 1), ids.shardId, Number);
export const groupId = mapped(integer(0, ids.SHARDS_MAX), ids.groupId, Number);
export const shardCount = integer(0, ids.SHARDS_MAX);

/** An integer within inclusive bounds. */
export function integer(min: number, max: number): Codec<number> {
  const isValid = (value: number): boolean => Number.isInteger(value) && value >= min && value <= max;
  return where(number, `an integer from ${min} to ${max}`, isValid);
}

export function stringUpTo(lengthMax: number): Codec<string> {
  return where(string, `at most ${lengthMax} characters`, ({ length }) => length <= lengthMax);
}

/** One of `choices`. If there is a `fallback`, it stands for anything else, such as a choice of a later release. */
export function oneOf<const Choice>(choices: readonly Choice[], fallback?: NoInfer<Choice>): Codec<Choice> {
  const other = (): Choice => (fallback === undefined ? refuse(choices.join(" or ")) : fallback);
  return { encode: (value) => value, decode: (data) => choices.find((each) => each === data) ?? other() };
}

/** A value or null. An absent value is decoded as null. */
export function nullable<Value>(codec: Codec<Value>): Codec<Value | null> {
  return {
    encode: (value) => (value === null ? null : codec.encode(value)),
    decode: (data) => (data == null ? null : codec.decode(data)),
  };
}

/** A field that may be missing. It is then sent as `absent`, which by default omits it from the end of a row. */
export function optional<Value>(codec: Codec<Value>, absent?: null): Codec<Value | undefined> & Optional {
  return {
    isOptional: true,
    encode: (value) => (value === undefined ? absent : codec.encode(value)),
    decode: (data) => (data === undefined || data === absent ? undefined : codec.decode(data)),
  };
}

export function list<Item>(item: Codec<Item>, lengthMax = Number.POSITIVE_INFINITY): Codec<readonly Item[]> {
  return {
    encode: (items) => items.map((each) => item.encode(each)),
    decode: (data) => arrayIn(data, lengthMax).map((each) => item.decode(each)),
  };
}

/** An array with one codec for each position. */
export function tuple<const Of extends readonly Codec<unknown>[]>(
  ...codecs: Of
): Codec<{ readonly [At in keyof Of]: ValueOf<Of[At]> }>;
export function tuple(...codecs: readonly Codec<unknown>[]): Codec<readonly unknown[]> {
  return {
    encode(values) {
      const data = codecs.map((codec, at) => codec.encode(values[at]));
      return data.slice(0, data.findLastIndex((each) => each !== undefined) + 1);
    },
    decode: (data) => codecs.map((codec, at) => codec.decode(arrayIn(data)[at])),
  };
}

/** An object that is sent as the array of its fields. The order of `fields` is therefore part of the protocol. */
export function row<Of extends Fields>(fields: Of): Codec<ObjectOf<Of>>;
export function row(fields: Fields): Codec<object> {
  const names = Object.keys(fields);
  return mapped(
    tuple(...Object.values(fields)),
    (values) => objectOf(names, (_, at) => values[at]),
    (value) => names.map((name) => value[name]),
  );
}

/** An object that is sent with the names of its fields. */
export function record<Of extends Fields>(fields: Of): Codec<ObjectOf<Of>>;
export function record(fields: Fields): Codec<object> {
  const names = Object.keys(fields);
  return {
    encode: (value) => objectOf(Object.keys(value), (name) => fields[name]?.encode(fieldIn(value, name))),
    decode: (data) => objectOf(names, (name) => fields[name]?.decode(fieldIn(data, name))),
  };
}

/** One of several records. Its field `tag` names the variant, and all variants have the `shared` fields. */
export function union<Tag extends string, Shared extends Fields, Of extends Readonly<Record<string, Fields>>>(
  tag: Tag,
  shared: Shared,
  variants: Of,
): Codec<{ [Name in keyof Of]: Readonly<Record<Tag, Name>> & ObjectOf<Shared & Of[Name]> }[keyof Of]>;
export function union(
  tag: string,
  shared: Fields,
  variants: Readonly<Record<string, Fields>>,
): Codec<unknown> {
  const codecs = new Map<unknown, Codec<unknown>>(
    Object.entries(variants).map(([name, own]) => [name, record({ [tag]: string, ...shared, ...own })]),
  );
  const codecOf = (data: unknown): Codec<unknown> =>
    codecs.get(fieldIn(data, tag)) ?? refuse(`a known ${tag}`);
  return { encode: (value) => codecOf(value).encode(value), decode: (data) => codecOf(data).decode(data) };
}

function arrayIn(data: unknown, lengthMax = Number.POSITIVE_INFINITY): readonly unknown[] {
  if (!Array.isArray(data)) return refuse("a list");
  return data.length <= lengthMax ? data : refuse(`at most ${lengthMax} items`);
}

function fieldIn(data: unknown, name: string): unknown {
  return typeof data === "object" && data !== null ? Reflect.get(data, name) : refuse("an object");
}

function objectOf(
  names: readonly string[],
  read: (name: string, at: number) => unknown,
): Record<string, unknown> {
  const object: Record<string, unknown> = {};
  for (const [at, name] of names.entries()) {
    const value = read(name, at);
    if (value !== undefined) object[name] = value;
  }
  return object;
}
