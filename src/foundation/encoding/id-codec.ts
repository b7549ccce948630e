/**
 * Small ids from the wire. An id out of range is the sender's fault, so it throws a `WireError` and fails no
 * assertion.
 */
import { type GroupId, groupId, SHARDS_MAX, type ShardId, shardId } from "../../foundation/base/ids.ts";
import type { ByteReader } from "./byte-reader.ts";

export function readGroupId(reader: ByteReader): GroupId {
  return groupId(reader.varint(SHARDS_MAX));
}

export function readShardId(reader: ByteReader): ShardId {
  return shardId(reader.varint(SHARDS_MAX - 1));
}
