/** The workloads of `bench overload`, and how each interface sends one request of them. A request gets a running number. */
import type { RedisRequest } from "../load/counting-client.ts";
import { request } from "../load/resp-batches.ts";

const MIB = 2 ** 20;
const range = (length: number): number[] => Array.from({ length }, (_, at) => at);
const SMALL = "v".repeat(100);
const MEDIUM = Buffer.alloc(10_000, "v");
const LARGE = Buffer.alloc(MIB, "v");
/** A value above 16 MiB is staged in pieces. */
const LONG = Buffer.alloc(20 * MIB, "v");
const SCRIPT =
  "local sum = 0 for i = 1, 2000 do sum = sum + i % 7 end return redis.call('INCRBY', KEYS[1], sum)";

export type Interface = "redis" | "http" | "client";

export interface Workload {
  /** The number of callers that keep the cluster busy without queueing for long. Their rate is the sustainable one. */
  readonly busyCallers: number;
  /** The most requests in flight. Further arrivals count as offered, but are not sent. */
  readonly callersMax: number;
  /** The number of requests after which their kinds repeat, if they differ. */
  readonly period?: number;
  /** Returns the commands that store the workload's data. */
  readonly data?: () => Iterable<RedisRequest>;
  readonly redis?: (number: number) => RedisRequest;
  readonly http?: (number: number) => readonly [method: string, path: string, body?: string | Buffer];
  readonly client?: (crema, number: number) => Promise<unknown>;
  /** Whether the cluster is a `store` with data directories. Default: a `cache` in memory. */
  readonly isOnDisk?: boolean;
  /** Whether each request opens a connection of its own. */
  readonly reconnects?: boolean;
  /** With receivers, a request has succeeded when as many deliveries have arrived as there are receivers. */
  readonly receivers?: { readonly count: number; readonly channel?: string; readonly prefix?: string };
}

function commands(...each: readonly (readonly string[])[]): RedisRequest {
  return { parts: [each.map((words) => request(...words)).join("")], replies: each.length };
}

function set(key: string, value: Buffer): RedisRequest {
  const head = `*3\r\n$3\r\nSET\r\n$${key.length}\r\n${key}\r\n$${value.length}\r\n`;
  return { parts: [head, value, "\r\n"], replies: 1 };
}

/** Yields commands that add `count` items in batches. `head` is the command and its key. */
function* inBatches(head: readonly string[], count: number, item: (at: number) => string[]) {
  for (let first = 0; first < count; first += 1_000)
    yield commands([...head, ...range(1_000).flatMap((at) => item(first + at))]);
}

/** Half of the requests write one of `keys` values, and the others read one. */
function readsAndWrites(name: string, keys: number, value: Buffer) {
  const keyOf = (number: number): string => `${name}:${(number >> 1) % keys}`;
  return {
    period: 2,
    data: () => range(keys).map((at) => set(keyOf(2 * at), value)),
    redis: (number) => (number % 2 === 0 ? set(keyOf(number), value) : commands(["GET", keyOf(number)])),
    http: (number) =>
      number % 2 === 0 ? ["PUT", `/kv/${keyOf(number)}`, value] : ["GET", `/kv/${keyOf(number)}`],
    client: (crema, number) =>
      number % 2 === 0 ? crema.put(keyOf(number), value) : crema.consistentGetBytes(keyOf(number)),
  } satisfies Partial<Workload>;
}

const users = () => inBatches(["MSET"], 50_000, (at) => [`user:${at}`, "v"]);
const newKey = (number: number): string => `new:${process.pid}:${number}`;
const accountsOf = (number: number): string[] => [
  `debit:${number % 5_000}`,
  `credit:${(7 * number) % 5_000}`,
];

const IN_MEMORY: Readonly<Record<string, Workload>> = {
  "small requests": {
    busyCallers: 2_000,
    callersMax: 20_000,
    ...readsAndWrites("small", 1_000, Buffer.from(SMALL)),
  },
  "values of 1 MiB": { busyCallers: 8, callersMax: 500, ...readsAndWrites("large", 32, LARGE) },
  "values of 20 MiB": { busyCallers: 2, callersMax: 40, ...readsAndWrites("long", 3, LONG) },
  "a whole hash of 3 MB": {
    busyCallers: 4,
    callersMax: 500,
    data: () => inBatches(["HSET", "hash"], 30_000, (at) => [`field:${at}`, "v".repeat(88)]),
    redis: () => commands(["HGETALL", "hash"]),
    client: (crema) => crema.hash("hash").getAll(),
  },
  "set algebra": {
    busyCallers: 4,
    callersMax: 500,
    period: 4,
    data: () =>
      range(2).flatMap((set) => [
        ...inBatches(["SADD", `set:${set}`], 20_000, (at) => [`${at + 10_000 * set}`]),
      ]),
    redis: (number) =>
      commands(number % 4 === 0 ? ["SUNIONSTORE", "union", "set:0", "set:1"] : ["SINTER", "set:0", "set:1"]),
  },
  KEYS: { busyCallers: 4, callersMax: 500, data: users, redis: () => commands(["KEYS", "user:*77"]) },
  SCAN: {
    busyCallers: 8,
    callersMax: 1_000,
    data: users,
    redis: () => commands(["SCAN", "0", "MATCH", "user:*7", "COUNT", "1000"]),
    http: () => ["GET", "/keys?match=user:*7"],
  },
  scripts: {
    busyCallers: 64,
    callersMax: 20_000,
    redis: (number) => commands(["EVAL", SCRIPT, "1", `sum:${number % 1_000}`]),
  },
  transactions: {
    busyCallers: 128,
    callersMax: 10_000,
    redis: (number) => commands(["MULTI"], ...accountsOf(number).map((key) => ["SET", key, SMALL]), ["EXEC"]),
    client: (crema, number) =>
      crema.transaction(accountsOf(number).map((key) => ({ type: "put", key, value: SMALL }))),
  },
  eviction: {
    busyCallers: 64,
    callersMax: 5_000,
    *data() {
      for (let at = 0; at < 27_000; at++) yield set(`old:${at}`, MEDIUM);
    },
    redis: (number) => set(newKey(number), MEDIUM),
    http: (number) => ["PUT", `/kv/${newKey(number)}`, MEDIUM],
    client: (crema, number) => crema.put(newKey(number), MEDIUM),
  },
  "100 subscribers": {
    busyCallers: 32,
    callersMax: 5_000,
    receivers: { count: 100, channel: "news" },
    redis: () => commands(["PUBLISH", "news", SMALL]),
    client: (crema) => crema.publish("news", SMALL),
  },
  "100 watches": {
    busyCallers: 32,
    callersMax: 5_000,
    receivers: { count: 100, prefix: "watched:" },
    client: (crema, number) => crema.put(`watched:${number % 1_000}`, SMALL),
  },
  reconnects: {
    busyCallers: 32,
    callersMax: 5_000,
    reconnects: true,
    data: () => [commands(["SET", "greeting", SMALL])],
    redis: () => commands(["GET", "greeting"]),
    http: () => ["GET", "/kv/greeting"],
    client: (crema) => crema.get("greeting"),
  },
};

export const WORKLOADS: Readonly<Record<string, Workload>> = {
  ...IN_MEMORY,
  ...Object.fromEntries(
    ["small requests", "values of 1 MiB", "transactions"].map((name) => [
      `${name} on disk`,
      { ...IN_MEMORY[name], isOnDisk: true },
    ]),
  ),
};
