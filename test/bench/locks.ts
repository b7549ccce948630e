/**
 * `npm run bench -- locks`: how often one contended lock changes hands on three nodes. Each waiter releases at once and queues again. Processor
 * time is that of the nodes and of this process, which runs the clients.
 */
import { join } from "node:path";
import { pathToFileURL } from "node:url";
import { parseArgs } from "node:util";
import type { CremaClient } from "../../src/client-index.ts";
import { startCrema } from "./clusters/crema.ts";
import { exitInOrder, expectBuilt, understood, wholeNumber } from "./command-line.ts";
import { sampleCpu } from "./machine.ts";

const USAGE = "npm run bench -- locks [--waiters N] [--clients N] [--seconds N]";

expectBuilt();
exitInOrder();
const { waiters, clientCount, seconds } = understood(() => {
  const { values } = parseArgs({
    options: {
      waiters: { type: "string", default: "50" },
      clients: { type: "string", default: "5" },
      seconds: { type: "string", default: "3" },
    },
  });
  return {
    waiters: wholeNumber("--waiters", values.waiters),
    clientCount: wholeNumber("--clients", values.clients),
    seconds: wholeNumber("--seconds", values.seconds),
  };
}, USAGE);
const url = pathToFileURL(join(process.cwd(), "lib/client.js")).href;
const product: typeof import("../../src/client-index.ts") = await import(url);
const cluster = await startCrema({ nodes: 3, shards: 16, dataDirectory: null, profileDirectory: null });
try {
  const nodes = (cluster.clusterPorts ?? []).map((port) => `127.0.0.1:${port}`);
  const connect = (): Promise<CremaClient> => product.CremaClient.connect({ nodes });
  const clients = await Promise.all(Array.from({ length: clientCount }, connect));
  // The first run lets V8 compile.
  await contend(clients);
  const before = { atMs: performance.now(), nodesMs: nodesCpuMs(), own: process.cpuUsage() };
  const handovers = await contend(clients);
  const { user, system } = process.cpuUsage(before.own);
  const rate = handovers / ((performance.now() - before.atMs) / 1_000);
  const each = (ms: number): string => ((ms * 1_000) / handovers).toFixed(0);
  console.log(`${waiters} waiters in ${clientCount} clients: ${rate.toFixed(0)} handovers a second`);
  console.log(
    `processor time per handover: ${each(nodesCpuMs() - before.nodesMs)} µs in the nodes, ${each((user + system) / 1_000)} µs in the clients`,
  );
  await Promise.all(clients.map((client) => client.close()));
} finally {
  await cluster.close();
}

/** Returns the number of grants. Throws if two overlap or a token does not rise. */
async function contend(clients: readonly CremaClient[]): Promise<number> {
  const untilMs = performance.now() + seconds * 1_000;
  let holder: { readonly token: number; readonly isHeld: boolean } = { token: 0, isHeld: false };
  let grants = 0;
  const loop = async (client: CremaClient): Promise<void> => {
    while (performance.now() < untilMs) {
      const lock = await client.lock("contended");
      if (holder.isHeld || lock.token <= holder.token) throw new Error("the lock had two holders");
      holder = lock;
      grants++;
      await lock.release();
    }
  };
  await Promise.all(
    Array.from({ length: waiters }, (_, at) => loop(clients[at % clients.length] as CremaClient)),
  );
  return grants;
}

function nodesCpuMs(): number {
  return [...sampleCpu(cluster.pids).ofProcess.values()].reduce((sum, each) => sum + each, 0) * 1_000;
}
