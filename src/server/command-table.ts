/**
 * All commands of the RESP door by name. Looking one up allocates nothing for names in lower or upper case, which is
 * what clients send.
 */
import type { CommandSpec } from "../commands/command-spec.ts";
import type { Request } from "./request.ts";

/** A command as this door runs it. */
export type ServerCommand = CommandSpec<Request>;

/** A command in its place. */
export interface CommandEntry {
  readonly spec: ServerCommand;
  /** 0 .. number of commands - 1; where its counters are. */
  readonly index: number;
  readonly writes: boolean;
}

/** Finds commands by the name a client sent. */
export class CommandTable {
  readonly entries: readonly CommandEntry[];
  readonly #byName = new Map<string, CommandEntry>();

  constructor(specs: readonly ServerCommand[]) {
    this.entries = specs.map((spec, index) => ({
      spec,
      index,
      // What a script does nobody knows before.
      writes: spec.flags.includes("write") || spec.group === "scripting",
    }));
    for (const entry of this.entries) {
      this.#byName.set(entry.spec.name, entry);
      this.#byName.set(entry.spec.name.toUpperCase(), entry);
    }
  }

  /** The command called `name` in any case; undefined when there is none. */
  find(name: string): CommandEntry | undefined {
    return this.#byName.get(name) ?? this.#byName.get(name.toLowerCase());
  }
}
