/**
 * One step of a transaction: a command or a query, encoded as it is anywhere else.
 */

import { brokenInvariant } from "../../../foundation/base/assert.ts";
import type { FieldReader, FieldWriter } from "../../../foundation/base/field-codec.ts";
import { COMMAND_BYTES_MAX } from "../../../foundation/base/limits.ts";
import { listFor } from "../../../foundation/base/short-list.ts";
import { STORED_SINCE } from "../../../foundation/base/stored-versions.ts";
import { applyLogOp } from "../apply-log-op.ts";
import { hasOnlyFirstKey } from "../execution/command-metadata.ts";
import type { ShardCommands } from "../execution/command-table.ts";
import { EncodedCall } from "../execution/encoded-call.ts";
import { ExpiredFirst } from "../expired-first.ts";
import { type Growth, NO_GROWTH, neverGrows } from "../growth.ts";
import { LogOpIndex } from "../log-op-index.ts";
import type { LogOpOf, LogOpSpec, Payload } from "../log-op-spec.ts";
import { LimitExceeded, rolledBack } from "../metering/limit-replies.ts";
import * as all from "../ops/all-ops.ts";
import { EncodedWrite } from "../ops/encoded-write.ts";
import { ScanCursors } from "../queries/scan-cursors.ts";
import type { Query } from "../query.ts";
import type { Asked } from "../query-spec.ts";
import { querySpec, querySpecOfTag } from "../query-table.ts";
import { FAULTS, type Reply, replyBytes, replyMemoryBytes } from "../reply.ts";
import type { ShardState } from "../shard-state.ts";

/** A command that is no transaction itself. */
export type SingleOp = LogOpOf<(typeof all)[keyof typeof all]>;

/** Exactly one of both is set. */
export interface Step {
  readonly command: SingleOp | null;
  readonly query: Query | null;
  /**
   * Set for a command that cross-shard execution has already run on copies. It is replayed with the same random numbers, cannot be refused
   * for lack of memory, and replies null. Needs `STORED_SINCE.crossShardExecution`.
   */
  readonly seed?: number;
  /** If this step is refused, no step of the transaction is applied on any shard. Needs `SINCE.requiredSteps`. @see required-steps.ts */
  readonly isRequired?: true;
}

/** The first byte of an encoded step. */
export const QUERY = 0;
export const COMMAND = 1;
const REPLAYED_COMMAND = 2;
/** Added to that byte for a required step. */
const REQUIRED = 4;

/** The work of a short command, which is not charged. */
export const TYPICAL_STEPS = 200;

/** Rolls a script back like a limit. No client sees it, because the script runs again. */
const KEY_LOCKED = rolledBack("BUSY a transaction has locked a key of the script");

const specs: readonly unknown[] = Object.values(all);
const ops = new LogOpIndex(specs as readonly LogOpSpec<SingleOp>[]);

/** Whether `command` can be a step. */
export function isSingle(command: { readonly type: string }): command is SingleOp {
  return ops.has(command);
}

export function singleOpSpec(command: SingleOp): LogOpSpec<SingleOp> {
  return ops.of(command);
}

/** Whether the reply of the step follows from the values of its keys alone. */
export function isPredictable({ command, query }: Step): boolean {
  if (command !== null) return ops.of(command).isPredictable?.(command) === true;
  return query !== null && querySpec(query).isPredictable === true;
}

export function writeStep(writer: FieldWriter, { command, query, seed, isRequired }: Step): void {
  const form = command === null ? QUERY : seed === undefined ? COMMAND : REPLAYED_COMMAND;
  writer.u8(isRequired ? form + REQUIRED : form);
  if (command !== null && seed !== undefined) writer.varint(seed);
  if (command !== null) {
    ops.of(command).write(writer, command);
  } else if (query !== null) {
    const spec = querySpec(query);
    writer.u8(spec.tag);
    spec.write(writer, query);
  }
}

export function readStep(reader: FieldReader): Step {
  const form = reader.u8();
  return form < REQUIRED
    ? readStepOf(reader, form)
    : { ...readStepOf(reader, form - REQUIRED), isRequired: true };
}

function readStepOf(reader: FieldReader, form: number): Step {
  if (form > REPLAYED_COMMAND) reader.fail(`step of unknown form ${form}`);
  const seed = form === REPLAYED_COMMAND ? reader.varint() : null;
  const tag = reader.u8();
  if (form === QUERY) {
    const spec = querySpecOfTag(tag) ?? reader.fail(`query with unknown tag ${tag}`);
    return { command: null, query: spec.read(reader) };
  }
  const spec = ops.byTag[tag] ?? reader.fail(`command with unknown tag ${tag}`);
  if (spec.applied !== "once") reader.fail(`a transaction cannot hold the command with tag ${tag}`);
  const command = spec.read(reader, tag);
  return seed === null ? { command, query: null } : { command, query: null, seed };
}

/** Names the keys and values of the step. */
export function carryStep({ command, query }: Step, payload: Payload, commands: ShardCommands): void {
  if (command !== null) ops.of(command).carry(command, payload, commands);
  else if (query !== null) querySpec(query).carry(query, payload, commands);
}

/** By how much the shard would grow by the step. */
export function growthOfStep(shard: ShardState, { command }: Step): Growth {
  shard.entryMeter.noteWork(TYPICAL_STEPS);
  return command === null ? NO_GROWTH : ops.of(command).growth(shard, command);
}

export function mayStepGrow({ command }: Step, commands: ShardCommands): boolean {
  if (command === null) return false;
  const spec = ops.of(command);
  return spec.mayGrow?.(command, commands) ?? spec.growth !== neverGrows;
}

/** Bytes of the value that the step writes anew to change a part of it. */
export function rewrittenByStep(shard: ShardState, { command }: Step): number {
  return command === null ? 0 : (ops.of(command).rewrites?.(shard, command) ?? 0);
}

/** A replica that does what all others do. What it remembers of earlier scans would show in its answers. */
class Applying implements Asked {
  readonly shard: ShardState;
  #cursors: ScanCursors | null = null;

  constructor(shard: ShardState) {
    this.shard = shard;
  }

  get cursors(): ScanCursors {
    this.#cursors ??= new ScanCursors();
    return this.#cursors;
  }
}

/**
 * Does all steps in their order, and answers their replies. A query is answered at machine time, equally on every replica. What was read
 * last is refused first where the replies together are too large to travel: it can be asked for again.
 */
export function runSteps(shard: ShardState, steps: readonly Step[], index: number): Reply[] {
  const asked = new Applying(shard);
  const replies = listFor<Reply>(steps.length);
  let bytes = 0;
  let firstDropped = steps.length;
  for (let at = 0; at < steps.length; at++) {
    const step = steps[at] as Step;
    // The loop below would drop this reply anyway. The limit on replies is all that bounds the copies of queries without a price.
    if (step.query !== null && bytes > COMMAND_BYTES_MAX) {
      // An older entry runs the query, and its price decides what later steps may do.
      if (!shard.entry.allows(STORED_SINCE.skippedQueries)) runStep(asked, step, index);
      replies[at] = FAULTS["value-too-large"];
      firstDropped = Math.min(firstDropped, at);
      continue;
    }
    shard.entryMeter.noteWork(furtherKeysOf(step) * TYPICAL_STEPS);
    const reply = step.seed === undefined ? runStep(asked, step, index) : replay(asked, step, index);
    replies[at] = reply;
    const size = replyBytes(reply);
    bytes += size;
    // Strings that a query returns belong to the shard, and their total is limited above.
    shard.entryMeter.retainReply(replyMemoryBytes(reply) - (step.query === null ? 0 : size));
  }
  for (let at = steps.length - 1; at >= 0 && bytes > COMMAND_BYTES_MAX; at--) {
    if (steps[at]?.query == null) continue;
    if (at < firstDropped) bytes -= replyBytes(replies[at] ?? null);
    replies[at] = FAULTS["value-too-large"];
  }
  return replies;
}

/** Returns how many keys beyond the first a step has whose work has no price. A transaction may have a million of them. */
function furtherKeysOf({ command, query }: Step): number {
  if (command?.type === "set-many") return command.pairs.length - 1;
  if (command?.type === "delete") return command.keys.length - 1;
  return query?.type === "versions" ? query.keys.length - 1 : 0;
}

/** The leader has admitted the growth of all steps together, and other shards apply theirs in any case. */
function replay(asked: Asked, step: Step, index: number): null {
  const { shard } = asked;
  const { mayOverfill } = shard;
  shard.entryMeter.reserve(Number.POSITIVE_INFINITY, Number.POSITIVE_INFINITY);
  shard.mayOverfill = true;
  shard.fixSeed(step.seed ?? null);
  shard.entry.isReplaying = true;
  runStep(asked, step, index);
  shard.entry.isReplaying = false;
  shard.fixSeed(null);
  shard.mayOverfill = mayOverfill;
  return null;
}

/** Does one step. What it asks is answered at machine time. Every operation of a script must pass here, where its key locks are checked. */
export function runStep(asked: Asked, { command, query }: Step, index: number): Reply {
  const { entryMeter, claimed, commands } = asked.shard;
  if (
    claimed.isGuarding &&
    entryMeter.isInScript &&
    !claimed.admits(keysOfSteps([{ command, query }], commands))
  )
    throw new LimitExceeded(KEY_LOCKED);
  entryMeter.noteWork(TYPICAL_STEPS);
  if (command !== null) return applyLogOp(ops.of(command), asked.shard, command, index);
  if (query === null) return null;
  const spec = querySpec(query);
  const refused =
    spec.price === undefined ? null : asked.shard.entryMeter.charge(spec.price(asked.shard, query));
  if (refused !== null) return refused;
  const reply = spec.answer(asked, query, null);
  if (reply instanceof ExpiredFirst) throw brokenInvariant("at machine time nothing is left to expire first");
  return reply;
}

/** The keys that `steps` concern; null: all of the shard, because one names none, or does not name all. `areDeclared`: scripts use only the keys that they name. */
export function keysOfSteps(
  steps: readonly Step[],
  commands: ShardCommands,
  areDeclared = false,
): string[] | null {
  const keys: string[] = [];
  const payload = { key: (key: string) => keys.push(key), value: () => {} };
  for (const step of steps) {
    const { command } = step;
    const spec = command instanceof EncodedCall ? commands.find(command.name) : undefined;
    if (command instanceof EncodedWrite || (spec !== undefined && hasOnlyFirstKey(spec))) {
      keys.push((command as EncodedCall | EncodedWrite).key);
      continue;
    }
    const before = keys.length;
    carryStep(step, payload, commands);
    if (keys.length === before || (isScript(step) ? !areDeclared : hasPatterns(step, commands))) return null;
  }
  return keys;
}

/** Returns the first key that `steps` declare. Its shard logs their messages. */
export function firstKeyOf(steps: readonly Step[], commands: ShardCommands): string | undefined {
  const keys: string[] = [];
  for (const step of steps) {
    carryStep(step, { key: (key) => keys.push(key), value: () => {} }, commands);
    if (keys.length > 0) break;
  }
  return keys[0];
}

export function isScript({ command }: Step): boolean {
  return command?.type === "run-script" || command?.type === "call-function";
}

/** Whether the step finds further keys of its shard by patterns. */
function hasPatterns(step: Step, commands: ShardCommands): boolean {
  const called = step.command ?? step.query;
  return (
    called?.type === "call" &&
    (commands.find(called.args[0] ?? "")?.findPatterns?.(called.args).length ?? 0) > 0
  );
}
