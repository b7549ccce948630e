import { expect, test } from "vitest";
import { bootNonce, logIndex, nodeId } from "../../src/base/ids.ts";
import { sha1 } from "../../src/base/sha1.ts";
import { SHARD_COMMANDS } from "../../src/commands/command-table.ts";
import { LuaScripts } from "../../src/scripts/lua-scripts.ts";
import { CacheMachine } from "../../src/shard/cache-machine.ts";
import { UNTOLD } from "../../src/shard/change.ts";
import { UNVERSIONED_RULES } from "../../src/shard/current-entry.ts";
import { NEEDS_OTHER_SHARDS } from "../../src/shard/reply.ts";
import { NEWEST_RULES } from "../support/entry-rules.ts";
import { SCRIPT_ORDER } from "../support/script-order.ts";
import { watchMachine } from "../support/watch-machine.ts";

const FILL = `redis.call('set', 'text', 'old', 'px', 5000) redis.call('set', 'gone', 'old') redis.call('rpush', 'list', 'a')
  for i = 1, 3000 do redis.call('zadd', 'large', i, 'member' .. i) redis.call('set', 'filler' .. i, string.rep('f', 300)) end
  redis.call('hset', 'hash', 'a', 1, 'b', 2) redis.call('hpexpire', 'hash', 4000, 'fields', 1, 'a')`;
const CHANGE = `redis.call('set', 'text', 'new') redis.call('del', 'gone', 'hash') redis.call('sadd', 'gone', 'again')
  redis.call('lpop', 'list') redis.call('zremrangebyrank', 'large', 0, 2000) redis.call('set', 'added', 'x', 'px', 10)
  for i = 1, 3000 do redis.call('del', 'filler' .. i) end`;
const LEAVE = " redis.pcall('get', 'foreign')";

function filledShard(limits = NEWEST_RULES) {
  const runner = new LuaScripts((key) => (key === "foreign" ? 1 : 0));
  const machine = new CacheMachine({ changeHistoryMax: 10_000 }, null, runner, SHARD_COMMANDS);
  machine.clockMarks = { atMs: 0, epochMs: 0, nodes: [] };
  let index = 0;
  const apply = (command) => {
    const sequence = index++;
    const sent = { session: Math.min(sequence, 1), sequence, lowWater: sequence, command };
    return machine.apply(logIndex(index), 1_000, [sent], index > 2 ? limits : NEWEST_RULES)[0];
  };
  apply({ type: "open-session", node: nodeId("00000000000000aa"), boot: bootNonce("00000000000000bb") });
  apply(script(FILL));
  const [changes, notes, effects] = [[], [], []];
  watchMachine(
    machine,
    (change) => changes.push(change),
    (key) => notes.push(key),
  );
  const setting = { isOnlyShard: false, tellsLibraries: false, wallMsOf: (ms) => ms };
  machine.followEffects(setting, { take: (taken) => effects.push(...taken), lost: () => {} });
  return { machine, apply, changes, notes, effects };
}

function script(source: string) {
  const order = { ...SCRIPT_ORDER, name: sha1(source), keys: ["text"], shardCount: 2, atMs: 1_000 };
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
  const { machine, apply, changes, notes, effects } = filledShard();
  const [before, { revision }] = [contentsOf(machine), machine];
  expect(apply(command)).toBe(NEEDS_OTHER_SHARDS);
  expect(contentsOf(machine)).toEqual(before);
  expect([notes, effects]).toEqual([[], []]);
  expect(changes).toEqual(machine.changesSince(revision));
  expect(changes).toHaveLength(machine.revision - revision);
  expect(changes.filter(({ event, value }) => event !== UNTOLD || value !== null)).toEqual([]);
});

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
