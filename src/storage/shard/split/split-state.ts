/** A shard's record of its splits. It is replicated state, and empty in a shard that has never split. */

import { type FieldReader, type FieldWriter, readList } from "../../../foundation/base/field-codec.ts";
import { SHARDS_MAX, type ShardId, shardId } from "../../../foundation/base/ids.ts";
import { isLayoutVersion } from "../../../foundation/sharding/layout-version.ts";
import { readPlacement, type ShardPlacement, writePlacement } from "../placement/shard-placement.ts";

export interface SplitOrder {
  /** The shard's placement after the split. */
  readonly placement: ShardPlacement;
  /** False after a forced recovery has set the shard back: its child exists already, and it only drops that child's keys. */
  readonly foundsChild: boolean;
}

export interface PastSplit {
  readonly shardCount: number;
  /** The last revision that parent and child have in common. */
  readonly revision: number;
}

export interface SplitState {
  /** The split that waits for prepared transactions to end. */
  readonly pending: SplitOrder | null;
  /** The splits in which this shard was the parent and that no merge has undone, the oldest first. */
  readonly past: readonly PastSplit[];
}

export const NO_SPLITS: SplitState = Object.freeze({ pending: null, past: [] });

/** The child that `shard` gets when the cluster doubles to `shardCount`. */
export function childOf({ shard, shardCount }: Pick<ShardPlacement, "shard" | "shardCount">): ShardId {
  return shardId(shard + shardCount / 2);
}

export function readShardCount(reader: FieldReader): number {
  const count = reader.varint();
  return count >= 1 && count <= SHARDS_MAX ? count : reader.fail(`invalid number of shards ${count}`);
}

export function readLayoutVersion(reader: FieldReader): number {
  const version = reader.varint();
  return isLayoutVersion(version) ? version : reader.fail(`invalid version of the shards ${version}`);
}

export function writeSplitOrder(writer: FieldWriter, { placement, foundsChild }: SplitOrder): void {
  writePlacement(writer, placement);
  writer.bool(foundsChild);
}

export function readSplitOrder(reader: FieldReader): SplitOrder {
  const order = { placement: readPlacement(reader), foundsChild: reader.bool() };
  const { shard, shardCount, foundingShards } = order.placement;
  const isValid = foundingShards !== undefined && (!order.foundsChild || 2 * shard < shardCount);
  return isValid ? order : reader.fail("invalid split of a shard");
}

export function writePastSplits(writer: FieldWriter, past: readonly PastSplit[]): void {
  writer.varint(past.length);
  for (const { shardCount, revision } of past) {
    writer.varint(shardCount);
    writer.varint(revision);
  }
}

export function readPastSplits(reader: FieldReader): readonly PastSplit[] {
  return readList(reader, 2, () => ({ shardCount: readShardCount(reader), revision: reader.varint() }));
}

export function writeSplitState(writer: FieldWriter, { pending, past }: SplitState): void {
  writer.bool(pending !== null);
  if (pending !== null) writeSplitOrder(writer, pending);
  writePastSplits(writer, past);
}

export function readSplitState(reader: FieldReader): SplitState {
  return { pending: reader.bool() ? readSplitOrder(reader) : null, past: readPastSplits(reader) };
}
