/**
 * Node events in the words of a log line. The daemon's log, `crema events` and the simulator's trace speak this way.
 */
// @public

import type { DiscardedWrites } from "../../../fleet/cluster/settings/discard-reports.ts";
import type { NodeEvent } from "../../../fleet/member/node-events.ts";
import { formatAddress } from "../../../foundation/base/address.ts";
import { describeOutage } from "./outage-text.ts";

/** Describes an event in one line, without a timestamp or final full stop. */
export function describeEvent(event: NodeEvent): string {
  switch (event.type) {
    case "member-joined":
      return `${memberText(event)} joined at ${addressText(event)}`;
    case "member-suspected":
      return `${memberText(event)} at ${addressText(event)} is suspected to be dead${stoppedText(event)}`;
    case "member-died":
      return `${memberText(event)} at ${addressText(event)} is dead${stoppedText(event)}`;
    case "member-left":
      return `${memberText(event)} at ${addressText(event)} left`;
    case "leader-changed": {
      const leader = event.leader === null ? "has no leader" : `is led by ${event.leader}`;
      return `${groupText(event.group)} ${leader} in term ${event.term}`;
    }
    case "configuration-changed": {
      const voters = `voters ${event.voters.join(" ")}`;
      const outgoing =
        event.votersOutgoing.length === 0 ? "" : `, joint with ${event.votersOutgoing.join(" ")}`;
      const learners = event.learners.length === 0 ? "" : `, learners ${event.learners.join(" ")}`;
      return `${groupText(event.group)} has ${voters}${outgoing}${learners}`;
    }
    case "map-changed":
      return `cluster map is at version ${event.version}`;
    case "shard-moved":
      return `shard ${event.shard} moved from ${event.from.join(" ")} to ${event.to.join(" ")}`;
    case "split-started":
      return `splitting the shards into ${event.target}`;
    case "shards-doubled":
      return `shards doubled to ${event.shardCount} of ${event.target}`;
    case "split-completed":
      return `split complete: the cluster has ${event.shardCount} shards`;
    case "merge-started":
      return `merging the shards into ${event.target}`;
    case "shards-halved":
      return `shards halved to ${event.shardCount}, on the way to ${event.target}`;
    case "merge-completed":
      return `merge complete: the cluster has ${event.shardCount} ${event.shardCount === 1 ? "shard" : "shards"}`;
    case "founded":
      return `founded cluster ${event.clusterId}`;
    case "cold-start":
      return (
        `cluster ${event.clusterId} is new and empty: none of this node's seeds belonged to an ` +
        "existing cluster. If one existed, its data is lost (memory mode) or on disks that are " +
        "missing: stop these nodes and start the nodes with the data first, or restore a backup"
      );
    case "joined":
      return `joined cluster ${event.clusterId}`;
    case "seed-unreachable":
      return `${event.reason}; retrying`;
    case "seed-reachable":
      return `seed ${formatAddress(event.seed)} is reachable`;
    case "address-changed":
      return `this node's address changed from ${formatAddress(event.previous)} to ${formatAddress(event.address)}; notifying the other members`;
    case "port-blocked":
    case "port-open":
      return event.reason;
    case "cluster-conflict":
      return `${formatAddress(event.address)} belongs to another cluster, ${event.clusterId}; clusters do not merge: check --seed and --data-dir`;
    case "disk-full":
      return `${event.reason}: transferring leadership; this node writes nothing until space is freed`;
    case "disk-stalled":
      return `${event.reason}: transferring leadership until the disk recovers`;
    case "disk-recovered":
      return event.reason;
    case "node-slow":
      return `this node is slow: ${event.reason}; transferring leadership`;
    case "node-responsive":
      return "this node is responsive again, and takes its leaderships back";
    case "store-damaged":
      return `${groupText(event.group)} is damaged on this disk and will be restored from its leader: ${event.reason}`;
    case "shard-quarantined":
      return (
        `shard ${event.shard} is quarantined on this node at log entry ${event.index}: ${event.reason}. ` +
        "It copies a healthy replica if there is one; otherwise see 'crema recover'"
      );
    case "replica-differs":
      return event.hasMajority
        ? `the replica of shard ${event.shard} on this node differs from the majority at log entry ${event.index}; it is quarantined and will be rebuilt`
        : `the replicas of shard ${event.shard} differ at log entry ${event.index}, and no majority agrees; nothing is discarded`;
    case "shard-resumed":
      return `shard ${event.shard} is no longer quarantined on this node at log entry ${event.index}`;
    case "shard-recovered":
      return event.lastIndex === 0
        ? `shard ${event.shard} was recovered empty, because no replica survived: all its data is lost`
        : `shard ${event.shard} was recovered from one replica at log entry ${event.lastIndex}: writes acknowledged after that entry are lost`;
    case "writes-discarded":
      return describeDiscard(event);
    case "checkpoint-taken": {
      const { index, bytes, durationMs } = event;
      return `checkpoint of ${groupText(event.group)} written at index ${index}: ${bytes} bytes in ${Math.round(durationMs)} ms`;
    }
    case "capacity-near": {
      const percent = Math.round(event.usedShare * 100);
      return `at ${percent} % of capacity: ${event.entries} keys, ${event.bytes} accounted bytes; writes that add data will be refused at the limit`;
    }
    case "capacity-reached":
      return `capacity limit reached: ${event.entries} keys, ${event.bytes} accounted bytes`;
    case "capacity-left":
      return `back below the capacity limit: ${event.entries} keys, ${event.bytes} accounted bytes`;
    case "outage":
    case "outage-over":
      return describeOutage(event);
    case "leaving":
      return "leaving the cluster";
    case "stopping":
      return "stopping; this node remains a cluster member";
    case "ready":
      return "ready to serve";
    case "not-ready":
      return `not ready to serve: ${event.reason}`;
    default:
      // A node of a later release may send what this one has no words for.
      return JSON.stringify(event satisfies never);
  }
}

/** Describes what a recovery has discarded on one node. */
export function describeDiscard({ nodeId, address, recoveryId, shards, archived }: DiscardedWrites): string {
  const named = shards.map(([first, last]) => (first === last ? `${first}` : `${first}-${last}`)).join(", ");
  const rest = archived ? "its data is in archive/ of its data directory" : "it had no disk to keep them on";
  return `recovery ${recoveryId} discarded writes to ${/^\d+$/.test(named) ? "shard" : "shards"} ${named} that node ${nodeId} at ${address} may have acknowledged; ${rest}`;
}

type MemberEvent = Extract<NodeEvent, { readonly type: `member-${string}` }>;

function memberText({ nodeId, machine }: MemberEvent): string {
  if (machine === undefined) return `member ${nodeId}`;
  return `${machine.scope === "machine" ? "" : `worker ${machine.worker} of `}machine ${machine.id}`;
}

function addressText({ address, machine }: MemberEvent): string {
  return formatAddress(machine?.address ?? address);
}

function stoppedText({ handedOver }: { readonly handedOver?: true }): string {
  return handedOver === undefined ? "" : ", or was stopped after transferring leadership";
}

/** Group 0 owns the cluster map; group s + 1 is shard s. */
function groupText(group: number): string {
  return group === 0 ? "system group" : `shard ${group - 1}`;
}
