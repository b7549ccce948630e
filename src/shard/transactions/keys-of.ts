/** What a command concerns and carries. */
import type { LogOp } from "../log-op.ts";
import { logOpSpec } from "../log-op-table.ts";
import { isSingle, keysOfSteps } from "./step.ts";

/** null: all of the shard. */
export function keysOf(command: LogOp): readonly string[] | null {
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
export function payloadBytes(command: LogOp): number {
  let bytes = 0;
  const count = (text: string): void => {
    bytes += text.length;
  };
  logOpSpec(command).carry(command, { key: count, value: count });
  return bytes;
}
