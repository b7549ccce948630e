/** Read replicas while the shards of their source split or merge. */
// @tier full-compute
import { readdirSync, readFileSync, rmSync, truncateSync } from "node:fs";
import { join } from "node:path";
import { expect, it, onTestFinished } from "vitest";
import { FRAME_KINDS, FrameSplitter, openFrame } from "../../../src/streams/changes/format/change-frame.ts";
import { decodeBatch } from "../../../src/streams/changes/stream/batch-codec.ts";
import { INHERITED, parsePosition } from "../../../src/streams/changes/stream/position.ts";
import { waitUntil } from "../../integration/wait-until.ts";
import { newFolder, openNode, openReplica, redisOf } from "./sources.ts";

const KEYS = Array.from({ length: 60 }, (_, at) => `key${at}`).sort();
const LIBRARY = `#!lua name=lib
redis.register_function{function_name='get', callback=function(_, args) return redis.call('get', args[1]) end, flags={'no-writes'}}`;
const READ_ALL =
  "local all = {} for at, key in ipairs(ARGV) do all[at] = redis.call('get', key) end return all";

type Redis = Awaited<ReturnType<typeof redisOf>>;

async function filledNode(options: object) {
  const node = await openNode({ shards: 2, ...options });
  const redis = await redisOf(node);
  await redis("MSET", ...KEYS.flatMap((key) => [key, key]));
  await redis("FUNCTION LOAD", LIBRARY);
  return { node, redis };
}

async function scanFrom(redis: Redis, start: string): Promise<string[]> {
  const [next, keys] = await redis(`SCAN ${start} COUNT 7`);
  return next === "0" ? keys : [...keys, ...(await scanFrom(redis, next))];
}

async function expectAllKeys(redis: Redis): Promise<void> {
  expect(await redis("MGET", ...KEYS)).toEqual(KEYS);
  expect(await Promise.all(KEYS.map((key) => redis(`GET ${key}`)))).toEqual(KEYS);
  expect(await Promise.all(KEYS.map((key) => redis(`FCALL_RO get 0 ${key}`)))).toEqual(KEYS);
  expect(await redis("EVAL", READ_ALL, "0", ...KEYS)).toEqual(KEYS);
  expect([await redis("DBSIZE"), (await redis("KEYS *")).sort()]).toEqual([KEYS.length, KEYS]);
  expect((await scanFrom(redis, "0")).sort()).toEqual(KEYS);
}

/** Any prefix of a log is a copy. This one ends with the first split. */
function cutAfterFirstSplit(path: string): void {
  let bytes = 0;
  for (const frame of new FrameSplitter().push(readFileSync(path))) {
    bytes += frame.length;
    const isBatch = openFrame(frame).kind === FRAME_KINDS.batch;
    if (isBatch && decodeBatch(frame).position.shards.includes(INHERITED)) break;
  }
  truncateSync(path, bytes);
}

it.each([8, 1])(
  "keeps scans, watches, blocked reads and positions while 2 shards become %i, and copies nothing again",
  async (shards) => {
    const { node, redis: atSource } = await filledNode({});
    const lines: string[] = [];
    const replica = await openReplica(node, {}, { onLog: (_, line) => void lines.push(line) });
    const [redis, watching, blocked] = [
      await redisOf(replica),
      await redisOf(replica),
      await redisOf(replica),
    ];
    const streams = ["s1", "s2", "s3", "s4", "s5", "s6"];
    const reads = [];
    for (const stream of streams) reads.push((await redisOf(replica))(`XREAD BLOCK 0 STREAMS ${stream} $`));
    const before = await node.position();
    const [cursor, scanned] = await blocked("SCAN 0 COUNT 7");
    await watching("WATCH", ...KEYS);

    await node.reshard({ shards });
    await replica.waitFor(await node.position());
    await replica.waitFor(before);
    await expectAllKeys(redis);
    expect([...new Set([...scanned, ...(await scanFrom(redis, cursor))])].sort()).toEqual(KEYS);
    await watching("MULTI");
    await watching("GET key1");
    expect(await watching("EXEC")).toEqual(["key1"]);
    for (const stream of streams) await atSource(`XADD ${stream} 1-1 f v`);
    expect(await Promise.all(reads)).toEqual(streams.map((stream) => [[stream, [["1-1", ["f", "v"]]]]]));
    expect(lines.filter((line) => /copied again|cannot follow/.test(line))).toEqual([]);
  },
);

it.each(["xxhash64", "crc16"])(
  "with %s, serves a stored copy in which one shard has split, and becomes a cluster that splits again",
  async (keyHash) => {
    const { node: source } = await filledNode({ keyHash });
    const dataDir = newFolder();
    const first = await openReplica(source, { dataDir });
    await waitUntil("the copy is stored", 10_000, () => first.status().stored);
    await source.reshard({ shards: 4 });
    await first.catchUp();
    await first.close();
    await source.terminate();
    cutAfterFirstSplit(join(dataDir, "copy", "1.log"));
    // As after a crash, the rest was never synced.
    for (const name of readdirSync(join(dataDir, "copy")))
      if (name.endsWith(".end")) rmSync(join(dataDir, "copy", name));

    const replica = await openReplica(source, { dataDir });
    const { shards } = parsePosition(replica.status().position);
    expect(shards.filter((mark) => mark === INHERITED)).toHaveLength(1);
    await expectAllKeys(await redisOf(replica));
    const node = await replica.promote({ port: 0, force: true });
    onTestFinished(() => node.terminate());
    const redis = await redisOf(node);
    await expectAllKeys(redis);
    expect(await node.reshard({ shards: 8 })).toMatchObject({ from: { shards: 4 } });
    await expectAllKeys(redis);
  },
);
