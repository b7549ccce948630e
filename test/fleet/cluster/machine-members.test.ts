/** Nodes that have addresses of their own, and name their machines. */
import { expect, test } from "vitest";
import { decodeMap, encodeMap } from "../../../src/fleet/cluster/cluster-codec.ts";
import { findMember } from "../../../src/fleet/cluster/cluster-map.ts";
import { SimulatedFleet } from "../../support/simulated-fleet.ts";

async function podsOn(names: readonly string[]) {
  const fleet = new SimulatedFleet({ shards: 8, durable: true });
  const pods = names.map(() => fleet.addMachine());
  for (const [at, pod] of pods.entries()) fleet.start(pod, pods.slice(0, 3), { machine: names[at] });
  await fleet.healthy();
  const map = () => pods[1].life.node.control.map;
  const isSpread = () =>
    map().shards.every(
      ({ wanted }) => new Set(wanted.map((id) => findMember(map(), id).machineName)).size === 3,
    );
  const machineLoss = async () => (await fleet.result(pods[1].life.node.view.status())).capacity.machineLoss;
  return { fleet, pods, map, isSpread, machineLoss };
}

test("replicas avoid each other's machines, also after a node has returned on another", async () => {
  const { fleet, pods, map, isSpread } = await podsOn([..."abbc"]);
  await fleet.until(isSpread);
  const { nodeId } = pods[2].life.node;
  fleet.powerOff(pods[2]);
  fleet.start(pods[2], pods, { machine: "c" });
  await fleet.until(() => findMember(map(), nodeId).machineName === "c");
  expect(isSpread()).toBe(false);
  await fleet.until(isSpread);
});

test("the status promises the loss of a machine only if none has a majority", async () => {
  expect(await (await podsOn([..."abc"])).machineLoss()).toBe("safe");
  expect(await (await podsOn([..."abb"])).machineLoss()).toBe("no-majority");
});

test("the map carries the longest name", async () => {
  const name = "機".repeat(253);
  const { map } = await podsOn([name, name]);
  expect(decodeMap(encodeMap(map())).members.map(({ machineName }) => machineName)).toEqual([name, name]);
});
