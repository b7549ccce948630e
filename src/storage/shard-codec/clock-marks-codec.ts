/** The encoding of clock marks, in log entries and in snapshots. Needs `STORED_SINCE.wallClockExpiry`. */

import type { ByteReader } from "../../foundation/encoding/byte-reader.ts";
import type { ByteWriter } from "../../foundation/encoding/byte-writer.ts";
import { CLOCK_MARKS_MAX, type ClockMark, type ClockMarks } from "../../storage/store/clock-marks.ts";

export function encodeClockMarks(writer: ByteWriter, { atMs, epochMs, nodes }: ClockMarks): void {
  writer.f64(atMs);
  writer.f64(epochMs);
  writer.u8(nodes.length);
  for (const { node, boot, monotonicOffsetMs, wallOffsetMs } of nodes) {
    writer.nodeId(node);
    writer.hex64(boot);
    writer.f64(monotonicOffsetMs);
    writer.f64(wallOffsetMs);
  }
}

export function decodeClockMarks(reader: ByteReader): ClockMarks {
  const readMs = (): number => {
    const ms = reader.f64();
    return Number.isSafeInteger(ms) ? ms : reader.fail(`clock mark of ${ms} ms`);
  };
  const atMs = readMs();
  const epochMs = readMs();
  const count = reader.u8();
  if (count > CLOCK_MARKS_MAX) reader.fail(`clock marks of ${count} nodes`);
  const nodes: ClockMark[] = [];
  while (nodes.length < count)
    nodes.push({
      node: reader.nodeId(),
      boot: reader.bootNonce(),
      monotonicOffsetMs: readMs(),
      wallOffsetMs: readMs(),
    });
  return { atMs, epochMs, nodes };
}
