/** MONITOR: what the clients of this node ask, as it comes. */
import { keylessSpec } from "../../commands/command-spec.ts";
import type { Request } from "../request.ts";

export const MONITOR = keylessSpec<Request>({
  name: "monitor",
  arity: 1,
  flags: ["admin", "noscript", "loading", "stale"],
  family: "connection",
  order: "alone",
  group: "server",
  syntax: "",
  summary: "Listens for all requests received by the node in real-time.",
  refusedInMulti: () => "ERR MONITOR isn't allowed inside MULTI",
  run(request) {
    request.client.services.monitors.add(request.client);
    request.ok();
  },
});
