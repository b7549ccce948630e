/**
 * The log operations and queries that a client with a user login may send, and the ACL rules that each needs. Whatever is not listed here is
 * refused. `user-requests.ts` checks in addition that sessions, transactions and tickets belong to the client.
 */

import { SHARD_COMMANDS } from "../../execution/commands/command-table.ts";
import { missingPermission } from "../../execution/commands/permission-check.ts";
import { scriptCommand } from "../../execution/scripts/script-commands.ts";
import type { KeyAccess } from "../../foundation/base/categories.ts";
import {
  GUARD_GLOB,
  GUARD_PREFIXES,
  guardedKeyOf,
  parseIndexMember,
  TAG_INDEX_PREFIX,
} from "../../foundation/base/computed-keys.ts";
import { DATABASE_MARK_START, databaseOf } from "../../foundation/base/databases.ts";
import { splitGlob } from "../../foundation/base/glob.ts";
import { KEY_BYTES_MAX } from "../../foundation/base/limits.ts";
import { someRules } from "../../foundation/base/selectors.ts";
import type { AccessRules, UserRights } from "../../network/transport/logins.ts";
import { AWAIT_TURN } from "../../storage/shard/blocking/wait-line.ts";
import { keyPositions } from "../../storage/shard/execution/command-metadata.ts";
import { checkedCommand } from "../../storage/shard/execution/command-table.ts";
import type { CommandInvocation } from "../../storage/shard/execution/shard-context.ts";
import type { GroupWorkOp } from "../../storage/shard/jobs/group-work.ts";
import { AWAIT_JOBS } from "../../storage/shard/jobs/job-consumers.ts";
import { lockName } from "../../storage/shard/locks/lock-names.ts";
import type { LogOp } from "../../storage/shard/log-op.ts";
import type { Query } from "../../storage/shard/query.ts";
import { ErrorReply } from "../../storage/shard/reply.ts";
import { EXTRA_MS_MAX } from "../../storage/shard/transactions/part-options.ts";
import type { StageOp } from "../../storage/shard/transactions/stage-op.ts";
import type { Part } from "../../storage/shard/transactions/transaction.ts";

/** The reason for refusing a request, as a binary string, or null if it is allowed. */
export type Denial = string | null;

type Rules<Request extends { readonly type: string }> = {
  readonly [Type in Request["type"]]?: (
    user: UserRights,
    request: Extract<Request, { type: Type }>,
  ) => Denial;
};

export const MALFORMED = "the request is malformed";

const SHOWN_BYTES_MAX = 200;
const COLLECTION_GROUPS: ReadonlySet<string> = new Set(["hash", "list", "set", "sorted-set", "stream"]);

/** Allows a request that concerns only the client's own state. */
const ownState = (): Denial => null;

/** The operations that can be steps of a transaction. They name their keys, or need the right to all, because they lock a whole shard. */
const KEY_OPS: Rules<LogOp> = {
  "clear-database": (user, { database }) =>
    database === 0 ? needsPrefix(user, "flushdb", "", "write") : notAvailable(`database ${database}`),
  set: (user, { key, returnOld }) => needsKey(user, "set", key, returnOld ? "read-write" : "write"),
  delete: (user, { keys }) => needsKeys(user, "del", keys, "write"),
  "delete-if-version": (user, { key }) => needsKey(user, "del", key, "write"),
  expire: (user, { key }) => needsKey(user, "pexpire", key, "write"),
  increment: (user, { key }) => needsKey(user, "incrby", key, "read-write"),
  call: denialOfCall,
};

const KEY_QUERIES: Rules<Query> = {
  get: (user, { key }) => needsKey(user, "get", key, "read"),
  "get-versioned": (user, { key }) => needsKey(user, "get", key, "read"),
  "get-many": denialOfGetMany,
  exists: (user, { keys }) => needsKeys(user, "exists", keys, "exists"),
  call: denialOfCall,
  "job-held": denialOfGroupRead,
};

export const USER_OPS: Rules<LogOp> = {
  ...KEY_OPS,
  "take-tokens": (user, { key }) => needsKey(user, "incrby", key, "read-write"),
  "group-work": denialOfGroupWork,
  transaction: denialOfPart,
  prepare: denialOfPart,
  commit: denialOfPart,
  stage: denialOfPiece,
  wait: (user, op) =>
    op.count === undefined ? denialOfCall(user, op) : notAvailable("a group of blocking calls"),
  "acquire-lock": (user, { name }) => denialOfLock(user, name),
  "open-session": ownState,
  "close-session": ownState,
  decide: ownState,
  end: ownState,
  forget: ownState,
  "follow-split": ownState,
  "end-waits": ownState,
  "renew-lock": ownState,
  "release-lock": ownState,
  "renew-lease": (user) => needsCommand(user, "set"),
  "renew-all": (user, { renewals }) =>
    renewals.every(({ isLock }) => isLock) ? null : needsCommand(user, "set"),
  "end-lease": ownState,
};

export const USER_QUERIES: Rules<Query> = {
  ...KEY_QUERIES,
  "marked-get-many": denialOfGetMany,
  uncounted: (user, { query }) => denialBy(KEY_QUERIES, user, query),
  "string-piece": (user, { key }) => needsKey(user, "get", key, "read"),
  "tag-age": (user, { key }) => needsKey(user, "get", key, "read"),
  scan: (user, { pattern }) => needsPrefix(user, "scan", literalPrefix(pattern ?? "*"), "read"),
  "keys-under": (user, { prefix }) => needsPrefix(user, "get", prefix, "read"),
  "key-range": (user, { content, database, prefix }) => {
    if (database !== 0) return notAvailable(`database ${database}`);
    if (content === "entries") return needsPrefix(user, "get", prefix, "read");
    return needsPrefix(user, "scan", guardedPrefix(prefix), "read");
  },
  versions: (user, { keys }) => needsKeys(user, "scan", keys, "read"),
  count: (user) => needsCommand(user, "dbsize"),
  stats: (user) => needsCommand(user, "dbsize"),
  "group-counts": (user, { key, group }) => denialOfCall(user, { args: ["xpending", key, group] }),
  "wait-news": ownState,
  "lock-news": ownState,
  "holder-news": (user, { name }) => denialOfLock(user, name, "read"),
  "lock-holder": (user, { name }) => denialOfLock(user, name, "read"),
};

export function denialOfOp(user: UserRights, op: LogOp): Denial {
  return denialBy(USER_OPS, user, op);
}

export function denialOfQuery(user: UserRights, query: Query): Denial {
  return denialBy(USER_QUERIES, user, query);
}

/** Locks, semaphores and elections called N all count as the key `lock:N`. `name` is that of the lock table. */
export function denialOfLock(user: UserRights, name: string, access: "read" | "write" = "write"): Denial {
  const semaphore = /^\{semaphore:(.*)\}:$/s.exec(name)?.[1];
  if (semaphore === undefined && !name.startsWith(lockName(""))) return notAvailable("this kind of lock");
  const denialOf = (key: string): Denial => needsKey(user, access === "read" ? "get" : "set", key, access);
  if (semaphore !== undefined) return denialOf(lockName(semaphore));
  // An election is the lock `election:N`, so a rule for that lock allows it too.
  return denialOf(name) && denialOf(name.replace(/^lock:election:/, "lock:"));
}

/** Requires the right to run `command`, which may be a subcommand such as `crema|manage`. */
export function needsCommand(user: UserRights, command: string): Denial {
  const at = command.indexOf("|");
  const isAllowed = someRules(user, (rules) =>
    at < 0 ? rules.mayRun(command) : rules.mayRun(command.slice(0, at), command.slice(at + 1)),
  );
  return isAllowed ? null : ruleRequired(`+${command}`);
}

/** Requires the right to run one of `commands`. This suits a request that several API calls send. */
export function needsOneOf(user: UserRights, commands: readonly string[]): Denial {
  return commands.some((command) => needsCommand(user, command) === null)
    ? null
    : ruleRequired(`+${commands.join(" or +")}`);
}

/** The load guard of a computed value counts as the key of that value. */
export function needsKey(user: UserRights, command: string, name: string, access: KeyAccess): Denial {
  return needsKeys(user, command, [name], access);
}

/** Returns null if the root rules or one selector allow the request, and otherwise what the root rules lack. */
function denialOfAll(user: UserRights, denialOf: (rules: AccessRules) => Denial): Denial {
  return someRules(user, (rules) => denialOf(rules) === null) ? null : denialOf(user);
}

export function needsChannel(user: UserRights, command: string, name: string, isPattern: boolean): Denial {
  return denialOfAll(user, (rules) => {
    if (!rules.mayRun(command, name)) return ruleRequired(`+${command}`);
    return rules.mayHear(name, isPattern) ? null : ruleRequired(`&${name}`);
  });
}

export function needsPrefix(user: UserRights, command: string, prefix: string, access: KeyAccess): Denial {
  // No UTF-8 text begins with this byte, but the keys of other databases do.
  if (prefix.charCodeAt(0) === DATABASE_MARK_START) return notAvailable("this prefix");
  return denialOfAll(user, (rules) => {
    if (!rules.mayRun(command)) return ruleRequired(`+${command}`);
    return rules.mayUsePrefix(prefix, access) ? null : ruleRequired(`~${prefix}*`);
  });
}

export function notAvailable(what: string): string {
  return `${what} is not available to clients that log in as a user`;
}

/** Returns the message of CREMA_NOT_ALLOWED, as a binary string. */
export function denialText(user: UserRights, denial: string): string {
  return `permission denied for user ${user.name}: ${denial}`;
}

function denialBy<Request extends { readonly type: string }>(
  rules: Rules<Request>,
  user: UserRights,
  request: Request,
): Denial {
  const rule = rules[request.type as Request["type"]] as
    | ((user: UserRights, request: Request) => Denial)
    | undefined;
  return rule === undefined ? notAvailable(`'${request.type}'`) : rule(user, request);
}

/** A step without keys would lock its whole shard. */
function denialOfGetMany(user: UserRights, { keys }: { readonly keys: readonly string[] }): Denial {
  return keys.length === 0 ? MALFORMED : needsKeys(user, "get", keys, "read");
}

function denialOfPart(user: UserRights, { steps, conditions }: Part): Denial {
  for (const { key, ticket } of conditions) {
    // The condition of a ticket names its lock, and that of a lease the key that is written.
    const denial =
      ticket === undefined
        ? needsKey(user, "get", key, "read")
        : denialOfLock(user, key) && needsKey(user, "set", key, "write");
    if (denial !== null) return denial;
  }
  for (const { command, query, seed } of steps) {
    if (seed !== undefined) return notAvailable("a replayed step");
    const denial =
      command !== null ? denialBy(KEY_OPS, user, command) : query && denialBy(KEY_QUERIES, user, query);
    if (denial !== null) return denial;
  }
  return null;
}

/** A client may stage long strings and discard them. It may stage no steps, because those would not be checked with their commit. */
function denialOfPiece(user: UserRights, { steps, target, members, keepMs }: StageOp): Denial {
  if (keepMs === 0 && steps.length === 0) return needsCommand(user, "set");
  if (target === undefined || members === "" || steps.length > 0 || keepMs > 2 * EXTRA_MS_MAX)
    return notAvailable("'stage'");
  return needsKey(user, "set", target.key, "write");
}

/** A collection command needs the same rules as on the Redis port. */
export function denialOfCall(user: UserRights, { args }: CommandInvocation): Denial {
  if (args[0] === AWAIT_TURN && args[2] === AWAIT_JOBS && args[1] === args[3])
    return denialOfGroupRead(user, { key: args[1] ?? "" });
  const command = checkedCommand(SHARD_COMMANDS, { args });
  if (command instanceof ErrorReply) return notAvailable("this command");
  if ((args[0] === "ZADD" || args[0] === "ZREM") && isTagIndex(args[1] ?? ""))
    return denialOfIndexChange(user, args);
  const spec = scriptCommand(command.name)?.spec;
  const keys = keyPositions(command, args).map((at) => args[at] ?? "");
  const isUsual = keys.length > 0 && keys.every((key) => key !== "" && databaseOf(key) === 0);
  if (spec === undefined || !COLLECTION_GROUPS.has(spec.group) || !isUsual)
    return notAvailable(`this use of ${command.name}`);
  const missing = missingPermission(user, spec, args);
  return missing && ruleRequired(`${missing.reason === "command" ? "+" : "~"}${missing.object}`);
}

function denialOfGroupRead(user: UserRights, { key }: { readonly key: string }): Denial {
  return denialOfCall(user, { args: ["xreadgroup", "GROUP", "group", "consumer", "STREAMS", key, ">"] });
}

/** A worker needs the rules of the Redis commands that create and read its group, and that acknowledge. */
function denialOfGroupWork(user: UserRights, op: GroupWorkOp): Denial {
  const { key, group, changes, removes } = op;
  const acknowledgement = removes ? ["xackdel", key, group, "IDS", "1", "0"] : ["xack", key, group, "0"];
  const acknowledges = changes.some(({ kind }) => kind === "acknowledge" || kind === "complete");
  return (
    denialOfCall(user, { args: ["xgroup", "CREATE", key, group, "0"] }) ??
    denialOfGroupRead(user, op) ??
    (acknowledges ? denialOfCall(user, { args: acknowledgement }) : null)
  );
}

function isTagIndex(key: string): boolean {
  return key.startsWith(TAG_INDEX_PREFIX) && /^\{\d{1,6}\}$/.test(key.slice(TAG_INDEX_PREFIX.length));
}

/** All users share the tag indexes. A member counts as its tag record and its key. */
function denialOfIndexChange(user: UserRights, [name = "", , ...args]: readonly string[]): Denial {
  for (const [at, arg] of args.entries()) {
    if (name === "ZADD" && at % 2 === 0 && Number(arg) > 0) continue;
    const member = parseIndexMember(arg);
    const denial =
      member === null ? MALFORMED : needsKeys(user, name.toLowerCase(), [member.record, member.key], "write");
    if (denial !== null) return denial;
  }
  return null;
}

function needsKeys(user: UserRights, command: string, keys: readonly string[], access: KeyAccess): Denial {
  if (keys.length === 0) return notAvailable(`${command} without a key`);
  return denialOfAll(user, (rules) => {
    for (const name of keys) {
      const key = guardedKeyOf(name) ?? name;
      if (name === "" || databaseOf(key) !== 0) return notAvailable("this key");
      if (!rules.mayRun(command)) return ruleRequired(`+${command}`);
      if (!rules.mayUse(key, access)) return ruleRequired(`~${key}`);
    }
    return null;
  });
}

/** Returns the prefix of all matches of a glob. For a pattern of load guards, it is the prefix of the guarded keys. */
function literalPrefix(pattern: string): string {
  const glob = pattern.startsWith(GUARD_GLOB) ? pattern.slice(GUARD_GLOB.length) : pattern;
  return splitGlob(glob.slice(0, 2 * KEY_BYTES_MAX)).prefix;
}

/** The names of load guards count as their keys. */
function guardedPrefix(prefix: string): string {
  return prefix.slice(GUARD_PREFIXES.find((start) => prefix.startsWith(start))?.length);
}

function ruleRequired(rule: string): string {
  const shown = rule.length > SHOWN_BYTES_MAX ? `${rule.slice(0, SHOWN_BYTES_MAX)}...` : rule;
  return `the ACL rule ${shown} is required`;
}
