/** TIME: this node's wall clock, as seconds and microseconds. */
import { defineCommand, NO_KEYS } from "../define-command.ts";
import { plainForm } from "../replies/reply-forms.ts";

export const TIME = defineCommand({
  name: "time",
  executes: "node",
  arity: 1,
  flags: ["loading", "stale", "fast"],
  keys: NO_KEYS,
  family: "server",
  order: "free",
  group: "server",
  syntax: "",
  summary: "Returns the server time.",
  differences: "Uses the clock of the receiving node.",
  run(context) {
    const nowMs = context.shardApi.wallMs();
    const seconds = Math.floor(nowMs / 1_000);
    context.answer(plainForm, [String(seconds), String(Math.floor((nowMs - seconds * 1_000) * 1_000))]);
  },
});
