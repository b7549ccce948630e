# Alerts for Prometheus, explained in docs/reference/status.md. `job` is the name that prometheus.yaml gives to the nodes.
# Every node reports the problems of the whole cluster in crema_problems, so an alert names the affected machine in the label `node`.
#
# Generated from src/servers/admin/problems.ts: `npx vitest run test/examples/monitoring.test.ts --update` rewrites this file.

groups:
  - name: crema
    rules:
      - alert: CremaNodeDown
        expr: up{job="crema"} == 0 or on() max by (node) (crema_problems{job="crema",kind="member-down"}) > 0
        for: 1m
        labels:
          severity: warning
        annotations:
          summary: "A node does not respond{{ with or $labels.node $labels.instance }}: {{ . }}{{ end }}"
          description: "Restart or replace the node. Where its shards keep a majority, its replicas are replaced after --dead-grace. If it will not return, remove it with crema leave."

      - alert: CremaNoQuorum
        expr: max by (node) (crema_problems{job="crema",kind="no-quorum"}) > 0
        for: 15s
        labels:
          severity: critical
        annotations:
          summary: "A shard or the system group has lost its majority and refuses writes{{ with or $labels.node $labels.instance }}: {{ . }}{{ end }}"
          description: "Start or reconnect the missing machines, or repair their disks. If they are permanently lost, use crema recover."

      - alert: CremaNoLeader
        expr: max by (node) (crema_problems{job="crema",kind="no-leader"}) > 0
        for: 1m
        labels:
          severity: warning
        annotations:
          summary: "A shard or the system group has no leader{{ with or $labels.node $labels.instance }}: {{ . }}{{ end }}"
          description: "An election takes a second or two. If this persists, see crema events."

      - alert: CremaFewCopies
        expr: max by (node) (crema_problems{job="crema",kind="few-copies"}) > 0
        for: 10m
        labels:
          severity: warning
        annotations:
          summary: "A shard or the system group lacks replicas{{ with or $labels.node $labels.instance }}: {{ . }}{{ end }}"
          description: "Restart the missing machines. Otherwise spare machines take their replicas after --dead-grace; add one if none has the memory."

      - alert: CremaNodeNotReady
        expr: crema_ready{job="crema"} == 0 or on() max by (node) (crema_problems{job="crema",kind="not-ready"}) > 0
        for: 1m
        labels:
          severity: warning
        annotations:
          summary: "A node is not ready{{ with or $labels.node $labels.instance }}: {{ . }}{{ end }}"
          description: "See /readyz and the log of that node."

      - alert: CremaClusterConflict
        expr: max by (node) (crema_problems{job="crema",kind="cluster-conflict"}) > 0
        labels:
          severity: critical
        annotations:
          summary: "A node conflicts with another cluster and refuses requests{{ with or $labels.node $labels.instance }}: {{ . }}{{ end }}"
          description: "Save the node's data with crema backup, and restart it with a seed of the correct cluster."

      - alert: CremaStoreFailed
        expr: max by (node) (crema_problems{job="crema",kind="store-failed"}) > 0
        labels:
          severity: critical
        annotations:
          summary: "The log store of a node has failed{{ with or $labels.node $labels.instance }}: {{ . }}{{ end }}"
          description: "Save the node's log, which has the cause, and restart the node."

      - alert: CremaGroupStopped
        expr: max by (node) (crema_problems{job="crema",kind="groups-failed"}) > 0
        labels:
          severity: critical
        annotations:
          summary: "A replica could not be loaded, or violated an invariant{{ with or $labels.node $labels.instance }}: {{ . }}{{ end }}"
          description: "Save the node's log, which names the groups and the cause, and restart the node."

      - alert: CremaShardQuarantined
        expr: max by (node) (crema_problems{job="crema",kind="shard-quarantined"}) > 0
        labels:
          severity: critical
        annotations:
          summary: "A replica cannot apply a log entry{{ with or $labels.node $labels.instance }}: {{ . }}{{ end }}"
          description: "Save the logs. If no healthy replica is available, use crema recover."

      - alert: CremaReplicasDiffer
        expr: max by (node) (crema_problems{job="crema",kind="replicas-differ"}) > 0
        labels:
          severity: critical
        annotations:
          summary: "The replicas of a shard differ, and no majority agrees{{ with or $labels.node $labels.instance }}: {{ . }}{{ end }}"
          description: "Start any missing replicas and run crema check-replicas. If that finds no majority, choose the replica to keep."

      - alert: CremaWritesDiscarded
        expr: max by (node) (crema_problems{job="crema",kind="writes-discarded"}) > 0
        labels:
          severity: warning
        annotations:
          summary: "A recovery has discarded writes{{ with or $labels.node $labels.instance }}: {{ . }}{{ end }}"
          description: "Check what the application has lost, then run crema recover --acknowledge."

      - alert: CremaDiskFull
        expr: max by (node) (crema_problems{job="crema",kind="disk-full"}) > 0
        labels:
          severity: critical
        annotations:
          summary: "A node has less free disk space than --min-free-disk{{ with or $labels.node $labels.instance }}: {{ . }}{{ end }}"
          description: "Free some disk space. The node resumes automatically."

      - alert: CremaDiskStalls
        expr: max by (node) (max_over_time(crema_problems{job="crema",kind="disk-stalled"}[2m])) > 0
        for: 3m
        labels:
          severity: warning
        annotations:
          summary: "A disk does not confirm writes in time{{ with or $labels.node $labels.instance }}: {{ . }}{{ end }}"
          description: "Check the disk's queue length, I/O credits and other users. The node resumes automatically."

      - alert: CremaMemberSlow
        expr: max by (node) (crema_problems{job="crema",kind="member-slow"}) > 0
        for: 10m
        labels:
          severity: warning
        annotations:
          summary: "A member responds more slowly than its peers{{ with or $labels.node $labels.instance }}: {{ . }}{{ end }}"
          description: "Check the event loop, disk or network link that crema status names. If the delay is expected, use --avoid-leadership."

      - alert: CremaWritesRefused
        expr: max by (node) (max_over_time(crema_problems{job="crema",kind="writes-refused"}[2m])) > 0
        for: 5m
        labels:
          severity: critical
        annotations:
          summary: "Writes are refused because a node is full{{ with or $labels.node $labels.instance }}: {{ . }}{{ end }}"
          description: "Add nodes, raise the limit, enlarge the heap, or delete keys."

      - alert: CremaMemoryNearLimit
        expr: max by (node) (crema_problems{job="crema",kind="memory-near-limit"}) > 0
        for: 1m
        labels:
          severity: warning
        annotations:
          summary: "A node is near a limit at which it refuses writes{{ with or $labels.node $labels.instance }}: {{ . }}{{ end }}"
          description: "Add nodes, raise the limit, enlarge the heap, or delete keys."

      - alert: CremaMassEviction
        expr: max by (node) (crema_problems{job="crema",kind="mass-eviction"}) > 0
        labels:
          severity: warning
        annotations:
          summary: "Eviction has suddenly shrunk the data of a node{{ with or $labels.node $labels.instance }}: {{ . }}{{ end }}"
          description: "Look for a lowered limit, a lost machine, or a client that writes large values."

      - alert: CremaEvictionSurge
        expr: max by (node) (crema_problems{job="crema",kind="eviction-surge"}) > 0
        labels:
          severity: warning
        annotations:
          summary: "A node evicts much faster than before{{ with or $labels.node $labels.instance }}: {{ . }}{{ end }}"
          description: "Look for a client that floods the cache. If the keys are needed, add nodes or raise the limit."

      - alert: CremaRequestsFail
        expr: max by (node) (max_over_time(crema_problems{job="crema",kind="requests-fail"}[2m])) > 0
        for: 5m
        labels:
          severity: warning
        annotations:
          summary: "More than 1% of the requests through a node fail{{ with or $labels.node $labels.instance }}: {{ . }}{{ end }}"
          description: "Check the errors that clients receive. Another problem is usually the cause."

      - alert: CremaBusy
        expr: max by (node) (max_over_time(crema_problems{job="crema",kind="busy"}[2m])) > 0
        for: 5m
        labels:
          severity: warning
        annotations:
          summary: "A node rejects requests because its queues are full{{ with or $labels.node $labels.instance }}: {{ . }}{{ end }}"
          description: "Add nodes, or slow down the clients."

      - alert: CremaProcessPauses
        expr: max by (node) (crema_problems{job="crema",kind="process-pauses"}) > 0
        labels:
          severity: warning
        annotations:
          summary: "The process of a node was paused repeatedly{{ with or $labels.node $labels.instance }}: {{ . }}{{ end }}"
          description: "Check for a CPU quota, swapping, or a paused virtual machine."

      - alert: CremaSlowTurns
        expr: max by (node) (crema_problems{job="crema",kind="slow-turns"}) > 0
        for: 5m
        labels:
          severity: warning
        annotations:
          summary: "Long event loop turns delay requests{{ with or $labels.node $labels.instance }}: {{ . }}{{ end }}"
          description: "The node's log names the slow operations."

      - alert: CremaPortBlocked
        expr: max by (node) (crema_problems{job="crema",kind="port-blocked"}) > 0
        for: 2m
        labels:
          severity: warning
        annotations:
          summary: "The cluster port is blocked for UDP or TCP{{ with or $labels.node $labels.instance }}: {{ . }}{{ end }}"
          description: "Open it for UDP and TCP between all machines."

      - alert: CremaLinkRelayed
        expr: max by (node) (crema_problems{job="crema",kind="link-relayed"}) > 0
        for: 2m
        labels:
          severity: warning
        annotations:
          summary: "A node reaches another only through a relay{{ with or $labels.node $labels.instance }}: {{ . }}{{ end }}"
          description: "Repair the network between the two nodes."

      - alert: CremaHandshakesRefused
        expr: max by (node) (crema_problems{job="crema",kind="handshakes-refused"}) > 0
        labels:
          severity: warning
        annotations:
          summary: "Connections with another node are refused{{ with or $labels.node $labels.instance }}: {{ . }}{{ end }}"
          description: "The log names the peer: a node of another cluster, or one with the same id. Stop the wrong one."

      - alert: CremaPeerSlow
        expr: max by (node) (max_over_time(crema_problems{job="crema",kind="peer-slow"}[2m])) > 0
        for: 5m
        labels:
          severity: warning
        annotations:
          summary: "A node drops messages to a slow peer{{ with or $labels.node $labels.instance }}: {{ . }}{{ end }}"
          description: "Check the other machines and the network."

      - alert: CremaCheckpointsFail
        expr: max by (node) (max_over_time(crema_problems{job="crema",kind="checkpoints-fail"}[30m])) > 0
        labels:
          severity: warning
        annotations:
          summary: "A checkpoint failed, so the Raft log keeps growing{{ with or $labels.node $labels.instance }}: {{ . }}{{ end }}"
          description: "Check the disk. The node's log has the cause."

      - alert: CremaSnapshotsFail
        expr: max by (node) (max_over_time(crema_problems{job="crema",kind="snapshots-fail"}[10m])) > 0
        for: 15m
        labels:
          severity: warning
        annotations:
          summary: "Snapshot transfers fail repeatedly{{ with or $labels.node $labels.instance }}: {{ . }}{{ end }}"
          description: "Check the network, --snapshot-bandwidth, and the memory of the receiving machines."

      - alert: CremaCatchingUp
        expr: max by (node) (crema_problems{job="crema",kind="catching-up"}) > 0
        for: 15m
        labels:
          severity: info
        annotations:
          summary: "A replica receives a snapshot, or is far behind its leader{{ with or $labels.node $labels.instance }}: {{ . }}{{ end }}"
          description: "Follow its progress in crema status. If that is slow, check its machine, the network and --snapshot-bandwidth."

      - alert: CremaWritesSlowed
        expr: max by (node) (crema_problems{job="crema",kind="writes-slowed"}) > 0
        for: 10m
        labels:
          severity: warning
        annotations:
          summary: "Writes to a shard are slowed for a copy, a merge, a consumer, eviction, a split or a follower{{ with or $labels.node $labels.instance }}: {{ . }}{{ end }}"
          description: "The text names the cause. For a copy, raise --snapshot-bandwidth; for a consumer, check that it reads; otherwise add memory."

      - alert: CremaBackupOld
        expr: max by (node) (crema_problems{job="crema",kind="backup-failing"}) > 0
        for: 5m
        labels:
          severity: warning
        annotations:
          summary: "The automatic backup fails or is overdue{{ with or $labels.node $labels.instance }}: {{ . }}{{ end }}"
          description: "Check the backup location. The log of the system group's leader has the cause."

      - alert: CremaExportStalled
        expr: max by (node) (crema_problems{job="crema",kind="export-stalled"}) > 0
        for: 5m
        labels:
          severity: warning
        annotations:
          summary: "An export of the change stream fails or has stalled{{ with or $labels.node $labels.instance }}: {{ . }}{{ end }}"
          description: "Check the receiver of the export."

      - alert: CremaClientsRefused
        expr: max by (node) (max_over_time(crema_problems{job="crema",kind="clients-refused"}[10m])) > 0
        labels:
          severity: warning
        annotations:
          summary: "A node is at its limit of Redis connections{{ with or $labels.node $labels.instance }}: {{ . }}{{ end }}"
          description: "Spread clients over more nodes, or pool connections."

      - alert: CremaWorkersMissing
        expr: max by (node) (crema_problems{job="crema",kind="workers-missing"}) > 0
        for: 5m
        labels:
          severity: warning
        annotations:
          summary: "A machine does not run the workers that it should{{ with or $labels.node $labels.instance }}: {{ . }}{{ end }}"
          description: "If this persists, see the machine's log."

      - alert: CremaReadReplicaBehind
        expr: max by (node) (crema_problems{job="crema",kind="replica-behind"}) > 0
        for: 5m
        labels:
          severity: warning
        annotations:
          summary: "A read replica does not follow its source{{ with or $labels.node $labels.instance }}: {{ . }}{{ end }}"
          description: "Check the source cluster, the network, and the replica's memory."

      - alert: CremaClockSkew
        expr: max by (node) (crema_problems{job="crema",kind="clock-skew"}) > 0
        for: 2m
        labels:
          severity: warning
        annotations:
          summary: "The wall clock of a node differs from those of the other members{{ with or $labels.node $labels.instance }}: {{ . }}{{ end }}"
          description: "Synchronise the clocks of all machines, for example with NTP."

      - alert: CremaStoreInMemory
        expr: max by (node) (crema_problems{job="crema",kind="store-in-memory"}) > 0
        for: 10m
        labels:
          severity: warning
        annotations:
          summary: "A node holds data in memory that its cluster should keep on disk{{ with or $labels.node $labels.instance }}: {{ . }}{{ end }}"
          description: "Restart the nodes one at a time with a --data-dir, or accept it with crema config set durability memory."

      - alert: CremaImportAbandoned
        expr: max by (node) (crema_problems{job="crema",kind="import-abandoned"}) > 0
        for: 1m
        labels:
          severity: warning
        annotations:
          summary: "An import is not finished, and no importer is running{{ with or $labels.node $labels.instance }}: {{ . }}{{ end }}"
          description: "Continue the import, or end it with crema import --finish."

      - alert: CremaBackupsStopped
        expr: max by (node) (crema_problems{job="crema",kind="backups-stopped"}) > 0
        for: 5m
        labels:
          severity: warning
        annotations:
          summary: "A cluster that had automatic backups no longer writes them{{ with or $labels.node $labels.instance }}: {{ . }}{{ end }}"
          description: "Restart a node with --backup-to. If backups are no longer wanted, run crema config unset backups-expected."

      - alert: CremaNameShared
        expr: max by (node) (crema_problems{job="crema",kind="name-shared"}) > 0
        for: 5m
        labels:
          severity: warning
        annotations:
          summary: "A node with --replace-namesake has the name of another running node{{ with or $labels.node $labels.instance }}: {{ . }}{{ end }}"
          description: "Give each node its own --name."

      - alert: CremaMemoryOvercommitted
        expr: max by (node) (crema_problems{job="crema",kind="memory-overcommitted"}) > 0
        for: 10m
        labels:
          severity: warning
        annotations:
          summary: "Several nodes have derived their limits from the same memory{{ with or $labels.node $labels.instance }}: {{ . }}{{ end }}"
          description: "Give each of these nodes --max-memory, or a container with a memory limit."

      - alert: CremaFlagOverridden
        expr: max by (node) (crema_problems{job="crema",kind="flag-overridden"}) > 0
        for: 10m
        labels:
          severity: warning
        annotations:
          summary: "A runtime setting overrides a flag of a node{{ with or $labels.node $labels.instance }}: {{ . }}{{ end }}"
          description: "Remove a cluster setting with crema config unset, or change the flag to match it."

      - alert: CremaCannotLoseMachine
        expr: max by (node) (crema_problems{job="crema",kind="cannot-lose-machine"}) > 0
        for: 15m
        labels:
          severity: warning
        annotations:
          summary: "The loss of one machine could stop a shard, or leave it without all copies{{ with or $labels.node $labels.instance }}: {{ . }}{{ end }}"
          description: "Run nodes on at least three machines, with the memory to replace the copies of one."

      - alert: CremaCannotLoseZone
        expr: max by (node) (crema_problems{job="crema",kind="cannot-lose-zone"}) > 0
        for: 15m
        labels:
          severity: warning
        annotations:
          summary: "The loss of one zone could stop a shard, or leave it without all copies{{ with or $labels.node $labels.instance }}: {{ . }}{{ end }}"
          description: "Run nodes in at least three zones, with the memory to replace the copies of one."

      - alert: CremaClientsPaused
        expr: max by (node) (crema_problems{job="crema",kind="clients-paused"}) > 0
        for: 1m
        labels:
          severity: critical
        annotations:
          summary: "CLIENT PAUSE holds back the Redis clients of all nodes{{ with or $labels.node $labels.instance }}: {{ . }}{{ end }}"
          description: "If the pause is not intended, end it with crema clients --unpause. A restart does not end it."

      - alert: CremaSeedsGone
        expr: max by (node) (crema_problems{job="crema",kind="seeds-gone"}) > 0
        for: 15m
        labels:
          severity: info
        annotations:
          summary: "No seed of a node is a member any more{{ with or $labels.node $labels.instance }}: {{ . }}{{ end }}"
          description: "Give new and restarting nodes a running member as --seed, or use a seed provider."

      - alert: CremaClientStalls
        expr: max by (node) (crema_problems{job="crema",kind="client-stalled"}) > 0
        for: 5m
        labels:
          severity: warning
        annotations:
          summary: "Requests of a CremaClient time out because its program blocks the event loop{{ with or $labels.node $labels.instance }}: {{ . }}{{ end }}"
          description: "Look for long synchronous work, a CPU quota or swapping in the client that crema status names."

      - alert: CremaMisconfigured
        expr: max by (node) (crema_problems{job="crema",kind="misconfigured"}) > 0
        for: 10m
        labels:
          severity: warning
        annotations:
          summary: "The address, seeds or weight of a node do not work as configured{{ with or $labels.node $labels.instance }}: {{ . }}{{ end }}"
          description: "Correct the option or the seed provider that crema status names."

      - alert: CremaOtherProblem
        expr: max by (node) (crema_problems{job="crema",kind="other"}) > 0
        for: 5m
        labels:
          severity: warning
        annotations:
          summary: "A node of another release reports a problem{{ with or $labels.node $labels.instance }}: {{ . }}{{ end }}"
          description: "See the log of the node."

      - alert: CremaNobodyReady
        expr: max(crema_ready{job="crema"}) == 0
        for: 30s
        labels:
          severity: critical
        annotations:
          summary: "No node is ready{{ with or $labels.node $labels.instance }}: {{ . }}{{ end }}"
          description: "crema status names the shards without a leader."

      - alert: CremaMemberMissing
        expr: max(crema_cluster_machines{job="crema"}) > count(up{job="crema"} == 1)
        for: 10m
        labels:
          severity: warning
        annotations:
          summary: "The cluster has more machines than Prometheus can scrape{{ with or $labels.node $labels.instance }}: {{ . }}{{ end }}"
          description: "Find the missing one with crema members."

      - alert: CremaMapBehind
        expr: max(crema_cluster_map_version{job="crema"}) - on() group_right() crema_cluster_map_version{job="crema"} > 0
        for: 2m
        labels:
          severity: warning
        annotations:
          summary: "A node has an old cluster map{{ with or $labels.node $labels.instance }}: {{ . }}{{ end }}"
          description: "It is partitioned, or belongs to another cluster. Check the firewall, and crema status on both sides."

      - alert: CremaRestarts
        expr: changes(crema_process_start_time_seconds{job="crema"}[30m]) > 2
        labels:
          severity: warning
        annotations:
          summary: "A process restarts repeatedly{{ with or $labels.node $labels.instance }}: {{ . }}{{ end }}"
          description: "Check its log and exit code. 137 is a memory limit."

      - alert: CremaFileDescriptors
        expr: crema_process_open_fds{job="crema"} > 0.8 * crema_process_max_fds{job="crema"}
        labels:
          severity: warning
        annotations:
          summary: "A process is near its limit of file descriptors{{ with or $labels.node $labels.instance }}: {{ . }}{{ end }}"
          description: "Raise LimitNOFILE."
