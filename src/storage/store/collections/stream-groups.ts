/**
 * The consumer groups of one stream: how far each has read, its consumers, and its pending entries, which were delivered
 * and not acknowledged yet. All of it lies in one ordered table:
 *
 *   g GROUP                 how far it has read
 *   c GROUP consumer        when it was seen and served
 *   p GROUP id              a pending entry: to whom it was delivered, when and how often
 *   o GROUP CONSUMER id     the same entry as one of its owner's
 *
 * Names in capitals follow their length, so that whatever belongs to one of them is one range.
 */

import { NumberReader, numberText } from "./number-text.ts";
import type { Fields, OrderedMember } from "./ordered-page.ts";
import { OrderedTable, type PageLimits } from "./ordered-table.ts";
import { type StreamId, streamId } from "./stream-id.ts";

export const GROUP_PAGES: PageLimits = { membersMax: 32, bytesMax: 2_048 };
/** Greater than any character of a key. */
const END = "\u0100";
/** Fewer pending entries lie on a few pages, so their count is not worth its memory. */
const KEPT_COUNT_MIN = 64;

export interface StreamGroup {
  readonly name: string;
  /** The entry that was delivered last. */
  lastId: StreamId;
  /** Entries that it has read since the first one ever; null: nobody can tell. */
  entriesRead: number | null;
}

export interface StreamConsumer {
  readonly name: string;
  /** Wall-clock milliseconds, as all times here. */
  seenMs: number;
  /** When it last got an entry; null: never. */
  activeMs: number | null;
}

export interface PendingEntry {
  readonly id: StreamId;
  readonly consumer: string;
  readonly deliveredMs: number;
  readonly deliveries: number;
}

/** Which pending entries are meant. */
export interface PendingRange {
  /** Left out: those of all consumers. */
  readonly consumer?: string;
  /** Left out: from the first on. */
  readonly from?: StreamId;
}

export class StreamGroups {
  readonly table: OrderedTable;
  /** The large numbers of pending entries that have been counted, by prefix. Every change updates them. */
  #counts: Map<string, number> | null = null;

  constructor(table = new OrderedTable(GROUP_PAGES)) {
    this.table = table;
  }

  find(name: string): StreamGroup | undefined {
    const value = this.#valueOf(`g${name}`);
    return value === undefined ? undefined : groupOf(name, value);
  }

  /** Adds the group, or keeps what has changed of it. */
  save({ name, lastId, entriesRead }: StreamGroup): void {
    this.#put(`g${name}`, lastId + numberOrNull(entriesRead));
  }

  /** Removes a group with everything that belongs to it. Returns whether there was one. */
  delete(name: string): boolean {
    if (!this.table.delete(`g${name}`)) return false;
    this.forgetCounts();
    for (const kind of ["c", "p", "o"]) this.#deleteAll(kind + lengthened(name));
    return true;
  }

  all(): StreamGroup[] {
    return this.#list("g", groupOf);
  }

  get count(): number {
    return this.#count("g");
  }

  /** Consumers of all groups together. */
  get allConsumerCount(): number {
    return this.#count("c");
  }

  findConsumer(group: string, name: string): StreamConsumer | undefined {
    const value = this.#valueOf(`c${lengthened(group)}${name}`);
    return value === undefined ? undefined : consumerOf(name, value);
  }

  saveConsumer(group: string, { name, seenMs, activeMs }: StreamConsumer): void {
    this.#put(`c${lengthened(group)}${name}`, numberText(seenMs) + numberOrNull(activeMs));
  }

  /** Removes a consumer with its pending entries. Returns how many these were. */
  deleteConsumer(group: string, name: string): number {
    const owned: string[] = [];
    const prefix = pendingPrefix(group, name);
    this.#visit(prefix, "", (id) => owned.push(pendingPrefix(group, undefined) + id) > 0);
    this.table.deleteAll(owned);
    this.#adjust(group, undefined, -owned.length);
    this.#counts?.delete(prefix);
    this.#deleteAll(prefix);
    this.table.delete(`c${lengthened(group)}${name}`);
    return owned.length;
  }

  consumersOf(group: string): StreamConsumer[] {
    return this.#list(`c${lengthened(group)}`, consumerOf);
  }

  /** Returns the first consumer whose name is at least `from`. */
  consumerFrom(group: string, from: string): StreamConsumer | undefined {
    const prefix = `c${lengthened(group)}`;
    const found = this.table.firstFrom(prefix + from);
    return found?.key.startsWith(prefix)
      ? consumerOf(found.key.slice(prefix.length), valueIn(found))
      : undefined;
  }

  consumerCount(group: string): number {
    return this.#count(`c${lengthened(group)}`);
  }

  findPending(group: string, id: StreamId): PendingEntry | undefined {
    return pendingIn(id, this.table.get(`p${lengthened(group)}${id}`));
  }

  /** Makes `entry` pending, or gives it to another consumer if it is already. */
  savePending(group: string, entry: PendingEntry): void {
    const { id, consumer, deliveredMs, deliveries } = entry;
    const value = numberText(deliveredMs) + numberText(deliveries) + consumer;
    const before = pendingIn(id, this.table.set(`p${lengthened(group)}${id}`, ["", value]));
    if (before?.consumer === consumer) return;
    if (before !== undefined) this.table.delete(ownKey(group, before));
    this.#put(ownKey(group, entry), "");
    this.#adjust(group, before?.consumer, before === undefined ? 1 : -1);
    this.#adjust(group, consumer, 1);
  }

  /** Returns whether it was pending. */
  deletePending(group: string, id: StreamId): boolean {
    const entry = pendingIn(id, this.table.take(`p${lengthened(group)}${id}`));
    if (entry === undefined) return false;
    this.table.delete(ownKey(group, entry));
    this.#adjust(group, undefined, -1);
    this.#adjust(group, entry.consumer, -1);
    return true;
  }

  /** How many entries are pending, of one consumer or of all. */
  pendingCount(group: string, consumer?: string): number {
    const prefix = pendingPrefix(group, consumer);
    const count = this.#counts?.get(prefix) ?? this.#count(prefix);
    if (count >= KEPT_COUNT_MIN) this.#counts = (this.#counts ?? new Map()).set(prefix, count);
    return count;
  }

  /** Must be called after a direct change of {@link table}. */
  forgetCounts(): void {
    this.#counts = null;
  }

  #adjust(group: string, consumer: string | undefined, change: number): void {
    if (this.#counts === null) return;
    const prefix = pendingPrefix(group, consumer);
    const count = (this.#counts.get(prefix) ?? Number.NEGATIVE_INFINITY) + change;
    if (count >= KEPT_COUNT_MIN) this.#counts.set(prefix, count);
    else this.#counts.delete(prefix);
  }

  /** Visits pending entries in order, until `visit` returns false. Nothing must change meanwhile. */
  visitPending(
    group: string,
    { consumer, from = "" }: PendingRange,
    visit: (entry: PendingEntry) => boolean,
  ): void {
    this.#visit(pendingPrefix(group, consumer), from, (id, value) => {
      const entry = consumer === undefined ? pendingOf(id, value) : this.findPending(group, id);
      return entry === undefined || visit(entry);
    });
  }

  /** The first `count` pending entries; left out: all. */
  pending(group: string, range: PendingRange, count = Number.POSITIVE_INFINITY): PendingEntry[] {
    const entries: PendingEntry[] = [];
    this.visitPending(group, range, (entry) => entries.push(entry) < count);
    return entries;
  }

  /** The first pending entry from `from` on. */
  firstPending(group: string, from: StreamId = ""): PendingEntry | undefined {
    return this.pending(group, { from }, 1)[0];
  }

  /** The pending entry with the greatest id. */
  lastPending(group: string): PendingEntry | undefined {
    const prefix = pendingPrefix(group, undefined);
    const last = this.table.lastUpTo(prefix + END);
    return last?.key.startsWith(prefix) ? pendingOf(last.key.slice(prefix.length), valueIn(last)) : undefined;
  }

  #valueOf(key: string): string | undefined {
    return this.table.get(key)?.[1];
  }

  #put(key: string, value: string): void {
    this.table.set(key, ["", value]);
  }

  #count(prefix: string): number {
    return this.table.countRange(prefix, prefix + END);
  }

  #deleteAll(prefix: string): void {
    this.table.deleteRange(prefix, prefix + END);
  }

  #list<Item>(prefix: string, itemOf: (name: string, value: string) => Item): Item[] {
    const items: Item[] = [];
    this.#visit(prefix, "", (name, value) => items.push(itemOf(name, value)) > 0);
    return items;
  }

  #visit(prefix: string, from: string, visit: (rest: string, value: string) => boolean): void {
    this.table.ascend(prefix + from, (member) => {
      return member.key.startsWith(prefix) && visit(member.key.slice(prefix.length), valueIn(member));
    });
  }
}

function valueIn({ fields }: OrderedMember): string {
  return fields[1] as string;
}

function lengthened(name: string): string {
  return numberText(name.length) + name;
}

function pendingPrefix(group: string, consumer: string | undefined): string {
  return consumer === undefined ? `p${lengthened(group)}` : `o${lengthened(group)}${lengthened(consumer)}`;
}

function ownKey(group: string, { consumer, id }: PendingEntry): string {
  return pendingPrefix(group, consumer) + id;
}

/** One more, for the counters of a stream. Clients can set them, so they stop at the largest number that can be stored. */
export function incremented(counter: number): number {
  return Math.min(counter + 1, Number.MAX_SAFE_INTEGER);
}

function numberOrNull(value: number | null): string {
  return numberText(value === null ? 0 : value + 1);
}

function groupOf(name: string, value: string): StreamGroup {
  const reader = new NumberReader(value);
  return { name, lastId: streamId(reader.next(), reader.next()), entriesRead: nextOrNull(reader) };
}

function consumerOf(name: string, value: string): StreamConsumer {
  const reader = new NumberReader(value);
  return { name, seenMs: reader.nextNumber(), activeMs: nextOrNull(reader) };
}

function pendingIn(id: StreamId, fields: Fields | undefined): PendingEntry | undefined {
  return fields === undefined ? undefined : pendingOf(id, fields[1] as string);
}

function pendingOf(id: StreamId, value: string): PendingEntry {
  const reader = new NumberReader(value);
  const deliveredMs = reader.nextNumber();
  const deliveries = reader.nextNumber();
  return { id, consumer: value.slice(reader.at), deliveredMs, deliveries };
}

function nextOrNull(reader: NumberReader): number | null {
  const value = reader.nextNumber();
  return value === 0 ? null : value - 1;
}
