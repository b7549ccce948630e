/** A fleet of real processes dies during bank transfers, and a new one restores itself. */
// @tier long
import { randomBytes } from "node:crypto";
import { writeFile } from "node:fs/promises";
import { join } from "node:path";
import { expect, it } from "vitest";
import { openLocation } from "../../../src/streams/buckets/open-location.ts";
import { lacksPrograms } from "../../support/requirements.ts";
import { TestCluster } from "../harness.ts";
import { waitUntil } from "../wait-until.ts";
import { crema, redisAt, testFolder } from "./backup-process.ts";
import { startS3 } from "./s3-server.ts";

const ACCOUNTS = Array.from({ length: 50 }, (_, at) => `account:${at}`);

it.for(["a directory", "S3"])(
  "new machines restore an exact total from %s after the writer of the backup and then all others were killed",
  { timeout: 300_000 },
  async (store, { skip }) => {
    const isS3 = store === "S3";
    if (isS3 && lacksPrograms("weed")) skip();
    const keyFile = join(await testFolder(), "backup.key");
    await writeFile(keyFile, randomBytes(32).toString("base64"), { mode: 0o600 });
    const endpoint = isS3 ? await startS3() : "";
    const location = isS3 ? "s3://backups/bank" : await testFolder();
    const objects = openLocation(location, endpoint, []);
    const created = await Promise.all([0, 1, 2].map((at) => objects.create("probe/once", Buffer.of(at))));
    objects.close();
    expect(created.filter(Boolean)).toHaveLength(1);
    const flags = {
      "backup-to": location,
      "restore-from": location,
      "backup-endpoint": endpoint,
      "backup-key-file": keyFile,
    };
    const old = new TestCluster();
    const nodes = await old.start(3, flags);
    const isBackedUp = () =>
      nodes.some(({ lines }) => lines.some((line) => line.includes("completed the full backup")));
    await waitUntil("the first full backup is complete", 60_000, () => isBackedUp() || null);
    const acknowledgedAtMs: number[] = [];
    let isOver = false;
    for (const redis of nodes.flatMap((node) => [redisAt(node), redisAt(node)])) {
      const account = () => ACCOUNTS[Math.floor(Math.random() * ACCOUNTS.length)] as string;
      const transfers = async () => {
        while (!isOver) {
          const transfer = redis.multi().incrby(account(), 7).decrby(account(), 7).incr("transfers");
          if (await transfer.exec().catch(() => null)) acknowledgedAtMs.push(Date.now());
        }
      };
      void transfers();
    }
    const runFor = async (ms: number) => {
      const untilMs = Date.now() + ms;
      await waitUntil("transfers go on", 60_000, () =>
        (acknowledgedAtMs.at(-1) ?? 0) > untilMs ? true : null,
      );
    };
    await runFor(2_000);
    const { system } = await old.status();
    await nodes.find(({ ready }) => ready.nodeId === system.leader)?.kill();
    const writerKilledAtMs = Date.now();
    await waitUntil("another node continues the backup", 60_000, async () => {
      const askedAtMs = Date.now();
      const ageMs = (await old.running[0].status()).backup?.ageMs ?? Number.POSITIVE_INFINITY;
      return askedAtMs - ageMs > writerKilledAtMs || null;
    });
    await runFor(10_000);
    const killedAtMs = Date.now();
    isOver = true;
    await Promise.all(old.running.map((node) => node.kill()));

    const [node] = await new TestCluster().start(3, { ...flags, shards: "5" });
    if (node === undefined) throw new Error("a node is missing");
    const redis = redisAt(node);
    const [count, ...balances] = (await redis.mget("transfers", ...ACCOUNTS)).map(Number);
    expect(balances.reduce((sum, balance) => sum + balance)).toBe(0);
    const lostMs = killedAtMs - (acknowledgedAtMs[count ?? 0] ?? killedAtMs);
    process.stderr.write(
      `restored ${count} of ${acknowledgedAtMs.length} transfers; ${lostMs} ms were lost\n`,
    );
    expect(lostMs).toBeLessThan(10_000);

    await redis.flushall();
    const from = ["--from", location, "--key-file", keyFile, ...(endpoint ? ["--endpoint", endpoint] : [])];
    expect(await crema(node, "backup", "verify", ...from)).toMatchObject({ code: 0 });
    const at = new Date(killedAtMs - 4_000).toISOString();
    expect(await crema(node, "restore", ...from, "--at", at)).toMatchObject({ code: 0 });
    const [earlier, ...then] = (await redis.mget("transfers", ...ACCOUNTS)).map(Number);
    expect(then.reduce((sum, balance) => sum + balance)).toBe(0);
    expect(earlier).toBeGreaterThan(0);
    expect(earlier).toBeLessThan(count ?? 0);
  },
);
