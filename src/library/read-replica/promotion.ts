/** The data that a new cluster takes over from a read replica: the state of each shard, as the snapshot that its Raft group begins with. */

import { CremaError } from "../../foundation/base/errors.ts";
import type { ShardId } from "../../foundation/base/ids.ts";
import { versionFloor } from "../../foundation/base/version-floor.ts";
import { ByteWriter } from "../../foundation/encoding/byte-writer.ts";
import type { ShardMap } from "../../foundation/sharding/shard-map.ts";
import { LEASED_EXPIRY_MS } from "../../storage/shard/changes/change-record.ts";
import type { SnapshotRecord } from "../../storage/shard/snapshot/snapshot-record.ts";
import { ownerAfterSplit } from "../../storage/shard/split/split-routing.ts";
import { encodeSnapshotChunk } from "../../storage/shard-codec/snapshot-codec.ts";
import { PartialShardMap } from "./partial-shard-map.ts";
import type { ReadReplica } from "./read-replica.ts";
import type { ReplicaCopy, SourceFacts } from "./replica-copy.ts";

const SLICE_BYTES = 256 * 1024;

/** Returns the cluster that `replica` would replace. Rejects with CREMA_PROMOTION_REFUSED. */
export async function checkPromotion(replica: ReadReplica, force: boolean): Promise<SourceFacts> {
  const { source, served } = replica.copy;
  if (source === null) throw refused("it has never reached its source, and has no data");
  if (force) return source;
  const { prefixes } = replica.status();
  const override = "add --force to accept that";
  if (served === null)
    throw refused(`its copy is incomplete, and may hold parts of transactions; ${override}`);
  if (replica.loss !== null) throw refused(`its stored copy has lost its latest writes; ${override}`);
  if (prefixes.length > 0) throw refused(`it holds only the prefixes ${prefixes.join(", ")}; ${override}`);
  const sign = await replica.link.probeSource(source);
  if (sign !== null)
    throw refused(`its source is reachable (${sign}), and two clusters would accept writes; ${override}`);
  return source;
}

export function refused(why: string): CremaError {
  return new CremaError("CREMA_PROMOTION_REFUSED", `the replica was not promoted: ${why}`);
}

/** Versions in the new cluster begin above this. */
export function revisionFloor(copy: ReplicaCopy): number {
  return versionFloor(copy.versionMax);
}

/** The number of shards that the new cluster is founded with. */
export function promotedShardCount(copy: ReplicaCopy): number {
  return copy.shardMap?.count ?? 0;
}

/**
 * The slices of the snapshot of `shard` in the new cluster, which has never split. The copy's expiry times count from 1970, so the shard's
 * clock begins at `wallMs`.
 */
export function* foundingSnapshot(copy: ReplicaCopy, shard: ShardId, wallMs: number): Generator<Uint8Array> {
  const { machine, holds } = originOf(copy, shard);
  const source = machine.beginSnapshot("plain");
  const writer = new ByteWriter();
  let keys = 0;
  let isHeld = false;
  const { placement } = copy;
  const layout = { shard, shardCount: promotedShardCount(copy), foundingShards: undefined };
  // Every shard begins with the newest rules. The new cluster's map adopts them from there.
  const rules: readonly SnapshotRecord[] =
    placement === null
      ? []
      : [
          {
            type: "placement",
            placement: { ...placement, ...layout, next: null, epoch: placement.epoch + 1 },
          },
        ];
  const convert = (record: SnapshotRecord): SnapshotRecord | readonly SnapshotRecord[] => {
    if (record.type === "header")
      return [{ ...record, revision: revisionFloor(copy), machineTimeMs: wallMs }, ...rules];
    if (record.type === "placement") return [];
    if (record.type === "end") return { ...record, entries: keys };
    // Leases stay in the old cluster, so their keys would never end.
    if (record.type === "entry") isHeld = holds(record.key) && record.expiresAtMs !== LEASED_EXPIRY_MS;
    if ((record.type === "entry" || record.type === "more") && !isHeld) return [];
    // The copy's own revisions only order its keys.
    return record.type === "entry" ? { ...record, createdRevision: ++keys } : record;
  };
  try {
    for (let chunk = source.next(SLICE_BYTES); chunk !== null; chunk = source.next(SLICE_BYTES)) {
      encodeSnapshotChunk(writer, { ...chunk, records: chunk.records.flatMap(convert) });
      yield writer.take();
    }
  } finally {
    source.close();
  }
}

/** The shard of the copy that has the keys of the new cluster's `shard`, and perhaps others because it has not split yet. */
function originOf(copy: ReplicaCopy, shard: ShardId) {
  const map = copy.shardMap as ShardMap;
  // A cluster that has never split has its slots in the order of its shards.
  const original = map.hashName === "crc16" ? (map.ordered[shard] as ShardId) : shard;
  if (!(map instanceof PartialShardMap)) return { machine: copy.shard(original), holds: () => true };
  const holder = map.holderOf(original);
  const holds = (key: string): boolean => {
    const owner = ownerAfterSplit(map.whole, holder, key);
    return (map.holderOf(owner) === holder ? owner : holder) === original;
  };
  return { machine: copy.shard(holder), holds };
}
