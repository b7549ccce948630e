/**
 * The encoding of Raft messages. Sender and receiver are left out, because the link knows both. The core
 * relies on well-formed messages, so the decoder accepts only what a correct replica can send: terms never
 * fall within a log, and none is above the sender's.
 */

import type { Entry } from "../../consensus/raft/entry.ts";
import type { AppendRequest, InstallSnapshot, RaftMessage } from "../../consensus/raft/messages.ts";
import { unreachable } from "../../foundation/base/assert.ts";
import {
  type LogIndex,
  logIndex,
  type NodeId,
  type Term,
  term as toTerm,
} from "../../foundation/base/ids.ts";
import { listFor } from "../../foundation/base/short-list.ts";
import type { ByteReader } from "../../foundation/encoding/byte-reader.ts";
import type { ByteSlab } from "../../foundation/encoding/byte-slab.ts";
import type { ByteWriter } from "../../foundation/encoding/byte-writer.ts";
import { WireError } from "../../foundation/encoding/wire-error.ts";
import {
  decodeConfiguration,
  decodeEntry,
  ENTRY_BYTES_MIN,
  encodeConfiguration,
  encodeEntry,
  ORDINAL_MAX,
} from "./entry-codec.ts";

/** First byte of each message. Never renumbered, because that would need a new protocol version. */
const CODE = {
  "pre-vote-request": 1,
  "pre-vote-response": 2,
  "vote-request": 3,
  "vote-response": 4,
  "append-request": 5,
  "append-response": 6,
  heartbeat: 7,
  "heartbeat-response": 8,
  "install-snapshot": 9,
  "timeout-now": 10,
  "lease-request": 11,
  "lease-grant": 12,
  "commit-offer": 13,
} as const satisfies Record<RaftMessage["type"], number>;

/** Appends `message`, without `from` and `to`. */
export function encodeRaftMessage(writer: ByteWriter, message: RaftMessage): void {
  writer.u8(CODE[message.type]);
  writer.varint(message.term);
  switch (message.type) {
    case "pre-vote-request":
      writer.varint(message.lastIndex);
      writer.varint(message.lastTerm);
      return;
    case "vote-request":
      writer.varint(message.lastIndex);
      writer.varint(message.lastTerm);
      writer.bool(message.transfer);
      return;
    case "pre-vote-response":
    case "vote-response":
      writer.bool(message.granted);
      return;
    case "append-request":
      encodeAppendRequest(writer, message);
      return;
    case "append-response":
      writer.varint(message.session);
      writer.bool(message.rejected);
      writer.varint(message.index);
      writer.varint(message.hintIndex);
      writer.varint(message.hintTerm);
      return;
    case "heartbeat":
      writer.varint(message.commit);
      writer.varint(message.readRound);
      writer.bool(message.quiesce);
      return;
    case "heartbeat-response":
      writer.varint(message.readRound);
      return;
    case "install-snapshot":
      writer.varint(message.snapshot.index);
      writer.varint(message.snapshot.term);
      encodeConfiguration(writer, message.snapshot.configuration);
      return;
    case "lease-request":
      writer.f64(message.askedMs);
      writer.bool(message.returns);
      return;
    case "lease-grant":
      writer.f64(message.askedMs);
      writer.f64(message.receivedMs);
      writer.f64(message.machineMs);
      writer.varint(message.commit);
      return;
    case "commit-offer":
      writer.varint(message.index);
      return;
    case "timeout-now":
      return;
    default:
      unreachable(message);
  }
}

/**
 * Reads one message; others may follow. Entries go into the log, which outlives the input, so `keeper` retains or copies their bytes.
 */
export function readRaftMessage(reader: ByteReader, from: NodeId, to: NodeId, keeper: ByteSlab): RaftMessage {
  const code = reader.u8();
  const term = toTerm(reader.varint(ORDINAL_MAX));
  switch (code) {
    case CODE["pre-vote-request"]:
      return { type: "pre-vote-request", from, to, term, ...readLogEnd(reader, term) };
    case CODE["vote-request"]:
      return { type: "vote-request", from, to, term, ...readLogEnd(reader, term), transfer: reader.bool() };
    case CODE["pre-vote-response"]:
      return { type: "pre-vote-response", from, to, term, granted: reader.bool() };
    case CODE["vote-response"]:
      return { type: "vote-response", from, to, term, granted: reader.bool() };
    case CODE["append-request"]:
      return readAppendRequest(reader, from, to, term, keeper);
    case CODE["append-response"]:
      return {
        type: "append-response",
        from,
        to,
        term,
        session: reader.varint(),
        rejected: reader.bool(),
        index: logIndex(reader.varint(ORDINAL_MAX)),
        hintIndex: logIndex(reader.varint(ORDINAL_MAX)),
        hintTerm: toTerm(reader.varint(ORDINAL_MAX)),
      };
    case CODE.heartbeat:
      return {
        type: "heartbeat",
        from,
        to,
        term,
        commit: logIndex(reader.varint(ORDINAL_MAX)),
        readRound: reader.varint(),
        quiesce: reader.bool(),
      };
    case CODE["heartbeat-response"]:
      return { type: "heartbeat-response", from, to, term, readRound: reader.varint() };
    case CODE["install-snapshot"]:
      return readInstallSnapshot(reader, from, to, term);
    case CODE["lease-request"]:
      return { type: "lease-request", from, to, term, askedMs: readTime(reader), returns: reader.bool() };
    case CODE["lease-grant"]:
      return {
        type: "lease-grant",
        from,
        to,
        term,
        askedMs: readTime(reader),
        receivedMs: readTime(reader),
        machineMs: readTime(reader),
        commit: logIndex(reader.varint(ORDINAL_MAX)),
      };
    case CODE["commit-offer"]:
      return { type: "commit-offer", from, to, term, index: logIndex(reader.varint(ORDINAL_MAX)) };
    case CODE["timeout-now"]:
      return { type: "timeout-now", from, to, term };
    default:
      throw new WireError(`unknown raft message ${code}`, reader.offset);
  }
}

function encodeAppendRequest(writer: ByteWriter, message: AppendRequest): void {
  writer.varint(message.session);
  writer.varint(message.previousIndex);
  writer.varint(message.previousTerm);
  writer.varint(message.commit);
  writer.varint(message.entries.length);
  let previousTerm: number = message.previousTerm;
  for (const entry of message.entries) {
    encodeEntry(writer, entry, previousTerm);
    previousTerm = entry.term;
  }
}

function readAppendRequest(
  reader: ByteReader,
  from: NodeId,
  to: NodeId,
  term: Term,
  keeper: ByteSlab,
): AppendRequest {
  const session = reader.varint();
  const previousIndex = logIndex(reader.varint(ORDINAL_MAX));
  const previousTerm = toTerm(reader.varint(ORDINAL_MAX));
  const commit = logIndex(reader.varint(ORDINAL_MAX));
  const count = reader.count(ENTRY_BYTES_MIN);
  const entries = listFor<Entry>(count);
  let lastTerm = previousTerm;
  for (let item = 0; item < count; item++) {
    const entry = decodeEntry(reader, logIndex(previousIndex + 1 + item), lastTerm, keeper);
    entries[item] = entry;
    lastTerm = entry.term;
  }
  notAbove(reader, lastTerm, term);
  return { type: "append-request", from, to, term, session, previousIndex, previousTerm, entries, commit };
}

function readInstallSnapshot(reader: ByteReader, from: NodeId, to: NodeId, term: Term): InstallSnapshot {
  const index = logIndex(reader.varint(ORDINAL_MAX));
  const snapshotTerm = toTerm(reader.varint(ORDINAL_MAX));
  notAbove(reader, snapshotTerm, term);
  const configuration = decodeConfiguration(reader);
  return { type: "install-snapshot", from, to, term, snapshot: { index, term: snapshotTerm, configuration } };
}

function readLogEnd(
  reader: ByteReader,
  term: Term,
): { readonly lastIndex: LogIndex; readonly lastTerm: Term } {
  const lastIndex = logIndex(reader.varint(ORDINAL_MAX));
  const lastTerm = toTerm(reader.varint(ORDINAL_MAX));
  notAbove(reader, lastTerm, term);
  return { lastIndex, lastTerm };
}

/** A log holds no entry with a later term than its owner's. */
function notAbove(reader: ByteReader, logTerm: Term, term: Term): void {
  if (logTerm > term) throw new WireError(`an entry of term ${logTerm} in term ${term}`, reader.offset);
}

function readTime(reader: ByteReader): number {
  const timeMs = reader.f64();
  if (!Number.isFinite(timeMs)) throw new WireError(`${timeMs} is not a time`, reader.offset);
  return timeMs;
}
