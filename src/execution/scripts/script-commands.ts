/** The commands that scripts can use: those about data. */
// @public

import type { VersionGate } from "../../foundation/base/cluster-version.ts";
import { CommandIndex } from "../../storage/shard/execution/command-table.ts";
import type { ShardCommand } from "../../storage/shard/execution/shard-command.ts";
import { REDIS_COMMANDS } from "../access/redis-commands.ts";
import { type CommandFacts, hasOneKey } from "../commands/command-facts.ts";
import type { CommandSpec } from "../commands/command-spec.ts";
import { DATA_COMMANDS } from "../commands/command-table.ts";
import { passesUnchanged } from "../commands/forwarding.ts";

/** A command, and what has to be known of it for every call: worked out once, because a script calls again and again. */
export interface ScriptCommand {
  readonly spec: CommandSpec;
  /** Specs have many different shapes, which makes reading them slow. These fields are copied from `spec`. */
  readonly name: string;
  readonly arity: number;
  readonly since: number | undefined;
  /** The command reads a stream, and has the option BLOCK. */
  readonly mayBlock: boolean;
  readonly concernsAllShards: boolean;
  readonly isTimed: boolean;
  readonly isForbidden: boolean;
  readonly isFast: boolean;
  readonly writes: boolean;
  readonly needsMemory: boolean;
  /** Its first argument is its only key. */
  readonly hasOneKey: boolean;
  /** The part that executes in the shard, if a script can call it without the routing that a node does first; otherwise null. */
  readonly direct: ShardCommand | null;
}

/** The commands by their names, in any case. */
export const SCRIPT_COMMANDS: CommandIndex<ScriptCommand> = new CommandIndex<ScriptCommand>(
  DATA_COMMANDS.map((spec) => ({
    spec,
    name: spec.name,
    arity: spec.arity,
    since: spec.since,
    mayBlock: spec.group === "stream" && spec.mayWait !== undefined,
    concernsAllShards: spec.family === "keyspace",
    isTimed: spec.inShard?.isTimed === true,
    isForbidden: spec.flags.includes("noscript"),
    isFast: spec.flags.includes("fast"),
    writes: spec.flags.includes("write"),
    needsMemory: spec.flags.includes("denyoom"),
    hasOneKey: spec.firstKey === 1 && hasOneKey(spec),
    direct: spec.inShard !== null && passesUnchanged(spec.inShard) ? spec.inShard : null,
  })),
  ({ spec }) => spec.name,
);

const KEYLESS = {
  arity: 3,
  flags: [],
  firstKey: 0,
  lastKey: 0,
  keyStep: 0,
  findKeys: undefined,
  keyFlags: null,
  keyAccess: undefined,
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
  info: { ...KEYLESS, name: "info", arity: -1 },
  pubsub: { ...KEYLESS, name: "pubsub", arity: -2 },
  wait: { ...KEYLESS, name: "wait" },
} satisfies Record<string, CommandFacts>);

/** `name`: in any case. */
export function scriptCommand(name: string): ScriptCommand | undefined {
  return SCRIPT_COMMANDS.find(name);
}

/**
 * Returns `command` if a running script may know it. A command that is newer than the script's log entry is unknown, as it was to the
 * release that wrote the entry.
 */
export function availableCommand(
  command: ScriptCommand | undefined,
  gate: VersionGate,
): ScriptCommand | undefined {
  const since = command?.since;
  return since === undefined || gate.allows(since) ? command : undefined;
}

/** Names of all of them. */
export function scriptCommandNames(): readonly string[] {
  return [...DATA_COMMANDS.map(({ name }) => name), ...Object.keys(BUILT_IN_COMMANDS)];
}

/** Whether `name`, in lower case, is a Redis command. Replicas must agree on this, so the list must not grow without a cluster version. */
export function isRedisCommand(name: string): boolean {
  return REDIS_COMMANDS.has(name);
}
