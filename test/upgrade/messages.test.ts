/** Messages of scripts and transactions beside a real node of 0.5.0. */
import { Redis } from "ioredis";
import { expect, it, onTestFinished } from "vitest";
import { TestCluster } from "../integration/harness.ts";
import { oldRelease } from "./old-release.ts";

function connect({ respPort }) {
  const redis = new Redis({ host: "127.0.0.1", port: respPort, retryStrategy: null });
  onTestFinished(() => redis.disconnect());
  return redis;
}

it("subscribers on both releases get each message of both releases once", async (context) => {
  const cluster = new TestCluster();
  const old = cluster.launch({ shards: "2" }, [], [], oldRelease(context, "0.5.0"));
  const nodes = [old, await cluster.add({ seed: (await old.untilReady()).cluster })];
  const heard: string[][] = [[], []];
  for (const [at, node] of nodes.entries())
    await connect(node)
      .on("message", (_, text) => heard[at].push(text))
      .subscribe("room");
  const sent: string[] = [];
  for (const redis of nodes.map(connect)) {
    await redis.eval("redis.call('PUBLISH', 'room', 'script')", 1, "a");
    await redis.eval("return redis.call('PUBLISH', 'room', 'trial')", 1, "a");
    await redis.multi().incr("a").publish("room", "transaction").exec();
    sent.push("script", "trial", "transaction");
    await expect.poll(() => heard, { timeout: 10_000 }).toEqual([sent, sent]);
  }
});
