/**
 * Walks over the keys of the whole cluster, some thousand at a time, so that nobody has to wait for it.
 */
import { GUARD_GLOB, guardedKeyOf } from "../../foundation/base/computed-keys.ts";
import type { ShardId } from "../../foundation/base/ids.ts";
import { promisedReply } from "../../requests/contracts/promised-reply.ts";
import type { Query } from "../../storage/shard/query.ts";
import type { Reply } from "../../storage/shard/reply.ts";
import { binaryFromText, textFromBinary } from "../../storage/shard-codec/binary-text.ts";
import type { DataSource } from "./data-source.ts";

/** Keys that a shard looks at for one answer. */
const LOOKED_AT_ONCE = 5_000;
const TIMEOUT_MS = 30_000;

/** The position at which a shard continues, which is 0 after its last page, and some of its keys. */
type Page = readonly [next: number, keys: readonly string[]];

/** Every key that begins with `prefix`, shard by shard. Those that are stored or removed meanwhile may be left out, and some may come twice. */
export function keysUnder(source: DataSource, prefix: string): AsyncGenerator<string, void> {
  return keysMatching(source, globOf(prefix));
}

/** As {@link keysUnder}, for the keys that have a load in flight or a remembered miss. */
export async function* guardedKeysUnder(source: DataSource, prefix: string): AsyncGenerator<string, void> {
  for await (const guard of keysMatching(source, GUARD_GLOB + globOf(prefix))) {
    const key = guardedKeyOf(guard);
    if (key?.startsWith(prefix)) yield key;
  }
}

/**
 * As {@link keysUnder}, for a prefix that is listed repeatedly. The shards remember its keys, and the right to read them suffices. `onShard`
 * gets the revision at which each shard is listed.
 */
export function rememberedKeysUnder(
  source: DataSource,
  prefix: string,
  onShard: (shard: ShardId, revision: number) => void,
): AsyncGenerator<string, void> {
  let end = 0;
  return walkShards(source, async (shard, position) => {
    const query = { type: "keys-under", prefix: binaryFromText(prefix), position, end } as const;
    const [next, revision, keys] = (await read(source, shard, query)) as readonly [number, number, string[]];
    if (position === 0) onShard(shard, revision);
    end = revision;
    return [next, keys];
  });
}

function globOf(prefix: string): string {
  return `${binaryFromText(prefix).replaceAll(/[\\*?[\]]/g, "\\$&")}*`;
}

function keysMatching(source: DataSource, pattern: string): AsyncGenerator<string, void> {
  return walkShards(
    source,
    async (shard, position) =>
      (await read(source, shard, { type: "scan", position, count: LOOKED_AT_ONCE, pattern })) as Page,
  );
}

function read({ cache }: DataSource, shard: ShardId, query: Query): Promise<Reply> {
  return promisedReply((sink) => cache.requests.read(shard, query, "linearizable", TIMEOUT_MS, sink));
}

async function* walkShards(
  { cache, router }: DataSource,
  pageAt: (shard: ShardId, position: number) => Promise<Page>,
): AsyncGenerator<string, void> {
  if (cache.connecting !== null) await cache.connecting.run({}, () => {});
  let map = router.shardMap;
  let position = 0;
  for (let shard: ShardId | null = map.first; shard !== null; ) {
    const asked: ShardId = shard;
    const [next, keys] = await pageAt(asked, position);
    for (const key of keys) yield textFromBinary(key);
    const hasMerged = router.shardMap.hasMergedSince(map);
    map = router.shardMap;
    position = hasMerged ? 0 : next;
    if (position === 0) shard = hasMerged ? map.first : map.next(asked);
  }
}
