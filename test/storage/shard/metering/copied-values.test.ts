/** Reading a short string copies it out of the store, so a command that holds many values needs a bound of its own. */
// @tier main-compute
import { beforeAll, expect, it } from "vitest";
import { COMMAND_COPIED_BYTES_MAX, COPIED_BYTES_MAX } from "../../../../src/foundation/base/limits.ts";
import { TOO_MUCH_MEMORY } from "../../../../src/storage/shard/metering/entry-meter.ts";
import { FAULTS } from "../../../../src/storage/shard/reply.ts";
import { callWith, MeteredShard, outcome, times } from "./metered-shard.ts";

const VALUE = "v".repeat(COPIED_BYTES_MAX);
const TOO_MANY = COMMAND_COPIED_BYTES_MAX / COPIED_BYTES_MAX + 1;
const NUMBERS = times(TOO_MANY, String);
const shard = new MeteredShard();

beforeAll(() => {
  for (const number of NUMBERS) shard.set(`value:${number}`, VALUE);
  shard.run(callWith(["RPUSH", "distinct", ...NUMBERS]));
  shard.run(callWith(["RPUSH", "repeated", ...NUMBERS.map(() => "0")]));
});

it("a command is refused before its copies exceed the limit", () => {
  expect(shard.read(["SORT_RO", "distinct", "BY", "value:*", "ALPHA"])).toBe(outcome(TOO_MUCH_MEMORY));
});

it("a key that a command reads many times is copied once", () => {
  expect(shard.read(["SORT_RO", "repeated", "BY", "value:*", "ALPHA", "LIMIT", "0", "1"])).toEqual(["0"]);
});

it("a read of many keys is refused before it copies any", () => {
  const keys = NUMBERS.map(() => "value:0");
  expect(shard.machine.query({ type: "get-many", keys }, null)).toBe(FAULTS["value-too-large"]);
  expect(shard.machine.query({ type: "get-many", keys: keys.slice(0, 2) }, null)).toEqual([VALUE, VALUE]);
});
