/**
 * The encoding of commands. The node that receives a request encodes its session command once. The leader
 * joins these bytes into a batch without decoding them (`batch-builder.ts`), and each replica decodes the
 * batch when it applies it.
 *
 * A session command consists of session, sequence, low water (varints), a tag, and the fields that the
 * command declares for this tag in `shard/ops`. The format is part of the log and of the protocol.
 */
import { SINCE } from "../base/cluster-version.ts";
import { listFor } from "../base/short-list.ts";
import type { SessionOp } from "../shard/log-op.ts";
import { logOpSpec, logOpSpecOfTag } from "../shard/log-op-table.ts";
import type { EntryLimits } from "../shard/metering/entry-meter.ts";
import { hasEntryShare } from "../shard/metering/entry-share.ts";
import type { ClockMarks } from "../store/clock-marks.ts";
import { ByteReader } from "./byte-reader.ts";
import type { ByteWriter } from "./byte-writer.ts";
import { decodeClockMarks } from "./clock-marks-codec.ts";
import { WireError } from "./wire-error.ts";

/** Three varints and a tag. */
const COMMAND_BYTES_MIN = 4;

/** The cluster version whose prices apply to an entry with limits. */
const PRICES_VERSION = SINCE.meteredEntries;

/** What a log entry of a shard holds. */
export interface Batch {
  /** The leader's machine time when it was proposed. */
  readonly stampMs: number;
  readonly commands: readonly SessionOp[];
  /** They follow the commands. null: the entry is of cluster version 1 or 2. */
  readonly limits: EntryLimits | null;
  /** They follow the limits, in the first entries of a term and then every few seconds. */
  readonly marks?: ClockMarks;
}

/**
 * Decodes a whole entry and keeps no view of `bytes`. Empty bytes (a new leader's first entry) are an empty
 * batch with stamp 0.
 */
export function decodeBatch(bytes: Uint8Array): Batch {
  if (bytes.length === 0) return { stampMs: 0, commands: [], limits: null };
  const reader = new ByteReader(bytes);
  const stampMs = reader.f64();
  if (!(stampMs >= 0 && stampMs <= Number.MAX_SAFE_INTEGER)) {
    throw new WireError(`stamp ${stampMs} is not a time`, reader.offset);
  }
  const count = reader.count(COMMAND_BYTES_MIN);
  const commands = listFor<SessionOp>(count);
  for (let done = 0; done < count; done++) commands[done] = decodeSessionOp(reader);
  const limits = reader.offset === bytes.length ? null : decodeLimits(reader);
  if (reader.offset === bytes.length) return { stampMs, commands, limits };
  const marks = decodeClockMarks(reader);
  reader.expectEnd();
  return { stampMs, commands, limits, marks };
}

/** Writes what follows the commands of an entry. Needs `SINCE.meteredEntries`. */
export function encodeLimits(writer: ByteWriter, { bytesMax, keysMax, replyBytesMax }: EntryLimits): void {
  writer.u8(PRICES_VERSION);
  // 0 stands for no limit.
  for (const limit of [bytesMax, keysMax, replyBytesMax])
    writer.varint(Number.isFinite(limit) ? Math.floor(limit) + 1 : 0);
}

function decodeLimits(reader: ByteReader): EntryLimits {
  const version = reader.u8();
  if (version !== PRICES_VERSION) reader.fail(`entry with the prices of cluster version ${version}`);
  const readLimit = (): number => {
    const encoded = reader.varint();
    return encoded === 0 ? Number.POSITIVE_INFINITY : encoded - 1;
  };
  return { bytesMax: readLimit(), keysMax: readLimit(), replyBytesMax: readLimit() };
}

export function encodeSessionOp(writer: ByteWriter, command: SessionOp): void {
  writer.varint(command.session);
  writer.varint(command.sequence);
  writer.varint(command.lowWater);
  logOpSpec(command.command).write(writer, command.command);
}

/** Whether the encoded session command may take long although it is short. Reads its first bytes only. */
export function mayTakeLong(encoded: Uint8Array): boolean {
  let at = 0;
  // Behind three varints, whose last bytes are below 128.
  for (let left = 3; left > 0; at++) if ((encoded[at] ?? 0) < 0x80) left--;
  const spec = logOpSpecOfTag(encoded[at] ?? 0);
  return spec !== undefined && hasEntryShare(spec);
}

export function decodeSessionOp(reader: ByteReader): SessionOp {
  const session = reader.varint();
  const sequence = reader.varint();
  const lowWater = reader.varint();
  const tag = reader.u8();
  const spec = logOpSpecOfTag(tag);
  if (spec === undefined) reader.fail(`command with unknown tag ${tag}`);
  return { session, sequence, lowWater, command: spec.read(reader, tag) };
}
