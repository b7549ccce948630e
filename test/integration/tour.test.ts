/** The short tour of `npm test`: the built programs do their main job on three real processes. */
// @tier tour
import { expect, onTestFinished, test } from "vitest";
import { CremaClient } from "../../src/client-index.ts";
import { RespClient } from "../support/resp-client.ts";
import { crema } from "./durability/backup-process.ts";
import { DEFAULT_TIMING, TestCluster } from "./harness.ts";

test("three nodes join, take writes through each interface, and keep them when one is killed and one leaves", async () => {
  const cluster = new TestCluster(DEFAULT_TIMING);
  const [first, second, third] = await cluster.start(3, { shards: "2", "dead-grace": "1s" });
  const redis = await RespClient.open(third.respPort);
  onTestFinished(() => redis.close());
  const client = await CremaClient.connect({ nodes: [first.ready.cluster] });
  onTestFinished(() => client.close());

  await redis.ask("SET", "redis", "redis");
  await fetch(`http://${second.ready.http}/kv/http`, { method: "PUT", body: "http" });
  await client.put("client", "client");
  expect(await crema(first, "set", "cli", "cli")).toMatchObject({ code: 0 });

  await first.kill();
  await expect.poll(() => redis.send("SET", "failover", "failover")).toBe("OK");
  expect(await second.terminate()).toMatchObject({ code: 0 });

  const keys = ["redis", "http", "client", "cli", "failover"];
  expect(await redis.ask("MGET", ...keys)).toEqual(keys);
  await client.put("alone", "written");
  expect(await third.httpText("/kv/alone")).toBe("written");
});
