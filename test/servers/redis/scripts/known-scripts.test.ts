import { expect, test } from "vitest";
import { KnownScripts } from "../../../../src/servers/redis/scripts/known-scripts.ts";

test.each([
  ["redis.call('GET', KEYS[1]) return redis.pcall( \"time\" ) or redis.error_reply('no')", false],
  ["redis.call('pub' .. 'lish', 'c', 'm')", true],
  ["redis.call('p\\117blish', 'c', 'm')", true],
  ["redis.call(unpack(ARGV))", true],
  ["local call = redis.call call(ARGV[1])", true],
  ["redis['call'](ARGV[1])", true],
  ["_G['re' .. 'dis'].call(ARGV[1])", true],
])("the script %s may call a command that it does not name: %s", (source, expected) => {
  const scripts = new KnownScripts();
  expect(scripts.computesCommands(scripts.learn(source), true)).toBe(expected);
});
