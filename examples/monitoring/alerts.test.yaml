# Tests of alerts.yaml, run with
#
#   promtool test rules alerts.test.yaml
#
# The figures are those of a real fleet, scraped every five seconds: three nodes with disks start together, a fourth one
# joins, then two are killed at once. Behind each recording the last figures stay for an hour.

rule_files:
  - alerts.yaml
evaluation_interval: 15s

tests:
  - name: A healthy start and a healthy join alarm nobody
    interval: 5s
    input_series:
      - series: crema_capacity_writes_refused_total{instance="a:7980", job="crema"}
        values: _x2 0+0x741
      - series: crema_capacity_writes_refused_total{instance="b:7980", job="crema"}
        values: _x2 0+0x741
      - series: crema_capacity_writes_refused_total{instance="c:7980", job="crema"}
        values: _x2 0+0x741
      - series: crema_capacity_writes_refused_total{instance="d:7980", job="crema"}
        values: _x10 0+0x733
      - series: crema_checkpoints_failed_total{instance="a:7980", job="crema"}
        values: _x2 0+0x741
      - series: crema_checkpoints_failed_total{instance="b:7980", job="crema"}
        values: _x2 0+0x741
      - series: crema_checkpoints_failed_total{instance="c:7980", job="crema"}
        values: _x2 0+0x741
      - series: crema_checkpoints_failed_total{instance="d:7980", job="crema"}
        values: _x10 0+0x733
      - series: crema_cluster_map_version{instance="a:7980", job="crema"}
        values: _x2 1+0x7 3+0x733
      - series: crema_cluster_map_version{instance="b:7980", job="crema"}
        values: _x2 1+0x7 3+0x733
      - series: crema_cluster_map_version{instance="c:7980", job="crema"}
        values: _x2 1+0x7 3+0x733
      - series: crema_cluster_map_version{instance="d:7980", job="crema"}
        values: _x10 3+0x733
      - series: crema_cluster_machines{instance="a:7980", job="crema"}
        values: _x2 3+0x7 4+0x733
      - series: crema_cluster_machines{instance="b:7980", job="crema"}
        values: _x2 3+0x7 4+0x733
      - series: crema_cluster_machines{instance="c:7980", job="crema"}
        values: _x2 3+0x7 4+0x733
      - series: crema_cluster_machines{instance="d:7980", job="crema"}
        values: _x10 4+0x733
      - series: crema_disk_full{instance="a:7980", job="crema"}
        values: _x2 0+0x741
      - series: crema_disk_full{instance="b:7980", job="crema"}
        values: _x2 0+0x741
      - series: crema_disk_full{instance="c:7980", job="crema"}
        values: _x2 0+0x741
      - series: crema_disk_full{instance="d:7980", job="crema"}
        values: _x10 0+0x733
      - series: crema_disk_stalled{instance="a:7980", job="crema"}
        values: _x2 0+0x741
      - series: crema_disk_stalled{instance="b:7980", job="crema"}
        values: _x2 0+0x741
      - series: crema_disk_stalled{instance="c:7980", job="crema"}
        values: _x2 0+0x741
      - series: crema_disk_stalled{instance="d:7980", job="crema"}
        values: _x10 0+0x733
      - series: crema_groups_failed{instance="a:7980", job="crema"}
        values: _x2 0+0x741
      - series: crema_groups_failed{instance="b:7980", job="crema"}
        values: _x2 0+0x741
      - series: crema_groups_failed{instance="c:7980", job="crema"}
        values: _x2 0+0x741
      - series: crema_groups_failed{instance="d:7980", job="crema"}
        values: _x10 0+0x733
      - series: crema_link_frames_dropped_total{instance="a:7980", job="crema"}
        values: _x2 0+0x741
      - series: crema_link_frames_dropped_total{instance="b:7980", job="crema"}
        values: _x2 0+0x741
      - series: crema_link_frames_dropped_total{instance="c:7980", job="crema"}
        values: _x2 0+0x741
      - series: crema_link_frames_dropped_total{instance="d:7980", job="crema"}
        values: _x10 0+0x733
      - series: crema_link_handshakes_refused_total{instance="a:7980", job="crema"}
        values: _x2 1+0x741
      - series: crema_link_handshakes_refused_total{instance="b:7980", job="crema"}
        values: _x2 2+0x7 3+0x733
      - series: crema_link_handshakes_refused_total{instance="c:7980", job="crema"}
        values: _x2 1+0x741
      - series: crema_link_handshakes_refused_total{instance="d:7980", job="crema"}
        values: _x10 1+0x733
      - series: crema_members_without_tcp{instance="a:7980", job="crema"}
        values: _x2 0+0x741
      - series: crema_members_without_tcp{instance="b:7980", job="crema"}
        values: _x2 0+0x741
      - series: crema_members_without_tcp{instance="c:7980", job="crema"}
        values: _x2 0+0x741
      - series: crema_members_without_tcp{instance="d:7980", job="crema"}
        values: _x10 0+0x733
      - series: crema_members_without_udp{instance="a:7980", job="crema"}
        values: _x2 0+0x741
      - series: crema_members_without_udp{instance="b:7980", job="crema"}
        values: _x2 0+0x741
      - series: crema_members_without_udp{instance="c:7980", job="crema"}
        values: _x2 0+0x741
      - series: crema_members_without_udp{instance="d:7980", job="crema"}
        values: _x10 0+0x733
      - series: crema_nodejs_eventloop_lag_p99_seconds{instance="a:7980", job="crema"}
        values: _x2 0.104202239 0.119668735 0.048398335 0.034209791 0.060948479 0.039452671 0.055115775 0.049709055 0.034242559 0.025034751 0.020447231 0.023756799 0.024461311 0.034177023 0.027033599 0.029638655 0.033882111 0.019431423 0.025018367 0.026968063 0.047513599 0.022511615+0x720
      - series: crema_nodejs_eventloop_lag_p99_seconds{instance="b:7980", job="crema"}
        values: _x2 0.192020479 0.040173567 0.036503551 0.046727167 0.056557567 0.040730623 0.042532863 0.036077567 0.036110335 0.027017215 0.019365887 0.021741567 0.031211519 0.033521663 0.028540927 0.031637503 0.034144255 0.018776063 0.022183935 0.030556159 0.033406975 0.022544383+0x720
      - series: crema_nodejs_eventloop_lag_p99_seconds{instance="c:7980", job="crema"}
        values: _x2 0.115671039 0.042237951 0.035848191 0.042631167 0.075694079 0.053116927 0.035356671 0.029458431 0.035749887 0.025133055 0.016416767 0.023707647 0.032882687 0.038207487 0.027033599 0.031014911 0.037814271 0.020283391 0.022183935 0.030769151 0.040206335 0.017874943+0x720
      - series: crema_nodejs_eventloop_lag_p99_seconds{instance="d:7980", job="crema"}
        values: _x10 0.056033279 0.023953407 0.019709951 0.025559039 0.030719999 0.036503551 0.031096831 0.029081599 0.039256063 0.019398655 0.022970367 0.030982143 0.035782655 0.017383423+0x720
      - series: crema_process_max_fds{instance="a:7980", job="crema"}
        values: _x2 20000+0x741
      - series: crema_process_max_fds{instance="b:7980", job="crema"}
        values: _x2 20000+0x741
      - series: crema_process_max_fds{instance="c:7980", job="crema"}
        values: _x2 20000+0x741
      - series: crema_process_max_fds{instance="d:7980", job="crema"}
        values: _x10 20000+0x733
      - series: crema_process_open_fds{instance="a:7980", job="crema"}
        values: _x2 39+0x7 41+0x733
      - series: crema_process_open_fds{instance="b:7980", job="crema"}
        values: _x2 38 39+0x6 41+0x733
      - series: crema_process_open_fds{instance="c:7980", job="crema"}
        values: _x2 38 39+0x6 41+0x733
      - series: crema_process_open_fds{instance="d:7980", job="crema"}
        values: _x10 40 41+0x732
      - series: crema_process_start_time_seconds{instance="a:7980", job="crema"}
        values: _x2 1797961341+0x741
      - series: crema_process_start_time_seconds{instance="b:7980", job="crema"}
        values: _x2 1797961341+0x741
      - series: crema_process_start_time_seconds{instance="c:7980", job="crema"}
        values: _x2 1797961341+0x741
      - series: crema_process_start_time_seconds{instance="d:7980", job="crema"}
        values: _x10 1797961381+0x733
      - series: crema_reads_total{instance="a:7980", job="crema"}
        values: _x2 0 5 10 15 20 25 30 35 40 45 50 55 60 65 70 75 80 85 90 95 100 105+0x720
      - series: crema_reads_total{instance="b:7980", job="crema"}
        values: _x2 0 5 10 15 20 25 30 35 40 45 50 55 60 65 70 75 80 85 90 95 100 105+0x720
      - series: crema_reads_total{instance="c:7980", job="crema"}
        values: _x2 0 5 10 15 20 25 30 35 40 45 50 55 60 65 70 75 80 85 90 95 100 105+0x720
      - series: crema_reads_total{instance="d:7980", job="crema"}
        values: _x10 0 5 10 15 20 25 30 35 40 45 50 55 60 65+0x720
      - series: crema_ready{instance="a:7980", job="crema"}
        values: _x2 0 1+0x740
      - series: crema_ready{instance="b:7980", job="crema"}
        values: _x2 1+0x741
      - series: crema_ready{instance="c:7980", job="crema"}
        values: _x2 1+0x741
      - series: crema_ready{instance="d:7980", job="crema"}
        values: _x10 1+0x733
      - series: crema_request_failures_total{instance="a:7980", job="crema"}
        values: _x2 0+0x741
      - series: crema_request_failures_total{instance="b:7980", job="crema"}
        values: _x2 0+0x741
      - series: crema_request_failures_total{instance="c:7980", job="crema"}
        values: _x2 0+0x741
      - series: crema_request_failures_total{instance="d:7980", job="crema"}
        values: _x10 0+0x733
      - series: crema_requests_busy_total{instance="a:7980", job="crema"}
        values: _x2 0+0x741
      - series: crema_requests_busy_total{instance="b:7980", job="crema"}
        values: _x2 0+0x741
      - series: crema_requests_busy_total{instance="c:7980", job="crema"}
        values: _x2 0+0x741
      - series: crema_requests_busy_total{instance="d:7980", job="crema"}
        values: _x10 0+0x733
      - series: crema_resp_connections_rejected_total{instance="a:7980", job="crema"}
        values: _x2 0+0x741
      - series: crema_resp_connections_rejected_total{instance="b:7980", job="crema"}
        values: _x2 0+0x741
      - series: crema_resp_connections_rejected_total{instance="c:7980", job="crema"}
        values: _x2 0+0x741
      - series: crema_resp_connections_rejected_total{instance="d:7980", job="crema"}
        values: _x10 0+0x733
      - series: crema_shards_without_quorum{instance="a:7980", job="crema"}
        values: _x2 0+0x741
      - series: crema_shards_without_quorum{instance="b:7980", job="crema"}
        values: _x2 0+0x741
      - series: crema_shards_without_quorum{instance="c:7980", job="crema"}
        values: _x2 0+0x741
      - series: crema_shards_without_quorum{instance="d:7980", job="crema"}
        values: _x10 0+0x733
      - series: crema_snapshots_failed_total{instance="a:7980", job="crema"}
        values: _x2 0+0x741
      - series: crema_snapshots_failed_total{instance="b:7980", job="crema"}
        values: _x2 0+0x741
      - series: crema_snapshots_failed_total{instance="c:7980", job="crema"}
        values: _x2 0+0x741
      - series: crema_snapshots_failed_total{instance="d:7980", job="crema"}
        values: _x10 0+0x733
      - series: crema_swim_pauses_total{instance="a:7980", job="crema"}
        values: _x2 0+0x741
      - series: crema_swim_pauses_total{instance="b:7980", job="crema"}
        values: _x2 0+0x741
      - series: crema_swim_pauses_total{instance="c:7980", job="crema"}
        values: _x2 0+0x741
      - series: crema_swim_pauses_total{instance="d:7980", job="crema"}
        values: _x10 0+0x733
      - series: crema_writes_total{instance="a:7980", job="crema"}
        values: _x2 0 5 10 15 20 25 30 35 40 45 50 55 60 65 70 75 80 85 90 95 100 105+0x720
      - series: crema_writes_total{instance="b:7980", job="crema"}
        values: _x2 0 5 10 15 20 25 30 35 40 45 50 55 60 65 70 75 80 85 90 95 100 105+0x720
      - series: crema_writes_total{instance="c:7980", job="crema"}
        values: _x2 0 5 10 15 20 25 30 35 40 45 50 55 60 65 70 75 80 85 90 95 100 105+0x720
      - series: crema_writes_total{instance="d:7980", job="crema"}
        values: _x10 0 5 10 15 20 25 30 35 40 45 50 55 60 65+0x720
      - series: up{instance="a:7980", job="crema"}
        values: 0+0x1 1+0x741
      - series: up{instance="b:7980", job="crema"}
        values: 0+0x1 1+0x741
      - series: up{instance="c:7980", job="crema"}
        values: 0+0x1 1+0x741
      - series: up{instance="d:7980", job="crema"}
        values: _x8 0+0x1 1+0x733
    promql_expr_test:
      # At no time in this hour.
      - expr: max_over_time(ALERTS{alertstate="firing"}[1h])
        eval_time: 59m
        exp_samples: []
  - name: A lost majority
    interval: 5s
    input_series:
      - series: crema_capacity_writes_refused_total{instance="a:7980", job="crema"}
        values: 0+0x746
      - series: crema_capacity_writes_refused_total{instance="b:7980", job="crema"}
        values: 0+0x5 stale _x740
      - series: crema_capacity_writes_refused_total{instance="c:7980", job="crema"}
        values: 0+0x5 stale _x740
      - series: crema_capacity_writes_refused_total{instance="d:7980", job="crema"}
        values: 0+0x746
      - series: crema_checkpoints_failed_total{instance="a:7980", job="crema"}
        values: 0+0x746
      - series: crema_checkpoints_failed_total{instance="b:7980", job="crema"}
        values: 0+0x5 stale _x740
      - series: crema_checkpoints_failed_total{instance="c:7980", job="crema"}
        values: 0+0x5 stale _x740
      - series: crema_checkpoints_failed_total{instance="d:7980", job="crema"}
        values: 0+0x746
      - series: crema_cluster_map_version{instance="a:7980", job="crema"}
        values: 3+0x746
      - series: crema_cluster_map_version{instance="b:7980", job="crema"}
        values: 3+0x5 stale _x740
      - series: crema_cluster_map_version{instance="c:7980", job="crema"}
        values: 3+0x5 stale _x740
      - series: crema_cluster_map_version{instance="d:7980", job="crema"}
        values: 3+0x746
      - series: crema_cluster_machines{instance="a:7980", job="crema"}
        values: 4+0x746
      - series: crema_cluster_machines{instance="b:7980", job="crema"}
        values: 4+0x5 stale _x740
      - series: crema_cluster_machines{instance="c:7980", job="crema"}
        values: 4+0x5 stale _x740
      - series: crema_cluster_machines{instance="d:7980", job="crema"}
        values: 4+0x746
      - series: crema_disk_full{instance="a:7980", job="crema"}
        values: 0+0x746
      - series: crema_disk_full{instance="b:7980", job="crema"}
        values: 0+0x5 stale _x740
      - series: crema_disk_full{instance="c:7980", job="crema"}
        values: 0+0x5 stale _x740
      - series: crema_disk_full{instance="d:7980", job="crema"}
        values: 0+0x746
      - series: crema_disk_stalled{instance="a:7980", job="crema"}
        values: 0+0x746
      - series: crema_disk_stalled{instance="b:7980", job="crema"}
        values: 0+0x5 stale _x740
      - series: crema_disk_stalled{instance="c:7980", job="crema"}
        values: 0+0x5 stale _x740
      - series: crema_disk_stalled{instance="d:7980", job="crema"}
        values: 0+0x746
      - series: crema_groups_failed{instance="a:7980", job="crema"}
        values: 0+0x746
      - series: crema_groups_failed{instance="b:7980", job="crema"}
        values: 0+0x5 stale _x740
      - series: crema_groups_failed{instance="c:7980", job="crema"}
        values: 0+0x5 stale _x740
      - series: crema_groups_failed{instance="d:7980", job="crema"}
        values: 0+0x746
      - series: crema_link_frames_dropped_total{instance="a:7980", job="crema"}
        values: 0+0x746
      - series: crema_link_frames_dropped_total{instance="b:7980", job="crema"}
        values: 0+0x5 stale _x740
      - series: crema_link_frames_dropped_total{instance="c:7980", job="crema"}
        values: 0+0x5 stale _x740
      - series: crema_link_frames_dropped_total{instance="d:7980", job="crema"}
        values: 0+0x746
      - series: crema_link_handshakes_refused_total{instance="a:7980", job="crema"}
        values: 1+0x746
      - series: crema_link_handshakes_refused_total{instance="b:7980", job="crema"}
        values: 3+0x5 stale _x740
      - series: crema_link_handshakes_refused_total{instance="c:7980", job="crema"}
        values: 1+0x5 stale _x740
      - series: crema_link_handshakes_refused_total{instance="d:7980", job="crema"}
        values: 1+0x746
      - series: crema_members_without_tcp{instance="a:7980", job="crema"}
        values: 0+0x746
      - series: crema_members_without_tcp{instance="b:7980", job="crema"}
        values: 0+0x5 stale _x740
      - series: crema_members_without_tcp{instance="c:7980", job="crema"}
        values: 0+0x5 stale _x740
      - series: crema_members_without_tcp{instance="d:7980", job="crema"}
        values: 0+0x746
      - series: crema_members_without_udp{instance="a:7980", job="crema"}
        values: 0+0x746
      - series: crema_members_without_udp{instance="b:7980", job="crema"}
        values: 0+0x5 stale _x740
      - series: crema_members_without_udp{instance="c:7980", job="crema"}
        values: 0+0x5 stale _x740
      - series: crema_members_without_udp{instance="d:7980", job="crema"}
        values: 0+0x746
      - series: crema_nodejs_eventloop_lag_p99_seconds{instance="a:7980", job="crema"}
        values: 0.033882111 0.019431423 0.025018367 0.026968063 0.047513599 0.022511615 0.018022399 0.021889023 0.016957439 0.025886719 0.031457279 0.024887295 0.021217279 0.018137087 0.014893055 0.025919487 0.017317887 0.016343039 0.014221311 0.014090239 0.014434303 0.013770751 0.015106047 0.013828095 0.013901823 0.017448959 0.019644415+0x720
      - series: crema_nodejs_eventloop_lag_p99_seconds{instance="b:7980", job="crema"}
        values: 0.034144255 0.018776063 0.022183935 0.030556159 0.033406975 0.022544383 stale _x740
      - series: crema_nodejs_eventloop_lag_p99_seconds{instance="c:7980", job="crema"}
        values: 0.037814271 0.020283391 0.022183935 0.030769151 0.040206335 0.017874943 stale _x740
      - series: crema_nodejs_eventloop_lag_p99_seconds{instance="d:7980", job="crema"}
        values: 0.039256063 0.019398655 0.022970367 0.030982143 0.035782655 0.017383423 0.020086783 0.019021823 0.017317887 0.023412735 0.029327359 0.024428543 0.020824063 0.017088511 0.015097855 0.031080447 0.016654335 0.014811135 0.014123007 0.017448959 0.014852095 0.014065663 0.014770175 0.013983743 0.013942783 0.019234815 0.016859135+0x720
      - series: crema_process_max_fds{instance="a:7980", job="crema"}
        values: 20000+0x746
      - series: crema_process_max_fds{instance="b:7980", job="crema"}
        values: 20000+0x5 stale _x740
      - series: crema_process_max_fds{instance="c:7980", job="crema"}
        values: 20000+0x5 stale _x740
      - series: crema_process_max_fds{instance="d:7980", job="crema"}
        values: 20000+0x746
      - series: crema_process_open_fds{instance="a:7980", job="crema"}
        values: 41+0x5 37+0x740
      - series: crema_process_open_fds{instance="b:7980", job="crema"}
        values: 41+0x5 stale _x740
      - series: crema_process_open_fds{instance="c:7980", job="crema"}
        values: 41+0x5 stale _x740
      - series: crema_process_open_fds{instance="d:7980", job="crema"}
        values: 41+0x5 37+0x740
      - series: crema_process_start_time_seconds{instance="a:7980", job="crema"}
        values: 1797961341+0x746
      - series: crema_process_start_time_seconds{instance="b:7980", job="crema"}
        values: 1797961341+0x5 stale _x740
      - series: crema_process_start_time_seconds{instance="c:7980", job="crema"}
        values: 1797961341+0x5 stale _x740
      - series: crema_process_start_time_seconds{instance="d:7980", job="crema"}
        values: 1797961381+0x746
      - series: crema_reads_total{instance="a:7980", job="crema"}
        values: 80 85 90 95 100 105 110 115 120 125 130 135 140 145 150 155 160 165 170 175 180 185 190 195 200 205 210+0x720
      - series: crema_reads_total{instance="b:7980", job="crema"}
        values: 80 85 90 95 100 105 stale _x740
      - series: crema_reads_total{instance="c:7980", job="crema"}
        values: 80 85 90 95 100 105 stale _x740
      - series: crema_reads_total{instance="d:7980", job="crema"}
        values: 40 45 50 55 60 65 70 75 80 85 90 95 100 105 110 115 120 125 130 135 140 145 150 155 160 165 170+0x720
      - series: crema_ready{instance="a:7980", job="crema"}
        values: 1+0x5 0+0x740
      - series: crema_ready{instance="b:7980", job="crema"}
        values: 1+0x5 stale _x740
      - series: crema_ready{instance="c:7980", job="crema"}
        values: 1+0x5 stale _x740
      - series: crema_ready{instance="d:7980", job="crema"}
        values: 1+0x5 0+0x740
      - series: crema_request_failures_total{instance="a:7980", job="crema"}
        values: 0+0x6 2 4 6 8 10 12 14 16 18 20 22 24 26 28 30 32 34 36 38 40+0x720
      - series: crema_request_failures_total{instance="b:7980", job="crema"}
        values: 0+0x5 stale _x740
      - series: crema_request_failures_total{instance="c:7980", job="crema"}
        values: 0+0x5 stale _x740
      - series: crema_request_failures_total{instance="d:7980", job="crema"}
        values: 0+0x6 2 4 6 8 10 12 14 16 18 20 22 24 26 28 30 32 34 36 38 40+0x720
      - series: crema_requests_busy_total{instance="a:7980", job="crema"}
        values: 0+0x746
      - series: crema_requests_busy_total{instance="b:7980", job="crema"}
        values: 0+0x5 stale _x740
      - series: crema_requests_busy_total{instance="c:7980", job="crema"}
        values: 0+0x5 stale _x740
      - series: crema_requests_busy_total{instance="d:7980", job="crema"}
        values: 0+0x746
      - series: crema_resp_connections_rejected_total{instance="a:7980", job="crema"}
        values: 0+0x746
      - series: crema_resp_connections_rejected_total{instance="b:7980", job="crema"}
        values: 0+0x5 stale _x740
      - series: crema_resp_connections_rejected_total{instance="c:7980", job="crema"}
        values: 0+0x5 stale _x740
      - series: crema_resp_connections_rejected_total{instance="d:7980", job="crema"}
        values: 0+0x746
      - series: crema_shards_without_quorum{instance="a:7980", job="crema"}
        values: 0+0x6 6+0x739
      - series: crema_shards_without_quorum{instance="b:7980", job="crema"}
        values: 0+0x5 stale _x740
      - series: crema_shards_without_quorum{instance="c:7980", job="crema"}
        values: 0+0x5 stale _x740
      - series: crema_shards_without_quorum{instance="d:7980", job="crema"}
        values: 0+0x6 8+0x739
      - series: crema_snapshots_failed_total{instance="a:7980", job="crema"}
        values: 0+0x746
      - series: crema_snapshots_failed_total{instance="b:7980", job="crema"}
        values: 0+0x5 stale _x740
      - series: crema_snapshots_failed_total{instance="c:7980", job="crema"}
        values: 0+0x5 stale _x740
      - series: crema_snapshots_failed_total{instance="d:7980", job="crema"}
        values: 0+0x746
      - series: crema_swim_pauses_total{instance="a:7980", job="crema"}
        values: 0+0x746
      - series: crema_swim_pauses_total{instance="b:7980", job="crema"}
        values: 0+0x5 stale _x740
      - series: crema_swim_pauses_total{instance="c:7980", job="crema"}
        values: 0+0x5 stale _x740
      - series: crema_swim_pauses_total{instance="d:7980", job="crema"}
        values: 0+0x746
      - series: crema_writes_total{instance="a:7980", job="crema"}
        values: 80 85 90 95 100 105 110 113 116 119 122 125 128 131 134 137 140 143 146 149 152 155 158 161 164 167 170+0x720
      - series: crema_writes_total{instance="b:7980", job="crema"}
        values: 80 85 90 95 100 105 stale _x740
      - series: crema_writes_total{instance="c:7980", job="crema"}
        values: 80 85 90 95 100 105 stale _x740
      - series: crema_writes_total{instance="d:7980", job="crema"}
        values: 40 45 50 55 60 65 70 73 76 79 82 85 88 91 94 97 100 103 106 109 112 115 118 121 124 127 130+0x720
      - series: up{instance="a:7980", job="crema"}
        values: 1+0x746
      - series: up{instance="b:7980", job="crema"}
        values: 1+0x5 0+0x740
      - series: up{instance="c:7980", job="crema"}
        values: 1+0x5 0+0x740
      - series: up{instance="d:7980", job="crema"}
        values: 1+0x746
    promql_expr_test:
      # The loss is at 30 s.
      - expr: count by (alertname) (ALERTS{alertstate="firing"})
        eval_time: 1m
        exp_samples:
          - labels: '{alertname="CremaNoQuorum"}'
            value: 1
          - labels: '{alertname="CremaNobodyReady"}'
            value: 1
      # One for each node that is gone, and for each that lives.
      - expr: count by (alertname) (ALERTS{alertstate="firing"})
        eval_time: 2m
        exp_samples:
          - labels: '{alertname="CremaNoQuorum"}'
            value: 1
          - labels: '{alertname="CremaNobodyReady"}'
            value: 1
          - labels: '{alertname="CremaNodeDown"}'
            value: 2
          - labels: '{alertname="CremaNodeNotReady"}'
            value: 2
      # It does not go away by itself.
      - expr: count by (alertname) (ALERTS{alertstate="firing"})
        eval_time: 30m
        exp_samples:
          - labels: '{alertname="CremaNoQuorum"}'
            value: 1
          - labels: '{alertname="CremaNobodyReady"}'
            value: 1
          - labels: '{alertname="CremaNodeDown"}'
            value: 2
          - labels: '{alertname="CremaNodeNotReady"}'
            value: 2
          - labels: '{alertname="CremaMemberMissing"}'
            value: 1
