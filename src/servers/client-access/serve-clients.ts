/** Serves the connections of clients, which use the cluster without being members. */

import { CremaError } from "../../foundation/base/errors.ts";
import { WireError } from "../../foundation/encoding/wire-error.ts";
import type { Clock } from "../../foundation/ports/clock.ts";
import type { TransitBudget } from "../../foundation/scheduler/transit-budget.ts";
import type { TurnWatch } from "../../foundation/scheduler/turn-watch.ts";
import type { Channel } from "../../network/transport/channel.ts";
import {
  FRAME_CALL,
  FRAME_MESSAGES,
  FRAME_REQUESTS,
  FRAME_WATCH,
} from "../../network/transport/format/frame-types.ts";
import type { PeerLinks } from "../../network/transport/peer-links.ts";
import { PublisherTurns } from "../../requests/pubsub/publisher-turns.ts";
import type { PubSub } from "../../requests/pubsub/pubsub.ts";
import type { Router } from "../../requests/routing/router.ts";
import { ClientMessages } from "./client-messages.ts";
import type { ConnectedClients } from "./connected-clients.ts";
import { type UserServingNode, userFrames } from "./serve-user.ts";

export interface ServingNode extends UserServingNode {
  readonly clock: Clock;
  readonly links: PeerLinks;
  readonly turns: TurnWatch;
  readonly transit: TransitBudget;
  log(level: "warn", message: string): void;
  readonly messages: PubSub;
  readonly connectedClients: ConnectedClients;
  readonly router: UserServingNode["router"] & Pick<Router, "refusal">;
}

/**
 * Registers the handler for client connections. A client has one connection to each node that it uses. Clients may send requests,
 * watch keys, publish and subscribe, use eventual keyspaces and fetch the cluster map; everything else is for members only. A
 * client that has logged in as a user is further restricted by its ACL rules.
 */
export function serveClients(node: ServingNode): void {
  const { links, turns, forwarding, watches } = node;
  const publishers = new PublisherTurns(node.clock, node.messages);
  links.setChannelHandler("client", (channel) => {
    const { login } = channel.terms;
    node.connectedClients.opened(channel);
    const serve = login === undefined ? trustedFrames(node, channel) : userFrames(node, channel, login);
    let messages: ClientMessages | undefined;
    channel.limitBy(node.transit, () => {
      const reason = "the memory for requests and replies in transit is used up";
      node.log("warn", `closed a slow client at ${channel.remoteHost}, because ${reason}`);
      channel.destroy(new CremaError("CREMA_BUSY", reason, { retryable: true }));
    });
    channel.onFrame = (type, body) => {
      turns.begins("frame", "of a client");
      if (login?.isUnconfirmed() === true) {
        // The client repeats its requests on another connection.
        channel.destroy(new Error("the login could not be confirmed"));
        return;
      }
      // The cluster is stopping. The client repeats the request elsewhere when this node has closed.
      if (type === FRAME_REQUESTS && node.router.refusal) return;
      if (type === FRAME_MESSAGES) {
        messages ??= new ClientMessages(node.messages, publishers, channel, node.transit.unsent);
        messages.onFrame(body);
      } else serve(type, body);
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
      node.connectedClients.closed(channel);
    };
  });
}

/** Returns the frame handler for a client that has the cluster secret, or needs none. */
function trustedFrames({ forwarding, watches, calls }: ServingNode, channel: Channel): Channel["onFrame"] {
  return (type, body) => {
    if (type === FRAME_REQUESTS) forwarding.onRequestFrame(channel, body);
    else if (type === FRAME_WATCH) watches.onFrame(channel, body);
    else if (type === FRAME_CALL) calls.serve(channel, body);
    else throw new WireError(`frame ${type} is for members only`, 0);
  };
}
