/** Operations of cluster version 4 beside real nodes of 0.3.0, and after `crema upgrade`. */
import { expect, it } from "vitest";
import { crema } from "../integration/durability/backup-process.ts";
import { TestCluster } from "../integration/harness.ts";
import { RespClient } from "../integration/resp-client.ts";
import { NEW_RELEASE, oldRelease } from "./old-release.ts";

const SOURCES = ["2", "{a}1", "{a}2", "AGGREGATE", "COUNT"];
const SCRIPT = "return redis.call('ZUNIONSTORE', KEYS[1], unpack(ARGV))";
/** By the key that each writes. Keys without the hash tag make the request run across shards. */
const REQUESTS = ["{a}direct", "{a}script", "direct:1", "direct:2", "script:1", "script:2"].map((key) => [
  key,
  key.includes("script") ? ["EVAL", SCRIPT, "1", key, ...SOURCES] : ["ZUNIONSTORE", key, ...SOURCES],
]);

it("version 4 is refused until the upgrade, also in scripts, and all replicas agree", async (context) => {
  const release = oldRelease(context, "0.3.0");
  const cluster = new TestCluster();
  const founder = cluster.launch({}, [], [], release);
  const { cluster: seed } = await founder.untilReady();
  const other = cluster.launch({ seed }, [], [], release);
  await other.untilReady();
  const member = await cluster.add({ seed });
  await cluster.untilSettled();
  const client = await RespClient.open(member.respPort);
  await client.ask("ZADD", "{a}1", "5", "both", "7", "one");
  await client.ask("SADD", "{a}2", "both");

  const expectRefusals = async () => {
    for (const [key, request] of REQUESTS)
      expect(await client.send(...request), key).toHaveProperty(
        "message",
        expect.stringContaining("syntax error"),
      );
  };
  await expectRefusals();
  for (const { respPort } of cluster.running) {
    const reader = await RespClient.open(respPort);
    await reader.ask("READONLY");
    // A local read includes the node's own writes, and so the earlier entries of the shard.
    await reader.ask("INCR", "{a}barrier");
    expect(await reader.ask("EXISTS", ...REQUESTS.map(([key]) => key))).toBe(0);
    reader.close();
  }
  expect(await countAfterLimit(client)).toBe("1");
  await expectOrderedScripts(client);
  const addUser = () => crema(member, "user", "set", "app", "on", "nopass", "~città:*");
  expect((await addUser()).errors).toContain("needs cluster version 4");
  expect((await crema(member, "upgrade")).errors).toContain(`must run release ${NEW_RELEASE} or newer first`);

  for (const old of [other, founder]) expect(await old.terminate()).toMatchObject({ code: 0 });
  await expectRefusals();
  await expect.poll(async () => (await crema(member, "upgrade")).code).toBe(0);
  for (const [key, request] of REQUESTS) {
    expect(await client.ask(...request), key).toBe(2);
    expect(await client.ask("ZRANGE", key, "0", "-1", "WITHSCORES")).toEqual(["one", "1", "both", "2"]);
  }
  expect(await countAfterLimit(client)).toBe("1");
  await expectOrderedScripts(client);
  expect(await addUser()).toMatchObject({ code: 0 });
});

/** Increments a counter in a script that then exceeds its memory. */
async function countAfterLimit(client: RespClient) {
  const reply = await client.send("EVAL", "redis.call('INCR', KEYS[1]) string.rep('x', 2^30)", "1", "count");
  expect(reply).toHaveProperty("message", expect.stringContaining("all its memory"));
  return client.ask("GET", "count");
}

/** Pipelines scripts with computed keys, which version 4 sends with a field that 0.3.0 cannot read. */
async function expectOrderedScripts(client: RespClient) {
  await client.ask("DEL", "{a}:runs");
  const counts = Array.from({ length: 30 }, (_, at) => at + 1);
  const run = () => client.ask("EVAL", "return redis.call('INCR', KEYS[1] .. ':runs')", "1", "{a}");
  expect(await Promise.all(counts.map(run))).toEqual(counts);
}
