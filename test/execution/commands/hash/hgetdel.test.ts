// @tier main-timing

import { expect, test } from "vitest";
import { SHARD_COMMANDS } from "../../../../src/execution/commands/command-table.ts";
import { FAULTS } from "../../../../src/storage/shard/reply.ts";
import { KeyEventNames } from "../../../../src/streams/changes/keyspace-events.ts";
import { recordEffects } from "../../../support/replicated-effects.ts";
import { ScriptReplica } from "../../../support/script-replica.ts";
import { watchMachine } from "../../../support/watch-machine.ts";
import { CallDriver, linesOf, played } from "../call-driver.ts";

test("HGETDEL returns and deletes fields, and the hash with its last field", () => {
  const transcript = `
    HSET h a 1 b 2 c 3 = 3
    HGETDEL h FIELDS 3 a x a = ["1" nil nil]
    HGETDEL h FIELD 1 b = ERR Mandatory argument FIELDS is missing or not at the right position
    HGETDEL h FIELDS 0 b = ERR Number of fields must be a positive integer
    HGETDEL h FIELDS 2 b = ERR The \`numfields\` parameter must match the number of arguments
    HGETDEL h fields 2 c b = ["3" "2"]
    HGETDEL h FIELDS 1 b = [nil]
    SADD h a = 1
    HGETDEL h FIELDS 1 a = wrong-type`;
  expect(played(transcript)).toEqual(linesOf(transcript));
});

test("HGETDEL deletes nothing if its reply would be too large", () => {
  const shard = new CallDriver();
  for (const field of ["a", "b"]) shard.callWith(["HSET", "h", field, "x".repeat(13 * 2 ** 20)]);
  expect(shard.call("HGETDEL h FIELDS 2 a b")).toBe(FAULTS["value-too-large"]);
  expect(shard.call("HLEN h")).toBe(2);
});

test("HGETDEL publishes hdel and del, and reaches Redis replicas as HDEL", () => {
  const shard = new CallDriver();
  shard.call("HSET h a 1 b 2");
  const names = new KeyEventNames(SHARD_COMMANDS);
  const published: string[] = [];
  watchMachine(shard.machine, (change) => void published.push(...names.eventsOf(change)));
  const takeEffects = recordEffects(shard.machine);
  for (const field of ["a", "missing", "b"]) shard.call(`HGETDEL h FIELDS 1 ${field}`);
  expect(published).toEqual(["hdel", "hdel", "del"]);
  expect(takeEffects().map(({ args }) => args.join(" "))).toEqual(["HDEL h a", "HDEL h b"]);
});

test("a script in a log entry of cluster version 2 does not know HGETDEL, like release 0.2.0", () => {
  const script = "redis.call('HSET', 'h', 'a', 'taken') return redis.call('HGETDEL', 'h', 'FIELDS', 1, 'a')";
  expect(JSON.stringify(new ScriptReplica(false).eval(script))).toContain("Unknown Redis command");
  expect(JSON.stringify(new ScriptReplica(true).eval(script))).toContain("taken");
});
