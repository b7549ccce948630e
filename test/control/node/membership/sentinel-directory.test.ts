import { expect, it } from "vitest";
import { VirtualCluster } from "../../../support/virtual-cluster.ts";

/** `primaries()`: for each living machine, the numbers of the machines that it names. */
async function sentinels(seed: number, names: readonly string[]) {
  const cluster = new VirtualCluster(seed);
  const views = new Map();
  for (const [at, sentinelName] of names.entries()) {
    const options = { shards: 4, respPort: 6380, sentinelPort: 26379, sentinelName };
    const { node, clock } = cluster.create(at + 1, at === 0 ? [] : [1], options);
    node.serversOpened(6380, 0);
    node.start();
    const refresh = () => {
      views.set(node, node.sentinels.refresh(26379, node.notReadyReason() === null, node.nodeId));
      clock.setTimer(100, refresh);
    };
    refresh();
  }
  const primaries = () =>
    cluster.living
      .map(({ node }) =>
        views
          .get(node)
          .primaries.map(({ host }) => host.at(-1))
          .sort()
          .join(""),
      )
      .join(" ");
  const untilNamed = async (expected, limitMs) => {
    await cluster.until(() => primaries() === expected, limitMs);
    expect(primaries()).toBe(expected);
  };
  expect(await cluster.until(() => cluster.ready && cluster.settledWith(3), 60_000)).toBe(true);
  return { cluster, primaries, untilNamed };
}

it("a dead node is not named, and the elections that follow move no other clients", async () => {
  const { cluster, primaries, untilNamed } = await sentinels(1, ["a", "a", "a"]);
  await untilNamed("123 123 123", 1_000);
  cluster.kill(cluster.members[0]);
  await untilNamed("23 23", 200);
  expect(await cluster.until(() => primaries() !== "23 23", 20_000)).toBe(false);
});

it("a minority names the majority until the partition heals", async () => {
  const { cluster, untilNamed } = await sentinels(2, ["a", "a", "a"]);
  await cluster.run(30_000);
  for (const other of [2, 3]) cluster.network.partition(cluster.address(1), cluster.address(other));
  await untilNamed("23 23 23", 10_000);
  await cluster.run(20_000);
  await untilNamed("23 23 23", 0);
  cluster.network.heal();
  await untilNamed("123 123 123", 60_000);
});

it("members without this name get clients only from a sentinel that leaves", async () => {
  const { cluster, untilNamed } = await sentinels(3, ["a", "b", "b"]);
  await untilNamed("1 23 23", 1_000);
  const left = cluster.members[0].node.leave(async () => {});
  await untilNamed("23 23 23", 200);
  await cluster.settle(left);
});
