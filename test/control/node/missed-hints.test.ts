/** Who leads which shard is told once, by gossip. On whole nodes, in virtual time. */
import { expect, it } from "vitest";
import { VirtualCluster } from "../../support/virtual-cluster.ts";

const MACHINES = [1, 2, 3, 4, 5, 6, 7, 8, 9];
const DEAF = 9;

it("a node that gossip does not reach asks who leads, long before the next exchange of state", async () => {
  for (const seed of [1, 7]) {
    const cluster = new VirtualCluster(seed);
    for (const from of MACHINES.filter((machine) => machine !== DEAF))
      cluster.network.muteDatagrams(cluster.address(from), cluster.address(DEAF), true);
    for (const machine of MACHINES) cluster.start(machine, MACHINES, { shards: 16 });
    const [deaf, ...others] = cluster.members.toReversed();
    const isReady = ({ node }: (typeof others)[number]) => node.notReadyReason() === null;
    expect(await cluster.until(() => others.every(isReady), 10_000)).toBe(true);
    expect(await cluster.until(() => deaf !== undefined && isReady(deaf), 5_000)).toBe(true);
  }
});
