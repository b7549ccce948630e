/** QUIT: OK, then the connection closes; requests sent after it are not looked at. */

import { keylessSpec } from "../../commands/command-spec.ts";
import type { Request } from "../request.ts";

export const QUIT = keylessSpec<Request>({
  name: "quit",
  arity: -1,
  flags: ["noscript", "loading", "stale", "fast", "no_auth"],
  family: "connection",
  order: "alone",
  group: "connection",
  syntax: "",
  summary: "Closes the connection.",
  run(request) {
    request.client.leave();
    request.client.connection.closeAfterReplies();
    request.ok();
  },
});
