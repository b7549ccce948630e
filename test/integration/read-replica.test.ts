/** A read replica in a process of its own, through the loss of its source's nodes, `kill -9` and promotion. */

import { execFile } from "node:child_process";
import { promisify } from "node:util";
import { expect, it, onTestFinished } from "vitest";
import { CremaClient } from "../../src/client-index.ts";
import { newFolder } from "../library/read-replica/sources.ts";
import { RespClient } from "../support/resp-client.ts";
import { TestCluster } from "./harness.ts";
import { NodeProcess } from "./node-process.ts";
import { packageProgram } from "./package-program.ts";
import { waitUntil } from "./wait-until.ts";

const ACCOUNTS = Array.from({ length: 8 }, (_, at) => `account${at}`);

async function start(flags: Record<string, string>): Promise<NodeProcess> {
  const started = new NodeProcess("replica", { shards: "", port: "", ...flags });
  onTestFinished(() => started.kill());
  await waitUntil("the process is ready", 30_000, () => started.isReady || started.exit !== null);
  return started;
}

async function crema({ ready }: NodeProcess, ...args: string[]): Promise<string> {
  const program = packageProgram(process.cwd(), "crema");
  return (await promisify(execFile)(process.execPath, [program, ...args, "--http", ready.http])).stdout;
}

async function ask(server: NodeProcess, ...command: string[]) {
  const redis = await RespClient.open(server.respPort);
  return redis.ask(...command).finally(() => redis.close());
}

it("shows whole transfers through failover and restarts, and becomes a cluster when its source is gone", async () => {
  const cluster = new TestCluster();
  const [first, ...others] = await cluster.start(3);
  const client = await CremaClient.connect({ nodes: [others[0].ready.cluster], requestTimeoutMs: 20_000 });
  onTestFinished(() => client.close());
  const flags = { "replica-of": first.ready.cluster, "data-dir": newFolder() };
  let replica = await start(flags);
  let transfers = 0;
  const transferAndRead = async (count: number): Promise<void> => {
    for (const end = transfers + count; transfers < end; transfers++) {
      const steps = [
        [transfers % 8, -5],
        [(transfers + 3) % 8, 5],
      ].map(([at, by]) => ({ type: "increment", key: ACCOUNTS[at], by }));
      const [balances] = await Promise.all([
        ask(replica, "MGET", ...ACCOUNTS),
        client.transaction([...steps, { type: "increment", key: "count" }]),
      ]);
      expect(balances.reduce((sum, each) => sum + Number(each), 0)).toBe(0);
    }
    await ask(replica, "WAITPOS", await client.position(), "20000");
    expect(await ask(replica, "GET", "count")).toBe(`${transfers}`);
  };
  await transferAndRead(20);
  await waitUntil("the copy is stored", 10_000, async () => (await replica.status()).replica.stored);
  await first.kill();
  await transferAndRead(20);
  await replica.kill();
  // The only address on its command line is dead.
  replica = await start(flags);
  await transferAndRead(20);
  expect(await replica.httpText("/metrics")).toContain("crema_read_replica_snapshots_total 0");
  expect(await crema(replica, "status", "--check")).toMatch(
    /^HEALTHY\n\nRead replica of cluster \w+: following\n {2}lag +at most \d+ ms/,
  );

  await Promise.all(others.map((node) => node.kill()));
  expect(await replica.terminate()).toEqual({ code: 0, signal: null });
  replica = await start(flags);
  expect(await ask(replica, "GET", "count")).toBe("60");
  expect(await crema(replica, "promote", "--port", "0")).toContain("with 9 keys");
  await waitUntil(
    "the node is ready",
    10_000,
    () => replica.lines.filter((line) => line.includes("crema-node ready")).length === 2,
  );
  expect(await ask(replica, "INCR", "count")).toBe(61);
  await replica.kill();
  expect((await start(flags)).tail()).toContain("start without --replica-of");
  expect(await ask(await start({ port: "0", "data-dir": flags["data-dir"] }), "GET", "count")).toBe("61");
});
