/** The commands that scripts can use: those about data. */
import { REDIS_COMMANDS } from "../access/redis-commands.ts";
import { CALL_COMMANDS } from "../commands/shard-commands.ts";
import { type CommandFacts, hasOneKey } from "../commands/command-facts.ts";
import type { CommandSpec } from "../commands/command-spec.ts";
import * as ofData from "../commands/all-commands.ts";

/** A command, and what has to be known of it for every call: worked out once, because a script calls again and again. */
export interface ScriptCommand {
  readonly spec: CommandSpec;
  readonly isForbidden: boolean;
  readonly isFast: boolean;
  readonly writes: boolean;
  readonly needsMemory: boolean;
  /** Its first argument is its only key. */
  readonly hasOneKey: boolean;
}

const byName = new Map<string, ScriptCommand>();
/** The same, as scripts mostly write the names: finding one makes no text. */
const bySpelling = new Map<string, ScriptCommand>();
for (const spec of [...Object.values(ofData), ...CALL_COMMANDS]) {
  const { name, flags } = spec;
  const command = {
    spec,
    isForbidden: flags.includes("noscript"),
    isFast: flags.includes("fast"),
    writes: flags.includes("write"),
    needsMemory: flags.includes("denyoom"),
    hasOneKey: spec.firstKey === 1 && hasOneKey(spec),
  };
  byName.set(name, command);
  bySpelling.set(name, command);
  bySpelling.set(name.toUpperCase(), command);
}

const KEYLESS = {
  arity: 3,
  flags: [],
  firstKey: 0,
  lastKey: 0,
  keyStep: 0,
  family: "server",
  order: "free",
  group: "server",
  syntax: "",
  summary: "",
} as const;
const ONE_CHANNEL = { last: 1, arePatterns: false };

/** The commands that a script run implements itself, with the facts that the access check reads. */
export const BUILT_IN_COMMANDS = Object.freeze({
  publish: { ...KEYLESS, name: "publish", channels: ONE_CHANNEL },
  spublish: { ...KEYLESS, name: "spublish", channels: ONE_CHANNEL },
  wait: { ...KEYLESS, name: "wait" },
} satisfies Record<string, CommandFacts>);

/** `name`: in any case. */
export function scriptCommand(name: string): ScriptCommand | undefined {
  return bySpelling.get(name) ?? byName.get(name.toLowerCase());
}

/** Names of all of them. */
export function scriptCommandNames(): readonly string[] {
  return [...byName.keys(), ...Object.keys(BUILT_IN_COMMANDS)];
}

/** Whether there is such a command, for scripts or not. `name`: in lower case. */
export function isCommand(name: string): boolean {
  return byName.has(name) || REDIS_COMMANDS.has(name);
}
