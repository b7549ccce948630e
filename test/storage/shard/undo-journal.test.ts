// @tier main-compute

import { expect, test } from "vitest";
import { SHARD_COMMANDS } from "../../../src/execution/commands/command-table.ts";
import { LuaScripts } from "../../../src/execution/scripts/lua-scripts.ts";
import { bootNonce, logIndex, nodeId } from "../../../src/foundation/base/ids.ts";
import { CacheMachine } from "../../../src/storage/shard/cache-machine.ts";
import { UNTOLD } from "../../../src/storage/shard/change.ts";
import { UNVERSIONED_RULES, unlimitedRules } from "../../../src/storage/shard/current-entry.ts";
import { isLimitReply } from "../../../src/storage/shard/metering/limit-replies.ts";
import { NEEDS_OTHER_SHARDS } from "../../../src/storage/shard/reply.ts";
import { NEWEST_RULES } from "../../support/entry-rules.ts";
import { recordEffects } from "../../support/replicated-effects.ts";
import { sha1 } from "../../support/script-name.ts";
import { SCRIPT_ORDER } from "../../support/script-order.ts";
import { watchMachine } from "../../support/watch-machine.ts";

const FILL = `redis.call('set', 'text', 'old', 'px', 5000) redis.call('set', 'gone', 'old') redis.call('rpush', 'list', 'a')
  for i = 1, 3000 do redis.call('zadd', 'large', i, 'member' .. i) redis.call('set', 'filler' .. i, string.rep('f', 300)) end
  redis.call('hset', 'hash', 'a', 1, 'b', 2) redis.call('hpexpire', 'hash', 4000, 'fields', 1, 'a')`;
const CHANGE = `redis.call('set', 'text', 'new') redis.call('del', 'gone', 'hash') redis.call('sadd', 'gone', 'again')
  redis.call('lpop', 'list') redis.call('zremrangebyrank', 'large', 0, 2000) redis.call('set', 'added', 'x', 'px', 10)
  for i = 1, 3000 do redis.call('del', 'filler' .. i) end`;
const LEAVE = " redis.pcall('get', 'foreign')";

function filledShard(limits = NEWEST_RULES) {
  const runner = new LuaScripts((key) => (key === "foreign" ? 1 : 0));
  const machine = new CacheMachine(
    { changeHistoryMax: 20_000, changeHistoryBytesMax: 2 ** 26 },
    null,
    runner,
    SHARD_COMMANDS,
  );
  machine.clockMarks = { atMs: 0, epochMs: 0, nodes: [] };
  let index = 0;
  const apply = (command) => {
    const sequence = index++;
    const sent = { session: Math.min(sequence, 1), sequence, lowWater: sequence, command };
    return machine.apply(logIndex(index), 1_000, [sent], index > 2 ? limits : NEWEST_RULES)[0];
  };
  apply({ type: "open-session", node: nodeId("00000000000000aa"), boot: bootNonce("00000000000000bb") });
  apply(script(FILL));
  const [changes, notes] = [[], []];
  watchMachine(
    machine,
    (change) => changes.push(change),
    (key) => notes.push(key),
  );
  return { machine, apply, changes, notes, takeEffects: recordEffects(machine) };
}

function script(source: string, shardCount = 2) {
  const order = { ...SCRIPT_ORDER, name: sha1(source), keys: ["text"], shardCount, atMs: 1_000 };
  return { type: "run-script", source, order };
}

/** Keys in their order, with values, versions and expiries. */
function contentsOf(machine: CacheMachine) {
  const [, keys] = machine.query({ type: "scan", position: 0, count: 10_000, pattern: null }, null);
  const dumps = keys.map((key) => machine.query({ type: "call", args: ["dump", key] }, null));
  const versions = machine.query({ type: "versions", keys, withExpiry: true }, null);
  return { keys, dumps, versions, bytes: machine.accountedBytes, due: machine.dueExpiries(9_000, 10) };
}

const increment = { command: { type: "increment", key: "counter", by: 1 }, query: null };

test.each([
  ["a script", script(CHANGE + LEAVE)],
  [
    "a transaction",
    {
      type: "transaction",
      conditions: [],
      steps: [increment, { command: script(CHANGE + LEAVE), query: null }, increment],
    },
  ],
])("%s that meets a key of another shard leaves no trace", (_, command) => {
  expect(replyWithoutTrace(command)).toBe(NEEDS_OTHER_SHARDS);
});

const transaction = (...commands) => ({
  type: "transaction",
  conditions: [],
  steps: commands.map((command) => ({ command, query: null })),
});
const TOO_LONG = " redis.pcall('setrange', 'bits', 2^29, 'x')";
const tooLong = { type: "set-bit", key: "bits", offset: 2 ** 32, bit: 1 };

test.each([
  ["steps", "while true do end", /all its steps/],
  ["memory", "pcall(string.rep, 'x', 2^28)", /all its memory/],
  ["depth", "local function f() return 1 + f() end f()", /stack overflow/],
  ["an offset", TOO_LONG, /maximum allowed size/],
  ["an argument", "redis.pcall('set', 'text', string.rep('x', 2^24 + 1))", /too large/],
  ["a key", "redis.pcall('get', string.rep('k', 2^16))", /too long/],
  ["the result", "local s = string.rep('x', 2^24) return {s, s}", /result of the script/],
  ["growth", "for i = 1, 20 do redis.pcall('setbit', 'bits' .. i, 2^23, 1) end", /^OOM/],
  [
    "a value after FLUSHALL",
    `redis.call('flushall') redis.call('set', 'text', 'x') redis.call('del', 'text')${TOO_LONG}`,
    /allowed size/,
  ],
  [
    "a value after FLUSHDB",
    `redis.call('move', 'large', 1) redis.call('flushdb')${TOO_LONG}`,
    /allowed size/,
  ],
])("a script that exceeds the limit on %s leaves no trace", (_, source, error) => {
  const { text } = replyWithoutTrace(script(`${CHANGE} ${source}`, 1), {
    ...NEWEST_RULES,
    bytesMax: 2 ** 23,
  });
  expect(text).toMatch(error);
  expect(text).toContain("rolled back");
});

test.each(["'setbit', 'bits', 2^30, 1", "'bitfield', 'bits', 'set', 'u8', 2^30, 1"])(
  "in cluster version 4, a script that exceeds the length of a string by %s leaves no trace",
  (words) => {
    const { text } = replyWithoutTrace(script(`${CHANGE} redis.pcall(${words})`, 1), unlimitedRules(4));
    expect(text).toMatch(/a string has at most.*rolled back/);
  },
);

test.for([
  ["at cluster version 5", unlimitedRules(5)],
  ["without reserve", { ...NEWEST_RULES, excess: { bytes: 2 ** 30, entries: 0 } }],
])("a script on a full shard %s does not remove what it then cannot store", ([, rules]) => {
  const move = script("redis.call('rpush', 'other', redis.call('lpop', 'list'))");
  expect(replyWithoutTrace(move, { ...rules, bytesMax: 1 }).text).toMatch(/^OOM/);
});

test.each([
  ["a command", [increment.command, tooLong, increment.command]],
  ["a script", [increment.command, script(CHANGE + TOO_LONG), increment.command]],
  ["a command after a flush", [{ type: "clear-all" }, increment.command, tooLong]],
  ["a command after SWAPDB", [{ type: "swap-databases", first: 0, second: 1 }, tooLong]],
])("a transaction in which %s exceeds a limit leaves no trace", (_, commands) => {
  expect(isLimitReply(replyWithoutTrace(transaction(...commands)))).toBe(true);
});

test.each([
  ["its own error", 4, "error('x (rolled back: nothing was changed)')"],
  ["an error that Redis has too", 4, "redis.call('incr', 'list')"],
  ["a limit", 3, "string.rep('x', 2^28)"],
])("a script that ends with %s at cluster version %i keeps its writes", (_, version, source) => {
  const { machine, apply } = filledShard(unlimitedRules(version));
  const [count, failure] = apply(
    transaction(increment.command, script(`redis.call('set', 'text', 'new') ${source}`)),
  );
  expect([count, failure.code, machine.query({ type: "get", key: "text" }, null)]).toEqual([
    1,
    "refused",
    "new",
  ]);
});

function replyWithoutTrace(command, rules = NEWEST_RULES) {
  const { machine, apply, changes, notes, takeEffects } = filledShard(rules);
  const [before, { revision }] = [contentsOf(machine), machine];
  const reply = apply(command);
  expect(contentsOf(machine)).toEqual(before);
  expect([notes, takeEffects()]).toEqual([[], []]);
  expect(changes).toEqual(machine.changesSince(revision));
  expect(changes).toHaveLength(machine.revision - revision);
  expect(changes.filter(({ event, value }) => event !== UNTOLD || value !== null)).toEqual([]);
  return reply;
}

test("a script that stays is announced in order", () => {
  const { machine, apply, changes, notes } = filledShard();
  const { revision } = machine;
  apply(script(CHANGE));
  expect(changes).toEqual(machine.changesSince(revision));
  expect(notes).toEqual(["gone", "added", "added"]);
  expect(contentsOf(machine).keys).toEqual(["text", "large", "gone", "added"]);
});

test("in an entry of cluster version 2 the script continues, as in release 0.2.0", () => {
  const { machine, apply } = filledShard(UNVERSIONED_RULES);
  expect(apply(script(`redis.call('set', 'text', 'new')${LEAVE}`))).toEqual(["_", null]);
  expect(machine.query({ type: "get", key: "text" }, null)).toBe("new");
});

test("a script does not list the keys that it has removed, and pays for passing them again", () => {
  const { machine, apply } = filledShard();
  const listing = `${CHANGE} for i = 1, 1000 do assert(not redis.call('randomkey'):find('filler')) end
    return table.concat(redis.call('keys', '*'), ' ')`;
  expect(apply(script(listing, 1))).toEqual(["$", "text large gone added"]);
  const firstSteps = machine.lastEntrySteps;
  apply(script(listing, 1));
  expect(firstSteps - machine.lastEntrySteps).toBeGreaterThan(1_000 * 3_000);
});
