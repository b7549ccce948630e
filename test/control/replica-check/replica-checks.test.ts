/** Whole nodes in virtual time with a flipped bit: what a check reports, what it repairs, and what it leaves alone. */
import { expect, test } from "vitest";
import { checkReplicasCommand } from "../../../cli/replica-check/check-replicas.ts";
import { PLAIN } from "../../../cli/terminal/colours.ts";
import { pauseAfter } from "../../../src/control/replica-check/replica-checks.ts";
import { sleep } from "../../../src/foundation/ports/clock.ts";
import { FRAGILE_KEY, flipBit, INTACT_VALUE } from "../../../src/sim/flipped-bit.ts";
import { VirtualBucket } from "../../../src/sim/virtual-bucket.ts";
import { SimulatedFleet } from "../../support/simulated-fleet.ts";
import { VirtualCluster } from "../../support/virtual-cluster.ts";

async function reportOf({ replicaChecks, clock }) {
  let report = await replicaChecks.request(null);
  while (report.outcome === null)
    report = await sleep(clock, 50).then(() => replicaChecks.request(report.id));
  return report;
}

/** Starts an idle fleet. Its machines are returned with the leader of the first shard first. */
async function start(count: number, options = {}) {
  const fleet = new SimulatedFleet({ shards: 1, deadGraceMs: 600_000, ...options });
  if ("backupTo" in options) fleet.bucket = new VirtualBucket(fleet.clock, fleet.random.fork());
  const machines = await fleet.add(count);
  await fleet.result(machines[0].life.node.cache.put(FRAGILE_KEY, INTACT_VALUE));
  await fleet.clock.runFor(5_000);
  const leads = ({ life }) => Number(life.node.shards.group(0).isLeader);
  machines.sort((left, right) => leads(right) - leads(left));
  const reader = () => fleet.lives[0].node;
  return {
    fleet,
    machines,
    nodes: machines.map(({ life }) => life.node),
    check: () => fleet.result(reportOf(reader())),
    problems: async () =>
      (await fleet.result(reader().view.status())).problemList
        .filter(({ failsCheck }) => failsCheck)
        .map(({ kind }) => kind),
    /** Returns the distinct values that the nodes read locally. */
    values: async () => [
      ...new Set(
        await fleet.result(
          Promise.all(fleet.lives.map(({ node }) => node.cache.get(FRAGILE_KEY, { allowStale: true }))),
        ),
      ),
    ],
  };
}

/** Returns the exit code and the output of the command for a finished check, or for a list of successive reports. */
async function printed(report, flags = {}) {
  let text = "";
  const reports = [report].flat();
  const context = {
    cluster: { checkReplicas: async () => reports.shift() },
    colours: PLAIN,
    stdout: { write: (more) => (text += more) },
  };
  return [await checkReplicasCommand.run({ flags }, context), text];
}

test.each([
  [1, "unreplicated", "nothing to compare"],
  [2, "equal", "Compared 4 of 4 shards"],
  [3, "equal", "The replicas are equal"],
])("%i intact nodes are %s", async (count, outcome, text) => {
  const report = await (await start(count, { shards: 4 })).check();
  expect(report).toMatchObject({ outcome, shards: Array(4).fill({ outcome }) });
  expect(await printed(report)).toEqual([0, expect.stringContaining(text)]);
  expect(JSON.parse((await printed(report, { json: "true" }))[1])).toEqual(report);
});

test.each([
  { name: "the leader", count: 3, damaged: [0], durable: false },
  { name: "a follower", count: 3, damaged: [2], durable: true },
  { name: "the leader and a follower of five", count: 5, damaged: [0, 3], durable: true },
])("damage to $name is reported and repaired", async ({ count, damaged, durable }) => {
  const { fleet, nodes, check, values, problems } = await start(count, { durable, replicationFactor: count });
  const victims = damaged.map((at) => nodes[at]);
  for (const node of victims) flipBit(node);
  expect(await values()).toHaveLength(2);
  const report = await check();
  expect(report).toMatchObject({ outcome: "differs", shards: [{ isRepaired: true }] });
  expect(new Set(report.shards[0].differing)).toEqual(new Set(victims.map(({ nodeId }) => nodeId)));
  expect(await printed(report)).toEqual([1, expect.stringContaining("it was rebuilt")]);
  expect(await values()).toEqual([INTACT_VALUE]);
  await fleet.clock.runFor(1_000);
  for (const node of nodes) {
    const types = fleet.events.flatMap(({ type, machine }) =>
      machine.life.node === node && /differs|quarantined|resumed/.test(type) ? type : [],
    );
    expect(types).toEqual(
      victims.includes(node) ? ["replica-differs", "shard-quarantined", "shard-resumed"] : [],
    );
    expect(node.metrics().counters.replica_differences_total).toBe(Number(victims.includes(node)));
  }
  expect([(await check()).outcome, await problems()]).toEqual(["equal", []]);
});

test.each([0, 500])(
  "a node that restarts with a damaged checkpoint %i ms after the verdict ends repaired",
  async (delayMs) => {
    const { fleet, machines, values } = await start(3, { durable: true });
    const victim = machines.find(({ life }) => !life.node.control.system.isLeader);
    const { node } = victim.life;
    flipBit(node);
    await fleet.until(node.shards.group(0).takeCheckpoint());
    const report = reportOf(machines.find((machine) => machine !== victim).life.node);
    await fleet.until(() => node.digests.counters.differences > 0);
    await fleet.clock.runFor(delayMs);
    fleet.powerOff(victim);
    fleet.start(victim, machines);
    expect((await fleet.result(report)).outcome).toBe("differs");
    await fleet.healthy();
    expect(await values()).toEqual([INTACT_VALUE]);
    expect(victim.life.node.digests.counters.differences).toBe(delayMs === 0 ? 1 : 0);
  },
);

test("a differing replica that the majority needs keeps its log, and copies the state", async () => {
  const { fleet, machines, nodes, values } = await start(3);
  const group = nodes[1].shards.group(0);
  flipBit(nodes[1]);
  await fleet.result(nodes[1].replicaChecks.request(null));
  await fleet.until(() => group.isHalted);
  fleet.powerOff(machines[0]);
  expect(await values()).toEqual([INTACT_VALUE]);
  await fleet.result(nodes[1].cache.put("other", "written meanwhile"));
  await fleet.until(() => !group.isHalted);
  expect([group.closed, await values()]).toEqual([false, [INTACT_VALUE]]);
});

test("two replicas that differ are a critical problem, and both stay until the key is rewritten", async () => {
  const { fleet, nodes, check, values, problems } = await start(2);
  flipBit(nodes[0]);
  expect(await printed(await check())).toEqual([1, expect.stringContaining("Nothing was discarded")]);
  expect(await values()).toHaveLength(2);
  expect(await problems()).toEqual(["replicas-differ"]);
  await fleet.result(nodes[0].cache.put(FRAGILE_KEY, INTACT_VALUE));
  await fleet.clock.runFor(1_000);
  expect([(await check()).outcome, await problems()]).toEqual(["equal", []]);
});

test("a new copy of a damaged leader does not outvote the intact replica", async () => {
  const { fleet, machines, nodes, check, values } = await start(2);
  flipBit(nodes[0]);
  await check();
  await fleet.add(1, machines);
  expect((await check()).shards).toMatchObject([{ outcome: "no-majority", replicas: { length: 3 } }]);
  expect(await values()).toContain(INTACT_VALUE);
});

test("without a majority, a recovery keeps the replica that the operator has chosen", async () => {
  const { fleet, machines, nodes, check, values, problems } = await start(3);
  flipBit(nodes[0], 0);
  flipBit(nodes[1], 1);
  expect((await check()).outcome).toBe("no-majority");
  fleet.powerOff(machines[0], machines[1]);
  await fleet.clock.runFor(20_000);
  await fleet.result(nodes[2].control.recovery.run([nodes[0].nodeId, nodes[1].nodeId]));
  await fleet.add(2, [machines[2]]);
  expect([(await check()).outcome, await values()]).toEqual(["equal", [INTACT_VALUE]]);
  expect(await problems()).not.toContain("replicas-differ");
});

test("a check never passes while a node is down, and that node decides a dispute when it returns", async () => {
  const { fleet, machines, nodes, check, values, problems } = await start(3, { durable: true });
  fleet.powerOff(machines[0]);
  expect(await printed(await check())).toEqual([
    1,
    expect.stringContaining(`${nodes[0].nodeId} does not respond`),
  ]);
  flipBit(nodes[1]);
  expect((await check()).outcome).toBe("no-majority");
  fleet.start(machines[0], machines);
  await fleet.healthy();
  expect((await check()).shards).toMatchObject([{ differing: [nodes[1].nodeId], isRepaired: true }]);
  expect(await values()).toEqual([INTACT_VALUE]);
  expect(await problems()).not.toContain("replicas-differ");
});

test("a check begins again when its coordinator restarts", async () => {
  const { fleet, machines } = await start(3, { durable: true, shards: 8 });
  const coordinator = machines.find(({ life }) => life.node.control.system.isLeader);
  const { node } = machines.find((machine) => machine !== coordinator).life;
  const report = reportOf(node);
  await fleet.until(() => node.digests.counters.digests === 3);
  fleet.powerOff(coordinator);
  fleet.start(coordinator, machines);
  expect((await fleet.result(report)).outcome).toBe("equal");
});

test("the command reports a difference that was found before the coordinator changed", async () => {
  const { fleet, nodes, check } = await start(3);
  flipBit(nodes[1]);
  const { id } = await fleet.result(nodes[0].replicaChecks.request(null));
  await fleet.until(() => nodes[1].shards.group(0).isHalted);
  await fleet.clock.runFor(50);
  const reports = [await fleet.result(nodes[0].replicaChecks.request(id)), await check()];
  expect(reports).toMatchObject([{ outcome: null }, { outcome: "equal" }]);
  expect(await printed(reports)).toEqual([1, expect.stringContaining("it was rebuilt")]);
});

test("a node that applies nothing is waited for once, not for each of its shards", async () => {
  const { nodes, check } = await start(3, { shards: 8 });
  nodes[1].digests.stateOf = async () => ({
    state: "behind",
    digest: null,
    steps: 1,
    progress: 0,
    workMs: 0,
    restoredAt: 0,
    disputedAt: null,
  });
  const { outcome, durationMs } = await check();
  expect([outcome, durationMs < 20_000]).toEqual(["incomplete", true]);
});

test("checks during a split and a merge pass", async () => {
  const { fleet, nodes, check } = await start(3, { shards: 2 });
  await fleet.result(
    Promise.all(Array.from({ length: 300 }, (_, key) => nodes[0].cache.put(`${key}`, "v".repeat(1_000)))),
  );
  for (const shards of [4, 2]) {
    let isDone = false;
    const change = nodes[0].resharding.run({ shards }, {}).finally(() => (isDone = true));
    while (!isDone) expect((await check()).outcome).toBe("equal");
    await change;
    expect((await check()).shards).toHaveLength(shards);
  }
});

test("the backups begin anew after a replica has differed", async () => {
  const { fleet, nodes, check } = await start(3, { backupTo: "s3://bucket/backups" });
  const fullBackups = () => fleet.log.filter((line) => line.includes("completed the full backup")).length;
  const before = fullBackups();
  flipBit(nodes[0]);
  await check();
  await fleet.until(() => fullBackups() > before);
});

test("a cluster runs the check after its upgrade", async () => {
  const cluster = new VirtualCluster(7);
  const boot = (machine, max) =>
    cluster.startDurable(machine, [1, 2, 3], { shards: 1 }, { speaks: { min: 9, max } });
  const members = [await boot(1, 9), await boot(2, 9), await boot(3, 9)];
  expect(await cluster.until(() => cluster.ready && cluster.settledWith(3), 30_000)).toBe(true);
  for (const [at, member] of members.entries()) {
    cluster.kill(member);
    await boot(at + 1, 10);
    await cluster.run(5_000);
  }
  const { node } = cluster.living[0];
  expect(node.digests.counters.digests).toBe(0);
  await cluster.settle(node.control.upgrade.run(5_000));
  await cluster.run(10_000);
  expect(cluster.living.map((member) => member.node.digests.counters.digests)).toEqual([1, 1, 1]);
});

test.each([0, 500, 2_000, 1e6])(
  "digests of %i ms take less than a third of a percent of the time",
  (costMs) => {
    for (const outcome of ["equal", "no-majority"])
      expect(costMs / pauseAfter(costMs, 600_000, [{ outcome }])).toBeLessThan(0.01 / 3);
  },
);
