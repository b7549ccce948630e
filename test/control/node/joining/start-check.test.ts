/** Whole nodes in virtual time, whose starts could hide, double or empty a cluster. */
// @tier main-compute
import { describe, expect, test, vi } from "vitest";
import { VolatileLogStore } from "../../../../src/consensus/host/volatile-log-store.ts";
import { VolatileNoteFile } from "../../../../src/foundation/ports/note-file.ts";
import { VirtualCluster } from "../../../support/virtual-cluster.ts";

const OPTIONS = { shards: 1 };
const NAME = "crema.test:7946";
const isReady = ({ node }) => node.notReadyReason() === null;
const inMemory = (ports) => ({ store: new VolatileLogStore(), ...ports });

describe("a name as the only seed", () => {
  /** Starts nodes to which the name shows only themselves, until `dns.isComplete`. */
  function startThree(cluster, options) {
    const dns = { isComplete: false };
    const members = [1, 2, 3].map((machine) => {
      const resolve = async () =>
        (dns.isComplete ? [1, 2, 3] : [machine]).map((each) => cluster.address(each));
      return cluster.start(
        machine,
        [],
        { ...OPTIONS, seeds: [NAME], ...options(machine) },
        inMemory({ resolver: { resolve } }),
      );
    });
    return { dns, members };
  }

  test("founds nothing without --bootstrap-expect, however many nodes it shows", async () => {
    const cluster = new VirtualCluster(1);
    const { dns, members } = startThree(cluster, () => ({}));
    await cluster.run(15_000);
    dns.isComplete = true;
    await cluster.run(30_000);
    for (const { node, log } of members) {
      expect(node.clusterId).toBeNull();
      expect(node.notReadyReason()).toContain("set --bootstrap-expect");
      expect(log.filter((line) => line.includes("--bootstrap-expect"))).toHaveLength(1);
    }
  });

  test.each([
    ["all nodes expect three", () => ({ bootstrapExpect: 3 })],
    ["the first expects one", (machine) => ({ bootstrapExpect: machine === 1 ? 1 : 0 })],
    ["the first is forced", (machine) => ({ bootstrap: machine === 1 ? "force" : "auto" })],
  ])("leads to one cluster if %s", async (_, options) => {
    const cluster = new VirtualCluster(2);
    const { dns, members } = startThree(cluster, options);
    await cluster.run(5_000);
    dns.isComplete = true;
    expect(await cluster.until(() => members.every(isReady), 60_000)).toBe(true);
    expect(new Set(members.map(({ node }) => node.clusterId)).size).toBe(1);
  });
});

test.each([
  ["the only seed", [1], 3],
  ["all three seeds", [1, 2, 3], 5],
])("after a restart of %s, silent members that are no seeds prevent a founding", async (_, seeds, size) => {
  const cluster = new VirtualCluster(3);
  const notes = Array.from({ length: size }, () => new VolatileNoteFile());
  const start = (machine) =>
    cluster.start(machine, seeds, OPTIONS, inMemory({ formerCluster: notes[machine - 1] }));
  const members = notes.map((_, at) => start(at + 1));
  expect(await cluster.until(() => members.every(isReady), 60_000)).toBe(true);
  for (const member of members.slice(0, seeds.length)) cluster.kill(member);
  for (const member of members.slice(seeds.length)) cluster.kill(member, "power-lost");
  const again = seeds.map(start);
  await cluster.run(30_000);
  for (const { node } of again) expect(node.notReadyReason()).toMatch(/do not respond.*--bootstrap force/);

  const rest = notes.slice(seeds.length).map((_, at) => start(seeds.length + at + 1));
  expect(await cluster.until(() => [...again, ...rest].every(isReady), 60_000)).toBe(true);
});

describe("members with disks whose seed founds another cluster", () => {
  async function threeWithDisks(cluster) {
    const members = [await cluster.startDurable(1, [], OPTIONS)];
    for (const machine of [2, 3]) members.push(await cluster.startDurable(machine, [1], OPTIONS));
    expect(await cluster.until(() => members.every(isReady) && cluster.settledWith(3), 60_000)).toBe(true);
    return members;
  }

  test("stop serving if they have restarted without it, and serve again when it returns", async () => {
    const cluster = new VirtualCluster(4);
    for (const member of await threeWithDisks(cluster)) cluster.kill(member);
    const others = [await cluster.startDurable(2, [1], OPTIONS), await cluster.startDurable(3, [1], OPTIONS)];
    expect(await cluster.until(() => others.every(isReady), 20_000)).toBe(true);
    const forced = cluster.start(1, [], { ...OPTIONS, bootstrap: "force" });
    expect(await cluster.until(() => !others.some(isReady), 1_500)).toBe(true);
    cluster.kill(forced);
    await cluster.run(20_000);
    for (const { node } of others) expect(node.notReadyReason()).toContain("but its seed");
    const first = await cluster.startDurable(1, [], OPTIONS);
    expect(await cluster.until(() => [first, ...others].every(isReady), 20_000)).toBe(true);
  });

  test("go on if that seed has led to their cluster since their start", async () => {
    const cluster = new VirtualCluster(5);
    const [first, second, third] = await threeWithDisks(cluster);
    cluster.kill(second);
    const again = await cluster.startDurable(2, [1], OPTIONS);
    expect(await cluster.until(() => isReady(again), 20_000)).toBe(true);
    cluster.kill(first);
    cluster.start(1, [], { ...OPTIONS, bootstrap: "force" });
    await cluster.run(30_000);
    expect([again, third].map(({ node }) => node.otherClusters.refusal)).toEqual([null, null]);
  });
});

test("a node that is its own only seed probes it rarely after its return", async () => {
  const cluster = new VirtualCluster(9);
  const options = { ...OPTIONS, seeds: [NAME], bootstrapExpect: 1, advertise: "10.0.0.99" };
  const resolver = { resolve: async () => [cluster.address(1)] };
  const first = await cluster.startDurable(1, [], options, { resolver });
  expect(await cluster.until(() => isReady(first), 5_000)).toBe(true);
  cluster.kill(first);
  const again = await cluster.startDurable(1, [], options, { resolver });
  expect(await cluster.until(() => isReady(again), 5_000)).toBe(true);
  const calls = vi.spyOn(again.node.calls, "callAddress");
  await cluster.run(60_000);
  expect(calls.mock.calls.filter(([, { name }]) => name === "node.who").length).toBeLessThanOrEqual(16);
});

describe("the default directory of a store that has run alone", () => {
  /** Returns a function that starts the directory again. */
  async function triedStore(cluster) {
    const notes = new VolatileNoteFile();
    const start = (machine, machineId, seeds, options = {}) =>
      cluster.startDurable(
        machine,
        seeds,
        { ...OPTIONS, ...options },
        { disk: cluster.disk(1), notes, machineId },
      );
    const tried = await start(1, "builder", []);
    expect(await cluster.until(() => isReady(tried), 5_000)).toBe(true);
    await cluster.settle(tried.node.cache.put("key", "value"));
    cluster.kill(tried);
    return start;
  }

  test.each([
    ["another machine with the same address", 1, "clone"],
    ["another address", 2, "builder"],
  ])("stays closed on %s while its seed is down, also after a restart", async (_, machine, machineId) => {
    const cluster = new VirtualCluster(6);
    const start = await triedStore(cluster);
    for (let count = 0; count < 2; count++) {
      const clone = await start(machine, machineId, [9]);
      await cluster.run(60_000);
      expect(clone.node.notReadyReason()).toContain("comes from another machine");
      expect([...clone.node.groups.groups()]).toEqual([]);
      cluster.kill(clone);
    }
  });

  test.each([
    ["no seeds", [], {}],
    ["itself as its seed", [2], {}],
    ["--bootstrap force", [9], { bootstrap: "force" }],
  ])("resumes on a new machine with %s", async (_, seeds, options) => {
    const cluster = new VirtualCluster(7);
    const moved = await (await triedStore(cluster))(2, "new", seeds, options);
    expect(await cluster.until(() => isReady(moved), 10_000)).toBe(true);
    expect(await cluster.settle(moved.node.cache.consistentGet("key"))).toBe("value");
  });

  test("is not taken over by an empty seed when it is a clone, and serves neither cluster", async () => {
    const cluster = new VirtualCluster(10);
    const clone = await (await triedStore(cluster))(2, "clone", [9]);
    const seed = cluster.start(9, [], OPTIONS);
    seed.node.hooks.onGiveUp = vi.fn();
    await cluster.run(90_000);
    expect(seed.node.hooks.onGiveUp).not.toHaveBeenCalled();
    expect(clone.node.notReadyReason()).toContain("but its seed");
    cluster.kill(seed);
    cluster.start(9, [], { ...OPTIONS, bootstrap: "never" });
    expect(await cluster.until(() => isReady(clone), 20_000)).toBe(false);
  });

  test("waits for the seeds that it is given later, which then join it", async () => {
    const cluster = new VirtualCluster(8);
    const first = await (await triedStore(cluster))(1, "builder", [1, 2, 3]);
    await cluster.run(30_000);
    expect(first.node.notReadyReason()).toContain("no seed responds");
    const all = [first];
    for (const machine of [2, 3]) all.push(await cluster.startDurable(machine, [1, 2, 3], OPTIONS));
    expect(await cluster.until(() => all.every(isReady), 30_000)).toBe(true);
    expect(await cluster.settle(all[2].node.cache.consistentGet("key"))).toBe("value");
  });
});
