/** What a user may get of the change stream. The rules are read anew for each key, so changes of them apply at once. */
import type { User } from "../access/user.ts";
import type { Users } from "../access/users.ts";
import { databaseOf, keyOf } from "../base/databases.ts";
import type { ReadRights } from "../contracts/change-feed.ts";

/** Why `user` may not follow the change stream, or no longer; null if they may. */
export function changeRefusal(users: Users, user: User, slowsWriters: boolean): string | null {
  if (users.find(user.name) !== user) return "authentication required";
  const lacking = ["changes", ...(slowsWriters ? ["manage"] : [])].find(
    (right) => !user.mayRun("crema", right),
  );
  return lacking === undefined
    ? null
    : `permission denied for user ${user.name}: the ACL rule +crema|${lacking} is required`;
}

export function readRightsOf(user: User): ReadRights {
  return {
    mayReadKey(name) {
      if (user.isUnrestricted) return true;
      const database = databaseOf(name);
      return user.mayRead(keyOf(name)) && (database === 0 || user.mayRun("select", String(database)));
    },
    get mayReadLibraries() {
      return user.mayRun("function", "list");
    },
  };
}
