/**
 * What Redis replies to the commands that the simulator generates, one at a time. It shares no code with the product. The generator uses
 * each key for one type only, and each command in one form.
 */
import { type Reply, ReplyError } from "../../streams/import/resp/reply-parser.ts";

/** A command's name and arguments. */
export type Command = readonly string[];

interface Field {
  readonly value: string;
  readonly hasTtl: boolean;
}

/** A stored value. It is immutable, so that keys can share it. Lists, sets and sorted sets with equal scores are arrays. */
type Value = string | readonly string[] | ReadonlyMap<string, Field>;

export class RedisModel {
  #keys = new Map<string, Value>();
  /** The database that SWAPDB exchanges with the selected one. */
  #spare = new Map<string, Value>();

  /** Applies a command, and returns its reply. */
  run([name = "", ...args]: Command): Reply {
    for (const family of [this.#onStrings, this.#onKeys, this.#onArrays, this.#onHashes]) {
      const reply = family.call(this, name, args);
      if (reply !== undefined) return reply;
    }
    throw new RangeError(`the model has no command ${name}`);
  }

  #onStrings(name: string, args: Command): Reply | undefined {
    const [key = "", value = ""] = args;
    const get = (each: string): string | null => (this.#keys.get(each) as string | undefined) ?? null;
    switch (name) {
      case "GET":
        return get(key);
      case "MGET":
        return args.map(get);
      case "STRLEN":
        return get(key)?.length ?? 0;
      case "APPEND":
        this.#keys.set(key, (get(key) ?? "") + value);
        return this.run(["STRLEN", key]);
      case "MSETNX":
        if (args.some((each, at) => at % 2 === 0 && this.#keys.has(each))) return 0;
        this.run(["MSET", ...args]);
        return 1;
      case "SET":
      case "MSET":
        for (let at = 0; at < args.length; at += 2)
          this.#keys.set(args[at] as string, args[at + 1] as string);
        return "OK";
      default:
        return undefined;
    }
  }

  #onKeys(name: string, args: Command): Reply | undefined {
    const [from = "", to = "", option] = args;
    const keys = this.#keys;
    const value = keys.get(from);
    switch (name) {
      case "DEL":
        return args.filter((key) => keys.delete(key)).length;
      case "EXISTS":
        return args.filter((key) => keys.has(key)).length;
      case "RENAME":
        if (value === undefined) return new ReplyError("ERR no such key");
        keys.delete(from);
        keys.set(to, value);
        return "OK";
      case "COPY":
        if (value === undefined || (keys.has(to) && option !== "REPLACE")) return 0;
        keys.set(to, value);
        return 1;
      case "DBSIZE":
        return keys.size;
      case "FLUSHDB":
        keys.clear();
        return "OK";
      case "SWAPDB":
        this.#keys = this.#spare;
        this.#spare = keys;
        return "OK";
      default:
        return undefined;
    }
  }

  #onArrays(name: string, [key = "", ...rest]: Command): Reply | undefined {
    const get = (each: string): readonly string[] => (this.#keys.get(each) as string[] | undefined) ?? [];
    const store = (items: readonly string[]): number => this.#store(key, items, items.length);
    const union = (items: readonly string[]): number => store([...new Set(items)].sort());
    const items = get(key);
    switch (name) {
      case "RPUSH":
        return store([...items, ...rest]);
      case "LPOP":
        store(items.slice(1));
        return items[0] ?? null;
      case "LMOVE":
        if (items[0] !== undefined) this.run(["RPUSH", rest[0] as string, items[0]]);
        return this.run(["LPOP", key]);
      case "LRANGE":
      case "ZRANGE":
        return items;
      case "SADD":
      case "ZADD":
        return union([...items, ...rest.slice(-1)]) - items.length;
      case "SUNIONSTORE":
        return union(rest.flatMap(get));
      case "SCARD":
        return items.length;
      default:
        return undefined;
    }
  }

  #onHashes(name: string, [key = "", ...rest]: Command): Reply | undefined {
    const fields = new Map(this.#keys.get(key) as ReadonlyMap<string, Field> | undefined);
    const fieldName = rest.at(name === "HSET" ? 0 : -1) ?? "";
    const field = fields.get(fieldName);
    const set = (value: string, hasTtl: boolean): void =>
      void this.#keys.set(key, fields.set(fieldName, { value, hasTtl }));
    switch (name) {
      case "HSET":
        set(rest[1] as string, false);
        return field === undefined ? 1 : 0;
      case "HMGET":
        return rest.map((each) => fields.get(each)?.value ?? null);
      case "HDEL":
        fields.delete(fieldName);
        this.#store(key, fields, fields.size);
        return field === undefined ? 0 : 1;
      case "HEXPIRE":
      case "HPERSIST":
        if (field === undefined) return [-2];
        set(field.value, name === "HEXPIRE");
        return [name === "HEXPIRE" || field.hasTtl ? 1 : -1];
      default:
        return undefined;
    }
  }

  #store(key: string, collection: Value, size: number): number {
    if (size === 0) this.#keys.delete(key);
    else this.#keys.set(key, collection);
    return size;
  }
}
