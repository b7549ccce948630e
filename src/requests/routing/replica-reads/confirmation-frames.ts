/**
 * The exchange that confirms a linearizable read at a local replica. One replica sends its term to another, which responds with its own
 * term, and with its commit index if it leads and the two are a quorum. Neither side keeps state for a request, and either frame may be lost.
 * @see docs/decisions/0001-request-lanes.md
 */
import type { ShardId } from "../../../foundation/base/ids.ts";
import { ByteReader } from "../../../foundation/encoding/byte-reader.ts";
import { readShardId } from "../../../foundation/encoding/id-codec.ts";
import type { Channel } from "../../../network/transport/channel.ts";
import { FRAME_CONFIRM_READ, FRAME_READ_CONFIRMED } from "../../../network/transport/format/frame-types.ts";
import { readQueries } from "../../../storage/shard-codec/query-codec.ts";
import { confirmRead, noteUses, type ReadConfirmation } from "../../replica/confirmed-reads.ts";
import type { Replicas } from "../../replica/shard-service.ts";
import { BATCH_REQUESTS_MAX, type RequestBatch } from "../batches/request-batch.ts";

export interface ConfirmationResponse extends ReadConfirmation {
  readonly shard: ShardId;
  /** The number that matches the response to its request. */
  readonly ticket: number;
}

/** Sends a request, or returns false if `channel` is full. `reportsUses` adds the queries, so the leader counts their keys as used. */
export function requestConfirmation(
  channel: Channel,
  batch: RequestBatch,
  ticket: number,
  term: number,
  reportsUses: boolean,
): boolean {
  const writer = channel.beginFrame(FRAME_CONFIRM_READ, "ahead");
  if (writer === null) return false;
  writer.varint(batch.shard);
  writer.varint(ticket);
  writer.varint(term);
  writer.varint(reportsUses ? batch.count : 0);
  if (reportsUses) writer.raw(batch.bytes);
  channel.endFrame();
  return true;
}

/** Responds to a request of another member. Throws `WireError` on damage. */
export function serveConfirmation(shards: Replicas, channel: Channel, body: Uint8Array): void {
  const reader = new ByteReader(body);
  const shard = readShardId(reader);
  const ticket = reader.varint();
  const { term, index, nowMs } = confirmRead(shards.group(shard), channel.remote.node, reader.varint());
  const count = reader.count(1, BATCH_REQUESTS_MAX);
  if (count > 0) noteUses(shards.machine(shard)?.cache, readQueries(reader, count));
  reader.expectEnd();
  const writer = channel.beginFrame(FRAME_READ_CONFIRMED, "ahead");
  if (writer === null) return;
  writer.varint(shard);
  writer.varint(ticket);
  writer.varint(term);
  writer.varint(index);
  writer.f64(nowMs);
  channel.endFrame();
}

/** Decodes a response frame. Throws `WireError` if it is malformed. */
export function readConfirmationResponse(body: Uint8Array): ConfirmationResponse {
  const reader = new ByteReader(body);
  const response = {
    shard: readShardId(reader),
    ticket: reader.varint(),
    term: reader.varint(),
    index: reader.varint(),
    nowMs: reader.f64(),
  };
  reader.expectEnd();
  return response;
}
