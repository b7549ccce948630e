/**
 * The stored form of a read replica's copy, in the frames of the change stream. A *snapshot* file is a description, snapshot frames
 * and a batch without events, which gives the position. A *log* file continues it with batches and newer descriptions.
 * @see docs/reference/change-format.md
 */
import { CremaError } from "../../foundation/base/errors.ts";
import { shardId } from "../../foundation/base/ids.ts";
import { ByteWriter } from "../../foundation/encoding/byte-writer.ts";
import { beginFrame, endFrame, FRAME_KINDS, openFrame } from "../../streams/changes/format/change-frame.ts";
import { readEntryFrame } from "../../streams/changes/format/entry-frame.ts";
import { decodeBatch, encodeBatch } from "../../streams/changes/stream/batch-codec.ts";
import { ServedSnapshot } from "../../streams/changes/stream/served-snapshot.ts";
import type { StreamBatch } from "../../streams/changes/stream/stream-batch.ts";
import type { ReplicaCopy, SourceFacts } from "./replica-copy.ts";

export const REPLICA_FORMAT = 1;

/** The offset of a frame's kind. */
const KIND_AT = 9;

interface Description {
  readonly format: number;
  readonly source: SourceFacts;
  readonly prefixes: readonly string[] | null;
  readonly versionMax: number;
  readonly timeMsMax: number;
}

export function describeCopy(copy: ReplicaCopy, prefixes: readonly string[] | null): Uint8Array {
  const { source, versionMax, timeMsMax } = copy;
  const writer = new ByteWriter();
  const start = beginFrame(writer, FRAME_KINDS.json);
  const description = { format: REPLICA_FORMAT, source, prefixes, versionMax, timeMsMax };
  writer.raw(new TextEncoder().encode(JSON.stringify(description)));
  endFrame(writer, start);
  return writer.take();
}

export interface CopySnapshot {
  /** The bytes of the file, in pieces that take about a millisecond each. */
  readonly pieces: Iterable<Uint8Array>;
  close(): void;
}

/** Begins a snapshot of the current state of `copy`, which is at the position of `last`. */
export function snapshotOf(
  copy: ReplicaCopy,
  prefixes: readonly string[] | null,
  last: StreamBatch,
): CopySnapshot {
  const description = describeCopy(copy, prefixes);
  const shards = copy.shards.map((machine, shard) => {
    const head = { shard: shardId(shard), sequence: 0, check: 0, timeMs: 0 };
    return new ServedSnapshot({ source: machine.beginSnapshot("plain"), head, epochMs: 0, filter: null });
  });
  function* pieces(): Generator<Uint8Array> {
    yield description;
    for (const shard of shards)
      while (shard.advance()) yield shard.take(shard.readyBytes) ?? new Uint8Array();
    yield encodeBatch({ ...last, events: [] });
  }
  const close = (): void => {
    for (const shard of shards) shard.close();
  };
  return { pieces: pieces(), close };
}

/** Applies one stored frame, and returns it if it is a batch. Throws `WireError` if it is damaged, before it changes anything. */
export function loadFrame(
  copy: ReplicaCopy,
  prefixes: readonly string[] | null,
  frame: Uint8Array,
): StreamBatch | null {
  if (frame[KIND_AT] === FRAME_KINDS.json) {
    const { reader } = openFrame(frame);
    takeDescription(copy, prefixes, JSON.parse(new TextDecoder().decode(reader.raw(reader.remaining))));
  } else if (frame[KIND_AT] === FRAME_KINDS.snapshot) {
    const { shard, groups } = readEntryFrame(frame, FRAME_KINDS.snapshot);
    for (const { records } of groups) for (const record of records) copy.shard(shard).applyRecord(record);
  } else {
    const batch = decodeBatch(frame);
    copy.apply(batch);
    return batch;
  }
  return null;
}

function takeDescription(copy: ReplicaCopy, prefixes: readonly string[] | null, stored: Description): void {
  if (stored.format !== REPLICA_FORMAT)
    throw new CremaError(
      "CREMA_STORE_FORMAT",
      `the stored copy has format ${stored.format}, but this release reads format ${REPLICA_FORMAT}: use the release that wrote it`,
    );
  if (JSON.stringify(stored.prefixes) !== JSON.stringify(prefixes)) {
    const held = stored.prefixes === null ? "all keys" : `the prefixes ${stored.prefixes.join(", ")}`;
    throw new CremaError(
      "CREMA_STORE_FORMAT",
      `the stored copy holds ${held}: start with the same --replica-prefix, or with an empty data directory`,
    );
  }
  copy.source = stored.source;
  copy.versionMax = stored.versionMax;
  copy.timeMsMax = stored.timeMsMax;
}
