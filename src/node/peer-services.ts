/** What a node does for whoever speaks to it over its links: other members, clients, and programs that call its services. */
import { METHOD_CHANGES } from "../changes/stream/protocol.ts";
import { METHOD_FETCH } from "../cluster/map-spread.ts";
import { type ExpiringMember, serveExpirySwitch } from "../replica/expiry-switch.ts";
import type { Rpc } from "../transport/rpc.ts";
import { FRAME_CALL, FRAME_REQUESTS, FRAME_WATCH } from "../wire/frame-types.ts";
import { WireError } from "../wire/wire-error.ts";
import { dispatchFrames, type LinkedMember } from "./frame-dispatch.ts";
import { METHOD_KEYSPACES, METHOD_WATCH, serveKeyspaces } from "./keyspaces/keyspace-calls.ts";
import type { EventualSource } from "./keyspaces/local-keyspaces.ts";
import { serveServices } from "./services/service.ts";
import type { ServiceRegistry } from "./services/service-registry.ts";

export type ServingMember = LinkedMember &
  ServingNode &
  ExpiringMember &
  EventualSource & { readonly calls: Rpc; readonly services: ServiceRegistry };

export function servePeers(node: ServingMember): void {
  const { calls, services } = node;
  dispatchFrames(node);
  serveClients(node, calls);
  serveServices(calls, services);
  serveExpirySwitch(node);
  serveKeyspaces(calls, node);
}

const OPEN_METHODS: ReadonlySet<string> = new Set([
  METHOD_FETCH,
  METHOD_KEYSPACES,
  METHOD_WATCH,
  METHOD_CHANGES,
]);

export type ServingNode = Pick<LinkedMember, "links" | "turns" | "forwarding" | "watches">;

/**
 * Programs that use the cache without being members of the cluster: each has one connection to every node that it asks. They may send requests,
 * watch keys, use eventual keyspaces and fetch the cluster map; everything else is for members only.
 */
export function serveClients({ links, turns, forwarding, watches }: ServingNode, calls: Rpc): void {
  links.setChannelHandler("client", (channel) => {
    channel.onFrame = (type, body) => {
      turns.begins("frame", "of a client");
      if (type === FRAME_REQUESTS) forwarding.onRequestFrame(channel, body);
      else if (type === FRAME_WATCH) watches.onFrame(channel, body);
      else if (type === FRAME_CALL) calls.serve(channel, body, OPEN_METHODS);
      else throw new WireError(`frame ${type} is for members only`, 0);
    };
    channel.onDrain = () => {
      forwarding.channelDrained(channel);
      watches.channelDrained(channel);
    };
    channel.onClose = () => {
      forwarding.channelClosed(channel);
      watches.channelClosed(channel);
    };
  });
}
