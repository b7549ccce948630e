/** Checks of arguments that several methods share. */

import { Buffer } from "node:buffer";
import { types } from "node:util";
import { objectArgument } from "../../foundation/base/arguments.ts";

/** Throws `RangeError` unless `value` is an integer from `min` to `max`. */
export function checkedInteger(name: string, value: number, min: number, max: number): number {
  if (!Number.isInteger(value) || value < min || value > max)
    throw new RangeError(`${name} must be an integer from ${min} to ${max}, got ${value}`);
  return value;
}

/** Throws `RangeError` unless `by` is a safe integer or a 64-bit bigint. */
export function checkStep(by: number | bigint): void {
  if (typeof by === "bigint" ? BigInt.asIntN(64, by) !== by : !Number.isSafeInteger(by))
    throw new RangeError(`by must be a safe integer or a bigint of 64 bits, got ${by}`);
}

export function checkArray(name: string, value: unknown): void {
  if (!Array.isArray(value)) throw new TypeError(`${name} must be an array`);
}

/** Collects the entries of a batch. An iterator may reuse its buffers for the next entry, so those are copied. */
export function collectEntries<Name, Value>(
  entries: Iterable<readonly [Name, Value]>,
): Iterable<readonly [Name, Value]> {
  if (Array.isArray(entries)) for (const entry of entries) objectArgument("an entry", entry);
  if (Array.isArray(entries) || entries instanceof Map) return entries;
  const copies: [Name, Value][] = [];
  for (const entry of entries) {
    const [name, value] = objectArgument("an entry", entry);
    copies.push([copyOf(name), copyOf(value)]);
  }
  return copies;
}

function copyOf<Input>(input: Input): Input {
  return typeof input !== "string" && types.isUint8Array(input) ? (Buffer.from(input) as Input) : input;
}
