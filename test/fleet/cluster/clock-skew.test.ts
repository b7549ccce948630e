/** The measurement of wall clocks between members. */
import { expect, test } from "vitest";
import { ClockSkew } from "../../../src/fleet/cluster/clock-skew.ts";
import { randomNodeId } from "../../../src/foundation/base/ids.ts";
import { Random } from "../../../src/foundation/base/random.ts";
import { VirtualClock } from "../../../src/sim/virtual-clock.ts";
import { VirtualCluster, type VirtualMember } from "../../support/virtual-cluster.ts";

/** A node with one peer for each of `machines`. The node itself is on machine 0. */
function meter(machines: readonly number[]) {
  const random = new Random(1, 1);
  const clock = new VirtualClock();
  const nodes = [0, ...machines].map(() => randomNodeId(random));
  const [self = randomNodeId(random), ...peers] = nodes;
  const all = [0, ...machines];
  const skew = new ClockSkew({
    clock,
    tasks: { every() {} },
    self,
    links: { ask: () => {}, linkedPeers: peers },
    machineOf: (node) => nodes[all.indexOf(all[nodes.indexOf(node)] ?? 0)] ?? null,
    onChange: () => {},
  });
  /** One pong from each peer, whose clock was `behindMs` behind at the pong's arrival. Returns the skew. */
  return async (behindMs: readonly number[], roundTripMs = 0) => {
    await clock.runFor(1_000);
    for (const [at, peer] of peers.entries())
      skew.pongReceived(peer, roundTripMs, clock.wallMs() - (behindMs[at] ?? 0));
    skew.poll();
    return Math.round(skew.skewMs);
  };
}

test.each([
  ["the only wrong clock", [1, 2], [5_000, 5_000], 5_000],
  ["a right clock beside a wrong one", [1, 2], [0, -5_000], 0],
  ["one of two nodes", [1], [-5_000], -5_000],
  [
    "a right clock beside a wrong machine with many workers",
    [1, 2, 2, 2, 2],
    [0, 5_000, 5_000, 5_000, 5_000],
    0,
  ],
  ["a worker of the wrong machine", [0, 0, 0, 1, 2], [0, 0, 0, 5_000, 5_000], 5_000],
])("the skew is measured against the median of the machines: %s", async (_, machines, behindMs, expected) => {
  const sample = meter(machines);
  await sample(behindMs);
  expect(await sample(behindMs)).toBe(expected);
});

test("a late pong neither raises nor clears a skew, and a single wrong one raises none", async () => {
  const sample = meter([1, 2]);
  for (let round = 0; round < 3; round++) expect(await sample([8_000, 8_000], 8_000)).toBe(0);
  expect([await sample([60_000, 60_000]), await sample([0, 0])]).toEqual([0, 0]);
  await sample([3_000, 3_000]);
  expect([await sample([3_000, 3_000]), await sample([11_000, 11_000], 20_000)]).toEqual([3_000, 3_000]);
});

test("only the member with the wrong clock reports it, also without data, and a pause raises no alarm", async () => {
  const cluster = new VirtualCluster(3);
  const options = { shards: 1, deadGraceMs: 600_000 };
  const members = [1, 2, 3].map((machine) => cluster.start(machine, [1, 2, 3], options));
  members.push(cluster.start(4, [1], { ...options, weight: 0 }));
  expect(await cluster.until(() => cluster.ready, 30_000)).toBe(true);
  const [first, , , withoutData] = members as [VirtualMember, VirtualMember, VirtualMember, VirtualMember];
  const skews = () =>
    members.map(({ node }) => Math.round(node.metrics().gauges.clock_skew_seconds ?? NaN) + 0);
  const warnings = () => members.flatMap(({ log }) => log.filter((line) => line.includes("wall clock")));
  await cluster.run(8_000);
  first.clock.pause();
  await cluster.run(4_000);
  first.clock.resume();
  await cluster.run(8_000);
  expect(warnings()).toEqual([]);

  first.clock.wallSkewMs = 120_000;
  await cluster.run(4_000);
  expect(skews()).toEqual([120, 0, 0, 0]);
  expect(warnings()).toEqual([expect.stringContaining("120 s ahead of")]);

  first.clock.wallSkewMs = 0;
  withoutData.clock.wallSkewMs = -30_000;
  await cluster.run(15_000);
  expect(skews()).toEqual([0, 0, 0, -30]);
});
