// @tier long
import { execFile } from "node:child_process";
import { expect, onTestFinished, test } from "vitest";
import { CremaNode } from "../../src/index.ts";
import { ROOT } from "../architecture/imports.ts";
import { TestCluster } from "./harness.ts";
import { WriteLoad } from "./load.ts";
import { packageProgram } from "./package-program.ts";
import { waitUntil } from "./wait-until.ts";

function crema(node, ...words) {
  const argv = [packageProgram(ROOT, "crema"), ...words, "--http", node.ready.http];
  return new Promise((resolve) => {
    const child = execFile(process.execPath, argv, (error, stdout, stderr) =>
      resolve({ code: error?.code ?? 0, stdout, stderr }),
    );
    onTestFinished(() => void child.kill());
  });
}

test("the factor goes from 3 to 5 to 3 under writes while a node is killed, and no acknowledged write is lost", async () => {
  const cluster = new TestCluster();
  const flags = { shards: "8", "dead-grace": "3s", "rebalance-moves": "1" };
  const [first, second, , , victim] = await cluster.start(5, flags);
  const reshard = (...words) => crema(first, "reshard", "--replication-factor", ...words);
  const voterCounts = async () => new Set((await first.status()).shards.map(({ voters }) => voters.length));
  const ports = [first.respPort, second.respPort];
  const load = new WriteLoad({ ports, workers: 2, depth: 8, resend: false, pauseMs: 50 }).start();
  onTestFinished(() => load.stop());

  expect(await reshard("8")).toMatchObject({
    code: 2,
    stderr: expect.stringContaining("not an integer 1 .. 7"),
  });
  expect(await reshard("7")).toMatchObject({ code: 1, stderr: expect.stringContaining("need 7 members") });
  expect(await reshard("5", "--dry-run")).toMatchObject({
    code: 0,
    stdout: expect.stringMatching(
      /^Replication factor 3 to 5: add 16 replicas \([\d.]+ [kM]B\), remove 0 replicas/,
    ),
  });
  expect((await first.status()).replicationFactor).toBe(3);

  expect(await reshard("5")).toMatchObject({ code: 0, stdout: "Every shard has 5 replicas.\n" });
  expect(await voterCounts()).toEqual(new Set([5]));

  const lowering = reshard("3");
  await waitUntil("the factor is lowered", 60_000, async () => {
    expect((await first.status()).replicationFactor).toBe(3);
    return true;
  });
  expect(await voterCounts()).toContain(5);
  await victim.kill();
  expect(await lowering).toMatchObject({ code: 0, stdout: "Every shard has 3 replicas.\n" });
  await cluster.untilSettled();
  await load.stop();
  expect(load.acknowledgedCount).toBeGreaterThan(100);
  expect(await load.verify(second.respPort)).toEqual([]);

  expect(await crema(first, "rebalance", "pause")).toMatchObject({ code: 0 });
  expect(await reshard("4", "--no-wait")).toMatchObject({
    code: 0,
    stdout: expect.stringContaining("is paused"),
  });
  expect(JSON.parse(await first.httpText("/admin/reshard"))).toMatchObject({
    replicationFactor: 4,
    shardsDone: 0,
  });
});

test("closing a node ends its wait for a change", async () => {
  const options = { port: 0, respPort: 0, httpPort: 0, shards: 2, replicationFactor: 1 };
  const node = await CremaNode.open(options);
  onTestFinished(() => node.terminate());
  const other = await CremaNode.open({ ...options, seeds: [node.clusterAddress] });
  onTestFinished(() => other.terminate());
  await node.pauseRebalancing();
  await expect.poll(async () => (await node.reshardPlan({ replicationFactor: 2 })).obstacles).toEqual([]);
  const waiting = node.reshard({ replicationFactor: 2 }).catch((error) => error.code);
  await expect.poll(() => node.reshardStatus()).toMatchObject({ replicationFactor: 2, shardsDone: 0 });
  await node.terminate();
  expect(await waiting).toBe("CREMA_CLOSED");
});

test.each(["close", "terminate"])("%s() right after reshard() rejects it with CREMA_CLOSED", async (end) => {
  const node = await CremaNode.open({ port: 0, respPort: 0, httpPort: 0, shards: 2 });
  onTestFinished(() => node.terminate());
  await node.waitUntilReady();
  const splitting = node.reshard({ shards: 64 }).catch((error) => error.code);
  await node[end]();
  expect(await splitting).toBe("CREMA_CLOSED");
});

test("a split is previewed, paused, cancelled and resumed, and the command outlasts a restart of its node", async () => {
  const cluster = new TestCluster();
  const [first, second] = await cluster.start(3, { shards: "2" });
  const reshard = (...words) => crema(first, "reshard", ...words);
  const load = new WriteLoad({
    ports: [second.respPort],
    workers: 2,
    depth: 8,
    resend: false,
    pauseMs: 50,
  }).start();
  onTestFinished(() => load.stop());

  expect(await reshard()).toMatchObject({ code: 0, stdout: "2 shards, replication factor 3.\n" });
  for (const [code, text, ...words] of [
    [2, "not an integer 1 .. 4096", "--shards", "many"],
    [2, "cannot be combined with --shards", "--pause", "--shards", "4"],
    [2, "--dry-run needs --shards", "--dry-run"],
    [1, "can only be doubled", "--shards", "6"],
    [1, "no split or merge is in progress", "--pause"],
  ])
    expect(await reshard(...words)).toMatchObject({ code, stderr: expect.stringContaining(text) });
  const automatic = expect.stringContaining("Shards split and merge automatically");
  expect(await reshard("--shards", "auto")).toMatchObject({ code: 0, stdout: automatic });
  expect(await reshard()).toMatchObject({ code: 0, stdout: automatic });
  expect(await reshard("--shards", "2")).toMatchObject({ code: 0 });
  expect(await reshard()).toMatchObject({ code: 0, stdout: "2 shards, replication factor 3.\n" });
  expect(await reshard("--shards", "4", "--dry-run")).toMatchObject({
    code: 0,
    stdout: expect.stringMatching(/^Shards 2 to 4: add 0 replicas/),
  });
  expect(await reshard("--shards", "1", "--dry-run")).toMatchObject({
    code: 0,
    stdout: expect.stringMatching(/^Shards 2 to 1: .*\nEach halving copies/),
  });
  expect((await first.status()).shardCount).toBe(2);
  expect(await reshard("--shards", "4")).toMatchObject({ code: 0, stdout: "The cluster has 4 shards.\n" });

  const order = async (path, body) => {
    const init = {
      method: "POST",
      headers: { "content-type": "application/json" },
      body: JSON.stringify(body),
    };
    expect((await fetch(`http://${second.ready.http}${path}`, init)).status).toBe(200);
  };
  const startPaused = async (shards) => {
    await order("/admin/reshard", { shards, wait: false });
    await order("/admin/reshard/pause", {});
    await expect
      .poll(async () => (await reshard()).stdout)
      .toContain(`of ${shards} shards; the split is paused`);
  };
  await startPaused(128);
  const { shardCount } = await first.status();
  expect(await reshard("--shards", String(shardCount))).toMatchObject({ code: 0 });
  expect(JSON.parse((await reshard("--json")).stdout)).toMatchObject({ shardCount, split: null });

  await startPaused(64);
  const resumed = reshard("--resume");
  await expect.poll(async () => (await second.status()).shardCount).toBeGreaterThan(2 * shardCount);
  await first.kill();
  const port = (address) => address.split(":").at(-1);
  await cluster.add({ shards: "2", "http-port": port(first.ready.http) });
  expect(await resumed).toMatchObject({ code: 0, stdout: "The cluster has 64 shards.\n" });
  await load.stop();
  expect(await load.verify(second.respPort)).toEqual([]);
});

test("a program pauses a split between two doublings, and resumes it", async () => {
  await using node = await CremaNode.open({ port: 0, shards: 1 });
  await node.put("key", "value");
  await expect(node.pauseSplit()).rejects.toMatchObject({ code: "CREMA_RESHARD_REFUSED" });
  await node.reshard({ shards: 8 }, { wait: false });
  await node.pauseSplit();
  const paused = await node.status();
  expect(paused.split).toEqual({ target: 8, paused: true });
  expect(paused.shardCount).toBeLessThan(8);
  await node.resumeSplit();
  await waitUntil("the split has ended", 60_000, async () => (await node.status()).split === undefined);
  expect([(await node.status()).shardCount, await node.consistentGet("key")]).toEqual([8, "value"]);
});
