/**
 * Every example runs as a user would run it, and prints what it promises.
 */
import { execFile } from "node:child_process";
import { existsSync, readdirSync } from "node:fs";
import { promisify } from "node:util";
import { describe, expect, it } from "vitest";

const EXAMPLES = new URL("../../examples", import.meta.url);

const PROMISED: Readonly<Record<string, readonly string[]>> = {
  embedded: [
    "local read: Alice",
    "linearizable read: Alice",
    "local read without waiting: Alice",
    "watched: put user:123 Alice",
    "put if absent, though present: null",
    "counted to: 5",
    "deleted: true then found: null",
  ],
  client: ["read by the client: Alice", "read by the node: Alice", "counted to: 5", "members: 1"],
  "key-value-store": [
    "read through another one: hello",
    "deleted: 204",
    "read again: 404",
    "requests of all: 5",
  ],
  "worker-pool": ["served: 400", "rendered: 100", "read by the main thread: <h1>/page/7</h1>"],
  orders: ["ann: 10100", "ben: 10000", "dead letters: 0"],
  partitions: [
    "one worker: a a a a a a a a",
    "three workers: a b c a b c a b",
    "after the first has left: b c b c b c b c",
  ],
  "three-nodes": ["members: 3", "found: 100", "entries: 100", "shards with a leader: 1"],
  "join-leave": [
    "alone: 1 member",
    "one cluster: true joins seen: 1",
    "together: 2 members",
    "either may be stopped now",
    "after the founder left: 50 of 50 keys",
  ],
};

describe("example", () => {
  it.each(Object.entries(PROMISED))("%s prints what it promises and ends", async (name, lines) => {
    const { stdout } = await run(["dist/examples/run.js", name]);
    expect(stdout.trimEnd().split("\n")).toEqual(lines);
  });

  it("names without a program list those there are", async () => {
    const failure: unknown = await run(["dist/examples/run.js", "nothing"]).catch((error: unknown) => error);
    expect(failure).toMatchObject({
      code: 2,
      stderr: expect.stringContaining("client | embedded | join-leave | key-value-store | orders"),
    });
  });

  it("exists for every program in the folder", () => {
    const files = readdirSync(EXAMPLES).filter((file) => file.endsWith(".ts"));
    const names = files.map((file) => file.replace(/\.ts$/, "")).filter((name) => name !== "run");
    expect(names.sort()).toEqual(Object.keys(PROMISED).sort());
  });

  it("that is no program has a test of its own", () => {
    const folders = readdirSync(EXAMPLES, { withFileTypes: true }).filter((entry) => entry.isDirectory());
    expect(folders.length).toBeGreaterThan(0);
    for (const { name } of folders) {
      expect(existsSync(new URL(`${name}.test.ts`, import.meta.url)), `examples/${name}`).toBe(true);
    }
  });
});

function run(argv: readonly string[]): Promise<{ stdout: string; stderr: string }> {
  return promisify(execFile)(process.execPath, argv);
}
