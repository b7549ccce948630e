/**
 * Walks over the keys of the whole cluster, some thousand at a time, so that nobody has to wait for it.
 */
import { GUARD_GLOB, guardedKeyOf } from "../../foundation/base/computed-keys.ts";
import type { ShardId } from "../../foundation/base/ids.ts";
import { promisedReply } from "../../requests/contracts/promised-reply.ts";
import { binaryFromText, textFromBinary } from "../../storage/shard-codec/binary-text.ts";
import type { DataSource } from "./data-source.ts";

/** Keys that a shard looks at for one answer. */
const LOOKED_AT_ONCE = 5_000;
const TIMEOUT_MS = 30_000;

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

function globOf(prefix: string): string {
  return `${binaryFromText(prefix).replaceAll(/[\\*?[\]]/g, "\\$&")}*`;
}

async function* keysMatching({ cache, router }: DataSource, pattern: string): AsyncGenerator<string, void> {
  if (cache.connecting !== null) await cache.connecting.run({}, () => {});
  let map = router.shardMap;
  let position = 0;
  for (let shard: ShardId | null = map.first; shard !== null; ) {
    const asked: ShardId = shard;
    const scan = { type: "scan", position, count: LOOKED_AT_ONCE, pattern } as const;
    const reply = await promisedReply((sink) =>
      cache.requests.read(asked, scan, "linearizable", TIMEOUT_MS, sink),
    );
    const [next, keys] = reply as readonly [number, readonly string[]];
    for (const key of keys) yield textFromBinary(key);
    const hasMerged = router.shardMap.hasMergedSince(map);
    map = router.shardMap;
    position = hasMerged ? 0 : next;
    if (position === 0) shard = hasMerged ? map.first : map.next(asked);
  }
}
