/** The requests that a consumer of the change stream sends to nodes, and their responses. */
import { type NodeId, SHARDS_MAX, type ShardId } from "../../../foundation/base/ids.ts";
import { KEY_BYTES_MAX } from "../../../foundation/base/limits.ts";
import * as wire from "../../../foundation/encoding/wire.ts";
import { defineCall } from "../../../network/transport/call.ts";
import type { Mark } from "../format/entry-frame.ts";

/** A read that finds nothing new is answered after this time. */
export const READ_WAIT_MS = 1_000;
export const PREFIXES_MAX = 256;

export interface ShardRead extends Mark {
  readonly shard: ShardId;
  /** Bytes of the next frame that the consumer already has from this node. */
  readonly skipBytes: number;
  /** Parts of the next entry, if it is a large one, that come before those bytes. */
  readonly skipParts?: number;
  /** A later mark from which the consumer has applied something. It must belong to the same history. */
  readonly witness: Mark | null;
}

export interface ReadRequest {
  readonly type: "read";
  readonly shards: readonly ShardRead[];
  /** The maximum size of the response for each shard. */
  readonly bytesMax: number;
  /** The prefixes of the wanted keys as binary strings, or null for all keys. */
  readonly prefixes: readonly string[] | null;
  /** Whether writes to these shards wait while the consumer is far behind. */
  readonly slowsWriters: boolean;
  /** Whether the consumer accepts large entries. @see StreamOptions.takesLargeEntries */
  readonly takesLargeEntries?: true;
  /** Whether the consumer is still busy with its copy, and may fall behind again. */
  readonly isCopying?: true;
}

export type RequestBody =
  | ReadRequest
  /** Responds with a mark that includes every acknowledged write, and both sides of every transaction that was decided. */
  | {
      readonly type: "barrier";
      readonly shards: readonly ShardId[];
      /** How far a consumer that slows the writers has read each of the shards. It is null for other consumers. */
      readonly holds: readonly (number | null)[] | null;
    }
  | {
      readonly type: "begin-snapshot";
      readonly shard: ShardId;
      readonly prefixes: readonly string[] | null;
      readonly slowsWriters: boolean;
      /** @see StreamOptions.pacesWriters */
      readonly pacesWriters?: true;
    }
  /** Responds with the next bytes of the snapshot, or null at its end. */
  | { readonly type: "snapshot"; readonly shard: ShardId }
  /** Ends the consumer's waiting read at once. */
  | { readonly type: "wake" }
  | { readonly type: "close" };

/** A request with the unique name that its consumer has chosen. */
export type ChangeRequest = RequestBody & { readonly consumer: string };

/** The state of a shard when it passed a barrier. */
export interface Barrier extends Mark {
  readonly timeMs: number;
  /** The shard count of this shard's layout, or 0 in a founding shard that has never split. */
  readonly splitCount: number;
}

/** The hold that retains all remaining frames, for a shard whose creation the consumer has not received yet. */
export const HOLD_ALL = 0;

/** A node's response for one shard. A read leaves out the shards that have nothing new. */
export type ShardResponse = { readonly shard: ShardId } & (
  | { readonly status: "frames"; readonly bytes: Uint8Array }
  | ({ readonly status: "mark" } & Barrier)
  | { readonly status: "elsewhere"; readonly leader: NodeId | null }
  | { readonly status: "compacted" | "forked" }
);

/** Whether `request` can make writers wait. */
export function slowsWriters(request: ChangeRequest): boolean {
  if (request.type === "barrier") return request.holds !== null;
  if (request.type === "begin-snapshot" && request.pacesWriters === true) return true;
  return (request.type === "read" || request.type === "begin-snapshot") && request.slowsWriters;
}

const MARK = { sequence: wire.natural, check: wire.natural };
const SELECTION = {
  prefixes: wire.nullable(wire.list(wire.stringUpTo(KEY_BYTES_MAX), PREFIXES_MAX)),
  slowsWriters: wire.boolean,
};
const SHARD_READ = wire.record({
  ...MARK,
  shard: wire.shardId,
  skipBytes: wire.natural,
  skipParts: wire.optional(wire.natural),
  witness: wire.nullable(wire.record(MARK)),
});
const REQUEST: wire.Codec<ChangeRequest> = wire.union(
  "type",
  { consumer: wire.stringUpTo(128) },
  {
    read: {
      ...SELECTION,
      shards: wire.list(SHARD_READ, SHARDS_MAX),
      bytesMax: wire.natural,
      takesLargeEntries: wire.optional(wire.oneOf([true])),
      isCopying: wire.optional(wire.oneOf([true])),
    },
    barrier: {
      shards: wire.list(wire.shardId, SHARDS_MAX),
      holds: wire.nullable(wire.list(wire.nullable(wire.natural), SHARDS_MAX)),
    },
    "begin-snapshot": { ...SELECTION, shard: wire.shardId, pacesWriters: wire.optional(wire.oneOf([true])) },
    snapshot: { shard: wire.shardId },
    wake: {},
    close: {},
  },
);
const RESPONSE: wire.Codec<ShardResponse> = wire.union(
  "status",
  { shard: wire.shardId },
  {
    frames: { bytes: wire.bytes },
    mark: { ...MARK, timeMs: wire.natural, splitCount: wire.shardCount },
    elsewhere: { leader: wire.nullable(wire.nodeId) },
    compacted: {},
    forked: {},
  },
);

/** Decodes the response to a read, a barrier or the beginning of a snapshot. Throws `WireError`. */
export const readResponses = wire.list(RESPONSE, SHARDS_MAX).decode;

/** The RPC of the change stream. The form of the response depends on the request, so the consumer decodes it. */
export const CHANGES = defineCall("changes.stream", {
  request: REQUEST,
  response: wire.unchecked(),
  isForClients: true,
  isTransfer: true,
});
