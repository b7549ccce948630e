/**
 * What becomes of a request when its turn has come: it is refused, waits for EXEC, or runs. Nothing has to be looked up for nearly all.
 */

import {
  type CommandFacts,
  forEachKey,
  hasKeys,
  hasOneKey,
  keyListOf,
} from "../../execution/commands/command-facts.ts";
import { refusalOfKey } from "../../execution/commands/database-arguments.ts";
import {
  failureText,
  SHORT_OF_MEMORY,
  valueTooLarge,
  wrongArguments,
} from "../../execution/commands/replies/error-text.ts";
import { findSubcommand } from "../../execution/commands/subcommands.ts";
import { nameIn } from "../../foundation/base/databases.ts";
import { CremaError } from "../../foundation/base/errors.ts";
import { isCheckpointKey } from "../../foundation/base/import-keys.ts";
import { arityAllows } from "../../storage/shard/execution/command-metadata.ts";
import type { ShardApi } from "../../storage/shard/shard-api.ts";
import { isOfSuspendedUser, refusalOfAccess, SUSPENDED } from "./access-check.ts";
import type { ServerCommand } from "./command-table.ts";
import type { Request } from "./request.ts";

/** A client that has asked for another database may believe to have it, for libraries send on without looking at the answer. */
const IN_DATABASE =
  "ERR not executed: SELECT failed on this connection. Send SELECT 0 or RESET to return to database 0";

/**
 * Begins `request`; it may settle before this returns. With a `failure` it fails instead of running. It is checked and gets its database
 * even then, because a read after READONLY answers a failure by running on the local replica.
 */
export function admit(request: Request, failure: CremaError | null): void {
  const { client, entry } = request;
  const { transaction } = client;
  const database = transaction?.database ?? client.database;
  const refusal = refusalOf(request, database);
  if (refusal !== null) {
    refuse(request, refusal);
    return;
  }
  if (entry.usesData && client.services.meter.sampler.isDue()) sampleKeys(request, database);
  if (transaction?.holdsBack(entry) === true)
    transaction.queue(request, entry, request.argumentBytes, request.longArguments);
  else {
    request.enter(database);
    client.tracking?.starts(request);
    if (failure !== null) request.fail(failure);
    else request.run();
  }
  const { monitors, shardApi } = client.services;
  // Who has left them by this request is not told of it.
  if (monitors.size !== 0 && entry.index >= 0) monitors.tell(request, shardApi.wallMs());
}

function sampleKeys({ client, spec, sent, countsAsWrite }: Request, database: number): void {
  const keys = hasKeys(spec) ? keyListOf(spec, sent).map((key) => nameIn(database, key)) : [];
  client.services.meter.sampler.sample(keys, countsAsWrite);
}

function refuse(request: Request, refusal: string): void {
  request.isRejected = true;
  const { client, entry } = request;
  client.transaction?.spoil();
  if (entry.spec.name !== "exec") {
    request.refuse(refusal);
    return;
  }
  client.endTransaction();
  request.refuse(`EXECABORT Transaction discarded because of: ${refusal.replace(/^ERR /, "")}`);
}

/** Why `request` must not run; null when it may. */
function refusalOf(request: Request, database: number): string | null {
  const { client, args } = request;
  const { spec } = request.entry;
  if (isOfSuspendedUser(request)) return SUSPENDED;
  const denied = client.user.isUnrestricted ? null : refusalOfAccess(request);
  if (denied !== null) return denied;
  const { subscriber } = client;
  const misplaced = subscriber === null || request.entry.index < 0 ? null : subscriber.refusalOf(spec);
  if (misplaced !== null) return misplaced;
  if (client.wantsDatabase && (hasKeys(spec) || spec.family === "keyspace")) return IN_DATABASE;
  if (!arityAllows(spec.arity, args.length)) return wrongArguments(spec.name);
  const tooLong = request.longArguments === null ? null : refusalOfLongArguments(request);
  if (tooLong !== null) return tooLong;
  const unavailable = client.services.admin.replica === undefined ? null : refusalOnReplica(spec, args);
  if (unavailable !== null) return unavailable;
  const unjoined = spec.needsCluster === true ? notJoined(client.services.shardApi) : null;
  if (unjoined !== null) return unjoined;
  const refusal = hasKeys(spec) ? refusalOfKeys(spec, args, database) : null;
  return refusal ?? (isShortOfMemory(request) ? SHORT_OF_MEMORY : null);
}

/**
 * Whether a full node refuses `request` before it is looked at: what belongs to a transaction, and libraries. Any other write is refused by its
 * shard, and only if it adds something.
 */
function isShortOfMemory({ client, entry, args }: Request): boolean {
  const { transaction, services } = client;
  if (transaction === null && entry.spec.subcommands === undefined) return false;
  if (!services.tuning.isFull) return false;
  const isExec = entry.spec.name === "exec";
  if (isExec && transaction !== null)
    return transaction.commands.some((queued) => needsMemory(queued.entry.spec, queued.args));
  return needsMemory(entry.spec, args);
}

function needsMemory({ flags, subcommands }: ServerCommand, args: readonly string[]): boolean {
  return (
    (flags.includes("denyoom") && !setsImportCheckpoint(args)) ||
    (subcommands !== undefined && findSubcommand(subcommands(), args[1] ?? "")?.needsMemory === true)
  );
}

/** No command may run with the stand-in of an argument, unless it reads the value behind it. */
function refusalOfLongArguments({ spec, longArguments }: Request): string | null {
  for (const [index, { length }] of longArguments ?? [])
    if (spec.takesLongValue?.(index) !== true) return valueTooLarge(length);
  return null;
}

/** Returns the error that any use of a shard would get while the node has no cluster map, or null. */
function notJoined(shardApi: ShardApi): string | null {
  try {
    void shardApi.shardMap;
    return null;
  } catch (error) {
    if (error instanceof CremaError) return failureText(error);
    throw error;
  }
}

/** All keys have to be legal. */
function refusalOfKeys(spec: CommandFacts, args: readonly string[], database: number): string | null {
  if (hasOneKey(spec)) return refusalOfKey(args[1] as string, database);
  let refusal: string | null = null;
  forEachKey(spec, args, (key) => {
    refusal ??= refusalOfKey(key, database);
  });
  return refusal;
}

// The commands that a read replica refuses before they run. Other writes, as in a script, are refused when they reach the copy.

const READ_ONLY = "READONLY You can't write against a read only replica.";
/** They need events, messages or the members, which a replica does not have. */
const MEMBERS_ONLY: ReadonlySet<string> = new Set(["cluster", "psync", "sync", "wait", "waitaof"]);
const MEMBER_PARAMETERS =
  /^(?:(?:max-entries|maxmemory-policy|notify-keyspace-events) |cluster-enabled yes$)/i;

/** The error for `args` on a read replica; null if it may run. */
function refusalOnReplica({ name, flags, group }: ServerCommand, args: readonly string[]): string | null {
  if (flags.includes("write")) return READ_ONLY;
  const needsMember =
    group === "pubsub" ||
    MEMBERS_ONLY.has(name) ||
    (name === "client" && /^(?:tracking on$|(?:un)?pause )/i.test(`${args[1]} ${args[2]}`)) ||
    (name === "config" &&
      args[1]?.toLowerCase() === "set" &&
      args.some((arg, at) => at % 2 === 0 && MEMBER_PARAMETERS.test(`${arg} ${args[at + 1]}`)));
  return needsMember ? "ERR not available on a read replica: connect to a node of the cluster" : null;
}

/**
 * An import must be able to record its failure, start over and finish on a full node.
 *
 * Whether a full node queues this command in spite of its flags. The shard still refuses a checkpoint that grows.
 */
function setsImportCheckpoint([name, key = ""]: readonly string[]): boolean {
  return name === "SET" && isCheckpointKey(key);
}
