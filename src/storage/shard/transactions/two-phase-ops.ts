/** The log operations of two-phase commit. A transaction cannot contain them. */

import { readList } from "../../../foundation/base/field-codec.ts";
import type { ShardId } from "../../../foundation/base/ids.ts";
import { neverGrows } from "../growth.ts";
import type { StagedLogOpSpec } from "../log-op-spec.ts";
import type { Query } from "../query.ts";
import { querySpec } from "../query-table.ts";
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
 * One part of a transaction over several shards: its keys are claimed and its conditions checked, nothing is changed. From then on this shard
 * does what the deciding shard says. Reply: a {@link VOTE}; or, for "yes", an array of the replies that the steps will have, if it was to tell
 * them and they are known.
 */
export interface PrepareOp extends Part {
  readonly type: "prepare";
  readonly id: TransactionId;
  /** Whether it may wait for its keys. Only who has prepared no shard below this one may, or two could wait for each other. */
  readonly waits: boolean;
  /** Whether the caller may be answered before the steps are done. The version that `set` answers is not told then. */
  readonly predicts: boolean;
  readonly options?: PartOptions;
}

/** What a shard says to a transaction. */
export const VOTE = Object.freeze({
  /** A condition does not hold. */
  no: 0,
  yes: 1,
  /** Others claim a key, and it was not to wait. */
  claimed: 2,
});

const PREPARE = 33;
const PREPARE_WITH_OPTIONS = 170;

export const prepareOp: StagedLogOpSpec<PrepareOp> = {
  type: "prepare",
  tags: [PREPARE, PREPARE_WITH_OPTIONS],
  applied: "staged",
  write(writer, command) {
    writer.u8(command.options === undefined ? PREPARE : PREPARE_WITH_OPTIONS);
    writeTransactionId(writer, command.id);
    writer.bool(command.waits);
    writer.bool(command.predicts);
    writePart(writer, command);
    if (command.options !== undefined) writeOptions(writer, command.options);
  },
  read(reader, tag) {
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
 * Decides a transaction over several shards, when all others are prepared: does the part of this shard as `transaction` does, and remembers
 * that the others have to do theirs. Null, when a condition does not hold, or a fault is the decision that they must not.
 */
export interface CommitOp extends Part {
  readonly type: "commit";
  /** The other shards. */
  readonly participants: readonly ShardId[];
  readonly options?: PartOptions;
}

const COMMIT = 34;
const COMMIT_WITH_OPTIONS = 171;

export const commitOp: StagedLogOpSpec<CommitOp> = {
  type: "commit",
  tags: [COMMIT, COMMIT_WITH_OPTIONS],
  applied: "staged",
  write(writer, command) {
    writer.u8(command.options === undefined ? COMMIT : COMMIT_WITH_OPTIONS);
    writer.varint(command.participants.length);
    for (const shard of command.participants) writer.varint(shard);
    writePart(writer, command);
    if (command.options !== undefined) writeOptions(writer, command.options);
  },
  read(reader, tag) {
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
 * Asks the deciding shard what became of the transaction that the command `sequence` of `session` commits. If it has not decided, it decides now
 * that the transaction does not commit, for good. Reply: 1 if it has committed, else 0. Only right for somebody who knows a shard that is prepared.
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
 * Ends what was prepared: does its steps if the transaction `commits`, and frees its keys. Reply: those of the steps in an array, which is empty
 * if it does not commit; null when nothing is prepared under this id, as when somebody else has ended it.
 */
export interface EndOp {
  readonly type: "end";
  readonly id: TransactionId;
  readonly commits: boolean;
}

const END = 35;

export const endOp: StagedLogOpSpec<EndOp> = {
  type: "end",
  tags: [END],
  applied: "staged",
  write(writer, { id, commits }) {
    writer.u8(END);
    writeTransactionId(writer, id);
    writer.bool(commits);
  },
  read: (reader) => ({ type: "end", id: readTransactionId(reader), commits: reader.bool() }),
  carry: () => {},
  growth: neverGrows,
};

/**
 * All shards have done their parts of the transactions that the commands `sequences` of `session` have committed: the deciding one need not
 * remember them. Reply: null.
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
 * A linearizable read that met a claim on its keys: it waits its turn behind it. Proposed by the leader that was asked, without a session,
 * because asking again does no harm. Reply: what the query answers.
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
