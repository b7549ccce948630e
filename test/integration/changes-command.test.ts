/** `crema changes` against real nodes. */
// @tier main-timing
import { spawn } from "node:child_process";
import { once } from "node:events";
import { readFile, writeFile } from "node:fs/promises";
import { join } from "node:path";
import { expect, it, onTestFinished } from "vitest";
import { crema, redisAt, testFolder } from "./durability/backup-process.ts";
import { TestCluster } from "./harness.ts";
import { packageProgram } from "./package-program.ts";
import { waitUntil } from "./wait-until.ts";

const keysIn = (output: string): string[] => [...output.matchAll(/"key":"(\w+)"/g)].map(([, key]) => key);

it("each run prints what has changed since the position in its file, and refuses a damaged one", async () => {
  const [node] = await new TestCluster().start(1, { shards: "2" });
  const file = join(await testFolder(), "position");
  await redisAt(node).set("first", "1");
  const first = await crema(node, "changes", "--position-file", file);
  await redisAt(node).set("second", "1");
  const second = await crema(node, "changes", "--position-file", file);
  expect([first.code, keysIn(first.output), second.code, keysIn(second.output)]).toEqual([
    0,
    ["first"],
    0,
    ["second"],
  ]);
  expect(first.output.endsWith('{"op":"consistent"}\n')).toBe(true);

  await writeFile(file, (await readFile(file, "utf8")).slice(2));
  expect(await crema(node, "changes", "--position-file", file)).toMatchObject({
    code: 2,
    errors: expect.stringContaining("invalid position"),
  });
});

it("with --follow it continues through another node when its own is killed", async () => {
  const cluster = new TestCluster();
  const nodes = await cluster.start(3, { shards: "2" });
  await cluster.untilSettled();
  const argv = ["changes", "--follow", "--http", nodes.map(({ ready }) => ready.http).join(",")];
  const child = spawn(process.execPath, [packageProgram(process.cwd(), "crema"), ...argv]);
  onTestFinished(() => void child.kill("SIGKILL"));
  let output = "";
  child.stdout.on("data", (text) => (output += text));
  const redis = redisAt(nodes[2]);
  await waitUntil("it has started", 20_000, () => output.includes('"consistent"'));
  await redis.set("before", "1");
  await nodes[0].kill();
  await waitUntil("a write succeeds", 20_000, () => redis.set("after", "1", "NX").then(() => true));
  await waitUntil("it is printed", 20_000, () => output.includes('"after"'));
  child.kill("SIGINT");
  expect([await once(child, "exit"), keysIn(output)]).toEqual([
    [0, null],
    ["before", "after"],
  ]);
});
