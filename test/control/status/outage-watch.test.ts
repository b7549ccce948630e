/**
 * What the nodes of a fleet say when shards lose their majority, and that none warns while all goes as it should.
 */
import { expect, test } from "vitest";
import { eventLevel } from "../../../cli/event-level.ts";
import { describeEvent } from "../../../src/control/status/events/event-text.ts";
import { NodeEvents } from "../../../src/fleet/member/node-events.ts";
import type { NodeId } from "../../../src/foundation/base/ids.ts";
import { VirtualCluster, type VirtualMember } from "../../support/virtual-cluster.ts";

/** Five durable machines under way for a while, and what each says from the beginning at the level `warn`. */
async function fiveOf(seed: number) {
  const cluster = new VirtualCluster(seed);
  const said: string[] = [];
  const start = async (machine: number): Promise<VirtualMember> => {
    const events = new NodeEvents((error) => said.push(String(error)));
    events.add((event) => {
      if (eventLevel(event) === "warn" || event.type === "outage-over")
        said.push(`m${machine}: ${describeEvent(event)}`);
    });
    return cluster.startDurable(machine, machine === 1 ? [] : [1], {}, { events });
  };
  await start(1);
  expect(await cluster.until(() => cluster.ready, 3_000)).toBe(true);
  for (let machine = 2; machine <= 5; machine++) await start(machine);
  expect(await cluster.until(() => cluster.ready && cluster.settledWith(3), 60_000)).toBe(true);
  await cluster.run(20_000);
  return { cluster, said, start };
}

test("each machine names the shards and the members once, and says when one is back how long it took", async () => {
  const { cluster, said, start } = await fiveOf(613);
  const [first, , , ...lost] = cluster.members as [VirtualMember, ...VirtualMember[]];
  const lostIds = new Set<NodeId>(lost.map(({ node }) => node.nodeId));
  const halted = (first.node.control.map?.shards ?? []).flatMap(({ wanted }, shard) =>
    wanted.filter((voter) => lostIds.has(voter)).length >= 2 ? [shard] : [],
  );
  // Of some of them a machine that lives was the leader.
  expect(halted).toEqual([0, 3, 15]);
  for (const member of lost) cluster.kill(member, "power-lost");
  await cluster.run(20_000);
  const key = Array.from({ length: 200 }, (_, at) => `key:${at}`).find(
    (candidate) => first.node.router.shardOf(candidate) === halted[0],
  );
  for (let round = 0; round < 7; round++)
    await expect(cluster.settle(first.node.cache.put(String(key), "value"))).rejects.toMatchObject({
      code: "CREMA_NO_QUORUM",
    });
  await cluster.run(40_000);
  await start(4);
  await cluster.run(20_000);

  const missing = lost.map(({ node, address }) => `${node.nodeId} at ${address.host}:7946`).sort();
  const outages = said.filter((line) => line.includes("leader"));
  const begun = outages.slice(0, 3).sort();
  const over = outages.slice(3).sort();
  for (const [at, line] of begun.entries()) {
    expect(line).toMatch(new RegExp(`^m${at + 1}: no leader since 00:00:\\d\\d UTC for shards 0, 3, 15: `));
    expect(line).toContain(`They lack a majority without ${missing.join(", ")}: start or reconnect`);
  }
  expect(over).toEqual([
    expect.stringMatching(/^m1: shards 0, 3, 15 have leaders again after \d\d s; 7 requests .* failed/),
    expect.stringMatching(/^m2: shards 0, 3, 15 have leaders again after \d\d s; 0 requests/),
    expect.stringMatching(/^m3: shards 0, 3, 15 have leaders again after \d\d s; 0 requests/),
  ]);
});

test("nobody warns when machines join, stop in order and return, and only of the dead one when one dies", async () => {
  const { cluster, said, start } = await fiveOf(603);
  const [, second, third, fourth] = cluster.members as VirtualMember[];
  if (second === undefined || third === undefined || fourth === undefined)
    throw new Error("five were started");
  await cluster.settle(second.node.stop(async () => {}));
  second.alive = false;
  cluster.kill(second);
  await cluster.run(10_000);
  await start(2);
  await cluster.run(20_000);
  await cluster.settle(third.node.leave(async () => {}));
  cluster.kill(third);
  await cluster.run(20_000);
  expect(said).toEqual([]);
  cluster.kill(fourth);
  await cluster.run(20_000);
  expect(said.length).toBeGreaterThan(0);
  expect(said.filter((line) => !line.includes(`member ${fourth.node.nodeId} at 10.0.0.4:7946 is`))).toEqual(
    [],
  );
});
