/** The requests that a consumer of the change stream sends to nodes, and their responses. Needs `SINCE.changeStream`. */
import { isBytes } from "../../../foundation/base/arguments.ts";
import { isHex64, type NodeId, SHARDS_MAX, type ShardId } from "../../../foundation/base/ids.ts";
import { KEY_BYTES_MAX } from "../../../foundation/base/limits.ts";
import { WireError } from "../../../foundation/encoding/wire-error.ts";
import type { Mark } from "../format/entry-frame.ts";

export const METHOD_CHANGES = "changes.stream";

/** A read that finds nothing new is answered after this time. */
export const READ_WAIT_MS = 1_000;
export const PREFIXES_MAX = 256;

export interface ShardRead extends Mark {
  readonly shard: ShardId;
  /** Bytes of the next frame that the consumer already has from this node. */
  readonly skipBytes: number;
  /** Parts of the next entry, if it is a large one, that come before those bytes. Releases before 0.7.0 ignore it. */
  readonly skipParts?: number;
  /** A later mark from which the consumer has applied something. It must belong to the same history. */
  readonly witness: Mark | null;
}

export interface ReadRequest {
  readonly type: "read";
  readonly shards: readonly ShardRead[];
  /** For each shard. */
  readonly bytesMax: number;
  /** Binary strings; null: all keys. */
  readonly prefixes: readonly string[] | null;
  /** Writes to these shards wait while the consumer is far behind. */
  readonly slowsWriters: boolean;
  /** Releases before 0.6.0 ignore it. @see StreamOptions.takesLargeEntries */
  readonly takesLargeEntries?: true;
}

export type RequestBody =
  | ReadRequest
  /** Responds with a mark that includes every acknowledged write, and both sides of every transaction that was decided. */
  | {
      readonly type: "barrier";
      readonly shards: readonly ShardId[];
      /** Of a consumer that slows the writers: how far it has read each of the shards, where it reads them. */
      readonly holds: readonly (number | null)[] | null;
    }
  | {
      readonly type: "begin-snapshot";
      readonly shard: ShardId;
      readonly prefixes: readonly string[] | null;
      readonly slowsWriters: boolean;
    }
  /** Responds with the next bytes of the snapshot, or null at its end. */
  | { readonly type: "snapshot"; readonly shard: ShardId }
  /** Ends the consumer's waiting read at once. */
  | { readonly type: "wake" }
  | { readonly type: "close" };

/** `consumer`: a name that the consumer chose, and no other has. */
export type ChangeRequest = RequestBody & { readonly consumer: string };

/** The state of a shard when it passed a barrier. */
export interface Barrier extends Mark {
  readonly timeMs: number;
  /** The number of shards that it is one of; 0 in a shard of the founding that has never split. */
  readonly splitCount: number;
}

/** The hold of a consumer on a shard whose birth it has not received yet: on all frames that are left. */
export const HOLD_ALL = 0;

/** What a node responds about one shard. A read leaves out the shards that have nothing new. */
export type ShardResponse = { readonly shard: ShardId } & (
  | { readonly status: "frames"; readonly bytes: Uint8Array }
  | ({ readonly status: "mark" } & Barrier)
  | { readonly status: "elsewhere"; readonly leader: NodeId | null }
  | { readonly status: "compacted" | "forked" }
);

type Fields = Readonly<Record<string, unknown>>;

/** Whether `request` can make writers wait. */
export function slowsWriters(request: ChangeRequest): boolean {
  if (request.type === "barrier") return request.holds !== null;
  return (request.type === "read" || request.type === "begin-snapshot") && request.slowsWriters;
}

/** Throws `WireError` if `params` are not a request. */
export function readRequest(params: unknown): ChangeRequest {
  if (!isFields(params) || !isString(params.consumer, 128) || !isRequestBody(params))
    throw new WireError("malformed request for the change stream", 0);
  return params as unknown as ChangeRequest;
}

/** Throws `WireError` if `value` is not a list of responses. */
export function readResponses(value: unknown): readonly ShardResponse[] {
  if (!isListOf(value, SHARDS_MAX, isResponse))
    throw new WireError("malformed response of the change stream", 0);
  return value as readonly ShardResponse[];
}

function isRequestBody({ type, shard, shards, bytesMax, prefixes, slowsWriters, holds }: Fields): boolean {
  const hasPrefixes =
    prefixes === null || isListOf(prefixes, PREFIXES_MAX, (each) => isString(each, KEY_BYTES_MAX));
  if (type === "read")
    return (
      isListOf(shards, SHARDS_MAX, isShardRead) &&
      isNatural(bytesMax) &&
      hasPrefixes &&
      typeof slowsWriters === "boolean"
    );
  if (type === "barrier")
    return (
      isListOf(shards, SHARDS_MAX, isShard) &&
      (holds === null || isListOf(holds, SHARDS_MAX, (each) => each === null || isNatural(each)))
    );
  if (type === "begin-snapshot") return isShard(shard) && hasPrefixes && typeof slowsWriters === "boolean";
  return type === "snapshot" ? isShard(shard) : type === "wake" || type === "close";
}

function isShardRead(read: unknown): boolean {
  if (!isFields(read) || !isShard(read.shard) || !isNatural(read.skipBytes)) return false;
  if (read.skipParts !== undefined && !isNatural(read.skipParts)) return false;
  return isMark(read) && (read.witness === null || isMark(read.witness));
}

function isResponse(response: unknown): boolean {
  if (!isFields(response) || !isShard(response.shard)) return false;
  const { status, bytes, leader, timeMs, splitCount } = response;
  if (status === "frames") return isBytes(bytes);
  if (status === "mark")
    return isMark(response) && isNatural(timeMs) && isNatural(splitCount) && splitCount <= SHARDS_MAX;
  if (status === "elsewhere") return leader === null || (typeof leader === "string" && isHex64(leader));
  return status === "compacted" || status === "forked";
}

function isMark(mark: unknown): boolean {
  return isFields(mark) && isNatural(mark.sequence) && isNatural(mark.check);
}

function isShard(value: unknown): boolean {
  return isNatural(value) && value < SHARDS_MAX;
}

function isNatural(value: unknown): value is number {
  return typeof value === "number" && Number.isSafeInteger(value) && value >= 0;
}

function isString(value: unknown, lengthMax: number): boolean {
  return typeof value === "string" && value.length <= lengthMax;
}

function isFields(value: unknown): value is Fields {
  return typeof value === "object" && value !== null;
}

function isListOf(value: unknown, lengthMax: number, isItem: (item: unknown) => boolean): boolean {
  return Array.isArray(value) && value.length <= lengthMax && value.every(isItem);
}
