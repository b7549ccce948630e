/**
 * Programs that use the cache without being members of the cluster: each has one connection to every node that it asks. They may send requests,
 * watch keys, use eventual keyspaces and fetch the cluster map; everything else is for members only.
 */
import { METHOD_FETCH } from "../cluster/map-spread.ts";
import type { Calls } from "../transport/rpc.ts";
import { FRAME_CALL, FRAME_REQUESTS, FRAME_WATCH } from "../wire/frame-types.ts";
import { WireError } from "../wire/wire-error.ts";
import { METHOD_KEYSPACES, METHOD_WATCH } from "./keyspaces/keyspace-calls.ts";
import type { LinkedMember } from "./frame-dispatch.ts";

const OPEN_METHODS: ReadonlySet<string> = new Set([METHOD_FETCH, METHOD_KEYSPACES, METHOD_WATCH]);

export type ServingNode = Pick<LinkedMember, "links" | "turns" | "forwarding" | "watches">;

export function serveClients({ links, turns, forwarding, watches }: ServingNode, calls: Calls): void {
  links.setDoor("client", (channel) => {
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
