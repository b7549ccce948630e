/** The per-shard backup route while shards split. */
import { expect, it } from "vitest";
import { decodeBackupEntries } from "../../../src/streams/backup/format/backup-codec.ts";
import { BackupReader } from "../../../src/streams/backup/format/backup-reader.ts";
import { http, openNode, redisOf } from "../../library/read-replica/sources.ts";

const KEYS = Array.from({ length: 100 }, (_, at) => `key${at}`).sort();

it("sections that are read before and after splits hold each key once, with its expiry and version", async () => {
  const node = await openNode({ shards: 2 });
  const redis = await redisOf(node);
  const expiresAtMs = Date.now() + 600_000;
  const setAll = (keys) => Promise.all(keys.map((key) => redis(`SET ${key} value PXAT ${expiresAtMs}`)));
  await setAll(KEYS);
  const read = async (shard: number) => {
    const reader = new BackupReader({ of: { shard }, deep: true });
    const response = await http(node, `/backup/shards/${shard}`);
    const [begin, ...frames] = [...reader.push(await response.bytes())].map(({ frame }) => frame);
    reader.finish();
    const entries = frames.flatMap((frame) => (frame.type === "block" ? decodeBackupEntries(frame) : []));
    for (const { key, remainingMs } of entries) {
      expect(Math.abs(begin.takenAtMs + remainingMs - expiresAtMs)).toBeLessThan(500);
      expect((await node.getVersioned(key)).version).toBeLessThanOrEqual(begin.revision);
    }
    return entries.map(({ key }) => key);
  };
  const first = await read(0);
  await node.reshard({ shards: 8 });
  // Some children get ahead of their parent.
  for (let round = 0; round < 20; round++) await setAll(KEYS.slice(0, 10));
  expect([...first, ...(await read(1))].sort()).toEqual(KEYS);
  expect(await (await http(node, "/backup")).json()).toMatchObject({ shardCount: 2, keys: KEYS.length });
  expect((await http(node, "/backup/shards/2")).status).toBe(400);
});
