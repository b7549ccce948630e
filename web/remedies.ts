/**
 * What to do about what is wrong, by the state of a member or a shard. `docs/guides/monitoring.md` has the long form.
 */

const REMEDIES: Readonly<Record<string, string>> = Object.freeze({
  dead: "Find out why, and start it again or a new one. Its shards have new leaders, and after --dead-grace other nodes get its replicas. If it does not come back, let it leave.",
  suspect: "It has a few seconds to answer. If it does not, its shards elect new leaders.",
  "disk full": "Free some space. The node continues by itself.",
  "disk stalls": "Check the disk: queue, credits, neighbours. The node continues by itself.",
  "hands over": "It leads nothing. See its log for the reason.",
  "store failed": "Keep the log, which says why, and restart the node.",
  "groups failed": "Keep the log, which says which and why, and restart the node.",
  removed: "Start it again: it joins as a new node.",
  barred:
    "Another cluster has its place. Save its data with crema backup, and start it with the seed of the right cluster.",
  "no leader": "An election is running, which takes a second or two. If it stays so, see crema events.",
  "no quorum":
    "Start or reconnect the machines that are missing. If they are lost for good, use crema recover.",
  quarantined:
    "A log entry cannot be applied. Keep the logs. If no healthy replica replaces it, use crema recover.",
  "one copy": "Start more machines: each shard wants as many as there are copies.",
  "two copies": "Start another machine: each shard wants as many as there are copies.",
  "few copies": "Start another machine: each shard wants as many as there are copies.",
});

/** Of alarms that machines raise over their own figures: what it means, and what to do. */
export const ALARMS: Readonly<Record<string, readonly [meaning: string, remedy: string]>> = Object.freeze({
  CremaNodeNotReady: ["Not ready for a minute", "Ask /readyz of the machine for the reason."],
  CremaWritesRefused: [
    "Writes are refused because a machine is full",
    "Add nodes, raise the limit, enlarge the heap, or delete keys.",
  ],
  CremaRequestsFail: [
    "More than one request of a hundred fails",
    "See the messages that clients get. Usually something else on this list is the cause.",
  ],
  CremaBusy: ["Requests are turned away because queues are full", "Add nodes, or slow down the clients."],
  CremaProcessPauses: [
    "The process was stopped for moments",
    "Look for a processor quota, swap, or a paused virtual machine.",
  ],
  CremaSlowTurns: ["Requests wait for long work", "The log names what took so long."],
  CremaPortBlocked: [
    "The cluster port is blocked in one protocol",
    "Open it for UDP and TCP between all machines. crema health says which one does not pass.",
  ],
  CremaHandshakesRefused: [
    "Refuses another node, or is refused",
    "The log names the other side: a node of another cluster, or one with the same id. Stop the wrong one.",
  ],
  CremaPeerSlow: ["Messages to another machine are dropped", "Check that machine and the network."],
  CremaCheckpointsFail: ["Checkpoints cannot be written", "Check the disk. The log says why."],
  CremaSnapshotsFail: [
    "Replicas fail to reach other machines",
    "Check the network, and the memory of the machines that are being filled.",
  ],
  CremaClientsRefused: ["More Redis clients than one machine takes", "Spread them, or pool connections."],
});

/** A newer node may raise others. */
export function meaningOf(alarm: string): string {
  return ALARMS[alarm]?.[0] ?? alarm;
}

/** null: the trouble says itself what to do. */
export function remedyFor(state: string): string | null {
  return REMEDIES[state] ?? ALARMS[state]?.[1] ?? null;
}
