/** What a command concerns and carries. */

import type { StringValue } from "../../store/value-table.ts";
import { IGNORE_KEYS, type ShardCommands } from "../execution/command-table.ts";
import type { LogOp } from "../log-op.ts";
import { logOpSpec } from "../log-op-table.ts";
import type { BatchPart, WithBatch } from "./batch-part.ts";
import { isSingle, keysOfSteps } from "./step.ts";

/** Returns the part of a batch that `command` carries, if any. */
export function batchOf(command: LogOp): BatchPart | undefined {
  return "batch" in command ? command.batch : undefined;
}

/** null: all of the shard. */
export function keysOf(command: LogOp, commands: ShardCommands): readonly string[] | null {
  if (batchOf(command) !== undefined) return keysOfSteps((command as WithBatch).steps, commands, true) ?? [];
  switch (command.type) {
    case "transaction":
    case "prepare":
    case "commit": {
      const keys = keysOfSteps(command.steps, commands);
      for (const { key } of command.conditions) keys?.push(key);
      return keys;
    }
    case "ask":
      return keysOfSteps([{ command: null, query: command.query }], commands);
    default:
      return isSingle(command) ? keysOfSteps([{ command, query: null }], commands) : [];
  }
}

/** Bytes of the keys and values that `command` carries. */
export function payloadBytes(command: LogOp): number {
  let bytes = 0;
  const count = (text: StringValue): void => {
    bytes += text.length;
  };
  logOpSpec(command).carry(command, { key: count, value: count }, IGNORE_KEYS);
  return bytes;
}
