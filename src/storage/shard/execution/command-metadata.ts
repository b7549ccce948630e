/**
 * The fields that every Redis command declares, wherever it executes. The arity check, routing, access control, COMMAND, the fuzzer and the
 * reference manual all read them. Commands are declared with `defineCommand` in `src/execution/commands/define-command.ts`.
 */
// @public
import type { Category, KeyAccess } from "../../../foundation/base/categories.ts";

/** The flags of a command, as COMMAND INFO reports them. */
export type CommandFlag =
  | "admin"
  | "blocking"
  | "denyoom"
  | "fast"
  | "loading"
  | "noscript"
  | "no_auth"
  | "pubsub"
  | "readonly"
  | "stale"
  | "write";

/** Redis' grouping, for COMMAND DOCS, the default ACL category and the sections of the reference. */
export type CommandGroup =
  | "bitmap"
  | "connection"
  | "generic"
  | "geo"
  | "hash"
  | "hyperloglog"
  | "list"
  | "pubsub"
  | "scripting"
  | "server"
  | "set"
  | "sorted-set"
  | "stream"
  | "string"
  | "transactions";

/**
 * What a command does with a key, as COMMAND GETKEYSANDFLAGS reports it: RO (reads), RW (reads and writes), OW (overwrites) or RM (removes).
 * `access` means that stored data reaches the client, and needs read permission. `insert`, `update` and `delete` need write permission.
 */
export type KeyFlags =
  | "RO"
  | "RO access"
  | "RW access"
  | `RW ${"" | "access "}${"insert" | "update" | "delete"}`
  | `OW ${"insert" | "update"}`
  | "RM delete";

/** The flags of all keys; or those of the first key and of the others; or flags that depend on the arguments. */
export type KeyFlagsSpec =
  KeyFlags | readonly [first: KeyFlags, others: KeyFlags] | ((args: readonly string[]) => KeyFlags);

/** Returns positions in `args`, in ascending order. */
export type FindPositions = (args: readonly string[]) => readonly number[];

export interface CommandDescription {
  /** The command's name in lower case. */
  readonly name: string;
  /** The number of arguments including the name; -n means at least n. */
  readonly arity: number;
  readonly flags: readonly CommandFlag[];
  readonly group: CommandGroup;
  /** ACL categories besides those that follow from the flags. Default: the category of the group. */
  readonly categories?: readonly Category[];
  /** The arguments after the name, in the notation of `src/servers/redis/syntax.ts`. */
  readonly syntax: string;
  /** A short description for COMMAND DOCS and the reference. */
  readonly summary: string;
  /** The differences from Redis, in Markdown, for the reference. The reference adds what follows from other fields. */
  readonly differences?: string | undefined;
  /** The first cluster version whose scripts know the command, from `STORED_SINCE`. Absent: scripts in entries of every version know it. */
  readonly since?: number;
  /** Finds patterns of further keys that the command reads, each with an asterisk. These keys must be on the same shard. */
  readonly findPatterns?: FindPositions;
}

/** The `keys` of a declaration, in the form that COMMAND INFO reports. */
export interface KeyLayout {
  /** The position of the first key; 0 if there is none, or only `findKeys` can find it. */
  readonly firstKey: number;
  /** The position of the last key; a negative one counts from the end. */
  readonly lastKey: number;
  readonly keyStep: number;
  /** Finds all keys, if their positions depend on other arguments. */
  readonly findKeys: FindPositions | undefined;
  /** The way in which the command uses its keys, or null if it has none. */
  readonly keyFlags: KeyFlagsSpec | null;
  /** Replaces the permission that follows from `keyFlags`. */
  readonly keyAccess: KeyAccess | undefined;
}

export interface CommandMetadata extends CommandDescription, KeyLayout {}

/** Whether `count` arguments satisfy `arity`. */
export function arityAllows(arity: number, count: number): boolean {
  return arity >= 0 ? count === arity : count >= -arity;
}

/** Returns the position of the last key, or of the last argument if `args` is too short. */
export function lastKeyOf({ lastKey }: KeyLayout, args: readonly string[]): number {
  return lastKey < 0 ? args.length + lastKey : Math.min(lastKey, args.length - 1);
}

/** Returns the positions of the keys of a command that has keys, in ascending order. */
export function keyPositions(layout: KeyLayout, args: readonly string[]): readonly number[] {
  if (layout.findKeys !== undefined) return layout.findKeys(args);
  const { firstKey, lastKey, keyStep } = layout;
  if (firstKey === lastKey && firstKey < args.length) return [firstKey];
  const positions: number[] = [];
  const last = lastKeyOf(layout, args);
  for (let at = firstKey; at <= last; at += keyStep) positions.push(at);
  return positions;
}

/** Whether argument 1 is the only key that the command can use. */
export function hasOnlyFirstKey({ firstKey, lastKey, findKeys, findPatterns }: CommandMetadata): boolean {
  return firstKey === 1 && lastKey === 1 && findKeys === undefined && findPatterns === undefined;
}
