/** What a node does for whoever speaks to it over its links: other members, clients, and programs that call its services. */
import { serveEventualPages } from "../backup/eventual-pages.ts";
import { type ServingNode, serveClients } from "../client-access/serve-clients.ts";
import { serveKeyspaces } from "../eventual-api/keyspace-calls.ts";
import type { EventualSource } from "../eventual-api/local-keyspaces.ts";
import { type ExpiringMember, serveExpirySwitch } from "../replica/expiry-switch.ts";
import { serveServices } from "../services/service.ts";
import type { ServiceRegistry } from "../services/service-registry.ts";
import type { Rpc } from "../transport/rpc.ts";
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
