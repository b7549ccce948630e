/**
 * A machine with a disk is away for so long that the cluster has replaced it, and comes back with its old state: that is put
 * aside, and the machine is a new member. (What a paused process without a disk does, test/integration/removed-node-returns tells.)
 */
import { existsSync, readdirSync } from "node:fs";
import { join } from "node:path";
import { expect, it } from "vitest";
import { DEFAULT_TIMING, TestCluster } from "../harness.ts";
import { waitUntil } from "../wait-until.ts";
import { watchElections } from "./elections.ts";
import { expectWithin, Stopwatch } from "./figures.ts";
import { makeDisks } from "./machine-data.ts";
import { untilRead, untilWritten } from "./shard-witness.ts";

const SHARDS = 16;

it("a removed member with its old disk archives that, joins under a new id, and raises nobody's term", async () => {
  const disk = makeDisks();
  const cluster = new TestCluster(DEFAULT_TIMING);
  const flags = { gossip: "local", "dead-grace": "1s" };
  const founder = cluster.launch({ ...flags, "data-dir": disk(0) });
  await founder.untilReady();
  const launch = (machine: number) =>
    cluster.launch({ ...flags, seed: founder.ready.cluster, "data-dir": disk(machine) });
  const others = [1, 2, 3].map(launch);
  await Promise.all(others.map((node) => node.untilReady()));
  await cluster.untilSettled();
  await untilWritten(founder.respPort, SHARDS, 10_000, "before");

  const [absent] = others;
  if (absent === undefined) throw new Error("three more were started");
  await absent.kill();
  await waitUntil("the cluster has removed it", 40_000, async () => {
    const { members } = await founder.status();
    return members.every(({ nodeId }) => nodeId !== absent.ready.nodeId) ? true : null;
  });
  await cluster.untilSettled();
  await cluster.untilBalanced();
  await untilWritten(founder.respPort, SHARDS, 10_000, "after");
  const expectNoElection = await watchElections(cluster, founder);

  const back = launch(1);
  const since = new Stopwatch();
  await back.untilReady();
  await waitUntil("it is a member under a new id", 40_000, async () => {
    const status = await back.status();
    const self = status.members.find(({ nodeId }) => nodeId === status.nodeId);
    return status.nodeId !== absent.ready.nodeId && self?.state === "alive" ? true : null;
  });
  expectWithin("removed returns: a member under a new id", since.ms, 15_000);
  const archive = join(disk(1), "archive");
  expect(existsSync(archive) ? readdirSync(archive) : []).not.toEqual([]);
  expect(new Set(await untilRead(back.respPort, SHARDS, 20_000))).toEqual(new Set(["after"]));
  await expectNoElection();
});
