/**
 * The requests and responses by which a node reads the messages in the log of a shard.
 * @see docs/decisions/0075-logged-messages.md
 */

import { SHARDS_MAX, type ShardId, shardId } from "../../../foundation/base/ids.ts";
import type { ByteReader } from "../../../foundation/encoding/byte-reader.ts";
import type { ByteWriter } from "../../../foundation/encoding/byte-writer.ts";
import { WireError } from "../../../foundation/encoding/wire-error.ts";
import { isLayoutVersion } from "../../../foundation/sharding/layout-version.ts";

/** The state of a shard after one of its log entries. */
export interface LogPosition {
  /** The number of the entry in the change stream. Unlike the index, it keeps rising when a shard number is used again. */
  readonly sequence: number;
  readonly index: number;
  /** The layout version is 0 while the shard has neither split nor merged. */
  readonly layoutVersion: number;
}

/** `start` asks the leader for its position. `poll` waits for no later entry. `wait` is held by a leader until it has something to report. */
const READ_MODES = ["start", "poll", "wait"] as const;

export interface LogRead {
  readonly id: number;
  readonly shard: ShardId;
  readonly mode: (typeof READ_MODES)[number];
  /** The sequence up to which the reader has all messages. */
  readonly after: number;
  /** A forced recovery begins a new era, in which sequences may name other entries. 0 accepts any era. */
  readonly era: number;
}

/**
 * With `leader` or `follower`, a replica in that role has served the read. `gap` means that the leader no longer has the
 * messages, and `refused` that the reader should try another replica.
 */
const OUTCOMES = ["leader", "follower", "gap", "refused"] as const;

/** The end of a response. Its messages precede it, and are complete up to its position. */
export interface LogResponse extends LogPosition {
  readonly id: number;
  readonly outcome: (typeof OUTCOMES)[number];
  readonly era: number;
  /** The shard has certainly published nothing for this long. */
  readonly quietMs: number;
}

export function failedResponse(id: number, outcome: "gap" | "refused"): LogResponse {
  return { id, outcome, sequence: 0, index: 0, layoutVersion: 0, era: 0, quietMs: 0 };
}

export function writeLogRead(writer: ByteWriter, { id, shard, mode, after, era }: LogRead): void {
  for (const field of [id, shard, READ_MODES.indexOf(mode), after, era]) writer.varint(field);
}

/** Decodes a read. Throws `WireError` if it is malformed. */
export function readLogRead(reader: ByteReader): LogRead {
  const [id, shard, mode] = [reader.varint(), readShard(reader), READ_MODES[reader.varint()]];
  if (mode === undefined) throw new WireError("unknown mode of a message read", reader.offset);
  return { id, shard, mode, after: reader.varint(), era: reader.varint() };
}

export function writeLogResponse(writer: ByteWriter, response: LogResponse): void {
  const { id, outcome, layoutVersion, sequence, index, era, quietMs } = response;
  for (const field of [id, OUTCOMES.indexOf(outcome), layoutVersion, sequence, index, era, quietMs])
    writer.varint(field);
}

/** Decodes the end of a response. Throws `WireError` if it is malformed. */
export function readLogResponse(reader: ByteReader): LogResponse {
  const [id, outcome, layoutVersion] = [reader.varint(), OUTCOMES[reader.varint()], reader.varint()];
  if (outcome === undefined || (layoutVersion !== 0 && !isLayoutVersion(layoutVersion)))
    throw new WireError("invalid response to a message read", reader.offset);
  const [sequence, index] = [reader.varint(), reader.varint()];
  return { id, outcome, layoutVersion, sequence, index, era: reader.varint(), quietMs: reader.varint() };
}

/** Decodes a shard id. Throws `WireError` if it is out of range. */
export function readShard(reader: ByteReader): ShardId {
  const shard = reader.varint();
  if (shard >= SHARDS_MAX) throw new WireError("invalid shard", reader.offset);
  return shardId(shard);
}
