import { readdirSync } from "node:fs";
import { join } from "node:path";
import { pathToFileURL } from "node:url";
import { expect, it, onTestFinished } from "vitest";
import { crema, testFolder } from "../integration/durability/backup-process.ts";
import { TestCluster } from "../integration/harness.ts";
import { connect, fill, kept, QUIET, untilLogged, untilSpread } from "../integration/workers/machines.ts";
import { oldRelease, oldReleaseWithPlainLinks } from "./old-release.ts";

it("a data directory of 0.2.0 opens with two workers, can go back until the upgrade, and returns to one process", async (context) => {
  const old = oldRelease(context, "0.2.0");
  const cluster = new TestCluster();
  const dataDir = await testFolder();
  const start = async (flags: Record<string, string>, folder?: string) => {
    const machine = cluster.launch({ ...QUIET, "data-dir": dataDir, ...flags }, [], [], folder);
    await machine.untilReady();
    return machine;
  };
  const first = await start({}, old);
  await fill(await connect(first), 300);
  await first.terminate();
  await (await start({ workers: "2" })).terminate();
  const rolledBack = await start({}, old);
  expect(await kept(await connect(rolledBack), 300)).toBe(300);
  await rolledBack.terminate();

  const machine = await start({ workers: "2" });
  expect((await machine.status()).problems).toEqual([expect.stringContaining("after 'crema upgrade'")]);
  expect(await crema(machine, "upgrade")).toMatchObject({ code: 0 });
  await untilSpread(machine, 2);
  expect(await kept(await connect(machine), 300)).toBe(300);
  await machine.terminate();

  const alone = await start({});
  await untilLogged(alone, "its folder was removed");
  expect(readdirSync(join(dataDir, "workers"))).toEqual(["machine"]);
  expect(await kept(await connect(alone), 300)).toBe(300);
});

it("a client of 0.2.0 uses a machine with workers", async (context) => {
  const release = oldReleaseWithPlainLinks(context, "0.2.0");
  const { CremaClient } = await import(pathToFileURL(join(release, "dist/src/client-index.js")).href);
  const machine = new TestCluster().launch({ ...QUIET, workers: "2" });
  await machine.untilReady();
  await untilSpread(machine, 2);
  const client = await CremaClient.connect({ nodes: [machine.ready.cluster] });
  onTestFinished(() => client.close());
  await Promise.all(Array.from({ length: 50 }, (_, at) => client.put(`key:${at}`, "value")));
  expect(await client.entryCount()).toBe(50);
});

it("a machine with workers joins members of 0.2.0 as one node, until the cluster is upgraded", async (context) => {
  const cluster = new TestCluster();
  const old = cluster.launch(QUIET, [], [], oldReleaseWithPlainLinks(context, "0.2.0"));
  await old.untilReady();
  await fill(await connect(old), 300);
  const machine = await cluster.add({ ...QUIET, workers: "2" });
  await untilSpread(machine, 2);
  expect(await old.terminate()).toMatchObject({ code: 0 });
  expect(await crema(machine, "upgrade")).toMatchObject({ code: 0 });
  const { members } = await untilSpread(machine, 2);
  expect(members.map(({ worker }) => worker?.number).toSorted()).toEqual([1, 2]);
  await expect.poll(async () => (await crema(machine, "check-replicas")).code, { timeout: 20_000 }).toBe(0);
  expect(await kept(await connect(machine), 300)).toBe(300);
});
