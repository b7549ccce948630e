/**
 * The one access check. Direct commands, EXEC, ACL DRYRUN, HTTP routes, scripts, functions and `redis.acl_check_cmd` all call it. It reads
 * what a command needs from the command's facts, so a new command is covered without a change here. Scripts call it on every replica: a change
 * of its result must be carried by the log entry (see `scripts/script-rights.ts`).
 */
// @public
import type { KeyAccess } from "../../foundation/base/categories.ts";
import type { WithSelectors } from "../../foundation/base/selectors.ts";
import { type CommandFacts, forEachKey, hasOneKey, keyAccessOf } from "./command-facts.ts";

/** The rules of a user, or the copy of them that travels with a script. Names are binary strings. */
export interface Permissions extends WithSelectors<Permissions> {
  /** `firstArgument`: the subcommand, or what a rule such as `+select|0` restricts. */
  mayRun(command: string, firstArgument?: string): boolean;
  mayUse(key: string, access: KeyAccess): boolean;
  mayHear(channel: string, isPattern: boolean): boolean;
  /** Whether every key may be read. */
  readonly mayReadAll: boolean;
}

/** The first permission that a request needs and its user lacks. */
export interface MissingPermission {
  readonly reason: "channel" | "command" | "key";
  /** The name of the command, key or channel. */
  readonly object: string;
}

/** The properties of a command that decide access. `subcommands` is set for a family such as XGROUP. */
export type CheckedCommand = CommandFacts & { readonly subcommands?: unknown };

/** Returns what forbids running `spec` with `args`, or null when the request is allowed. Keys in `args` carry no database prefix. */
export function missingPermission(
  permissions: Permissions,
  spec: CheckedCommand,
  args: readonly string[],
): MissingPermission | null {
  let missing = missingInRules(permissions, spec, args);
  if (missing === null) return null;
  // As in Redis, the error comes from the selector that allowed the most arguments.
  const reach = ({ reason, object }: MissingPermission): number =>
    reason === "command" ? 0 : args.indexOf(object, 1);
  for (const selector of permissions.selectors ?? []) {
    const other = missingInRules(selector, spec, args);
    if (other === null) return null;
    if (reach(other) > reach(missing)) missing = other;
  }
  return missing;
}

/** {@link missingPermission} for one command and one set of rules. */
export type PermissionCheck = (args: readonly string[]) => MissingPermission | null;

/**
 * Prepares the check of `spec` for repeated use with rules that never change. For a command with one key, the permission for the command
 * and the access that the key needs are decided here, so that a call only matches its key. Refusals always come from the full check.
 */
export function preparePermissionCheck(permissions: Permissions, spec: CheckedCommand): PermissionCheck {
  const full: PermissionCheck = (args) => missingPermission(permissions, spec, args);
  const dependsOnlyOnKey =
    spec.firstKey === 1 &&
    hasOneKey(spec) &&
    typeof spec.keyFlags === "string" &&
    (spec.channels ?? spec.findPatterns ?? spec.subcommands) === undefined;
  if (!dependsOnlyOnKey || !permissions.mayRun(spec.name)) return full;
  const access = keyAccessOf(spec, [], 0);
  return (args) => (permissions.mayUse(args[1] ?? "", access) ? null : full(args));
}

function missingInRules(
  permissions: Permissions,
  spec: CheckedCommand,
  args: readonly string[],
): MissingPermission | null {
  const { name, flags } = spec;
  if (flags.includes("no_auth")) return null;
  if (!permissions.mayRun(name, args[1])) {
    const isFamily = spec.subcommands !== undefined && args.length > 1;
    return { reason: "command", object: isFamily ? `${name}|${args[1]?.toLowerCase()}` : name };
  }
  if (spec.channels !== undefined) {
    const { last, arePatterns } = spec.channels;
    const channels = args.slice(1, last < 0 ? args.length + last + 1 : last + 1);
    const denied = channels.find((channel) => !permissions.mayHear(channel, arePatterns));
    return denied === undefined ? null : { reason: "channel", object: denied };
  }
  let denied: string | null = null;
  let ordinal = 0;
  forEachKey(spec, args, (_, at) => {
    // `redis.acl_check_cmd` does not check the arity, so a key may be absent.
    const key = args[at] ?? "";
    if (denied === null && !permissions.mayUse(key, keyAccessOf(spec, args, ordinal++))) denied = key;
  });
  if (denied === null && !permissions.mayReadAll) {
    // The keys that a pattern such as `SORT ... GET user:*` reaches depend on the data.
    const [patternAt] = spec.findPatterns?.(args) ?? [];
    if (patternAt !== undefined) denied = args[patternAt] ?? "";
  }
  return denied === null ? null : { reason: "key", object: denied };
}
