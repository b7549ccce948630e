// @tier main-compute
import { expect, it } from "vitest";
import { COLD_CALLS } from "../../../src/execution/lua/generate/tiering.ts";
import { createRunner, ScriptReplica } from "../../support/script-replica.ts";

it.each([
  "redis.call('SeT', 'k', 1.5) return redis.call('get', 'k')",
  "return redis.call('get')",
  "return redis.pcall('nothing', 'k')",
  "return redis.pcall('get', {})",
  "redis.call('publish', 'channel', 'text')",
  "while true do redis.call('set', 'k', ('x'):rep(1e6)) end",
  "local all = {} for i, f in ipairs({type, redis.pcall, string.upper, redis.pcall}) do all[i] = f('incr', 'k') end return all",
  "for _, f in ipairs({redis.pcall, redis.call}) do f('incrby', 'k', 'x') end",
])("a replica with resolved call sites agrees with a new one: %s", (body) => {
  const script = `if ARGV[1] then return end ${body}`;
  const warm = createRunner();
  const other = new ScriptReplica(true, warm);
  for (let left = COLD_CALLS; left > 0; left--) other.eval(script, "skip");
  const [first, second] = [warm, createRunner()].map((runner) => {
    const replica = new ScriptReplica(true, runner);
    return [replica.eval(script), replica.machine.digest()];
  });
  expect(first).toEqual(second);
});
