/** QUIT: OK, then the connection closes; requests sent after it are not looked at. */

import { defineCommand, NO_KEYS } from "../../../execution/commands/define-command.ts";
import type { Request } from "../request.ts";

export const QUIT = defineCommand<Request>({
  name: "quit",
  executes: "node",
  arity: -1,
  flags: ["noscript", "loading", "stale", "fast", "no_auth"],
  keys: NO_KEYS,
  family: "connection",
  order: "alone",
  allowedWhileSubscribed: true,
  skipsMultiQueue: true,
  group: "connection",
  syntax: "",
  summary: "Closes the connection.",
  run(request) {
    request.client.leave();
    request.client.connection.closeAfterReplies();
    request.ok();
  },
});
