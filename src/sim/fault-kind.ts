/**
 * Everything that can go wrong in a simulated world, by name. A run is allowed some of these and switches a random part
 * of them on, so that rare combinations get their turn ("swarm testing").
 */
import { FEATURES } from "./mix/features.ts";

export const FAULT_KINDS = [
  // What happens to single messages; a rate for a while.
  "loss",
  "duplication",
  "reordering",
  "heavy-tail",
  // What happens to the ways between machines; the network is late only for those who found together.
  "partition",
  "one-way-partition",
  "bridge-partition",
  "isolation",
  "stream-stall",
  "stream-reset",
  "half-open-stream",
  "late-network",
  // What happens to processes and machines.
  "crash",
  "power-loss",
  "crash-loop",
  "machine-loss",
  "founder-restart",
  "pause",
  // What happens to disks; only where there are any.
  "slow-disk",
  "full-disk",
  "broken-disk",
  "lost-writes",
  "torn-write",
  "bit-flip",
  // What happens to clocks.
  "clock-skew",
  "clock-step",
  "clock-drift",
  // What happens to the fleet, in order.
  "simultaneous-founding",
  "join",
  "leave",
  "drain",
  // What happens to addresses and names.
  "address-change",
  "resolver-failure",
  // What clients do.
  "large-values",
  "overload",
  "bulk-reads",
  "transactions",
  "collections",
  "waiting",
  "streams",
  // What a system runs out of for a moment: descriptors, memory. Only where there are disks.
  "shortage",
  // What programs do that share locks.
  "locks",
  // Replicas of Redis that follow the cluster.
  "feeds",
  // Programs that use queues, consumer groups and scripts, and that give up on their calls.
  "queues",
  "groups",
  "scripts",
  "impatient-calls",
  // Programs that cache rows with getOrSet, and invalidate them.
  "computed-values",
  // Clients that multiply data with short commands.
  "amplifying-writes",
  // Programs that send many calls without waiting for replies.
  "pipelines",
  // Programs that follow the change stream.
  "changes",
  // Read replicas that are killed, paused and cut off.
  "read-replicas",
  // Placement rules that change while their keys are used.
  "placement-rules",
  // Commands and scripts whose keys are on several shards.
  "cross-shard",
  // The replication factor changes.
  "reshard",
  // The shards split.
  "split",
  // A placement rule is added or removed.
  "rule-change",
  // Several transitions begin together.
  "overlap",
  ...FEATURES,
  // Timers fire a little late, as real ones do.
  "late-timers",
  // Any machines lose their power together; a log loses its end while its machine is off. Only where there are disks.
  "power-cut",
  "lost-log-end",
  // After the storm: all machines are replaced; majorities are lost, recovered, and return; programs join and leave.
  "turnover",
  "recoveries",
  "joining-programs",
  // The shards merge; the cluster chooses their number by itself.
  "merge",
  "auto-shards",
  // A link is slow, or a process stalls again and again. After the storm: one member is slow, and the others must not be.
  "slow-link",
  "stalls",
  "slow-member",
  // Members of weight 0 serve clients, and are killed in groups.
  "without-data",
  // After the storm: a program joins and dies again and again; machines of unequal sizes fill up, join and go.
  "restarting-joiner",
  "unequal-fleet",
  // Scripts publish numbered messages.
  "publishing",
  // After the storm: programs watch while all machines are replaced, and the shards split and merge.
  "watched-deployment",
  // Replicas hold read leases, by clocks that drift as far as those allow.
  "leases",
  // After the storm, as soon as the cluster calls it safe: a zone of well-filled nodes fails; a machine with several nodes fails; a
  // node returns empty, and the next one fails.
  "zone-outage",
  "shared-machines",
  "empty-return",
  // The connections of a machine share little bandwidth.
  "low-bandwidth",
  // Programs write keys with leases, and write while they hold locks.
  "key-leases",
  // Nodes have a memory limit at which they would refuse writes, and stay far below it.
  "memory-limit",
] as const;

export type FaultKind = (typeof FAULT_KINDS)[number];

export function isFaultKind(text: string): text is FaultKind {
  return (FAULT_KINDS as readonly string[]).includes(text);
}
