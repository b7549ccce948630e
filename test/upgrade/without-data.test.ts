/** Members of weight 0 beside real nodes and a client of 0.4.0, and after `crema upgrade`. */
import { join } from "node:path";
import { pathToFileURL } from "node:url";
import { expect, it, onTestFinished } from "vitest";
import { crema } from "../integration/durability/backup-process.ts";
import { TestCluster } from "../integration/harness.ts";
import { RespClient } from "../integration/resp-client.ts";
import { oldRelease } from "./old-release.ts";

it("a node of weight 0 waits for the upgrade, and then serves without replicas", async (context) => {
  const release = oldRelease(context, "0.4.0");
  const cluster = new TestCluster();
  const old = cluster.launch({ shards: "2" }, [], [], release);
  const { cluster: oldSeed } = await old.untilReady();
  const member = await cluster.add({ seed: oldSeed });
  const empty = cluster.launch({ seed: oldSeed, weight: "0" }, ["--seed", member.ready.cluster]);
  await expect
    .poll(() => empty.lines.join("\n"), { timeout: 20_000 })
    .toContain("weight 0 needs release 0.5.0");
  expect((await old.status()).members.filter(({ state }) => state === "alive")).toHaveLength(2);

  expect(await old.terminate()).toMatchObject({ code: 0 });
  await expect.poll(async () => (await crema(member, "upgrade")).code, { timeout: 20_000 }).toBe(0);
  await empty.untilReady();
  const redis = await RespClient.open(empty.respPort);
  const blocked = redis.ask("BLPOP", "jobs", "0");
  const { CremaClient } = await import(pathToFileURL(join(release, "dist/src/client-index.js")).href);
  const client = await CremaClient.connect({ nodes: [empty.ready.cluster] });
  onTestFinished(() => client.close());
  await client.list("jobs").push("a");
  expect(await blocked).toEqual(["jobs", "a"]);
  await client.eventual("flags").put("dark", "on");
  expect(await client.eventual("flags").get("dark")).toBe("on");

  const { system, shards } = await empty.status();
  for (const { voters, learners } of [system, ...shards])
    expect([...voters, ...learners]).toEqual([member.ready.nodeId]);
  expect(await empty.httpText("/metrics")).toMatch(/^crema_cluster_members_without_data.* 1$/m);
  expect(await crema(empty, "status", "--check")).toMatchObject({
    code: 0,
    output: expect.stringContaining("0 (no data)"),
  });
  redis.close();
  expect(await empty.terminate()).toMatchObject({ code: 0 });
});
