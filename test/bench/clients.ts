/**
 * `npm run bench -- clients --clients N`: what so many clients cost three nodes while they are connected, and what is left of it when all have gone.
 * Each writes, reads and watches. Everything that a node holds is counted but the logs of its shards, which are bounded.
 */
import { join } from "node:path";
import { pathToFileURL } from "node:url";
import { parseArgs } from "node:util";
import type { CremaClient } from "../../src/client-index.ts";
import { startCrema } from "./clusters/crema.ts";
import { exitInOrder, expectBuilt, understood, wholeNumber } from "./command-line.ts";
import { keyText, valueText } from "./job.ts";
import { median } from "./pairing.ts";
import { memoryOf, type OurMemory } from "./scale/key-memory.ts";

const USAGE = "npm run bench -- clients [--clients N]";
/** Connecting at a time. */
const AT_ONCE = 25;
/** They all write the same keys: data is not what is measured. */
const KEYS = 100;
const KIB = 1_024;
/** How long anything takes is not what is measured. */
const PATIENT = { connectTimeoutMs: 120_000, requestTimeoutMs: 120_000 };

expectBuilt();
exitInOrder();
const count = understood(() => {
  const { values } = parseArgs({ options: { clients: { type: "string", default: "1000" } } });
  return wholeNumber("--clients", values.clients);
}, USAGE);
const url = pathToFileURL(join(process.cwd(), "lib/client.js")).href;
const product: typeof import("../../src/client-index.ts") = await import(url);
const cluster = await startCrema({
  nodes: 3,
  shards: 16,
  dataDirectory: null,
  profileDirectory: null,
  collects: true,
});
try {
  const nodes = (cluster.clusterPorts ?? []).map((port) => `127.0.0.1:${port}`);
  // What is only made once, and tables that have grown, are not what the next ones cost.
  await leave(await connect(nodes, count));
  const before = await memoryOf(cluster.nodes);
  const clients = await connect(nodes, count);
  const connected = await memoryOf(cluster.nodes);
  await leave(clients);
  const after = await memoryOf(cluster.nodes);
  const each = (grown(before, connected) / count).toFixed(1);
  console.log(`${count} clients: ${each} KiB of each node for one that is connected`);
  console.log(`when all have gone: ${grown(before, after).toFixed(0)} KiB against before`);
} finally {
  await cluster.close();
}

async function connect(nodes: readonly string[], many: number): Promise<readonly CremaClient[]> {
  const clients: CremaClient[] = [];
  while (clients.length < many) {
    const some = Array.from({ length: Math.min(AT_ONCE, many - clients.length) }, async () => {
      const client = await product.CremaClient.connect({ nodes, ...PATIENT });
      await use(client);
      return client;
    });
    clients.push(...(await Promise.all(some)));
  }
  return clients;
}

async function use(client: CremaClient): Promise<void> {
  await client.watch(keyText(0)).started;
  for (let key = 0; key < KEYS; key += 10) await client.put(keyText(key), valueText(key));
  if ((await client.consistentGet(keyText(0))) !== valueText(0)) throw new Error("a key has another value");
}

async function leave(clients: readonly CremaClient[]): Promise<void> {
  for (let at = 0; at < clients.length; at += AT_ONCE)
    await Promise.all(clients.slice(at, at + AT_ONCE).map((client) => client.close()));
}

/** What the node in the middle holds more than before, in KiB. */
function grown(before: readonly OurMemory[], after: readonly OurMemory[]): number {
  const held = ({ held, logs }: OurMemory): number => held - logs;
  return median(after.map((memory, at) => held(memory) - held(before[at] as OurMemory))) / KIB;
}
