/**
 * What a user must be allowed for a route to serve them: the same rights as those of Redis' access rules, so that one rule counts at both doors.
 */
import type { User } from "../../execution/access/user.ts";
import { hasKeys } from "../../execution/commands/command-facts.ts";
import { missingPermission } from "../../execution/commands/permission-check.ts";
import { scriptCommand } from "../../execution/scripts/script-commands.ts";
import { someRules } from "../../foundation/base/selectors.ts";
import { binaryFromText } from "../../storage/shard-codec/binary-text.ts";

/**
 * `nothing`: everybody is served, also those who are not known. Of several rights one is enough. A command of Redis is needed together with the key
 * that is the route's parameter.
 */
export type RouteRight = "nothing" | OneRight | readonly OneRight[];

type OneRight = "position" | "client|list" | "client|unpause" | CremaRight | SettingsRight | CommandRight;
type SettingsRight = "acl|list" | "acl|setuser" | "acl|deluser" | "config|get" | "config|set";
type CremaRight = "crema|status" | "crema|manage" | "crema|backup" | "crema|restore";
type CommandRight =
  | "scan"
  | "dbsize"
  | "sync"
  | "get"
  | "set"
  | "del"
  | "type"
  | "ttl"
  | "hscan"
  | "lrange"
  | "sscan"
  | "zrange"
  | "xrange"
  | "hset"
  | "lset"
  | "zadd"
  | "memory|usage"
  | `select|${number}`;

/** A rule that would let `user` use a route, if none does; null when they may. `parameter`: of the route, decoded. */
export function lackingRule(user: User, right: RouteRight, parameter: string): string | null {
  if (right === "nothing" || user.isUnrestricted) return null;
  const lacking = [right].flat().map((each) => lackingFor(user, each, parameter));
  return lacking.includes(null) ? null : (lacking[0] ?? null);
}

function lackingFor(user: User, right: OneRight, parameter: string): string | null {
  const spec = scriptCommand(right)?.spec;
  if (spec === undefined) {
    const [command = "", subcommand] = right.split("|");
    return someRules(user, (rules) => rules.mayRun(command, subcommand)) ? null : `+${right}`;
  }
  const missing = missingPermission(user, spec, hasKeys(spec) ? [right, binaryFromText(parameter)] : [right]);
  if (missing === null) return null;
  return missing.reason === "command" ? `+${right}` : `~${parameter}`;
}
