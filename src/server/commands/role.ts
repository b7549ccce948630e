/** ROLE: the replication section of INFO as a structured reply. */
import { defineCommand, NO_KEYS } from "../../commands/define-command.ts";
import { plainForm } from "../../commands/replies/reply-forms.ts";
import { attachedReplicas, replicationOffset } from "../replicas/replication-state.ts";
import type { Request } from "../request.ts";

export const ROLE = defineCommand<Request>({
  name: "role",
  executes: "node",
  arity: 1,
  flags: ["noscript", "loading", "stale", "fast"],
  keys: NO_KEYS,
  family: "server",
  order: "free",
  group: "server",
  categories: ["admin", "dangerous"],
  syntax: "",
  summary: "Returns the replication role.",
  differences:
    "Every node is a `master`. The offset is `master_repl_offset` of `INFO`, and cannot be compared with the offsets of the [Redis replicas](../guides/redis-replicas.md) attached to the node.",
  run(request) {
    const { services } = request.client;
    // Like Redis, it omits a replica that is still receiving the keys.
    const replicas = attachedReplicas(services)
      .filter(({ isOnline }) => isOnline)
      .map(({ host, port, offset }) => [host, String(port), String(offset)]);
    request.answer(plainForm, ["master", replicationOffset(services), replicas]);
  },
});
