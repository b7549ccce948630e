/**
 * The encoding of log entries and configurations, for links and log stores. An entry is written without its
 * index, because entries travel in contiguous runs, and its term as the difference from the entry before,
 * which is nearly always 0.
 */

import type { Configuration } from "../../consensus/raft/configuration.ts";
import type { Entry } from "../../consensus/raft/entry.ts";
import { unreachable } from "../../foundation/base/assert.ts";
import { type LogIndex, type NodeId, term as toTerm } from "../../foundation/base/ids.ts";
import type { ByteReader } from "../../foundation/encoding/byte-reader.ts";
import type { ByteSlab } from "../../foundation/encoding/byte-slab.ts";
import type { ByteWriter } from "../../foundation/encoding/byte-writer.ts";
import { WireError } from "../../foundation/encoding/wire-error.ts";

/** Terms and log indexes on the wire stay below this, so that the next one is always a safe integer. */
export const ORDINAL_MAX = 2 ** 52;

const NOOP = 0;
const DATA = 1;
const MEMBERSHIP = 2;

/** The last byte of a configuration is 0 or one of these. A joint configuration has no leases. */
const AUTO_LEAVE = 1;
const LEASES = 2;

/** Kind and term step. */
export const ENTRY_BYTES_MIN = 2;

/** `previousTerm` is the term of the entry before this one, 0 when it stands alone. */
export function encodeEntry(writer: ByteWriter, entry: Entry, previousTerm: number): void {
  const step = entry.term - previousTerm;
  switch (entry.kind) {
    case "noop":
      writer.u8(NOOP);
      writer.varint(step);
      return;
    case "data":
      writer.u8(DATA);
      writer.varint(step);
      writer.varint(entry.data.length);
      writer.lend(entry.data);
      return;
    case "membership":
      writer.u8(MEMBERSHIP);
      writer.varint(step);
      encodeConfiguration(writer, entry.configuration);
      return;
    default:
      unreachable(entry);
  }
}

/** The entry's `data` is a view on the input, unless `keeper` gives it a lasting home. @see ByteSlab.keep */
export function decodeEntry(
  reader: ByteReader,
  index: LogIndex,
  previousTerm: number,
  keeper: ByteSlab | null = null,
): Entry {
  const kind = reader.u8();
  const term = toTerm(previousTerm + reader.varint(ORDINAL_MAX - previousTerm));
  switch (kind) {
    case NOOP:
      return { kind: "noop", index, term };
    case DATA:
      return {
        kind: "data",
        index,
        term,
        data: keeper === null ? reader.bytes() : keeper.keep(reader.bytes()),
      };
    case MEMBERSHIP:
      return { kind: "membership", index, term, configuration: decodeConfiguration(reader) };
    default:
      throw new WireError(`unknown kind of entry ${kind}`, reader.offset);
  }
}

export function encodeConfiguration(writer: ByteWriter, configuration: Configuration): void {
  encodeNodes(writer, configuration.voters);
  encodeNodes(writer, configuration.votersOutgoing);
  encodeNodes(writer, configuration.learners);
  encodeNodes(writer, configuration.learnersNext);
  if (configuration.leases === true) writer.u8(LEASES);
  else writer.u8(configuration.autoLeave ? AUTO_LEAVE : 0);
}

/** Refuses lists that are unsorted or name a node twice, because a majority would be miscounted. */
export function decodeConfiguration(reader: ByteReader): Configuration {
  const members = {
    voters: decodeNodes(reader),
    votersOutgoing: decodeNodes(reader),
    learners: decodeNodes(reader),
    learnersNext: decodeNodes(reader),
  };
  const mark = reader.u8();
  if (mark > LEASES) throw new WireError(`unknown mark ${mark} of a configuration`, reader.offset);
  return mark === LEASES
    ? { ...members, autoLeave: false, leases: true }
    : { ...members, autoLeave: mark === AUTO_LEAVE };
}

function encodeNodes(writer: ByteWriter, nodes: readonly NodeId[]): void {
  writer.varint(nodes.length);
  for (const node of nodes) writer.nodeId(node);
}

function decodeNodes(reader: ByteReader): readonly NodeId[] {
  const count = reader.count(8);
  const nodes: NodeId[] = [];
  let previous = "";
  for (let item = 0; item < count; item++) {
    const node = reader.nodeId();
    if (node <= previous) throw new WireError("nodes of a configuration are out of order", reader.offset);
    nodes.push(node);
    previous = node;
  }
  return nodes;
}
