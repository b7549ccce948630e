/** Computes the footprint of a request from its command, its arguments and the state of its connection. */

import { KEYS_AT_ONCE_MAX, keyListOf } from "../../../execution/commands/command-facts.ts";
import { knownShard, knownShardMap } from "../../../execution/commands/shared/scatter-gather.ts";
import { familyOf } from "../../../foundation/base/key-family.ts";
import { arityAllows } from "../../../storage/shard/execution/command-metadata.ts";
import type { Client } from "../client.ts";
import type { CommandEntry } from "../command-table.ts";
import type { Request } from "../request.ts";
import type { Transaction } from "../transactions/transaction.ts";
import { EXCLUSIVE, type Footprint, NO_FOOTPRINT } from "./footprint.ts";

/** A larger transaction may be staged in pieces, which its shard does not keep in order with other requests. */
const TRANSACTION_BYTES_MAX = 64 * 1024;

/** Returns the footprint of a request. All earlier requests of the connection must have started, and no exclusive one may be running. */
export function footprintOf({
  client,
  entry,
  sent,
  writes,
  precedesWrite,
  longArguments,
}: Request): Footprint {
  const { transaction } = client;
  if (transaction !== null && entry.spec.skipsMultiQueue !== true) return NO_FOOTPRINT;
  // A long value is staged first, so later requests would overtake its write.
  if (longArguments !== null) return EXCLUSIVE;
  const footprint =
    transaction !== null && entry.name === "exec"
      ? transactionFootprint(client, transaction)
      : commandFootprint(client, entry, sent, writes);
  return precedesWrite === true && mayBeLogged(client, entry, footprint)
    ? { ...footprint, path: "log" }
    : footprint;
}

/** A read in the log is ordered like a write, so the write behind it need not wait. Reads that combine collections may be too long for it. */
function mayBeLogged(client: Client, { spec }: CommandEntry, { keys }: Footprint): boolean {
  const isPlain = spec.family === "read" && spec.order === "keys" && client.tracking === null;
  return isPlain && isOnOneShard(client, keys);
}

/** The footprint that a command has outside a transaction. */
export function commandFootprint(
  client: Client,
  { spec, arity }: CommandEntry,
  args: readonly string[],
  writes: boolean,
): Footprint {
  const { order } = spec;
  if (order === "alone" || args.length > KEYS_AT_ONCE_MAX) return EXCLUSIVE;
  if (order === "free" || !arityAllows(arity, args.length)) return NO_FOOTPRINT;
  if (spec.mayWait?.(args) === true) return EXCLUSIVE;
  const keys = keyListOf(spec, args);
  if (spec.group === "scripting") return scriptFootprint(client, spec.name, args, keys);
  if (order === "keys" || isOnOneShard(client, keys)) {
    const path = writes ? "log" : client.consistency === "local" ? "local-read" : "read";
    return { path, sequence: null, keys };
  }
  return order === "cross-shard"
    ? { path: "executor", sequence: familyOf(keys[0] ?? ""), keys }
    : { path: "multi-step", sequence: null, keys };
}

export function isOnOneShard({ shardApi }: Client, keys: readonly string[] | null): boolean {
  return keys !== null && (keys.length === 1 || knownShard(shardApi, keys) !== null);
}

/** A script may use keys that it has not declared, unless its source shows otherwise. Where it ran before decides where it starts. */
function scriptFootprint(
  client: Client,
  command: string,
  args: readonly string[],
  declared: readonly string[],
): Footprint {
  const { shardApi } = client;
  const { scripts, messages } = client.services;
  const script = args[1] ?? "";
  const isNamed = command.startsWith("evalsha");
  const shardMap = knownShardMap(shardApi);
  if (shardMap === null || (isNamed && scripts.needsLookup(script))) return EXCLUSIVE;
  if (client.hasMessagesInFlight || (!messages.isFlushed && mayPublish(client, command, args)))
    return EXCLUSIVE;
  const [first] = declared;
  const isDeclared =
    first !== undefined && command.startsWith("eval") && scripts.usesOnlyDeclaredKeys(script, isNamed);
  const keys = isDeclared ? declared : null;
  const areApart = first !== undefined && !isOnOneShard(client, declared);
  if (isDeclared && !areApart) return { path: "log", sequence: null, keys };
  const hasLeft = areApart || scripts.routes.hasLeft(shardMap, args);
  if (hasLeft === true) return { path: "executor", sequence: familyOf(first ?? ""), keys };
  // A script without declared keys moves to the shard of the first key that it uses.
  if (hasLeft === undefined || first === undefined) return EXCLUSIVE;
  return { path: "script", sequence: shardApi.shardOf(first), keys };
}

/** Returns false for a script whose source names all its commands, and not PUBLISH. It need not wait for the messages of other connections. */
function mayPublish({ services }: Client, command: string, args: readonly string[]): boolean {
  if (!command.startsWith("eval")) return true;
  const [script = "", isNamed] = [args[1], command.startsWith("evalsha")];
  return services.scripts.namesPublish(script, isNamed) || services.scripts.computesCommands(script, isNamed);
}

function transactionFootprint(client: Client, { commands, bytes }: Transaction): Footprint {
  const isPlain = client.watched.size === 0 && client.tracking === null && client.subscriber === null;
  if (!isPlain || bytes > TRANSACTION_BYTES_MAX) return EXCLUSIVE;
  const keys: string[] = [];
  let mayUseExecutor = false;
  for (const { entry, args } of commands) {
    const own = commandFootprint(client, entry, args, true);
    if (own.keys === null || own.keys.length === 0 || entry.spec.family === "server") return EXCLUSIVE;
    for (const key of own.keys) keys.push(key);
    mayUseExecutor ||= entry.spec.order === "cross-shard";
  }
  const path = isOnOneShard(client, keys) ? "log" : mayUseExecutor ? "unordered" : "multi-step";
  return { path, sequence: null, keys };
}
