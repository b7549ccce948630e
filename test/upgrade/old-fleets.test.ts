/** Programs and fleets below the supported cluster versions are refused without a change, and the step that the error names works. */
// @tier long
import { readFileSync } from "node:fs";
import { join } from "node:path";
import { expect, it } from "vitest";
import { CremaClient } from "../../src/client-index.ts";
import { CLUSTER_VERSION_MIN } from "../../src/foundation/base/cluster-version.ts";
import { crema, cremaOf, redisAt } from "../integration/durability/backup-process.ts";
import { DurableFleet } from "../integration/durability/durable-fleet.ts";
import { freePorts, TestCluster } from "../integration/harness.ts";
import type { NodeProcess } from "../integration/node-process.ts";
import { waitUntil } from "../integration/wait-until.ts";
import { importFrom, NEW_RELEASE, oldRelease } from "./old-release.ts";

const STEP = "upgrade all clients and then all nodes to 0.9.0, and run 'crema upgrade'";
const REFUSED = { code: "CREMA_PROTOCOL", message: expect.stringContaining("'crema upgrade'") };
const FLAGS = { "dead-grace": "60s" };

const untilSays = (node: NodeProcess, words: string): Promise<boolean> =>
  waitUntil(
    `${node.label} says: ${words}`,
    30_000,
    () => node.lines.some((line) => line.includes(words)) || null,
  );

const formatOf = (folder: string): number =>
  JSON.parse(readFileSync(join(folder, "crema.json"), "utf8")).format;

/** Three machines of 0.8.0 with one key. */
async function oldFleet(context): Promise<DurableFleet> {
  const fleet = await DurableFleet.start(3, FLAGS, oldRelease(context, "0.8.0"));
  await redisAt(fleet.node(0)).set("kept", "yes");
  return fleet;
}

/** Three machines that run 0.9.0 at cluster version 8. */
async function fleetBeforeUpgrade(context): Promise<DurableFleet> {
  const fleet = await oldFleet(context);
  await fleet.kill([0, 1, 2]);
  fleet.folder = oldRelease(context, "0.9.0");
  await fleet.startStopped();
  fleet.folder = undefined;
  return fleet;
}

it.for(["0.1.0", "0.2.0", "0.8.0"])(
  "nodes and clients of %s and of this release refuse each other",
  async (release, context) => {
    const old = oldRelease(context, release);
    const cluster = new TestCluster();
    const founders = [cluster.launch({}, [], [], old), cluster.launch()];
    const [oldSeed, newSeed] = await Promise.all(
      founders.map(async (node) => (await node.untilReady()).cluster),
    );
    const joiners = [cluster.launch({ seed: oldSeed }), cluster.launch({ seed: newSeed }, [], [], old)];
    await untilSays(joiners[0], STEP);
    await untilSays(joiners[1], `need release ${NEW_RELEASE} or newer`);
    await expect(CremaClient.connect({ nodes: [oldSeed] })).rejects.toMatchObject(REFUSED);
    // Release 0.1.0 has no client.
    if (release !== "0.1.0") {
      const connecting = (await importFrom(old, "src/client-index")).CremaClient.connect({
        nodes: [newSeed],
      });
      await expect(connecting).rejects.toThrow(STEP);
    }
    for (const joiner of joiners) expect(joiner.isReady).toBe(false);
    for (const founder of founders) expect((await founder.status()).members).toHaveLength(1);
  },
);

it("new seeds found nothing while an old one answers, and the old one founds nothing with them", async (context) => {
  const cluster = new TestCluster();
  const ports = (await freePorts(3)).map(String);
  const seed = ports.map((port) => `127.0.0.1:${port}`).join();
  const old = cluster.launch({ seed, port: ports[0] }, [], [], oldRelease(context, "0.8.0"));
  await untilSays(old, "cannot be reached");
  const nodes = ports.slice(1).map((port) => cluster.launch({ seed, port }));
  for (const node of nodes) await untilSays(node, STEP);
  expect([old, ...nodes].filter(({ isReady }) => isReady)).toEqual([]);
  // Two seeds of three would found a cluster without the successor while it starts.
  for (const node of nodes) node.signal("SIGSTOP");
  await old.kill();
  const successor = cluster.launch({ seed, port: ports[0] }, [], [], oldRelease(context, "0.9.0"));
  await untilSays(successor, "cannot be reached");
  for (const node of nodes) node.signal("SIGCONT");
  await successor.untilReady();
  await cluster.untilSettled();
});

it("a new node waits beside 0.9.0 at version 8, and joins after 'crema upgrade'", async (context) => {
  const fleet = await fleetBeforeUpgrade(context);
  const seed = fleet.node(0).ready.cluster;
  const joiner = fleet.cluster.launch({ seed });
  await untilSays(joiner, "run 'crema upgrade'");
  await expect(CremaClient.connect({ nodes: [seed] })).rejects.toMatchObject(REFUSED);
  const alone = new TestCluster().launch();
  await alone.untilReady();
  expect(await crema(alone, "join", seed)).toMatchObject({
    code: 1,
    errors: expect.stringContaining("'crema upgrade'"),
  });
  const { clusterVersion, members } = await fleet.node(0).status();
  expect([clusterVersion, members.filter(({ state }) => state !== "joining").length]).toEqual([8, 3]);

  expect(await cremaOf(oldRelease(context, "0.9.0"), fleet.node(0), "upgrade")).toMatchObject({ code: 0 });
  await joiner.untilReady();
  expect(await redisAt(joiner).get("kept")).toBe("yes");
  expect((await joiner.status()).clusterVersion).toBe(CLUSTER_VERSION_MIN);
});

it("a member waits with its directory unchanged, and returns under its id after 'crema upgrade'", async (context) => {
  const fleet = await fleetBeforeUpgrade(context);
  const { nodeId } = fleet.node(2).ready;
  await expect.poll(async () => (await crema(fleet.node(0), "upgrade", "--dry-run")).code).toBe(0);
  await fleet.stop(2);
  const member = fleet.launch(2);
  await untilSays(member, "run 'crema upgrade'");
  expect(formatOf(fleet.dataDir(2))).toBe(8);

  expect(await crema(fleet.node(0), "upgrade")).toMatchObject({ code: 0, errors: "" });
  expect(await member.untilReady()).toMatchObject({ nodeId });
  await fleet.cluster.untilSettled();
  expect(await redisAt(member).get("kept")).toBe("yes");
});

it("a waiting member stops on request and can go back, and all start once the last old one has stopped", async (context) => {
  const fleet = await oldFleet(context);
  const old = fleet.folder;
  const restartAndWait = async (member: number): Promise<void> => {
    await fleet.stop(member);
    fleet.folder = undefined;
    await untilSays(fleet.launch(member), STEP);
  };
  await restartAndWait(0);
  expect(await fleet.stop(0)).toMatchObject({ code: 0 });
  fleet.folder = old;
  await fleet.startStopped();

  await restartAndWait(0);
  await fleet.kill([1, 2]);
  await Promise.all([fleet.node(0), fleet.launch(1), fleet.launch(2)].map((node) => node.untilReady()));
  await fleet.cluster.untilSettled();
  expect(await redisAt(fleet.node(0)).get("kept")).toBe("yes");
});

it("a member that has started alone takes no part in the old fleet that starts after it", async (context) => {
  const fleet = await fleetBeforeUpgrade(context);
  await fleet.kill([0, 1, 2]);
  const member = fleet.launch(2);
  await expect.poll(() => formatOf(fleet.dataDir(2))).toBe(CLUSTER_VERSION_MIN);
  fleet.folder = oldRelease(context, "0.9.0");
  await Promise.all([0, 1].map((at) => fleet.launch(at).untilReady()));
  await expect.poll(() => redisAt(fleet.node(0)).set("later", "yes")).toBe("OK");
  expect(member.isReady).toBe(false);
  expect((await fleet.node(0).status()).clusterVersion).toBe(8);

  await expect.poll(async () => (await crema(fleet.node(0), "upgrade")).code).toBe(0);
  await member.untilReady();
  await fleet.cluster.untilSettled();
  expect(await redisAt(member).mget("kept", "later")).toEqual(["yes", "yes"]);
});
