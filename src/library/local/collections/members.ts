/** The common base of the four collections: a logged value, and a codec for its members. */

import { bytesFromBinary } from "../../../storage/shard-codec/binary-text.ts";
import type { ValueCodec } from "../../api/value-codec.ts";
import { type CodecOptions, codecOf } from "../codecs.ts";
import type { StoreCore } from "../store-core.ts";
import type { StoreKey } from "../store-types.ts";
import { binaryOf, textOf } from "../text.ts";
import { LoggedValue, type Plan } from "./logged-value.ts";
import { entry, type MemberFormat, Op } from "./member-log.ts";

export class Members<State, Value> extends LoggedValue<State, string, string> {
  readonly #codec: ValueCodec<Value>;
  readonly #keyText: string;

  constructor(core: StoreCore, key: StoreKey, format: MemberFormat<State>, options?: CodecOptions<Value>) {
    super(core, key, format);
    this.#codec = codecOf(options);
    this.#keyText = textOf(this.name);
  }

  encode(value: Value): string {
    return binaryOf(this.#codec.encode(value));
  }

  decode(binary: string): Value {
    return this.#codec.decode(this.#keyText, bytesFromBinary(binary));
  }

  /** @see ValueCodec.add */
  add(binary: string | undefined, by: number | bigint): { sum: number | bigint; binary: string } {
    const { sum, encoded } = this.#codec.add(this.#keyText, binary ?? null, by);
    return { sum, binary: binaryOf(encoded) };
  }

  decodeOrNull(binary: string | undefined): Value | null {
    return binary === undefined ? null : this.decode(binary);
  }
}

/** Plans the removal of `names`, all of which are distinct members of a collection with `size` members. */
export function removal<Result>(
  names: readonly string[],
  size: number,
  result: Result,
): Plan<string, Result> {
  if (names.length === 0) return { result };
  return {
    result,
    change: names.map((name) => entry(Op.DELETE, name)).join(""),
    empties: names.length === size,
  };
}

/** The range that `Array.prototype.slice` would select from `size` elements. */
export function sliceRange(start: number, end: number, size: number): [from: number, end: number] {
  const resolve = (index: number): number => {
    if (!Number.isInteger(index) && Math.abs(index) !== Number.POSITIVE_INFINITY)
      throw new RangeError(`an index must be an integer, got ${index}`);
    return index < 0 ? Math.max(0, size + index) : Math.min(index, size);
  };
  const from = resolve(start);
  return [from, Math.max(from, resolve(end))];
}
