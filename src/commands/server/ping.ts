/** PING: PONG, or what was sent with it. */
import { defineCommand, NO_KEYS } from "../define-command.ts";
import { bulkForm, statusForm } from "../replies/reply-forms.ts";

export const PING = defineCommand({
  name: "ping",
  executes: "node",
  arity: -1,
  flags: ["fast"],
  keys: NO_KEYS,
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
