/** PING: PONG, or what was sent with it. */
import { keylessSpec } from "../command-spec.ts";
import { bulkForm, statusForm } from "../replies/reply-forms.ts";

export const PING = keylessSpec({
  name: "ping",
  arity: -1,
  flags: ["fast"],
  family: "connection",
  order: "free",
  group: "connection",
  syntax: "[message]",
  summary: "Returns the server's liveliness response.",
  run(call) {
    if (call.args.length > 2) call.refuseArity();
    else if (call.args.length === 2) call.answer(bulkForm, call.arg(1));
    else call.answer(statusForm, "PONG");
  },
});
