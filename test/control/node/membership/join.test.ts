/** `join` between running programs. The simulator's `joining-programs` covers random orders. */
import { expect, test } from "vitest";
import { isReady, SimulatedFleet } from "../../../support/simulated-fleet.ts";

const DEAD = { host: "10.9.9.9", port: 7946 };

async function programs(count: number, seed = 1) {
  const fleet = new SimulatedFleet({ shards: 1, seed });
  const machines = Array.from({ length: count }, () => fleet.addMachine());
  for (const machine of machines) fleet.start(machine);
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
