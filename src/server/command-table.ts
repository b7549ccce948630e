/** The commands of the Redis server by name, each with the position of its counters. */

import type { CommandSpec } from "../commands/command-spec.ts";
import { CommandIndex } from "../shard/execution/command-table.ts";
import type { Request } from "./request.ts";

/** A command as the server runs it. */
export type ServerCommand = CommandSpec<Request>;

/** A command in its place. */
export interface CommandEntry {
  readonly spec: ServerCommand;
  /** 0 .. number of commands - 1; where its counters are. */
  readonly index: number;
  readonly writes: boolean;
}

/** Finds commands by the name a client sent. */
export class CommandTable extends CommandIndex<CommandEntry> {
  constructor(specs: readonly ServerCommand[]) {
    super(
      specs.map((spec, index) => ({
        spec,
        index,
        // Any script may write.
        writes: spec.flags.includes("write") || spec.group === "scripting",
      })),
      ({ spec }) => spec.name,
    );
  }
}
