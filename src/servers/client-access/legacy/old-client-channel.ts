/** The connection of a client of release 0.2.0, whose requests and watches cannot follow splits. */

import type { Channel } from "../../../network/transport/channel.ts";
import { FRAME_REQUESTS, FRAME_WATCH } from "../../../network/transport/format/frame-types.ts";
import type { MeterTarget } from "../connected-clients.ts";
import type { UserServingNode } from "../serve-user.ts";
import type { OldClientRequests } from "./old-client-requests.ts";
import { OldClientWatches } from "./old-client-watches.ts";

export interface OldClientDeps extends Pick<UserServingNode, "forwarding" | "watches"> {
  /** The relay for requests of old clients. It is absent on a node that relays none. */
  readonly oldClients?: OldClientRequests;
}

interface OldClientChannel {
  /** Returns false for a frame that is served as for any other client. */
  intercept(type: number, body: Uint8Array): boolean;
  close(): void;
}

/** Adapts `channel` to a client of release 0.2.0, and counts the connection until the result is closed. */
export function adaptToOldClient(
  { oldClients, forwarding, watches }: OldClientDeps,
  channel: Channel,
  metered: MeterTarget,
): OldClientChannel | null {
  if (oldClients === undefined) return null;
  oldClients.connections++;
  const requests = metered(oldClients);
  const mergedWatches = new OldClientWatches(watches, channel);
  const screenWatch = (): string | null => (oldClients.mayBeOutdated ? "the shards have split" : null);
  return {
    intercept(type, body) {
      // The frames of a user must pass the access check.
      if (channel.terms.login !== undefined) return false;
      if (type === FRAME_REQUESTS) forwarding.onRequestFrame(channel, body, requests);
      else if (type !== FRAME_WATCH) return false;
      else if (oldClients.hasOneShard) mergedWatches.onFrame(body);
      else watches.onUserFrame(channel, body, screenWatch);
      return true;
    },
    close() {
      oldClients.connections--;
      mergedWatches.close();
    },
  };
}
