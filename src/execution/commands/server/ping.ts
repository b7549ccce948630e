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
  run(context) {
    if (context.args.length > 2) context.refuseArity();
    else if (context.args.length === 2) context.answer(bulkForm, context.arg(1));
    else context.answer(statusForm, "PONG");
  },
});
