/** RESET: the connection as it was when it opened. */

import { keylessSpec } from "../../commands/command-spec.ts";
import { statusForm } from "../../commands/replies/reply-forms.ts";
import type { Request } from "../request.ts";

export const RESET = keylessSpec<Request>({
  name: "reset",
  arity: 1,
  flags: ["noscript", "loading", "stale", "fast", "no_auth"],
  family: "connection",
  order: "alone",
  group: "connection",
  syntax: "",
  summary: "Resets the connection.",
  run(request) {
    request.client.reset();
    request.silent = false;
    request.answer(statusForm, "RESET");
  },
});
