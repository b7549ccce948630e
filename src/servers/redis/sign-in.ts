/**
 * AUTH, and HELLO with AUTH: a client says who it is. The answer to a wrong password comes a little late, and later with each one of the same
 * connection. Nobody else waits for it, nor does the node.
 */

import { backoffMs } from "../../foundation/base/backoff.ts";
import { textFromBinary } from "../../storage/shard-codec/binary-text.ts";
import { SUSPENDED } from "./access-check.ts";
import { describeCommand } from "./late-commands.ts";
import type { Request } from "./request.ts";

export const WRONG_PASSWORD = "WRONGPASS invalid username-password pair or user is disabled.";

const PASSWORD_BACKOFF = Object.freeze({ firstMs: 50, maxMs: 1_000 });

/** Goes on with `then` once the client of `request` is the user called `name`; refuses the request if `password` is not theirs. */
export function signIn(request: Request, name: string, password: string, then: () => void): void {
  const { client } = request;
  const { users, requests } = client.services;
  const user = users.authenticate(name, password);
  if (user !== null && users.isSuspended(user)) {
    request.refuse(SUSPENDED);
    return;
  }
  if (user !== null) {
    client.user = user;
    client.wrongPasswords = 0;
    then();
    return;
  }
  client.noteDenial({ reason: "auth", object: request.entry.spec.name.toUpperCase(), username: name });
  requests.notLetIn(() =>
    strangerText(users.find(name)?.name ?? null, describeCommand(request.client, request.entry)),
  );
  setTimeout(() => request.refuse(WRONG_PASSWORD), wrongPasswordDelayMs(client.wrongPasswords++)).unref();
}

/** How late a wrong password is answered, at every door. `before`: others in a row that came over the same connection. */
export function wrongPasswordDelayMs(before: number): number {
  return backoffMs(PASSWORD_BACKOFF, before);
}

/** Whether a password alone means nothing, because none is set for who gives no name. */
export function needsNoPassword(request: Request): boolean {
  const { defaultUser } = request.client.services.users;
  return defaultUser.isOpen && defaultUser.passwordHashes.length === 0;
}

/** For the log. `user`: null when there is none of that name, which is not shown, for it may be a password in the wrong place. */
export function strangerText(user: string | null, request: string): string {
  return `${user === null ? "unknown user" : `wrong password for user ${textFromBinary(user)}`} in ${request}`;
}
