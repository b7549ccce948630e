/**
 * What takes the requests of a node's clients to the replicas that answer them, changes back to those who watch, and messages to those who listen.
 */

import { type ClusterVersion, SINCE } from "../base/cluster-version.ts";
import { groupOfShard, type NodeId, type ShardId } from "../base/ids.ts";
import type { Random } from "../base/random.ts";
import { Watches } from "../changes/watches.ts";
import { SHARD_COMMANDS } from "../commands/command-table.ts";
import type { Member } from "../contracts/member.ts";
import { otherMembers } from "../contracts/member.ts";
import type { KeyHash } from "../placement/key-hash.ts";
import type { Listeners } from "../pubsub/listeners.ts";
import { PubSub } from "../pubsub/pubsub.ts";
import type { ShardService } from "../replica/shard-service.ts";
import type { Forwarding } from "../routing/forwarding.ts";
import { quorumLoss } from "../routing/group-quorum.ts";
import type { KnownLeaders } from "../routing/known-leaders.ts";
import { Router } from "../routing/router.ts";
import type { LinkWaiter } from "../transport/peer-link.ts";
import type { OutageWatch } from "./status/outage-watch.ts";

/** It may still be in the making: what these parts ask of it they ask later. */
export interface AskedNode extends Member {
  readonly version: ClusterVersion;
  readonly shards: ShardService;
  readonly forwarding: Forwarding;
  readonly sweep: { readonly outages: OutageWatch };
  readonly router: Router;
}

export function openRouter(node: AskedNode, keyHash: KeyHash, known: KnownLeaders, random: Random): Router {
  return new Router(
    {
      self: node.nodeId,
      boot: node.boot,
      shards: node.shards,
      leaders: node.leaders,
      forwarding: node.forwarding,
      version: node.version,
      commands: SHARD_COMMANDS,
      layout: () => node.control.map,
      hashModulo: keyHash.modulo,
      replicas: (shard) => replicas(node, shard),
      channel: (peer) => node.links.channel(peer),
      leaderSilent: (shard, leader) => known.silent(shard, leader),
      quorumLoss: (shard) => quorumLoss(node, groupOfShard(shard)),
      undecided: (shard) => node.sweep.outages.requestFailed(shard),
    },
    node.clock,
    random,
  );
}

export function openWatches(node: AskedNode): Watches {
  return new Watches({
    self: node.nodeId,
    clock: node.clock,
    shards: node.shards,
    shardMap: () => node.router.shardMap,
    replicas: (shard) => replicas(node, shard),
    channel: (peer) => node.links.channel(peer),
  });
}

/** `listeners`: of an earlier life of `node`. */
export function openMessages(node: AskedNode, listeners: Listeners | undefined): PubSub {
  const surroundings = {
    clock: node.clock,
    peers: () => (node.version.allows(SINCE.messages) ? otherMembers(node) : []),
    whenUp: (peer: NodeId, waiter: LinkWaiter) => node.links.whenUp(peer, waiter),
  };
  return new PubSub(surroundings, listeners);
}

/** The nodes that are to hold `shard`. */
function replicas({ control }: AskedNode, shard: ShardId): readonly NodeId[] {
  return control.map?.shards[shard]?.wanted ?? [];
}
