/**
 * The data of the drill, and what each key may hold. A value follows from the seed, the key's number and its version, so none is stored here.
 * A key keeps its type and size, so overwrites leave a store equally full.
 */
import { createHash } from "node:crypto";
import type { Random } from "../../src/foundation/base/random.ts";
import type { Reply, Request } from "./connection.ts";

const [VALUE_BYTES_MIN, VALUE_BYTES_MAX] = [100, 100_000];
/** The number of places in the pool at which a value can begin. It is prime, so the versions of a key all differ. */
const OFFSETS = 4_194_301;
const HEAD_BYTES = 16;
const FIELD_BYTES = 500;
const MEMBER_BYTES = 20;
const MEMBERS = Array.from({ length: VALUE_BYTES_MAX / FIELD_BYTES }, (_, at) => `member:${at}`);
/** The version of a key that does not exist. */
const ABSENT = 0;

/** How much of a value is read. Its head is enough to identify the version. */
export type Extent = "head" | "whole";

/** One key. It has at most one request in flight, so a read must return the last acknowledged version or that of a failed write. */
export interface Key {
  readonly name: string;
  readonly type: "string" | "hash" | "zset";
  readonly bytes: number;
  readonly members: number;
  readonly offset: number;
  sent: number;
  acknowledged: number;
  /** The versions whose writes failed, and may be applied at any time. */
  readonly uncertain: number[];
  isBusy: boolean;
}

export class Contents {
  readonly keys: Key[] = [];
  readonly #random: Random;
  readonly #mayEvict: boolean;
  readonly #pool: Buffer;

  constructor(random: Random, mayEvict: boolean) {
    this.#random = random;
    this.#mayEvict = mayEvict;
    this.#pool = createHash("shake128", { outputLength: OFFSETS + VALUE_BYTES_MAX })
      .update(`${random.nextU32()}`)
      .digest();
  }

  /** Adds a key. One in 25 is a collection. Strings have a median of 560 bytes and a mean of 8 kB. */
  add(): Key {
    const random = this.#random;
    const type = (["hash", "zset"] as const)[random.nextBelow(50)] ?? "string";
    const size = Math.round(
      VALUE_BYTES_MIN * (VALUE_BYTES_MAX / VALUE_BYTES_MIN) ** (random.nextFloat() ** 2),
    );
    const members = Math.ceil(size / FIELD_BYTES);
    const key: Key = {
      name: `${type}:${this.keys.length}`,
      type,
      bytes: type === "string" ? size : members * (type === "hash" ? FIELD_BYTES : MEMBER_BYTES),
      members,
      offset: random.nextBelow(OFFSETS),
      sent: ABSENT,
      acknowledged: ABSENT,
      uncertain: [],
      isBusy: false,
    };
    this.keys.push(key);
    return key;
  }

  writeRequest(key: Key, version: number): Request {
    const parts = this.#parts(key, version, "whole");
    if (key.type === "string") return ["SET", key.name, ...parts];
    if (key.type === "hash")
      return ["HSET", key.name, ...parts.flatMap((part, at) => [`${MEMBERS[at]}`, part])];
    return ["ZADD", key.name, ...parts.flatMap((part, at) => [part.toString(), `${MEMBERS[at]}`])];
  }

  readRequest({ name, type, members }: Key, extent: Extent): Request {
    if (type === "string")
      return extent === "whole" ? ["GET", name] : ["GETRANGE", name, "0", `${HEAD_BYTES - 1}`];
    return [
      type === "hash" ? "HMGET" : "ZMSCORE",
      name,
      ...MEMBERS.slice(0, extent === "whole" ? members : 1),
    ];
  }

  /** Returns what is wrong with the reply to a {@link readRequest}, or null. A key that was seen evicted must stay absent until it is written. */
  check(key: Key, extent: Extent, reply: Reply): string | null {
    const found = Array.isArray(reply) ? reply : [reply];
    if (found.every((part) => part === null || (Buffer.isBuffer(part) && part.length === 0))) {
      if (this.#mayEvict) key.acknowledged = ABSENT;
      return key.acknowledged === ABSENT ? null : `${key.name} is lost`;
    }
    const isFound = (version: number): boolean =>
      version !== ABSENT &&
      this.#parts(key, version, extent).every(
        (part, at) => Buffer.isBuffer(found[at]) && part.equals(found[at]),
      );
    if (isFound(key.acknowledged) || key.uncertain.some(isFound)) return null;
    const expected = key.acknowledged === ABSENT ? "no value" : `version ${key.acknowledged}`;
    for (let version = key.sent; version > ABSENT; version--)
      if (isFound(version)) return `${key.name} has version ${version} instead of ${expected}`;
    return `${key.name} has a value that was never written`;
  }

  /** Returns the string, the values of the fields, or the scores. */
  #parts(key: Key, version: number, extent: Extent): Buffer[] {
    const start = (key.offset + version * 104_729) % OFFSETS;
    const slice = (from: number, bytes: number): Buffer => this.#pool.subarray(from, from + bytes);
    if (key.type === "string") return [slice(start, extent === "whole" ? key.bytes : HEAD_BYTES)];
    return Array.from({ length: extent === "whole" ? key.members : 1 }, (_, at) =>
      key.type === "hash" ? slice(start + at * FIELD_BYTES, FIELD_BYTES) : Buffer.from(`${start + at}`),
    );
  }
}
