/** Write commands that send no write at once keep their place in a pipeline too. */
import { describe, expect, test } from "vitest";
import { fleet } from "../../control/reshard/split-fleet.ts";
import { ErrorReply, OK } from "../../support/resp-client.ts";
import { redisOf, serve } from "../../support/virtual-redis.ts";

const { cluster, node } = await fleet(1, { machines: 1 });
const connection = (await redisOf(node))();
const send = (...commands) => serve(cluster, connection(...commands));

describe.each(["READWRITE", "READONLY"])("after %s", (mode) => {
  test.each([
    ["GETEX k", "SET k a", "a"],
    ["GETEX k EX 0", "SET k a", new ErrorReply("ERR invalid expire time in 'getex' command")],
    ["BITFIELD k GET u8 0", "SET k a", [97]],
    ["GEORADIUS k 0 0 1 km", "GEOADD k 0 0 here", ["here"]],
    [["SETRANGE", "k", 0, ""], "SET k a", 1],
    ["SET k b NX GET PXAT 1", "SET k a", "a"],
    ["RESTORE k 0 damaged", "SET k a", new ErrorReply("BUSYKEY Target key name already exists.")],
  ])("%s sees the write before it, and not the one after it", async (command, write, reply) => {
    await send(mode);
    expect((await send(write, command, "DEL k"))[1]).toEqual(reply);
  });
});

describe("transactions in a pipeline", () => {
  const entriesOf = async (...commands) => {
    const applied = () => node.shards.machine(0).cache.appliedIndex;
    await send("READWRITE", "SET warm 1");
    const before = applied();
    await send(...commands);
    return applied() - before;
  };
  const onKeys = (commandsOf) => Array.from({ length: 20 }, (_, at) => commandsOf(`key${at}`)).flat();

  test("share log entries if they use only the keys that they name", async () => {
    expect(await entriesOf(...onKeys((key) => ["MULTI", `INCR ${key}`, `TTL ${key}`, "EXEC"]))).toBeLessThan(
      5,
    );
    expect(await entriesOf(...onKeys((key) => ["MULTI", `INCR ${key}`, "DBSIZE", "EXEC"]))).toBeGreaterThan(
      19,
    );
  });

  test.each(["READWRITE", "READONLY"])("keep their place among reads after %s", async (mode) => {
    await send(mode, "DEL n");
    const round = ["GET n", "MULTI", "INCR n", "GET n", "EXEC", "GET n"];
    const replies = await send(...round, ...round);
    expect([0, 4, 5, 6, 10, 11].map((at) => replies[at])).toEqual([null, [1, "1"], "1", "1", [2, "2"], "2"]);
  });
});

test("nothing overtakes a RESTORE whose dump takes several turns to read", async () => {
  const members = Array.from({ length: 30_000 }, (_, at) => `member-${at}`);
  const [, dump] = await send(["SADD", "large", ...members], "DUMP large");
  expect(await send(["RESTORE", "copy", 0, dump], "SADD copy one-more", "SCARD copy")).toEqual([
    OK,
    1,
    30_001,
  ]);
});
