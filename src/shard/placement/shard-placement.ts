/** What a shard knows of the placement rules. It is replicated state, and absent in a cluster that never had a rule. */
import type { FieldReader, FieldWriter } from "../../base/field-codec.ts";
import { SHARDS_MAX } from "../../base/ids.ts";
import { RULES_BYTES_MAX, type RuleState } from "../../placement/key-rules.ts";

export interface ShardPlacement extends RuleState {
  readonly shard: number;
  readonly shardCount: number;
  readonly keyHash: "crc16" | undefined;
}

/** Leaves enough safe integers to count on. */
const REVISION_MAX = 2 ** 52;

export function writePlacement(writer: FieldWriter, placement: ShardPlacement): void {
  writer.varint(placement.shard);
  writer.varint(placement.shardCount);
  writer.bool(placement.keyHash === "crc16");
  writer.varint(placement.epoch);
  writer.varint(placement.movedRevision);
  writer.latin1(placement.rules);
  writer.bool(placement.next !== null);
  if (placement.next !== null) writer.latin1(placement.next);
}

export function readPlacement(reader: FieldReader): ShardPlacement {
  const placement: ShardPlacement = {
    shard: reader.varint(),
    shardCount: reader.varint(),
    keyHash: reader.bool() ? "crc16" : undefined,
    epoch: reader.varint(),
    movedRevision: reader.varint(),
    rules: reader.latin1(RULES_BYTES_MAX),
    next: reader.bool() ? reader.latin1(RULES_BYTES_MAX) : null,
  };
  const { shard, shardCount, movedRevision } = placement;
  if (shard >= shardCount || shardCount > SHARDS_MAX || movedRevision > REVISION_MAX)
    reader.fail("invalid placement of a shard");
  return placement;
}
