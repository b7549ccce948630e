/** MULTI, EXEC and DISCARD: commands that are carried out together, at one moment, or not at all. */

import { defineCommand, NO_KEYS } from "../../../execution/commands/define-command.ts";
import { SEE_TRANSACTIONS } from "../../../execution/commands/shared/differences.ts";
import { inPublishingOrder } from "../messages/publishing-order.ts";
import type { Request } from "../request.ts";
import { withScripts } from "../scripts/script-lookup.ts";
import { Execution } from "../transactions/execution.ts";
import { Transaction } from "../transactions/transaction.ts";

export const MULTI = defineCommand<Request>({
  name: "multi",
  executes: "node",
  arity: 1,
  flags: ["noscript", "loading", "stale", "fast"],
  keys: NO_KEYS,
  family: "connection",
  order: "free",
  skipsMultiQueue: true,
  group: "transactions",
  syntax: "",
  summary: "Starts a transaction.",
  differences: SEE_TRANSACTIONS,
  run(request) {
    const { client } = request;
    if (client.transaction !== null) {
      request.refuse("ERR MULTI calls can not be nested");
    } else {
      client.transaction = new Transaction(client.database);
      request.ok();
    }
  },
});

export const EXEC = defineCommand<Request>({
  name: "exec",
  executes: "node",
  arity: 1,
  flags: ["noscript", "loading", "stale"],
  keys: NO_KEYS,
  family: "write",
  // Unless the footprint of its transaction is known.
  order: "alone",
  needsCluster: true,
  skipsMultiQueue: true,
  group: "transactions",
  syntax: "",
  summary: "Executes all commands in a transaction.",
  differences: SEE_TRANSACTIONS,
  run(request) {
    const { client } = request;
    const { transaction } = client;
    const conditions = [...client.watched.values()];
    if (transaction === null) {
      request.refuse("ERR EXEC without MULTI");
      return;
    }
    client.endTransaction();
    const { commands } = transaction;
    const scripts = commands
      .filter(({ entry }) => entry.name.startsWith("evalsha"))
      .map(({ args }) => args[1] ?? "");
    if (transaction.isSpoilt) request.refuse("EXECABORT Transaction discarded because of previous errors.");
    else
      inPublishingOrder(request, () =>
        withScripts(request, scripts, () => new Execution(request, commands).begin(conditions)),
      );
  },
});

export const DISCARD = defineCommand<Request>({
  name: "discard",
  executes: "node",
  arity: 1,
  flags: ["noscript", "loading", "stale", "fast"],
  keys: NO_KEYS,
  family: "connection",
  order: "free",
  skipsMultiQueue: true,
  group: "transactions",
  syntax: "",
  summary: "Discards a transaction.",
  run(request) {
    const { client } = request;
    if (client.transaction === null) {
      request.refuse("ERR DISCARD without MULTI");
      return;
    }
    client.endTransaction();
    request.ok();
  },
});
