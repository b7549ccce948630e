/** Restores into single nodes that are too small, in this process. */
// @tier main-timing
import { join } from "node:path";
import { expect, it, onTestFinished } from "vitest";
import { CremaNode } from "../../../src/index.ts";
import { crema, testFolder } from "../../integration/durability/backup-process.ts";
import { waitUntil } from "../../integration/wait-until.ts";
import { freePorts } from "../../support/free-ports.ts";

const KEYS = Array.from({ length: 200 }, (_, at) => `user:${at}:name`);

async function start(options) {
  const [httpPort] = await freePorts(1);
  const lines: string[] = [];
  const stop = new AbortController();
  const opened = CremaNode.open(
    { port: 0, httpPort, shards: 2, ...options },
    { signal: stop.signal, onLog: (_level, message) => void lines.push(message) },
  );
  onTestFinished(async () => {
    stop.abort();
    await (await opened).close();
  });
  const http = `127.0.0.1:${httpPort}`;
  return {
    opened,
    get: async (path) => (await fetch(`http://${http}${path}`)).text(),
    run: (...argv) => crema({ ready: { http } }, ...argv),
    logged: (pattern) => waitUntil(`${pattern}`, 10_000, () => pattern.exec(lines.join("\n"))),
  };
}

it("a backup that does not fit is restored only with consent, and the loss is reported", async () => {
  const [folder, file] = [await testFolder(), join(await testFolder(), "backup.crema")];
  const source = await start({ backupTo: folder });
  const node = await source.opened;
  expect(await source.run("placement", "add", "user:*:")).toMatchObject({ code: 0 });
  await Promise.all(KEYS.map((key) => node.put(key, "value")));
  await source.run("backup", "--out", file);
  await node.close();

  const small = { restoreFrom: folder, maxEntries: 100, evictionPolicy: "lru" };
  const timed = await start({ ...small, restorePartialAfterMs: 1_000, evictionPolicy: "none" });
  const waiting = await start(small);
  await waitUntil("readiness names the shortage", 10_000, async () =>
    /lacks capacity for 100 of the 200 keys/.exec(await waiting.get("/readyz")),
  );
  expect(await waiting.run("restore", "--partial")).toMatchObject({ code: 0 });
  for (const { opened, logged } of [timed, waiting]) {
    const restored = await opened;
    const kept = (await Promise.all(KEYS.map((key) => restored.get(key)))).filter(Boolean).length;
    expect(kept).toBeGreaterThan(90);
    await logged(new RegExp(`: ${kept} keys, but ${200 - kept} of 200 keys did not fit`));
  }

  const serving = await start({ maxEntries: 100, evictionPolicy: "lru" });
  await serving.opened;
  expect(await serving.run("restore", file)).toMatchObject({
    code: 1,
    errors: expect.stringContaining("the restore is incomplete"),
  });
  expect(await serving.get("/placement")).toContain("user:*:");
  expect(await serving.run("restore", file, "--merge", "--partial")).toMatchObject({
    code: 0,
    output: expect.stringContaining("the restore is partial"),
  });
}, 60_000);

it("with automatic shards, a backup that fits no machine is restored whole on six", async () => {
  const folder = await testFolder();
  const source = await (await start({ backupTo: folder })).opened;
  await Promise.all(KEYS.map((key) => source.put(key, "value")));
  await source.close();

  const [port] = await freePorts(1);
  const options = { restoreFrom: folder, maxEntries: 150, shards: "auto", gossip: "local" };
  const founder = await start({ ...options, port });
  await founder.logged(/lacks capacity for 50 of the 200 keys/);
  for (let count = 1; count < 6; count++) await start({ ...options, seeds: [`127.0.0.1:${port}`] });
  const restored = await founder.opened;
  expect(await Promise.all(KEYS.map((key) => restored.consistentGet(key)))).toEqual(KEYS.map(() => "value"));
  expect((await restored.reshardStatus()).shardCount).toBeGreaterThan(1);
}, 60_000);
