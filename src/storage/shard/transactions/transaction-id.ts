/** Which transaction over several shards. */

import type { FieldReader, FieldWriter } from "../../../foundation/base/field-codec.ts";
import { SHARDS_MAX, type ShardId, shardId } from "../../../foundation/base/ids.ts";

/** The command that commits it: in which shard, and as what of which session there. So a transaction and its refusal can never both be. */
export interface TransactionId {
  /** The shard that decides. */
  readonly shard: ShardId;
  readonly session: number;
  readonly sequence: number;
}

export function writeTransactionId(writer: FieldWriter, { shard, session, sequence }: TransactionId): void {
  writer.varint(shard);
  writer.varint(session);
  writer.varint(sequence);
}

export function readTransactionId(reader: FieldReader): TransactionId {
  return { shard: readShard(reader), session: reader.varint(), sequence: reader.varint() };
}

/** For a table by transactions. */
export function nameOfTransaction({ shard, session, sequence }: TransactionId): string {
  return `${shard}:${session}:${sequence}`;
}

export function readShard(reader: FieldReader): ShardId {
  const shard = reader.varint();
  return shard < SHARDS_MAX ? shardId(shard) : reader.fail(`shard ${shard}`);
}
