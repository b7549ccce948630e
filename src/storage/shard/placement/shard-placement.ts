/** A shard's view of the shard map. It is replicated state, and absent in a cluster that never had a placement rule, a split or a merge. */

import type { FieldReader, FieldWriter } from "../../../foundation/base/field-codec.ts";
import { SHARDS_MAX } from "../../../foundation/base/ids.ts";
import { RULES_BYTES_MAX, type RuleState } from "../../../foundation/sharding/key-rules.ts";
import { isDoubled } from "../../../foundation/sharding/shard-tree.ts";

export interface ShardPlacement extends RuleState {
  readonly shard: number;
  readonly shardCount: number;
  /** @see ShardLayout.foundingShards */
  readonly foundingShards?: number | undefined;
  readonly keyHash: "crc16" | undefined;
}

/** The highest valid `movedRevision`. It leaves enough safe integers for later revisions. */
const REVISION_MAX = 2 ** 52;
/** The flag bits of an encoded placement. */
const CRC16 = 1;
const SPLIT = 2;

/** `placement` with the rules of `own` if these are newer. The proposer may have had a stale cluster map. */
export function withNewestRules(placement: ShardPlacement, own: ShardPlacement | undefined): ShardPlacement {
  if (own === undefined || own.epoch <= placement.epoch) return placement;
  return { ...own, shardCount: placement.shardCount, foundingShards: placement.foundingShards };
}

export function writePlacement(writer: FieldWriter, placement: ShardPlacement): void {
  writer.varint(placement.shard);
  writer.varint(placement.shardCount);
  const { keyHash, foundingShards } = placement;
  writer.u8((keyHash === "crc16" ? CRC16 : 0) | (foundingShards === undefined ? 0 : SPLIT));
  if (foundingShards !== undefined) writer.varint(foundingShards);
  writer.varint(placement.epoch);
  writer.varint(placement.movedRevision);
  writer.latin1(placement.rules);
  writer.bool(placement.next !== null);
  if (placement.next !== null) writer.latin1(placement.next);
}

export function readPlacement(reader: FieldReader): ShardPlacement {
  const [shard, shardCount, flags] = [reader.varint(), reader.varint(), reader.u8()];
  const placement: ShardPlacement = {
    shard,
    shardCount,
    ...((flags & SPLIT) === 0 ? {} : { foundingShards: reader.varint() }),
    keyHash: (flags & CRC16) === 0 ? undefined : "crc16",
    epoch: reader.varint(),
    movedRevision: reader.varint(),
    rules: reader.latin1(RULES_BYTES_MAX),
    next: reader.bool() ? reader.latin1(RULES_BYTES_MAX) : null,
  };
  const { foundingShards, movedRevision } = placement;
  const isLayout =
    flags <= (CRC16 | SPLIT) &&
    shardCount <= SHARDS_MAX &&
    (foundingShards === undefined || isDoubled(2 * foundingShards, shardCount));
  if (!isLayout || shard >= shardCount || movedRevision > REVISION_MAX)
    reader.fail("invalid placement of a shard");
  return placement;
}
