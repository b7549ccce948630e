/** When a starting node becomes ready, and when it asks for requests. */
import { expect, test } from "vitest";
import { isReady, SimulatedFleet } from "../../../support/simulated-fleet.ts";

const KEYS = Array.from({ length: 20 }, (_, at) => `key-${at}`);
const isServing = ({ life }) => life?.node.notServingReason() === null;

async function pods(count: number, options = {}) {
  const fleet = new SimulatedFleet({ shards: 4, durable: true, deadGraceMs: 600_000, ...options });
  const machines = Array.from({ length: count }, () => fleet.addMachine());
  const start = (machine, name: string, more = {}) => {
    fleet.start(machine, machines, { name, ...more });
    return machine;
  };
  for (const [at, machine] of machines.entries()) start(machine, `pod-${at}`);
  await fleet.healthy();
  const fill = (value: string) =>
    fleet.result(Promise.all(KEYS.map((key) => machines[0].life.node.cache.put(key, value))));
  await fill("value");
  return { fleet, machines, start, fill };
}

test.each([
  ["has the same name, but not the option", "pod-2", false],
  ["has the option, but another name", "other", true],
])("a new node that %s waits for a dead member, also after a restart", async (_, name, replaceNamesake) => {
  const { fleet, machines, start } = await pods(3);
  fleet.powerOff(machines[2]);
  const added = start(fleet.addMachine(), name, { replaceNamesake });
  const passes = () => fleet.clock.runUntil(() => isReady(added) || isServing(added), 40_000);
  expect(await passes()).toBe(false);
  fleet.powerOff(added);
  start(added, name, { replaceNamesake });
  expect(await passes()).toBe(false);
  expect(added.life.node.notReadyReason()).toContain("--dead-grace");
  start(machines[2], "pod-2");
  await fleet.until(() => isReady(added));
});

test.each([
  ["at once", 0, {}],
  ["after gossip has found the death", 60_000, {}],
  ["without disks", 0, { durable: false }],
  ["with one shard", 0, { shards: 1 }],
])(
  "a namesake that starts %s is soon ready, and the next node may then fail",
  async (_, pauseMs, options) => {
    const { fleet, machines, start, fill } = await pods(3, { replaceNamesake: true, ...options });
    fleet.powerOff(machines[2]);
    await fleet.clock.runFor(pauseMs);
    const added = start(fleet.addMachine(), "pod-2");
    await fleet.until(() => isServing(added), 12_000);
    fleet.powerOff(machines[1]);
    await fill("again");
  },
);

test("a namesake replaces a member that no other has heard of since the whole fleet restarted", async () => {
  const { fleet, machines, start } = await pods(3, { replaceNamesake: true });
  fleet.powerOff(...machines);
  for (const at of [0, 1]) start(machines[at], `pod-${at}`);
  const added = start(fleet.addMachine(), "pod-2");
  await fleet.until(() => isReady(added), 20_000);
});

test("a namesake leaves a living member alone", async () => {
  const { fleet, machines, start } = await pods(3, { replaceNamesake: true });
  const added = start(fleet.addMachine(), "pod-2");
  const hasDead = () => machines[0].life.node.control.map.members.some(({ state }) => state === "dead");
  expect(await fleet.clock.runUntil(hasDead, 20_000)).toBe(false);
  expect(isReady(added)).toBe(true);
});

test("a new node without memory for a missing copy does not become ready, and says why", async () => {
  const { fleet, start, fill } = await pods(2, { durable: false });
  await fill("x".repeat(900_000));
  const added = start(fleet.addMachine(), "small", { maxMemoryBytes: 1 << 20, evictionPolicy: "none" });
  expect(await fleet.clock.runUntil(() => isReady(added), 40_000)).toBe(false);
  expect(added.life.node.notReadyReason()).toContain("no copy is being made");
});

test("while some shards are down, nodes serve without being ready, also after a restart", async () => {
  const { fleet, machines, start } = await pods(5, { shards: 8 });
  const lost = machines[0].life.node.control.map.shards[0].wanted.slice(0, 2);
  const living = machines.filter(({ life }) => !lost.includes(life.node.nodeId));
  fleet.powerOff(...machines.filter((machine) => !living.includes(machine)));
  expect(await fleet.clock.runUntil(() => !living.every(isServing), 20_000)).toBe(false);
  expect(living.some((machine) => isReady(machine))).toBe(false);

  fleet.powerOff(...living);
  for (const machine of living) start(machine, `pod-${machines.indexOf(machine)}`);
  await fleet.until(() => living.every(isServing), 30_000);
  expect(living.some((machine) => isReady(machine))).toBe(false);

  fleet.powerOff(...living.slice(1));
  await fleet.until(() => !isServing(living[0]), 30_000);
});
