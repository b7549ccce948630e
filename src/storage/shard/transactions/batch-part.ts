/**
 * The requests of pipelines for one shard. They take effect in their order and at one moment, but each has its own limits and its own
 * outcome. Needs `SINCE.batches`.
 * @see docs/decisions/0083-order-across-shards.md
 */
import { type FieldReader, type FieldWriter, readList } from "../../../foundation/base/field-codec.ts";
import { listFor } from "../../../foundation/base/short-list.ts";
import { applyLogOp } from "../apply-log-op.ts";
import { NO_EVENTS } from "../effects/key-events.ts";
import { BY_VALUE } from "../effects/replication.ts";
import { effortOf } from "../execution/effort.ts";
import { nameOfCall } from "../execution/encoded-call.ts";
import { EFFORT_AT_ONCE_MAX } from "../execution/incremental.ts";
import { PREFETCHED_MAX, prefetchKeys } from "../key-prefetch.ts";
import type { LogOpSpec } from "../log-op-spec.ts";
import { ScanCursors } from "../queries/scan-cursors.ts";
import type { Query } from "../query.ts";
import type { Asked } from "../query-spec.ts";
import { querySpec } from "../query-table.ts";
import { type Reply, refusal, replyBytes } from "../reply.ts";
import type { ShardState } from "../shard-state.ts";
import { isBounded } from "./journaling.ts";
import type { PartReader } from "./own-parts.ts";
import { COMMAND, readStep, runStep, type Step, writeStep } from "./step.ts";
import {
  carryPart,
  growthOfPart,
  mayPartGrow,
  type Part,
  readPart,
  rewrittenByPart,
  TRANSACTION,
  type TransactionOp,
  transactionOp,
} from "./transaction.ts";

/** A step, or a transaction on this shard. It is encoded like a step. */
export type BatchRequest = Step | { readonly command: TransactionOp; readonly query: null };

export interface BatchPart {
  /** If this is null, all replicas run the reads, and store their replies. */
  readonly reader: PartReader | null;
  readonly requests: readonly BatchRequest[];
  /** The sender has its requests only in this form, and leaves `requests` and the steps of its operation empty. */
  readonly encoded?: { readonly count: number; readonly bytes: Uint8Array };
}

/** An operation with the part of a batch. Its `steps` are those of all requests, and it has no conditions. */
export interface WithBatch extends Part {
  readonly batch: BatchPart;
}

/**
 * The first element of the reply to a part. `[APPLIED, replies]` has null for the reads of a single replica. `[REFUSED, positions]` names
 * the requests that cannot be part of a batch now, and means that none was applied.
 */
export const OUTCOME = Object.freeze({ refused: 0, applied: 1 });

/** Stands for a reply that was too large to be stored. */
export const REPLY_DROPPED = refusal("ERR the reply is too large");

/** The most requests in one part. */
export const PART_REQUESTS_MAX = 2_048;
/** Replies up to this size are always stored. The larger ones of a part share a budget. */
const SMALL_REPLY_BYTES_MAX = 4 * 1024;
const LARGE_REPLIES_BYTES_MAX = 12 * 1024 * 1024;
/** A part is refused well below that budget, because earlier batches may still enlarge its values. */
const EXPECTED_REPLIES_BYTES_MAX = LARGE_REPLIES_BYTES_MAX / 3;
const PART_EFFORT_MAX = 16 * EFFORT_AT_ONCE_MAX;

export function writeBatchPart(writer: FieldWriter, { reader, requests, encoded }: BatchPart): void {
  writer.varint(reader?.id ?? 0);
  if (reader !== null) writer.hex64(reader.boot);
  // The length lets a replica copy the requests without decoding them. 0 means that it is unknown.
  writer.varint(encoded?.bytes.length ?? 0);
  writer.varint(encoded?.count ?? requests.length);
  if (encoded !== undefined) writer.raw(encoded.bytes);
  for (const request of requests)
    if (isTransaction(request)) {
      writer.u8(COMMAND);
      transactionOp.write(writer, request.command);
    } else writeStep(writer, request);
}

/** Reads a list of requests that has `bytes` behind its count, or 0 if that is unknown. */
export type RequestsReader = (bytes: number) => readonly BatchRequest[];

export function readBatchPart(
  reader: FieldReader,
  readRequests: RequestsReader = () => readList(reader, 2, readBatchRequest),
): WithBatch {
  const id = reader.varint();
  const own = id === 0 ? null : { id, boot: reader.bootNonce() };
  const requests = readRequests(reader.varint());
  if (requests.length > PART_REQUESTS_MAX) reader.fail(`a batch of ${requests.length} requests`);
  return withBatch({ reader: own, requests });
}

export function withBatch(batch: BatchPart): WithBatch {
  const { requests } = batch;
  const steps = requests.some(isTransaction) ? requests.flatMap(stepsOf) : (requests as readonly Step[]);
  return { batch, steps, conditions: [] };
}

export function readBatchRequest(reader: FieldReader): BatchRequest {
  if (reader.peek(0) !== COMMAND || reader.peek(1) !== TRANSACTION) return readStep(reader);
  reader.u8();
  reader.u8();
  return nestedTransaction(reader, readPart(reader));
}

/** Conditions are refused, because the locks of a batch do not cover them. */
export function nestedTransaction(reader: FieldReader, { steps, conditions }: Part): BatchRequest {
  if (conditions.length > 0) reader.fail("a transaction in a batch has no conditions");
  return { command: { type: "transaction", steps, conditions }, query: null };
}

export function isTransaction(request: BatchRequest): request is Exclude<BatchRequest, Step> {
  return request.command?.type === "transaction";
}

export function stepsOf(request: BatchRequest): readonly Step[] {
  return isTransaction(request) ? request.command.steps : [request];
}

/** The requests of one pipeline that uses only this shard. It waits for batches that hold its keys, but for no key lock. Reply: an {@link OUTCOME}. */
export interface PipelineOp extends WithBatch {
  readonly type: "pipeline";
}

export const PIPELINE = 240;

export const pipelineOp: LogOpSpec<PipelineOp> = {
  type: "pipeline",
  tags: [PIPELINE],
  applied: "once",
  write(writer, { batch }) {
    writer.u8(PIPELINE);
    writeBatchPart(writer, batch);
  },
  read: (reader) => ({ type: "pipeline", ...readBatchPart(reader) }),
  carry: carryPart,
  growth: growthOfPart,
  mayGrow: mayPartGrow,
  rewrites: rewrittenByPart,
  notifies: NO_EVENTS,
  replicates: BY_VALUE,
  apply(shard, { batch }, index) {
    if (shard.entryMeter.busy !== null) return shard.entryMeter.busy;
    const heavy = heavyRequests(shard, batch, index);
    if (heavy.length > 0) return [OUTCOME.refused, heavy];
    return [OUTCOME.applied, runRequests(shard, batch, index, true)];
  },
};

/** Returns the positions of the requests that would keep all replicas busy for long, or make them store large replies. */
export function heavyRequests(shard: ShardState, { reader, requests }: BatchPart, index: number): number[] {
  const heavy: number[] = [];
  let effort = 0;
  let bytes = 0;
  for (let position = 0; position < requests.length; position++) {
    const request = requests[position] as BatchRequest;
    if (request.query !== null && reader !== null) continue;
    const own = effortOfRequest(shard, request);
    const size =
      request.query === null || own > EFFORT_AT_ONCE_MAX ? 0 : largeReplyBytes(shard, request, index);
    const fits =
      own <= EFFORT_AT_ONCE_MAX &&
      effort + own <= PART_EFFORT_MAX &&
      bytes + size <= EXPECTED_REPLIES_BYTES_MAX;
    if (fits) {
      effort += own;
      bytes += size;
    } else heavy.push(position);
  }
  return heavy;
}

function effortOfRequest(shard: ShardState, request: BatchRequest): number {
  if (isTransaction(request))
    return request.command.steps.reduce((sum, step) => sum + effortOfRequest(shard, step), 0);
  const call = request.command ?? request.query;
  if (call?.type !== "call" || shard.commands.find(nameOfCall(call))?.effort === undefined) return 0;
  return effortOf(shard, call);
}

/** Returns the size that the reply to a read has now, or 0 if it is small. A read of a large collection is tried. */
function largeReplyBytes(shard: ShardState, read: Step, index: number): number {
  const query = read.query as Query;
  let bytes = 0;
  const key = (name: string): void => {
    bytes += shard.keyspace.get(name)?.valueBytes ?? 0;
  };
  querySpec(query).carry(query, { key, value() {} }, shard.commands);
  if (bytes > SMALL_REPLY_BYTES_MAX && query.type !== "get" && query.type !== "get-many") {
    const { hits, misses } = shard;
    shard.entryMeter.beginCommand();
    bytes = replyBytes(runStep({ shard, cursors: new ScanCursors() }, read, index));
    shard.hits = hits;
    shard.misses = misses;
  }
  return bytes > SMALL_REPLY_BYTES_MAX ? bytes : 0;
}

/**
 * Applies the requests, and returns the replies to store. `areSeparate` is false for a part of a batch across shards, which observers and
 * blocked clients see as one command.
 */
export function runRequests(
  shard: ShardState,
  part: BatchPart,
  index: number,
  areSeparate: boolean,
): Reply[] {
  const { reader, requests } = part;
  const own = reader === null ? undefined : shard.ownParts(reader);
  const asked: Asked = { shard, cursors: new ScanCursors() };
  const alone: Asked = { ...asked, isAlone: true };
  const stored = listFor<Reply>(requests.length);
  const replies = own === undefined ? stored : listFor<Reply>(requests.length);
  let largeBytes = 0;
  for (let position = 0; position < requests.length; position++) {
    const request = requests[position] as BatchRequest;
    if (position % PREFETCHED_MAX === 0) prefetchKeys(requests, position, shard.keyspace.byBytes);
    if (request.query !== null && reader !== null) {
      stored[position] = null;
      if (own === undefined) noteUse(shard, request.query);
      else
        replies[position] = readAside(
          alone,
          request.query,
          own.acceptsPacked(position),
          reader.id + position,
        );
      continue;
    }
    const reply = runRequest(asked, request, index, areSeparate);
    const bytes = typeof reply === "number" ? 0 : replyBytes(reply);
    const fits = bytes <= SMALL_REPLY_BYTES_MAX || largeBytes + bytes <= LARGE_REPLIES_BYTES_MAX;
    if (fits && bytes > SMALL_REPLY_BYTES_MAX) largeBytes += bytes;
    replies[position] = reply;
    stored[position] = fits ? reply : REPLY_DROPPED;
    if (!areSeparate || request.command === null) continue;
    shard.observers.commandEnded();
    if (shard.waits.count !== 0) shard.waits.serve();
  }
  own?.onApplied(replies);
  return stored;
}

/** Answers `query` on this replica alone, without the meter and the random numbers of the entry. `seed` takes the place of the latter. */
function readAside(asked: Asked, query: Query, acceptsPacked: boolean, seed: number): Reply {
  const { shard } = asked;
  const { hits, misses, ownReads } = shard;
  const isCall = query.type === "call";
  const form = isCall && acceptsPacked ? { type: query.type, args: query.args, acceptsPacked } : query;
  if (isCall) shard.fixSeed(seed);
  // Without a time of the caller, no answer waits for an expiry.
  const reply = shard.entry.aside(() => querySpec(form).answer(asked, form, null)) as Reply;
  if (isCall) shard.fixSeed(null);
  ownReads.hits += shard.hits - hits;
  ownReads.misses += shard.misses - misses;
  shard.hits = hits;
  shard.misses = misses;
  return reply;
}

function runRequest(asked: Asked, request: BatchRequest, index: number, isSeparate: boolean): Reply {
  const { shard } = asked;
  if (isTransaction(request)) {
    shard.entryMeter.beginCommand();
    return applyLogOp(transactionOp, shard, request.command, index);
  }
  // Such a step may belong to a request that other shards apply in any case.
  const isCertain = !isSeparate && isNeverRefused(request);
  if (isCertain || request.query !== null) shard.entryMeter.beginAccepted();
  else shard.entryMeter.beginCommand();
  const { mayOverfill } = shard;
  shard.mayOverfill ||= isCertain;
  const reply = runStep(asked, request, index);
  shard.mayOverfill = mayOverfill;
  return reply;
}

/** Whether no limit can refuse the write, once its leader has admitted it. Only such writes can make up a request across shards. */
export function isNeverRefused(step: Step): boolean {
  const { command } = step;
  return command?.type === "set" ? !command.returnOld : isBounded(step) || command?.type === "set-many";
}

/** Counts the keys of a read that another replica runs as used, because any replica may have to choose what to evict. */
function noteUse(shard: ShardState, query: Query): void {
  const spec = querySpec(query);
  if (shard.meter?.isNeeded !== true || !spec.uses) return;
  const key = (name: string): void => {
    const entry = shard.keyspace.get(name);
    if (entry !== undefined) shard.touch(entry);
  };
  spec.carry(query, { key, value() {} }, shard.commands);
}
