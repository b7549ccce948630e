/**
 * A backup is for the day when nothing else is left, and nobody knows which release runs then.
 */
import { writeFileSync } from "node:fs";
import { join } from "node:path";
import { expect, it } from "vitest";
import { loadKeyHash } from "../../src/foundation/sharding/key-hash.ts";
import { findArchivedState } from "../../src/streams/backup/archive/archive-reader.ts";
import { restoredState } from "../../src/streams/backup/history/restored-state.ts";
import { openLocation } from "../../src/streams/buckets/open-location.ts";
import { ROOT } from "../architecture/imports.ts";
import {
  cremaOf,
  entriesOf,
  firstDifference,
  readAll,
  redisAt,
  type Stored,
  storeAll,
  testFolder,
} from "../integration/durability/backup-process.ts";
import { TestCluster } from "../integration/harness.ts";
import { ends } from "../support/amount.ts";
import { LAST_RELEASE, OLD_RELEASES, oldRelease, releasesSince } from "./old-release.ts";

const KEYS = 600;

it.for(ends(releasesSince("0.3.0")))(
  "a backup location passes from %s to this release, and on to the last one",
  async (name, context) => {
    const old = oldRelease(context, name);
    const folder = await testFolder();
    const flags = { shards: "2", "backup-to": folder, "restore-from": folder };
    for (const [lives, release] of [old, ROOT, oldRelease(context)].entries()) {
      const node = new TestCluster().launch(flags, [], [], release);
      await node.untilReady();
      expect(await redisAt(node).incr("lives")).toBe(lives + 1);
      await node.terminate();
      if (lives === 2)
        expect((await cremaOf(ROOT, node, "backup", "verify", folder)).output).toContain("valid: 3 backups");
    }
  },
);

it.for(ends(releasesSince("0.3.0")))(
  "this release and the last one continue the backup of %s, and each moment is restored",
  async (name, context) => {
    const old = oldRelease(context, name);
    const [folder, disk] = [await testFolder(), await testFolder()];
    const flags = { shards: "2", "backup-to": folder, "backup-interval": "100ms", "data-dir": disk };
    const moments: number[] = [];
    for (const release of [old, ROOT, oldRelease(context)]) {
      const node = new TestCluster().launch(flags, [], [], release);
      await node.untilReady();
      const redis = redisAt(node);
      const isStored = async (atMs: number) => {
        await redis.incr("ticks");
        return ((await findArchivedState(openLocation(folder, "", [])))?.point.asOfMs ?? 0) > atMs + 200;
      };
      const startedAtMs = Date.now();
      await expect.poll(() => isStored(startedAtMs), { timeout: 30_000 }).toBe(true);
      await redis.incr("lives");
      const atMs = Date.now() + 100;
      moments.push(atMs);
      await expect.poll(() => isStored(atMs), { timeout: 30_000 }).toBe(true);
      expect(await node.terminate()).toMatchObject({ code: 0 });
    }
    const target = new TestCluster().launch({ "restore-from": folder });
    await target.untilReady();
    expect(await redisAt(target).get("lives")).toBe("3");
    const { modulo } = await loadKeyHash();
    for (const [lives, atMs] of moments.entries()) {
      const { history, point } = await findArchivedState(openLocation(folder, "", []), atMs);
      const entries = [];
      for await (const piece of restoredState(history, point, modulo)) entries.push(...(piece.entries ?? []));
      expect(entries).toContainEqual({ key: "lives", value: String(lives + 1), remainingMs: null });
    }
    expect(await cremaOf(ROOT, target, "backup", "verify", folder)).toMatchObject({ code: 0 });
  },
);

it.for(OLD_RELEASES)(
  "a backup of %s fills a cluster of this release, and passes back if that is the last one",
  async (release, context) => {
    const old = oldRelease(context, release);
    const cluster = new TestCluster();
    const launch = (folder: string) => cluster.launch({ shards: "3", "log-level": "info" }, [], [], folder);
    const [first, second] = [launch(old), launch(ROOT)];
    await Promise.all([first, second].map((node) => node.untilReady()));
    const stored: Stored = new Map();
    for (let at = 0; at < KEYS; at++) {
      const value = Buffer.alloc(at % 300, at);
      stored.set(`key:${at}:\u00ff`, { value, ttlMs: at % 7 === 0 ? 3_600_000 + at : null });
    }
    await storeAll(redisAt(first), stored);
    const folder = await testFolder();
    const transfers = [
      [first, second, old, ROOT],
      [second, first, ROOT, old],
      [second, first, old, ROOT],
    ] as const;
    for (const [from, to, program, other] of transfers.slice(0, release === LAST_RELEASE ? 3 : 1)) {
      const path = join(folder, `${from.label}-${program === ROOT}.crema`);
      expect(await cremaOf(program, from, "backup", "--out", path)).toMatchObject({ code: 0, errors: "" });
      expect(firstDifference(stored, await entriesOf(path))).toBeNull();
      await redisAt(to).flushall();
      expect(await cremaOf(other, to, "restore", "--in", path)).toMatchObject({ code: 0, errors: "" });
      const found = await readAll(redisAt(to), stored.keys());
      expect(firstDifference(stored, found)).toBeNull();
      for (const [key, { ttlMs }] of stored) expect(found.get(key)?.ttlMs === null, key).toBe(ttlMs === null);
    }

    // Release 0.1.0 cannot encrypt.
    if (release === "0.1.0") return;
    const [path, key] = [join(folder, "encrypted.crema"), join(folder, "backup.key")];
    writeFileSync(key, "00".repeat(32), { mode: 0o600 });
    expect(await cremaOf(old, first, "backup", "--out", path, "--key-file", key)).toMatchObject({ code: 0 });
    await redisAt(second).flushall();
    expect(await cremaOf(ROOT, second, "restore", "--in", path, "--key-file", key)).toMatchObject({
      code: 0,
      errors: "",
    });
    expect(firstDifference(stored, await readAll(redisAt(second), stored.keys()))).toBeNull();
  },
);
