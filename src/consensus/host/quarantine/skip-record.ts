/**
 * The log entry by which an operator skips a step of an earlier entry. It is replicated like any other entry, so every replica learns of it,
 * also one that is down now.
 *
 *   eight bytes 0xff (where a batch has its stamp) | varint index | signed step | bool | node id
 */
import type { NodeId } from "../../../foundation/base/ids.ts";
import { ByteReader } from "../../../foundation/encoding/byte-reader.ts";
import { ByteWriter } from "../../../foundation/encoding/byte-writer.ts";
import type { Entry } from "../../raft/entry.ts";

const MAGIC = new Uint8Array(8).fill(0xff);

/** The data of an entry without commands. The machine applies it in place of a skip record. */
export const NO_COMMANDS = new Uint8Array(0);

export interface Skip {
  /** The log index of the entry that cannot be applied. */
  readonly index: number;
  /** The step of the entry to skip. @see shard/entry-steps.ts */
  readonly step: number;
  /** The replica that salvages its state, which all others copy, or null if each replica computes the state itself. */
  readonly source: NodeId | null;
}

export interface SkipRecord extends Skip {
  /** The index of the record itself. */
  readonly at: number;
}

export function encodeSkip({ index, step, source }: Skip): Uint8Array {
  const writer = new ByteWriter(32);
  writer.raw(MAGIC);
  writer.varint(index);
  writer.signed(step);
  writer.bool(source !== null);
  if (source !== null) writer.nodeId(source);
  return writer.take();
}

export function isSkipRecord(data: Uint8Array): boolean {
  if (data.length <= MAGIC.length) return false;
  for (let at = 0; at < MAGIC.length; at++) if (data[at] !== 0xff) return false;
  return true;
}

/** Returns the skip record in `entry`, or null for any other entry. Throws `WireError` on damage. */
export function skipRecordIn(entry: Entry): SkipRecord | null {
  if (entry.kind !== "data" || !isSkipRecord(entry.data)) return null;
  const reader = new ByteReader(entry.data, MAGIC.length);
  const [index, step] = [reader.varint(), reader.signed()];
  const source = reader.bool() ? reader.nodeId() : null;
  reader.expectEnd();
  return { index, step, source, at: entry.index };
}
