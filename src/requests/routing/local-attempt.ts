/** An attempt of a request at the replica on this node. */
import type { ShardId } from "../../foundation/base/ids.ts";
import { ByteWriter } from "../../foundation/encoding/byte-writer.ts";
import type { Replicas } from "../replica/shard-service.ts";
import type { RequestEncoder } from "./forwarding.ts";
import type { PendingRequest } from "./pending-request.ts";

const writer = new ByteWriter(4_096);

export function attemptLocally(
  shards: Replicas,
  shard: ShardId,
  request: PendingRequest,
  encoder: RequestEncoder,
): void {
  if (request.query !== null) {
    shards.read(shard, request.query, request);
    return;
  }
  writer.reset();
  encoder.encode(request, writer);
  // A copy, because a callback may send another request, and so reuse the writer, before the shard has taken this one.
  shards.propose(shard, writer.copy(), request);
}
