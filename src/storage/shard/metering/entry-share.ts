/**
 * Estimates a command's work before the leader proposes it. The estimate decides how many commands share a log entry, so that ordinary
 * traffic never exhausts the meter of an entry, and an entry blocks the event loop only briefly. It is not part of the replicated behaviour.
 */

import { checkedCommand } from "../execution/command-table.ts";
import { priceOf } from "../execution/run-command.ts";
import { ShardContext } from "../execution/shard-context.ts";
import { isSingle, type LogOp } from "../log-op.ts";
import { type AnyLogOpSpec, logOpSpec } from "../log-op-table.ts";
import { ErrorReply } from "../reply.ts";
import type { ShardState } from "../shard-state.ts";
import { amplifies } from "./amplifiers.ts";

/** The bytes that the commands of one entry may rewrite together, which takes a few milliseconds. A single command may exceed it. */
const ENTRY_BYTES = 4 * 1024 * 1024;
/**
 * Entries that are not applied yet can make any estimate wrong. An entry can pay for this many commands that each rewrite the largest
 * string.
 */
const COMMANDS_PER_ENTRY = 128;
/** An entry can pay for this many scripts that use all their steps. Scripts that were cheap lately are batched like other commands. */
const SCRIPTS_PER_ENTRY = 2;
const BYTES_PER_STEP = 64;

/** Whether the work of operations of this type depends on more than their size. */
export function hasEntryShare({ type, price, rewrites }: AnyLogOpSpec): boolean {
  return price !== undefined || rewrites !== undefined || type === "call-function" || type === "end";
}

/** The share of an entry that `command` takes, as the bytes that could be copied in the same time. */
export function entryShareOf(shard: ShardState, command: LogOp): number {
  return shareOfWork(workOf(shard, command));
}

/** {@link entryShareOf} for a run of the script or function `name`, which is all that the share depends on. */
export function entryShareOfScript(shard: ShardState, name: string): number {
  return shareOfWork(workOfScript(shard, name));
}

/** The growth that the meter should allow `command`, if it is much more than the command carries; else 0. May be an overestimate. */
export function amplifiedBytesOf(shard: ShardState, command: LogOp): number {
  if (command.type === "stage") return command.growth.bytes;
  const commands = "steps" in command ? command.steps.map((step) => step.command) : [command];
  if (!commands.some((each) => each !== null && isSingle(each) && amplifies(each, shard.commands))) return 0;
  return Math.max(0, logOpSpec(command).growth(shard, command).bytes);
}

function shareOfWork(bytes: number): number {
  return Math.max(ENTRY_BYTES / COMMANDS_PER_ENTRY, bytes);
}

function workOfScript(shard: ShardState, name: string): number {
  const steps = shard.scriptCosts.stepsOf(name) ?? Number.POSITIVE_INFINITY;
  return Math.min(ENTRY_BYTES / SCRIPTS_PER_ENTRY, steps * BYTES_PER_STEP);
}

function workOf(shard: ShardState, command: LogOp): number {
  if (command.type === "run-script" || command.type === "call-function")
    return workOfScript(shard, command.order.name);
  if (command.type === "stage") return ENTRY_BYTES;
  if ("steps" in command) {
    let bytes = 0;
    for (const step of command.steps) if (step.command !== null) bytes += workOf(shard, step.command);
    return bytes;
  }
  const spec = logOpSpec(command);
  const rewritten = spec.rewrites?.(shard, command) ?? 0;
  if (command.type !== "call")
    return Math.max(rewritten, (spec.price?.(shard, command) ?? 0) * BYTES_PER_STEP);
  const called = checkedCommand(shard.commands, command);
  if (called instanceof ErrorReply || called.price === undefined) return rewritten;
  return Math.max(rewritten, priceOf(called, new ShardContext(shard, command, false)) * BYTES_PER_STEP);
}
