/** What the programs in this folder share. Importing it fails unless the process is in a new network namespace, with no way out. */
import assert from "node:assert/strict";
import { execFileSync, spawn } from "node:child_process";
import { mkdtempSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { setTimeout as delay } from "node:timers/promises";
import { CremaClient } from "../../../../lib/client.js";
import { CremaNode } from "../../../../lib/index.js";

export const ip = (line) => execFileSync("ip", line.split(" "), { encoding: "utf8" });

assert.equal(ip("-o link show up"), "", "this program needs a network namespace of its own");
ip("link set lo up");

export const folder = mkdtempSync(join(tmpdir(), "crema-discovery-"));
/** Whether to start the real servers from the PATH instead of mocks. */
export const usesRealServers = process.argv[2] === "real";
const children = [];
process.on("exit", () => {
  for (const child of children) child.kill("SIGKILL");
  rmSync(folder, { recursive: true, force: true, maxRetries: 3 });
});

export function start(program, args) {
  const child = spawn(program, args, { cwd: folder });
  let output = "";
  for (const stream of [child.stdout, child.stderr])
    stream.on("data", (text) => {
      output = `${output}${text}`.slice(-2_000);
    });
  child.on("close", (code) => assert.fail(`${program} ended with ${code}: ${output}`));
  children.push(child);
  return child;
}

export async function until(what, look) {
  let failure = null;
  for (const endMs = Date.now() + 120_000; Date.now() < endMs; await delay(100)) {
    try {
      if (await look()) return;
    } catch (error) {
      failure = error;
    }
  }
  throw new Error(`timed out: ${what}`, { cause: failure });
}

/** The sorted answer of the provider that `seed` names. */
export async function listed(seed) {
  const { openProviders } = await import("../../../../dist/src/network/discovery/open-providers.js");
  const [provider] = await openProviders([seed], { defer() {} });
  try {
    const addresses = await provider.list({ port: 7946, signal: AbortSignal.timeout(60_000) });
    return addresses.map((each) => (typeof each === "string" ? each : `${each.host}:${each.port}`)).sort();
  } finally {
    await provider.close?.();
  }
}

/** Nodes at `hosts` found one cluster from `seed`, and a client finds it in the same way. */
export async function formsOneCluster(seed, hosts) {
  for (const host of hosts) ip(`address add ${host}/32 dev lo`);
  const options = {
    seeds: [seed],
    bootstrapExpect: hosts.length,
    shards: 1,
    insecure: true,
    gossip: "local",
  };
  const nodes = await Promise.all(hosts.map((host) => CremaNode.open({ ...options, host })));
  assert.equal(new Set(nodes.map(({ clusterId }) => clusterId)).size, 1);
  await nodes[0].waitUntilReady();
  await nodes[0].put("key", "value");
  await readsThrough(seed);
  await Promise.all(nodes.map((node) => node.close()));
}

export async function readsThrough(seed) {
  const client = await CremaClient.connect({
    nodes: [seed],
    connectTimeoutMs: 60_000,
    requestTimeoutMs: 60_000,
  });
  assert.equal(await client.consistentGet("key"), "value");
  await client.close();
}
