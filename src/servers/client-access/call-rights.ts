/**
 * The RPC methods that a client with a user login may call, and the ACL rules that each needs. Whatever is not listed here is refused.
 * The codec does not validate the arguments of a keyspace call, so a rule must check the type of every one that it relies on.
 */

import { FETCH_MAP } from "../../fleet/cluster/map-spread.ts";
import { FETCH_USERS } from "../../fleet/cluster/settings/users-call.ts";
import type { KeyAccess } from "../../foundation/base/categories.ts";
import { KEY_BYTES_MAX } from "../../foundation/base/limits.ts";
import { WireError } from "../../foundation/encoding/wire-error.ts";
import { groupOfKey } from "../../keyspaces/crdt/group-key.ts";
import { KINDS, SETTINGS_ID } from "../../keyspaces/eventual/collection.ts";
import { KEYSPACES, type Method, WATCH_KEYSPACE } from "../../library/eventual-api/keyspace-calls.ts";
import type { CallSpec } from "../../network/transport/call.ts";
import type { UserRights } from "../../network/transport/logins.ts";
import { HEADS } from "../../requests/cursor/log-heads.ts";
import { CLIENT_NAME, CLIENT_REPORT } from "../../requests/traffic/client-report.ts";
import { CHANGES } from "../../streams/changes/stream/protocol.ts";
import { denialOfChanges } from "./change-rights.ts";
import {
  type Denial,
  MALFORMED,
  needsCommand,
  needsKey,
  needsOneOf,
  needsPrefix,
  notAvailable,
} from "./request-rights.ts";

type Rule<Params> = (user: UserRights, params: Params) => Denial;

export const USER_METHODS: ReadonlyMap<string, Rule<unknown>> = new Map([
  ruleFor(FETCH_MAP, () => null),
  ruleFor(FETCH_USERS, (user) => needsCommand(user, "sync")),
  ruleFor(CLIENT_REPORT, () => null),
  ruleFor(CLIENT_NAME, () => null),
  ruleFor(HEADS, (user) => needsCommand(user, "get")),
  ruleFor(CHANGES, denialOfChanges),
  ruleFor(KEYSPACES, (user, [method, ...given]) =>
    given.every(hasValidTimeout) ? KEYSPACE_RULES[method](user, given) : MALFORMED,
  ),
  ruleFor(WATCH_KEYSPACE, (user, { keyspace, prefix }) => {
    const name = nameOf(keyspace, prefix);
    return name === null ? MALFORMED : needsPrefix(user, "get", name, "read");
  }),
]);

function ruleFor<Request>(spec: CallSpec<Request>, rule: Rule<Request>): [string, Rule<unknown>] {
  return [spec.name, (user, params) => rule(user, spec.request.decode(params))];
}

export function denialOfMethod(user: UserRights, method: string, params: unknown): Denial {
  const rule = USER_METHODS.get(method);
  try {
    return rule === undefined ? notAvailable(`'${method}'`) : rule(user, params);
  } catch (error) {
    if (error instanceof WireError) return MALFORMED;
    throw error;
  }
}

const onKey =
  (command: string, access: KeyAccess): Rule<readonly unknown[]> =>
  (user, [keyspace, key]) => {
    const name = nameOf(keyspace, key);
    return name === null ? MALFORMED : needsKey(user, command, name, access);
  };
const mayPut = onKey("set", "write");
const mayDelete = onKey("del", "write");
const mayCount = onKey("incrby", "read-write");
const mayInclude = onKey("sadd", "write");
const mayExclude = onKey("srem", "write");
const mayManage: Rule<unknown> = (user) => needsCommand(user, "crema|manage");

const KEYSPACE_RULES: Readonly<Record<Method, Rule<readonly unknown[]>>> = {
  get: onKey("get", "read"),
  count: onKey("get", "read"),
  members: onKey("smembers", "read"),
  add: (user, given) => (Number.isFinite(given[2]) ? mayCount(user, given) : MALFORMED),
  entries(user, [keyspace]) {
    const prefix = nameOf(keyspace, "");
    return prefix === null ? MALFORMED : needsPrefix(user, "get", prefix, "read");
  },
  list: (user) => needsCommand(user, "crema|status"),
  repair: mayManage,
  planSettings: mayManage,
  planExclude: mayExclude,
  planForgetCounter: mayDelete,
  reserve: denialOfReservation,
  commit: denialOfCommit,
};

/** A reservation changes nothing, but reveals whether its first key exists. */
function denialOfReservation(user: UserRights, [, id, keys]: readonly unknown[]): Denial {
  if (typeof id !== "string" || nameOf(id.slice(1), "") === null || !Array.isArray(keys)) return MALFORMED;
  if (id.startsWith(KINDS.sets)) return keys.length === 0 ? needsCommand(user, "sadd") : MALFORMED;
  if (!id.startsWith(KINDS.values)) return MALFORMED;
  // The denial names what is missing for the command that the user has.
  const [other, preferred] = user.mayRun("del") ? [mayPut, mayDelete] : [mayDelete, mayPut];
  return firstDenial(keys, (key) => {
    const name = [id.slice(1), key];
    return needsOneOf(user, ["del", "set"]) ?? (other(user, name) && preferred(user, name));
  });
}

function denialOfCommit(user: UserRights, [write]: readonly unknown[]): Denial {
  const { id, entries } = (write ?? {}) as { readonly id?: unknown; readonly entries?: unknown };
  if (id === SETTINGS_ID) return mayManage(user, null);
  if (typeof id !== "string" || !Array.isArray(entries)) return MALFORMED;
  const keyspace = id.slice(1);
  return firstDenial(entries, (entry) => {
    const [key, value] = listOf(entry);
    if (!isBinary(key) || (value !== null && !isBinary(value))) return MALFORMED;
    if (id.startsWith(KINDS.values)) return (value === null ? mayDelete : mayPut)(user, [keyspace, key]);
    const group = [keyspace, groupOfKey(key)];
    if (id.startsWith(KINDS.sets)) return (value === null ? mayExclude : mayInclude)(user, group);
    return id.startsWith(KINDS.counters) && value === null ? mayDelete(user, group) : MALFORMED;
  });
}

/** As on the HTTP port, a key of an eventual keyspace counts as `keyspace/key`. A slash in the keyspace would make that ambiguous. */
function nameOf(keyspace: unknown, key: unknown): string | null {
  if (!isBinary(keyspace) || !isBinary(key)) return null;
  const isValid = !keyspace.includes("/") && Math.max(keyspace.length, key.length) <= KEY_BYTES_MAX;
  return isValid ? `${keyspace}/${key}` : null;
}

/** Whether `value` is a string of bytes. Wider code units would be cut to bytes on the way to other members, and name another key there. */
function isBinary(value: unknown): value is string {
  return typeof value === "string" && !/[\u0100-\uffff]/.test(value);
}

/** The last argument of most calls says how long the node waits for other members. */
function hasValidTimeout(wait: unknown): boolean {
  const { timeoutMs } = (wait ?? {}) as { readonly timeoutMs?: unknown };
  return timeoutMs == null || (typeof timeoutMs === "number" && timeoutMs >= 0);
}

function listOf(value: unknown): readonly unknown[] {
  return Array.isArray(value) ? value : [];
}

function firstDenial(items: readonly unknown[], denialOf: (item: unknown) => Denial): Denial {
  for (const item of items) {
    const denial = denialOf(item);
    if (denial !== null) return denial;
  }
  return null;
}
