/** Nodes of Crema. Another one, with nothing in memory, takes the place of each that is killed. */
import { CremaProcess } from "../../bench/clusters/crema-process.ts";
import { missingToSettle } from "../../bench/clusters/settled.ts";
import { waitUntil } from "../../bench/wait-until.ts";
import type { KilledNodes } from "./killed-nodes.ts";

const NODES = 3;
const SETTLED_WITHIN_MS = 300_000;

export async function startCrema(isCluster: boolean): Promise<KilledNodes> {
  const flags = { "dead-grace": "2s", "cluster-enabled": isCluster ? "yes" : "no" };
  const founder = new CremaProcess("node 1", flags);
  const nodes = [founder];
  const close = async () => {
    await Promise.all(nodes.map(({ server }) => server.kill()));
  };
  const untilSettled = (node: CremaProcess) =>
    waitUntil("every shard has its replicas and a leader", SETTLED_WITHIN_MS, async () =>
      missingToSettle(await node.status(), NODES),
    );
  try {
    // A busy machine takes its time; until then it throws.
    await waitUntil("the first node is ready", SETTLED_WITHIN_MS, () => (founder.ready ? null : ""));
    const seed = founder.ready.cluster;
    for (let number = 2; number <= NODES; number++)
      nodes.push(new CremaProcess(`node ${number}`, { ...flags, seed }));
    await Promise.all(nodes.map(untilSettled));
  } catch (error) {
    await close();
    throw error;
  }
  return {
    ports: nodes.map(({ respPort }) => respPort),
    async killOne(at) {
      const victim = nodes[at] as CremaProcess;
      const seed = (nodes[(at + 1) % NODES] as CremaProcess).ready.cluster;
      await victim.server.kill();
      const next = new CremaProcess(victim.server.label, {
        ...flags,
        seed,
        "resp-port": String(victim.respPort),
      });
      nodes[at] = next;
      await untilSettled(next);
    },
    close,
  };
}
