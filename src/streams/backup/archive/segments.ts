/** Reads the objects of a chain: frames of history items and of the parts of large entries, and a last frame that names the object. */

import { WireError } from "../../../foundation/encoding/wire-error.ts";
import { FrameSplitter } from "../../changes/format/change-frame.ts";
import { EntryAssembler, isPartFrame } from "../../changes/stream/entry-parts.ts";
import type { StreamBatch } from "../../changes/stream/stream-batch.ts";
import { decodeItem } from "../history/history-item.ts";
import { type History, HistoryDamage } from "../history/restore-point.ts";
import type { ObjectInfo, ObjectStore } from "../object-store.ts";
import { type Chain, type ChainPath, folderOf, pathOf, type Segment } from "./layout.ts";

/** Segments are downloaded ahead up to these limits. Most hold only one second of changes, so the latency of requests dominates. */
const READ_AHEAD = Object.freeze({ segments: 32, bytes: 48 * 1024 * 1024 });
/** A restore reads a history several times, and downloads small segments only once. */
const CACHE_BYTES = Object.freeze({ segment: 256 * 1024, total: 16 * 1024 * 1024 });

export interface ChainListing extends ChainPath {
  readonly chain: Chain;
  readonly objects: ReadonlyMap<string, ObjectInfo>;
}

export async function describeChain(store: ObjectStore, chain: Chain): Promise<ChainListing> {
  const objects = await store.describe(folderOf(chain));
  return { ...pathOf(chain, objects.keys()), chain, objects };
}

/**
 * Returns the history in the listed segments. If `missing` is set, reading it ends with {@link HistoryDamage}. `pause` is awaited
 * before each item.
 */
export function historyOf(
  store: ObjectStore,
  { chain, path, objects }: ChainListing,
  missing: string | null,
  pause: () => Promise<void>,
): History {
  const segments = path.map(({ name }) => ({
    name: `${folderOf(chain)}/${name}`,
    bytes: objects.get(name)?.bytes ?? 0,
  }));
  const cache = new Map<string, Uint8Array>();
  let cachedBytes = 0;
  const download = async (name: string): Promise<Uint8Array | null> => {
    const bytes = cache.get(name) ?? (await store.get(name));
    if (bytes === null || cache.has(name) || bytes.length > CACHE_BYTES.segment) return bytes;
    cachedBytes += bytes.length;
    if (cachedBytes <= CACHE_BYTES.total) cache.set(name, bytes);
    return bytes;
  };
  return async function* () {
    // A failed download is thrown only when the reader reaches its segment, because the reader may stop earlier.
    const ahead: Promise<PromiseSettledResult<Uint8Array | null>[]>[] = [];
    let aheadBytes = 0;
    const assembler = new EntryAssembler();
    const read = (frame: Uint8Array) => (isPartFrame(frame) ? void assembler.add(frame) : decodeItem(frame));
    for (const [at, segment] of segments.entries()) {
      for (const { name, bytes } of segments.slice(at + ahead.length, at + READ_AHEAD.segments)) {
        if (aheadBytes >= READ_AHEAD.bytes) break;
        ahead.push(Promise.allSettled([download(name)]));
        aheadBytes += bytes;
      }
      const [result] = (await ahead.shift()) ?? [];
      aheadBytes -= segment.bytes;
      if (result?.status === "rejected") throw result.reason;
      for (const item of framesOf(segment.name, result?.value ?? null, read)) {
        // Each group of parts is followed by a batch, which pauses.
        if (item === undefined) continue;
        await pause();
        yield item.type === "batch" ? { ...item, batch: assembler.complete(item.batch) } : item;
      }
    }
    if (missing !== null) throw new HistoryDamage(missing);
  };
}

/**
 * Returns the last batch in `path` for which `isWanted` is true. Rejects with {@link HistoryDamage} if there is none, or a
 * segment is damaged.
 */
export async function lastBatch(
  store: ObjectStore,
  chain: Chain,
  path: readonly Segment[],
  isWanted: (batch: StreamBatch) => boolean = () => true,
): Promise<StreamBatch> {
  for (const segment of [...path].reverse()) {
    const name = `${folderOf(chain)}/${segment.name}`;
    let found: StreamBatch | null = null;
    const read = (frame: Uint8Array) => (isPartFrame(frame) ? null : decodeItem(frame));
    for (const item of framesOf(name, await store.get(name), read))
      if (item?.type === "batch" && isWanted(item.batch)) found = item.batch;
    if (found !== null) return found;
  }
  throw new HistoryDamage(`the end of the full backup in ${folderOf(chain)} is missing`);
}

/** What `read` makes of each frame of the segment `name`. Throws {@link HistoryDamage}. */
export function* framesOf<Item>(
  name: string,
  bytes: Uint8Array | null,
  read: (frame: Uint8Array) => Item,
): Generator<Item, void> {
  for (const frame of split(name, bytes).frames) yield checked(name, () => read(frame));
}

/** The note at the end of the object `name`, if it has one. Throws {@link HistoryDamage}. */
export function noteOf(name: string, bytes: Uint8Array | null): string | undefined {
  return split(name, bytes).note;
}

function split(name: string, bytes: Uint8Array | null): { frames: Uint8Array[]; note: string | undefined } {
  if (bytes === null) throw new HistoryDamage(`${name} is missing`);
  return checked(name, () => {
    const frames = new FrameSplitter().push(bytes);
    const last = frames.pop();
    const end = last === undefined ? null : decodeItem(last);
    if (end?.type !== "end") throw new HistoryDamage(`${name} is truncated`);
    if (end.name !== name) throw new HistoryDamage(`${name} holds the contents of ${end.name}`);
    return { frames, note: end.note };
  });
}

function checked<Result>(name: string, read: () => Result): Result {
  try {
    return read();
  } catch (cause) {
    if (!(cause instanceof WireError)) throw cause;
    throw new HistoryDamage(`${name} is damaged: ${cause.message}`, { cause });
  }
}
