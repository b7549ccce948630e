/** MONITOR: what the Redis clients of all members ask, as it comes. */
import { defineCommand, NO_KEYS } from "../../../execution/commands/define-command.ts";
import { followMembers } from "../cluster/remote-monitors.ts";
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
  summary: "Listens for all requests received by the cluster in real-time.",
  differences:
    "Shows the Redis requests of all members, including those of [scripts](#scripts). Those of other members arrive about 20 ms late, and if some were lost, the connection is closed. Lines are cut at 64 KiB.",
  refusedInMulti: () => "ERR MONITOR isn't allowed inside MULTI",
  run(request) {
    if (request.client.services.monitors.has(request.client)) request.ok();
    else begin(request).catch((error: unknown) => request.threw(error));
  },
});

async function begin(request: Request): Promise<void> {
  const { client } = request;
  const { admin, monitors } = client.services;
  const responses = await admin.clients.monitor(client.user.name, client.id);
  const refusing = responses.find(([, kept]) => kept === null)?.[0];
  if (refusing !== undefined) {
    request.refuse(
      `NOPERM User ${client.user.name} has no permissions to run the 'monitor' command on node ${refusing}`,
    );
    return;
  }
  if (client.hasLeft) return;
  monitors.add(client);
  request.ok();
  await followMembers(client, responses);
}
