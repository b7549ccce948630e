import { expect, test } from "vitest";
import { UNVERSIONED_RULES } from "../../../../src/storage/shard/current-entry.ts";
import { recordEffects } from "../../../support/replicated-effects.ts";
import { CallDriver, linesOf, played } from "../call-driver.ts";

/** Entries 1 to 6. Group `a` has read four, and group `b` three; both have acknowledged entry 2. */
function withGroups(): CallDriver {
  const shard = new CallDriver().upgrade();
  for (let id = 1; id <= 6; id++) shard.call(`XADD s ${id} f v`);
  for (const [group, count] of [
    ["a", 4],
    ["b", 3],
  ]) {
    shard.call(`XGROUP CREATE s ${group} 0`);
    shard.call(`XREADGROUP GROUP ${group} c COUNT ${count} STREAMS s >`);
    shard.call(`XACK s ${group} 2`);
  }
  return shard;
}

function stateOf(shard: CallDriver): string {
  const lines = ["XRANGE s - +", "XPENDING s a - + 9", "XPENDING s b - + 9"];
  return lines.map((line) => (shard.call(line) as string[][]).map(([id]) => id[0]).join("")).join(" ");
}

test.each([
  ["XDELEX s IDS 2 1 9", "[1 -1]", "23456 134 13"],
  ["XDELEX s DELREF IDS 1 1", "[1]", "23456 34 3"],
  ["XDELEX s IDS 3 1 2 5 ACKED", "[2 1 2]", "13456 134 13"],
  ["XACKDEL s a IDS 2 1 2", "[1 -1]", "23456 34 13"],
  ["XACKDEL s a DELREF IDS 1 3", "[1]", "12456 14 1"],
  ["XACKDEL s a ACKED IDS 2 1 4", "[2 2]", "123456 3 13"],
  ["XACKDEL s none IDS 1 1", "[-1]", "123456 134 13"],
  ["XTRIM s MAXLEN 3 KEEPREF", "3", "456 134 13"],
  ["XTRIM s MINID 4 DELREF", "3", "456 4 "],
  ["XTRIM s MAXLEN ~ 0 LIMIT 1 DELREF", "1", "23456 34 3"],
  ["XTRIM s MAXLEN 0 ACKED", "1", "13456 134 13"],
  ["XADD s DELREF MAXLEN 6 7 f v", '"7-0"', "234567 34 3"],
  ["XADD s ACKED MAXLEN 6 7 f v", '"7-0"', "134567 134 13"],
])("%s answers %s, and reaches Redis replicas as commands of 7.0", (line, reply, state) => {
  const [shard, replica] = [withGroups(), withGroups()];
  replica.rules = UNVERSIONED_RULES;
  const takeEffects = recordEffects(shard.machine);
  expect(shard.told(line)).toBe(reply);
  for (const { args } of takeEffects()) {
    expect(args[0]).toMatch(/^X(ADD|TRIM|DEL|ACK)$/);
    replica.callWith(args);
  }
  expect([stateOf(shard), stateOf(replica)]).toEqual([state, state]);
});

test("XREAD with + returns the last entry", () => {
  const transcript = `
    XREAD STREAMS s + = nil
    XADD s 1 f a = "1-0"
    XADD s 2 f b = "2-0"
    XADD s 3 f c = "3-0"
    XDEL s 3 = 1
    XREAD COUNT 5 STREAMS s + = ["s" [["2-0" ["f" "b"]]]]
    XDELEX s IDS 2 1 = ERR The \`numids\` parameter must match the number of arguments
    XDELEX s ACKED DELREF IDS 1 1 = ERR syntax error`;
  expect(played(transcript, new CallDriver().upgrade())).toEqual(linesOf(transcript));
});

test("an entry of cluster version 2 does not know the new options, like release 0.2.0", () => {
  const transcript = `
    XTRIM s MAXLEN 0 ACKED = ERR syntax error
    XADD s DELREF 1 f v = ERR Invalid stream ID specified as stream command argument
    BITOP ONE a b = ERR syntax error`;
  expect(played(transcript)).toEqual(linesOf(transcript));
});
