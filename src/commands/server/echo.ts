/** ECHO: what was sent. */
import { keylessSpec } from "../command-spec.ts";
import { bulkForm } from "../replies/reply-forms.ts";

export const ECHO = keylessSpec({
  name: "echo",
  arity: 2,
  flags: ["fast"],
  family: "connection",
  order: "free",
  group: "connection",
  syntax: "message",
  summary: "Returns the given string.",
  run: (call) => call.answer(bulkForm, call.arg(1)),
});
