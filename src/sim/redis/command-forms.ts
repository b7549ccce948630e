/** The commands that simulated Redis clients draw from. `RedisModel` implements each of these forms. */

/** Builds a command from two different keys of one type, a unique value and a field name. Arguments are separated by spaces. */
export type Form = (key: string, other: string, value: string, field: string) => string;

export interface KeyType {
  readonly keys: readonly string[];
  /** Reads the whole key. */
  readonly read: (key: string) => string;
  /** Commands that name one key. */
  readonly single: readonly Form[];
  /** Commands that name several keys, where each shard can do its part alone. */
  readonly scattered: readonly Form[];
  /** Commands that need cross-shard execution if their keys are on several shards. */
  readonly combining: readonly Form[];
}

const SCATTERED: readonly Form[] = [(a, b) => `DEL ${a} ${b}`, (a, b) => `EXISTS ${a} ${b}`];
const COMBINING: readonly Form[] = [
  (a, b) => `RENAME ${a} ${b}`,
  (a, b) => `COPY ${a} ${b}`,
  (a, b) => `COPY ${a} ${b} REPLACE`,
];

export const STRINGS: KeyType = {
  keys: ["a", "b", "c", "d"],
  read: (key) => `GET ${key}`,
  single: [(a, _, value) => `SET ${a} ${value}`, (a, _, value) => `APPEND ${a} ${value}`],
  scattered: [...SCATTERED, (a, b) => `MGET ${a} ${b}`, (a, b, value) => `MSET ${a} ${value} ${b} ${value}`],
  combining: [...COMBINING, (a, b, value) => `MSETNX ${a} ${value} ${b} ${value}`],
};

export const HASHES: KeyType = {
  keys: ["hash1", "hash2"],
  read: (key) => `HMGET ${key} f0 f1`,
  single: [
    (a, _, value, field) => `HSET ${a} ${field} ${value}`,
    (a, _, value) => `HSET ${a} f0 ${value}`,
    (a, _, __, field) => `HDEL ${a} ${field}`,
  ],
  scattered: SCATTERED,
  combining: COMBINING,
};

/** The TTL outlasts every run. HPERSIST reveals whether a field has kept it through copies, snapshots and splits. */
export const EXPIRING_HASHES: KeyType = {
  ...HASHES,
  single: [...HASHES.single, (a) => `HEXPIRE ${a} 1000000 FIELDS 1 f0`, (a) => `HPERSIST ${a} FIELDS 1 f0`],
};

export const COLLECTIONS: readonly KeyType[] = [
  HASHES,
  {
    keys: ["list1", "list2"],
    read: (key) => `LRANGE ${key} 0 -1`,
    single: [(a, _, value, field) => `RPUSH ${a} ${value} ${field}`, (a) => `LPOP ${a}`],
    scattered: SCATTERED,
    combining: [...COMBINING, (a, b) => `LMOVE ${a} ${b} LEFT RIGHT`],
  },
  {
    keys: ["set1", "set2"],
    read: (key) => `SCARD ${key}`,
    single: [(a, _, value) => `SADD ${a} ${value}`],
    scattered: SCATTERED,
    combining: [...COMBINING, (a, b) => `SUNIONSTORE ${a} ${a} ${b}`],
  },
  {
    keys: ["zset1", "zset2"],
    read: (key) => `ZRANGE ${key} 0 -1`,
    single: [(a, _, value) => `ZADD ${a} 0 ${value}`],
    scattered: SCATTERED,
    combining: COMBINING,
  },
];
