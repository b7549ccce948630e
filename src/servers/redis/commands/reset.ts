/** RESET: the connection as it was when it opened. */

import { defineCommand, NO_KEYS } from "../../../execution/commands/define-command.ts";
import { statusForm } from "../../../execution/commands/replies/reply-forms.ts";
import type { Request } from "../request.ts";

export const RESET = defineCommand<Request>({
  name: "reset",
  executes: "node",
  arity: 1,
  flags: ["noscript", "loading", "stale", "fast", "no_auth"],
  keys: NO_KEYS,
  family: "connection",
  order: "alone",
  allowedWhileSubscribed: true,
  skipsMultiQueue: true,
  group: "connection",
  syntax: "",
  summary: "Resets the connection.",
  run(request) {
    request.client.reset();
    request.silent = false;
    request.answer(statusForm, "RESET");
  },
});
