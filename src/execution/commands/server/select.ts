/** SELECT: which database the commands that follow are for. */

import { databaseArgument } from "../database-arguments.ts";
import { defineCommand, NO_KEYS } from "../define-command.ts";
import { SEE_DATABASES } from "../shared/differences.ts";

export const SELECT = defineCommand({
  name: "select",
  executes: "node",
  arity: 2,
  flags: ["loading", "stale", "fast"],
  keys: NO_KEYS,
  family: "connection",
  order: "free",
  group: "connection",
  syntax: "index",
  summary: "Changes the selected database.",
  differences: SEE_DATABASES,
  // What follows it in a transaction would be carried out in the wrong place.
  refusedInMulti(args) {
    const database = databaseArgument(args[1] as string);
    return typeof database === "string" ? database : null;
  },
  run(context) {
    const database = databaseArgument(context.arg(1));
    context.select(typeof database === "number" ? database : null);
    if (typeof database === "string") context.refuse(database);
    else context.ok();
  },
});
