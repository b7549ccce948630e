/** `crema import` of a file into a real node. */
import { readFileSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { fileURLToPath } from "node:url";
import { gzipSync } from "node:zlib";
import { expect, it } from "vitest";
import { requestText } from "../../../src/execution/resp/request-text.ts";
import { lengthText, stringText } from "../../../src/storage/rdb/rdb-encoding.ts";
import { testFolder } from "../../integration/durability/backup-process.ts";
import { failure, Importer, runImport, success } from "./importer.ts";
import { clientAt } from "./redis-process.ts";
import { sharedNode, startNode } from "./target-node.ts";

const FILE = fileURLToPath(new URL("../../storage/rdb/files/redis-8.8.rdb", import.meta.url));
const node = sharedNode();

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
  const crema = clientAt(node.respPort);
  await crema.config("SET", "maxmemory", "8mb");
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

it("reads compressed standard input with a heap far smaller than the file", async () => {
  const importer = new Importer(node, ["-"], { NODE_OPTIONS: "--max-old-space-size=48" });
  importer.child.stdin?.end(gzipSync(Buffer.from(listFile(150_000), "latin1"), { level: 1 }));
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

const logOf = (...lines: string[]): string => lines.map((line) => requestText(line.split(" "))).join("");

it("fails if the cluster evicts imported keys, and can start over", async () => {
  const crema = clientAt(node.respPort);
  await crema.config("SET", "max-entries", "100", "maxmemory-policy", "allkeys-lru");
  const keys = Array.from({ length: 200 }, (_, at) => `\x00${stringText(`k${at}`)}${stringText("v")}`);
  const path = await fileWith(`REDIS0004${keys.join("")}\xff`);
  expect(await runImport(node, path)).toEqual(failure("incomplete: the cluster has evicted keys"));
  expect(await runImport(node, path, "--resync", "--partial")).toEqual(success("the import is partial"));
  expect(await runImport(node, path, "--resync")).toEqual(failure("already holds keys"));
});

it("holds expiry while it replays an append-only file, and takes a truncated one only with --partial", async () => {
  const crema = clientAt(node.respPort);
  const log = logOf("SET kept 1 PXAT 5", "INCR kept", "PERSIST kept", "SET gone 1 PXAT 5", "INCR gone");
  const path = await fileWith(`${listFile(1)}#TS:1\r\n${log}${logOf("MULTI", "INCR kept")}`);
  expect(await runImport(node, path)).toEqual(failure("it is truncated"));
  expect(await crema.dbsize()).toBe(0);
  expect(await runImport(node, path, "--partial")).toEqual(success("imported 2 keys"));
  expect(await crema.mget("kept", "gone")).toEqual(["2", null]);
  expect(await runImport(node, path, "--partial", "--merge")).toEqual(failure("needs an empty cluster"));
});

it("runs only data commands of an append-only file, and a failed one does not block the next import", async () => {
  expect(await runImport(null, await fileWith(logOf("CONFIG SET maxclients 1")), "--dry-run")).toEqual(
    failure('such as CONFIG "SET"'),
  );
  const path = await fileWith(logOf("SET a 1", "LPUSH a 1", "COPY a b", "SET c 1"));
  expect(await runImport(node, path)).toEqual(failure("WRONGTYPE"));
  expect(await runImport(node, "--finish")).toEqual(failure("the copy is incomplete"));
  expect(await runImport(node, path, "--resync", "--skip-unsupported")).toEqual(success("WRONGTYPE"));
  expect(await clientAt(node.respPort).keys("*")).toEqual(["c"]);
});

it("estimates the memory of a key as a cluster accounts it", async () => {
  const path = await fileWith(`REDIS0009\0${stringText("key")}${stringText("value")}\xff${"\0".repeat(8)}`);
  expect(await runImport(null, path, "--dry-run")).toEqual(success("about 64 B for each replica"));
});

it("leaves out a library that Crema cannot load only when told to", async () => {
  const path = await fileWith(listFile(1).replace("REDIS0009", `$&\xf5${stringText("#!js name=lib\n")}`));
  expect(await runImport(node, path)).toEqual(failure('the library "#!js name=lib" cannot be imported'));
  expect(await runImport(node, path, "--skip-unsupported")).toEqual(success("imported 1 key"));
});
