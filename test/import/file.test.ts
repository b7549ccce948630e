/** `crema import` of a file into a real node. */
import { readFileSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { fileURLToPath } from "node:url";
import { expect, it } from "vitest";
import { lengthText, stringText } from "../../src/shard/rdb/rdb-encoding.ts";
import { testFolder } from "../integration/durability/backup-process.ts";
import { TestCluster } from "../integration/harness.ts";
import type { NodeProcess } from "../integration/node-process.ts";
import { Importer, runImport } from "./importer.ts";
import { clientAt } from "./redis-process.ts";

const FILE = fileURLToPath(new URL("../shard/rdb/files/redis-8.8.rdb", import.meta.url));
const failure = (text: string) => ({ code: 1, output: expect.stringContaining(text) });

async function startNode(flags: Record<string, string> = {}): Promise<NodeProcess> {
  return (await new TestCluster().start(1, { shards: "4", ...flags }))[0] as NodeProcess;
}

async function fileWith(content: string): Promise<string> {
  const path = join(await testFolder(), "dump.rdb");
  writeFileSync(path, content, "latin1");
  return path;
}

/** A file without a checksum that holds one list, of elements with 1,000 bytes. */
function listFile(count: number): string {
  const elements = Array.from({ length: count }, (_, at) => stringText(`${at}`.padEnd(1_000)));
  return `REDIS0009\x01${stringText("list")}${lengthText(count)}${elements.join("")}\xff${"\0".repeat(8)}`;
}

it("checks a file before it writes, and keeps existing keys unless told otherwise", async () => {
  const node = await startNode();
  const crema = clientAt(node.respPort);
  const [dryRun, unsupported, truncated] = await Promise.all([
    runImport(null, FILE, "--dry-run"),
    runImport(node, FILE),
    runImport(node, await fileWith(readFileSync(FILE, "latin1").slice(0, -20)), "--skip-unsupported"),
  ]);
  expect(dryRun).toEqual(failure("18 keys in 1.3 kB, written by Redis 8.8.0"));
  expect(unsupported).toEqual(failure('the array type of Redis 8.8 (1 key, such as key "array")'));
  expect(truncated).toEqual(failure("it is truncated"));
  expect(await crema.dbsize()).toBe(0);

  await crema.multi().set("text", "newer").rpush("list", "newer").exec();
  expect(await runImport(node, FILE, "--skip-unsupported")).toEqual(failure("already holds keys"));
  expect((await runImport(node, FILE, "--skip-unsupported", "--merge")).output).toContain(
    "imported 16 keys (2 already existed)",
  );
  expect([await crema.get("text"), await crema.llen("list"), await crema.dbsize()]).toEqual(["newer", 1, 17]);
  expect(await crema.pexpiretime("expires")).toBe(4_102_444_800_000);
  expect(await crema.call("HPEXPIRETIME", "fields", "FIELDS", 2, "a", "b")).toEqual([4_102_444_800_000, -1]);
  expect(await crema.xpending("stream", "g")).toEqual([2, "1-1", "2-1", [["c", "2"]]]);
  expect(await crema.fcall("one", 0)).toBe(1);
  expect(await clientAt(node.respPort, { db: 3 }).get("other")).toBe("1");

  expect((await runImport(node, FILE, "--skip-unsupported", "--merge", "--existing", "overwrite")).code).toBe(
    0,
  );
  expect([await crema.get("text"), await crema.llen("list")]).toEqual(["hello", 3]);
});

it("stops at the memory limit, and a second run replaces the half-written collection", async () => {
  const node = await startNode({ "max-memory": "8mb", eviction: "none" });
  const crema = clientAt(node.respPort);
  const path = await fileWith(listFile(20_000));
  expect(await runImport(node, path)).toEqual(failure("OOM"));
  expect(await crema.llen("list")).toBeGreaterThan(0);
  await crema.config("SET", "maxmemory", "0");
  expect((await runImport(node, path, "--merge")).output).toContain("imported 1 key ");
  expect([await crema.llen("list"), await crema.dbsize()]).toEqual([20_000, 1]);
  await crema.ltrim("list", 0, 0);
  expect((await runImport(node, path, "--merge")).output).toContain("1 already existed");
  expect(await crema.llen("list")).toBe(1);
});

it("reads standard input with a heap far smaller than the file", async () => {
  const node = await startNode();
  const importer = new Importer(node, ["-"], { NODE_OPTIONS: "--max-old-space-size=48" });
  importer.child.stdin?.end(listFile(150_000), "latin1");
  expect(await importer.ended).toEqual({ code: 0, output: expect.stringContaining("imported 1 key") });
  expect(await clientAt(node.respPort).llen("list")).toBe(150_000);
});

it("names the right that its user lacks", async () => {
  const acl = await fileWith("user default on nopass ~* +@all\nuser reader on >secret ~* +@all -rpush\n");
  const node = await startNode({ "acl-file": acl });
  const argv = [
    await fileWith(listFile(1)),
    "--user",
    "reader",
    "--to",
    `redis://127.0.0.1:${node.respPort}`,
  ];
  expect(await new Importer(null, argv, { CREMA_PASSWORD: "wrong" }).ended).toEqual(failure("WRONGPASS"));
  expect(await new Importer(null, argv, { CREMA_PASSWORD: "secret" }).ended).toEqual(
    failure('refused RPUSH "list": NOPERM'),
  );
});
