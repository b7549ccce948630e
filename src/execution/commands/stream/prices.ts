/** Prices of commands on streams. The names of a group and a consumer are part of the key of each pending entry, so their length counts. */

import type { ShardContext } from "../../../storage/shard/execution/shard-context.ts";
import { copySteps } from "../../../storage/shard/metering/prices.ts";
import type { ErrorReply } from "../../../storage/shard/reply.ts";
import type { Stream } from "../../../storage/store/collections/stream.ts";

/** The price of decoding one entry, or one record of a group, for a reply. */
export const STEPS_PER_RECORD = 100;
export const STEPS_PER_FIELD = 3;
/** The price of finding the last entry, which decodes its whole page. */
export const LAST_ENTRY_STEPS = 2_500;
/** The price of adding, moving or removing one pending entry. */
const STEPS_PER_PENDING = 600;
/** With names up to this length, pending entries take little more memory than the ids that they stand for. */
const SHORT_NAMES_BYTES_MAX = 256;

/** The price of changing `count` pending entries. `nameBytes` is the total length of the group and consumer names. */
export function pendingSteps(count: number, nameBytes: number): number {
  return count * (STEPS_PER_PENDING + copySteps(16 * nameBytes));
}

/** Charges the assignment of up to `count` pending entries to a consumer. Short names are never refused for growth: a full node must let consumers drain it. */
export function chargeDeliveries(context: ShardContext, count: number, nameBytes: number): ErrorReply | null {
  const bytes = nameBytes <= SHORT_NAMES_BYTES_MAX ? 0 : 2 * count * nameBytes;
  return context.spend(pendingSteps(count, nameBytes), bytes) ?? context.refusalOfGrowth(bytes);
}

/** The price of reading up to `count` records of the groups of `stream`. */
export function groupRecordSteps({ groups: { table } }: Stream, count: number): number {
  const read = Math.min(count, table.size);
  return read === 0 ? 0 : read * (STEPS_PER_RECORD + copySteps((4 * table.bytes) / table.size));
}

/** The price of reading up to `count` entries of `stream`, whatever number of fields they have. */
export function entrySteps({ entries }: Stream, count: number): number {
  const read = Math.min(count, entries.size);
  return read <= 0 ? 0 : read * (STEPS_PER_RECORD + copySteps((4 * entries.bytes) / entries.size));
}

/** The price of listing the consumers of `group`, or all groups (null), with their numbers of pending entries. These are counted page by page. */
export function summarySteps(stream: Stream, group: string | null): number {
  const { groups } = stream;
  const listed = group === null ? groups.count : groups.consumerCount(group);
  return 4 * groupRecordSteps(stream, listed) + groups.table.pages.length;
}
