/**
 * Opens, forwards and accepts tunnels. Both hops are ordinary authenticated connections of purpose `relay`, and are never relayed
 * themselves, so a tunnel cannot loop. A relay connects only to its own peers, which the sender names by id.
 */
import type { NodeId } from "../../../foundation/base/ids.ts";
import { ByteReader } from "../../../foundation/encoding/byte-reader.ts";
import { WireError } from "../../../foundation/encoding/wire-error.ts";
import type { Channel } from "../channel.ts";
import { FRAME_TUNNEL_OPEN } from "../format/frame-types.ts";
import type { PeerLinks } from "../peer-links.ts";
import { Tunnel } from "./tunnel.ts";

/** Connects to `target` through `relay`. Returns null if `relay` is no peer. Calls `onEnd` when the tunnel closes or fails to open. */
export function openTunnel(
  links: PeerLinks,
  relay: NodeId,
  target: NodeId,
  onEnd: () => void,
): Tunnel | null {
  const to = links.addressOf(relay);
  if (to === null) return null;
  const tunnel = new Tunnel(links.clock, to, links.options.connectTimeoutMs);
  const dial = links.dial({ to, purpose: "relay", expected: relay }, (channel, error) => {
    if (channel === null) return tunnel.destroy(error);
    sendOpen(channel, target);
    tunnel.attach(channel);
  });
  tunnel.onRelease = () => {
    dial.cancel();
    onEnd();
  };
  return tunnel;
}

/** Serves an incoming channel of purpose `relay`, as the end of its tunnel or as the relay. */
export function serveTunnel(links: PeerLinks, channel: Channel): void {
  channel.onFrame = (type, body) => {
    if (type !== FRAME_TUNNEL_OPEN) throw new WireError(`expected a tunnel's target, got frame ${type}`, 0);
    const target = new ByteReader(body).nodeId();
    if (target !== channel.terms.local.node) return forward(links, channel, target);
    const tunnel = new Tunnel(links.clock, channel.remote.address, links.options.connectTimeoutMs);
    tunnel.attach(channel);
    links.accept(tunnel);
  };
}

function forward(links: PeerLinks, incoming: Channel, target: NodeId): void {
  const to = links.addressOf(target);
  if (to === null) {
    incoming.close();
    return;
  }
  const dial = links.dial({ to, purpose: "relay", expected: target }, (onward) => {
    if (onward === null) return incoming.close();
    sendOpen(onward, target);
    pipe(incoming, onward);
    pipe(onward, incoming);
  });
  incoming.onClose = () => dial.cancel();
  incoming.onFrame = (type) => {
    throw new WireError(`frame ${type} arrived before the tunnel was open`, 0);
  };
}

function pipe(from: Channel, to: Channel): void {
  from.onClose = () => to.close();
  from.onFrame = (type, body) => {
    const writer = to.beginFrame(type);
    if (writer === null) return from.close();
    writer.raw(body);
    to.endFrame();
  };
}

function sendOpen(channel: Channel, target: NodeId): void {
  const writer = channel.beginFrame(FRAME_TUNNEL_OPEN);
  if (writer === null) return;
  writer.nodeId(target);
  channel.endFrame();
}
