/**
 * Builds the batches that a merging child sends to its parent. A walk visits the child's keys in the order of their creation.
 * Each step first sends the changes to keys that were already copied, and then continues the walk. No snapshot has to stay open,
 * and a key that changes often is sent once per step.
 *
 * @see docs/decisions/0062-splits-and-merges.md
 */
import { shardId } from "../../foundation/base/ids.ts";
import type { CacheMachine } from "../../storage/shard/cache-machine.ts";
import {
  type ChangeRecord,
  type CommandRecord,
  type ExpireRecord,
  LEASED_EXPIRY_MS,
} from "../../storage/shard/changes/change-record.ts";
import { leaseRecordBytes } from "../../storage/shard/locks/lease-records.ts";
import { lockRecordBytes } from "../../storage/shard/locks/lock-records.ts";
import type { CopyBatch, SideRecord } from "../../storage/shard/merge/child-copy.ts";
import type { CopyPosition } from "../../storage/shard/merge/merge-state.ts";
import { replyBytes } from "../../storage/shard/reply.ts";
import { NO_MOMENT } from "../../storage/store/clock-marks.ts";
import type { Entry } from "../../storage/store/keyspace.ts";
import { collectionKindOf, kindOf, plainBytesOf } from "../../storage/store/value-table.ts";
import { FrameSplitter } from "../../streams/changes/format/change-frame.ts";
import { readEntryFrame } from "../../streams/changes/format/entry-frame.ts";
import type { ChangeLog } from "../../streams/changes/stream/change-log.ts";

/** The target size of a batch, chosen so that applying one takes a few milliseconds. */
const BATCH_BYTES = 256 * 1024;
/**
 * The overhead that is counted for each record in addition to its key and value. It limits the number of small records in a
 * batch.
 */
const RECORD_BYTES = 128;
/** A string up to this length is sent whole, whichever command changed it. */
const WHOLE_STRING_BYTES_MAX = 1_024;
/** A placeholder for the shard and sequence number of a change record, which a copy does not use. */
const ORIGIN = Object.freeze({ shard: shardId(0), sequence: 0 });

export type BatchContent = Pick<CopyBatch, "records" | "deadlines" | "sideRecords"> & {
  readonly bytes: number;
};

/** A record, and the machine time at which its key expires. The time is 0 for a key without expiry. */
type Item = readonly [record: ChangeRecord, deadlineMs: number];

export interface CopyStep {
  /** The batches to send, of which there is at least one. Later writes to the shard do not affect them. */
  readonly batches: Iterable<BatchContent>;
  /** The position of the copy after the last batch. */
  readonly position: CopyPosition;
}

/** The position of an empty copy. */
export function startOfCopy({ revision }: CacheMachine, { head }: ChangeLog): CopyPosition {
  return { sequence: head.sequence, check: head.check, walkedTo: 0, walkEnd: revision, revision };
}

export function isWalked({ walkedTo, walkEnd }: CopyPosition): boolean {
  return walkedTo >= walkEnd;
}

/**
 * Returns the next step of a copy that is at `from`. `log` must still hold the changes since then. The last step of a retired
 * shard also carries its other state, such as scripts, locks and waiters.
 */
export function nextStep(cache: CacheMachine, log: ChangeLog, from: CopyPosition): CopyStep {
  const items = changesSince(cache, log, from);
  const walkedTo = walk(cache, from, items);
  const position = { ...startOfCopy(cache, log), walkedTo, walkEnd: from.walkEnd };
  const isLast = cache.merger.state.isRetired && isWalked(position);
  return { batches: inBatches(items, isLast ? cache.merger.sideRecords() : []), position };
}

function changesSince(cache: CacheMachine, log: ChangeLog, from: CopyPosition): Item[] {
  const items: Item[] = [];
  /** The records to replay for each changed key, or null if the key is sent whole. */
  const changed = new Map<string, (CommandRecord | ExpireRecord)[] | null>();
  for (const record of recordsSince(log, from.sequence)) {
    if (record.type === "clear") items.push([{ ...record, keys: null }, 0]);
    if (!("key" in record)) continue;
    const earlier = changed.get(record.key);
    const isPartial =
      record.type === "expire" || (record.type === "command" && bytesOf(record) <= BATCH_BYTES);
    if (earlier === null || !isPartial || record.expiresAtMs === LEASED_EXPIRY_MS)
      changed.set(record.key, null);
    else if (earlier === undefined) changed.set(record.key, [record]);
    else earlier.push(record);
  }
  const { keys } = cache.merger;
  for (const [key, records] of changed) {
    const entry = keys.get(key);
    if (entry === undefined) items.push([{ type: "delete", ...ORIGIN, key, reason: "deleted" }, 0]);
    if (
      entry === undefined ||
      (entry.createdRevision > from.walkedTo && entry.createdRevision <= from.walkEnd)
    )
      continue;
    const isSmall = entry.isString && entry.valueBytes <= WHOLE_STRING_BYTES_MAX;
    if (records === null || isSmall || entry.createdRevision > from.revision)
      items.push(wholeKey(cache, key, entry));
    else for (const record of records) items.push([record, entry.hasExpiry ? keys.expiryOf(entry) : 0]);
  }
  return items;
}

function* recordsSince(log: ChangeLog, sequence: number): Generator<ChangeRecord, void> {
  for (const run of log.framesAfter(sequence, Number.MAX_SAFE_INTEGER))
    for (const frame of new FrameSplitter().push(run))
      for (const { records } of readEntryFrame(frame).groups) yield* records;
}

/** Adds the next keys to `items`, and returns how far the walk has come. It gets at least half of a step, so that changes cannot starve it. */
function walk(cache: CacheMachine, { walkedTo, walkEnd }: CopyPosition, items: Item[]): number {
  const cursor = cache.merger.keys.cursor(walkedTo);
  let passed = walkedTo;
  const changedBytes = items.reduce((sum, [record]) => sum + bytesOf(record), 0);
  for (let bytes = 0; bytes < Math.max(BATCH_BYTES, changedBytes);) {
    if (passed >= walkEnd || !cursor.next() || cursor.entry.createdRevision > walkEnd) return walkEnd;
    const item = wholeKey(cache, cursor.key, cursor.entry);
    items.push(item);
    bytes += bytesOf(item[0]);
    passed = cursor.entry.createdRevision;
  }
  return passed;
}

function wholeKey({ merger: { keys }, clockMarks }: CacheMachine, key: string, entry: Entry): Item {
  const { value, version, hasExpiry } = entry;
  const deadlineMs = hasExpiry ? keys.expiryOf(entry) : 0;
  const momentMs = hasExpiry ? keys.momentOf(entry) : 0;
  const wallMs = Math.min(
    Math.max(1, Math.round(deadlineMs + (clockMarks?.epochMs ?? 0))),
    Number.MAX_SAFE_INTEGER,
  );
  const expiresAtMs = hasExpiry && momentMs === NO_MOMENT ? wallMs : momentMs;
  return [
    { type: "set", ...ORIGIN, key, version, expiresAtMs, value: kindOf(value).freeze(value) },
    deadlineMs,
  ];
}

function* inBatches(
  items: readonly Item[],
  sideRecords: readonly SideRecord[],
): Generator<BatchContent, void> {
  const empty = () => ({
    records: [] as ChangeRecord[],
    deadlines: [] as number[],
    sideRecords: [] as SideRecord[],
    bytes: 0,
  });
  let batch = empty();
  /** Ends the batch if it cannot take `bytes` more. */
  function* reserve(bytes: number): Generator<BatchContent, void> {
    if (batch.bytes > 0 && batch.bytes + bytes > 2 * BATCH_BYTES) {
      yield batch;
      batch = empty();
    }
    batch.bytes += bytes;
  }
  for (const [whole, deadlineMs] of items)
    for (const record of partsOf(whole)) {
      yield* reserve(bytesOf(record));
      batch.records.push(record);
      if ("expiresAtMs" in record && record.expiresAtMs !== 0) batch.deadlines.push(deadlineMs);
    }
  for (const record of sideRecords) {
    yield* reserve(sideBytesOf(record));
    batch.sideRecords.push(record);
  }
  yield batch;
}

function* partsOf(record: ChangeRecord): Generator<ChangeRecord, void> {
  if (
    record.type !== "set" ||
    typeof record.value === "string" ||
    plainBytesOf(record.value) <= BATCH_BYTES
  ) {
    yield record;
    return;
  }
  let isFirst = true;
  for (const value of collectionKindOf(record.value).split(record.value, BATCH_BYTES, true)) {
    yield isFirst ? { ...record, value } : { type: "more", ...ORIGIN, key: record.key, value };
    isFirst = false;
  }
}

function bytesOf(record: ChangeRecord): number {
  const own = RECORD_BYTES + ("key" in record ? record.key.length : 0);
  if (record.type === "command") return own + lengthOf(record.commands.flat());
  return own + ("value" in record ? plainBytesOf(record.value) : 0);
}

function sideBytesOf(record: SideRecord): number {
  if (record.type === "script") return RECORD_BYTES + record.source.length;
  if (record.type === "absence") return RECORD_BYTES + record.key.length;
  if (record.type === "wait") return RECORD_BYTES + lengthOf(record.args) + replyBytes(record.answer);
  if (record.type === "lease") return leaseRecordBytes(record);
  return RECORD_BYTES + (record.type === "lock" ? lockRecordBytes(record) : 0);
}

function lengthOf(texts: readonly string[]): number {
  return texts.reduce((sum, { length }) => sum + length, 0);
}
