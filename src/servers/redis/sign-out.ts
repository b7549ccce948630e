/** Ends what a change of users no longer allows on Redis connections, wherever the change came from. */

import type { RuleSet } from "../../execution/access/rule-set.ts";
import type { User } from "../../execution/access/user.ts";
import { someRules } from "../../foundation/base/selectors.ts";
import { refusalOfAccess } from "./access-check.ts";
import type { Client } from "./client.ts";

const SUBSCRIBE_COMMANDS = {
  channel: "subscribe",
  pattern: "psubscribe",
  "shard-channel": "ssubscribe",
} as const;

/** Closes the connections of `signedOut` and those with a stream that is now forbidden, and fails forbidden blocked commands. */
export function enforceUsers(clients: Iterable<Client>, signedOut: readonly User[]): void {
  for (const client of clients) {
    const isSignedOut = signedOut.includes(client.user);
    if (!isSignedOut && mayKeepStreams(client)) {
      unblockIfForbidden(client);
      continue;
    }
    if (isSignedOut) client.user = client.services.users.nobody;
    if (client.isChangingUsers) client.connection.closeAfterReplies();
    else client.connection.destroy();
  }
}

/** These send data without further requests, so no later access check would stop them. */
function mayKeepStreams(client: Client): boolean {
  const { user, replica, tracking, subscriber, services } = client;
  const may = (allows: (rules: RuleSet) => boolean): boolean => user.isOn && someRules(user, allows);
  if (user.isOn && (user.isUnrestricted || services.mode === "sentinel")) return true;
  if (replica !== null && !may((rules) => rules.mayRun(replica.command) && rules.mayReadAll)) return false;
  if (services.monitors.has(client) && !may((rules) => rules.mayRun("monitor"))) return false;
  if (tracking !== null && !may((rules) => rules.mayRun("client", "tracking"))) return false;
  return (
    subscriber?.hearsOnly((name, kind) =>
      may((rules) => rules.mayRun(SUBSCRIBE_COMMANDS[kind], name) && rules.mayHear(name, kind === "pattern")),
    ) ?? true
  );
}

function unblockIfForbidden(client: Client): void {
  const refusal = client.waitingRequest && refusalOfAccess(client.waitingRequest);
  if (refusal === null) return;
  client.unblockedWith = refusal;
  client.waiting?.stop();
}
