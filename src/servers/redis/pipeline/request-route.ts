/** Computes the route of a request from its command, its arguments and the state of its connection. @see connection-order.ts */

import { KEYS_AT_ONCE_MAX, keyListOf } from "../../../execution/commands/command-facts.ts";
import { argumentsIn } from "../../../execution/commands/database-arguments.ts";
import { knownShard, knownShardMap } from "../../../execution/commands/shared/scatter-gather.ts";
import { ANY_SHARD, NO_SHARD, type ShardId } from "../../../foundation/base/ids.ts";
import { familyOf } from "../../../foundation/base/key-family.ts";
import type { PipelineApi } from "../../../requests/contracts/request-api.ts";
import { arityAllows } from "../../../storage/shard/execution/command-metadata.ts";
import type { Client } from "../client.ts";
import type { CommandEntry } from "../command-table.ts";
import type { Request } from "../request.ts";
import type { Transaction } from "../transactions/transaction.ts";
import type { Path, Sequence } from "./connection-order.ts";

export interface Route {
  readonly path: Path;
  readonly sequence: Sequence;
}

const NO_ROUTE: Route = Object.freeze({ path: "none", sequence: ANY_SHARD });
const EXCLUSIVE: Route = Object.freeze({ path: "exclusive", sequence: ANY_SHARD });

/** A larger transaction may be staged in pieces, which its shard does not keep in order with other requests. */
const TRANSACTION_BYTES_MAX = 64 * 1024;
/** The limits of a request in a run. @see PipelineRun.takes */
const IN_RUN = Object.freeze({ bytesMax: 128 * 1024, argumentsMax: 512 });

/** Returns the route of a request. All earlier requests of the connection must have started, and no exclusive one may be running. */
export function routeOf({ client, entry, sent, writes, longArguments }: Request): Route {
  const { transaction } = client;
  if (transaction !== null && entry.spec.skipsMultiQueue !== true) return NO_ROUTE;
  // A long value is staged first, so later requests would overtake its write.
  if (longArguments !== null) return EXCLUSIVE;
  return transaction !== null && entry.name === "exec"
    ? transactionRoute(client, transaction)
    : commandRoute(client, entry, sent, writes);
}

/** The route that a command has outside a transaction. */
export function commandRoute(
  client: Client,
  { spec, arity }: CommandEntry,
  args: readonly string[],
  writes: boolean,
): Route {
  const { order } = spec;
  if (order === "alone" || args.length > KEYS_AT_ONCE_MAX) return EXCLUSIVE;
  if (order === "free" || !arityAllows(arity, args.length)) return NO_ROUTE;
  if (spec.mayWait?.(args) === true) return EXCLUSIVE;
  const keys = keyListOf(spec, args);
  if (spec.group === "scripting") return scriptRoute(client, spec.name, args, keys);
  const shard = shardOfAll(client, keys);
  if (order === "keys" || shard !== ANY_SHARD)
    return { path: writes ? "log" : client.consistency === "local" ? "local-read" : "read", sequence: shard };
  return order === "cross-shard"
    ? { path: "executor", sequence: familyOf(keys[0] ?? "") }
    : { path: "multi-step", sequence: ANY_SHARD };
}

/** Returns the effort of a request of the general path in a run. It is infinite if the request cannot be part of one. */
export function effortInRun(request: Request, pipelines: PipelineApi): number {
  const { client, entry, sent, writes, path, shard } = request;
  const { family, group, order, inShard } = entry.spec;
  const isPlainExec =
    entry.name === "exec" &&
    client.transaction?.commands.every((each) => each.entry.spec.group !== "scripting");
  const isScript = group === "scripting";
  // RESTORE may record its step in a later turn.
  const isPlain = isScript
    ? path === "log" && !mayPublish(client, entry.name, sent)
    : writes
      ? isPlainExec || (family === "write" && entry.name !== "restore" && !copies(entry))
      : family === "read" && order === "keys";
  const isSmall = request.argumentBytes <= IN_RUN.bytesMax && sent.length <= IN_RUN.argumentsMax;
  const isRouted = path === "log" || path === "read" || path === "multi-step";
  // With NOLOOP, each write is a transaction that asks for its own revisions.
  const asksRevisions = client.tracking?.wishes.noLoop === true;
  if (!isPlain || !isSmall || !isRouted || asksRevisions || mayUseKeyspaces(request))
    return Number.POSITIVE_INFINITY;
  if (isScript) {
    const script = sent[1] ?? "";
    const name = entry.name.startsWith("evalsha") ? script : client.services.scripts.learn(script);
    return pipelines.effortOfScript(shard, name);
  }
  return inShard?.effort === undefined || shard === ANY_SHARD
    ? 0
    : effortOfCall(client, pipelines, shard, entry, sent);
}

export function effortOfCall(
  { database }: Client,
  pipelines: PipelineApi,
  shard: ShardId,
  { spec }: CommandEntry,
  sent: readonly string[],
): number {
  return pipelines.effortOfCall(shard, { args: database === 0 ? sent : argumentsIn(database, spec, sent) });
}

/** Whether the command computes a value from other keys, such as BITOP. */
export function copies({ spec: { inShard } }: CommandEntry): boolean {
  return inShard?.copies === true || inShard?.makes !== undefined;
}

/** Whether a key of the request belongs to an eventual keyspace, which is on no shard. */
function mayUseKeyspaces({ client: { shardApi }, spec, sent, shard }: Request): boolean {
  if (shard !== ANY_SHARD || shardApi.byBytes !== undefined) return shard === NO_SHARD;
  return keyListOf(spec, sent).some((key) => knownShard(shardApi, [key]) === NO_SHARD);
}

function shardOfAll({ shardApi }: Client, keys: readonly string[]): ShardId {
  return knownShard(shardApi, keys) ?? ANY_SHARD;
}

/** A script may use keys that it has not declared, unless its source shows otherwise. Where it ran before decides where it starts. */
function scriptRoute(
  client: Client,
  command: string,
  args: readonly string[],
  declared: readonly string[],
): Route {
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
  const shard = first === undefined ? null : shardOfAll(client, declared);
  if (isDeclared && shard !== null && shard !== ANY_SHARD) return { path: "log", sequence: shard };
  const hasLeft = shard === ANY_SHARD || scripts.routes.hasLeft(shardMap, args);
  if (hasLeft === true) return { path: "executor", sequence: familyOf(first ?? "") };
  // A script without declared keys moves to the shard of the first key that it uses.
  return hasLeft === undefined || shard === null ? EXCLUSIVE : { path: "script", sequence: shard };
}

/** Returns false for a script whose source names all its commands, and not PUBLISH. It need not wait for the messages of other connections. */
function mayPublish({ services }: Client, command: string, args: readonly string[]): boolean {
  if (!command.startsWith("eval")) return true;
  const [script = "", isNamed] = [args[1], command.startsWith("evalsha")];
  return services.scripts.namesPublish(script, isNamed) || services.scripts.computesCommands(script, isNamed);
}

function transactionRoute(client: Client, { commands, bytes }: Transaction): Route {
  const isPlain = client.watched.size === 0 && client.tracking === null && client.subscriber === null;
  if (!isPlain || bytes > TRANSACTION_BYTES_MAX) return EXCLUSIVE;
  let shard: Sequence | null = null;
  for (const { entry, args } of commands) {
    const { path, sequence } = commandRoute(client, entry, args, true);
    const isKeyed =
      path === "log" || path === "multi-step" || (path === "executor" && entry.spec.group !== "scripting");
    if (!isKeyed || entry.spec.family === "server" || keyListOf(entry.spec, args).length === 0)
      return EXCLUSIVE;
    shard = path === "log" && (shard ?? sequence) === sequence ? sequence : ANY_SHARD;
  }
  return shard === null || shard === ANY_SHARD
    ? { path: "multi-step", sequence: ANY_SHARD }
    : { path: "log", sequence: shard };
}
