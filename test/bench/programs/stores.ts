/**
 * The calls of `bench programs`, on Crema's typed API and on ioredis. Each resolves with whether its result was right. A write to Redis
 * counts when a replica has it, as a write to Crema does. The writes of one turn share one `WAIT`.
 */
import { resolve } from "node:path";
import { pathToFileURL } from "node:url";

const PRODUCTS = 1_000;
const TTL_MS = 600_000;
const LOCK_MS = 30_000;
const RATE = { limit: 1_000_000_000, perMs: TTL_MS };
const FIELDS = Array.from({ length: 10 }, (_, at) => `line-${at}`);
const HASHES = 100;

export const CALLS = [
  "put",
  "get",
  "consistentGet",
  "getOrSet, hit",
  "getOrSet, miss",
  "lock and release",
  "rate limit",
  "hash, set",
  "hash, getAll",
] as const;
export type Call = (typeof CALLS)[number];
/** `number` is new for each call, and `caller` names one loop of calls. */
export type Store = Record<Call, (number: number, caller: number) => Promise<boolean>>;

/** Returns a value of about 250 bytes. */
function product(id: number) {
  const description = "A kettle of stainless steel for 1.7 litres, with a filter and a cord of 75 cm.";
  return {
    id,
    title: `Product ${id}`,
    cents: 2_499,
    tags: ["kitchen", "sale"],
    size: { width: 21, height: 25 },
    description,
  };
}

const idOf = (number: number): number => number % PRODUCTS;
const hashOf = (number: number): string => `order:${number % HASHES}`;
const fieldOf = (number: number): string => FIELDS[Math.floor(number / HASHES) % FIELDS.length];

function cremaStore(crema): Store {
  const products = crema.namespace("product", { codec: "json", ttlMs: TTL_MS });
  const order = (number: number) => crema.hash(hashOf(number), { codec: "json" });
  const load = async (id: number) => (await products.getOrSet(id, () => product(id))).id === id;
  return {
    put: async (number) => (await products.put(idOf(number), product(idOf(number)))) !== null,
    get: async (number) => (await products.get(idOf(number))).id === idOf(number),
    consistentGet: async (number) => (await products.consistentGet(idOf(number))).id === idOf(number),
    "getOrSet, hit": (number) => load(idOf(number)),
    "getOrSet, miss": (number) => load(PRODUCTS + number),
    "lock and release": async (_, caller) =>
      (await crema.lock(`task:${caller}`, { ttlMs: LOCK_MS })).release(),
    "rate limit": async (_, caller) => (await crema.rateLimit(`visitor:${caller}`, RATE).take()).allowed,
    "hash, set": async (number) =>
      typeof (await order(number).set(fieldOf(number), { count: 2 })) === "boolean",
    "hash, getAll": async (number) => (await order(number).getAll()).size === FIELDS.length,
  };
}

function redisStore(redis): Store {
  // The script stores a value, if there is one, and deletes the lock, both only for the lock's owner.
  redis.defineCommand("release", {
    lua: `if redis.call('GET', KEYS[1]) == ARGV[1] then
      if KEYS[2] then redis.call('SET', KEYS[2], ARGV[2], 'PX', ARGV[3]) end
      return redis.call('DEL', KEYS[1]) end return 0`,
  });
  redis.defineCommand("take", {
    numberOfKeys: 1,
    lua: "local used = redis.call('INCR', KEYS[1]) redis.call('PEXPIRE', KEYS[1], ARGV[1], 'NX') return used",
  });
  let waiting: Promise<number> | null = null;
  const confirmed = async (write: Promise<unknown>) => {
    waiting ??= new Promise<number>((replicated) =>
      process.nextTick(() => {
        waiting = null;
        replicated(redis.wait(1, 0));
      }),
    );
    return (await Promise.all([write, waiting]))[0];
  };
  const read = async (id: number) => JSON.parse(await redis.get(`product:${id}`));
  const get = async (number: number) => (await read(idOf(number))).id === idOf(number);
  const locked = async (key: string, owner: number) =>
    (await confirmed(redis.set(key, owner, "PX", LOCK_MS, "NX"))) === "OK";
  const load = async (id: number, owner: number) => {
    const found = await read(id);
    if (found !== null) return found.id === id;
    const keys = [`loading:${id}`, `product:${id}`];
    if (!(await locked(keys[0], owner))) return false;
    return (await confirmed(redis.release(2, ...keys, owner, JSON.stringify(product(id)), TTL_MS))) === 1;
  };
  return {
    put: async (number) =>
      (await confirmed(
        redis.set(`product:${idOf(number)}`, JSON.stringify(product(idOf(number))), "PX", TTL_MS),
      )) === "OK",
    get,
    consistentGet: get,
    "getOrSet, hit": (number) => load(idOf(number), number),
    "getOrSet, miss": (number) => load(PRODUCTS + number, number),
    "lock and release": async (number, caller) =>
      (await locked(`task:${caller}`, number)) &&
      (await confirmed(redis.release(1, `task:${caller}`, number))) === 1,
    "rate limit": async (_, caller) =>
      (await confirmed(redis.take(`visitor:${caller}`, RATE.perMs))) <= RATE.limit,
    "hash, set": async (number) =>
      (await confirmed(redis.hset(hashOf(number), fieldOf(number), JSON.stringify({ count: 2 })))) <= 1,
    async "hash, getAll"(number) {
      const fields = Object.entries<string>(await redis.hgetall(hashOf(number)));
      return new Map(fields.map(([field, text]) => [field, JSON.parse(text)])).size === FIELDS.length;
    },
  };
}

export const built = (file: string) => import(pathToFileURL(resolve("lib", file)).href);

const OPENERS = {
  async client(port: number) {
    const { CremaClient } = await built("client.js");
    return cremaStore(await CremaClient.connect({ nodes: [`127.0.0.1:${port}`] }));
  },
  async node(port: number) {
    const { CremaNode } = await built("index.js");
    const node = await CremaNode.open({ port: 0, seeds: [`127.0.0.1:${port}`], avoidLeadership: true });
    await node.waitUntilReady();
    return cremaStore(node);
  },
  async ioredis(port: number) {
    const { Redis } = await import("ioredis");
    return redisStore(new Redis({ host: "127.0.0.1", port, enableAutoPipelining: true }));
  },
};
export type Side = keyof typeof OPENERS;

/** Connects to the servers at `port`, and stores what the calls read. */
export async function openStore(side: Side, port: number): Promise<Store> {
  const store = await OPENERS[side](port);
  const numbers = Array.from({ length: Math.max(PRODUCTS, HASHES * FIELDS.length) }, (_, at) => at);
  await Promise.all(numbers.flatMap((number) => [store.put(number, 0), store["hash, set"](number, 0)]));
  return store;
}
