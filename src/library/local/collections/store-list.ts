import { ANY_COUNT, limitArguments } from "../../../requests/contracts/argument-counts.ts";
import type { TextList } from "../../../storage/store/collections/text-list.ts";
import type { CodecOptions } from "../codecs.ts";
import type { StoreCore } from "../store-core.ts";
import type { StoreKey } from "../store-types.ts";
import { entry, indexesOf, LIST_FORMAT, Op } from "./member-log.ts";
import { Members, sliceRange } from "./members.ts";

/** Values in order, at one key of an embedded store. Negative indexes count from the end. Each call is atomic. */
export class StoreList<Value> {
  readonly #members: Members<TextList, Value>;

  /** @internal */
  constructor(core: StoreCore, key: StoreKey, options?: CodecOptions<Value>) {
    this.#members = new Members(core, key, LIST_FORMAT, options);
  }

  /** The number of elements. */
  get length(): number {
    return this.#members.state().size;
  }

  /** Returns the value at an index, or null. */
  at(index: number): Value | null {
    const list = this.#members.state();
    const place = resolveIndex(index, list.size);
    return place === null ? null : this.#members.decode(list.get(place));
  }

  /** Returns the values from `start` up to but not including `end`, like `Array.slice`. */
  slice(start = 0, end = Number.POSITIVE_INFINITY): Value[] {
    const list = this.#members.state();
    const [from, to] = sliceRange(start, end, list.size);
    return from === to ? [] : list.range(from, to - 1).map((text) => this.#members.decode(text));
  }

  /** Appends values. Returns the new length. */
  push(...values: readonly Value[]): number {
    return this.#add(Op.PUSH_RIGHT, values);
  }

  /** Prepends values, keeping their order. Returns the new length. */
  unshift(...values: readonly Value[]): number {
    return this.#add(Op.PUSH_LEFT, values.toReversed());
  }

  /** Removes and returns the last value, or null if the list is empty. */
  pop(): Value | null {
    return this.#take(Op.POP_RIGHT);
  }

  /** Removes and returns the first value, or null if the list is empty. */
  shift(): Value | null {
    return this.#take(Op.POP_LEFT);
  }

  /** Replaces the value at an index. Returns false if there is none. */
  set(index: number, value: Value): boolean {
    const text = this.#members.encode(value);
    return this.#members.update((list) => {
      const place = resolveIndex(index, list.size);
      return place === null
        ? { result: false }
        : { result: true, change: entry(Op.SET, String(place), text) };
    });
  }

  /** Keeps only the values that `slice` would return. Returns the new length. */
  trim(start: number, end = Number.POSITIVE_INFINITY): number {
    return this.#members.update((list) => {
      const [from, to] = sliceRange(start, end, list.size);
      if (to - from === list.size) return { result: list.size };
      return {
        result: to - from,
        change: entry(Op.KEEP, String(from), String(to - 1)),
        empties: from === to,
      };
    });
  }

  /** Removes all elements with the same encoding as `value`. Returns how many were removed. */
  remove(value: Value): number {
    const text = this.#members.encode(value);
    return this.#members.update((list) => {
      const count = indexesOf(list, text).length;
      return count === 0
        ? { result: 0 }
        : { result: count, change: entry(Op.DELETE, text), empties: count === list.size };
    });
  }

  #add(op: number, values: readonly Value[]): number {
    const change = values.map((value) => entry(op, this.#members.encode(value))).join("");
    return this.#members.update(({ size }) =>
      change === "" ? { result: size } : { result: size + values.length, change },
    );
  }

  #take(op: number): Value | null {
    const text = this.#members.update<string | undefined>((list) => {
      if (list.size === 0) return { result: undefined };
      return {
        result: list.get(op === Op.POP_LEFT ? 0 : list.size - 1),
        change: entry(op),
        empties: list.size === 1,
      };
    });
    return this.#members.decodeOrNull(text);
  }
}

limitArguments<StoreList<unknown>>(StoreList.prototype, {
  sync: {
    push: ANY_COUNT,
    unshift: ANY_COUNT,
    pop: 0,
    shift: 0,
    at: 1,
    remove: 1,
    slice: 2,
    set: 2,
    trim: 2,
  },
  async: {},
});

function resolveIndex(index: number, size: number): number | null {
  if (!Number.isInteger(index)) throw new RangeError(`an index must be an integer, got ${index}`);
  const place = index < 0 ? size + index : index;
  return place >= 0 && place < size ? place : null;
}
