/** MONITOR: what the clients of this node ask, as it comes. */
import { defineCommand, NO_KEYS } from "../../../execution/commands/define-command.ts";
import type { Request } from "../request.ts";

export const MONITOR = defineCommand<Request>({
  name: "monitor",
  executes: "node",
  arity: 1,
  flags: ["admin", "noscript", "loading", "stale"],
  keys: NO_KEYS,
  family: "connection",
  order: "alone",
  group: "server",
  syntax: "",
  summary: "Listens for all requests received by the node in real-time.",
  differences:
    "Shows the requests that this node receives, including those of [scripts](#scripts). Lines are cut at 64 KiB.",
  refusedInMulti: () => "ERR MONITOR isn't allowed inside MULTI",
  run(request) {
    request.client.services.monitors.add(request.client);
    request.ok();
  },
});
