/** ROLE: the replication section of INFO as a structured reply. */
import { defineCommand, NO_KEYS } from "../../../execution/commands/define-command.ts";
import { plainForm } from "../../../execution/commands/replies/reply-forms.ts";
import { attachedReplicas, replicationOffset, sourceOf } from "../replicas/replication-state.ts";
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
    "Every member is a `master`, and a [read replica](../guides/read-replicas.md) a `slave`. The offset is `master_repl_offset` of `INFO`, and cannot be compared with the offsets of the [Redis replicas](../guides/import.md#redis-replicas) attached to the node.",
  run(request) {
    const { services } = request.client;
    const replica = services.admin.replica?.status();
    if (replica !== undefined) {
      const { host, port } = sourceOf(replica);
      const link =
        replica.state === "following" ? "connected" : replica.state === "loading" ? "sync" : "connect";
      request.answer(plainForm, ["slave", host, port, link, replicationOffset(services)]);
      return;
    }
    // Like Redis, it omits a replica that is still receiving the keys.
    const replicas = attachedReplicas(services)
      .filter(({ isOnline }) => isOnline)
      .map(({ host, port, offset }) => [host, String(port), String(offset)]);
    request.answer(plainForm, ["master", replicationOffset(services), replicas]);
  },
});
