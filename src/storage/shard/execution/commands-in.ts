/** The calls among what a command does. Every entry is searched for those that take long, and most have none. */

import type { LogOp } from "../log-op.ts";
import type { Step } from "../transactions/step.ts";
import type { CommandInvocation } from "./shard-context.ts";

/** Not frozen: V8 walks frozen lists slowly. */
const NONE: readonly CommandInvocation[] = [];

export function callsIn(command: LogOp): readonly CommandInvocation[] {
  switch (command.type) {
    case "call":
      return [command];
    case "ask":
      return command.query.type === "call" ? [command.query] : NONE;
    case "transaction":
      return callsAmong(command.steps);
    case "prepare":
    case "commit":
      // A batch takes no long call.
      return command.batch === undefined ? callsAmong(command.steps) : NONE;
    default:
      return NONE;
  }
}

function callsAmong(steps: readonly Step[]): readonly CommandInvocation[] {
  let calls: CommandInvocation[] | null = null;
  for (const { command, query } of steps) {
    const called = command ?? query;
    if (called?.type !== "call") continue;
    calls ??= [];
    calls.push(called);
  }
  return calls ?? NONE;
}
