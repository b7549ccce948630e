/** Ends the Redis connections that a change of users no longer allows, wherever the change came from. */
import type { User } from "../access/user.ts";
import type { Client } from "./client.ts";

/** Ends the connections of `signedOut`, and those that subscribe to a channel which their user may no longer read. */
export function enforceUsers(clients: Iterable<Client>, signedOut: readonly User[]): void {
  for (const client of clients) {
    const { subscriber, user } = client;
    const isSignedOut = signedOut.includes(user);
    const mayListen =
      user.isUnrestricted ||
      subscriber?.hearsOnly((name, isPattern) => user.mayHear(name, isPattern)) !== false;
    if (!isSignedOut && mayListen) continue;
    if (isSignedOut) client.user = client.services.users.nobody;
    if (client.isChangingUsers) client.connection.closeAfterReplies();
    else client.connection.destroy();
  }
}
