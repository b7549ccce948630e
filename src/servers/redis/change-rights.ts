/** The access check for following the change stream over HTTP and the TCP export. */
import type { User } from "../../execution/access/user.ts";
import { someRules } from "../../foundation/base/selectors.ts";
import { textFromBinary } from "../../storage/shard-codec/binary-text.ts";

/** Returns why `user` may not follow the change stream, or null. `slowsWriters` affects all users, so it needs a further right. */
export function changeRefusal(user: User, slowsWriters: boolean): string | null {
  const lacking = !someRules(user, (rules) => rules.mayRun("sync"))
    ? "sync"
    : slowsWriters && !someRules(user, (rules) => rules.mayRun("crema", "manage"))
      ? "crema|manage"
      : null;
  return (
    lacking && `permission denied for user ${textFromBinary(user.name)}: the ACL rule +${lacking} is required`
  );
}
