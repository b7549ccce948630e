/** The millions of keys of one large shard. Their names and values follow from their numbers, and their order is not that of their names. */
import { createHash } from "node:crypto";
import type { Random } from "../../src/foundation/base/random.ts";
import { ENGINE_COSTS } from "../../src/storage/store/memory-cost.ts";
import { Connection } from "./connection.ts";

export const PREFIX = "small:";
/** The accounted bytes of a key beside its value. Each has an expiry. */
export const KEY_BYTES = PREFIX.length + 8 + ENGINE_COSTS.entryBytes + ENGINE_COSTS.expiryBytes;
const OFFSETS = 4_194_301;
const REQUEST_BYTES = 128 * 1024;
const IN_FLIGHT = 8;
const TTL_SECONDS = 86_400;
const SAMPLED_KEYS = 2_000;

export class SmallKeys {
  readonly count: number;
  readonly #valueBytes: number;
  readonly #random: Random;
  readonly #pool: string;

  constructor(count: number, accountedBytes: number, random: Random) {
    this.count = count;
    this.#valueBytes = Math.floor(accountedBytes / count) - KEY_BYTES;
    this.#random = random;
    this.#pool = createHash("shake128", { outputLength: OFFSETS + this.#valueBytes })
      .update(`${random.nextU32()}`)
      .digest("base64");
  }

  /** Writes all keys as fast as the node takes them. */
  async write(port: number): Promise<void> {
    using connection = disposable(new Connection(port));
    const keysEach = Math.min(500, Math.ceil(REQUEST_BYTES / this.#valueBytes));
    let next = 0;
    const client = async (): Promise<void> => {
      while (next < this.count) {
        const end = Math.min(this.count, next + keysEach);
        const request = ["MSETEX", `${end - next}`];
        for (; next < end; next++) request.push(nameOf(next), this.#valueOf(next));
        const reply = await connection.send([...request, "EX", `${TTL_SECONDS}`]);
        if (reply !== 1) throw new Error(`MSETEX replied ${reply} after ${end} keys`);
      }
    };
    await Promise.all(Array.from({ length: IN_FLIGHT }, client));
  }

  /** Checks the values and expiries of a sample, and that the cluster has these keys and `otherKeys`. */
  async verify(port: number, otherKeys: number): Promise<void> {
    using connection = disposable(new Connection(port));
    const size = await connection.send(["DBSIZE"]);
    if (size !== this.count + otherKeys)
      throw new Error(`the cluster has ${size} of ${this.count + otherKeys} keys`);
    const check = async (number: number): Promise<void> => {
      const name = nameOf(number);
      const [value, ttl] = await Promise.all([
        connection.send(["GET", name]),
        connection.send(["TTL", name]),
      ]);
      if (`${value}` !== this.#valueOf(number)) throw new Error(`${name} has the value ${value}`);
      if (!(Number(ttl) > 0 && Number(ttl) <= TTL_SECONDS)) throw new Error(`${name} has the TTL ${ttl}`);
    };
    await Promise.all(Array.from({ length: SAMPLED_KEYS }, () => check(this.#random.nextBelow(this.count))));
  }

  #valueOf(number: number): string {
    const start = (number * 104_729) % OFFSETS;
    return this.#pool.slice(start, start + this.#valueBytes);
  }
}

/** An odd factor maps the numbers below 2^32 to distinct names. */
function nameOf(number: number): string {
  return PREFIX + (Math.imul(number, 0x9e3779b1) >>> 0).toString(16).padStart(8, "0");
}

function disposable(connection: Connection): Connection & Disposable {
  return Object.assign(connection, { [Symbol.dispose]: () => connection.close() });
}
