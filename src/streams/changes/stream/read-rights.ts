/** A user's ACL permissions for the change stream. The rules are checked for each key, so a change of them applies at once. */
// @public
import { databaseOf, keyOf } from "../../../foundation/base/databases.ts";
import { someRules } from "../../../foundation/base/selectors.ts";
import type { UserRights } from "../../../network/transport/logins.ts";
import type { ReadRights } from "../change-feed.ts";

export function readRightsOf(user: UserRights): ReadRights {
  return {
    mayReadKey(name) {
      const database = databaseOf(name);
      const key = keyOf(name);
      if (!someRules(user, (rules) => rules.mayRun("sync") && rules.mayUse(key, "read"))) return false;
      return database === 0 || someRules(user, (rules) => rules.mayRun("select", String(database)));
    },
    get mayReadLibraries() {
      return someRules(user, (rules) => rules.mayRun("function", "list"));
    },
  };
}
