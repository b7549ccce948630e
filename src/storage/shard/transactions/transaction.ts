import type { FieldReader, FieldWriter } from "../../../foundation/base/field-codec.ts";
import { readKey, readList, writeKey } from "../../../foundation/base/field-codec.ts";
import { STORED_SINCE } from "../../../foundation/base/stored-versions.ts";
import { NO_EVENTS } from "../effects/key-events.ts";
import { BY_VALUE } from "../effects/replication.ts";
import type { ShardCommands } from "../execution/command-table.ts";
import type { Growth } from "../growth.ts";
import { watchedExpiryOf } from "../key-lookup.ts";
import { readTicketName, type TicketName, writeTicketName } from "../locks/lock-records.ts";
import type { LogOpSpec, Payload } from "../log-op-spec.ts";
import { amplifies, certainGrowthOf } from "../metering/amplifiers.ts";
import { exceededLimitIn, isLimitReply } from "../metering/limit-replies.ts";
import { runWithPartialRollback } from "../migration/partial-rollback.ts";
import { needsOtherShards, type Reply } from "../reply.ts";
import { UndoJournal } from "../scripts/undo-journal.ts";
import type { ShardState } from "../shard-state.ts";
import { dryRun } from "./dry-run.ts";
import { changesScriptCache, needsJournal, undoableCount } from "./journaling.ts";
import { hasRequiredStep, refusalOfRequired } from "./required-steps.ts";
import {
  carryStep,
  growthOfStep,
  keysOfSteps,
  mayStepGrow,
  readStep,
  rewrittenByStep,
  runSteps,
  type Step,
  writeStep,
} from "./step.ts";

/** `key` still has the version that `get-versioned` told; 0: it is absent. */
export interface Condition {
  readonly key: string;
  readonly version: number;
  /** It still expires at this machine time, or never (0). Absent: whenever it does. */
  readonly expiresAtMs?: number;
  /** For an absent key, in place of `expiresAtMs`: it has not been created since it got this mark. @see absence-marks.ts */
  readonly mark?: number;
  /** In place of `version`: this ticket holds the lock `key`, or this lease is live on the shard of `key`. */
  readonly ticket?: TicketName;
}

/** The field that follows the version of an encoded condition. */
const NOTHING_MORE = 0;
const WITH_EXPIRY = 1;
const WITH_MARK = 2;
const WITH_TICKET = 3;

/** What a transaction does on one shard. */
export interface Part {
  readonly steps: readonly Step[];
  readonly conditions: readonly Condition[];
}

/**
 * All steps at one moment, in their order, or none. Reply: theirs in an array, where a refused step has its fault and the others are
 * carried out; null when a condition does not hold; the fault alone if a limit or a required step has rolled all steps back.
 */
export interface TransactionOp extends Part {
  readonly type: "transaction";
}

export const TRANSACTION = 32;

export const transactionOp: LogOpSpec<TransactionOp> = {
  type: "transaction",
  tags: [TRANSACTION],
  applied: "once",
  write(writer, part) {
    writer.u8(TRANSACTION);
    writePart(writer, part);
  },
  read(reader) {
    const { steps, conditions } = readPart(reader);
    return { type: "transaction", steps, conditions };
  },
  carry: carryPart,
  growth: growthOfPart,
  mayGrow: mayPartGrow,
  rewrites: rewrittenByPart,
  notifies: NO_EVENTS,
  replicates: BY_VALUE,
  apply(shard, part, index) {
    if (!conditionsHold(shard, part)) return null;
    const meter = shard.entryMeter;
    if (meter.busy !== null) return meter.busy;
    if (!shard.entry.allows(STORED_SINCE.completeRollback))
      return runWithPartialRollback(shard, part.steps, index);
    // A transaction that is known not to fit is refused as a whole, instead of step by step.
    const { bytes, entries } = certainGrowthOf(shard, part.steps);
    const refused = meter.refusalOfGrowth(bytes, entries);
    if (refused !== null) return refused;
    return hasRequiredStep(part.steps) || needsJournal(shard, part.steps)
      ? runOrUndo(shard, part, index)
      : runSteps(shard, part.steps, index);
  },
};

/** Undoes all steps if a script among them needs another shard, one exceeds a limit, or a required one is refused. */
function runOrUndo(shard: ShardState, { steps }: Part, index: number): Reply {
  if (undoableCount(shard, steps) < steps.length)
    return dryRun(shard, steps, index) ?? runSteps(shard, steps, index);
  const journal = new UndoJournal(shard, steps.some(changesScriptCache));
  const replies = runSteps(shard, steps, index);
  const failure =
    replies.find((reply) => needsOtherShards(reply) || isLimitReply(reply)) ??
    exceededLimitIn(replies) ??
    refusalOfRequired(steps, replies, shard.commands);
  if (failure === null) journal.commit();
  else journal.rollBack();
  return failure ?? replies;
}

/** Applies the part of a committed transaction. Other shards apply theirs in any case, so it may grow as much as was estimated, or checked. */
export function runCommittedPart(shard: ShardState, part: Part, index: number, isChecked = false): Reply[] {
  shard.entryMeter.beginAccepted(shard.mayOverfill);
  const isComplete = shard.entry.allows(STORED_SINCE.completeRollback);
  if (isComplete && isChecked && undoableCount(shard, part.steps) === part.steps.length)
    shard.entryMeter.reserve(Number.POSITIVE_INFINITY, Number.POSITIVE_INFINITY);
  else if (part.steps.some(({ command }) => command !== null && amplifies(command, shard.commands))) {
    const { bytes, entries } = growthOfPart(shard, part);
    const hasRunDry = isChecked && keysOfSteps(part.steps, shard.commands) !== null;
    shard.entryMeter.reserve(hasRunDry ? Number.POSITIVE_INFINITY : bytes, entries);
  }
  // The keys had room at the vote, and other writes may have taken it since.
  const { mayOverfill } = shard;
  shard.mayOverfill ||= isComplete;
  const replies = runSteps(shard, part.steps, index);
  shard.mayOverfill = mayOverfill;
  return replies;
}

export function conditionsHold(shard: ShardState, { conditions }: Part): boolean {
  return conditions.every(({ key, version, expiresAtMs, mark, ticket }) => {
    if (ticket !== undefined) return shard.locks.isHeld(ticket);
    const entry = shard.live(key);
    if ((entry?.version ?? 0) !== version) return false;
    if (mark !== undefined) return shard.absences.get(key) === mark;
    return expiresAtMs === undefined || watchedExpiryOf(shard.keyspace, entry) === expiresAtMs;
  });
}

export function writePart(writer: FieldWriter, { steps, conditions }: Part): void {
  writer.varint(conditions.length);
  for (const { key, version, expiresAtMs, mark, ticket } of conditions) {
    writeKey(writer, key);
    writer.varint(version);
    if (ticket !== undefined) {
      writer.u8(WITH_TICKET);
      writeTicketName(writer, ticket);
    } else if (mark !== undefined) {
      writer.u8(WITH_MARK);
      writer.varint(mark);
    } else if (expiresAtMs !== undefined) {
      writer.u8(WITH_EXPIRY);
      writer.f64(expiresAtMs);
    } else writer.u8(NOTHING_MORE);
  }
  writer.varint(steps.length);
  for (const step of steps) writeStep(writer, step);
}

export function readPart(reader: FieldReader, readOne: (reader: FieldReader) => Step = readStep): Part {
  const conditions = readList(reader, 2, readCondition);
  return { steps: readList(reader, 2, readOne), conditions };
}

function readCondition(reader: FieldReader): Condition {
  const key = readKey(reader);
  const version = reader.varint();
  const form = reader.u8();
  if (form === WITH_TICKET) return { key, version, ticket: readTicketName(reader) };
  if (form === WITH_MARK) return { key, version, mark: reader.varint() };
  if (form === WITH_EXPIRY) return { key, version, expiresAtMs: reader.f64() };
  return form === NOTHING_MORE ? { key, version } : reader.fail(`unknown form ${form} of a condition`);
}

export function carryPart({ steps, conditions }: Part, payload: Payload, commands: ShardCommands): void {
  for (const { key } of conditions) payload.key(key);
  for (const step of steps) carryStep(step, payload, commands);
}

/** A key that several steps name is counted for each. */
export function growthOfPart(shard: ShardState, { steps }: Part): Growth {
  let bytes = 0;
  let entries = 0;
  for (const step of steps) {
    const growth = growthOfStep(shard, step);
    bytes += growth.bytes;
    entries += growth.entries;
  }
  return { bytes, entries };
}

export function mayPartGrow({ steps }: Part, commands: ShardCommands): boolean {
  return steps.some((step) => mayStepGrow(step, commands));
}

export function rewrittenByPart(shard: ShardState, { steps }: Part): number {
  return steps.reduce((bytes, step) => bytes + rewrittenByStep(shard, step), 0);
}
