/** BGREWRITEAOF: the log on the disk becomes short, because a checkpoint takes its place. */
import { defineCommand, NO_KEYS } from "../../../execution/commands/define-command.ts";
import { statusForm } from "../../../execution/commands/replies/reply-forms.ts";
import type { Request } from "../request.ts";

export const BGREWRITEAOF = defineCommand<Request>({
  name: "bgrewriteaof",
  executes: "node",
  arity: 1,
  flags: ["admin", "noscript"],
  keys: NO_KEYS,
  family: "server",
  order: "alone",
  group: "server",
  syntax: "",
  summary: "Asynchronously rewrites the append-only file to disk.",
  differences: "Writes a checkpoint of every replica on this node. Refused on a node without a disk.",
  run(request) {
    const { admin } = request.client.services;
    if (admin.takeCheckpoints()) {
      // The save reports the progress of these checkpoints in INFO.
      admin.saves?.begin();
      request.answer(statusForm, "Background append only file rewriting started");
    } else request.refuse("ERR this node has no data directory");
  },
});
