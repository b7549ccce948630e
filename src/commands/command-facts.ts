/**
 * What a command says about itself, whoever runs it. The table, COMMAND, the arity check, the access rules, the ordering of a connection and the
 * metrics all read it, so that nothing about a command is said twice.
 */
import type { Category, KeyAccess } from "../base/categories.ts";
import type { CallGroup } from "../shard/execution/shard-command.ts";

/** As COMMAND INFO reports them. `write` also decides how requests on equal keys are ordered. */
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

/** Which latency histogram a command is counted in. */
export type CommandFamily = "read" | "write" | "keyspace" | "connection" | "server";

/**
 * When a command may start while earlier requests of its connection are still running.
 * `free`: at once. `keys`: at once for a read; for a write, once no earlier request still reads one of its keys. `alone`: once
 * everything before it is answered, and nothing after it starts until it is. `shard`: as `keys`, but if its keys are on several shards it takes
 * several steps, and what names one of them starts when it is answered.
 */
export type CommandOrder = "free" | "keys" | "shard" | "alone";

/** Stands for a password where requests are shown. */
export const REDACTED = "(redacted)";

/** Keys of one request that are asked for at once; more are taken in steps of so many. */
export const KEYS_AT_ONCE_MAX = 10_000;

export interface CommandFacts {
  /** Lower case. */
  readonly name: string;
  /** Arguments including the name; -n means at least n. */
  readonly arity: number;
  readonly flags: readonly CommandFlag[];
  /** Position of the first key, 0 when there is none. */
  readonly firstKey: number;
  /** Position of the last key; negative counts from the end. */
  readonly lastKey: number;
  readonly keyStep: number;
  /** Positions of all keys, in order, where they depend on other arguments. */
  readonly findKeys?: (args: readonly string[]) => readonly number[];
  /** Positions of patterns of further keys that it reads. */
  readonly findPatterns?: (args: readonly string[]) => readonly number[];
  readonly family: CommandFamily;
  readonly order: CommandOrder;
  /** Whether it may wait with such arguments until somebody writes: then it runs alone. Left out: it never does. */
  readonly mayWait?: (args: readonly string[]) => boolean;
  /** Whether it may find out that it belongs on another shard: then what was sent behind it must not overtake it. */
  readonly mayMove?: (args: readonly string[]) => boolean;
  /** Redis' own grouping, for COMMAND DOCS. */
  readonly group: "string" | "connection" | "pubsub" | "scripting" | "server" | "transactions" | CallGroup;
  /** Groups of the access rules that it belongs to, beside what its flags say. Default: that of its group. */
  readonly categories?: readonly Category[];
  /** What a request does with its key at a position. Default: it reads, or writes, as its flags say. */
  readonly keyAccess?: KeyAccess | ((args: readonly string[], at: number) => KeyAccess);
  /** The arguments from the first up to `last`, negative from the end, are channels, or patterns of them. Left out: none is. */
  readonly channels?: { readonly last: number; readonly arePatterns: boolean };
  /** What follows the name, as `syntax.ts` reads it. */
  readonly syntax: string;
  /** One sentence, for COMMAND DOCS. */
  readonly summary: string;
  /** The cluster version that it needs, from `SINCE`; left out by what release 0.1.0 had. */
  readonly since?: number;
  /** Why it cannot wait for EXEC with such arguments; null when it can. Left out: it always can. */
  readonly refusedInMulti?: (args: readonly string[]) => string | null;
  /** The arguments of a request, name included, with {@link REDACTED} for what nobody else may see. Left out: there is no such thing. */
  readonly redact?: (args: readonly string[]) => readonly string[];
}

/** Whether `count` arguments satisfy `arity`. */
export function arityAllows(arity: number, count: number): boolean {
  return arity >= 0 ? count === arity : count >= -arity;
}

/** Where the last key stands among `args`, if they have so many. */
export function lastKeyOf({ lastKey }: CommandFacts, args: readonly string[]): number {
  return lastKey < 0 ? args.length + lastKey : Math.min(lastKey, args.length - 1);
}

export function hasKeys(spec: CommandFacts): boolean {
  return spec.firstKey !== 0 || spec.findKeys !== undefined;
}

/** Whether its first argument is its only key. */
export function hasOneKey({ lastKey, findKeys }: CommandFacts): boolean {
  return lastKey === 1 && findKeys === undefined;
}

/** Calls `visit` with every key among `args` and its position, in order. */
export function forEachKey(
  spec: CommandFacts,
  args: readonly string[],
  visit: (key: string, at: number) => void,
): void {
  if (spec.findKeys !== undefined) {
    for (const at of spec.findKeys(args)) visit(args[at] as string, at);
    return;
  }
  if (spec.firstKey === 0) return;
  const last = lastKeyOf(spec, args);
  for (let at = spec.firstKey; at <= last; at += spec.keyStep) visit(args[at] as string, at);
}

/** The keys of `spec` among `args`, without a list of their own. */
export function keysOf(
  spec: CommandFacts,
  args: readonly string[],
): { readonly count: number; keyAt(position: number): string } {
  const last = lastKeyOf(spec, args);
  return {
    count: Math.floor((last - spec.firstKey) / spec.keyStep) + 1,
    keyAt: (position) => args[spec.firstKey + position * spec.keyStep] as string,
  };
}

/** What a request of `spec`, with `args`, does with its key at position `at`. */
export function keyAccessOf(spec: CommandFacts, args: readonly string[], at: number): KeyAccess {
  const { keyAccess } = spec;
  if (typeof keyAccess === "function") return keyAccess(args, at);
  return keyAccess ?? (spec.flags.includes("write") ? "write" : "read");
}
