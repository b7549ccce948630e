/**
 * Whether a request may be carried out for who sent it. Every request passes here before it runs, whichever command it names: what a command
 * needs is told by its spec, so that none can be forgotten.
 */

import type { User } from "../../execution/access/user.ts";
import { SUSPENDED_USER } from "../../execution/access/users.ts";
import { missingPermission } from "../../execution/commands/permission-check.ts";
import { refusalOfMember } from "../../execution/commands/subcommands.ts";
import { arityAllows } from "../../storage/shard/execution/command-metadata.ts";
import type { Denial } from "./access-log.ts";
import type { ClientRequest } from "./client.ts";
import type { ServerCommand } from "./command-table.ts";
import { PROTOCOL_ERROR, UNKNOWN_COMMAND } from "./stand-in-commands.ts";

export const NOT_AUTHENTICATED = "NOAUTH Authentication required.";
export const SUSPENDED = `CLUSTERDOWN ${SUSPENDED_USER}`;

/** Whether `request` is refused because its user is suspended. The connection may still end, or sign in as another user. */
export function isOfSuspendedUser({ client, entry }: ClientRequest): boolean {
  const { users } = client.services;
  const user = client.user === users.nobody ? users.whoeverComes : client.user;
  return users.isSuspended(user) && !entry.spec.flags.includes("no_auth");
}

/** Why `request` must not run, in Redis' words; null when it may, or when it will be refused for what it is. Notes what was denied. */
export function refusalOfAccess(request: ClientRequest): string | null {
  const { client, entry, sent: args } = request;
  if (entry === UNKNOWN_COMMAND || entry === PROTOCOL_ERROR || !isWellFormed(entry.spec, args)) return null;
  if (entry.spec.flags.includes("no_auth")) return null;
  if (!client.isAuthenticated) return NOT_AUTHENTICATED;
  if (client.services.mode === "sentinel") return null;
  // What only stands in for a command does nothing.
  const denial = entry.index < 0 ? null : denialOf(client.user, entry.spec, args);
  if (denial === null) return null;
  client.noteDenial(denial);
  return denial.reason === "command"
    ? `NOPERM User ${denial.username} has no permissions to run the '${denial.object}' command`
    : `NOPERM No permissions to access a ${denial.reason}`;
}

/** The same for a command that has waited for EXEC, and was allowed when it came. */
export function refusalInExec({ client, entry, sent: args }: ClientRequest): string | null {
  const { user } = client;
  const denial = user.isUnrestricted ? null : denialOf(user, entry.spec, args);
  if (denial === null) return null;
  client.noteDenial(denial, "multi");
  const reason =
    denial.reason === "key"
      ? "no permission to touch the specified keys"
      : "no permission to execute the command or subcommand";
  return `NOPERM ACLs rules changed between the moment the transaction was accumulated and the EXEC call. This command is no longer allowed for the following reason: ${reason}`;
}

/** What forbids `user` to run `spec` with `args`; null when nothing does. */
export function denialOf(user: User, spec: ServerCommand, args: readonly string[]): Denial | null {
  const missing = missingPermission(user, spec, args);
  return missing === null ? null : { ...missing, username: user.name };
}

/** Whether there is such a command, with so many arguments. */
export function isWellFormed(spec: ServerCommand, args: readonly string[]): boolean {
  if (!arityAllows(spec.arity, args.length)) return false;
  if (spec.subcommands === undefined || args.length === 1) return true;
  return refusalOfMember(spec.name, spec.subcommands(), args) === null;
}
