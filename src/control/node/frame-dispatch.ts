/**
 * Who reads what comes over the links between nodes, and who hears of the links themselves.
 */

import { isWithoutData } from "../../fleet/cluster/holders.ts";
import type { TurnWatch } from "../../foundation/scheduler/turn-watch.ts";
import type { Eventual } from "../../keyspaces/eventual/eventual.ts";
import {
  FRAME_CONFIRM_READ,
  FRAME_EVENTUAL,
  FRAME_MESSAGES,
  FRAME_RAFT,
  FRAME_READ_CONFIRMED,
  FRAME_REQUESTS,
  FRAME_RESPONSES,
  FRAME_WATCH,
} from "../../network/transport/format/frame-types.ts";
import { OutdatedPeers } from "../../network/transport/outdated-peers.ts";
import type { PubSub } from "../../requests/pubsub/pubsub.ts";
import type { Replicas } from "../../requests/replica/shard-service.ts";
import type { Forwarding } from "../../requests/routing/forwarding.ts";
import {
  readConfirmationResponse,
  serveConfirmation,
} from "../../requests/routing/replica-reads/confirmation-frames.ts";
import type { Router } from "../../requests/routing/router.ts";
import type { Watches } from "../../streams/changes/watches.ts";
import type { MemberReleases } from "../status/member-releases.ts";
import type { ClusterProbe } from "./joining/cluster-probe.ts";
import type { ListeningMember } from "./membership/gossip-listener.ts";

/** A member whose links lead somewhere. */
export interface LinkedMember extends ListeningMember {
  readonly turns: TurnWatch;
  readonly router: Router;
  readonly shards: Replicas;
  readonly forwarding: Forwarding;
  readonly watches: Watches;
  readonly messages: PubSub;
  readonly eventual: Eventual;
  readonly lookout: ClusterProbe;
  readonly releases: MemberReleases;
}

export function dispatchFrames(node: LinkedMember): void {
  const { links, turns } = node;
  links.setRoute(FRAME_RAFT, (channel, body) => {
    turns.begins("frame", "of Raft messages");
    const sender = channel.remote.node;
    if (!node.control.isRemoved(sender)) node.groups.receiveFrame(sender, body);
  });
  links.setRoute(FRAME_REQUESTS, (channel, body) => {
    turns.begins("frame", "of requests");
    // A member without data goes on sending while the cluster stops or is replaced, as a client does.
    const isRefusing = node.shutdown.isClusterStopping || node.otherClusters.givesWay;
    if (isRefusing && isWithoutData(node.control.map, channel.remote.node)) return;
    node.forwarding.onRequestFrame(channel, body);
  });
  links.setRoute(FRAME_RESPONSES, (channel, body) => {
    turns.begins("frame", "of responses");
    node.forwarding.onResponseFrame(channel, body);
  });
  links.setRoute(FRAME_CONFIRM_READ, (channel, body) => {
    turns.begins("frame", "of requests");
    serveConfirmation(node.shards, channel, body);
  });
  links.setRoute(FRAME_READ_CONFIRMED, (channel, body) => {
    turns.begins("frame", "of responses");
    node.router.onReadConfirmation(channel.remote.node, readConfirmationResponse(body));
  });
  links.setRoute(FRAME_WATCH, (channel, body) => {
    turns.begins("frame", "of watched changes");
    node.watches.onFrame(channel, body);
  });
  links.setRoute(FRAME_MESSAGES, (channel, body) => {
    turns.begins("frame", "of messages");
    node.messages.onFrame(channel, body);
  });
  links.setRoute(FRAME_EVENTUAL, (channel, body) => {
    turns.begins("frame", "of eventual keyspaces");
    node.eventual.onFrame(channel, body);
  });
  links.onDrain = (channel) => {
    node.forwarding.channelDrained(channel);
    node.watches.channelDrained(channel);
    node.messages.channelDrained(channel);
  };
  links.addCloseListener((channel) => {
    node.forwarding.channelClosed(channel);
    node.watches.channelClosed(channel);
    node.messages.channelClosed(channel);
    node.eventual.channelClosed(channel);
  });
  links.onUp = (peer) => {
    for (const [group, hint] of node.leaders.entries())
      if (hint.leader === peer) node.router.routeChanged(group);
    node.watches.linkUp();
  };
  links.onLost = (remote, error) => {
    node.log("debug", `the link to ${remote.node} failed: ${error.message}`);
    node.groups.peerSuspected(remote.node);
    node.gossip.probeNow(remote.node);
  };
  links.onMet = (remote, release) => {
    node.releases.met(remote, release);
    node.eventual.met(remote.node);
  };
  const oldPrograms = new OutdatedPeers((message) => node.log("warn", message));
  links.onTooOld = (remote, reason) => oldPrograms.refused(remote, reason);
  links.onForeignCluster = (remote, dialled) => {
    if (remote.clusterId === null) return;
    const { address: from, clusterId } = remote;
    if (dialled !== null) node.lookout.foreignAt(dialled);
    node.orphanWatch.replacementSighted();
    node.otherClusters.met({ clusterId, from, seeks: null, dialled });
  };
  links.onClusterHeard = (remote) => {
    if (remote.clusterId !== null) node.membership.spokenTo(remote.address, remote.clusterId);
  };
}
