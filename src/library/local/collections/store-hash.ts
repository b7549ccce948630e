import { limitArguments } from "../../../requests/contracts/argument-counts.ts";
import type { TextTable } from "../../../storage/store/collections/text-table.ts";
import { checkStep } from "../arguments.ts";
import type { CodecOptions } from "../codecs.ts";
import type { StoreCore } from "../store-core.ts";
import type { StoreKey } from "../store-types.ts";
import { binaryOf, textOf } from "../text.ts";
import { entry, HASH_FORMAT, Op } from "./member-log.ts";
import { Members, removal } from "./members.ts";

/** Fields with values, at one key of an embedded store. Each call is atomic, and throws `CREMA_WRONG_TYPE` for a key of another type. */
export class StoreHash<Value> {
  readonly #members: Members<TextTable, Value>;

  /** @internal */
  constructor(core: StoreCore, key: StoreKey, options?: CodecOptions<Value>) {
    this.#members = new Members(core, key, HASH_FORMAT, options);
  }

  /** The number of fields. */
  get size(): number {
    return this.#members.state().size;
  }

  /** Returns the value of a field, or null. */
  get(field: string): Value | null {
    return this.#members.decodeOrNull(this.#members.state().get(binaryOf(field)));
  }

  /** Returns the values in the order of `fields`. */
  getMany(fields: readonly string[]): (Value | null)[] {
    const table = this.#members.state();
    return fields
      .map((field) => table.get(binaryOf(field)))
      .map((value) => this.#members.decodeOrNull(value));
  }

  /** Returns all fields, in no particular order. */
  getAll(): Map<string, Value> {
    const texts: string[] = [];
    this.#members.state().collect(texts, "both");
    const all = new Map<string, Value>();
    for (let at = 0; at < texts.length; at += 2)
      all.set(textOf(texts[at] as string), this.#members.decode(texts[at + 1] as string));
    return all;
  }

  /** Returns whether a field exists. */
  has(field: string): boolean {
    return this.#members.state().has(binaryOf(field));
  }

  /** Sets a field. Returns whether it is new. */
  set(field: string, value: Value): boolean {
    return this.setMany([[field, value]]) === 1;
  }

  /** Sets several fields. Returns how many are new. */
  setMany(fields: Iterable<readonly [string, Value]>): number {
    const encoded = new Map<string, string>();
    for (const [field, value] of fields) encoded.set(binaryOf(field), this.#members.encode(value));
    let change = "";
    for (const [name, value] of encoded) change += entry(Op.SET, name, value);
    return this.#members.update((table) => {
      let added = 0;
      for (const name of encoded.keys()) if (!table.has(name)) added++;
      return change === "" ? { result: 0 } : { result: added, change };
    });
  }

  /** Sets a field unless it exists. Returns whether it did. */
  setIfAbsent(field: string, value: Value): boolean {
    const name = binaryOf(field);
    const change = entry(Op.SET, name, this.#members.encode(value));
    return this.#members.update((table) => (table.has(name) ? { result: false } : { result: true, change }));
  }

  /** Adds to a field that holds a 64-bit integer, as {@link TypedStore.increment} does to a key. */
  increment(field: string, by: number | bigint = 1): number | bigint {
    checkStep(by);
    const name = binaryOf(field);
    return this.#members.update((table) => {
      const { sum, binary } = this.#members.add(table.get(name), by);
      return { result: sum, change: entry(Op.SET, name, binary) };
    });
  }

  /** Removes fields. Returns how many existed. */
  delete(fields: string | readonly string[]): number {
    const names = [...new Set((typeof fields === "string" ? [fields] : fields).map(binaryOf))];
    return this.#members.update((table) => {
      const present = names.filter((name) => table.has(name));
      return removal(present, table.size, present.length);
    });
  }
}

limitArguments<StoreHash<unknown>>(StoreHash.prototype, {
  sync: {
    getAll: 0,
    get: 1,
    getMany: 1,
    has: 1,
    setMany: 1,
    delete: 1,
    set: 2,
    setIfAbsent: 2,
    increment: 2,
  },
  async: {},
});
