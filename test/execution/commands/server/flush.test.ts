import { expect, test } from "vitest";
import { refusal, useDoor } from "../../../servers/redis/commands/use-door.ts";
import { clusterError } from "../../../servers/redis/fake-door.ts";
import { OK } from "../../../support/resp-client.ts";

const use = useDoor();

test.each(["FLUSHALL", "FLUSHDB", "FLUSHALL ASYNC", "FLUSHDB sync"])(
  "%s removes every key of every shard",
  async (request) => {
    for (let n = 0; n < 25; n++) await use.ask(`SET k${n} v`);
    expect(await use.ask(request)).toEqual(OK);
    expect(await use.ask("DBSIZE")).toBe(0);
  },
);

test("FLUSHALL changes nothing if one shard does not take it", async () => {
  for (let n = 0; n < 25; n++) await use.ask(`SET k${n} v`);
  use.door.failWith((_, shard) => (shard === 2 ? clusterError("CREMA_NO_QUORUM") : null));
  expect(await use.ask("FLUSHALL")).toEqual(refusal("CLUSTERDOWN crema_no_quorum for a test"));
  use.door.failWith(null);
  expect(await use.ask("DBSIZE")).toBe(25);
});
