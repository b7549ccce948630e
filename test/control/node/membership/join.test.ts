/** `join` between running programs. The simulator's `joining-programs` covers random orders. */
import { expect, test } from "vitest";
import { isReady, SimulatedFleet } from "../../../support/simulated-fleet.ts";

const DEAD = { host: "10.9.9.9", port: 7946 };

async function programs(count: number, seed = 1, options = []) {
  const fleet = new SimulatedFleet({ shards: 1, seed });
  const machines = Array.from({ length: count }, () => fleet.addMachine());
  for (const [at, machine] of machines.entries()) fleet.start(machine, [], options[at]);
  await fleet.until(() => isReady(...machines));
  const join = (machine, named) =>
    fleet.join(
      machine,
      named.map((each) => each.address ?? each),
      5_000,
    );
  const identities = () => machines.map(({ life }) => [life.node.nodeId, life.node.clusterId]);
  const put = ({ life }) => fleet.result(life.node.cache.put("key", life.name));
  return { fleet, machines, join, identities, put };
}

test.each([1, 2, 3])("simultaneous calls with one list make one cluster (seed %i)", async (seed) => {
  const { fleet, machines, join } = await programs(3, seed);
  const sizes = machines.map((machine) =>
    join(machine, machines).then(() => machine.life.node.control.map.members.length),
  );
  expect(await fleet.result(Promise.all(sizes))).toEqual([3, 3, 3]);
  expect(new Set(machines.map(({ life }) => life.node.clusterId)).size).toBe(1);
});

test("one call brings in all named nodes, keeps the data, and skips a dead address", async () => {
  const { fleet, machines, join, put } = await programs(3);
  await put(machines[2]);
  await fleet.result(join(machines[0], [DEAD, ...machines]));
  await fleet.until(() => isReady(...machines));
  for (const { life } of machines)
    expect(await fleet.result(life.node.cache.consistentGet("key"))).toBe("m3");
});

test.each([0, 2])(
  "a call of program %i that names two clusters with data changes nothing",
  async (caller) => {
    const { fleet, machines, join, identities, put } = await programs(3);
    for (const machine of machines.slice(0, 2)) await put(machine);
    const before = identities();
    await expect(fleet.result(join(machines[caller], machines))).rejects.toMatchObject({
      code: "CREMA_CLUSTER_MISMATCH",
      ambiguous: false,
    });
    await fleet.clock.runFor(15_000);
    expect(identities()).toEqual(before);
    expect(isReady(...machines)).toBe(true);
  },
);

test("a call that reaches nobody changes nothing, also when a node appears there later", async () => {
  const { fleet, machines, join, identities } = await programs(1);
  const late = fleet.addMachine();
  const before = identities();
  await expect(fleet.result(join(machines[0], [late]))).rejects.toMatchObject({
    code: "CREMA_TIMEOUT",
    ambiguous: false,
  });
  fleet.start(late);
  await fleet.clock.runFor(15_000);
  expect(identities()).toEqual(before);
  expect(isReady(...machines)).toBe(true);
});

test.each([{ preset: "store" }, { replicationFactor: 5 }, { keyHash: "crc16" }])(
  "the empty cluster with %o survives, whichever nodes call",
  async (chosen) => {
    for (const [seed, callers] of [[0], [1], [0, 1, 2]].entries()) {
      const { fleet, machines, join } = await programs(3, seed + 1, [chosen]);
      const { clusterId } = machines[0].life.node;
      await fleet.result(Promise.all(callers.map((at) => join(machines[at], machines.toSpliced(at, 1)))));
      expect(machines.map(({ life }) => life.node.clusterId)).toEqual(Array(3).fill(clusterId));
    }
  },
);

test.each([
  ["another preset", { preset: "cache" }, false],
  ["data and no preset", {}, true],
])("a store and a cluster with %s are not joined, whichever node calls", async (_, other, hasData) => {
  const { fleet, machines, join, identities, put } = await programs(3, 1, [{ preset: "store" }, other]);
  if (hasData) await put(machines[1]);
  const before = identities();
  for (const caller of machines)
    await expect(fleet.result(join(caller, machines))).rejects.toMatchObject({
      code: "CREMA_CLUSTER_MISMATCH",
      message: expect.stringContaining("the preset store"),
      ambiguous: false,
    });
  await fleet.clock.runFor(15_000);
  expect(identities()).toEqual(before);
});

test.each([0, 1])(
  "a call of program %i waits for a founder with a preset that is still starting",
  async (caller) => {
    const { fleet, machines, join } = await programs(1);
    const abandoned = machines[0].life.node.clusterId;
    machines.push(fleet.addMachine());
    fleet.start(machines[1], [], { preset: "store" });
    await fleet.until(() => machines[1].life?.node != null);
    expect(machines[1].life.node.clusterId).toBeNull();
    await fleet.result(join(machines[caller], machines));
    expect(machines[0].life.node.clusterId).not.toBe(abandoned);
  },
);
