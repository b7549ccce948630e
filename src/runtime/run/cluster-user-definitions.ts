/** Turns the stored rules of the cluster's users into the definitions of one process, which is a node or a read replica. */
import { DELETED, readUser, type StoredUsers } from "../../execution/access/cluster-users.ts";
import type { User } from "../../execution/access/user.ts";
import type { Users } from "../../execution/access/users.ts";
import { textFromBinary } from "../../storage/shard-codec/binary-text.ts";
import type { NodeLog } from "./node-log.ts";

/** Returns the argument of `Users.setClusterUsers`. A user whose rules are those in `before` keeps its definition. */
export function clusterUserDefinitions(
  users: Users,
  stored: StoredUsers,
  before: StoredUsers | null,
  log: NodeLog,
): ReadonlyMap<string, User | null> {
  return new Map(
    [...stored].map(([name, rules]) => {
      const unchanged = before?.get(name) === rules ? users.clusterDefinition(name) : undefined;
      return [name, unchanged === undefined ? definitionOf(users, name, rules, log) : unchanged];
    }),
  );
}

/** Returns null for a deleted user. */
function definitionOf(users: Users, name: string, rules: string, log: NodeLog): User | null {
  if (rules === DELETED) {
    if (users.local.some((user) => user.name === name))
      log(
        "warn",
        textFromBinary(`user ${name} of this node's ACL file is refused, because the cluster has deleted it`),
      );
    return null;
  }
  const { user, refusal } = readUser(name, rules, users.rights);
  if (refusal !== null)
    log(
      "error",
      textFromBinary(
        `cluster user ${name} is disabled on this node: rule '${refusal.rule}': ${refusal.error}`,
      ),
    );
  return user;
}
