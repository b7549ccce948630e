/**
 * Real processes with a fault that is planted from outside: a write throws, exhausts the heap, or never returns.
 */
// @tier long
import { join } from "node:path";
import { expect, it } from "vitest";
import { amount } from "../../support/amount.ts";
import { RespClient } from "../../support/resp-client.ts";
import { freePorts, TestCluster } from "../harness.ts";
import { waitUntil } from "../wait-until.ts";
import { crema, testFolder } from "./backup-process.ts";

const PRELOAD = new URL("../failing-preload.mjs", import.meta.url).href;
const VIA = ["env", `NODE_OPTIONS=--import=${PRELOAD} --max-old-space-size=96`];
const FLAGS = { shards: "4", "log-level": "info" };
const DISK = { "checkpoint-log-bytes": "64kb" };
const KEYS = Array.from({ length: 40 }, (_, at) => `key:${at}`);

async function fill(node) {
  const client = await RespClient.open(node.respPort);
  // Large enough for checkpoints, and for the log in memory to be cut.
  for (let round = 0; round < amount(10, 40); round++)
    await Promise.all(KEYS.map((key) => client.ask("SET", key, "v".repeat(4_000))));
  return client;
}

const quarantined = async (node) =>
  (await node.status()).shards.find((shard) => shard.quarantined !== undefined);

/** Checks what an operator and a client see of the quarantine, skips the write, and checks that nothing else is lost. */
async function recover(node, key, replicas) {
  await expect.poll(async () => (await quarantined(node))?.quarantined.length).toBe(replicas);
  const {
    shard,
    quarantined: [{ index }],
  } = await quarantined(node);
  const client = await RespClient.open(node.respPort);
  await expect
    .poll(async () => (await client.send("GET", key))?.message)
    .toContain(`CLUSTERDOWN shard ${shard} is quarantined`);
  const served = (await Promise.all(KEYS.map((each) => client.send("STRLEN", each)))).filter(
    (reply) => reply === 4_000,
  );
  expect(served.length).toBeGreaterThan(KEYS.length / 2);
  expect(await node.httpText("/metrics")).toMatch(/^crema_shards_quarantined 1$/m);
  const check = await crema(node, "status", "--check");
  expect(check.code).toBe(1);
  expect(check.output + check.errors).toContain(`shard ${shard} is quarantined at log entry ${index}`);

  await expect.poll(async () => (await crema(node, "recover")).output).toContain("crema recover --force");
  expect(await quarantined(node)).toBeDefined();
  const forced = await crema(node, "recover", "--force");
  expect(forced).toMatchObject({ code: 0, errors: "" });
  expect(forced.output).toContain(`(set "${key}") in log entry ${index} of shard ${shard}.`);
  await expect.poll(() => client.send("GET", key)).toBeNull();
  expect(await Promise.all(KEYS.map((each) => client.ask("STRLEN", each)))).toEqual(KEYS.map(() => 4_000));
  await expect.poll(() => quarantined(node)).toBeUndefined();
}

it.for(["disk", "memory"])(
  "a write that throws on three nodes (%s) quarantines its shard until it is skipped",
  async (storage) => {
    const root = await testFolder();
    const cluster = new TestCluster();
    const ports = await freePorts(3);
    const seed = ports.map((port) => `127.0.0.1:${port}`).join(",");
    const nodes = ports.map((port) => {
      const disk = storage === "disk" ? { ...DISK, "data-dir": join(root, String(port)) } : {};
      return cluster.launch({ ...FLAGS, seed, port: String(port), ...disk }, [], VIA);
    });
    await Promise.all(nodes.map((node) => node.untilReady()));
    await cluster.untilSettled();
    const client = await fill(nodes[0]);
    expect((await client.send("SET", "poison:throw", "1")).message).toContain("ambiguous");
    await recover(nodes[1], "poison:throw", 3);
  },
);

it.for(["heap", "hang"])(
  "a write that ends the process (%s) does so three times, and can then be skipped",
  async (how) => {
    const flags = { ...FLAGS, ...DISK, "data-dir": await testFolder() };
    const cluster = new TestCluster();
    const key = `poison:${how}`;
    let node = cluster.launch(flags, [], VIA);
    await node.untilReady();
    const client = await fill(node);
    client.send("SET", key, "1").catch(() => "the connection ends with the process");
    for (let deaths = 0; deaths < 3; deaths++) {
      if (how === "hang") {
        await waitUntil(
          "the apply hangs",
          60_000,
          () => node.lines.some((line) => line.includes("hanging")) || null,
        );
        await node.kill();
      }
      expect((await node.exited).code).not.toBe(0);
      node = cluster.launch(flags, [], VIA);
    }
    await node.untilReady();
    await recover(node, key, 1);
    await node.kill();
    node = cluster.launch(flags, [], VIA);
    await node.untilReady();
    expect(await (await RespClient.open(node.respPort)).ask("DBSIZE")).toBe(KEYS.length);
  },
);
