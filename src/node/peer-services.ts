/** What a node does for whoever speaks to it over its links: other members, clients, and programs that call its services. */
import type { Calls } from "../transport/rpc.ts";
import { type ServingNode, serveClients } from "./client-service.ts";
import { type ExpiringMember, serveExpirySwitch } from "../replica/expiry-switch.ts";
import { serveKeyspaces } from "./keyspaces/keyspace-calls.ts";
import type { EventualSource } from "./keyspaces/local-keyspaces.ts";
import { type LinkedMember, readLinks } from "./frame-dispatch.ts";
import { serveServices } from "./services/service.ts";
import type { ServiceRegistry } from "./services/service-registry.ts";

export type ServingMember = LinkedMember &
  ServingNode &
  ExpiringMember &
  EventualSource & { readonly calls: Calls; readonly services: ServiceRegistry };

export function serveOthers(node: ServingMember): void {
  const { calls, services } = node;
  readLinks(node);
  serveClients(node, calls);
  serveServices(calls, services);
  serveExpirySwitch(node);
  serveKeyspaces(calls, node);
}
