/** Workloads in the shapes that applications have. Each is a seeded sequence of operations, which the load repeats. */
import { Random } from "../../../src/foundation/base/random.ts";
import { zipfRanks } from "../../storage/shard/eviction/access-patterns.ts";
import { valueText } from "../job.ts";
import { LIMITER } from "./deeds.ts";

/** Commands that count as one operation. */
export interface Operation {
  readonly commands: readonly (readonly string[])[];
  readonly writes: boolean;
}

interface Application {
  readonly operations: number;
  readonly keys: number;
  /** Popularity follows Zipf's law; otherwise the keys take turns. */
  readonly isSkewed: boolean;
  readonly zipfExponent?: number;
  readonly write: (key: string, number: number) => Operation["commands"];
  /** `nextKey` draws a key that the sequence also writes. */
  readonly read?: (nextKey: () => string) => Operation["commands"];
  readonly readShare?: number;
}

const ZIPF_EXPONENT = 0.99;

const get = (nextKey: () => string) => [["GET", nextKey()]];
const set = (bytes: number, seconds: number) => (key: string, number: number) => [
  ["SET", key, valueText(number, bytes), "EX", String(seconds)],
];

const APPLICATIONS = {
  "page cache": {
    operations: 64_000,
    keys: 20_000,
    isSkewed: true,
    readShare: 0.9,
    read: get,
    write: set(1_000, 3_600),
  },
  "large values": {
    operations: 6_400,
    keys: 1_000,
    isSkewed: true,
    readShare: 0.5,
    read: get,
    write: set(10_000, 3_600),
  },
  "batched reads": {
    operations: 32_000,
    keys: 20_000,
    isSkewed: true,
    readShare: 0.9,
    read: (nextKey) => [["MGET", ...Array.from({ length: 16 }, nextKey)]],
    write: set(200, 3_600),
  },
  sessions: {
    operations: 32_000,
    keys: 5_000,
    isSkewed: false,
    readShare: 0.75,
    read: (nextKey) => [["HGETALL", nextKey()]],
    write: (key, number) => {
      const fields = Array.from({ length: 8 }, (_, at) => [`attribute-${at}`, valueText(number, 32)]);
      return [["MULTI"], ["HSET", key, ...fields.flat()], ["EXPIRE", key, "3600"], ["EXEC"]];
    },
  },
  "rate limiter": {
    operations: 32_000,
    keys: 20_000,
    isSkewed: true,
    write: (key) => [["EVAL", LIMITER, "1", key, "60000"]],
  },
  leaderboards: {
    operations: 64_000,
    keys: 100,
    isSkewed: false,
    readShare: 0.5,
    read: (nextKey) => [["ZRANGE", nextKey(), "0", "9", "REV", "WITHSCORES"]],
    write: (key, number) => [["ZINCRBY", key, "1", `player:${number % 997}`]],
  },
  // In these two, a key has expired or was evicted before the sequence returns to it.
  "expiring keys": { operations: 320_000, keys: 320_000, isSkewed: false, write: set(100, 1) },
  "full cache": { operations: 160_000, keys: 160_000, isSkewed: false, write: set(1_000, 3_600) },
  "read-mostly": {
    operations: 32_000,
    keys: 20_000,
    isSkewed: true,
    zipfExponent: 1.2,
    readShare: 0.87,
    read: get,
    write: set(800, 3_600),
  },
} satisfies Record<string, Application>;

export type ApplicationName = keyof typeof APPLICATIONS;
export const APPLICATION_NAMES = Object.keys(APPLICATIONS) as ApplicationName[];

export function isApplication(name: string): name is ApplicationName {
  return Object.hasOwn(APPLICATIONS, name);
}

export function operationsOf(name: ApplicationName): Operation[] {
  const {
    operations,
    keys,
    isSkewed,
    zipfExponent = ZIPF_EXPONENT,
    readShare = 0,
    read,
    write,
  }: Application = APPLICATIONS[name];
  const random = new Random(1, 2);
  const nextRank = zipfRanks(random, keys, zipfExponent);
  const written = Array.from(
    { length: Math.round(operations * (1 - readShare)) },
    (_, at) => `${name.replace(" ", "-")}:${isSkewed ? nextRank() : at % keys}`,
  );
  const nextKey = () => written[random.nextBetween(0, written.length - 1)];
  const writes = written.map((key, at) => ({ commands: write(key, at), writes: true }));
  if (read === undefined) return writes;
  const reads = Array.from({ length: operations - writes.length }, () => ({
    commands: read(nextKey),
    writes: false,
  }));
  return random.shuffle([...writes, ...reads]);
}
