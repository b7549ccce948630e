/**
 * Generated commands on data with ordinary arguments. Replies and the final keys must equal those of a redis-server of version 7.2, if one is
 * on the PATH. Without one, only the two replicas are compared.
 */

import { deepStrictEqual } from "node:assert/strict";
import { forEachKey } from "../../../src/execution/commands/command-facts.ts";
import { Random } from "../../../src/foundation/base/random.ts";
import { COMMAND_SPECS } from "../../../src/servers/redis/command-specs.ts";
import { UNVERSIONED_RULES } from "../../../src/storage/shard/current-entry.ts";
import { arityAllows } from "../../../src/storage/shard/execution/command-metadata.ts";
import { openRespDoor } from "../../servers/redis/resp-fixture.ts";
import { NEWEST_RULES } from "../../support/entry-rules.ts";
import type { RespTestClient, Value } from "../../support/resp-client.ts";
import { describe, generate, mutate, pick, TEMPLATES } from "../commands/generator.ts";
import { comparable, isComparable } from "../commands/redis-differences.ts";
import { IS_TRACED, ReplicaPair } from "../commands/replica-pair.ts";
import { fillCommands, OrdinaryValues } from "../commands/values.ts";
import { RedisServer } from "../redis-process.ts";
import type { Target } from "../target.ts";

const REQUESTS = 300;
const READERS: Record<string, readonly string[]> = {
  string: ["GET"],
  hash: ["HGETALL"],
  list: ["LRANGE", "0", "-1"],
  set: ["SMEMBERS"],
  zset: ["ZRANGE", "0", "-1", "WITHSCORES"],
  stream: ["XRANGE", "-", "+"],
};

const ofData = TEMPLATES.filter(
  ({ family, group }) =>
    ["read", "write", "keyspace"].includes(family) && group !== "scripting" && group !== "transactions",
);
const hasEmptyKey = (args: readonly string[]): boolean => {
  const spec = COMMAND_SPECS.find(({ name }) => name === args[0]);
  let isEmpty = false;
  if (spec !== undefined && arityAllows(spec.arity, args.length))
    forEachKey(spec, args, (key) => {
      isEmpty ||= key === "";
    });
  return isEmpty;
};
const redis = new RedisServer();

export const target: Target = {
  name: "redis-server",
  weight: 3,
  quickSeeds: 5,
  async run(seed) {
    const random = new Random(42, seed);
    const pair = new ReplicaPair(random.nextBelow(4) > 0 ? NEWEST_RULES : UNVERSIONED_RULES);
    const server = await openRespDoor({ shards: 1, createShard: () => pair });
    const reference: RespTestClient | null = await redis.client();
    const ask = async (args: readonly string[]): Promise<Value> => {
      if (IS_TRACED) console.log(describe(args));
      const [ours, theirs] = await Promise.all([server.ask(...args), reference?.ask(...args)]);
      if (pair.failure !== null) throw new Error(describe(args), { cause: pair.failure });
      if (theirs === undefined) return ours;
      const shown = `${describe(args)}: ${JSON.stringify(ours)?.slice(0, 300)}, but Redis: ${JSON.stringify(theirs)?.slice(0, 300)}`;
      deepStrictEqual(comparable(args, ours), comparable(args, theirs), shown);
      return ours;
    };
    // Redis casts a score to an unsigned integer, which C leaves undefined for negative and huge ones.
    const readsInvalidGeohash = async (args: readonly string[]): Promise<boolean> => {
      if (!args[0].startsWith("geo") || args[0] === "geoadd") return false;
      const key = args[args[0] === "geosearchstore" ? 2 : 1] ?? "";
      const valid = await server.ask("ZCOUNT", key, "0", `(${2 ** 52}`);
      return typeof valid === "number" && valid !== (await server.ask("ZCARD", key));
    };
    // Redis 7.2 ends a weight at its first zero byte, and so reads most bitmaps as 0. Crema refuses such a weight, as Redis 8.8 does.
    const sortsByZeroByte = async (args: readonly string[]): Promise<boolean> => {
      if (!args[0].startsWith("sort") || args.some((arg) => /^alpha$/i.test(arg))) return false;
      const pattern = args.findLast((_, at) => /^by$/i.test(args[at - 1] ?? "")) ?? "#";
      const weights = await server.ask("SORT_RO", args[1] ?? "", "BY", "nosort", "GET", pattern);
      return Array.isArray(weights) && weights.some((weight) => weight?.includes("\0"));
    };
    try {
      await ask(["FLUSHALL"]);
      const values = new OrdinaryValues(random);
      for (const command of fillCommands(random, pick(random, [3, 10, 200]), 2, false)) await ask(command);
      for (let done = 0; done < REQUESTS; done++) {
        const valid = generate(pick(random, ofData), values, random);
        const args = random.nextBelow(10) === 0 ? mutate(valid, values, random) : valid;
        if (!isComparable(args) || hasEmptyKey(args)) continue;
        if (!(await readsInvalidGeohash(args)) && !(await sortsByZeroByte(args))) await ask(args);
      }
      for (const key of (await ask(["KEYS", "*"])) as string[]) {
        if (key.startsWith("hyperloglog:")) {
          await ask(["PFCOUNT", key]);
          continue;
        }
        const [name = "", ...rest] = READERS[((await ask(["TYPE", key])) as { text: string }).text] ?? [];
        await ask([name, key, ...rest]);
      }
      pair.compareAndRestore();
    } finally {
      await server.close();
    }
  },
  close: () => redis.close(),
};
