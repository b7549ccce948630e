/** Directories whose logs have lost records that were synced. */
import { readdirSync, rmSync, statSync, truncateSync } from "node:fs";
import { join } from "node:path";
import { describe, expect, test } from "vitest";
import { LocalStore } from "../../../src/library/local/index.ts";
import { newFolder, openNode, openReplica } from "../../library/read-replica/sources.ts";

const KEYS = Array.from({ length: 30 }, (_, at) => `key-${at}`);
const DAMAGES = [
  ["cut", (path: string) => truncateSync(path, Math.floor(statSync(path).size * 0.8))],
  ["removed", (path: string) => rmSync(path)],
] as const;
const DAMAGED = {
  code: "CREMA_STORE_DAMAGED",
  message: expect.stringMatching(/delete .*high-water to accept/),
};

async function fill(node): Promise<void> {
  for (const key of KEYS) await node.put(key, key);
}

const read = (node) => Promise.all(KEYS.map((key) => node.consistentGet(key)));

function newestLog(folder: string, pattern = /\.log$/): string {
  return join(
    folder,
    readdirSync(folder)
      .filter((name) => pattern.test(name))
      .sort()
      .at(-1),
  );
}

describe.each(DAMAGES)("a log that was %s", (how, damage) => {
  test.each(["always", "never"])("keeps a lone node with --fsync %s from starting", async (fsync) => {
    const options = { dataDir: newFolder(), shards: 1, fsync };
    const node = await openNode(options);
    await fill(node);
    await node.stop();
    damage(newestLog(join(options.dataDir, "log")));
    for (let start = 0; start < 2; start++)
      await expect(openNode(options)).rejects.toMatchObject({ code: "CREMA_STORE_DAMAGED" });
    if (fsync !== "always" || how !== "cut") return;
    await expect(openNode(options)).rejects.toMatchObject(DAMAGED);
    rmSync(join(options.dataDir, "high-water"));
    const values = await read(await openNode(options));
    expect([values[0], values.at(-1)]).toEqual([KEYS[0], null]);
  });

  test("is repaired from the peers, also on the founder, which has no seeds", async () => {
    const options = { dataDir: newFolder(), shards: 1, deadGraceMs: 200 };
    const founder = await openNode(options);
    const seeds = [founder.clusterAddress];
    const [peer] = await Promise.all([0, 1].map(() => openNode({ seeds, dataDir: newFolder() })));
    await fill(founder);
    await founder.stop();
    damage(newestLog(join(options.dataDir, "log")));
    const back = await openNode({ ...options, port: founder.clusterAddress.port });
    expect([back.clusterId, back.nodeId === founder.nodeId]).toEqual([peer.clusterId, false]);
    expect(await read(back)).toEqual(KEYS);
    expect(readdirSync(join(options.dataDir, "archive"))).toEqual([expect.stringContaining("damaged")]);
  });

  test("keeps an embedded store from opening, until the loss is accepted", async () => {
    const directory = newFolder();
    const first = await LocalStore.open({ directory });
    for (const key of KEYS) first.set(key, key);
    first.close();
    damage(newestLog(directory, /^log-/));
    await expect(LocalStore.open({ directory })).rejects.toMatchObject(DAMAGED);
    rmSync(join(directory, "high-water"));
    const second = await LocalStore.open({ directory });
    expect([second.get(KEYS[0]), second.get(KEYS.at(-1))]).toEqual([how === "cut" ? KEYS[0] : null, null]);
    second.close();
  });

  test.each([true, false])(
    "keeps a read replica from serving old data; its source runs: %s",
    async (runs) => {
      const source = await openNode({ shards: 1 });
      const dataDir = newFolder();
      const first = await openReplica(source, { dataDir });
      await expect.poll(() => first.status().stored).toBe(true);
      await fill(source);
      await first.catchUp();
      await first.close();
      const copy = join(dataDir, "copy");
      damage(newestLog(copy));
      if (runs) {
        const repaired = await openReplica(source, { dataDir });
        expect(await Promise.all(KEYS.map((key) => repaired.get(key)))).toEqual(KEYS);
        return;
      }
      await source.terminate();
      const mark = newestLog(copy, /\.end$/);
      for (let start = 0; start < 2; start++)
        await expect(openReplica(source, { dataDir })).rejects.toMatchObject({
          code: "CREMA_STORE_DAMAGED",
          message: expect.stringContaining(`delete ${mark}`),
        });
      rmSync(mark);
      expect(await (await openReplica(source, { dataDir })).get(KEYS.at(-1))).toBeNull();
    },
  );
});
