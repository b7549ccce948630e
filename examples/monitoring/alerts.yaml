# Alerts for Prometheus over what every node serves at /metrics. What each means and what to do: docs/guides/monitoring.md, "Alerts".
# `job` is the name that prometheus.yaml beside this file gives to the nodes.

groups:
  - name: crema
    rules:
      - alert: CremaNodeDown
        expr: up{job="crema"} == 0
        for: 1m
        labels:
          severity: warning
        annotations:
          summary: "{{ $labels.instance }} does not answer. Its shards have other leaders; if it stays away its replicas are made anew."

      - alert: CremaNoQuorum
        expr: max(crema_shards_without_quorum{job="crema"}) > 0
        for: 15s
        labels:
          severity: critical
        annotations:
          summary: "Of some shards a majority of the voters does not answer: they take no writes before it is back. crema shards names them."

      - alert: CremaNodeNotReady
        expr: crema_ready{job="crema"} == 0
        for: 1m
        labels:
          severity: warning
        annotations:
          summary: "{{ $labels.instance }} cannot serve. /readyz says why."

      - alert: CremaNobodyReady
        expr: max(crema_ready{job="crema"}) == 0
        for: 30s
        labels:
          severity: critical
        annotations:
          summary: "No node can serve everything: some shard has no leader. crema status names it."

      - alert: CremaGroupStopped
        expr: crema_groups_failed{job="crema"} > 0
        labels:
          severity: critical
        annotations:
          summary: "A replica on {{ $labels.instance }} stopped: a broken invariant, or its disk could not be read. The log says which and why."

      - alert: CremaShardQuarantined
        expr: crema_shards_quarantined{job="crema"} > 0
        labels:
          severity: critical
        annotations:
          summary: "A replica on {{ $labels.instance }} cannot apply a log entry. crema status names shard and index."

      - alert: CremaDiskFull
        expr: crema_disk_full{job="crema"} == 1
        labels:
          severity: critical
        annotations:
          summary: "{{ $labels.instance }} has less free disk than --min-free-disk and writes nothing. It goes on when there is space."

      - alert: CremaDiskStalls
        expr: avg_over_time(crema_disk_stalled{job="crema"}[10m]) > 0.1
        labels:
          severity: warning
        annotations:
          summary: "The disk of {{ $labels.instance }} confirms no writes for a second and more, again or still. Others lead its shards meanwhile."

      - alert: CremaMemberSlow
        expr: crema_slow_event_loop{job="crema"} + crema_slow_disk{job="crema"} + crema_slow_link{job="crema"} > 0
        for: 10m
        labels:
          severity: warning
        annotations:
          summary: "{{ $labels.instance }} responds more slowly than its peers, which lead its shards. crema status names the cause."

      - alert: CremaMemberMissing
        expr: max(crema_cluster_machines{job="crema"}) > count(up{job="crema"} == 1)
        for: 10m
        labels:
          severity: warning
        annotations:
          summary: "The cluster lists more members than answer here: one is away for long, or is not scraped."

      - alert: CremaMapBehind
        expr: max(crema_cluster_map_version{job="crema"}) - on() group_right() crema_cluster_map_version{job="crema"} > 0
        for: 2m
        labels:
          severity: warning
        annotations:
          summary: "{{ $labels.instance }} has an old cluster map: it is cut off, or belongs to another cluster."

      - alert: CremaRestarts
        expr: changes(crema_process_start_time_seconds{job="crema"}[30m]) > 2
        labels:
          severity: warning
        annotations:
          summary: "{{ $labels.instance }} starts again and again. Its last words are in its log; exit code 137 is a memory limit."

      - alert: CremaWritesRefused
        expr: rate(crema_capacity_writes_refused_total{job="crema"}[5m]) > 0
        for: 5m
        labels:
          severity: critical
        annotations:
          summary: "{{ $labels.instance }} refuses writes: a node that holds the shard is full."

      - alert: CremaRequestsFail
        expr: >-
          rate(crema_request_failures_total{job="crema"}[5m])
          > 0.01 * (rate(crema_writes_total{job="crema"}[5m]) + rate(crema_reads_total{job="crema"}[5m]))
        for: 5m
        labels:
          severity: warning
        annotations:
          summary: "More than one request of a hundred through {{ $labels.instance }} fails."

      - alert: CremaBusy
        expr: rate(crema_requests_busy_total{job="crema"}[5m]) > 1
        for: 5m
        labels:
          severity: warning
        annotations:
          summary: "{{ $labels.instance }} turns requests away: more wait than it takes."

      - alert: CremaProcessPauses
        expr: increase(crema_swim_pauses_total{job="crema"}[15m]) > 3
        labels:
          severity: warning
        annotations:
          summary: "{{ $labels.instance }} was not running for moments: too little processor time, memory swapped out, or a paused machine."

      - alert: CremaSlowTurns
        expr: crema_nodejs_eventloop_lag_p99_seconds{job="crema"} > 0.25
        for: 5m
        labels:
          severity: warning
        annotations:
          summary: "{{ $labels.instance }} is late at what it does: overloaded, or short of heap and collecting garbage."

      - alert: CremaPortBlocked
        expr: crema_members_without_udp{job="crema"} + crema_members_without_tcp{job="crema"} > 0
        for: 2m
        labels:
          severity: warning
        annotations:
          summary: "UDP or TCP of the cluster port does not pass between {{ $labels.instance }} and other nodes: a firewall."

      - alert: CremaLinkRelayed
        expr: crema_members_relayed{job="crema"} > 0
        for: 2m
        labels:
          severity: warning
        annotations:
          summary: "{{ $labels.instance }} reaches some members only through a relay. crema status names them."

      - alert: CremaHandshakesRefused
        # A node that joins may be refused once or twice before all know it.
        expr: increase(crema_link_handshakes_refused_total{job="crema"}[10m]) > 5
        labels:
          severity: warning
        annotations:
          summary: "{{ $labels.instance }} and another node refuse each other: another cluster, another release, or one id twice."

      - alert: CremaPeerSlow
        expr: rate(crema_link_frames_dropped_total{job="crema"}[5m]) > 0
        for: 5m
        labels:
          severity: warning
        annotations:
          summary: "{{ $labels.instance }} cannot send to another node as fast as it should: a slow machine or network."

      - alert: CremaCheckpointsFail
        expr: increase(crema_checkpoints_failed_total{job="crema"}[30m]) > 0
        labels:
          severity: warning
        annotations:
          summary: "A checkpoint on {{ $labels.instance }} failed: the log grows until one succeeds."

      - alert: CremaSnapshotsFail
        # Those that a dying node broke off are over within the first quarter of an hour.
        expr: increase(crema_snapshots_failed_total{job="crema"}[15m]) > 0
        for: 20m
        labels:
          severity: warning
        annotations:
          summary: "Replicas from {{ $labels.instance }} have been breaking off on their way to others for 20 minutes: a joining node is not filled."

      # The nodes that do not write the backup report its age too, so the alert also fires when no node writes it.
      - alert: CremaBackupOld
        expr: max(crema_backup_age_seconds{job="crema"}) > 60
        for: 5m
        labels:
          severity: warning
        annotations:
          summary: "The last good backup is {{ $value | humanizeDuration }} old: the log of the system group's leader has the reason."

      - alert: CremaClientsRefused
        expr: increase(crema_resp_connections_rejected_total{job="crema"}[10m]) > 0
        labels:
          severity: warning
        annotations:
          summary: "{{ $labels.instance }} has as many Redis clients as it takes (10,000)."

      - alert: CremaFileDescriptors
        expr: crema_process_open_fds{job="crema"} > 0.8 * crema_process_max_fds{job="crema"}
        labels:
          severity: warning
        annotations:
          summary: "{{ $labels.instance }} is running out of file descriptors: raise LimitNOFILE."
