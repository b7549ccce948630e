/**
 * The key locks of operations that do not name all their keys. From `STORED_SINCE.narrowKeyLocks` these lock the keys that they are known to use,
 * instead of the whole shard. A script that meets a further key which is locked is rolled back, and waits for that key too.
 * @see docs/decisions/0033-transactions.md
 */
import { STORED_SINCE } from "../../../foundation/base/stored-versions.ts";
import type { ShardCommands } from "../execution/command-table.ts";
import type { LogOp } from "../log-op.ts";
import type { EndWaitsOp, WaitOp } from "../ops/blocking.ts";
import type { ShardState } from "../shard-state.ts";
import { undoableCount } from "./journaling.ts";
import type { KeyLocks, LockRequest } from "./key-locks.ts";
import { keysOf } from "./keys-of.ts";
import { carryStep, isScript, isSingle, keysOfSteps, type Step } from "./step.ts";

/**
 * A script runs again each time that it meets a locked key which it has not declared. After this many such keys it locks the
 * whole shard, so that it cannot starve.
 */
const FOUND_KEYS_MAX = 8;

/** Returns {@link LockRequest.foundKeys} for a command that arrives now. */
export function initialFoundKeys(
  shard: ShardState,
  locks: KeyLocks,
  command: LogOp,
): readonly string[] | null {
  if (!shard.entry.allows(STORED_SINCE.narrowKeyLocks)) return null;
  switch (command.type) {
    case "run-script":
      return command.order.usesOnlyKeys === true ? null : [];
    case "call-function":
    case "load-script":
      return [];
    case "transaction": {
      const { steps } = command;
      const others = steps.filter((step) => !isScript(step));
      if (others.length === steps.length || keysOfSteps(others, shard.commands) === null) return null;
      return undoableCount(shard, steps) === steps.length ? [] : null;
    }
    case "end-waits":
      return command.tickets.length === 0 ? null : keysOfWaits(shard, locks, command);
    default:
      return null;
  }
}

/**
 * Returns {@link LockRequest.foundKeys} after a script has met the locked `key`. A `key` of null means that the script has used
 * the whole shard.
 */
export function withFoundKey(foundKeys: readonly string[], key: string | null): readonly string[] | null {
  return key === null || foundKeys.length >= FOUND_KEYS_MAX ? null : [...foundKeys, key];
}

/** Returns the keys that `request` locks, or null if it locks the whole shard. */
export function lockedKeysOf(request: LockRequest, commands: ShardCommands): readonly string[] | null {
  const { session, sequence, command, foundKeys } = request;
  if (command.type === "run-script" && command.order.usesOnlyKeys === true) return command.order.keys;
  if (foundKeys === null) return keysOf(command, commands);
  const keys = [...foundKeys];
  let steps: readonly Step[] = isSingle(command) ? [{ command, query: null }] : [];
  if (command.type === "transaction") {
    steps = command.steps;
    for (const { key } of command.conditions) keys.push(key);
  }
  for (const step of steps) carryStep(step, { key: (key) => keys.push(key), value: () => {} }, commands);
  if (command.type === "run-script" || command.type === "call-function") {
    const { after } = command.order;
    keys.push(chainKey(session, sequence));
    if (after !== undefined) keys.push(chainKey(after.session, after.sequence));
  }
  return keys;
}

/**
 * Returns a pseudo-key whose lock makes a chained script wait for its predecessor. It begins with a character above 255, so it
 * cannot equal a stored key.
 */
function chainKey(session: number, sequence: number): string {
  return `\u0100${session}:${sequence}`;
}

/** The keys of the blocked calls that `op` ends, including calls that still wait for a key lock. */
function keysOfWaits(shard: ShardState, locks: KeyLocks, op: EndWaitsOp): string[] {
  const keys = shard.waits.keysOf(op.owner, op.tickets);
  const tickets = new Set(op.tickets);
  for (const { command, keys: named } of locks.values())
    if (command.type === "wait" && command.owner === op.owner && hasTicketAmong(command, tickets))
      for (const key of named ?? []) keys.push(key);
  return [...new Set(keys)];
}

function hasTicketAmong({ ticket, count = 1 }: WaitOp, tickets: ReadonlySet<number>): boolean {
  for (let at = 0; at < count; at++) if (tickets.has(ticket + at)) return true;
  return false;
}
