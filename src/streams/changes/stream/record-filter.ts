/** Removes the records that a consumer did not ask for or may not read, before they leave the node. */
import { keyStart } from "../../../foundation/base/databases.ts";
import { ByteWriter } from "../../../foundation/encoding/byte-writer.ts";
import type { ChangeRecord } from "../../../storage/shard/changes/change-record.ts";
import type { ReadRights } from "../change-feed.ts";
import { FRAME_KINDS, FrameSplitter } from "../format/change-frame.ts";
import { readEntryFrame, writeEntryFrame } from "../format/entry-frame.ts";

/** Every shard has the same function libraries. A consumer that does not copy shards takes them from this one. */
export const SHARD_WITH_LIBRARIES = 0;

export type RecordFilter = (records: readonly ChangeRecord[]) => readonly ChangeRecord[];

/** Returns a filter, or null if every record passes. Prefixes apply in all databases. */
export function recordFilter(
  prefixes: readonly string[] | null,
  rights: ReadRights | null,
): RecordFilter | null {
  if (prefixes === null && rights === null) return null;
  const passes = (key: string): boolean =>
    (prefixes?.some((prefix) => key.startsWith(prefix, keyStart(key))) ?? true) &&
    (rights?.mayReadKey(key) ?? true);
  return (records) => {
    const kept: ChangeRecord[] = [];
    for (const record of records) {
      if (record.type === "clear") kept.push({ ...record, keys: record.keys?.filter(passes) ?? null });
      else if (record.type === "libraries") {
        if (rights?.mayReadLibraries ?? true) kept.push(record);
      } else if ("placement" in record || (record.type !== "redis" && passes(record.key))) kept.push(record);
    }
    return kept;
  };
}

/** Filters a run of whole entry frames. Empty groups stay, because positions count groups and transactions need all their parts. */
export function filterFrames(run: Uint8Array, filter: RecordFilter): Uint8Array {
  const writer = new ByteWriter();
  for (const frame of new FrameSplitter().push(run)) {
    const entry = readEntryFrame(frame);
    const groups = entry.groups.map(({ tag, records }) => ({ tag, records: filter(records) }));
    writeEntryFrame(writer, FRAME_KINDS.entry, entry, groups);
  }
  return writer.view();
}
