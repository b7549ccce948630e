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
      - series: crema_cluster_machines{instance="a:7980", job="crema"}
        values: _ 3+0x3 4+0x728
      - series: crema_cluster_machines{instance="b:7980", job="crema"}
        values: _ 3+0x3 4+0x728
      - series: crema_cluster_machines{instance="c:7980", job="crema"}
        values: _ 3+0x3 4+0x728
      - series: crema_cluster_machines{instance="d:7980", job="crema"}
        values: _x5 4+0x728
      - series: crema_cluster_map_version{instance="a:7980", job="crema"}
        values: _ 1+0x3 2+0x1 3+0x726
      - series: crema_cluster_map_version{instance="b:7980", job="crema"}
        values: _ 1+0x3 2+0x1 3+0x726
      - series: crema_cluster_map_version{instance="c:7980", job="crema"}
        values: _ 1+0x3 2+0x1 3+0x726
      - series: crema_cluster_map_version{instance="d:7980", job="crema"}
        values: _x5 2+0x1 3+0x726
      - series: crema_process_max_fds{instance="a:7980", job="crema"}
        values: _ 20000+0x732
      - series: crema_process_max_fds{instance="b:7980", job="crema"}
        values: _ 20000+0x732
      - series: crema_process_max_fds{instance="c:7980", job="crema"}
        values: _ 20000+0x732
      - series: crema_process_max_fds{instance="d:7980", job="crema"}
        values: _x5 20000+0x728
      - series: crema_process_open_fds{instance="a:7980", job="crema"}
        values: _ 39 40+0x2 42+0x728
      - series: crema_process_open_fds{instance="b:7980", job="crema"}
        values: _ 39 40+0x2 41 42+0x727
      - series: crema_process_open_fds{instance="c:7980", job="crema"}
        values: _ 39 40+0x2 41 42+0x727
      - series: crema_process_open_fds{instance="d:7980", job="crema"}
        values: _x5 39 42+0x727
      - series: crema_process_start_time_seconds{instance="a:7980", job="crema"}
        values: _ 1798681737+0x732
      - series: crema_process_start_time_seconds{instance="b:7980", job="crema"}
        values: _ 1798681737+0x732
      - series: crema_process_start_time_seconds{instance="c:7980", job="crema"}
        values: _ 1798681737+0x732
      - series: crema_process_start_time_seconds{instance="d:7980", job="crema"}
        values: _x5 1798681757+0x728
      - series: crema_ready{instance="a:7980", job="crema"}
        values: _ 1+0x732
      - series: crema_ready{instance="b:7980", job="crema"}
        values: _ 1+0x732
      - series: crema_ready{instance="c:7980", job="crema"}
        values: _ 1+0x732
      - series: crema_ready{instance="d:7980", job="crema"}
        values: _x5 1+0x728
      - series: up{instance="a:7980", job="crema"}
        values: 0 1+0x732
      - series: up{instance="b:7980", job="crema"}
        values: 0 1+0x732
      - series: up{instance="c:7980", job="crema"}
        values: 0 1+0x732
      - series: up{instance="d:7980", job="crema"}
        values: _x4 0 1+0x728
    promql_expr_test:
      # At no time in this hour.
      - expr: max_over_time(ALERTS{alertstate="firing"}[1h])
        eval_time: 59m
        exp_samples: []
  - name: A lost majority
    interval: 5s
    input_series:
      - series: crema_cluster_machines{instance="a:7980", job="crema"}
        values: 4+0x732
      - series: crema_cluster_machines{instance="b:7980", job="crema"}
        values: 4+0x5 stale _x726
      - series: crema_cluster_machines{instance="c:7980", job="crema"}
        values: 4+0x5 stale _x726
      - series: crema_cluster_machines{instance="d:7980", job="crema"}
        values: 4+0x732
      - series: crema_cluster_map_version{instance="a:7980", job="crema"}
        values: 3+0x732
      - series: crema_cluster_map_version{instance="b:7980", job="crema"}
        values: 3+0x5 stale _x726
      - series: crema_cluster_map_version{instance="c:7980", job="crema"}
        values: 3+0x5 stale _x726
      - series: crema_cluster_map_version{instance="d:7980", job="crema"}
        values: 3+0x732
      - series: crema_problems{instance="a:7980", job="crema", kind="few-copies",severity="warning",node=""}
        values: _x6 1+0x726
      - series: crema_problems{instance="a:7980", job="crema", kind="member-down",severity="warning",node="b"}
        values: _x6 1+0x726
      - series: crema_problems{instance="a:7980", job="crema", kind="member-down",severity="warning",node="c"}
        values: _x6 1+0x726
      - series: crema_problems{instance="a:7980", job="crema", kind="no-leader",severity="warning",node=""}
        values: _x6 1+0x1 stale _x724
      - series: crema_problems{instance="a:7980", job="crema", kind="no-quorum",severity="critical",node=""}
        values: _x6 2+0x726
      - series: crema_problems{instance="d:7980", job="crema", kind="few-copies",severity="warning",node=""}
        values: _x7 1+0x725
      - series: crema_problems{instance="d:7980", job="crema", kind="member-down",severity="warning",node="b"}
        values: _x7 1+0x725
      - series: crema_problems{instance="d:7980", job="crema", kind="member-down",severity="warning",node="c"}
        values: _x7 1+0x725
      - series: crema_problems{instance="d:7980", job="crema", kind="no-quorum",severity="critical",node=""}
        values: _x7 2+0x725
      - series: crema_process_max_fds{instance="a:7980", job="crema"}
        values: 20000+0x732
      - series: crema_process_max_fds{instance="b:7980", job="crema"}
        values: 20000+0x5 stale _x726
      - series: crema_process_max_fds{instance="c:7980", job="crema"}
        values: 20000+0x5 stale _x726
      - series: crema_process_max_fds{instance="d:7980", job="crema"}
        values: 20000+0x732
      - series: crema_process_open_fds{instance="a:7980", job="crema"}
        values: 42+0x5 39 38+0x725
      - series: crema_process_open_fds{instance="b:7980", job="crema"}
        values: 42+0x5 stale _x726
      - series: crema_process_open_fds{instance="c:7980", job="crema"}
        values: 42+0x5 stale _x726
      - series: crema_process_open_fds{instance="d:7980", job="crema"}
        values: 42+0x5 38 40 39 38+0x723
      - series: crema_process_start_time_seconds{instance="a:7980", job="crema"}
        values: 1798681737+0x732
      - series: crema_process_start_time_seconds{instance="b:7980", job="crema"}
        values: 1798681737+0x5 stale _x726
      - series: crema_process_start_time_seconds{instance="c:7980", job="crema"}
        values: 1798681737+0x5 stale _x726
      - series: crema_process_start_time_seconds{instance="d:7980", job="crema"}
        values: 1798681757+0x732
      - series: crema_ready{instance="a:7980", job="crema"}
        values: 1+0x5 0+0x726
      - series: crema_ready{instance="b:7980", job="crema"}
        values: 1+0x5 stale _x726
      - series: crema_ready{instance="c:7980", job="crema"}
        values: 1+0x5 stale _x726
      - series: crema_ready{instance="d:7980", job="crema"}
        values: 1+0x5 0+0x726
      - series: up{instance="a:7980", job="crema"}
        values: 1+0x732
      - series: up{instance="b:7980", job="crema"}
        values: 1+0x5 0+0x726
      - series: up{instance="c:7980", job="crema"}
        values: 1+0x5 0+0x726
      - series: up{instance="d:7980", job="crema"}
        values: 1+0x732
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
          - labels: '{alertname="CremaFewCopies"}'
            value: 1
