/** Describes the commands of a log entry for an operator, and finds the keys that a failed step may have damaged. Values are never shown. */

import { isSkipRecord } from "../../../consensus/host/quarantine/skip-record.ts";
import { WireError } from "../../../foundation/encoding/wire-error.ts";
import type { EntryCommand } from "../../../requests/contracts/quarantine.ts";
import { STEPS_PER_COMMAND, WHOLE_ENTRY } from "../../../storage/shard/entry-steps.ts";
import type { ShardCommands } from "../../../storage/shard/execution/command-table.ts";
import type { LogOp, SessionOp } from "../../../storage/shard/log-op.ts";
import { logOpSpec } from "../../../storage/shard/log-op-table.ts";
import { textFromBinary } from "../../../storage/shard-codec/binary-text.ts";
import { decodeBatch } from "../../../storage/shard-codec/log-op-codec.ts";
import type { SetAsideState } from "../shard-machine.ts";

const COMMANDS_LISTED_MAX = 20;
/** The maximum number of keys in each list of a skip plan. */
export const KEYS_LISTED_MAX = 10;
const KEY_BYTES_SHOWN_MAX = 100;

/** Returns the commands of an entry, or an empty list for a skip record or an entry that cannot be decoded. */
export function commandsIn(data: Uint8Array): readonly SessionOp[] {
  try {
    return isSkipRecord(data) ? [] : decodeBatch(data).commands;
  } catch (error) {
    if (error instanceof WireError) return [];
    throw error;
  }
}

/** Describes the first commands of an entry, and the one at which `step` failed. */
export function describeCommands(
  commands: readonly SessionOp[],
  step: number,
  table: ShardCommands,
): readonly EntryCommand[] {
  const failed = positionOf(step);
  return commands.flatMap(({ command }, position) => {
    if (position >= COMMANDS_LISTED_MAX && position !== failed) return [];
    const keys = namedKeys(command, table);
    const isSkipped = step === WHOLE_ENTRY || step === position * STEPS_PER_COMMAND;
    return { position, name: nameOf(command), keys: shownKeys(keys), keyCount: keys.length, isSkipped };
  });
}

/** Returns the keys that a salvage removes: those that the failed step changed or named. */
export function possiblyDamagedKeys(
  { cache, changedKeys }: SetAsideState,
  commands: readonly SessionOp[],
  step: number,
): ReadonlySet<string> {
  const keys = new Set(changedKeys);
  const command = commands[positionOf(step)]?.command;
  // The end of a transaction runs what was prepared, and then what waited behind it.
  const suspects =
    command === undefined ? [] : command.type === "end" ? cache.transactions.waitingCommands() : [command];
  for (const suspect of suspects) for (const key of namedKeys(suspect, cache.commands)) keys.add(key);
  return keys;
}

export function shownKeys(keys: readonly string[]): readonly string[] {
  return keys.slice(0, KEYS_LISTED_MAX).map((key) => textFromBinary(key.slice(0, KEY_BYTES_SHOWN_MAX)));
}

function positionOf(step: number): number {
  return Math.floor(step / STEPS_PER_COMMAND);
}

function namedKeys(command: LogOp, commands: ShardCommands): readonly string[] {
  const keys: string[] = [];
  logOpSpec(command).carry(command, { key: (key) => void keys.push(key), value: () => {} }, commands);
  return keys;
}

function nameOf(command: LogOp): string {
  if (command.type === "call") return command.args[0] ?? command.type;
  if (command.type === "end") return "end of a transaction";
  return command.type === "run-script" || command.type === "call-function"
    ? `${command.type} ${command.order.name.slice(0, KEY_BYTES_SHOWN_MAX)}`
    : command.type;
}
