/** Applies the users of a read replica's source to its servers, and hands them to the cluster that a promotion founds. */
import type { ClusterNode } from "../../control/node/cluster-node.ts";
import type { Users, UsersConfirmation } from "../../execution/access/users.ts";
import type { SourceUsers, UserList } from "../../library/read-replica/source-users.ts";
import { clusterUserDefinitions } from "./cluster-user-definitions.ts";
import type { NodeLog } from "./node-log.ts";

const STORE_TIMEOUT_MS = 30_000;

/** Keeps the cluster users in `users` equal to those of `source`. */
export function enforceSourceUsers(users: Users, source: SourceUsers, log: NodeLog): void {
  let applied: UserList | null = null;
  const apply = (): void => {
    const { list } = source;
    if (list === null) return;
    const before = applied?.clusterId === list.clusterId ? new Map(applied.users) : null;
    applied = list;
    users.setClusterUsers(
      clusterUserDefinitions(users, new Map(list.users), before, log),
      before === null ? "new-cluster" : "other-change",
    );
  };
  // The replica refreshes the users by itself, so no request waits for that.
  const confirmation: UsersConfirmation = {
    get isCurrent() {
      return source.isCurrent;
    },
    hasFailed: true,
    renew: () => Promise.resolve(),
  };
  users.confirmation = () => confirmation;
  source.onChange = apply;
  source.onLapse = () => users.announceSuspension();
  apply();
}

/** Makes the users of `source` those of the cluster that `node` has founded. Users whose rules are unknown would lock everybody out. */
export async function handOverUsers({ list }: SourceUsers, node: ClusterNode): Promise<void> {
  if (list?.hasRules !== true || list.users.length === 0) return;
  const changes = list.users.map(([name, value]) => ({ kind: "user", name, value }) as const);
  await node.control.settings.change(() => changes, STORE_TIMEOUT_MS);
}
