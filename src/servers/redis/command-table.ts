/** The commands of the Redis server by name, each with the position of its counters. */

import type { ByteCommand, CommandSpec } from "../../execution/commands/command-spec.ts";
import { CommandIndex } from "../../storage/shard/execution/command-table.ts";

/** A command of the server, as far as it can be inspected. `Request.run` runs it. */
export type ServerCommand = CommandSpec<never>;

/** A command in its place. */
export interface CommandEntry {
  readonly spec: ServerCommand;
  /** 0 .. number of commands - 1; where its counters are. */
  readonly index: number;
  readonly writes: boolean;
  /** It reads or writes keys, and so counts among the reads and writes of the node. */
  readonly usesData: boolean;
  /** Copies from `spec`, for the byte path. */
  readonly name: string;
  readonly arity: number;
  readonly bytes: ByteCommand | null;
}

/** Finds commands by the name a client sent. */
export class CommandTable extends CommandIndex<CommandEntry> {
  constructor(specs: readonly ServerCommand[]) {
    super(specs.map(entryOf), ({ spec }) => spec.name);
  }
}

export function entryOf(spec: ServerCommand, index: number): CommandEntry {
  const { name, arity, bytes = null } = spec;
  // Any script may write.
  const writes = spec.flags.includes("write") || spec.group === "scripting";
  const usesData = index >= 0 && spec.family !== "connection" && spec.family !== "server";
  return { spec, index, writes, usesData, name, arity, bytes };
}
