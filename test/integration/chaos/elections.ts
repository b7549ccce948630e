/** Tells elections from leadership transfers. Both start a term, but the balancer may transfer a shard any number of times. */
import type { TestCluster } from "../harness.ts";
import type { NodeProcess } from "../node-process.ts";
import { waitUntil } from "../wait-until.ts";

/**
 * Waits until no transfer is due, and records the terms that `witness` reports. The returned function rejects if a shard has had
 * more terms than transfers since then. A preferred leader that is `unreachable` is not awaited.
 */
export async function watchElections(cluster: TestCluster, witness: NodeProcess, unreachable?: NodeProcess) {
  const before = await waitUntil("every shard has its preferred leader", 30_000, async () => {
    const transfers = transferLog(cluster);
    const { shards } = await witness.status();
    const isAtRest = ({ leader, wanted: [preferred] }) =>
      leader !== null && (leader === preferred || preferred === unreachable?.ready.nodeId);
    return shards.every(isAtRest) ? shards.map((shard) => electionCount(shard, transfers)) : null;
  });
  return async () => {
    const { shards } = await witness.status();
    // The log line of a transfer can arrive after the status that shows its term.
    await waitUntil("a transfer explains every new term", 1_000, () => {
      const transfers = transferLog(cluster);
      const elected = shards.filter((shard, at) => electionCount(shard, transfers) > before[at]);
      if (elected.length > 0) throw new Error(`elections in shards ${elected.map(({ shard }) => shard)}`);
      return true;
    });
  };
}

function transferLog(cluster: TestCluster) {
  return cluster.nodes.flatMap(({ lines }) => lines.filter((line) => /transfer to \w+: started/.test(line)));
}

function electionCount({ shard, term }, transfers: readonly string[]) {
  return term - transfers.filter((line) => line.includes(`group ${shard + 1}: `)).length;
}
