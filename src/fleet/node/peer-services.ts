/** The services that a node offers on its cluster port: to other members, to clients, and to programs that make service calls. */

import { serveKeyspaces } from "../../keyspaces/eventual-api/keyspace-calls.ts";
import type { EventualSource } from "../../keyspaces/eventual-api/local-keyspaces.ts";
import { serveServices } from "../../library/services/service.ts";
import type { ServiceRegistry } from "../../library/services/service-registry.ts";
import type { Rpc } from "../../network/transport/rpc.ts";
import { type ServingNode, serveClients } from "../../requests/client-access/serve-clients.ts";
import { type ExpiringMember, serveExpirySwitch } from "../../storage/replica/expiry-switch.ts";
import { serveEventualPages } from "../../streams/backup/eventual-pages.ts";
import { dispatchFrames, type LinkedMember } from "./frame-dispatch.ts";

export type ServingMember = LinkedMember &
  ServingNode &
  ExpiringMember &
  EventualSource & { readonly calls: Rpc; readonly services: ServiceRegistry };

export function servePeers(node: ServingMember): void {
  const { calls, services } = node;
  dispatchFrames(node);
  serveClients(node);
  serveServices(calls, services);
  serveExpirySwitch(node);
  serveKeyspaces(calls, node);
  serveEventualPages(node);
}
