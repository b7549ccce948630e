/**
 * What to do about what is wrong, by the state of a member or a shard. `docs/guides/monitoring.md` has the long form.
 */

const FEW_COPIES =
  "Restart the missing machines. Otherwise spare machines take their replicas after --dead-grace; add one if there is none.";

const REMEDIES: Readonly<Record<string, string>> = Object.freeze({
  dead:
    "Find the cause, then restart the node or start a new one. Where its shards keep a majority, its " +
    "replicas are replaced after --dead-grace. If it will not return, remove it with crema leave.",
  suspect: "If it does not respond within a few seconds, its shards elect new leaders.",
  "disk full": "Free some disk space. The node resumes automatically.",
  "disk stalled":
    "Check the disk's queue length, I/O credits and other users. The node resumes automatically.",
  "slow event loop":
    "Look for blocking code in the process, a CPU quota or swapping. If that is expected, use --avoid-leadership.",
  "slow disk": "Check the disk's queue length, I/O credits and other users.",
  "slow link":
    "Check the network for delay and packet loss. If the machine is far away, use --avoid-leadership.",
  "handing over": "The node leads no shards. See its log for the reason.",
  "store failed": "Save the node's log, which has the cause, and restart the node.",
  "groups failed": "Save the node's log, which names the groups and the cause, and restart the node.",
  removed: "Restart it: it joins as a new node.",
  barred:
    "The node conflicts with another cluster. Save its data with crema backup, and restart it with a seed of the correct cluster.",
  "no leader": "An election is in progress and takes a second or two. If this persists, see crema events.",
  "no quorum":
    "Start or reconnect the missing machines, or repair their disks. If they are permanently lost, use crema recover.",
  quarantined:
    "A log entry cannot be applied. Save the logs. If no healthy replica is available, use crema recover.",
  "one copy": FEW_COPIES,
  "two copies": FEW_COPIES,
  "few copies": FEW_COPIES,
});

/** Of alarms that machines raise over their own figures: what it means, and what to do. */
export const ALARMS: Readonly<Record<string, readonly [meaning: string, remedy: string]>> = Object.freeze({
  CremaNodeNotReady: ["Not ready for a minute", "Request /readyz on that machine for the reason."],
  CremaWritesRefused: [
    "Writes are refused because a machine is full",
    "Add nodes, raise the limit, enlarge the heap, or delete keys.",
  ],
  CremaRequestsFail: [
    "More than 1% of requests fail",
    "Check the errors that clients receive. Another problem in this list is usually the cause.",
  ],
  CremaBusy: ["Requests are rejected because queues are full", "Add nodes, or slow down the clients."],
  CremaProcessPauses: [
    "The process was paused",
    "Check for a CPU quota, swapping, or a paused virtual machine.",
  ],
  CremaSlowTurns: ["Long event loop turns delay requests", "The log names the slow operations."],
  CremaPortBlocked: [
    "The cluster port is blocked for UDP or TCP",
    "Open it for UDP and TCP between all machines. crema health reports which protocol is blocked.",
  ],
  CremaHandshakesRefused: [
    "Connections with another node are refused",
    "The log names the peer: a node of another cluster, or one with the same id. Stop the wrong one.",
  ],
  CremaPeerSlow: ["Messages to another machine are dropped", "Check that machine and the network."],
  CremaCheckpointsFail: ["Checkpoints cannot be written", "Check the disk. The log has the cause."],
  CremaSnapshotsFail: [
    "Snapshot transfers fail",
    "Check the network, and the memory of the receiving machines.",
  ],
  CremaClientsRefused: [
    "The Redis client limit is reached",
    "Spread clients over more nodes, or pool connections.",
  ],
});

/** A newer node may raise others. */
export function meaningOf(alarm: string): string {
  return ALARMS[alarm]?.[0] ?? alarm;
}

/** null: the trouble says itself what to do. */
export function remedyFor(state: string): string | null {
  return REMEDIES[state] ?? ALARMS[state]?.[1] ?? null;
}
