/** READONLY and READWRITE: whether the reads of this connection may be answered by a local, possibly stale replica. */

import { defineCommand, NO_KEYS } from "../../../execution/commands/define-command.ts";
import type { Request } from "../request.ts";

const CONNECTION_SWITCH = {
  arity: 1,
  flags: ["loading", "stale", "fast"],
  family: "connection",
  order: "free",
  group: "connection",
  syntax: "",
} as const;

export const READONLY = defineCommand<Request>({
  ...CONNECTION_SWITCH,
  name: "readonly",
  executes: "node",
  keys: NO_KEYS,
  summary: "Enables read-only queries for a connection to a replica node.",
  differences:
    "Lets a local replica answer the reads of this connection. Redis refuses it outside cluster mode.",
  run(request) {
    request.client.readFrom("local");
    request.ok();
  },
});

export const READWRITE = defineCommand<Request>({
  ...CONNECTION_SWITCH,
  name: "readwrite",
  executes: "node",
  keys: NO_KEYS,
  summary: "Enables read-write queries for a connection to a replica node.",
  differences: "Reverts READONLY.",
  run(request) {
    request.client.readFrom("linearizable");
    request.ok();
  },
});
