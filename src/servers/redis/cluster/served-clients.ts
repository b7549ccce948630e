/** The connections of this process, for `CLIENT` commands that have arrived at another member. */
import type { NodeId } from "../../../foundation/base/ids.ts";
import { someRules } from "../../../foundation/base/selectors.ts";
import type { ServedClientsApi } from "../../admin/member-clients-api.ts";
import type { Client, ClientServices } from "../client.ts";
import { clientLines, unblockClient } from "../commands/client.ts";
import { killMatching } from "../commands/client-kill.ts";
import { tell } from "../tracking/invalidation.ts";
import type { RemoteMonitors } from "./remote-monitors.ts";

/** The maximum size of the lines that this process returns for one `CLIENT LIST`. */
const BYTES_MAX = 4 * 1024 * 1024;

export function servedClients(services: ClientServices, monitors: RemoteMonitors): ServedClientsApi {
  const { clients, users } = services;
  /** The members whose tracking clients redirect to each client. */
  const sources = new WeakMap<Client, Set<NodeId>>();
  return {
    monitor(name, id) {
      const user = users.find(name);
      return user?.isOn === true && someRules(user, (rules) => rules.mayRun("monitor"))
        ? monitors.take(id)
        : null;
    },
    has: (id) => clients.has(id),
    permits(name, subcommand) {
      const user = users.find(name);
      return user?.isOn === true && someRules(user, (rules) => rules.mayRun("client", subcommand));
    },
    lines(filter) {
      let bytes = 0;
      return clientLines(services, filter, filter.ids === null).filter(({ length }) => {
        bytes += length;
        return bytes <= BYTES_MAX;
      });
    },
    activity() {
      const nowMs = services.clock.nowMs();
      return [...clients.values()].map(({ id, name, user, connection, rate }) => ({
        kind: "redis",
        id: String(id),
        name,
        user: user === users.nobody ? null : user.name,
        address: connection.remoteAddress,
        perSecond: rate.perSecond(nowMs),
      }));
    },
    setPause: (mode, forMs) => services.pause.set(mode, forMs),
    isPausePending: () =>
      services.pause.isActive &&
      [...clients.values()].some(
        (client) => client.runningPauses === 0 && client.connection.hasRunningWrite(),
      ),
    kill: (args) => killMatching(services, args),
    unblock: (id, error) => new Promise((resolve) => unblockClient(clients.get(id), error, resolve)),
    invalidate(id, keys, from) {
      const target = clients.get(id);
      if (target?.hasLeft !== false) return false;
      sources.set(target, (sources.get(target) ?? new Set<NodeId>()).add(from));
      if (keys === null || keys.length > 0) tell(target, true, keys);
      return true;
    },
    // A single Redis server that fails closes both the tracking connection and its redirect target. Programs rely on that to empty
    // their caches and to begin tracking again.
    linkLost(from) {
      for (const client of clients.values())
        if (sources.get(client)?.has(from) === true) client.connection.destroy();
    },
  };
}
