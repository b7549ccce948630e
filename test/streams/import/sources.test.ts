/** Imports from real servers without replication: by SCAN, and from their append-only files. */

import { copyFileSync, rmSync } from "node:fs";
import { join } from "node:path";
import { describe, expect, test } from "vitest";
import { sourceEndpoint } from "../../../cli/import/endpoints.ts";
import { Census } from "../../../src/streams/import/census.ts";
import { scanRecords } from "../../../src/streams/import/input/scan.ts";
import { ALL_KEYS, Selection } from "../../../src/streams/import/selection.ts";
import { amount } from "../../support/amount.ts";
import { lacksPrograms } from "../../support/requirements.ts";
import { contents } from "./contents.ts";
import { CuttingRelay } from "./cutting-relay.ts";
import { failure, runImport, success, VERIFIED } from "./importer.ts";
import { writeAtRandom } from "./random-writes.ts";
import { addImportUser, clientAt, SERVERS, startRedis } from "./redis-process.ts";
import { sharedNode } from "./target-node.ts";

const node = sharedNode();
const DATABASES = [0, 1, 2];

async function fill(port: number, seed: number): Promise<void> {
  for (let part = 0; part < amount(6, 60); part++)
    await writeAtRandom(port, 100 * seed + part, 25, [`a${part}`, `b${part}`, `c${part}`]);
  // A server refuses the commands that it does not have.
  await clientAt(port)
    .pipeline()
    .hset("fields", seed, 1)
    .call("HEXPIRE", "fields", 1_000, "FIELDS", 1, seed)
    .xgroup("CREATE", `empty${seed}`, "g", "$", "MKSTREAM")
    .xadd("stream", "*", "f", "v")
    .xgroup("CREATE", "stream", `g${seed}`, 0)
    .xreadgroup("GROUP", `g${seed}`, "c", "STREAMS", "stream", ">")
    .set(`expires${seed}`, 1, "EX", 1_000)
    .function("LOAD", `#!lua name=lib${seed}\nredis.register_function('f${seed}', function() return 1 end)`)
    .exec();
}

describe.each(SERVERS)("%s", (program) => {
  const it = test.skipIf(lacksPrograms(program));

  it("is copied by SCAN if it denies PSYNC and INFO, after --follow has failed", async () => {
    const source = await startRedis(program);
    await fill(source.port, 1);
    const url = await addImportUser(source, "-@dangerous");
    expect(await runImport(node, url, "--follow")).toEqual(failure("--follow needs PSYNC"));
    expect(await runImport(node, url)).toEqual(success("is not a snapshot"));
    expect(await runImport(node, url, "--verify")).toEqual(VERIFIED);
    expect(await contents(node.respPort, DATABASES)).toEqual(await contents(source.port, DATABASES));
  });

  it.each(["yes", "no"])(
    "is imported from its append-only files, with aof-use-rdb-preamble %s",
    async (preamble) => {
      const source = await startRedis(program, {
        appendonly: "yes",
        appendfsync: "no",
        "aof-use-rdb-preamble": preamble,
      });
      const redis = clientAt(source.port);
      await fill(source.port, 1);
      await redis.bgrewriteaof();
      await expect.poll(() => redis.info("persistence")).toContain("aof_rewrite_in_progress:0");
      await fill(source.port, 2);
      const path = join(source.folder, program.endsWith("6") ? "appendonly.aof" : "appendonlydir");
      expect(await runImport(node, path)).toEqual(success("imported"));
      expect(await runImport(node, source.url, "--verify")).toEqual(VERIFIED);
      expect(await contents(node.respPort, DATABASES)).toEqual(await contents(source.port, DATABASES));
    },
  );
});

describe.skipIf(lacksPrograms("redis-server"))("Redis", () => {
  test("a part of an append-only directory stands for all of it, and is refused without the rest", async () => {
    const source = await startRedis("redis-server", { appendonly: "yes", appendfilename: "a b" });
    await clientAt(source.port).set("order", "paid");
    const base = join(source.folder, "appendonlydir", "a b.1.base.rdb");
    expect(await runImport(node, base)).toEqual(success("imported 1 key"));
    const copy = join(source.folder, "copy.rdb");
    copyFileSync(base, copy);
    expect(await runImport(null, copy, "--dry-run")).toEqual(failure("one part of an append-only directory"));
    rmSync(base.replace("base.rdb", "incr.aof"));
    expect(await runImport(null, base, "--dry-run")).toEqual(failure("incr.aof: ENOENT"));
  });

  test.each([[[]], [["--scan"]]])("--db and --prefix select the keys, with the flags %j", async (flags) => {
    const source = await startRedis("redis-server");
    for (const db of DATABASES)
      await clientAt(source.port, { db }).mset("é*1", 1, "éa1", 1, "crema:import:0", 1);
    const argv = [source.url, "--db", "2,0", "--prefix", "é*"];
    expect(await runImport(node, ...argv, ...flags)).toEqual(success("imported 2 keys"));
    expect(Object.keys(await contents(node.respPort, DATABASES))).toEqual(["0 é*1", "2 é*1"]);
    expect(await runImport(node, ...argv, "--verify")).toEqual(VERIFIED);
  });

  test("a scan continues after a broken connection, but not on another server", async () => {
    const [source, other] = await Promise.all([startRedis("redis-server"), startRedis("redis-server")]);
    await clientAt(source.port).mset(Array.from({ length: 200 }, (_, at) => `${at}`));
    const relay = await CuttingRelay.open(source.port);
    const session = { signal: new AbortController().signal, notify: () => undefined };
    const options = { selection: new Selection(ALL_KEYS, true), skipsUnsupported: false };
    let keys = 0;
    const scan = async (): Promise<void> => {
      for await (const _ of scanRecords(sourceEndpoint(relay.url, {}, {}), session, new Census(0), options)) {
        if (++keys === 20) relay.serverPort = other.port;
        if (keys === 1 || keys === 20) relay.cut();
      }
    };
    await expect(scan()).rejects.toThrow("may have restarted or failed over");
    expect(keys).toBeGreaterThanOrEqual(20);
  });
});
