/** Checks the automatic backup of a quiet fleet: a new node that restores it must hold the same data. */

import { assert } from "../../foundation/base/assert.ts";
import type { CacheMachine } from "../../storage/shard/cache-machine.ts";
import { Fleet } from "../fleet.ts";
import { becomesWhole } from "../liveness.ts";
import { contentsOf } from "../shard-contents.ts";
import { VirtualBucket } from "../virtual-bucket.ts";

/** The value of `backupTo` and `restoreFrom`. */
export const BUCKET = "bucket";
/** The command that reads each collection type. Digests are unusable: they depend on the encoding, which a restore may change. */
const READS: Readonly<Record<string, string>> = {
  list: "lrange 0 -1",
  set: "smembers",
  zset: "zrange 0 -1 withscores",
  hash: "hgetall",
  stream: "xrange - +",
};
const CATCH_UP_LIMIT_MS = 60_000;

/** Returns what is wrong with the backup in `fleet.bucket`, or null. */
export async function checkBackup(fleet: Fleet): Promise<string | null> {
  const beganMs = fleet.nowMs;
  const before = lastingData(fleet);
  const isCurrent = (): boolean =>
    fleet.lives.some(({ node }) => node.automaticBackups.ageMs < fleet.nowMs - beganMs);
  if (!(await fleet.clock.runUntil(isCurrent, CATCH_UP_LIMIT_MS))) return "the backup does not catch up";
  const after = lastingData(fleet);

  const restored = new Fleet({
    seed: 0n,
    keyHash: fleet.keyHash,
    nodeOptions: { shards: 2, restoreFrom: BUCKET },
  });
  restored.bucket = new VirtualBucket(restored.clock, restored.random.fork());
  for (const [name, object] of fleet.bucket?.objects ?? []) restored.bucket.objects.set(name, object);
  restored.boot(restored.addMachine(), []);
  const missing = await becomesWhole(restored);
  if (missing !== null) return `the backup is not restored: ${missing}`;
  const found = lastingData(restored);
  // Eviction continues in a quiet fleet.
  for (const key of new Set([...after.keys(), ...found.keys()]))
    if (found.get(key) !== after.get(key) && before.get(key) === after.get(key))
      return `${JSON.stringify(key)} is ${after.get(key) ?? "absent"}, and restored as ${found.get(key) ?? "absent"}`;
  return null;
}

/** The value of each key without a TTL, and the libraries. A restore changes versions. */
function lastingData({ lives }: Fleet): Map<string, string> {
  const data = new Map<string, string>();
  for (const { node } of lives)
    for (const shard of node.router.shardMap.ids) {
      const machine = node.shards.group(shard)?.isLeader ? node.shards.machine(shard) : undefined;
      if (machine === undefined) continue;
      for (const [key, content] of contentsOf(machine.cache))
        if (/(never|library)$/.test(content)) data.set(key, valueText(machine.cache, key, content));
    }
  return data;
}

/** Describes a value independently of its encoding. `content` is the key's entry in `contentsOf`. */
function valueText(cache: CacheMachine, key: string, content: string): string {
  const [type = "", digest = ""] = content.split(/[ ,]/);
  const [name, ...rest] = READS[type]?.split(" ") ?? [];
  if (name === undefined) return `${type} ${digest}`;
  const reply = cache.query({ type: "call", args: [name, key, ...rest] }, null);
  assert(Array.isArray(reply), "a collection is read as a list", { type });
  const members =
    type === "hash" ? reply.flatMap((field, at) => (at % 2 === 0 ? [[field, reply[at + 1]]] : [])) : reply;
  return `${type} ${JSON.stringify(type === "set" || type === "hash" ? members.toSorted() : members)}`;
}
