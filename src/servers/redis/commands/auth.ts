/** AUTH: who the client is, by name and password, or by the password of the default user. */

import { DEFAULT_USER } from "../../../execution/access/user.ts";
import { REDACTED } from "../../../execution/commands/command-facts.ts";
import { defineCommand, NO_KEYS } from "../../../execution/commands/define-command.ts";
import { SYNTAX_ERROR } from "../../../execution/commands/replies/error-text.ts";
import type { Request } from "../request.ts";
import { needsNoPassword, signIn } from "../sign-in.ts";

const NO_PASSWORD_SET =
  "ERR AUTH <password> called without any password configured for the default user. Are you sure your configuration is correct?";

export const AUTH = defineCommand<Request>({
  name: "auth",
  executes: "node",
  arity: -2,
  flags: ["noscript", "loading", "stale", "fast", "no_auth"],
  keys: NO_KEYS,
  family: "connection",
  // What was asked before is asked as who the client was then, and what comes after waits for the answer.
  order: "alone",
  group: "connection",
  syntax: "[username] password",
  summary: "Authenticates the connection.",
  differences:
    "Until a password is set, any password authenticates `default`. The reply to a wrong password is delayed.",
  redact: ([name = "", ...secrets]) => [name, ...secrets.map(() => REDACTED)],
  run(request) {
    const [, first = "", second] = request.args;
    if (request.args.length > 3) request.refuse(SYNTAX_ERROR);
    else if (second !== undefined) signIn(request, first, second, () => request.ok());
    else if (needsNoPassword(request)) request.refuse(NO_PASSWORD_SET);
    else signIn(request, DEFAULT_USER, first, () => request.ok());
  },
});
