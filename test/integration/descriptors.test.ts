/**
 * Nodes that may open few files: clients leave some for the store, and a shortage that others cause passes.
 */
import { once } from "node:events";
import { connect } from "node:net";
import { join } from "node:path";
import { expect, it } from "vitest";
import { redisAt, testFolder } from "./durability/backup-process.ts";
import { TestCluster } from "./harness.ts";
import type { NodeProcess } from "./node-process.ts";
import { waitUntil } from "./wait-until.ts";

const FILES = 256;
/** More than a log of the store holds, so that it has to begin a new one. */
const VALUES = 300;
const VALUE_BYTES = 100_000;

/** Opens files until there is no descriptor left, and says so; at the next signal closes them again. */
const TAKER = `
  import { closeSync, openSync } from "node:fs";
  const taken = [];
  process.on("SIGUSR2", () => {
    if (taken.length > 0) for (const file of taken.splice(0)) closeSync(file);
    else try { for (;;) taken.push(openSync("/dev/null")); } catch (error) { console.log("taken: " + error.code); }
  });`;

async function started(via: readonly string[] = []): Promise<NodeProcess> {
  const limited = ["bash", "-c", `ulimit -n ${FILES}; exec "$@"`, "bash", ...via];
  const cluster = new TestCluster();
  const node = cluster.launch({ "data-dir": join(await testFolder(), "data") }, [], limited);
  await node.untilReady();
  return node;
}

it("clients that take every connection leave the store its files", async () => {
  const node = await started();
  expect(node.lines.join("\n")).toContain(
    `the open file limit is ${FILES}, so this node accepts 120 Redis clients`,
  );
  const writer = redisAt(node);
  await writer.set("first", "1");
  const idle = Array.from({ length: 300 }, () => connect(node.respPort, "127.0.0.1").on("error", () => {}));
  await Promise.all(idle.map((socket) => once(socket, "connect")));
  for (let at = 0; at < VALUES; at++) await writer.set(`key:${at}`, Buffer.alloc(VALUE_BYTES));
  expect(await writer.dbsize()).toBe(VALUES + 1);
  expect(await writer.config("SET", "maxclients", "200").catch(String)).toContain("try with 120");
  for (const socket of idle) socket.destroy();
  expect(node.exit).toBe(null);
});

it("a store that finds no descriptor goes on when there are some again", async () => {
  const source = `data:text/javascript,${encodeURIComponent(TAKER)}`;
  const node = await started(["env", `NODE_OPTIONS=--import=${source}`]);
  const writer = redisAt(node);
  await writer.set("first", "1");
  process.kill(node.pid, "SIGUSR2");
  await waitUntil("nothing is left", 10_000, () => node.lines.some((line) => line.includes("taken: EMFILE")));
  const write = async (key: string): Promise<unknown> => {
    const value = Buffer.alloc(VALUE_BYTES);
    return await writer.set(key, value).catch(String);
  };
  const answers = await Promise.all(Array.from({ length: VALUES }, (_, at) => write(`key:${at}`)));
  expect(answers.filter((answer) => answer !== "OK").length).toBeGreaterThan(0);
  process.kill(node.pid, "SIGUSR2");
  await waitUntil("it takes writes again", 30_000, async () => (await write("last")) === "OK");
  for (const [at, answer] of answers.entries())
    if (answer === "OK") expect(await writer.strlen(`key:${at}`)).toBe(VALUE_BYTES);
  expect(node.exit).toBe(null);
  expect(node.lines.join("\n")).not.toContain("log store failed");
});
