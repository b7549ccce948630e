import { Random } from "../../../foundation/base/random.ts";
import { ANY_COUNT, limitArguments } from "../../../requests/contracts/argument-counts.ts";
import type { TextTable } from "../../../storage/store/collections/text-table.ts";
import { namesOf } from "../../../storage/store/values/set.ts";
import type { CodecOptions } from "../codecs.ts";
import type { StoreCore } from "../store-core.ts";
import type { StoreKey } from "../store-types.ts";
import { entry, Op, SET_FORMAT } from "./member-log.ts";
import { Members, removal } from "./members.ts";

/** Distinct values at one key of an embedded store. Values are equal if their encodings are. Each call is atomic. */
export class StoreSet<Value> {
  readonly #members: Members<TextTable, Value>;

  /** @internal */
  constructor(core: StoreCore, key: StoreKey, options?: CodecOptions<Value>) {
    this.#members = new Members(core, key, SET_FORMAT, options);
  }

  /** The number of members. */
  get size(): number {
    return this.#members.state().size;
  }

  /** Returns whether a value is a member. */
  has(value: Value): boolean {
    const name = this.#members.encode(value);
    return this.#members.state().has(name);
  }

  /** Returns all members, in no particular order. */
  values(): Set<Value> {
    return new Set(namesOf(this.#members.state()).map((name) => this.#members.decode(name)));
  }

  /** Adds values. Returns how many are new. */
  add(...values: readonly Value[]): number {
    const names = this.#distinct(values);
    return this.#members.update((table) => {
      const added = names.filter((name) => !table.has(name));
      if (added.length === 0) return { result: 0 };
      return { result: added.length, change: added.map((name) => entry(Op.SET, name)).join("") };
    });
  }

  /** Removes values. Returns how many were members. */
  delete(...values: readonly Value[]): number {
    const names = this.#distinct(values);
    return this.#members.update((table) => {
      const present = names.filter((name) => table.has(name));
      return removal(present, table.size, present.length);
    });
  }

  /** Removes and returns a random member, or null if the set is empty. */
  pop(): Value | null {
    const random = new Random(Math.random() * 2 ** 32, Math.random() * 2 ** 32);
    const name = this.#members.update((table) => {
      const drawn = table.size === 0 ? [] : table.draw(random).slice(0, 1);
      return removal(drawn, table.size, drawn[0]);
    });
    return this.#members.decodeOrNull(name);
  }

  #distinct(values: readonly Value[]): string[] {
    return [...new Set(values.map((value) => this.#members.encode(value)))];
  }
}

limitArguments<StoreSet<unknown>>(StoreSet.prototype, {
  sync: { add: ANY_COUNT, delete: ANY_COUNT, values: 0, pop: 0, has: 1 },
  async: {},
});
