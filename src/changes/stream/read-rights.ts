/** What ACL rules let a user read of the change stream. They are consulted for each key, so a change of them applies at once. */
import { databaseOf, keyOf } from "../../base/databases.ts";
import type { ReadRights } from "../../contracts/change-feed.ts";
import type { UserRights } from "../../transport/logins.ts";

export function readRightsOf(user: UserRights): ReadRights {
  return {
    mayReadKey(name) {
      const database = databaseOf(name);
      if (database === 0) return user.mayUse(name, "read");
      return user.mayUse(keyOf(name), "read") && user.mayRun("select", String(database));
    },
    get mayReadLibraries() {
      return user.mayRun("function", "list");
    },
  };
}
