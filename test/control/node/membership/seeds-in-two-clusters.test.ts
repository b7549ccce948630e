import { expect, test } from "vitest";
import { groupOfShard } from "../../../../src/foundation/base/ids.ts";
import { VirtualCluster } from "../../../support/virtual-cluster.ts";

test.each([2, 3, 4, 5, 6, 7])(
  "a node whose seeds are in two clusters keeps no leader of the one that it does not join (seed %i)",
  async (seed) => {
    const world = new VirtualCluster(seed);
    const options = { shards: 2 };
    const founders = [world.start(1, [], options), world.start(2, [], options)];
    await world.until(() => world.ready, 20_000);
    // Both hold a key, so neither is dissolved.
    for (const { node } of founders) await world.settle(node.cache.put("key", "value"));
    world.network.setConditions({ tailRate: 0.3, tailDelayMs: 150, jitterMs: 40 });
    const { node } = world.start(3, [1, 2], options);
    expect(await world.until(() => node.clusterId !== null, 20_000)).toBe(true);
    await world.run(10_000);
    const home = founders.find((founder) => founder.node.clusterId === node.clusterId).node;
    const knowsLeader = (each) => each.leaderOf(groupOfShard(0)) !== null;
    await world.until(() => node.notReadyReason() === null && [node, home].every(knowsLeader), 20_000);
    expect(node.notReadyReason()).toBeNull();
    // The founder may count as slow on this network, and hand its shards to the new member.
    expect([home.nodeId, node.nodeId]).toContain(node.leaderOf(groupOfShard(0)));
    expect(node.leaderOf(groupOfShard(0))).toBe(home.leaderOf(groupOfShard(0)));
  },
);
