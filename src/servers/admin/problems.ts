/**
 * The kinds of problems that a cluster reports. `crema status`, its `--check`, the dashboard and `crema_problems` all show the list that
 * `status/problems/problem-list.ts` builds, and examples/monitoring/alerts.yaml is generated from this table. No consumer detects a
 * problem by itself.
 *
 * A new kind needs an entry here, a finding in `status/problems/own-problems.ts`, a row in docs/reference/status.md, and a provocation in
 * test/control/status/problems/every-problem.test.ts.
 */
// @public

/** `critical`: requests fail or data is at risk. `warning`: that may follow. `info`: the state may be intended. */
export type ProblemSeverity = "critical" | "warning" | "info";

/** How one kind of problem is presented. */
export interface ProblemDefinition {
  readonly severity: ProblemSeverity;
  /** Marks a problem that a healthy cluster can have. It is listed, but does not fail `crema status --check`. */
  readonly isNote?: true;
  /** The name of its Prometheus alert. */
  readonly alert: string;
  /** How long the problem lasts before the alert fires, as a Prometheus duration. Default: the alert fires at once. */
  readonly alertAfter?: string;
  /** The alert treats a problem that recurs within this duration as one that lasts. */
  readonly alertBridges?: string;
  /** What the problem means, as a sentence without a full stop. */
  readonly meaning: string;
  readonly remedy: string;
}

const DEFINITIONS = {
  "member-down": {
    severity: "warning",
    alert: "CremaNodeDown",
    alertAfter: "1m",
    meaning: "A node does not respond",
    remedy:
      "Restart or replace the node. Where its shards keep a majority, its replicas are replaced after --dead-grace. If it will not return, remove it with crema leave.",
  },
  "no-quorum": {
    severity: "critical",
    alert: "CremaNoQuorum",
    alertAfter: "15s",
    meaning: "A shard or the system group has lost its majority and refuses writes",
    remedy:
      "Start or reconnect the missing machines, or repair their disks. If they are permanently lost, use crema recover.",
  },
  "no-leader": {
    severity: "warning",
    alert: "CremaNoLeader",
    alertAfter: "1m",
    meaning: "A shard or the system group has no leader",
    remedy: "An election takes a second or two. If this persists, see crema events.",
  },
  "few-copies": {
    severity: "warning",
    alert: "CremaFewCopies",
    alertAfter: "10m",
    meaning: "A shard or the system group lacks replicas",
    remedy:
      "Restart the missing machines. Otherwise spare machines take their replicas after --dead-grace; add one if none has the memory.",
  },
  "not-ready": {
    severity: "warning",
    alert: "CremaNodeNotReady",
    alertAfter: "1m",
    meaning: "A node is not ready",
    remedy: "See /readyz and the log of that node.",
  },
  "cluster-conflict": {
    severity: "critical",
    alert: "CremaClusterConflict",
    meaning: "A node conflicts with another cluster and refuses requests",
    remedy: "Save the node's data with crema backup, and restart it with a seed of the correct cluster.",
  },
  "store-failed": {
    severity: "critical",
    alert: "CremaStoreFailed",
    meaning: "The log store of a node has failed",
    remedy: "Save the node's log, which has the cause, and restart the node.",
  },
  "groups-failed": {
    severity: "critical",
    alert: "CremaGroupStopped",
    meaning: "A replica could not be loaded, or violated an invariant",
    remedy: "Save the node's log, which names the groups and the cause, and restart the node.",
  },
  "shard-quarantined": {
    severity: "critical",
    alert: "CremaShardQuarantined",
    meaning: "A replica cannot apply a log entry",
    remedy: "Save the logs. If no healthy replica is available, use crema recover.",
  },
  "replicas-differ": {
    severity: "critical",
    alert: "CremaReplicasDiffer",
    meaning: "The replicas of a shard differ, and no majority agrees",
    remedy:
      "Start any missing replicas and run crema check-replicas. If that finds no majority, choose the replica to keep.",
  },
  "writes-discarded": {
    severity: "warning",
    alert: "CremaWritesDiscarded",
    meaning: "A recovery has discarded writes",
    remedy: "Check what the application has lost, then run crema recover --acknowledge.",
  },
  "disk-full": {
    severity: "critical",
    alert: "CremaDiskFull",
    meaning: "A node has less free disk space than --min-free-disk",
    remedy: "Free some disk space. The node resumes automatically.",
  },
  "disk-stalled": {
    severity: "warning",
    alert: "CremaDiskStalls",
    alertAfter: "3m",
    alertBridges: "2m",
    meaning: "A disk does not confirm writes in time",
    remedy: "Check the disk's queue length, I/O credits and other users. The node resumes automatically.",
  },
  "member-slow": {
    severity: "warning",
    alert: "CremaMemberSlow",
    alertAfter: "10m",
    meaning: "A member responds more slowly than its peers",
    remedy:
      "Check the event loop, disk or network link that crema status names. If the delay is expected, use --avoid-leadership.",
  },
  "writes-refused": {
    severity: "critical",
    alert: "CremaWritesRefused",
    alertAfter: "5m",
    alertBridges: "2m",
    meaning: "Writes are refused because a node is full",
    remedy: "Add nodes, raise the limit, enlarge the heap, or delete keys.",
  },
  "memory-near-limit": {
    severity: "warning",
    alert: "CremaMemoryNearLimit",
    alertAfter: "1m",
    meaning: "A node is near a limit at which it refuses writes",
    remedy: "Add nodes, raise the limit, enlarge the heap, or delete keys.",
  },
  "mass-eviction": {
    severity: "warning",
    alert: "CremaMassEviction",
    meaning: "Eviction has suddenly shrunk the data of a node",
    remedy: "Look for a lowered limit, a lost machine, or a client that writes large values.",
  },
  "eviction-surge": {
    severity: "warning",
    isNote: true,
    alert: "CremaEvictionSurge",
    meaning: "A node evicts much faster than before",
    remedy: "Look for a client that floods the cache. If the keys are needed, add nodes or raise the limit.",
  },
  "requests-fail": {
    severity: "warning",
    alert: "CremaRequestsFail",
    alertAfter: "5m",
    alertBridges: "2m",
    meaning: "More than 1% of the requests through a node fail",
    remedy: "Check the errors that clients receive. Another problem is usually the cause.",
  },
  busy: {
    severity: "warning",
    alert: "CremaBusy",
    alertAfter: "5m",
    alertBridges: "2m",
    meaning: "A node rejects requests because its queues are full",
    remedy: "Add nodes, or slow down the clients.",
  },
  "process-pauses": {
    severity: "warning",
    isNote: true,
    alert: "CremaProcessPauses",
    meaning: "The process of a node was paused repeatedly",
    remedy: "Check for a CPU quota, swapping, or a paused virtual machine.",
  },
  "slow-turns": {
    severity: "warning",
    isNote: true,
    alert: "CremaSlowTurns",
    alertAfter: "5m",
    meaning: "Long event loop turns delay requests",
    remedy: "The node's log names the slow operations.",
  },
  "port-blocked": {
    severity: "warning",
    alert: "CremaPortBlocked",
    alertAfter: "2m",
    meaning: "The cluster port is blocked for UDP or TCP",
    remedy: "Open it for UDP and TCP between all machines.",
  },
  "link-relayed": {
    severity: "warning",
    alert: "CremaLinkRelayed",
    alertAfter: "2m",
    meaning: "A node reaches another only through a relay",
    remedy: "Repair the network between the two nodes.",
  },
  "handshakes-refused": {
    severity: "warning",
    isNote: true,
    alert: "CremaHandshakesRefused",
    meaning: "Connections with another node are refused",
    remedy: "The log names the peer: a node of another cluster, or one with the same id. Stop the wrong one.",
  },
  "peer-slow": {
    severity: "warning",
    alert: "CremaPeerSlow",
    alertAfter: "5m",
    alertBridges: "2m",
    meaning: "A node drops messages to a slow peer",
    remedy: "Check the other machines and the network.",
  },
  "checkpoints-fail": {
    severity: "warning",
    alert: "CremaCheckpointsFail",
    alertBridges: "30m",
    meaning: "A checkpoint failed, so the Raft log keeps growing",
    remedy: "Check the disk. The node's log has the cause.",
  },
  "snapshots-fail": {
    severity: "warning",
    alert: "CremaSnapshotsFail",
    alertAfter: "15m",
    alertBridges: "10m",
    meaning: "Snapshot transfers fail repeatedly",
    remedy: "Check the network, --snapshot-bandwidth, and the memory of the receiving machines.",
  },
  "catching-up": {
    severity: "info",
    isNote: true,
    alert: "CremaCatchingUp",
    alertAfter: "15m",
    meaning: "A replica receives a snapshot, or is far behind its leader",
    remedy:
      "Follow its progress in crema status. If that is slow, check its machine, the network and --snapshot-bandwidth.",
  },
  "writes-slowed": {
    severity: "warning",
    isNote: true,
    alert: "CremaWritesSlowed",
    alertAfter: "10m",
    meaning: "Writes to a shard are slowed for a copy, a merge, a consumer, eviction, a split or a follower",
    remedy:
      "The text names the cause. For a copy, raise --snapshot-bandwidth; for a consumer, check that it reads; otherwise add memory.",
  },
  "backup-failing": {
    severity: "warning",
    alert: "CremaBackupOld",
    alertAfter: "5m",
    meaning: "The automatic backup fails or is overdue",
    remedy: "Check the backup location. The log of the system group's leader has the cause.",
  },
  "export-stalled": {
    severity: "warning",
    alert: "CremaExportStalled",
    alertAfter: "5m",
    meaning: "An export of the change stream fails or has stalled",
    remedy: "Check the receiver of the export.",
  },
  "clients-refused": {
    severity: "warning",
    alert: "CremaClientsRefused",
    alertBridges: "10m",
    meaning: "A node is at its limit of Redis connections",
    remedy: "Spread clients over more nodes, or pool connections.",
  },
  "workers-missing": {
    severity: "warning",
    alert: "CremaWorkersMissing",
    alertAfter: "5m",
    meaning: "A machine does not run the workers that it should",
    remedy: "If this persists, see the machine's log.",
  },
  "replica-behind": {
    severity: "warning",
    alert: "CremaReadReplicaBehind",
    alertAfter: "5m",
    meaning: "A read replica does not follow its source",
    remedy: "Check the source cluster, the network, and the replica's memory.",
  },
  "clock-skew": {
    severity: "warning",
    alert: "CremaClockSkew",
    alertAfter: "2m",
    meaning: "The wall clock of a node differs from those of the other members",
    remedy: "Synchronise the clocks of all machines, for example with NTP.",
  },
  "store-in-memory": {
    severity: "warning",
    alert: "CremaStoreInMemory",
    alertAfter: "10m",
    meaning: "A node holds data in memory that its cluster should keep on disk",
    remedy:
      "Restart the nodes one at a time with a --data-dir, or accept it with crema config set durability memory.",
  },
  "import-abandoned": {
    severity: "warning",
    alert: "CremaImportAbandoned",
    alertAfter: "1m",
    meaning: "An import is not finished, and no importer is running",
    remedy: "Continue the import, or end it with crema import --finish.",
  },
  "backups-stopped": {
    severity: "warning",
    alert: "CremaBackupsStopped",
    alertAfter: "5m",
    meaning: "A cluster that had automatic backups no longer writes them",
    remedy:
      "Restart a node with --backup-to. If backups are no longer wanted, run crema config unset backups-expected.",
  },
  "name-shared": {
    severity: "warning",
    isNote: true,
    alert: "CremaNameShared",
    alertAfter: "5m",
    meaning: "A node with --replace-namesake has the name of another running node",
    remedy: "Give each node its own --name.",
  },
  "memory-overcommitted": {
    severity: "warning",
    isNote: true,
    alert: "CremaMemoryOvercommitted",
    alertAfter: "10m",
    meaning: "Several nodes have derived their limits from the same memory",
    remedy: "Give each of these nodes --max-memory, or a container with a memory limit.",
  },
  "flag-overridden": {
    severity: "warning",
    isNote: true,
    alert: "CremaFlagOverridden",
    alertAfter: "10m",
    meaning: "A runtime setting overrides a flag of a node",
    remedy: "Remove a cluster setting with crema config unset, or change the flag to match it.",
  },
  "cannot-lose-machine": {
    severity: "warning",
    isNote: true,
    alert: "CremaCannotLoseMachine",
    alertAfter: "15m",
    meaning: "The loss of one machine could stop a shard, or leave it without all copies",
    remedy: "Run nodes on at least three machines, with the memory to replace the copies of one.",
  },
  "cannot-lose-zone": {
    severity: "warning",
    isNote: true,
    alert: "CremaCannotLoseZone",
    alertAfter: "15m",
    meaning: "The loss of one zone could stop a shard, or leave it without all copies",
    remedy: "Run nodes in at least three zones, with the memory to replace the copies of one.",
  },
  "clients-paused": {
    severity: "critical",
    alert: "CremaClientsPaused",
    alertAfter: "1m",
    meaning: "CLIENT PAUSE holds back the Redis clients of all nodes",
    remedy: "If the pause is not intended, end it with crema clients --unpause. A restart does not end it.",
  },
  "seeds-gone": {
    severity: "info",
    isNote: true,
    alert: "CremaSeedsGone",
    alertAfter: "15m",
    meaning: "No seed of a node is a member any more",
    remedy: "Give new and restarting nodes a running member as --seed, or use a seed provider.",
  },
  "client-stalled": {
    severity: "warning",
    isNote: true,
    alert: "CremaClientStalls",
    alertAfter: "5m",
    meaning: "Requests of a CremaClient time out because its program blocks the event loop",
    remedy: "Look for long synchronous work, a CPU quota or swapping in the client that crema status names.",
  },
  misconfigured: {
    severity: "warning",
    alert: "CremaMisconfigured",
    alertAfter: "10m",
    meaning: "The address, seeds or weight of a node do not work as configured",
    remedy: "Correct the option or the seed provider that crema status names.",
  },
  /** A problem that a node of another release reports, and whose kind this release does not know. */
  other: {
    severity: "warning",
    alert: "CremaOtherProblem",
    alertAfter: "5m",
    meaning: "A node of another release reports a problem",
    remedy: "See the log of the node.",
  },
} as const satisfies Record<string, ProblemDefinition>;

/** The kinds of problems that this release knows. */
export type ProblemKind = keyof typeof DEFINITIONS;

/** The definitions, in the order of the alert rules. */
export const PROBLEM_KINDS: Readonly<Record<ProblemKind, ProblemDefinition>> = Object.freeze(DEFINITIONS);

/** A problem that a node has detected in itself. */
export interface Finding {
  readonly kind: ProblemKind;
  /** A description of the problem, as a sentence without a full stop. */
  readonly text: string;
}

/** An entry in the list of a cluster's problems. */
export interface Problem {
  /** A name such as `writes-refused`, as listed in docs/reference/status.md. Later releases may add kinds. */
  readonly kind: string;
  readonly severity: ProblemSeverity;
  /** Whether `crema status --check` exits with 1 because of it. */
  readonly failsCheck: boolean;
  /** A human-readable sentence without a full stop. It names nodes by their ids. */
  readonly text: string;
  /** The ids of the affected members, or of machines whose workers are all affected. Empty for a problem of the whole cluster. */
  readonly nodes: readonly string[];
}

/** Creates an entry with the severity of its kind. */
export function problem(kind: ProblemKind, text: string, nodes: readonly string[] = []): Problem {
  const { severity, isNote } = PROBLEM_KINDS[kind];
  return { kind, severity, failsCheck: isNote !== true, text, nodes };
}

/** Whether this release knows `kind`. */
export function isProblemKind(kind: unknown): kind is ProblemKind {
  return typeof kind === "string" && Object.hasOwn(PROBLEM_KINDS, kind);
}

/** One finding for each text that is not null. */
export function findings(kind: ProblemKind, texts: readonly (string | null)[]): readonly Finding[] {
  return texts.flatMap((text) => (text === null ? [] : { kind, text }));
}

/** The texts of the findings that fail `crema status --check`. */
export function failingTexts(found: readonly Finding[]): readonly string[] {
  return found.flatMap(({ kind, text }) => (PROBLEM_KINDS[kind].isNote === true ? [] : text));
}
