/** ECHO: what was sent. */
import { defineCommand, NO_KEYS } from "../define-command.ts";
import { bulkForm } from "../replies/reply-forms.ts";

export const ECHO = defineCommand({
  name: "echo",
  executes: "node",
  arity: 2,
  flags: ["fast"],
  keys: NO_KEYS,
  family: "connection",
  order: "free",
  group: "connection",
  syntax: "message",
  summary: "Returns the given string.",
  run: (context) => context.answer(bulkForm, context.arg(1)),
});
