/** The log operations of two-phase commit. A transaction cannot contain them. */

import { type FieldReader, readList } from "../../../foundation/base/field-codec.ts";
import type { ShardId } from "../../../foundation/base/ids.ts";
import { neverGrows } from "../growth.ts";
import type { StagedLogOpSpec } from "../log-op-spec.ts";
import type { Query } from "../query.ts";
import { querySpec } from "../query-table.ts";
import type { CommandNumber } from "../sessions/session.ts";
import { type BatchPart, type RequestsReader, readBatchPart, writeBatchPart } from "./batch-part.ts";
import { type PartOptions, readOptions, writeOptions } from "./part-options.ts";
import { readStep, writeStep } from "./step.ts";
import {
  carryPart,
  growthOfPart,
  mayPartGrow,
  type Part,
  readPart,
  rewrittenByPart,
  writePart,
} from "./transaction.ts";
import { readShard, readTransactionId, type TransactionId, writeTransactionId } from "./transaction-id.ts";

/**
 * Prepares one shard's part of a cross-shard transaction: locks its keys and checks its conditions, without changing any key. The
 * shard must then follow the deciding shard's decision. Reply: a {@link VOTE}; or, instead of "yes", an array of the steps'
 * predicted replies, if `predicts` is set and they are known.
 */
export interface PrepareOp extends Part {
  readonly type: "prepare";
  readonly id: TransactionId;
  /** Whether the part may wait for its locks. To prevent deadlocks, it may only if the transaction has prepared no lower shard. */
  readonly waits: boolean;
  /** Whether the caller may get predicted replies before the steps are applied. They lack the version that `set` returns. */
  readonly predicts: boolean;
  readonly options?: PartOptions;
  /** Set for the part of a batch. It never waits, and its reply is "yes" or a refusal by `OUTCOME`. */
  readonly batch?: BatchPart;
  /** The number that the sender of a batch part has reserved for `end`. Whichever command applies the part stores the reply there. */
  readonly endNumber?: CommandNumber;
}

/** A shard's replies to `prepare`. */
export const VOTE = Object.freeze({
  /** A condition does not hold. */
  no: 0,
  yes: 1,
  /** Another transaction has locked a key, and `waits` is false. */
  claimed: 2,
});

const PREPARE = 33;
const PREPARE_WITH_OPTIONS = 170;
const PREPARE_BATCH = 241;

export function readBatchPrepare(reader: FieldReader, readRequests?: RequestsReader): PrepareOp {
  const id = readTransactionId(reader);
  const endNumber = readNumber(reader);
  const { batch, steps, conditions } = readBatchPart(reader, readRequests);
  return { type: "prepare", id, waits: false, predicts: false, steps, conditions, batch, endNumber };
}

function readNumber(reader: FieldReader): CommandNumber {
  return { session: reader.varint(), sequence: reader.varint() };
}

export const prepareOp: StagedLogOpSpec<PrepareOp> = {
  type: "prepare",
  tags: [PREPARE, PREPARE_WITH_OPTIONS, PREPARE_BATCH],
  applied: "staged",
  write(writer, command) {
    const { batch, endNumber } = command;
    writer.u8(batch ? PREPARE_BATCH : command.options === undefined ? PREPARE : PREPARE_WITH_OPTIONS);
    writeTransactionId(writer, command.id);
    if (batch !== undefined) {
      writer.varint(endNumber?.session ?? 0);
      writer.varint(endNumber?.sequence ?? 0);
      writeBatchPart(writer, batch);
      return;
    }
    writer.bool(command.waits);
    writer.bool(command.predicts);
    writePart(writer, command);
    if (command.options !== undefined) writeOptions(writer, command.options);
  },
  read(reader, tag) {
    if (tag === PREPARE_BATCH) return readBatchPrepare(reader);
    const id = readTransactionId(reader);
    const waits = reader.bool();
    const predicts = reader.bool();
    const { steps, conditions } = readPart(reader);
    const op = { type: "prepare", id, waits, predicts, steps, conditions } as const;
    return tag === PREPARE ? op : { ...op, options: readOptions(reader) };
  },
  carry: carryPart,
  growth: growthOfPart,
  mayGrow: mayPartGrow,
  rewrites: rewrittenByPart,
};

/**
 * Decides a cross-shard transaction once all other shards are prepared. It applies this shard's part as `transaction` does, and
 * records that the others must apply theirs. A reply of null (a condition failed) or an error aborts the transaction.
 */
export interface CommitOp extends Part {
  readonly type: "commit";
  /** The other shards. */
  readonly participants: readonly ShardId[];
  readonly options?: PartOptions;
  /** Set for a batch, which shard 0 decides without waiting. The reply is an `OUTCOME`, followed by the {@link BatchOrder} if it has committed. */
  readonly batch?: BatchPart;
}

const COMMIT = 34;
const COMMIT_WITH_OPTIONS = 171;
export const COMMIT_BATCH = 242;

/** The batches that shard 0 has committed before a given one and has not forgotten, oldest first: the session and the sequence of each. */
export type BatchOrder = readonly number[];

export function readBatchCommit(reader: FieldReader, readRequests?: RequestsReader): CommitOp {
  const participants = readList(reader, 1, readShard);
  const { batch, steps, conditions } = readBatchPart(reader, readRequests);
  return { type: "commit", participants, steps, conditions, batch };
}

export const commitOp: StagedLogOpSpec<CommitOp> = {
  type: "commit",
  tags: [COMMIT, COMMIT_WITH_OPTIONS, COMMIT_BATCH],
  applied: "staged",
  write(writer, command) {
    const { batch } = command;
    writer.u8(batch ? COMMIT_BATCH : command.options === undefined ? COMMIT : COMMIT_WITH_OPTIONS);
    writer.varint(command.participants.length);
    for (const shard of command.participants) writer.varint(shard);
    if (batch !== undefined) {
      writeBatchPart(writer, batch);
      return;
    }
    writePart(writer, command);
    if (command.options !== undefined) writeOptions(writer, command.options);
  },
  read(reader, tag) {
    if (tag === COMMIT_BATCH) return readBatchCommit(reader);
    const participants = readList(reader, 1, readShard);
    const { steps, conditions } = readPart(reader);
    const op = { type: "commit", participants, steps, conditions } as const;
    return tag === COMMIT ? op : { ...op, options: readOptions(reader) };
  },
  carry: carryPart,
  growth: growthOfPart,
  mayGrow: mayPartGrow,
  rewrites: rewrittenByPart,
};

/**
 * Asks the deciding shard for the outcome of the transaction whose commit is command `sequence` of `session`. An undecided one is
 * aborted for good. Reply: 1 if it has committed, or the {@link BatchOrder} if it is a batch; else 0. The reply is valid only
 * while some shard is still prepared.
 */
export interface DecideOp {
  readonly type: "decide";
  readonly session: number;
  readonly sequence: number;
}

const DECIDE = 36;

export const decideOp: StagedLogOpSpec<DecideOp> = {
  type: "decide",
  tags: [DECIDE],
  applied: "staged",
  write(writer, { session, sequence }) {
    writer.u8(DECIDE);
    writer.varint(session);
    writer.varint(sequence);
  },
  read: (reader) => ({ type: "decide", session: reader.varint(), sequence: reader.varint() }),
  carry: () => {},
  growth: neverGrows,
};

/**
 * Ends a prepared part: applies its steps if the transaction `commits`, and releases its locks. Reply: an array of the steps' replies,
 * which is empty after an abort; or null if nothing is prepared under this id, for example because the part has already ended.
 */
export interface EndOp {
  readonly type: "end";
  readonly id: TransactionId;
  readonly commits: boolean;
  /** Set if a batch commits. The shard first applies those of these batches that it still holds. The reply is an `OUTCOME`. */
  readonly after?: BatchOrder;
}

const END = 35;
const END_BATCH = 243;

export const endOp: StagedLogOpSpec<EndOp> = {
  type: "end",
  tags: [END, END_BATCH],
  applied: "staged",
  write(writer, { id, commits, after }) {
    writer.u8(after === undefined ? END : END_BATCH);
    writeTransactionId(writer, id);
    writer.bool(commits);
    if (after === undefined) return;
    writer.varint(after.length);
    for (const each of after) writer.varint(each);
  },
  read(reader, tag) {
    const op = { type: "end", id: readTransactionId(reader), commits: reader.bool() } as const;
    return tag === END ? op : { ...op, after: readList(reader, 1, () => reader.varint()) };
  },
  carry: () => {},
  growth: neverGrows,
};

/**
 * Deletes the deciding shard's records of the transactions that the commands `sequences` of `session` have committed. It is sent
 * after all shards have applied their parts. Reply: null.
 */
export interface ForgetOp {
  readonly type: "forget";
  readonly session: number;
  readonly sequences: readonly number[];
}

const FORGET = 37;

export const forgetOp: StagedLogOpSpec<ForgetOp> = {
  type: "forget",
  tags: [FORGET],
  applied: "staged",
  write(writer, { session, sequences }) {
    writer.u8(FORGET);
    writer.varint(session);
    writer.varint(sequences.length);
    for (const sequence of sequences) writer.varint(sequence);
  },
  read(reader) {
    const session = reader.varint();
    const sequences: number[] = [];
    for (let left = reader.count(1); left > 0; left--) sequences.push(reader.varint());
    return { type: "forget", session, sequences };
  },
  carry: () => {},
  growth: neverGrows,
};

/**
 * A linearizable read that found its keys locked, and queues behind the lock. The leader that received the read proposes it
 * without a session, because repeating a read is harmless. Reply: that of the query.
 */
export interface AskOp {
  readonly type: "ask";
  readonly query: Query;
}

const ASK = 38;

export const askOp: StagedLogOpSpec<AskOp> = {
  type: "ask",
  tags: [ASK],
  applied: "staged",
  write(writer, { query }) {
    writer.u8(ASK);
    writeStep(writer, { command: null, query });
  },
  read: (reader) => ({
    type: "ask",
    query: readStep(reader).query ?? reader.fail("expected a query, got a command"),
  }),
  carry: ({ query }, payload, commands) => querySpec(query).carry(query, payload, commands),
  growth: neverGrows,
};
