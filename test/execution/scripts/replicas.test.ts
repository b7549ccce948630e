/**
 * Replicas that apply the same entries hold the same afterwards, whatever each has run before, and however it came to its state.
 */
// @tier main-compute

import { describe, expect, it } from "vitest";
import { SHARD_COMMANDS } from "../../../src/execution/commands/command-table.ts";
import { LuaScripts } from "../../../src/execution/scripts/lua-scripts.ts";
import { bootNonce, logIndex, nodeId, shardId } from "../../../src/foundation/base/ids.ts";
import { CacheMachine } from "../../../src/storage/shard/cache-machine.ts";
import type { LogOp } from "../../../src/storage/shard/log-op.ts";
import { sha1 } from "../../support/script-name.ts";
import { SCRIPT_ORDER } from "../../support/script-order.ts";

const NODE = nodeId("00000000000000aa");
const BOOT = bootNonce("00000000000000bb");

/** A replica, and the entries that it has applied. */
class Replica {
  machine: CacheMachine;
  #index = 0;
  #sequence = 0;

  constructor(scripts = new LuaScripts(() => shardId(0))) {
    this.machine = new CacheMachine({}, null, scripts, SHARD_COMMANDS);
    this.#apply({ type: "open-session", node: NODE, boot: BOOT }, 0, 0);
  }

  write(command: LogOp): unknown {
    return this.#apply(command, 1, ++this.#sequence);
  }

  run(source: string, keys: readonly string[] = [], args: readonly string[] = [], seed = 1): unknown {
    const order = { ...SCRIPT_ORDER, name: sha1(source), keys, args, seed };
    return this.write({ type: "run-script", source, order });
  }

  /** Goes on from a snapshot of `other`. */
  follow(other: Replica): void {
    const source = other.machine.beginSnapshot();
    const sink = this.machine.beginRestore();
    for (let chunk = source.next(100); chunk !== null; chunk = source.next(100)) sink.write(chunk);
    sink.finish();
    this.#index = other.#index;
    this.#sequence = other.#sequence;
  }

  #apply(command: LogOp, session: number, sequence: number): unknown {
    return this.machine.apply(logIndex(++this.#index), 1_000, [
      { session, sequence, lowWater: sequence, command },
    ])[0];
  }
}

const PROGRAMS: readonly string[] = [
  "for i = 1, 20 do redis.call('set', 'k' .. math.random(10), math.random()) end",
  "redis.call('hset', 'h', 'a', 1, 'b', 2) return redis.call('hrandfield', 'h')",
  "local t = redis.call('hgetall', 'h') redis.call('set', 'all', table.concat(t, ','))",
  "redis.call('set', 'who', tostring({}) .. tostring(redis.call))",
  "redis.call('set', 'when', table.concat(redis.call('time'), '.')) redis.call('pexpire', 'when', 500)",
  "redis.call('set', 'random', redis.call('randomkey'))",
  "redis.call('set', 'half', 1) error('stop')",
  "for i = 1, 1e9 do if i % 100000 == 0 then redis.call('set', 'steps', i) end end",
  "local t = {} for i = 1, 1e9 do t[i] = ('x'):rep(9000) .. i redis.call('set', 'made', i) end",
  "local function f(n) redis.call('set', 'deep', n) return f(n + 1) + 1 end f(1)",
];

describe("replicas", () => {
  it("agree after each script, also when it fails or runs into its limits", () => {
    const [one, other] = [new Replica(), new Replica()];
    // The engine of the other one has compiled and optimized much before.
    const busy = new Replica();
    for (let run = 0; run < 300; run++)
      busy.run(`for i = 1, ${run} do local s = tostring(i) .. 'x' end return ${run}`);
    for (const program of PROGRAMS) {
      expect(one.run(program, [], [], 7), program).toEqual(other.run(program, [], [], 7));
      expect(one.machine.digest(), program).toBe(other.machine.digest());
    }
    const steps = one.machine.query({ type: "get", key: "steps" }, null);
    expect(Number(steps)).toBeGreaterThan(1_000_000);
    expect(one.machine.query({ type: "get", key: "half" }, null)).toBe("1");
    expect(Number(one.machine.query({ type: "get", key: "deep" }, null))).toBeGreaterThan(100);
  });

  it("let no script hold a turn by commands that are much work", () => {
    const replica = new Replica();
    replica.run("redis.call('set', KEYS[1], ('x'):rep(8e6))", ["large"]);
    replica.run("for i = 1, 20000 do redis.call('rpush', KEYS[1], ('y'):rep(100) .. i) end", ["list"]);
    const used = (command: string): number => {
      const program = `for i = 1, 1e9 do redis.call(${command}) redis.call('set', 'count', i) end`;
      expect(replica.run(program)).toMatchObject({ text: expect.stringMatching(/used all its/) });
      return Number(replica.machine.query({ type: "get", key: "count" }, null));
    };
    expect(used("'append', 'large', 'x'")).toBeLessThan(200);
    expect(used("'lrem', 'list', 0, 'none'")).toBeLessThan(2_000);
    expect(used("'get', 'large'")).toBeGreaterThan(10_000);
  });

  it("take no key or value by a script that a door would refuse", () => {
    const replica = new Replica();
    for (const [script, reason] of [
      ["redis.call('set', '', 1)", /at least 1 byte/],
      ["redis.call('set', ('k'):rep(65536), 1)", /is too long/],
      ["redis.call('hset', 'h', 'f', ('x'):rep(17e6))", /is too large/],
      ["redis.call('rpush', 'l', ('x'):rep(13e6), ('x'):rep(13e6))", /is too large/],
      ["local t = ('x'):rep(13e6) return {t, t}", /result of the script is too large/],
    ] as const) {
      expect(replica.run(script), script).toMatchObject({ text: expect.stringMatching(reason) });
    }
    expect(replica.machine.entryCount).toBe(0);
  });

  it("name the script and the line of an error", () => {
    const replica = new Replica();
    for (const [script, place] of [
      ["local x = 1\nerror('a')", ", on @user_script:2."],
      ["while true do end", ""],
      ["while true do\nlocal s = ('x'):rep(9e9) end", ", on @user_script:2."],
    ] as const) {
      const text = expect.stringContaining(`script: ${sha1(script)}${place}`);
      expect(replica.run(script)).toMatchObject({ text });
    }
  });

  it("know the same libraries when one comes from a snapshot, and all of a change or nothing", () => {
    const [one, other] = [new Replica(), new Replica()];
    const library = (name: string, called: string): string =>
      `#!lua name=${name}\nredis.register_function('${called}', function() return '${name}' end)`;
    const change = { type: "change-libraries", removed: [], replaces: true } as const;
    one.write({ ...change, added: [library("a", "f"), library("b", "g")] });
    const before = one.machine.digest();
    const clash = one.write({ ...change, removed: null, added: [library("c", "h"), library("d", "h")] });
    expect(clash).toMatchObject({ text: "ERR Function h already exists" });
    expect(one.machine.digest()).not.toBe(before);
    const known = one.machine.query({ type: "libraries" }, null) as readonly (readonly unknown[])[];
    expect(known.map(([name]) => name)).toEqual(["a", "b"]);
    other.follow(one);
    expect(other.machine.digest()).toBe(one.machine.digest());
    expect(other.write({ type: "call-function", order: { ...SCRIPT_ORDER, name: "G" } })).toEqual(["$", "b"]);
  });

  it("know the same scripts when one comes from a snapshot", () => {
    const [one, other] = [new Replica(), new Replica()];
    for (let at = 0; at < 30; at++) one.run(`return ${at}`);
    one.write({ type: "load-script", name: sha1("return 'loaded'"), source: "return 'loaded'" });
    one.run("return 3");
    other.follow(one);
    expect(other.machine.digest()).toBe(one.machine.digest());
    const order = { ...SCRIPT_ORDER, name: sha1("return 'loaded'") };
    const named = { type: "run-script", source: null, order } as const;
    expect(other.write(named)).toEqual(["$", "loaded"]);
    expect(one.write(named)).toEqual(["$", "loaded"]);
    expect(other.machine.digest()).toBe(one.machine.digest());
  });

  it("forget what was not used for longest", () => {
    const replica = new Replica();
    const first = "return 'first'";
    replica.run(first);
    for (let at = 0; at < 999; at++) replica.run(`return ${at}`);
    const known = (name: string) => replica.machine.query({ type: "known-scripts", names: [name] }, null);
    expect(known(sha1(first))).toEqual([1]);
    replica.run("return 0");
    replica.run("return 'new'");
    expect(known(sha1(first))).toEqual([0]);
    expect(known(sha1("return 0"))).toEqual([1]);
    replica.write({ type: "forget-scripts" });
    expect(known(sha1("return 0"))).toEqual([0]);
  });

  it("have the time at which a script was sent, all the while it runs", () => {
    const replica = new Replica();
    const order = { ...SCRIPT_ORDER, name: "t", isReadOnly: true, atMs: 1_700_000_000_000 };
    const source =
      "local a = redis.call('time') for i = 1, 100000 do end local b = redis.call('time') return a[1] .. b[1]";
    expect(replica.write({ type: "run-script", source, order })).toEqual(["$", "17000000001700000000"]);
  });
});
