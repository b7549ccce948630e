/**
 * What a node that would found hears of a cluster that knows its address, before it has founded anything.
 */
import { expect, it } from "vitest";
import { clusterId } from "../../../src/foundation/base/ids.ts";
import { addressOf, FoundingWorld, type Process } from "./founding-world.ts";

const LISTEN_MS = 1_000;
const OWNER = clusterId("00000000000000aa");

/** A member of a cluster of its own, at `slot`. */
function member(world: FoundingWorld, slot: number, seeds = [addressOf(slot)]): Process {
  const process = world.start(slot, { seeds, bootstrap: "force" });
  expect(process.clusterId).not.toBeNull();
  return process;
}

it("a node without seeds founds when it has listened and nobody spoke, and not before", () => {
  const world = new FoundingWorld(1, { seed: 1 });
  const process = world.start(0, { seeds: [], listenMs: LISTEN_MS });
  world.runFor(LISTEN_MS - 1);
  expect(process.founded).toBeNull();
  world.runFor(1);
  expect(process.founded?.voters).toEqual([process.identity]);
});

it("one that is told to found by force listens to nobody", () => {
  const world = new FoundingWorld(1, { seed: 1 });
  expect(world.start(0, { seeds: [], bootstrap: "force", listenMs: LISTEN_MS }).founded).not.toBeNull();
});

it.each([
  ["without seeds", []],
  ["whose only seed is itself", [addressOf(0)]],
])("a node %s joins whoever speaks to it from a cluster, says so, and founds nothing", (_, seeds) => {
  const world = new FoundingWorld(2, { seed: 2 });
  const owner = member(world, 1);
  const process = world.start(0, { seeds, listenMs: LISTEN_MS });
  world.after(LISTEN_MS / 2, () => {
    process.founding.spokenTo(owner.identity.address, owner.clusterId ?? OWNER, world.nowMs);
    world.drive(process);
  });
  world.runFor(5 * LISTEN_MS);
  expect([process.founded, process.clusterId]).toEqual([null, owner.clusterId]);
  expect(process.reports.filter(({ message }) => message.includes("expects a member"))).toHaveLength(1);
});

it("it waits for a cluster that admits nobody, and founds once the speaker has forgotten that cluster", () => {
  const world = new FoundingWorld(2, { seed: 3 });
  const owner = member(world, 1);
  const process = world.start(0, { seeds: [], listenMs: LISTEN_MS });
  process.founding.spokenTo(owner.identity.address, owner.clusterId ?? OWNER, world.nowMs);
  world.crash(1);
  world.runFor(600_000);
  expect([process.founded, process.clusterId]).toEqual([null, null]);
  world.start(1, { seeds: [addressOf(0)] });
  expect(world.runUntil(() => process.founded !== null, 20_000)).toBe(true);
});

it.each([
  ["with the same list is believed", [0, 1, 2], true],
  ["with another list is not: addresses are used again", [3], false],
])("those who found together ask whoever speaks first, and one %s", (_, list, believed) => {
  const world = new FoundingWorld(4, { seed: 4 });
  const seeds = [0, 1, 2].map((slot) => addressOf(slot));
  const owner = member(
    world,
    3,
    list.map((slot) => addressOf(slot)),
  );
  const starting = [0, 1, 2].map((slot) => world.start(slot, { seeds, listenMs: LISTEN_MS }));
  // Just before they would found, so that the answer comes later.
  world.runFor(LISTEN_MS - 0.5);
  for (const process of starting) {
    process.founding.spokenTo(owner.identity.address, owner.clusterId ?? OWNER, world.nowMs);
    world.drive(process);
  }
  expect(world.runUntil(() => starting.every((process) => process.clusterId !== null), 20_000)).toBe(true);
  for (const process of starting) expect(process.clusterId === owner.clusterId).toBe(believed);
});
