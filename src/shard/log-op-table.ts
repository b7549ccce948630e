/** Finds a command's declaration, by the command or by its first byte on the wire. */
import type { Command } from "./log-op.ts";
import { CommandIndex } from "./log-op-index.ts";
import type { CommandSpec, StagedCommandSpec } from "./log-op-spec.ts";
import * as single from "./ops/all-ops.ts";
import * as locks from "./locks/lock-ops.ts";
import * as transactions from "./transactions/all-transaction-ops.ts";

/** Each declaration accepts only its own commands, so look it up by the command. */
export type AnyCommandSpec = CommandSpec<Command> | StagedCommandSpec<Command>;

const specs: readonly unknown[] = [single, transactions, locks].flatMap((each) => Object.values(each));
const index = new CommandIndex(specs as readonly AnyCommandSpec[]);

export function commandSpec(command: Command): AnyCommandSpec {
  return index.of(command);
}

/** undefined: no known command starts with this byte. */
export function commandSpecOfTag(tag: number): AnyCommandSpec | undefined {
  return index.ofTag(tag);
}
