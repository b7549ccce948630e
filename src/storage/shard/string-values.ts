/** Reads whole strings and writes parts of them, whether they are flat or paged. */
import type { VersionGate } from "../../foundation/base/cluster-version.ts";
import { COPIED_BYTES_MAX, STRING_BYTES_MAX, VALUE_BYTES_MAX } from "../../foundation/base/limits.ts";
import { STORED_SINCE } from "../../foundation/base/stored-versions.ts";
import { PagedString } from "../store/collections/paged-string.ts";
import { flatConcat } from "../store/flat-string.ts";
import type { Entry } from "../store/keyspace.ts";
import type { StoredValue, StringValue } from "../store/value-table.ts";
import { isReference, referenceTo, type StringRange } from "./long-strings/references.ts";
import { TOO_LONG_TO_READ } from "./metering/entry-meter.ts";
import { tooLongToRead } from "./metering/limit-replies.ts";
import { type ErrorReply, FAULTS } from "./reply.ts";
import type { ShardState } from "./shard-state.ts";
import { store } from "./store-value.ts";

/** Appending this many zero bytes to a paged string takes as long as copying one byte. */
const ZEROS_PER_COPIED_BYTE = 512;

/** New bytes for a part of a string. */
export interface Patch {
  readonly offset: number;
  readonly bytes: StringValue;
}

/** A change of a string: patches in ascending order that do not overlap, and the length afterwards, which is never less than before. */
export interface StringEdit {
  readonly patches: readonly Patch[];
  readonly length: number;
}

/** Returns `value` as a binary string, or the error for a collection or for a string that no reply can carry. @see tooLongToRead */
export function wholeString(value: StoredValue, gate?: VersionGate): string | ErrorReply {
  if (typeof value === "string") return value;
  if (!(value instanceof PagedString)) return FAULTS["wrong-type"];
  if (value.length <= VALUE_BYTES_MAX) return value.toString();
  return tooLongToRead(value.length, gate?.allows(STORED_SINCE.wholeLongStrings) === true);
}

/** As {@link wholeString}, for a value that is only returned to the caller. A long string becomes a reference. */
export function stringReply(shard: ShardState, key: string, entry: Entry): string | ErrorReply {
  const text = wholeString(entry.value);
  if (text !== TOO_LONG_TO_READ) return text;
  return longStringReply(shard, { key, version: entry.version, start: 0, length: entry.valueBytes });
}

/** Pins a string and returns the reference to `range` of it. A script gets an error, because it would need the bytes at once. */
export function longStringReply(shard: ShardState, range: StringRange): ErrorReply {
  const { entry, entryMeter, pinned } = shard;
  const isAllowed = entry.allowsOption(STORED_SINCE.wholeLongStrings);
  if (entryMeter.isInScript || !isAllowed) return tooLongToRead(range.length, isAllowed);
  if (!entry.isReplaying) pinned.pin(range);
  return referenceTo(range);
}

/** Whether {@link stringReply} has failed, so that the operation must change nothing. */
export function isUnreadable(reply: string | ErrorReply | null): boolean {
  return reply !== null && typeof reply !== "string" && !isReference(reply);
}

/** The length to which a write may extend a string. */
export function stringBytesMax({ entry }: ShardState): number {
  return entry.allowsOption(STORED_SINCE.longStrings) ? STRING_BYTES_MAX : VALUE_BYTES_MAX;
}

/**
 * Whether a write to a part of a string is charged for that part only. Replayed steps follow the same rule, because older
 * releases charge them too.
 */
export function chargesEdits({ entry }: ShardState): boolean {
  return !entry.isApplying || entry.allows(STORED_SINCE.longStrings);
}

/**
 * Returns the number of copied bytes that a partial write to the string of `key` is charged for. `wholeBytes` is roughly the
 * string's new length, all of which is charged before `STORED_SINCE.longStrings`.
 */
export function rewrittenBytes(shard: ShardState, key: string, wholeBytes: number): number {
  if (wholeBytes <= COPIED_BYTES_MAX || !chargesEdits(shard)) return wholeBytes;
  const addedBytes = Math.min(wholeBytes, STRING_BYTES_MAX) - (shard.keyspace.get(key)?.valueBytes ?? 0);
  return COPIED_BYTES_MAX + Math.floor(Math.max(0, addedBytes) / ZEROS_PER_COPIED_BYTE);
}

/**
 * Applies `edit` to `old`, the string of `key`, and keeps its expiry. A short string is written anew, and a longer one is changed in place.
 * `entry` is what `shard.live(key)` returned; the caller has checked the limits.
 */
export function editString(
  shard: ShardState,
  key: string,
  entry: Entry | undefined,
  old: StringValue,
  edit: StringEdit,
  event: string,
): void {
  if (typeof old === "string" && edit.length <= COPIED_BYTES_MAX) {
    store(shard, key, entry, editedText(old, edit), event);
    return;
  }
  const bytesBefore = old.length;
  if (entry !== undefined) shard.willChange(key, entry);
  const paged = entry === undefined ? new PagedString() : (entry.value as PagedString);
  for (const { offset, bytes } of edit.patches) {
    if (typeof bytes === "string") paged.set(offset, bytes);
    else paged.setPaged(offset, bytes);
  }
  paged.extend(edit.length);
  if (entry === undefined) shard.insert(key, paged, event);
  else shard.changed(key, entry, bytesBefore, event);
}

function editedText(old: string, { patches, length }: StringEdit): string {
  let text = "";
  for (const { offset, bytes } of patches)
    text = (text + old.slice(text.length, offset)).padEnd(offset, "\0") + bytes;
  return flatConcat(text, old.slice(text.length).padEnd(length - text.length, "\0"));
}
