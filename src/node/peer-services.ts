/** What a node does for whoever speaks to it over its links: other members, clients, and programs that call its services. */
import { SINCE } from "../base/cluster-version.ts";
import { CremaError } from "../base/errors.ts";
import { METHOD_CHANGES } from "../changes/stream/protocol.ts";
import { METHOD_FETCH } from "../cluster/map-spread.ts";
import { type ExpiringMember, serveExpirySwitch } from "../replica/expiry-switch.ts";
import type { Channel } from "../transport/channel.ts";
import type { Rpc } from "../transport/rpc.ts";
import { FRAME_CALL, FRAME_MESSAGES, FRAME_REQUESTS, FRAME_WATCH } from "../wire/frame-types.ts";
import { WireError } from "../wire/wire-error.ts";
import { dispatchFrames, type LinkedMember } from "./frame-dispatch.ts";
import { METHOD_KEYSPACES, METHOD_WATCH, serveKeyspaces } from "./keyspaces/keyspace-calls.ts";
import type { EventualSource } from "./keyspaces/local-keyspaces.ts";
import { adaptToOldClient, type OldClientDeps } from "./legacy/old-client-channel.ts";
import { serveServices } from "./services/service.ts";
import type { ServiceRegistry } from "./services/service-registry.ts";
import { ClientMessages } from "./user-clients/client-messages.ts";
import { type UserServingNode, userFrames } from "./user-clients/serve-user.ts";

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
}

const OPEN_METHODS: ReadonlySet<string> = new Set([
  METHOD_FETCH,
  METHOD_KEYSPACES,
  METHOD_WATCH,
  METHOD_CHANGES,
]);

export type ServingNode = Pick<LinkedMember, "links" | "turns" | "messages"> &
  Partial<Pick<LinkedMember, "router">> &
  OldClientDeps &
  UserServingNode;

/**
 * Programs that use the cache without being members of the cluster: each has one connection to every node that it asks. They may send requests,
 * watch keys, publish and subscribe, use eventual keyspaces and fetch the cluster map; everything else is for members only. A client that has logged in as a user
 * is further restricted by its ACL rules.
 */
export function serveClients(node: ServingNode): void {
  const { links, turns, forwarding, watches } = node;
  links.setChannelHandler("client", (channel) => {
    const { login } = channel.terms;
    const oldClient = channel.terms.protocol < SINCE.shardSplits ? adaptToOldClient(node, channel) : null;
    const serve = login === undefined ? trustedFrames(node, channel) : userFrames(node, channel, login);
    let messages: ClientMessages | undefined;
    channel.onFrame = (type, body) => {
      turns.begins("frame", "of a client");
      // The cluster is stopping. The client repeats the request elsewhere when this node has closed.
      if (type === FRAME_REQUESTS && node.router?.refusal) return;
      if (type === FRAME_MESSAGES) {
        messages ??= new ClientMessages(node.messages, channel);
        messages.onFrame(body);
      } else if (!oldClient?.intercept(type, body)) serve(type, body);
    };
    channel.onDrain = () => {
      forwarding.channelDrained(channel);
      watches.channelDrained(channel);
      messages?.drained();
    };
    channel.onClose = () => {
      forwarding.channelClosed(channel);
      watches.channelClosed(channel);
      messages?.close();
      oldClient?.close();
    };
  });
}

/** For a client that has the cluster secret, or needs none. */
function trustedFrames({ forwarding, watches, calls }: ServingNode, channel: Channel): Channel["onFrame"] {
  return (type, body) => {
    if (type === FRAME_REQUESTS) forwarding.onRequestFrame(channel, body);
    else if (type === FRAME_WATCH) watches.onFrame(channel, body);
    else if (type === FRAME_CALL) calls.serve(channel, body, refuseMemberMethods);
    else throw new WireError(`frame ${type} is for members only`, 0);
  };
}

function refuseMemberMethods(method: string): CremaError | null {
  return OPEN_METHODS.has(method)
    ? null
    : new CremaError("CREMA_PROTOCOL", `'${method}' is for members only`);
}
