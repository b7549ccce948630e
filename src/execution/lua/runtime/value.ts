/**
 * What a variable of a script can hold. Strings are binary strings, `nil` is undefined.
 */
import { isLongKey, LinkedFields } from "./linked-fields.ts";

export type LuaValue = undefined | boolean | number | string | LuaTable | LuaFunction | LuaUserdata;

/**
 * What a function answers: one value as it is, any other number of them in an array. This saves an array
 * for most calls.
 */
export type LuaResults = LuaValue | readonly LuaValue[];

/** No results at all. */
export const NOTHING: readonly LuaValue[] = Object.freeze([]);

/** Something that can be called: a function of a library, or a closure of a script. */
export abstract class LuaFunction {
  /** Answers the results. The array of arguments belongs to the function from now on. */
  abstract invoke(args: LuaValue[]): LuaResults;
}

/** A value that scripts can pass on and compare, and nothing else, such as `cjson.null`. */
export class LuaUserdata {
  readonly label: string;

  constructor(label: string) {
    this.label = label;
  }
}

export function firstOf(results: LuaResults): LuaValue {
  return isMany(results) ? results[0] : results;
}

export const isMany = Array.isArray as (results: LuaResults) => results is readonly LuaValue[];

/**
 * Returns `[first, ...rest]`. The spread itself becomes several times slower once V8 has seen different kinds of arrays in it, and
 * then takes longer than the steps that a script is charged for the copy.
 */
export function prepended(first: LuaValue, rest: readonly LuaValue[]): LuaValue[] {
  const values = new Array<LuaValue>(rest.length + 1);
  values[0] = first;
  for (let at = 0; at < rest.length; at++) values[at + 1] = rest[at];
  return values;
}

export function typeName(value: LuaValue): string {
  switch (typeof value) {
    case "undefined":
      return "nil";
    case "object":
      return value instanceof LuaFunction ? "function" : value instanceof LuaUserdata ? "userdata" : "table";
    default:
      return typeof value;
  }
}

/** A map with more fields than this is replaced by {@link LinkedFields} after so many removals. */
const SMALL_MAP = 16;

/**
 * A table: values 1, 2, 3, ... in an array, all others in a map. It is walked in the order of the list, then
 * in that of insertion, so that every replica sees the same order.
 */
export class LuaTable {
  /** Values of the keys 1 to its length; the last one is never nil. */
  readonly list: LuaValue[];
  #map: Map<LuaValue, LuaValue> | LinkedFields<LuaValue> | null = null;
  #removals = 0;
  /** Whether the map has ever had a number that the list could reach. Until then, appending need not search the map. */
  #hasSparseIndex = false;
  /** The reserve that V8 adds to a growing list is paid for. */
  hasPaidReserve = false;
  metatable: LuaTable | null = null;
  /** Scripts cannot change it. */
  readOnly = false;

  /** `list` belongs to the table from now on. */
  constructor(list: LuaValue[] = []) {
    this.list = list;
    if (list.length !== 0 && list[list.length - 1] === undefined) this.#trim();
  }

  get(key: LuaValue): LuaValue {
    if (typeof key === "number") {
      const { list } = this;
      if (key >= 1 && key <= list.length && Number.isInteger(key)) return list[key - 1];
    }
    return this.#map === null ? undefined : this.#map.get(key);
  }

  /** Sets a value, or removes it with nil. The key is neither nil nor NaN. True: the table has grown. */
  set(key: LuaValue, value: LuaValue): boolean {
    if (typeof key === "number") {
      const { list } = this;
      const { length } = list;
      if (key >= 1 && key <= length && Number.isInteger(key)) {
        list[key - 1] = value;
        if (value === undefined && key === length) this.#trim();
        return false;
      }
      if (key === length + 1) {
        if (value === undefined) {
          this.#remove(key);
          return false;
        }
        list.push(value);
        if (this.#hasSparseIndex) this.#takeFollowing(key);
        return true;
      }
      if (key > length) this.#hasSparseIndex = true;
    }
    return this.#setInMap(key, value);
  }

  /** Sets a short name of a table that has fields. With nil the name keeps its place among the keys, where no script sees it. */
  bind(name: string, value: LuaValue): void {
    this.#map?.set(name, value);
  }

  /** A border as Lua defines it: the value there is not nil, and the next one is. */
  get length(): number {
    return this.list.length;
  }

  /** The fields that are not in the list, in the order of their insertion; null when there never were any. */
  get fields(): ReadonlyMap<LuaValue, LuaValue> | LinkedFields<LuaValue> | null {
    return this.#map;
  }

  #setInMap(key: LuaValue, value: LuaValue): boolean {
    if (value === undefined) {
      this.#remove(key);
      return false;
    }
    if (isLongKey(key) && !(this.#map instanceof LinkedFields))
      this.#map = new LinkedFields<LuaValue>(this.#map);
    this.#map ??= new Map();
    const { size } = this.#map;
    this.#map.set(key, value);
    return this.#map.size > size;
  }

  #remove(key: LuaValue): void {
    const map = this.#map;
    if (
      map?.delete(key) === true &&
      map instanceof Map &&
      ++this.#removals > SMALL_MAP &&
      map.size > SMALL_MAP
    )
      this.#map = new LinkedFields<LuaValue>(map);
  }

  /** The list has reached `last`: what was stored behind it before joins it. */
  #takeFollowing(last: number): void {
    this.#remove(last);
    for (let key = last + 1; ; key++) {
      const value = this.#map?.get(key);
      if (value === undefined) return;
      this.#remove(key);
      this.list.push(value);
    }
  }

  #trim(): void {
    const { list } = this;
    while (list.length !== 0 && list[list.length - 1] === undefined) list.pop();
  }
}
