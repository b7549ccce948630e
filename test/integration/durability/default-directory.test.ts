/** Daemons that are given no data directory, although their cluster needs one. */
import { writeFileSync } from "node:fs";
import { join } from "node:path";
import { expect, it } from "vitest";
import { freePorts, TestCluster } from "../harness.ts";
import { connect, fill, kept, untilLogged, untilSpread } from "../workers/machines.ts";
import { crema, testFolder } from "./backup-process.ts";

const KEYS = 200;
const SAYS_WHERE = "keeping the data in the default directory";

const fixedPort = async () => ({ port: String((await freePorts(1))[0]) });

it("a store keeps its keys over a restart, and a cache at its port does not resume it", async () => {
  const cluster = new TestCluster();
  const port = await fixedPort();
  const [first] = await cluster.start(1, { ...port, preset: "store", fsync: "interval:50" });
  expect(first.lines.join("\n")).toContain(SAYS_WHERE);
  await fill(await connect(first), KEYS);
  await first.terminate();
  for (const [flags, keys] of [
    [{ preset: "cache" }, 0],
    [{ preset: "store" }, KEYS],
    [{}, KEYS],
  ]) {
    const again = cluster.launch({ ...port, ...flags });
    await again.untilReady();
    expect(await kept(await connect(again), KEYS)).toBe(keys);
    await again.kill();
  }
});

it("nodes with a seed alone, or a join, take directories and survive a kill of all", async () => {
  const cluster = new TestCluster();
  const own = { ...(await fixedPort()), "data-dir": await testFolder() };
  const [founder] = await cluster.start(1, own);
  await fill(await connect(founder), KEYS);
  const seeded = { ...(await fixedPort()), seed: founder.ready.cluster };
  const lone = await fixedPort();
  const others = [cluster.launch(seeded), cluster.launch(lone)];
  await Promise.all(others.map((node) => node.untilReady()));
  await fetch(`http://${others[1].ready.http}/eventual/notes/own`, { method: "PUT", body: "brought along" });
  expect(await crema(others[1], "join", founder.ready.cluster)).toMatchObject({ code: 0 });
  await untilSpread(founder, 3);
  for (const node of others) {
    expect(node.lines.join("\n")).toContain(SAYS_WHERE);
    expect(await (await connect(node)).ask("CONFIG", "GET", "appendonly")).toEqual(["appendonly", "yes"]);
  }
  await Promise.all([founder, ...others].map((node) => node.kill()));

  const again = [cluster.launch(seeded), cluster.launch(lone)];
  await Promise.all(again.map((node) => node.untilReady()));
  expect(await kept(await connect(again[0]), KEYS)).toBe(KEYS);
  expect(await again[1].httpText("/eventual/notes/own")).toBe("brought along");
});

it("the workers of a machine with a seed alone share a default directory", async () => {
  const cluster = new TestCluster();
  const [founder] = await cluster.start(1, { "data-dir": await testFolder() });
  await fill(await connect(founder), KEYS);
  const home = ["env", `XDG_STATE_HOME=${await testFolder()}`];
  const launch = () => cluster.launch({ seed: founder.ready.cluster, workers: "2" }, [], home);
  const machine = launch();
  await machine.untilReady();
  const ids = async () => (await untilSpread(founder, 3)).members.map(({ nodeId }) => nodeId);
  const before = await ids();
  expect(await machine.terminate()).toMatchObject({ code: 0 });
  await launch().untilReady();
  expect(await ids()).toEqual(before);
});

it("a node that must not or cannot have a directory ends with the reason", async () => {
  const cluster = new TestCluster();
  const [founder] = await cluster.start(1, { "data-dir": await testFolder() });
  const seed = { seed: founder.ready.cluster };
  const inMemory = cluster.launch(seed, ["--in-memory"]);
  expect(await inMemory.exited).toMatchObject({ code: 2 });
  await untilLogged(inMemory, "give it one with --data-dir");
  const file = join(await testFolder(), "file");
  writeFileSync(file, "");
  const unwritable = cluster.launch(seed, [], ["env", `XDG_STATE_HOME=${file}`]);
  expect(await unwritable.exited).toMatchObject({ code: 1 });
  await untilLogged(unwritable, file);
  expect((await founder.status()).system.wanted).toEqual([founder.ready.nodeId]);
});
