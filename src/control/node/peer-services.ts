/** The services that a node offers on its cluster port: to other members, to clients, and to programs that make service calls. */

import { serveKeyspaces } from "../../library/eventual-api/keyspace-calls.ts";
import type { EventualSource } from "../../library/eventual-api/local-keyspaces.ts";
import { serveServices } from "../../library/services/service.ts";
import type { ServiceRegistry } from "../../library/services/service-registry.ts";
import type { Rpc } from "../../network/transport/rpc.ts";
import { type ExpiringMember, serveExpirySwitch } from "../../requests/replica/expiry-switch.ts";
import { type ServingNode, serveClients } from "../../servers/client-access/serve-clients.ts";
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
