/**
 * A history is what a backup reads from a running cluster: batches of the change stream, from snapshots on, and the state that the
 * stream lacks. Each item is one checksummed frame. @see docs/reference/change-format.md
 */
// @public

import {
  readChanges,
  type SettingChange,
  writeChanges,
} from "../../../fleet/cluster/settings/shared-settings.ts";
import { unreachable } from "../../../foundation/base/assert.ts";
import type { CremaError } from "../../../foundation/base/errors.ts";
import { ByteWriter } from "../../../foundation/encoding/byte-writer.ts";
import { RecordReader, RecordWriter } from "../../../keyspaces/eventual/record-codec.ts";
import type { KeyedRecord } from "../../../keyspaces/eventual/replica.ts";
import { readCremaError, writeCremaError } from "../../../network/transport/format/rpc-codec.ts";
import { beginFrame, endFrame, FRAME_KINDS, openFrame } from "../../changes/format/change-frame.ts";
import { decodeBatch, encodeBatch } from "../../changes/stream/batch-codec.ts";
import type { StreamBatch } from "../../changes/stream/stream-batch.ts";

export type EventualItem = { readonly type: "eventual"; readonly records: readonly KeyedRecord[] };
/** All users and configuration values of the cluster. */
export type SettingsItem = { readonly type: "settings"; readonly entries: readonly SettingChange[] };

export type HistoryItem =
  | { readonly type: "batch"; readonly batch: StreamBatch }
  | EventualItem
  | SettingsItem
  /** No key has had a higher version so far, deleted keys included. */
  | { readonly type: "revision"; readonly revision: number }
  /** Ends an object or a response. `name` is the object's, so that objects cannot be swapped. */
  | { readonly type: "end"; readonly name: string; readonly note?: string }
  /** Ends a response that failed. */
  | { readonly type: "failed"; readonly error: CremaError };

const TAGS = ["eventual", "settings", "revision", "end", "failed"] as const;
const KIND_OFFSET = 9;

export function encodeItem(item: HistoryItem): Uint8Array {
  if (item.type === "batch") return encodeBatch(item.batch, true);
  const writer = new ByteWriter();
  const start = beginFrame(writer, FRAME_KINDS.backup);
  writer.u8(TAGS.indexOf(item.type));
  switch (item.type) {
    case "eventual": {
      const records = new RecordWriter(writer);
      for (const { id, key, record } of item.records) records.write(id, key, record);
      break;
    }
    case "settings":
      writeChanges(writer, item.entries);
      break;
    case "revision":
      writer.varint(item.revision);
      break;
    case "end":
      writer.latin1(item.name);
      if (item.note !== undefined) writer.latin1(item.note);
      break;
    case "failed":
      writeCremaError(writer, item.error);
      break;
    default:
      unreachable(item);
  }
  endFrame(writer, start);
  return writer.take();
}

/** Whether `frame` holds a batch. The checksum is not verified, so `frame` may be damaged. */
export function isBatchFrame(frame: Uint8Array): boolean {
  return frame[KIND_OFFSET] !== FRAME_KINDS.backup;
}

/** Decodes one whole frame. Throws `WireError` if it is damaged. */
export function decodeItem(frame: Uint8Array): HistoryItem {
  if (isBatchFrame(frame)) return { type: "batch", batch: decodeBatch(frame) };
  const { reader } = openFrame(frame);
  const type = TAGS[reader.u8()] ?? reader.fail("unknown kind of backup item");
  switch (type) {
    case "eventual": {
      const records: KeyedRecord[] = [];
      for (const source = new RecordReader(reader); reader.remaining > 0;) records.push(source.read());
      return { type, records };
    }
    case "settings":
      return { type, entries: readChanges(reader) };
    case "revision":
      return { type, revision: reader.varint() };
    case "end":
      return { type, name: reader.latin1(), ...(reader.remaining > 0 ? { note: reader.latin1() } : {}) };
    case "failed":
      return { type, error: readCremaError(reader) };
    default:
      return unreachable(type);
  }
}

const EVENTUAL_ITEM_BYTES_AIM = 256 * 1024;

/** Groups records into items of a bounded size. */
export function* eventualItems(all: Iterable<KeyedRecord>): Generator<EventualItem, void> {
  let records: KeyedRecord[] = [];
  let bytes = 0;
  for (const keyed of all) {
    records.push(keyed);
    bytes += keyed.id.length + keyed.key.length + (keyed.record.value?.length ?? 0) + 32;
    if (bytes < EVENTUAL_ITEM_BYTES_AIM) continue;
    yield { type: "eventual", records };
    records = [];
    bytes = 0;
  }
  if (records.length > 0) yield { type: "eventual", records };
}
