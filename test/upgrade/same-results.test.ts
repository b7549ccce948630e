/**
 * Until the cluster version is raised, replicas of an earlier and of this release apply the same log. Generated commands, alone and in scripts, must
 * give both the same replies, prices and state.
 */
// @tier full-compute
import { join } from "node:path";
import { pathToFileURL } from "node:url";
import { expect, it } from "vitest";
import { logIndex, shardId } from "../../src/foundation/base/ids.ts";
import { Random } from "../../src/foundation/base/random.ts";
import { UNVERSIONED_RULES, unlimitedRules } from "../../src/storage/shard/current-entry.ts";
import { generate, pick, TEMPLATES } from "../fuzz/commands/generator.ts";
import { ReplicaPair } from "../fuzz/commands/replica-pair.ts";
import { fillCommands, OrdinaryValues } from "../fuzz/commands/values.ts";
import { openRespDoor } from "../servers/redis/resp-fixture.ts";
import { amount } from "../support/amount.ts";
import { oldRelease, releasesSince, VERSION_OF } from "./old-release.ts";

const LOOP = "for i = 1, 3 do redis.pcall(unpack(ARGV)) end return redis.pcall(unpack(ARGV))";
const ofData = TEMPLATES.filter(
  ({ family, group }) => ["read", "write", "keyspace"].includes(family) && group !== "transactions",
);

/** The state machine of `release`, whose files lie in `folder`. */
async function oldMachine(folder: string, release: string) {
  // Modules lie in areas since 0.6.0.
  const load = (file: string, area = "") =>
    import(
      /* @vite-ignore */ pathToFileURL(join(folder, "dist/src", VERSION_OF[release] < 6 ? "" : area, file))
        .href
    );
  const { LuaScripts } = await load("scripts/lua-scripts.js", "execution");
  const scripts = new LuaScripts(() => shardId(0));
  if (release === "0.2.0") return new (await load("node/shard-machine.js")).ShardMachine(null, null, scripts);
  const { SHARD_COMMANDS } = await load("commands/command-table.js", "execution");
  const { ShardMachine } = await load(
    "replica/shard-machine.js",
    VERSION_OF[release] < 7 ? "storage" : "requests",
  );
  return VERSION_OF[release] < 5
    ? new ShardMachine(null, null, scripts, SHARD_COMMANDS)
    : new ShardMachine({ scripts, commands: SHARD_COMMANDS });
}

/** Sends `requests` to this release, whose entries `release` applies too. The digest includes the last reply. */
async function compare(context, release, requests: Iterable<readonly string[]>, limits?): Promise<void> {
  const old = await oldMachine(oldRelease(context, release), release);
  const rules = release === "0.2.0" ? UNVERSIONED_RULES : unlimitedRules(VERSION_OF[release]);
  const pair = new ReplicaPair(limits === undefined ? rules : { ...rules, ...limits }, (index, data) =>
    old.apply(logIndex(index), data),
  );
  const server = await openRespDoor({ shards: 1, createShard: () => pair });
  server.door.clusterVersion = rules.version;
  try {
    for (const args of requests) {
      await server.ask(...args);
      expect(pair.failure).toBe(null);
      expect(pair.machine.digest(), args.slice(0, 12).join(" ")).toBe(old.cache.digest());
      if (release !== "0.2.0")
        expect(pair.machine.lastEntrySteps, args.slice(0, 12).join(" ")).toBe(old.cache.lastEntrySteps);
    }
  } finally {
    await server.close();
  }
}

it.for(releasesSince("0.2.0"))(
  "generated commands have the results of %s in entries of its version",
  async (release, context) => {
    for (let seed = 1; seed <= amount(4, 100); seed++) {
      const random = new Random(43, seed);
      const values = new OrdinaryValues(random);
      const requests = [...fillCommands(random, pick(random, [5, 200]), 2)];
      while (requests.length < 400) {
        const args = generate(pick(random, ofData), values, random);
        requests.push(random.nextBelow(2) === 0 ? args : ["EVAL", LOOP, "0", ...args]);
      }
      await compare(context, release, requests);
    }
  },
);

it("a HyperLogLog has the bytes of 0.2.0 on its way from sparse to dense", async (context) => {
  const requests = Array.from({ length: 2_600 }, (_, at) => [
    "PFADD",
    "counter",
    ...Array.from({ length: at % 100 === 99 ? 12 : 1 }, (_, more) => `${"m".repeat(at % 19)}${at}:${more}`),
  ]);
  // The forms that Redis writes: dense although sparse would fit, and sparse with runs that could be joined.
  const header = (encoding: string) => `HYLL${encoding}${"\0".repeat(11)}`;
  requests.push(["SET", "dense", header("\0") + "\0".repeat(12_288)], ["PFADD", "dense", "a"]);
  requests.push(
    ["SET", "sparse", `${header("\x01")}\x80\x80\x00\x7f\xfc`],
    ["PFADD", "sparse", "a"],
    ["PFMERGE", "all", "sparse", "dense", "counter"],
  );
  requests.push(
    ["SET", "damaged", `${header("\x01")}\x7f`],
    ["PFADD", "damaged", "a"],
    ["PFADD", "damaged"],
    ["PFMERGE", "all", "damaged"],
  );
  await compare(context, "0.2.0", requests);
});

it.for(releasesSince("0.3.0"))(
  "scripts and transactions end at the limits of %s in entries of its version",
  async (release, context) => {
    const scripts = [
      "while true do redis.call('incr', 'count') for i = 1, 5000 do end end",
      "local function f() return 1 + f() end f()",
      "return redis.pcall('setbit', 'bits', 2^30, 1)",
      "return redis.pcall('bitfield', 'bits', 'set', 'u8', 2^30, 1)",
      "return redis.pcall('get', string.rep('k', 2^16))",
      "local s = string.rep('x', 2^24) return {s, s}",
      "return redis.pcall('zunionstore', 'to', 1, 'count', 'aggregate', 'count')",
    ];
    await compare(
      context,
      release,
      scripts.flatMap((source) => [
        ["MULTI"],
        ["INCR", "outer"],
        ["EVAL", `redis.call('incr', 'count') ${source}`, "0"],
        ["EXEC"],
        // Each later comparison would otherwise hash the 128 MiB of this key again.
        ["DEL", "bits"],
      ]),
    );
  },
);

it("strings that change in place have the results and prices of 0.4.0 in entries of its version", async (context) => {
  const commands = [
    "SETBIT bits 2000000 1",
    "APPEND bits end",
    "COPY bits copy",
    "SETRANGE bits 8190 across",
    "BITFIELD copy INCRBY u16 65528 7",
    "BITOP XOR both bits copy",
    `SETRANGE bits ${2 ** 24} beyond`,
  ].map((command) => command.split(" "));
  // Only at the former price does it run out of steps.
  const loop = "for i = 1, 30000 do redis.call('setbit', 'bits', i, 1) end";
  await compare(context, "0.4.0", [...commands, ["EVAL", loop, "0"]]);
});

it("scripts on a full shard are refused as on 0.5.0 in entries of its version", async (context) => {
  const scripts = [
    "return redis.call('set', 'lock', 'token', 'px', 90000)",
    "redis.call('del', 'lock') return redis.call('hset', 'done', 'job', 1)",
    "return redis.pcall('rpoplpush', 'wait', 'active')",
  ];
  const requests = [
    ["SET", "lock", "token", "PX", "90000"],
    ["RPUSH", "wait", "job"],
    ...scripts.map((source) => ["EVAL", source, "0"]),
  ];
  await compare(context, "0.5.0", requests, { bytesMax: 0, excess: { bytes: 1, entries: 0 } });
});

it("scripts learn as little of their server as on 0.3.0 in entries of its version", async (context) => {
  const commands = ["publish c m", "info", "pubsub numpat", "memory usage k", "incr "];
  const source = "return {redis.REDIS_VERSION, redis.acl_check_cmd(unpack(ARGV)), redis.pcall(unpack(ARGV))}";
  const requests = commands.map((command) => ["EVAL", source, "0", ...command.split(" ")]);
  const restrict = ["ACL", "SETUSER", "default", "-del"];
  await compare(context, "0.3.0", [["SET", "", "v"], ...requests, restrict, ...requests]);
});
