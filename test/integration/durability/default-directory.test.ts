/** Daemons that are given no data directory, although their cluster needs one. */
import { cpSync, renameSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { expect, it } from "vitest";
import { freePorts, TestCluster } from "../harness.ts";
import { connect, fill, kept, untilLogged, untilSpread } from "../workers/machines.ts";
import { crema, testFolder } from "./backup-process.ts";

const KEYS = 200;
const SAYS_WHERE = "keeping the data in the default directory";

const fixedPort = async () => ({ port: String((await freePorts(1))[0]) });

/** One machine, whose nodes share a state folder. `cwd` is the working directory of a node. */
async function newMachine() {
  const cluster = new TestCluster();
  const folder = await testFolder();
  const launch = (flags, { extra = [], cwd = "." } = {}) =>
    cluster.launch(flags, extra, ["env", "-C", cwd, `STATE_DIRECTORY=${folder}`]);
  return { folder, launch };
}

/** Writes the keys to `node`, and stops it. */
async function leaveData(node) {
  await node.untilReady();
  await fill(await connect(node), KEYS);
  await node.terminate();
  return node;
}

async function expectResumed(node) {
  await node.untilReady();
  expect(await kept(await connect(node), KEYS)).toBe(KEYS);
  await node.kill();
}

async function expectRefused(node, directory) {
  expect(await node.exited).toMatchObject({ code: 2 });
  await untilLogged(node, `Resume that with --data-dir ${directory}`);
}

it("a store keeps its keys over a restart, also in the directory that release 0.9.0 named after a cache", async () => {
  const { folder, launch } = await newMachine();
  const port = await fixedPort();
  const first = await leaveData(launch({ ...port, preset: "store", fsync: "interval:50" }));
  expect(first.lines.join("\n")).toContain(SAYS_WHERE);
  await expectResumed(launch(port));
  renameSync(join(folder, `node-${port.port}`), join(folder, `cache-${port.port}`));
  await expectResumed(launch({ ...port, preset: "store" }));
});

it("a founder refuses options that would leave its default directory behind", async () => {
  const { folder, launch } = await newMachine();
  const store = { ...(await fixedPort()), preset: "store" };
  await leaveData(launch(store));
  const directory = join(folder, `node-${store.port}`);
  const elsewhere = { ...store, ...(await fixedPort()) };
  await expectRefused(launch(elsewhere), directory);
  await expectRefused(launch({ ...elsewhere, workers: "2" }), directory);
  await expectRefused(launch({ ...store, "data-dir": await testFolder() }), directory);
  await expectRefused(launch(store, { extra: ["--in-memory"] }), directory);
  await launch({ ...(await fixedPort()), preset: "cache" }).untilReady();

  const moved = launch({ ...elsewhere, "data-dir": directory });
  await moved.untilReady();
  // The directory is in use now, so a further store hides nothing.
  await launch({ ...store, ...(await fixedPort()) }).untilReady();
  await expectResumed(moved);
});

it("a founder refuses to overlook the --data-dir that it had, also from another working directory", async () => {
  const { launch } = await newMachine();
  const port = await fixedPort();
  const [here, there] = [await testFolder(), await testFolder()];
  const relative = { ...port, "data-dir": "data" };
  await leaveData(launch(relative, { cwd: here }));
  await expectRefused(launch(relative, { cwd: there }), join(here, "data"));
  await expectRefused(launch(port), join(here, "data"));
  await expectResumed(launch(relative, { cwd: here }));
});

it("a copy of a default directory waits for its seed, and resumes without one", async () => {
  const { folder, launch } = await newMachine();
  const store = { ...(await fixedPort()), preset: "store" };
  await leaveData(launch(store));
  const clone = await newMachine();
  cpSync(folder, clone.folder, { recursive: true });
  const seeded = clone.launch({ ...store, seed: `127.0.0.1:${(await fixedPort()).port}` });
  await untilLogged(seeded, "comes from another machine");
  expect(await seeded.terminate()).toMatchObject({ code: 0 });
  await expectResumed(clone.launch(store));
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
