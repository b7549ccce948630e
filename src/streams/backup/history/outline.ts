/**
 * A restore reads a history four times, but needs the bytes of long strings only in its last pass. So the first pass keeps an outline in
 * memory, in which they are replaced by their lengths. A history whose outline would be large has none, and is read again.
 */
import { assert } from "../../../foundation/base/assert.ts";
import { PagedString } from "../../../storage/store/collections/paged-string.ts";
import { plainBytesOf } from "../../../storage/store/value-table.ts";
import type { StreamEvent } from "../../changes/stream/stream-batch.ts";
import { decodeItem, encodeItem, type HistoryItem } from "./history-item.ts";
import type { History } from "./restore-point.ts";

const OUTLINE_BYTES_MAX = 32 * 1024 * 1024;
/** An outline that grows beyond `bytes` is abandoned unless the omitted strings are at least `savingMin` times its size. */
const TRIAL = Object.freeze({ bytes: 4 * 1024 * 1024, savingMin: 4 });
const OMITTED_LENGTH_MIN = 128;
/**
 * HyperLogLog strings are kept whole, because the success of commands on them and the length of the result depend on their
 * contents.
 */
const HYPERLOGLOG = Object.freeze({ prefix: "HYLL", lengthMax: 1024 * 1024 });
const FRAME_OVERHEAD_BYTES = 256;
/** The first character of a string in the outline says whether the string itself or only its length follows. */
const [WHOLE, LENGTH] = ["=", "#"];

/**
 * Returns `history` with an outline, which its first pass records. Later passes must not read further than the first has. `pause`
 * is awaited before each item of the outline.
 */
export function withOutline(history: History, pause: () => Promise<void>): History {
  let outline: readonly Uint8Array[] | null = null;
  let isFirst = true;

  async function* record(): AsyncGenerator<HistoryItem> {
    const frames: Uint8Array[] = [];
    let [bytes, omittedBytes] = [0, 0];
    const shorten = (value: string): string => {
      const isHyperLogLog = value.startsWith(HYPERLOGLOG.prefix) && value.length <= HYPERLOGLOG.lengthMax;
      if (value.length < OMITTED_LENGTH_MIN || isHyperLogLog) return WHOLE + value;
      omittedBytes += value.length;
      return LENGTH + value.length;
    };
    const blank = ({ length }: PagedString): PagedString => {
      const zeros = new PagedString();
      zeros.extend(length);
      omittedBytes += length;
      return zeros;
    };
    const isWorthwhile = (): boolean =>
      bytes <= TRIAL.bytes || (bytes <= OUTLINE_BYTES_MAX && omittedBytes >= TRIAL.savingMin * bytes);
    try {
      for await (const item of history()) {
        // Encoding such an item would block the event loop.
        if (collectionBytesOf(item) > TRIAL.bytes) bytes = Number.POSITIVE_INFINITY;
        if (isWorthwhile()) {
          const frame = new Uint8Array(encodeItem(mapStrings(item, shorten, blank)));
          frames.push(frame);
          bytes += frame.length + FRAME_OVERHEAD_BYTES;
        } else frames.length = 0;
        yield item;
      }
    } finally {
      if (isWorthwhile()) outline = frames;
    }
  }

  async function* replay(frames: readonly Uint8Array[]): AsyncGenerator<HistoryItem> {
    for (const frame of frames) {
      await pause();
      yield mapStrings(decodeItem(frame), fillIn);
    }
    assert(false, "an outline is read no further than the first pass has read");
  }

  return (detail) => {
    if (detail === "outline" && outline !== null) return replay(outline);
    if (!isFirst) return history();
    isFirst = false;
    return record();
  };
}

/**
 * Decodes a string of the outline. An omitted string becomes a filler of the same length, which V8 represents without allocating
 * its bytes.
 */
function fillIn(value: string): string {
  return value.startsWith(WHOLE) ? value.slice(1) : "0".repeat(Number(value.slice(1)));
}

function collectionBytesOf(item: HistoryItem): number {
  let bytes = 0;
  for (const event of item.type === "batch" ? item.batch.events : [])
    for (const record of "records" in event ? event.records : [])
      if (record.type === "set" && typeof record.value !== "string" && !(record.value instanceof PagedString))
        bytes += plainBytesOf(record.value);
  return bytes;
}

function mapStrings(
  item: HistoryItem,
  change: (value: string) => string,
  changePaged = (value: PagedString): PagedString => value,
): HistoryItem {
  if (item.type !== "batch") return item;
  const events = item.batch.events.map((event): StreamEvent => {
    if (!("records" in event)) return event;
    const records = event.records.map((record) => {
      if ("value" in record && record.value instanceof PagedString)
        return { ...record, value: changePaged(record.value) };
      return record.type === "set" && typeof record.value === "string"
        ? { ...record, value: change(record.value) }
        : record;
    });
    return { ...event, records };
  });
  return { ...item, batch: { ...item.batch, events } };
}
