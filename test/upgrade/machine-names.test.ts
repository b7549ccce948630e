/** Nodes that name their machines beside a real node and client of 0.6.0, and after `crema upgrade`. */
import { join } from "node:path";
import { pathToFileURL } from "node:url";
import { expect, it, onTestFinished } from "vitest";
import { crema } from "../integration/durability/backup-process.ts";
import { TestCluster } from "../integration/harness.ts";
import { oldRelease } from "./old-release.ts";

it("a namesake replaces a member before the upgrade, and machine names count after it", async (context) => {
  const release = oldRelease(context, "0.6.0");
  const cluster = new TestCluster();
  const old = cluster.launch({ shards: "2", "dead-grace": "1h" }, [], [], release);
  const settings = { seed: (await old.untilReady()).cluster, "dead-grace": "1h" };
  const member = await cluster.add({ ...settings, machine: "a" });
  const pod = { ...settings, name: "pod", machine: "b" };
  await (await cluster.add(pod)).kill();
  await cluster.launch(pod, ["--replace-namesake"]).untilReady();
  const names = async () =>
    (await member.status()).members.flatMap(({ machineName }) => machineName ?? []).sort();
  expect(await names()).toEqual([]);

  expect(await old.terminate()).toMatchObject({ code: 0 });
  await expect.poll(async () => (await crema(member, "upgrade")).code, { timeout: 20_000 }).toBe(0);
  await expect.poll(names, { timeout: 20_000 }).toEqual(["a", "b"]);
  expect((await member.status()).capacity.hosts).toBe(2);
  expect((await crema(member, "status")).output).toContain("MACHINE");

  const { CremaClient } = await import(pathToFileURL(join(release, "dist/src/client-index.js")).href);
  const client = await CremaClient.connect({ nodes: [member.ready.cluster] });
  onTestFinished(() => client.close());
  await client.put("key", "value");
  expect(await client.consistentGet("key")).toBe("value");
});
