/**
 * A transaction on the byte path. If MULTI, its commands and EXEC have been received together, and all commands have a byte encoding and use
 * one shard, they are encoded as one log operation and wait in the queue as one request. The connection never enters the MULTI state.
 */

import { okForm, type ReplyForm, replyArray } from "../../../execution/commands/replies/reply-forms.ts";
import { argumentsAt, scanRequest } from "../../../execution/resp/request-scan.ts";
import type { RespWriter } from "../../../execution/resp/resp-writer.ts";
import {
  type ArgumentBytes,
  BYTE_REQUEST_BYTES_MAX,
  type SpanWriter,
} from "../../../foundation/base/argument-bytes.ts";
import type { ShardId } from "../../../foundation/base/ids.ts";
import { ByteWriter } from "../../../foundation/encoding/byte-writer.ts";
import type { ShardMap } from "../../../foundation/sharding/shard-map.ts";
import { encodeStepHeader, encodeTransactionHeader } from "../../../storage/shard-codec/log-op-codec.ts";
import type { Client } from "../client.ts";
import type { CommandEntry } from "../command-table.ts";
import { type QueuedCommand, queuedForm } from "../transactions/transaction.ts";
import { admittedShard, lastKeyOf, mayRun } from "./command-check.ts";

/** A longer transaction takes the general path, which can spread its parsing over several turns. */
const STEPS_MAX = 64;
const STAR = 42;

export interface ByteStep {
  readonly entry: CommandEntry;
  readonly form: ReplyForm;
  /** The offset of the command from the start of MULTI. */
  readonly offset: number;
}

export interface ByteTransaction {
  readonly multi: CommandEntry;
  readonly steps: readonly ByteStep[];
  readonly exec: CommandEntry;
  /** The offset of EXEC from the start of MULTI. */
  readonly execOffset: number;
  readonly shard: ShardId;
  readonly argumentCount: number;
}

/** The steps of the transaction that was scanned last. All connections share this buffer. */
const encodedSteps = new ByteWriter();

/**
 * Scans the requests behind the MULTI in `args`, up to EXEC. Returns null if the transaction needs the
 * general path. In both cases `args` is left at the last request that was scanned.
 */
export function scanTransaction(
  client: Client,
  shardMap: ShardMap,
  multi: CommandEntry,
  args: ArgumentBytes,
): ByteTransaction | null {
  const { commands, tuning } = client.services;
  // A full node refuses commands while they are queued.
  if (args.count !== 1 || client.watched.size !== 0 || tuning.isFull || !mayRun(client, multi)) return null;
  const start = args.offset;
  const steps: ByteStep[] = [];
  let shard: ShardId | null = null;
  let argumentCount = 0;
  args.readText();
  encodedSteps.reset();
  while (
    steps.length <= STEPS_MAX &&
    args.bytes[args.end] === STAR &&
    scanRequest(args, args.end) === "complete"
  ) {
    const entry = commands.find(args.name);
    const offset = args.offset - start;
    if (entry === undefined || args.end - start > BYTE_REQUEST_BYTES_MAX) return null;
    if (entry.name === "exec" && args.count === 1 && shard !== null && mayRun(client, entry))
      return { multi, steps, exec: entry, execOffset: offset, shard, argumentCount };
    const command = entry.bytes;
    if (command === null) return null;
    const lastKey = lastKeyOf(client, command, args);
    const own = admittedShard(client, shardMap, entry, args, 1, lastKey);
    if (own === null || (shard !== null && own !== shard)) return null;
    shard = own;
    encodeStepHeader(encodedSteps, entry.writes);
    if (!command.encode(args, encodedSteps)) return null;
    steps.push({ entry, form: command.formFor?.(args.strings()) ?? command.form, offset });
    argumentCount += args.count;
  }
  return null;
}

/** Writes the log operation of the transaction that was scanned last. */
export function encodeTransaction({ steps }: ByteTransaction, to: SpanWriter): true {
  encodeTransactionHeader(to, steps.length);
  to.raw(encodedSteps.view());
  return true;
}

/** Writes the replies to MULTI and to the queued commands. */
export function writeQueued(writer: RespWriter, { steps }: ByteTransaction): void {
  okForm(writer, null);
  for (let left = steps.length; left > 0; left--) queuedForm(writer, null);
}

/** Returns the form of the reply to EXEC, for results without an error. */
export function resultsForm({ steps }: ByteTransaction): ReplyForm {
  return (writer, value) => {
    const replies = replyArray(value);
    writer.array(steps.length);
    for (let at = 0; at < steps.length; at++) (steps[at] as ByteStep).form(writer, replies[at] ?? null);
  };
}

/** Returns the commands as the general path would have queued them. MULTI begins at `start` of `source`. */
export function queuedCommands(
  { steps }: ByteTransaction,
  source: string,
  start: number,
  database: number,
): QueuedCommand[] {
  return steps.map(({ entry, offset }) => ({
    entry,
    args: argumentsAt(source, start + offset),
    longArguments: null,
    database,
  }));
}
