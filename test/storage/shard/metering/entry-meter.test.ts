// @tier full-compute
import { describe, expect, it } from "vitest";
import { UNVERSIONED_RULES } from "../../../../src/storage/shard/current-entry.ts";
import { NEWEST_RULES } from "../../../support/entry-rules.ts";
import {
  call,
  callWith,
  MeteredShard,
  MIB,
  outcome,
  script,
  setBit,
  steps,
  times,
  transaction,
} from "./metered-shard.ts";

const TOO_LONG = expect.stringMatching(/^ERR the command would take too long/);
const TOO_LARGE = expect.stringMatching(/^ERR the command would need too much memory/);
const OOM = expect.stringMatching(/^OOM /);
const NO_STEPS = expect.stringContaining("it has used all its steps");
const VERSION_3 = { ...NEWEST_RULES, version: 3 };
const MODES = [
  ["with limits", NEWEST_RULES],
  ["of cluster version 2", UNVERSIONED_RULES],
] as const;
const members = (count: number) => times(count, (at) => `m${at}`);

/** A shard with a value of each type. */
function filled(limits = NEWEST_RULES): MeteredShard {
  const shard = new MeteredShard(limits);
  shard.run(setBit("bits", MIB));
  shard.run(callWith(["pfadd", "counter", ...members(5_000)]));
  shard.run(callWith(["sadd", "set", ...members(5_000)]));
  shard.run(callWith(["zadd", "sorted", ...members(5_000).flatMap((member) => ["1", member])]));
  shard.run(callWith(["rpush", "ones", ...times(5_000, () => "1")]));
  shard.run(call("hset", "hash", "a".repeat(200_000), "1"));
  shard.set("doc:1", "x".repeat(100_000));
  shard.run(script("for i = 1, 2000 do redis.call('xadd', 'stream', i .. '-0', 'f', 'v') end"));
  shard.run(call("xadd", "stream", "5000-0", "f", "v".repeat(MIB)));
  shard.run(call("xgroup", "create", "stream", "group", "0"));
  return shard;
}

describe.each(MODES)("in an entry %s", (_, limits) => {
  it("a union of 150,000 keys does not overflow the stack", () => {
    const keys = members(150_000);
    for (const name of ["zunionstore", "zinterstore", "zdiffstore"])
      expect(new MeteredShard(limits).run(callWith([name, "all", "150000", ...keys]))).toBe(0);
  });

  it.each([
    [
      "SORT that stores a document for each element",
      ["sort", "ones", "BY", "nosort", "GET", "doc:*", "STORE", "all"],
      TOO_LARGE,
    ],
    [
      "SORT with 20,000 patterns",
      ["sort", "ones", ...times(20_000, () => ["GET", "#"]).flat(), "STORE", "all"],
      TOO_LARGE,
    ],
    [
      "an intersection of one set with itself",
      ["sinterstore", "all", ...times(100_000, () => "set")],
      TOO_LONG,
    ],
    [
      "the same for sorted sets",
      ["zinterstore", "all", "100000", ...times(100_000, () => "sorted")],
      TOO_LONG,
    ],
    ["BITOP that pads 100,000 absent keys", ["bitop", "OR", "all", "bits", ...members(100_000)], TOO_LONG],
    [
      "XCLAIM of one large entry many times",
      ["xclaim", "stream", "group", "me", "0", ...times(1_000, () => "5000-0"), "FORCE"],
      TOO_LARGE,
    ],
    [
      "XREADGROUP with a huge consumer name",
      ["xreadgroup", "GROUP", "group", "c".repeat(MIB), "STREAMS", "stream", ">"],
      TOO_LARGE,
    ],
  ])("%s is refused and changes nothing, computed in advance or not", (_what, args, refusal) => {
    for (const prepares of [false, true]) {
      const shard = filled(limits);
      shard.prepares = prepares;
      const { revision, accountedBytes } = shard.machine;
      expect(shard.run(callWith(args))).toEqual(refusal);
      expect([shard.machine.revision, shard.machine.accountedBytes]).toEqual([revision, accountedBytes]);
    }
  });

  it("a script that makes bitmaps in a loop ends", () => {
    const shard = new MeteredShard(
      limits === UNVERSIONED_RULES ? limits : { ...NEWEST_RULES, bytesMax: 32 * MIB, keysMax: Infinity },
    );
    expect(shard.run(script("for i = 1, 6000 do redis.call('setbit', 'seen:' .. i, 800000, 1) end"))).toEqual(
      OOM,
    );
    expect(shard.machine.accountedBytes).toBeLessThanOrEqual((limits === UNVERSIONED_RULES ? 128 : 32) * MIB);
  });
});

describe("a script", () => {
  const LOOPS = [
    ["BITCOUNT", "'bitcount', 'bits'", 200],
    ["BITPOS", "'bitpos', 'bits', 1", 200],
    ["BITFIELD", "'bitfield', 'bits', 'incrby', 'u8', 0, 1", 1_000],
    ["PFCOUNT", "'pfcount', 'counter'", 5_000],
    ["PFMERGE", "'pfmerge', 'counter'", 5_000],
    ["DUMP", "'dump', 'bits'", 100],
    ["SINTERCARD", "'sintercard', 2, 'set', 'set'", 100],
    ["a glob that backtracks", "'hscan', 'hash', 0, 'match', '*' .. string.rep('a', 1000) .. 'b'", 1],
    ["a command that is rejected", "'nonsense'", 100_000],
  ] as const;

  // Each takes seconds, because it uses all steps. Version 3 has the same prices, and fewer steps.
  it.each(LOOPS)("that loops over %s runs out of steps early", (_, args, loopsMax) => {
    const shard = filled(VERSION_3);
    expect(shard.run(script(`for i = 1, ${loopsMax} do redis.pcall(${args}) end`))).toEqual(NO_STEPS);
  });

  it("keeps its result of release 0.2.0 in an entry of cluster version 2", () => {
    const source = "for i = 1, 130 do redis.call('bitcount', 'bits') end";
    expect(filled(UNVERSIONED_RULES).run(script(source))).not.toEqual(NO_STEPS);
    expect(filled(VERSION_3).run(script(source))).toEqual(NO_STEPS);
  });

  it.each([
    ["SET", "redis.call('set', 'k' .. i, string.rep('x', 10000))"],
    ["RPUSH", "redis.call('rpush', 'k', string.rep('x', 10000))"],
    ["COPY", "redis.call('copy', 'bits', 'k' .. i)"],
    ["SETRANGE", "redis.call('setrange', 'k' .. i, 100000, 'x')"],
    ["SUNIONSTORE", "redis.call('sunionstore', 'k' .. i, 'one')"],
  ])("cannot grow the shard beyond the limit of its entry with %s", (_, body) => {
    const shard = filled();
    shard.run(call("sadd", "one", "x".repeat(100_000)));
    const bytesMax = shard.machine.accountedBytes + 3 * MIB;
    shard.limits = { ...NEWEST_RULES, bytesMax, keysMax: Infinity };
    expect(shard.run(script(`for i = 1, 2000 do ${body} end`))).toEqual(OOM);
    expect(shard.machine.accountedBytes).toBe(bytesMax - 3 * MIB);
    shard.limits = { ...VERSION_3, bytesMax };
    expect(shard.run(script(`for i = 1, 2000 do ${body} end`))).toEqual(OOM);
    expect(shard.machine.accountedBytes).toBeLessThanOrEqual(bytesMax);
    expect(shard.machine.accountedBytes).toBeGreaterThan(bytesMax - 2 * MIB);
  });

  it("cannot add keys beyond the limit of its entry", () => {
    const shard = new MeteredShard({ ...VERSION_3, keysMax: 2_000 });
    expect(shard.run(script("for i = 1, 5000 do redis.call('set', 'k' .. i, 1) end"))).toEqual(OOM);
    expect(shard.machine.entryCount).toBe(2_000);
  });

  it("that starts just below the limit completes, and the next one does not start to write", () => {
    const shard = new MeteredShard({ ...NEWEST_RULES, bytesMax: 100, keysMax: Infinity });
    const source = "for i = 1, 100 do redis.call('set', ARGV[1] .. i, ARGV[2]) end";
    const [, second] = shard.entry([script(source, "a", "x".repeat(1_000)), script(source, "b", "x")]);
    expect(second).toEqual(OOM);
    expect(shard.machine.entryCount).toBe(100);
  });
});

describe("the limit of an entry", () => {
  it("is shared by its commands, whatever the leader has estimated", () => {
    const shard = new MeteredShard({ ...NEWEST_RULES, bytesMax: 10 * MIB, keysMax: Infinity });
    const replies = shard.entry([
      setBit("bits", 4 * MIB),
      ...times(3, (at) => call("copy", "bits", `copy:${at}`)),
    ]);
    expect(replies).toEqual([0, 1, OOM, OOM]);
    // Changing a value in place needs no memory.
    shard.limits = { ...NEWEST_RULES, bytesMax: 0, keysMax: 0 };
    expect(shard.run(setBit("bits", 1))).toBe(0);
  });

  it("refuses a transaction as a whole if its growth is known, and counts a key once", () => {
    const shard = new MeteredShard({ ...NEWEST_RULES, bytesMax: 10 * MIB, keysMax: Infinity });
    expect(shard.run(transaction(times(3, (at) => setBit(`bits:${at}`, 4 * MIB))))).toEqual(OOM);
    expect(shard.machine.entryCount).toBe(0);
    expect(shard.run(transaction(times(3, (at) => setBit("bits", 4 * MIB - at))))).toEqual([0, 0, 0]);
  });

  it("does not stop the committed part of a transaction over several shards", () => {
    const shard = new MeteredShard();
    const id = { shard: 1, session: 1, sequence: 1 };
    shard.run({
      type: "prepare",
      id,
      waits: true,
      predicts: false,
      steps: steps([setBit("bits", MIB)]),
      conditions: [],
    });
    shard.limits = { ...NEWEST_RULES, bytesMax: 0, keysMax: 0 };
    expect(shard.run({ type: "end", id, commits: true })).toEqual([0]);
  });
});

describe("the steps of an entry", () => {
  const search = call("bitpos", "bits", "1");
  const expensive = transaction(times(40, () => call("bitcount", "bits")));
  const large = () => {
    const shard = new MeteredShard();
    shard.run(setBit("bits", 16 * MIB));
    return shard;
  };

  it("roll a transaction back, and before version 4 end only its expensive steps", () => {
    const shard = large();
    const writing = transaction([...expensive.steps.map(({ query }) => query), call("sadd", "set", "a")]);
    expect(shard.run(writing)).toEqual(TOO_LONG);
    shard.limits = VERSION_3;
    const replies = shard.run(writing).map(outcome);
    expect(replies[0]).toBe(1);
    expect(replies.slice(-2)).toEqual([TOO_LONG, 1]);
  });

  it("give each command that starts its full allowance, and refuse later ones without a change", () => {
    const shard = large();
    const endless = script("while true do end");
    const [first, second, third, run, cheap] = shard.entry([
      endless,
      endless,
      transaction([search]),
      script("redis.call('set', 'k', 1)"),
      call("sadd", "set", "a"),
    ]);
    expect([first, second]).toEqual([NO_STEPS, NO_STEPS]);
    expect([third, run, cheap]).toEqual([
      expect.stringMatching(/^BUSY /),
      expect.stringMatching(/^BUSY /),
      1,
    ]);
    expect(shard.machine.entryCount).toBe(2);
  });

  it("are shared by two scripts that are new or were expensive, and by many cheap ones", () => {
    const shard = new MeteredShard();
    const loop = (count: string) => script("for i = 1, ARGV[1] do end", count);
    const perEntry = () => (4 * MIB) / shard.machine.entryShareOf(loop("1"));
    expect(perEntry()).toBe(2);
    shard.run(loop("1"));
    expect(perEntry()).toBe(128);
    shard.entry([loop("1000000"), loop("1")]);
    expect(perEntry()).toBe(2);
  });

  it("are not needed by as many writes of the largest string as a leader puts into one", () => {
    const shard = new MeteredShard();
    const share = shard.machine.entryShareOf(setBit("bits", 1));
    const count = (4 * MIB) / share;
    shard.run(setBit("bits", 16 * MIB));
    // The bit is set already, so nothing is copied; the price is the same.
    expect(new Set(shard.entry(times(count, () => setBit("bits", 16 * MIB))))).toEqual(new Set([1]));
  });
});

describe("a read outside of the log", () => {
  it.each([
    [["sintercard", "100000", ...times(100_000, () => "set")], TOO_LONG],
    [["sort_ro", "ones", ...times(20_000, () => ["GET", "#"]).flat()], TOO_LARGE],
    [["hscan", "hash", "0", "MATCH", `*${"a".repeat(100_000)}b`], TOO_LONG],
  ])("has the same limits: %#", (args, refusal) => {
    expect(filled().read(args)).toEqual(refusal);
  });

  it("parses a number of a million digits", () => {
    expect(filled().read(["zcount", "sorted", `${"1".repeat(1_000_000)}x`, "1"])).toMatch(/not a float/);
  });
});

describe("a large string", () => {
  it.each([
    ["BITOP", call("bitop", "NOT", "key", "key")],
    ["a script", script("redis.call('set', 'key', string.rep('y', 2 ^ 21))")],
  ])("counts as heap memory once %s has computed it", (_, command) => {
    const shard = new MeteredShard();
    shard.set("key", "x".repeat(2 * MIB));
    shard.run({ type: "rename", from: "key", to: "other", onlyIfAbsent: false });
    shard.run({ type: "rename", from: "other", to: "key", onlyIfAbsent: false });
    expect(shard.machine.heapBytes).toBeLessThan(1_000);
    shard.run(command);
    expect(shard.machine.heapBytes).toBeGreaterThanOrEqual(2 * MIB);
    shard.run({ type: "delete", keys: ["key"] });
    expect(shard.machine.heapBytes).toBe(0);
  });
});

it("OBJECT ENCODING in a script does not depend on whether the replica has loaded a snapshot", () => {
  const [written, loaded] = [new MeteredShard(), new MeteredShard()];
  written.run({ type: "append", key: "key", value: "a" });
  written.run({ type: "append", key: "key", value: "b" });
  loaded.set("key", "ab");
  const encoding = script("return redis.call('object', 'encoding', 'key')");
  expect(written.run(encoding)).toEqual(loaded.run(encoding));
});

it("one command cannot load any number of libraries that each use all their steps", () => {
  const library = (at) =>
    `#!lua name=l${at}\nfor i = 1, 200000 do end redis.register_function('f${at}', function() end)`;
  const load = (count) =>
    new MeteredShard().run({
      type: "change-libraries",
      removed: [],
      added: times(count, library),
      replaces: false,
    });
  expect(load(20)).toHaveLength(20);
  expect(load(1_000)).toEqual(TOO_LONG);
});

it("replies that are not acknowledged yet cannot fill the memory", () => {
  const shard = new MeteredShard({ ...NEWEST_RULES, replyBytesMax: 2.5 * MIB });
  const large = script("redis.call('incr', 'runs') return string.rep('y', 2 ^ 20)");
  const replies = shard.entry([...times(5, () => large), call("sadd", "set", "a")]);
  const busy = expect.stringMatching(/^BUSY /);
  expect(replies.slice(3)).toEqual([busy, busy, 1]);
  // The next entry acknowledges them.
  shard.run(large);
  expect(shard.machine.query({ type: "get", key: "runs" }, null)).toBe("4");
});
