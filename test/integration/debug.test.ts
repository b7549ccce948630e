/**
 * What `crema debug` collects from real nodes: enough to see what happened to requests, and nothing of what was in them.
 */
import { execFileSync } from "node:child_process";
import { readdirSync, readFileSync, statSync } from "node:fs";
import { join } from "node:path";
import { expect, onTestFinished, test } from "vitest";
import { RespClient } from "../support/resp-client.ts";
import { crema, testFolder } from "./durability/backup-process.ts";
import { TestCluster } from "./harness.ts";
import { waitUntil } from "./wait-until.ts";

/** Part of every key, value, name and password here. */
const MARK = "Qx7Private";

test("the archive tells of slow and failed requests, and has no key, value, name or password of a client", async () => {
  const cluster = new TestCluster();
  const flags = { "max-memory": "1mb", eviction: "none", "slow-request": "1ms", shards: "4" };
  const [node, dying] = await cluster.start(2, flags);
  if (node === undefined || dying === undefined) throw new Error("two nodes were started");

  const tooMuch = MARK.repeat(200_000);
  const redis = await RespClient.open(node.respPort);
  onTestFinished(() => redis.close());
  await redis.ask("CONFIG", "SET", "slowlog-log-slower-than", "0");
  for (const request of [
    ["AUTH", "default", `${MARK}-password`],
    ["CLIENT", "SETNAME", `${MARK}-client`],
    ["SET", `${MARK}-key`, `${MARK}-value`],
    ["GET", `${MARK}-key`],
    ["MSET", `${MARK}-1`, MARK, `${MARK}-2`, MARK],
    ["SCAN", "0", "MATCH", `${MARK}*`],
    ["INCR", `${MARK}-key`],
    ["SET", `${MARK}-key`, MARK, `${MARK}-option`],
    [`${MARK}-command`, MARK],
    ["SET", `${MARK}-large`, tooMuch],
  ])
    await redis.send(...request);

  const base = `http://${node.ready.http}`;
  const statuses = [];
  for (const [method, path, body] of [
    ["PUT", `/kv/${MARK}-key?ttlMs=60000`, MARK],
    ["GET", `/kv/${MARK}-key`],
    ["PUT", `/kv/${MARK}-large`, tooMuch],
    ["PUT", `/kv/${MARK}?ttlMs=${MARK}`, MARK],
    ["GET", `/kv/%zz${MARK}`],
    ["GET", `/${MARK}?${MARK}`],
    ["POST", "/admin/join", `{"seeds": ["${MARK}"`],
    ["DELETE", `/kv/${MARK}-key`],
  ] as const) {
    const headers = { "content-type": "application/json" };
    const response = await fetch(base + path, { method, headers, ...(body === undefined ? {} : { body }) });
    await response.arrayBuffer();
    statuses.push(response.status);
  }
  expect(statuses).toEqual([204, 200, 507, 400, 400, 404, 400, 204]);
  await dying.kill();

  const folder = await testFolder();
  const file = join(folder, "trouble.tgz");
  const { code, output, errors } = await crema(node, "debug", "--out", file);
  expect([code, errors]).toEqual([0, ""]);
  expect(output).toMatch(/^1 of 2 nodes responded: /);
  execFileSync("tar", ["-xzf", file, "-C", folder]);
  const files = readdirSync(join(folder, "trouble"), { recursive: true, encoding: "utf8" })
    .map((path) => join(folder, "trouble", path))
    .filter((path) => statSync(path).isFile());
  const texts = new Map(files.map((path) => [path, readFileSync(path, "utf8")]));
  const all = [...texts.values()].join("\n");
  expect(all).toMatch(/failed request: set from client \d+ at .* CREMA_CAPACITY/);
  expect(all).toMatch(/failed request: PUT \/kv\/\* with x-request-id .* CREMA_CAPACITY/);
  expect(all).toMatch(/slow request: /);
  expect(all).toMatch(/Z mset from 127\.0\.0\.1:\d+ took \d+ ms$/m);
  expect(all).toContain("cannot be reached (ECONNREFUSED)");
  expect([...texts].filter(([, text]) => text.toLowerCase().includes(MARK.toLowerCase()))).toEqual([]);
});

test("DEBUG SET-ACTIVE-EXPIRE through one node counts for the shards of all", async () => {
  const cluster = new TestCluster();
  const [node] = await cluster.start(3, { shards: "6" });
  await cluster.untilBalanced();
  const redis = await RespClient.open(node?.respPort ?? 0);
  onTestFinished(() => redis.close());
  const expired = async () =>
    Number(/expired_keys:(\d+)/.exec(String(await redis.ask("INFO", "stats")))?.[1]);

  await redis.ask("DEBUG", "SET-ACTIVE-EXPIRE", "0");
  for (let key = 0; key < 50; key++) await redis.ask("SET", `k${key}`, "v", "PX", "1");
  await redis.ask("DEBUG", "SLEEP", "0.5");
  expect(await expired()).toBe(0);

  await redis.ask("DEBUG", "SET-ACTIVE-EXPIRE", "1");
  await waitUntil("all have expired", 5_000, async () => (await expired()) === 50);
});
