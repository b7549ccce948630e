/**
 * Nodes of ours inside programs, each in a process of its own; the first program does the work.
 */

import { freePorts } from "../../support/free-ports.ts";
import type { Shards } from "../command-line.ts";
import { WorkerProcess } from "../worker-process.ts";
import type { Cluster } from "./cluster.ts";

const PROGRAM = "./embedded/embedded-main.ts";

/** With the role `near`, the working program has a near cache. With `follower`, the last program does the work. */
export async function startEmbedded(
  checkout: string,
  nodes: number,
  shards: Shards,
  readLeases: boolean,
  role: "node" | "near" | "follower" = "node",
): Promise<Cluster> {
  const ports = await freePorts(nodes);
  // Each is ready once all are members, so nobody waits for another one here.
  const starting = ports.map((port, at) =>
    WorkerProcess.start(
      `embedded node ${at + 1}`,
      PROGRAM,
      [
        role,
        String(nodes),
        String(shards),
        String(readLeases),
        String(port),
        ...(at === 0 ? [] : [`127.0.0.1:${ports[0]}`]),
      ],
      checkout,
    ),
  );
  const started = await Promise.allSettled(starting);
  const workers = started.flatMap((result) => (result.status === "fulfilled" ? [result.value] : []));
  const close = async () => {
    for (const worker of workers) worker.close();
  };
  const failed = started.find((result) => result.status === "rejected");
  // The founder leads the only shard of a small cluster, so a follower is the node that was started last.
  const [inside, ...others] = role === "follower" ? workers.toReversed() : workers;
  if (failed !== undefined || inside === undefined) {
    await close();
    throw failed?.reason;
  }
  return { ports: [], pids: others.map(({ pid }) => pid), inside, expectRunning: () => {}, close };
}

/** Starts the same program with a `Map`, an `lru-cache` or a `LocalStore` instead of a node. */
export async function startLocal(
  checkout: string,
  kind: "map" | "lru-cache" | "local-store",
): Promise<Cluster> {
  const inside = await WorkerProcess.start(`the ${kind}`, PROGRAM, [kind], checkout);
  return { ports: [], pids: [], inside, expectRunning: () => {}, close: async () => inside.close() };
}
