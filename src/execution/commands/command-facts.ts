/** What the node that receives a request knows of its command: how to schedule it, where its keys are, and which permissions they need. */
// @public
import { assert } from "../../foundation/base/assert.ts";
import type { KeyAccess } from "../../foundation/base/categories.ts";
import {
  type CommandMetadata,
  type KeyFlags,
  lastKeyOf,
} from "../../storage/shard/execution/command-metadata.ts";

/** Which latency histogram a command is counted in. */
export type CommandFamily = "read" | "write" | "keyspace" | "connection" | "server";

/**
 * What decides the footprint of a command, and so when it may start beside earlier requests of its connection.
 * - `free`: it uses no keys.
 * - `keys`: it is one read or one write of its keys.
 * - `shard`: as `keys`, but it takes two-phase commit if its keys are on several shards.
 * - `cross-shard`: as `keys`, but it takes cross-shard execution if its keys are on several shards.
 * - `alone`: nothing runs beside it.
 */
export type CommandOrder = "free" | "keys" | "shard" | "cross-shard" | "alone";

/** Stands for a password where requests are shown. */
export const REDACTED = "(redacted)";

/** The number of keys of one request that are handled in one turn of the event loop. */
export const KEYS_AT_ONCE_MAX = 10_000;

/** How a connection admits and schedules a command. For a command that executes in the shard it is derived from the declaration. */
export interface RequestHandling {
  readonly family: CommandFamily;
  readonly order: CommandOrder;
  /** Whether it may block with these arguments, and therefore runs alone. Absent: it never blocks. */
  readonly mayWait?: (args: readonly string[]) => boolean;
  /** The arguments from the first up to `last` (negative: from the end) are channels, or patterns of channels. */
  readonly channels?: { readonly last: number; readonly arePatterns: boolean };
  /** Returns the error if MULTI cannot queue it with these arguments. Absent: it can always be queued. */
  readonly refusedInMulti?: (args: readonly string[]) => string | null;
  /** It lists keys by several queries, each of which depends on the one before. A transaction with it locks all shards. */
  readonly listsKeys?: true;
  /** The command is refused until the node has joined a cluster. A command that always uses a shard fails there, and needs no such mark. */
  readonly needsCluster?: true | undefined;
  /** Whether argument `index` may have more than 16 MiB. The command must then read it with `valueArg`. Left out: none may. */
  readonly takesLongValue?: (index: number) => boolean;
  /** It runs immediately inside MULTI, instead of being queued. */
  readonly skipsMultiQueue?: true;
  /** A RESP2 connection may send it while it has subscriptions. */
  readonly allowedWhileSubscribed?: true;
  /** Returns the arguments with {@link REDACTED} in place of secrets, for logs and MONITOR. */
  readonly redact?: (args: readonly string[]) => readonly string[];
}

export interface CommandFacts extends CommandMetadata, RequestHandling {}

export function hasKeys(spec: CommandFacts): boolean {
  return spec.firstKey !== 0 || spec.findKeys !== undefined;
}

/** Whether its first argument is its only key. */
export function hasOneKey({ lastKey, findKeys }: CommandMetadata): boolean {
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

export function keyListOf(spec: CommandFacts, args: readonly string[]): readonly string[] {
  if (spec.findKeys !== undefined) return spec.findKeys(args).map((at) => args[at] as string);
  if (spec.lastKey === 1) return [args[1] as string];
  const keys: string[] = [];
  forEachKey(spec, args, (key) => keys.push(key));
  return keys;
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

/** The flags of a request's key number `ordinal`, counted from 0. */
export function keyFlagsOf({ keyFlags }: CommandFacts, args: readonly string[], ordinal: number): KeyFlags {
  assert(keyFlags !== null, "only a command with keys has key flags");
  if (typeof keyFlags === "function") return keyFlags(args);
  return typeof keyFlags === "string" ? keyFlags : keyFlags[ordinal === 0 ? 0 : 1];
}

/** The permission that a request needs for its key number `ordinal`. */
export function keyAccessOf(spec: CommandFacts, args: readonly string[], ordinal: number): KeyAccess {
  return spec.keyAccess ?? ACCESS_OF_FLAGS[keyFlagsOf(spec, args, ordinal)];
}

const ACCESS_OF_FLAGS: Readonly<Record<KeyFlags, KeyAccess>> = Object.freeze({
  RO: "exists",
  "RO access": "read",
  "RW access": "read",
  "RW access insert": "read-write",
  "RW access update": "read-write",
  "RW access delete": "read-write",
  "RW insert": "write",
  "RW update": "write",
  "RW delete": "write",
  "OW insert": "write",
  "OW update": "write",
  "RM delete": "write",
});
