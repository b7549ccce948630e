/** Converts the cluster's users from and to the text in which the system group keeps them, and checks changes to them. */

import { someRules } from "../../foundation/base/selectors.ts";
import type { Rights } from "./rights.ts";
import { isQuotable, isUserName } from "./rule-text.ts";
import { DEFAULT_USER, User } from "./user.ts";
import { applyRules, type RuleRefusal, type Users } from "./users.ts";

/** Rules by user name, as in `ACL LIST`. */
export type StoredUsers = ReadonlyMap<string, string>;

/**
 * The stored rules of a deleted user. They hide the local users of that name, and keep a restore from creating the user again. The rules
 * of other users are never this short.
 */
export const DELETED = "off";
/** Older deletions are forgotten, unless they hide a local user. */
const DELETIONS_KEPT = 100;
const NAME_BYTES_MAX = 256;

/** A user with a rule that this release does not know is disabled, since ignoring the rule could widen its rights. */
export function readUser(
  name: string,
  rules: string,
  rights: Rights,
): { user: User; refusal: RuleRefusal | null } {
  const user = new User(name, rights);
  const refusal = applyRules(user, rules.split(" "));
  return { user: refusal === null ? user : new User(name, rights), refusal };
}

/**
 * The rules of `name` after `rules` are applied, as by `ACL SETUSER`. A user that the cluster lacks starts from this node's local user of
 * that name. The passwords of `default` are not taken over, because they may derive from a secret that will be replaced. Throws `RangeError`.
 */
export function changedRules(
  users: Users,
  stored: StoredUsers,
  name: string,
  rules: readonly string[],
): string {
  if (name === "" || name.length > NAME_BYTES_MAX || !isUserName(name))
    throw new RangeError(`a user name has 1 to ${NAME_BYTES_MAX} bytes, and no spaces or null characters`);
  const known = stored.get(name);
  const user = known === undefined ? fromLocal(users, name) : readUser(name, known, users.rights).user;
  const refusal = applyRules(user, rules);
  if (refusal !== null) {
    const shown = isQuotable(refusal.rule) ? `'${refusal.rule}'` : `number ${refusal.index + 1}`;
    throw new RangeError(`Error in ACL SETUSER modifier ${shown}: ${refusal.error}`);
  }
  const isLockedOut = user.isOn && !user.isOpen && user.passwordHashes.length === 0;
  if (
    name === DEFAULT_USER &&
    known === undefined &&
    isLockedOut &&
    !rules.some((rule) => /^reset(pass)?$/i.test(rule))
  )
    throw new RangeError(
      "the cluster's default user does not take over the passwords of this node: add the rule >password, or nopass",
    );
  return String(user).slice(`user ${name} `.length);
}

/**
 * Returns the changes that delete those of `names` that are in `stored` or `local`, and that forget the oldest deletions. `local` holds the
 * names of the members' local users. The default user returns to its local definitions.
 */
export function deletionOf(
  stored: StoredUsers,
  local: ReadonlySet<string>,
  names: readonly string[],
): { readonly deleted: readonly string[]; readonly changes: ReadonlyMap<string, string | null> } {
  const exists = (name: string): boolean =>
    stored.has(name) ? stored.get(name) !== DELETED : name !== DEFAULT_USER && local.has(name);
  const deleted = [...new Set(names)].filter(exists);
  const earlier = [...stored.keys()].filter((name) => stored.get(name) === DELETED && !local.has(name));
  const forgotten = earlier.slice(0, Math.max(0, earlier.length + deleted.length - DELETIONS_KEPT));
  const changes = new Map<string, string | null>(forgotten.map((name) => [name, null]));
  for (const name of deleted) changes.set(name, name === DEFAULT_USER ? null : DELETED);
  return { deleted, changes };
}

/** Whether a user could sign in and change users once the cluster has the `changed` rules. null removes the cluster's entry. */
export function hasAdministrator(users: Users, changed: ReadonlyMap<string, string | null>): boolean {
  const isAdministrator = (user: User): boolean =>
    user.isOn &&
    (user.isOpen || user.passwordHashes.length > 0) &&
    someRules(user, (rules) => rules.mayRun("acl", "setuser"));
  return (
    users.all.some((user) => !changed.has(user.name) && isAdministrator(user)) ||
    users.local.some((user) => changed.get(user.name) === null && isAdministrator(user)) ||
    [...changed].some(
      ([name, rules]) => rules !== null && isAdministrator(readUser(name, rules, users.rights).user),
    )
  );
}

function fromLocal(users: Users, name: string): User {
  const user = users.local.find((each) => each.name === name)?.copy() ?? new User(name, users.rights);
  if (name === DEFAULT_USER) user.setPasswords([], false);
  return user;
}
