/** BGSAVE and LASTSAVE. A node with a disk logs every write, so a save only shortens its next start. */
import { defineCommand, NO_KEYS } from "../../../execution/commands/define-command.ts";
import { SYNTAX_ERROR } from "../../../execution/commands/replies/error-text.ts";
import { integerForm, statusForm } from "../../../execution/commands/replies/reply-forms.ts";
import { lastSaveSeconds } from "../info-text.ts";
import type { Request } from "../request.ts";
import { shareChange } from "../workers/share-change.ts";

const SERVER = { keys: NO_KEYS, family: "server", group: "server" } as const;

export const BGSAVE = defineCommand<Request>({
  ...SERVER,
  name: "bgsave",
  executes: "node",
  arity: -1,
  flags: ["admin", "noscript"],
  order: "alone",
  syntax: "[SCHEDULE]",
  summary: "Asynchronously saves the database(s) to disk.",
  differences:
    "Writes a checkpoint of every replica on this node, and no RDB file. Refused on a node without a disk.",
  run(request) {
    const { saves } = request.client.services.admin;
    const [, option = "SCHEDULE", ...rest] = request.args;
    if (option.toUpperCase() !== "SCHEDULE" || rest.length > 0) request.refuse(SYNTAX_ERROR);
    else if (saves === null) request.refuse("ERR this node has no data directory for checkpoints");
    else if (saves.isRunning) request.refuse("ERR Background save already in progress");
    else {
      saves.begin();
      shareChange(request, { type: "save" }, () => request.answer(statusForm, "Background saving started"));
    }
  },
});

export const LASTSAVE = defineCommand<Request>({
  ...SERVER,
  name: "lastsave",
  executes: "node",
  arity: 1,
  flags: ["loading", "stale", "fast"],
  categories: ["admin", "dangerous"],
  order: "free",
  syntax: "",
  summary: "Returns the Unix timestamp of the last successful save to disk.",
  differences: "The end of this node's last BGSAVE; before the first, its start time, as in Redis.",
  run: (request) => request.answer(integerForm, lastSaveSeconds(request.client.services)),
});
