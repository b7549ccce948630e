/** Streams in dumps: entries, what is known of those that are gone, and consumer groups with what is pending. */
import { membersOf } from "../store/collections/ordered-page.ts";
import { Stream } from "../store/collections/stream.ts";
import { FIRST_ID, partsOf, type StreamId, streamId } from "../store/collections/stream-id.ts";
import { entriesUpTo } from "../store/collections/stream-progress.ts";
import type { Work } from "../store/work.ts";
import { bytesOfNumber } from "./little-endian.ts";
import { lengthText, stringText } from "./rdb-encoding.ts";
import { DamagedDump, type RdbReader } from "./rdb-reader.ts";
import { bytesOfId, idOfBytes, packedEntries, readEntries, type StreamEntry } from "./stream-entries.ts";

/** By RDB type: the form of a stream. Each adds to the one before. */
export const STREAM_FORMS: Readonly<Record<number, number>> = { 15: 1, 19: 2, 21: 3, 26: 4, 27: 5 };
/** Redis 7.0: what was deleted, and how much groups have read. */
const WITH_COUNTS = 2;
/** Redis 7.2: when a consumer last got something. */
const WITH_ACTIVITY = 3;
/** Redis 8.6: the ids by which producers avoid duplicates. They are not kept. */
const WITH_PRODUCERS = 4;
/** Redis 8.8: pending entries that XNACK released. They go to {@link RELEASED_CONSUMER}, since each needs an owner here. */
const WITH_RELEASED = 5;
export const RELEASED_CONSUMER = "";

/** As Redis has it by default. */
const LIST_ENTRIES_MAX = 100;
const LIST_BYTES_MAX = 4_096;
/** How many entries a group has read, where nobody can tell. */
const UNKNOWN = 2n ** 64n - 1n;
const ID_BYTES = 16;

/** In the form of Redis 7.0. */
export function* streamText(stream: Stream): Work<string> {
  const parts: string[] = [];
  const lists = yield* listsOf(stream);
  parts.push(lengthText(lists.length));
  for (const entries of lists) {
    const [first = FIRST_ID] = entries[0] ?? [];
    parts.push(stringText(bytesOfId(first)), stringText(packedEntries(entries, first)));
    yield;
  }
  const { lastId, firstId, maxDeletedId, entriesAdded, length, groups } = stream;
  parts.push(
    lengthText(length),
    idText(lastId),
    idText(firstId),
    idText(maxDeletedId),
    lengthText(entriesAdded),
  );
  parts.push(lengthText(groups.count));
  for (const { name, lastId, entriesRead } of groups.all()) {
    parts.push(stringText(name), idText(lastId), lengthText(entriesRead ?? UNKNOWN));
    const pending = groups.pending(name, {});
    parts.push(lengthText(pending.length));
    for (const { id, deliveredMs, deliveries } of pending)
      parts.push(bytesOfId(id), bytesOfNumber(deliveredMs, 8), lengthText(deliveries));
    parts.push(lengthText(groups.consumerCount(name)));
    for (const consumer of groups.consumersOf(name)) {
      const own = groups.pending(name, { consumer: consumer.name });
      parts.push(stringText(consumer.name), bytesOfNumber(consumer.seenMs, 8), lengthText(own.length));
      for (const { id } of own) parts.push(bytesOfId(id));
    }
  }
  return parts.join("");
}

function* listsOf(stream: Stream): Work<StreamEntry[][]> {
  const lists: StreamEntry[][] = [];
  let list: StreamEntry[] = [];
  let bytes = 0;
  for (const page of stream.entries.pages) {
    for (const { key, fields } of membersOf(page)) {
      if (list.length === 0 || list.length >= LIST_ENTRIES_MAX || bytes >= LIST_BYTES_MAX) {
        list = [];
        bytes = 0;
        lists.push(list);
      }
      list.push([key, fields]);
      for (const field of fields) bytes += field.length;
    }
    yield;
  }
  return lists;
}

export function readStream(reader: RdbReader, form: number): Stream {
  const stream = new Stream();
  for (let left = reader.count(); left > 0; left--) addEntries(stream, readEntries(reader));
  readStreamState(reader, stream, form);
  return stream;
}

export function addEntries(stream: Stream, entries: readonly StreamEntry[]): void {
  for (const [id, fields] of entries) {
    if (id <= stream.lastId) throw new DamagedDump("entries are out of order");
    stream.add(id, fields);
  }
}

/** Reads what follows the entries. May be repeated after a `TruncatedDump`. */
export function readStreamState(reader: RdbReader, stream: Stream, form: number): void {
  for (const { name } of stream.groups.all()) stream.groups.delete(name);
  const length = Number(reader.whole());
  const lastId = readId(reader);
  if (length !== stream.length || lastId < stream.lastId) throw new DamagedDump("entries are missing");
  stream.lastId = lastId;
  if (form >= WITH_COUNTS) {
    // The first id follows from the entries.
    readId(reader);
    stream.maxDeletedId = readId(reader);
    stream.entriesAdded = numberOf(reader);
  }
  for (let left = reader.count(); left > 0; left--) readGroup(reader, stream, form);
  if (form >= WITH_PRODUCERS) skipProducers(reader);
}

/** Two settings, each producer with its recent ids, and two counters. */
function skipProducers(reader: RdbReader): void {
  reader.whole();
  reader.whole();
  for (let producers = reader.count(); producers > 0; producers--) {
    reader.string();
    for (let ids = reader.count(); ids > 0; ids--) {
      reader.string();
      readId(reader);
    }
  }
  reader.whole();
  reader.whole();
}

function readGroup(reader: RdbReader, stream: Stream, form: number): void {
  const { groups } = stream;
  const name = reader.string();
  if (groups.find(name) !== undefined) throw new DamagedDump("a group comes twice");
  const lastId = readId(reader);
  const read = form >= WITH_COUNTS ? reader.whole() : entriesUpTo(stream, lastId);
  groups.save({ name, lastId, entriesRead: typeof read === "bigint" ? null : read });
  const pending = new Map<StreamId, readonly [deliveredMs: number, deliveries: number]>();
  for (let left = reader.count(); left > 0; left--) {
    const id = idOfBytes(reader.bytes(ID_BYTES));
    pending.set(id, [reader.moment(), numberOf(reader)]);
  }
  const readOwned = (consumer: string): void => {
    for (let own = reader.count(); own > 0; own--) {
      const id = idOfBytes(reader.bytes(ID_BYTES));
      const delivery = pending.get(id);
      if (delivery === undefined) throw new DamagedDump("a consumer owns what is not pending");
      const [deliveredMs, deliveries] = delivery;
      reader.budget.expand(name.length + consumer.length);
      groups.savePending(name, { id, consumer, deliveredMs, deliveries });
      pending.delete(id);
    }
  };
  for (let left = reader.count(); left > 0; left--) {
    const consumer = reader.string();
    const seenMs = reader.moment();
    const activeMs = form >= WITH_ACTIVITY ? reader.momentOrNull() : seenMs;
    reader.budget.expand(name.length);
    groups.saveConsumer(name, { name: consumer, seenMs, activeMs });
    readOwned(consumer);
  }
  if (form >= WITH_RELEASED) {
    if (pending.size > 0 && groups.findConsumer(name, RELEASED_CONSUMER) === undefined)
      groups.saveConsumer(name, { name: RELEASED_CONSUMER, seenMs: 0, activeMs: null });
    readOwned(RELEASED_CONSUMER);
  }
  if (pending.size > 0) throw new DamagedDump("a pending entry has no consumer");
}

/** Both numbers of an id. */
function idText(id: StreamId): string {
  const [ms, sequence] = partsOf(id);
  return lengthText(ms) + lengthText(sequence);
}

function readId(reader: RdbReader): StreamId {
  const ms = reader.whole();
  return streamId(ms, reader.whole());
}

function numberOf(reader: RdbReader): number {
  const value = reader.whole();
  if (typeof value === "bigint") throw new DamagedDump("a number is too large");
  return value;
}
