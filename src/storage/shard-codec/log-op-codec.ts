/**
 * The encoding of commands. The node that receives a request encodes its session command once. The leader
 * joins these bytes into a batch without decoding them (`batch-builder.ts`), and each replica decodes the
 * batch when it applies it.
 *
 * A session command consists of session, sequence, low water (varints), a tag, and the fields that the
 * command declares for this tag in `shard/ops`. The format is part of the log and of the protocol.
 */

import { CLUSTER_VERSION_MAX } from "../../foundation/base/cluster-version.ts";
import { type FieldWriter, readList } from "../../foundation/base/field-codec.ts";
import { listFor } from "../../foundation/base/short-list.ts";
import { STORED_SINCE } from "../../foundation/base/stored-versions.ts";
import { ByteReader } from "../../foundation/encoding/byte-reader.ts";
import type { ByteWriter } from "../../foundation/encoding/byte-writer.ts";
import { WireError } from "../../foundation/encoding/wire-error.ts";
import { type EntryRules, UNVERSIONED_RULES } from "../../storage/shard/current-entry.ts";
import { LIMIT_SCALE_MAX } from "../../storage/shard/limit-scale.ts";
import type { LogOp, SessionOp } from "../../storage/shard/log-op.ts";
import { logOpSpec, logOpSpecOfTag } from "../../storage/shard/log-op-table.ts";
import { hasEntryShare } from "../../storage/shard/metering/entry-share.ts";
import { COMMAND, QUERY } from "../../storage/shard/transactions/step.ts";
import { TRANSACTION } from "../../storage/shard/transactions/transaction.ts";
import type { ClockMarks } from "../../storage/store/clock-marks.ts";
import { EncodedCall } from "../shard/execution/encoded-call.ts";
import { CALL } from "../shard/ops/call.ts";
import { RUN_SCRIPT } from "../shard/ops/scripts.ts";
import {
  type BatchRequest,
  nestedTransaction,
  PIPELINE,
  readBatchPart,
  readBatchRequest,
} from "../shard/transactions/batch-part.ts";
import type { StageOp } from "../shard/transactions/stage-op.ts";
import { readStep, type SingleOp, type Step } from "../shard/transactions/step.ts";
import { type Part, readPart } from "../shard/transactions/transaction.ts";
import { COMMIT_BATCH, readBatchCommit, readBatchPrepare } from "../shard/transactions/two-phase-ops.ts";
import { decodeClockMarks } from "./clock-marks-codec.ts";
import { readEncodedQuery } from "./encoded-query.ts";
import { readEncodedWrite } from "./encoded-write-codec.ts";

/** Three varints and a tag. */
const COMMAND_BYTES_MIN = 4;

/** What a log entry of a shard holds. */
export interface Batch {
  /** The leader's machine time when it was proposed. */
  readonly stampMs: number;
  readonly commands: readonly SessionOp[];
  /** The entry's rules are stored after its commands, from `STORED_SINCE.meteredEntries` on. */
  readonly rules: EntryRules;
  /** They follow the rules, in the first entries of a term and then every few seconds. */
  readonly marks?: ClockMarks;
}

/**
 * Decodes a whole entry. Empty bytes (a new leader's first entry) are an empty batch with stamp 0. It keeps no view of `bytes`, unless
 * `inPlace` allows the frequent operations to stay encoded; those are valid only as long as the bytes are.
 */
export function decodeBatch(bytes: Uint8Array, inPlace = false): Batch {
  if (bytes.length === 0) return { stampMs: 0, commands: [], rules: UNVERSIONED_RULES };
  const reader = new ByteReader(bytes);
  const stampMs = reader.f64();
  if (!(stampMs >= 0 && stampMs <= Number.MAX_SAFE_INTEGER)) {
    throw new WireError(`stamp ${stampMs} is not a time`, reader.offset);
  }
  const count = reader.count(COMMAND_BYTES_MIN);
  const source = inPlace ? bytes : null;
  const commands = listFor<SessionOp>(count);
  for (let done = 0; done < count; done++) commands[done] = decodeSessionOp(reader, source);
  const rules = reader.offset === bytes.length ? UNVERSIONED_RULES : decodeRules(reader);
  if (reader.offset === bytes.length) return { stampMs, commands, rules };
  const marks = decodeClockMarks(reader);
  reader.expectEnd();
  return { stampMs, commands, rules, marks };
}

/** Set in the version byte if the rules end with an excess, which only a full node has. */
const HAS_EXCESS = 0x80;

/** Writes what follows the commands of an entry. Needs `STORED_SINCE.meteredEntries`. */
export function encodeRules(
  writer: ByteWriter,
  { version, scriptSteps, limitScale, bytesMax, keysMax, replyBytesMax, excess }: EntryRules,
): void {
  const hasExcess = excess !== undefined && version >= STORED_SINCE.removalsAtLimit;
  writer.u8(hasExcess ? version | HAS_EXCESS : version);
  // 0 stands for no limit.
  for (const limit of [bytesMax, keysMax, replyBytesMax])
    writer.varint(Number.isFinite(limit) ? Math.floor(limit) + 1 : 0);
  if (version >= STORED_SINCE.largerScripts) writer.varint(scriptSteps);
  if (version >= STORED_SINCE.scaledLimits) writer.u8(limitScale);
  if (!hasExcess) return;
  writer.varint(excess.bytes);
  writer.varint(excess.entries);
}

function decodeRules(reader: ByteReader): EntryRules {
  const first = reader.u8();
  const version = first & ~HAS_EXCESS;
  const hasExcess = first !== version;
  if (
    version < (hasExcess ? STORED_SINCE.removalsAtLimit : STORED_SINCE.meteredEntries) ||
    version > CLUSTER_VERSION_MAX
  )
    reader.fail(`entry of cluster version ${version}`);
  // A limit is stored plus one, and 0 stands for none.
  return {
    version,
    bytesMax: (reader.varint() || Number.POSITIVE_INFINITY) - 1,
    keysMax: (reader.varint() || Number.POSITIVE_INFINITY) - 1,
    replyBytesMax: (reader.varint() || Number.POSITIVE_INFINITY) - 1,
    scriptSteps: version >= STORED_SINCE.largerScripts ? reader.varint() : UNVERSIONED_RULES.scriptSteps,
    limitScale: version >= STORED_SINCE.scaledLimits ? readLimitScale(reader) : 1,
    excess: hasExcess ? { bytes: reader.varint(), entries: reader.varint() } : undefined,
  };
}

function readLimitScale(reader: ByteReader): number {
  const scale = reader.u8();
  return scale >= 1 && scale <= LIMIT_SCALE_MAX ? scale : reader.fail(`invalid scale of limits ${scale}`);
}

export function encodeSessionOp(writer: ByteWriter, command: SessionOp): void {
  encodeSessionHeader(writer, command.session, command.sequence, command.lowWater);
  logOpSpec(command.command).write(writer, command.command);
}

/** Reads what {@link encodeSessionHeader} has written. */
export function decodeSessionHeader(reader: ByteReader): Omit<SessionOp, "command"> {
  return { session: reader.varint(), sequence: reader.varint(), lowWater: reader.varint() };
}

/** Begins a session command. Its operation follows. */
export function encodeSessionHeader(
  writer: ByteWriter,
  session: number,
  sequence: number,
  lowWater: number,
): void {
  writer.varint(session);
  writer.varint(sequence);
  writer.varint(lowWater);
}

/** Begins a transaction without conditions. Its steps follow. */
export function encodeTransactionHeader(writer: FieldWriter, stepCount: number): void {
  writer.u8(TRANSACTION);
  writer.varint(0);
  writer.varint(stepCount);
}

/** Begins a step of a transaction. Its operation or query follows. */
export function encodeStepHeader(writer: FieldWriter, isCommand: boolean): void {
  writer.u8(isCommand ? COMMAND : QUERY);
}

/** Whether the encoded session command may take long although it is short. Reads its first bytes only. */
export function mayTakeLong(encoded: Uint8Array, start = 0): boolean {
  const spec = specOfEncoded(encoded, start);
  return spec !== undefined && hasEntryShare(spec);
}

/** Decodes the encoded session command if it is a `stage`. Of any other it reads the first bytes only. */
export function decodeIfStage(encoded: Uint8Array): StageOp | null {
  if (specOfEncoded(encoded, 0)?.type !== "stage") return null;
  return decodeSessionOp(ByteReader.checking(encoded)).command as StageOp;
}

/** Returns the type of the encoded session command, from its first bytes. */
export function typeOfEncoded(encoded: Uint8Array): string | undefined {
  return specOfEncoded(encoded, 0)?.type;
}

/** Returns the name of the script that the encoded session command runs, or null for another operation. Keys and arguments stay encoded. */
export function scriptNameOfEncoded(encoded: Uint8Array, start: number): string | null {
  const at = tagOffsetOf(encoded, start);
  return encoded[at] === RUN_SCRIPT ? new ByteReader(encoded, at + 1).name() : null;
}

function specOfEncoded(encoded: Uint8Array, start: number): ReturnType<typeof logOpSpecOfTag> {
  return logOpSpecOfTag(encoded[tagOffsetOf(encoded, start)] ?? 0);
}

function tagOffsetOf(encoded: Uint8Array, start: number): number {
  let at = start;
  // The tag follows three varints, whose last bytes are below 128.
  for (let left = 3; left > 0; at++) if ((encoded[at] ?? 0) < 0x80) left--;
  return at;
}

/** `source`: the bytes of `reader`, if the operation may stay encoded and refer to them. */
export function decodeSessionOp(reader: ByteReader, source: Uint8Array | null = null): SessionOp {
  const session = reader.varint();
  const sequence = reader.varint();
  const lowWater = reader.varint();
  const inPlace = source === null ? null : readOpInPlace(reader, source);
  if (inPlace !== null) return { session, sequence, lowWater, command: inPlace };
  const tag = reader.u8();
  const spec = logOpSpecOfTag(tag);
  if (spec === undefined) reader.fail(`command with unknown tag ${tag}`);
  return { session, sequence, lowWater, command: spec.read(reader, tag) };
}

/** Returns null, with no effect, if no part of the operation can stay encoded. */
function readOpInPlace(reader: ByteReader, source: Uint8Array): LogOp | null {
  const tag = source[reader.offset] ?? 0;
  if (tag !== TRANSACTION && (tag < PIPELINE || tag > COMMIT_BATCH)) return readInPlace(reader, source, 0);
  reader.u8();
  if (tag === TRANSACTION) return { type: "transaction", ...readEncodedPart(reader, source) };
  const inEntry = (): readonly BatchRequest[] => readRequests(reader, source, reader.count(2));
  if (tag === PIPELINE) return { type: "pipeline", ...readBatchPart(reader, inEntry) };
  if (tag === COMMIT_BATCH) return readBatchCommit(reader, inEntry);
  // A prepared part outlives its entry.
  return readBatchPrepare(reader, (bytes) => {
    if (bytes === 0) return readList(reader, 2, readBatchRequest);
    const count = reader.count(2);
    const copy = Buffer.from(reader.raw(bytes));
    const own = new ByteReader(copy);
    const requests = readRequests(own, copy, count);
    own.expectEnd();
    return requests;
  });
}

function readRequests(reader: ByteReader, source: Uint8Array, count: number): readonly BatchRequest[] {
  const requests = listFor<BatchRequest>(count);
  for (let at = 0; at < count; at++) {
    const isNested = source[reader.offset] === COMMAND && source[reader.offset + 1] === TRANSACTION;
    if (isNested) reader.raw(2);
    const isQuery = !isNested && source[reader.offset] === QUERY;
    const query = isQuery ? readEncodedQuery(reader, source, reader.offset + 1) : null;
    if (isNested) requests[at] = nestedTransaction(reader, readEncodedPart(reader, source));
    else requests[at] = query === null ? readEncodedStep(reader, source) : { command: null, query };
  }
  return requests;
}

/** Reads the operation whose tag lies `skipped` bytes ahead. Returns null, with no effect, if it cannot stay encoded. */
function readInPlace(reader: ByteReader, source: Uint8Array, skipped: number): SingleOp | null {
  const at = reader.offset + skipped;
  if (source[at] !== CALL) return readEncodedWrite(reader, source, at);
  const call = EncodedCall.read(source, at + 1);
  if (call !== null) reader.skipTo(call.end);
  return call;
}

/** Reads the part of a transaction, and leaves its writes encoded. */
function readEncodedPart(reader: ByteReader, source: Uint8Array): Part {
  return readPart(reader, () => readEncodedStep(reader, source));
}

function readEncodedStep(reader: ByteReader, source: Uint8Array): Step {
  const command = source[reader.offset] === COMMAND ? readInPlace(reader, source, 1) : null;
  return command === null ? readStep(reader) : { command, query: null };
}
