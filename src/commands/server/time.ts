/** TIME: this node's wall clock, as seconds and microseconds. */
import { keylessSpec } from "../command-spec.ts";
import { plainForm } from "../replies/reply-forms.ts";

export const TIME = keylessSpec({
  name: "time",
  arity: 1,
  flags: ["loading", "stale", "fast"],
  family: "server",
  order: "free",
  group: "server",
  syntax: "",
  summary: "Returns the server time.",
  run(call) {
    const nowMs = call.door.wallMs();
    const seconds = Math.floor(nowMs / 1_000);
    call.answer(plainForm, [String(seconds), String(Math.floor((nowMs - seconds * 1_000) * 1_000))]);
  },
});
