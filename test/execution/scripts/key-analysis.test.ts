import { expect, test } from "vitest";
import { usesOnlyDeclaredKeys } from "../../../src/execution/scripts/key-analysis.ts";

test.each([
  "if redis.call('get', KEYS[1]) == ARGV[1] then return redis.call('del', KEYS[1]) end",
  "local key, by = KEYS[1], tonumber(ARGV[1]) return redis.pcall('INCRBY', key, by)",
  "local key = KEYS[1] local function read() return redis.call('GET', key) end return read()",
  "for at = 1, #KEYS do redis.call('SET', KEYS[at], redis.call('TIME')[1]) end",
  "#!lua\nreturn redis.error_reply('no')",
])("only declared keys: %s", (source) => expect(usesOnlyDeclaredKeys(source)).toBe(true));

test.each([
  "redis.call('GET', KEYS[1] .. ':count')",
  "redis.call('DEL', KEYS[1], ARGV[1])",
  "redis.call(ARGV[1], KEYS[1])",
  "redis.call('DBSIZE')",
  "redis.call('SORT', KEYS[1], 'BY', 'w*')",
  "redis.call('GEORADIUS', KEYS[1], 0, 0, 1, 'm', 'STORE', 'other')",
  "redis.call('SET', KEYS[1], redis.call('GET', 'other'))",
  "if true then return { value = redis.call('GET', 'other') } end",
  "local call = redis.call call('GET', 'other')",
  "local api = redis api.call('GET', 'other')",
  "redis[ARGV[1]]('GET', 'other')",
  "_G.redis.call('GET', 'other')",
  "loadstring(ARGV[1])()",
  "KEYS[1] = 'other' redis.call('GET', KEYS[1])",
  "table.insert(KEYS, 'other') redis.call('GET', KEYS[2])",
  "local KEYS = ARGV redis.call('GET', KEYS[1])",
  "local key = KEYS[1] local function set() key = 'other' end set() redis.call('GET', key)",
  "local function read(key) return redis.call('GET', key) end",
  "for _, key in ipairs(ARGV) do redis.call('GET', key) end",
  "for key = 1, 2 do redis.call('GET', key) end",
  "not a script",
])("possibly other keys: %s", (source) => expect(usesOnlyDeclaredKeys(source)).toBe(false));
