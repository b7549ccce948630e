/** What a command concerns and carries. */
import type { Command } from "../log-op.ts";
import { commandSpec } from "../log-op-table.ts";
import { isSingle, keysOfSteps } from "./step.ts";

/** null: all of the shard. */
export function keysOf(command: Command): readonly string[] | null {
  switch (command.type) {
    case "transaction":
    case "prepare":
    case "commit": {
      const keys = keysOfSteps(command.steps);
      for (const { key } of command.conditions) keys?.push(key);
      return keys;
    }
    case "ask":
      return keysOfSteps([{ command: null, query: command.query }]);
    default:
      return isSingle(command) ? keysOfSteps([{ command, query: null }]) : [];
  }
}

/** Bytes of the keys and values that `command` carries. */
export function payloadBytes(command: Command): number {
  let bytes = 0;
  const count = (text: string): void => {
    bytes += text.length;
  };
  commandSpec(command).carry(command, { key: count, value: count });
  return bytes;
}
