# Unit tests of the alert rules: promtool test rules deploy/monitoring/alerts.test.yaml
# Each case lists all alerts that fire after 65 minutes.
rule_files: [../helm/queen-ts/files/alerts.yaml]
evaluation_interval: 1m
tests:
  - name: a healthy cluster fires nothing
    interval: 1m
    input_series:
      - series: 'queen_raft_is_leader{job="queen", instance="a"}'
        values: 1x70
      - series: 'queen_raft_is_leader{job="queen", instance="b"}'
        values: 0x70
      - series: 'queen_raft_can_commit{job="queen", instance="a"}'
        values: 1x70
      - series: 'queen_raft_can_commit{job="queen", instance="b"}'
        values: 0x70
      - series: 'queen_raft_voters{job="queen", instance="a"}'
        values: 4x70
      - series: 'queen_raft_tolerated_failures{job="queen", instance="a"}'
        values: 1x70
      - series: 'queen_raft_tolerated_failures{job="queen", instance="b"}'
        values: 0x70
      - series: 'up{job="queen", instance="a"}'
        values: 1x70
      - series: 'queen_cluster_member_supported_version{job="queen", instance="a", node="1"}'
        values: 2x70
      - series: 'queen_uptime_seconds{job="queen", instance="a"}'
        values: 0+60x70
      - series: 'queen_raft_term{job="queen", instance="a"}'
        values: 2x30 3x40
      - series: 'queen_raft_index{job="queen", instance="a", kind="committed"}'
        values: 0+100x70
      - series: 'queen_raft_index{job="queen", instance="b", kind="applied"}'
        values: 0+99x70
      - series: 'queen_disk_used_bytes{job="queen", instance="a"}'
        values: 70x70
      - series: 'queen_disk_free_bytes{job="queen", instance="a"}'
        values: 30x70
      - series: 'queen_raft_storage_full{job="queen", instance="a"}'
        values: 0x70
      - series: 'queen_raft_log_fsync_seconds_bucket{job="queen", instance="a", le="0.01"}'
        values: 0+10x70
      - series: 'queen_raft_log_fsync_seconds_bucket{job="queen", instance="a", le="+Inf"}'
        values: 0+10x70
      - series: 'queen_http_refused_total{job="queen", instance="a", code="bad_request"}'
        values: 0+5x70
      - series: 'queen_checkpoints_total{job="queen", instance="a", outcome="finished"}'
        values: 0+1x70
      - series: 'queen_raft_digest_checks_total{job="queen", instance="a", result="match"}'
        values: 0+1x70
      - series: 'queen_state_used_ratio{job="queen", instance="a"}'
        values: 0.7x70
      - series: 'queen_job_results_lost_total{job="queen", instance="a"}'
        values: 0x70
      - series: 'process_open_fds{job="queen", instance="a"}'
        values: 70x70
      - series: 'process_max_fds{job="queen", instance="a"}'
        values: 100x70
      - series: 'queen_tls_certificate_expiry_timestamp_seconds{job="queen", instance="a"}'
        values: 9000000x70
      - series: 'queen_queue_dead_lettered_total{job="queen", instance="a", queue="q"}'
        values: 4x70
      - series: 'queen_metrics_series_dropped{job="queen", instance="a", kind="groups"}'
        values: 0x70
      - series: 'queen_consumer_group_lag_seconds{job="queen", instance="a", queue="q", group="g"}'
        values: 3x70
      - series: 'queen_numbers_used_ratio{job="queen", instance="a", kind="partition"}'
        values: 0.4x70
      - series: 'queen_partitions_used_ratio{job="queen", instance="a"}'
        values: 0.5x70
      # A follower that is cut off reports a stale lag.
      - series: 'queen_consumer_group_lag_seconds{job="queen", instance="b", queue="q", group="g"}'
        values: 0+60x70
    promql_expr_test:
      - expr: count by (alertname, group) (ALERTS{alertstate="firing"})
        eval_time: 65m
        exp_samples: []
  - name: faults of the cluster
    interval: 1m
    input_series:
      - series: 'up{job="queen", instance="c"}'
        values: 0x70
      - series: 'queen_raft_is_leader{job="queen", instance="a"}'
        values: 0x70
      - series: 'queen_raft_term{job="queen", instance="a"}'
        values: 1+1x70
      - series: 'queen_raft_digest_checks_total{job="queen", instance="a", result="mismatch"}'
        values: 0+1x70
      - series: 'queen_raft_index{job="queen", instance="a", kind="committed"}'
        values: 0+1000x70
      - series: 'queen_raft_index{job="queen", instance="b", kind="applied"}'
        values: 5x70
      - series: 'queen_numbers_used_ratio{job="queen", instance="a", kind="partition"}'
        values: 0.6x70
      - series: 'queen_partitions_used_ratio{job="queen", instance="a"}'
        values: 0.7x70
      - series: 'queen_ephemeral_wipes_total{job="queen", instance="a"}'
        values: 0x60 1x10
      - series: 'queen_backup_restorable_timestamp_seconds{job="queen", instance="a"}'
        values: 0+60x55 0x14
      - series: 'queen_store_repairs_total{job="queen", instance="a"}'
        values: 0x60 1x10
      - series: 'queen_internal_errors_total{job="queen", instance="a", site="command"}'
        values: 0x60 1x10
    promql_expr_test:
      - expr: count by (alertname, group) (ALERTS{alertstate="firing"})
        eval_time: 65m
        exp_samples:
          - { labels: '{alertname="QueenNodeDown"}', value: 1 }
          - { labels: '{alertname="QueenNoLeader"}', value: 1 }
          - { labels: '{alertname="QueenFrequentElections"}', value: 1 }
          - { labels: '{alertname="QueenStateDiverged"}', value: 1 }
          - { labels: '{alertname="QueenNumbersRunningOut"}', value: 1 }
          - { labels: '{alertname="QueenPartitionsRunningOut"}', value: 1 }
          - { labels: '{alertname="QueenReplicaBehind"}', value: 1 }
          - { labels: '{alertname="QueenInternalError"}', value: 1 }
          - { labels: '{alertname="QueenBackupBehind"}', value: 1 }
          - { labels: '{alertname="QueenSegmentDamaged"}', value: 1 }
          - { labels: '{alertname="QueenEphemeralMessagesLost"}', value: 1 }
  - name: a leader without a majority that has its log
    interval: 1m
    input_series:
      - series: 'up{job="queen", instance="a"}'
        values: 1x70
      - series: 'queen_raft_is_leader{job="queen", instance="a"}'
        values: 1x70
      - series: 'queen_raft_can_commit{job="queen", instance="a"}'
        values: 0x70
      - series: 'queen_raft_voters{job="queen", instance="a"}'
        values: 3x70
      - series: 'queen_raft_tolerated_failures{job="queen", instance="a"}'
        values: 0x70
    promql_expr_test:
      - expr: count by (alertname, group) (ALERTS{alertstate="firing"})
        eval_time: 65m
        exp_samples:
          - { labels: '{alertname="QueenCannotCommit"}', value: 1 }
          - { labels: '{alertname="QueenToleranceReduced"}', value: 1 }
  - name: resources of a node
    interval: 1m
    input_series:
      - series: 'up{job="queen", instance="a"}'
        values: 1x70
      - series: 'queen_disk_used_bytes{job="queen", instance="a"}'
        values: 90x70
      - series: 'queen_disk_free_bytes{job="queen", instance="a"}'
        values: 10x70
      - series: 'queen_raft_storage_full{job="queen", instance="a"}'
        values: 1x70
      - series: 'queen_raft_log_fsync_seconds_bucket{job="queen", instance="a", le="0.25"}'
        values: 0x70
      - series: 'queen_raft_log_fsync_seconds_bucket{job="queen", instance="a", le="0.5"}'
        values: 0+10x70
      - series: 'queen_raft_log_fsync_seconds_bucket{job="queen", instance="a", le="+Inf"}'
        values: 0+10x70
      - series: 'queen_http_refused_total{job="queen", instance="a", code="overloaded"}'
        values: 0+5x70
      - series: 'queen_checkpoints_total{job="queen", instance="a", outcome="failed"}'
        values: 0+1x70
      - series: 'queen_state_used_ratio{job="queen", instance="a"}'
        values: 0.85x70
      - series: 'queen_job_results_lost_total{job="queen", instance="a"}'
        values: 0+1x70
      - series: 'process_open_fds{job="queen", instance="a"}'
        values: 90x70
      - series: 'process_max_fds{job="queen", instance="a"}'
        values: 100x70
      - series: 'queen_tls_certificate_expiry_timestamp_seconds{job="queen", instance="a"}'
        values: 86400x70
      - series: 'queen_metrics_series_dropped{job="queen", instance="a", kind="groups"}'
        values: 5x70
    promql_expr_test:
      - expr: count by (alertname, group) (ALERTS{alertstate="firing"})
        eval_time: 65m
        exp_samples:
          - { labels: '{alertname="QueenDiskFilling"}', value: 1 }
          - { labels: '{alertname="QueenRejectsPushes"}', value: 1 }
          - { labels: '{alertname="QueenSlowDisk"}', value: 1 }
          - { labels: '{alertname="QueenOverloaded"}', value: 1 }
          - { labels: '{alertname="QueenCheckpointFailed"}', value: 1 }
          - { labels: '{alertname="QueenStateBudgetFilling"}', value: 1 }
          - { labels: '{alertname="QueenJobResultsLost"}', value: 1 }
          - { labels: '{alertname="QueenFilesRunningOut"}', value: 1 }
          - { labels: '{alertname="QueenCertificateExpiring"}', value: 1 }
          - { labels: '{alertname="QueenSeriesDropped"}', value: 1 }
  - name: group g is gone, h is slow, and k waits for delayed messages
    interval: 1m
    input_series:
      - series: 'up{job="queen", instance="a"}'
        values: 1x70
      - series: 'queen_raft_is_leader{job="queen", instance="a"}'
        values: 1x70
      - series: 'queen_raft_is_leader{job="queen", instance="b"}'
        values: 0x70
      - series: 'queen_consumer_group_lag_seconds{job="queen", instance="a", queue="q", group="g"}'
        values: 0+60x70
      - series: 'queen_consumer_group_inflight_messages{job="queen", instance="a", queue="q", group="g"}'
        values: 0x70
      - series: 'queen_consumer_group_waiting_consumers{job="queen", instance="a", queue="q", group="g"}'
        values: 0x70
      - series: 'queen_consumer_group_lag_seconds{job="queen", instance="a", queue="q", group="h"}'
        values: 400x70
      - series: 'queen_consumer_group_inflight_messages{job="queen", instance="a", queue="q", group="h"}'
        values: 5x70
      - series: 'queen_consumer_group_waiting_consumers{job="queen", instance="a", queue="q", group="h"}'
        values: 0x70
      - series: 'queen_consumer_group_lag_seconds{job="queen", instance="a", queue="q", group="parents"}'
        values: 0+60x70
      - series: 'queen_consumer_group_lag_without_parents_seconds{job="queen", instance="a", queue="q", group="parents"}'
        values: 0x70
      - series: 'queen_consumer_group_inflight_messages{job="queen", instance="a", queue="q", group="parents"}'
        values: 0x70
      - series: 'queen_consumer_group_waiting_consumers{job="queen", instance="a", queue="q", group="parents"}'
        values: 0x70
      - series: 'queen_consumer_group_lag_seconds{job="queen", instance="a", queue="q", group="k"}'
        values: 200x70
      - series: 'queen_consumer_group_inflight_messages{job="queen", instance="a", queue="q", group="k"}'
        values: 0x70
      - series: 'queen_consumer_group_waiting_consumers{job="queen", instance="a", queue="q", group="k"}'
        values: 2x70
      - series: 'queen_kafka_group_lag_messages{job="queen", instance="a", queue="q", group="dead"}'
        values: 5+1x70
      - series: 'queen_kafka_group_members{job="queen", instance="a", group="dead"}'
        values: 0x70
      - series: 'queen_kafka_group_lag_messages{job="queen", instance="a", queue="q", group="busy"}'
        values: 5x70
      - series: 'queen_kafka_group_members{job="queen", instance="a", group="busy"}'
        values: 1x70
      - series: 'queen_kafka_group_lag_messages{job="queen", instance="a", queue="q", group="done"}'
        values: 0x70
      - series: 'queen_kafka_group_members{job="queen", instance="a", group="done"}'
        values: 0x70
      - series: 'queen_kafka_group_lag_messages{job="queen", instance="a", queue="q", group="assigned"}'
        values: 900-9x70
      - series: 'queen_kafka_group_members{job="queen", instance="a", group="assigned"}'
        values: 0x70
      - series: 'queen_pop_retention_hold_bytes{job="queen", instance="a", queue="q", group="h", partition="p", offset="0"}'
        values: 160000000x70
      - series: 'queen_failed_partitions{job="queen", instance="a", queue="q", group="g"}'
        values: 2x70
      - series: 'queen_pop_oldest_unsettled_seconds{job="queen", instance="a", queue="q", group="h"}'
        values: 0+60x70
      - series: 'queen_queue_dead_lettered_total{job="queen", instance="a", queue="q"}'
        values: 0x60 1x10
    promql_expr_test:
      - expr: count by (alertname, group) (ALERTS{alertstate="firing"})
        eval_time: 65m
        exp_samples:
          - { labels: '{alertname="QueenConsumerLagging", group="g"}', value: 1 }
          - { labels: '{alertname="QueenConsumerLagging", group="h"}', value: 1 }
          - { labels: '{alertname="QueenNoConsumer", group="g"}', value: 1 }
          - { labels: '{alertname="QueenNoKafkaConsumer", group="dead"}', value: 1 }
          - { labels: '{alertname="QueenPopModeMessageStuck", group="h"}', value: 1 }
          - { labels: '{alertname="QueenRetentionHeld", group="h"}', value: 1 }
          - { labels: '{alertname="QueenPartitionFailed", group="g"}', value: 1 }
          - { labels: '{alertname="QueenNewDeadLetters"}', value: 1 }
  - name: every node is down
    interval: 1m
    input_series:
      - series: 'up{job="queen", instance="a"}'
        values: 1x30 0x40
      - series: 'queen_raft_is_leader{job="queen", instance="a"}'
        values: 1x30 stale
    promql_expr_test:
      - expr: count by (alertname, group) (ALERTS{alertstate="firing"})
        eval_time: 65m
        exp_samples:
          - { labels: '{alertname="QueenNodeDown"}', value: 1 }
          - { labels: '{alertname="QueenNoLeader"}', value: 1 }
  - name: every pod is gone
    interval: 1m
    input_series:
      - series: 'up{job="queen", instance="a"}'
        values: 1x30 stale
    promql_expr_test:
      - expr: count by (alertname, group) (ALERTS{alertstate="firing"})
        eval_time: 65m
        exp_samples:
          - { labels: '{alertname="QueenNoTargets"}', value: 1 }
  - name: one pod is pending
    interval: 1m
    input_series:
      - series: 'up{job="queen", instance="a"}'
        values: 1x70
      - series: 'queen_raft_is_leader{job="queen", instance="a"}'
        values: 1x70
      - series: 'queen_cluster_member_supported_version{job="queen", instance="a", node="1"}'
        values: 2x70
      - series: 'queen_cluster_member_supported_version{job="queen", instance="a", node="2"}'
        values: 0x70
    promql_expr_test:
      - expr: count by (alertname, group) (ALERTS{alertstate="firing"})
        eval_time: 65m
        exp_samples:
          - { labels: '{alertname="QueenMemberMissing"}', value: 1 }
  - name: a new queue has a dead letter at its first scrape
    interval: 1m
    input_series:
      - series: 'up{job="queen", instance="a"}'
        values: 1x70
      - series: 'queen_queue_dead_lettered_total{job="queen", instance="a", queue="q"}'
        values: _x60 1x10
    promql_expr_test:
      - expr: count by (alertname, group) (ALERTS{alertstate="firing"})
        eval_time: 65m
        exp_samples:
          - { labels: '{alertname="QueenNewDeadLetters"}', value: 1 }
  - name: a new node has counted before its first scrape
    interval: 1m
    input_series:
      - series: 'up{job="queen", instance="a"}'
        values: _x60 1x10
      - series: 'queen_uptime_seconds{job="queen", instance="a"}'
        values: _x60 10+60x10
      - series: 'queen_queue_dead_lettered_total{job="queen", instance="a", queue="q"}'
        values: _x60 1x10
      - series: 'queen_ephemeral_wipes_total{job="queen", instance="a"}'
        values: _x60 1x10
      - series: 'queen_checkpoints_total{job="queen", instance="a", outcome="failed"}'
        values: _x60 1x10
      - series: 'queen_raft_digest_checks_total{job="queen", instance="a", result="mismatch"}'
        values: _x60 1x10
      - series: 'queen_job_results_lost_total{job="queen", instance="a"}'
        values: _x60 3x10
    promql_expr_test:
      - expr: count by (alertname, group) (ALERTS{alertstate="firing"})
        eval_time: 65m
        exp_samples:
          - { labels: '{alertname="QueenJobResultsLost"}', value: 1 }
          - { labels: '{alertname="QueenNewDeadLetters"}', value: 1 }
          - { labels: '{alertname="QueenEphemeralMessagesLost"}', value: 1 }
          - { labels: '{alertname="QueenCheckpointFailed"}', value: 1 }
          - { labels: '{alertname="QueenStateDiverged"}', value: 1 }
  - name: time stamps are ahead of one clock, behind another, near a third, and were caught up with a fourth
    interval: 1m
    input_series:
      - series: 'up{job="queen", instance="a"}'
        values: 1x70
      - series: 'queen_cluster_clock_offset_seconds{job="queen", instance="a"}'
        values: 86400x70
      - series: 'queen_cluster_clock_offset_seconds{job="queen", instance="b"}'
        values: -61x70
      - series: 'queen_cluster_clock_offset_seconds{job="queen", instance="c"}'
        values: 59x70
      - series: 'queen_cluster_clock_offset_seconds{job="queen", instance="d"}'
        values: 0x63 -7200x1 0x5
    promql_expr_test:
      - expr: count by (alertname, instance) (ALERTS{alertstate="firing"})
        eval_time: 65m
        exp_samples:
          - { labels: '{alertname="QueenClockWrong", instance="a"}', value: 1 }
          - { labels: '{alertname="QueenClockWrong", instance="b"}', value: 1 }
  - name: a schedule keeps failing
    interval: 1m
    input_series:
      - series: 'up{job="queen", instance="a"}'
        values: 1x10
      - series: 'queen_schedules{job="queen", instance="a", state="failing"}'
        values: 0 1x9
      - series: 'queen_schedules{job="queen", instance="a", state="active"}'
        values: 5x10
    promql_expr_test:
      - expr: count by (alertname) (ALERTS{alertstate="firing"})
        eval_time: 7m
        exp_samples:
          - { labels: '{alertname="QueenScheduleFailing"}', value: 1 }
  - name: a route stalls, and its messages expire
    interval: 1m
    input_series:
      - series: 'up{job="queen", instance="a"}'
        values: 1x10
      - series: 'queen_routes{job="queen", instance="a", state="stalled"}'
        values: 0 1x9
      - series: 'queen_route_missed_messages{job="queen", instance="a", reason="expired"}'
        values: 0x4 3x5
    promql_expr_test:
      - expr: count by (alertname) (ALERTS{alertstate="firing"})
        eval_time: 7m
        exp_samples:
          - { labels: '{alertname="QueenRouteStalled"}', value: 1 }
          - { labels: '{alertname="QueenRouteMissedMessages"}', value: 1 }
  - name: a Kafka address is shared, for long on one member and briefly on another
    interval: 1m
    input_series:
      - series: 'up{job="queen", instance="a"}'
        values: 1x70
      - series: 'queen_kafka_address_conflicts{job="queen", instance="a"}'
        values: 1x70
      - series: 'queen_kafka_address_conflicts{job="queen", instance="b"}'
        values: 0x62 1x7
      - series: 'queen_kafka_address_conflicts{job="queen", instance="c"}'
        values: 0x70
    promql_expr_test:
      - expr: count by (alertname, instance) (ALERTS{alertstate="firing"})
        eval_time: 65m
        exp_samples:
          - { labels: '{alertname="QueenKafkaAddressConflict", instance="a"}', value: 1 }
  - name: a new Prometheus finds old dead letters
    interval: 1m
    input_series:
      - series: 'up{job="queen", instance="a"}'
        values: _x60 1x10
      - series: 'queen_uptime_seconds{job="queen", instance="a"}'
        values: _x60 90000+60x10
      - series: 'queen_queue_dead_lettered_total{job="queen", instance="a", queue="q"}'
        values: _x60 1x10
    promql_expr_test:
      - expr: count by (alertname, group) (ALERTS{alertstate="firing"})
        eval_time: 65m
        exp_samples: []
  - name: a continuous backup that is expected has never succeeded
    interval: 1m
    input_series:
      - series: 'job:backup_expected{job="queen-never"}'
        values: 1x70
      - series: 'queen_backup_restorable_timestamp_seconds{job="queen-never", instance="a"}'
        values: 0x70
      - series: 'job:backup_expected{job="queen-sound"}'
        values: 1x70
      - series: 'queen_backup_restorable_timestamp_seconds{job="queen-sound", instance="a"}'
        values: 0x70
      - series: 'queen_backup_restorable_timestamp_seconds{job="queen-sound", instance="b"}'
        values: 0+60x70
      - series: 'queen_backup_restorable_timestamp_seconds{job="queen-without", instance="a"}'
        values: 0x70
    promql_expr_test:
      - expr: count by (alertname, job) (ALERTS{alertstate="firing", alertname=~".*Backup.*"})
        eval_time: 65m
        exp_samples:
          - { labels: '{alertname="QueenBackupMissing", job="queen-never"}', value: 1 }
  - name: a scheduled backup has never succeeded, or not since its last start
    interval: 1m
    input_series:
      - series: 'kube_cronjob_status_last_schedule_time{namespace="never", cronjob="queen-backup"}'
        values: 10x190
      - series: 'kube_cronjob_status_last_schedule_time{namespace="once", cronjob="queen-backup"}'
        values: 10x190
      - series: 'kube_cronjob_status_last_successful_time{namespace="once", cronjob="queen-backup"}'
        values: 5x190
      - series: 'kube_cronjob_status_last_schedule_time{namespace="sound", cronjob="queen-backup"}'
        values: 10x190
      - series: 'kube_cronjob_status_last_successful_time{namespace="sound", cronjob="queen-backup"}'
        values: 20x190
    promql_expr_test:
      - expr: count by (alertname, namespace) (ALERTS{alertstate="firing", alertname=~".*Backup.*"})
        eval_time: 185m
        exp_samples:
          - { labels: '{alertname="QueenBackupJobFailing", namespace="never"}', value: 1 }
          - { labels: '{alertname="QueenBackupJobFailing", namespace="once"}', value: 1 }
  - name: a standby has no leader, and alerts only when it is behind or its source is back
    interval: 1m
    input_series:
      - series: 'up{job="queen", namespace="sound"}'
        values: 1x70
      - series: 'queen_raft_is_leader{job="queen", namespace="sound"}'
        values: 0x70
      - series: 'queen_link_role{job="queen", namespace="sound", role="standby"}'
        values: 1x70
      - series: 'queen_link_lag_seconds{job="queen", namespace="sound"}'
        values: 1x70
      - series: 'queen_link_lag_seconds{job="queen", namespace="behind"}'
        values: 31x70
      - series: 'queen_link_failing{job="queen", namespace="failing"}'
        values: 1x70
      - series: 'queen_link_source_writable{job="queen", namespace="both"}'
        values: 1x70
    promql_expr_test:
      - expr: count by (alertname, namespace) (ALERTS{alertstate="firing"})
        eval_time: 65m
        exp_samples:
          - { labels: '{alertname="QueenStandbyBehind", namespace="behind"}', value: 1 }
          - { labels: '{alertname="QueenStandbyBehind", namespace="failing"}', value: 1 }
          - { labels: '{alertname="QueenBothSitesWritable", namespace="both"}', value: 1 }
