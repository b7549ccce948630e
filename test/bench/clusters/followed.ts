/** A cluster whose change stream one client follows, in a process of its own. The run fails if that client misses a change. */
import { spawn } from "node:child_process";
import { once } from "node:events";
import type { Cluster } from "./cluster.ts";

const SUBSCRIBER = `
import { CremaClient } from "./lib/client.js";
const client = await CremaClient.connect({ nodes: process.argv.slice(1) });
const feed = client.changes({ from: "now", onGap: "fail" });
await feed.started;
process.stdin.on("end", () => process.exit()).resume();
console.log("started");
for await (const batch of feed);
`;

export async function withSubscriber(cluster: Cluster, checkout: string): Promise<Cluster> {
  const nodes = (cluster.clusterPorts ?? []).map((port) => `127.0.0.1:${port}`);
  const child = spawn(process.execPath, ["--input-type=module", "-e", SUBSCRIBER, ...nodes], {
    cwd: checkout,
    stdio: ["pipe", "pipe", "inherit"],
  });
  const exited = once(child, "exit");
  await Promise.race([once(child.stdout, "data"), exited]);
  const close = async (): Promise<void> => {
    child.stdin.end();
    const [code] = await exited;
    await cluster.close();
    if (code !== 0) throw new Error("the subscriber of the change stream failed");
  };
  if (child.exitCode !== null) await close();
  return { ...cluster, close };
}
