# Prometheus alert rules. They cover every job whose name contains "queen"; the chart narrows that to
# its release. Each `runbook` is a section in the repository's docs.
# `increase` misses what a node counted before its first scrape, so rules on rare events also look at
# the counters of a node that has just started.
groups:
  - name: queen-ts
    rules:
      - alert: QueenNodeDown
        expr: |
          up{job=~".*queen.*"} == 0
        for: 2m
        labels: { severity: warning }
        annotations:
          summary: '{{ $labels.instance }} cannot be scraped'
          runbook: docs/operating/runbook.md#queennodedown
      # A pod that is gone or pending is no target, so it has no `up` of 0.
      - alert: QueenMemberMissing
        expr: |
          count by (namespace, job) (
            queen_cluster_member_supported_version{job=~".*queen.*"}
            and on (namespace, job, instance) queen_raft_is_leader{job=~".*queen.*"} == 1
          ) > count by (namespace, job) (up{job=~".*queen.*"})
        for: 5m
        labels: { severity: warning }
        annotations:
          summary: '{{ $labels.job }} has more members than Prometheus has targets'
          runbook: docs/operating/runbook.md#queenmembermissing
      - alert: QueenNoTargets
        expr: |
          absent(up{job=~".*queen.*"})
        for: 2m
        labels: { severity: critical }
        annotations:
          summary: 'Prometheus knows no node of Queen TS'
          runbook: docs/operating/runbook.md#queennotargets
      # While every node is down, the sum is empty instead of 0.
      - alert: QueenNoLeader
        expr: |
          sum by (namespace, job) (queen_raft_is_leader{job=~".*queen.*"}) == 0
            unless on (namespace, job) queen_link_role{job=~".*queen.*", role="standby"} == 1
          or max by (namespace, job) (up{job=~".*queen.*"}) == 0
        for: 1m
        labels: { severity: critical }
        annotations:
          summary: '{{ $labels.job }} has no leader'
          runbook: docs/operating/runbook.md#queennoleader
      - alert: QueenCannotCommit
        expr: |
          max by (namespace, job) (queen_raft_can_commit{job=~".*queen.*"}) == 0
            and on (namespace, job) queen_raft_is_leader{job=~".*queen.*"} == 1
        for: 1m
        labels: { severity: critical }
        annotations:
          summary: '{{ $labels.job }} has a leader, but no majority that can store a write'
          runbook: docs/operating/runbook.md#queencannotcommit
      # A node that is cut off knows less than the others, and reports too little.
      - alert: QueenToleranceReduced
        expr: |
          max by (namespace, job) (queen_raft_tolerated_failures{job=~".*queen.*"})
            < floor((max by (namespace, job) (queen_raft_voters{job=~".*queen.*"}) - 1) / 2)
        for: 5m
        labels: { severity: warning }
        annotations:
          summary: '{{ $labels.job }} survives the failure of only {{ $value }} members'
          runbook: docs/operating/runbook.md#queentolerancereduced
      - alert: QueenStateDiverged
        expr: |
          increase(queen_raft_digest_checks_total{job=~".*queen.*", result="mismatch"}[10m]) > 0
          or queen_raft_digest_checks_total{job=~".*queen.*", result="mismatch"} > 0
            and on (namespace, job, instance) queen_uptime_seconds{job=~".*queen.*"} < 600
        labels: { severity: critical }
        annotations:
          summary: 'The state of {{ $labels.instance }} differs from that of a voter'
          runbook: docs/operating/runbook.md#queenstatediverged
      - alert: QueenFrequentElections
        expr: |
          max by (namespace, job) (changes(queen_raft_term{job=~".*queen.*"}[10m])) > 3
        labels: { severity: warning }
        annotations:
          summary: '{{ $labels.job }} keeps electing leaders'
          runbook: docs/operating/runbook.md#queenfrequentelections
      - alert: QueenReplicaBehind
        expr: |
          max by (namespace, job) (queen_raft_index{job=~".*queen.*", kind="committed"})
            - on (namespace, job) group_right () queen_raft_index{job=~".*queen.*", kind="applied"} > 10000
        for: 5m
        labels: { severity: warning }
        annotations:
          summary: '{{ $labels.instance }} is {{ $value | humanize }} entries behind'
          runbook: docs/operating/runbook.md#queenreplicabehind
      - alert: QueenDiskFilling
        expr: |
          queen_disk_used_bytes{job=~".*queen.*"}
            / (queen_disk_used_bytes{job=~".*queen.*"} + queen_disk_free_bytes{job=~".*queen.*"}) > 0.75
        for: 10m
        labels: { severity: warning }
        annotations:
          summary: 'The disk of {{ $labels.instance }} is {{ $value | humanizePercentage }} full'
          runbook: docs/operating/runbook.md#queendiskfilling
      - alert: QueenRejectsPushes
        expr: |
          max by (namespace, job) (queen_raft_storage_full{job=~".*queen.*"}) == 1
        labels: { severity: critical }
        annotations:
          summary: '{{ $labels.job }} refuses pushes because a disk is nearly full'
          runbook: docs/operating/runbook.md#queenrejectspushes
      - alert: QueenSlowDisk
        expr: |
          histogram_quantile(0.99, rate(queen_raft_log_fsync_seconds_bucket{job=~".*queen.*"}[5m])) > 0.25
        for: 10m
        labels: { severity: warning }
        annotations:
          summary: 'Log writes on {{ $labels.instance }} take {{ $value | humanizeDuration }}'
          runbook: docs/operating/runbook.md#queenslowdisk
      - alert: QueenOverloaded
        expr: |
          rate(queen_http_refused_total{job=~".*queen.*", code="overloaded"}[5m]) > 0
        for: 10m
        labels: { severity: warning }
        annotations:
          summary: '{{ $labels.instance }} refuses requests as overloaded'
          runbook: docs/operating/runbook.md#queenoverloaded
      - alert: QueenCheckpointFailed
        expr: |
          increase(queen_checkpoints_total{job=~".*queen.*", outcome="failed"}[15m]) > 0
          or queen_checkpoints_total{job=~".*queen.*", outcome="failed"} > 0
            and on (namespace, job, instance) queen_uptime_seconds{job=~".*queen.*"} < 900
        labels: { severity: warning }
        annotations:
          summary: '{{ $labels.instance }} cannot write checkpoints'
          runbook: docs/operating/runbook.md#queencheckpointfailed
      - alert: QueenInternalError
        expr: |
          increase(queen_internal_errors_total{job=~".*queen.*"}[30m]) > 0
          or queen_internal_errors_total{job=~".*queen.*"} > 0
            and on (namespace, job, instance) queen_uptime_seconds{job=~".*queen.*"} < 1800
        labels: { severity: warning }
        annotations:
          summary: '{{ $labels.instance }} has met a bug ({{ $labels.site }})'
          runbook: docs/operating/runbook.md#queeninternalerror
      - alert: QueenSegmentDamaged
        expr: |
          queen_store_damaged_segments{job=~".*queen.*"} > 0
          or increase(queen_store_repairs_total{job=~".*queen.*"}[30m]) > 0
          or queen_store_repairs_total{job=~".*queen.*"} > 0
            and on (namespace, job, instance) queen_uptime_seconds{job=~".*queen.*"} < 1800
        labels: { severity: warning }
        annotations:
          summary: '{{ $labels.instance }} has found a damaged segment file'
          runbook: docs/operating/runbook.md#queensegmentdamaged
      - alert: QueenBackupBehind
        expr: |
          time() - max by (namespace, job) (max_over_time(queen_backup_restorable_timestamp_seconds{job=~".*queen.*"}[1d]) > 0) > 120
        for: 1m
        labels: { severity: warning }
        annotations:
          summary: 'The continuous backup is {{ $value | humanizeDuration }} behind'
          runbook: docs/operating/runbook.md#queenbackupbehind
      - alert: QueenBackupMissing
        expr: |
          job:backup_expected{job=~".*queen.*"}
          unless on (namespace, job) max_over_time(queen_backup_restorable_timestamp_seconds{job=~".*queen.*"}[1d]) > 0
        for: 1h
        labels: { severity: warning }
        annotations:
          summary: 'The continuous backup has reported nothing that can be restored'
          runbook: docs/operating/runbook.md#queenbackupmissing
      - alert: QueenBackupJobFailing
        expr: |
          kube_cronjob_status_last_schedule_time{cronjob=~".*queen.*-backup"}
          unless kube_cronjob_status_last_successful_time >= kube_cronjob_status_last_schedule_time
        for: 3h
        labels: { severity: warning }
        annotations:
          summary: 'The last run of {{ $labels.cronjob }} has not succeeded'
          runbook: docs/operating/runbook.md#queenbackupjobfailing
      - alert: QueenStandbyBehind
        expr: |
          queen_link_failing{job=~".*queen.*"} == 1
          or queen_link_lag_seconds{job=~".*queen.*"} > 30
        for: 2m
        labels: { severity: warning }
        annotations:
          summary: 'The standby node {{ $labels.instance }} is behind its source or reports an error'
          runbook: docs/operating/runbook.md#queenstandbybehind
      - alert: QueenBothSitesWritable
        expr: |
          max by (namespace, job) (queen_link_source_writable{job=~".*queen.*"}) == 1
        for: 1m
        labels: { severity: critical }
        annotations:
          summary: '{{ $labels.job }} was promoted, but its former source takes writes'
          runbook: docs/operating/runbook.md#queenbothsiteswritable
      - alert: QueenClockWrong
        expr: |
          abs(queen_cluster_clock_offset_seconds{job=~".*queen.*"}) > 60
        for: 5m
        labels: { severity: warning }
        annotations:
          summary: 'Time stamps differ from the clock of {{ $labels.instance }} by {{ $value | humanizeDuration }}'
          runbook: docs/operating/runbook.md#queenclockwrong
      - alert: QueenScheduleFailing
        expr: |
          max by (namespace, job) (queen_schedules{job=~".*queen.*", state="failing"}) > 0
        for: 5m
        labels: { severity: warning }
        annotations:
          summary: '{{ $value }} schedules cannot fire'
          runbook: docs/operating/runbook.md#queenschedulefailing
      - alert: QueenRouteStalled
        expr: |
          max by (namespace, job) (queen_routes{job=~".*queen.*", state="stalled"}) > 0
        for: 5m
        labels: { severity: warning }
        annotations:
          summary: '{{ $value }} reading queues or filtered groups get no messages'
          runbook: docs/operating/runbook.md#queenroutestalled
      - alert: QueenRouteMissedMessages
        expr: |
          max by (namespace, job, reason) (delta(queen_route_missed_messages{job=~".*queen.*"}[15m])) > 0
        labels: { severity: warning }
        annotations:
          summary: 'Routes have not copied {{ $labels.reason }} messages'
          runbook: docs/operating/runbook.md#queenroutemissedmessages
      - alert: QueenNumbersRunningOut
        expr: |
          max by (namespace, job, kind) (queen_numbers_used_ratio{job=~".*queen.*"}) > 0.5
        labels: { severity: warning }
        annotations:
          summary: '{{ $labels.job }} has used {{ $value | humanizePercentage }} of its {{ $labels.kind }} numbers'
          runbook: docs/operating/runbook.md#queennumbersrunningout
      - alert: QueenPartitionsRunningOut
        expr: |
          max by (namespace, job) (queen_partitions_used_ratio{job=~".*queen.*"}) > 0.6
        labels: { severity: warning }
        annotations:
          summary: '{{ $labels.job }} has used {{ $value | humanizePercentage }} of its budget of partitions'
          runbook: docs/operating/runbook.md#queenpartitionsrunningout
      - alert: QueenStateBudgetFilling
        expr: |
          max by (namespace, job) (queen_state_used_ratio{job=~".*queen.*"}) > 0.8
        for: 1m
        labels: { severity: warning }
        annotations:
          summary: "{{ $labels.job }} has used {{ $value | humanizePercentage }} of its state budget or of a tenant's share; queen-ts doctor names who holds it"
          runbook: docs/operating/runbook.md#queenstatebudgetfilling
      - alert: QueenJobResultsLost
        expr: |
          sum by (namespace, job) (
            increase(queen_job_results_lost_total{job=~".*queen.*"}[15m]) > 0
            or queen_job_results_lost_total{job=~".*queen.*"} > 0
              and on (namespace, job, instance) queen_uptime_seconds{job=~".*queen.*"} < 900
          )
        labels: { severity: critical }
        annotations:
          summary: '{{ $labels.job }} has completed jobs without their results, because the state budget or a quota was full'
          runbook: docs/operating/runbook.md#queenjobresultslost
      - alert: QueenFilesRunningOut
        expr: |
          process_open_fds{job=~".*queen.*"} / process_max_fds{job=~".*queen.*"} > 0.8
        for: 5m
        labels: { severity: warning }
        annotations:
          summary: '{{ $labels.instance }} uses {{ $value | humanizePercentage }} of its open-file limit'
          runbook: docs/operating/runbook.md#queenfilesrunningout
      - alert: QueenCertificateExpiring
        expr: |
          queen_tls_certificate_expiry_timestamp_seconds{job=~".*queen.*"} - time() < 7 * 86400
        for: 1h
        labels: { severity: warning }
        annotations:
          summary: 'The {{ $labels.port }} certificate of {{ $labels.instance }} expires within a week'
          runbook: docs/operating/runbook.md#queencertificateexpiring
      - alert: QueenKafkaAddressConflict
        expr: |
          queen_kafka_address_conflicts{job=~".*queen.*"} > 0
        for: 5m
        labels: { severity: warning }
        annotations:
          summary: '{{ $labels.instance }} advertises the same Kafka address as another member'
          runbook: docs/operating/runbook.md#queenkafkaaddressconflict
      - alert: QueenConsumerLagging
        expr: |
          max by (namespace, job, tenant, queue, group) (
            (
              queen_consumer_group_lag_without_parents_seconds{job=~".*queen.*"}
              or queen_consumer_group_lag_seconds{job=~".*queen.*"}
            )
            and on (namespace, job, instance) queen_raft_is_leader{job=~".*queen.*"} == 1
          ) > 300
        for: 5m
        labels: { severity: warning }
        annotations:
          summary: 'Group {{ $labels.group }} is {{ $value | humanizeDuration }} behind on {{ $labels.queue }}'
          runbook: docs/operating/runbook.md#queenconsumerlagging
      - alert: QueenNoConsumer
        expr: |
          max by (namespace, job, tenant, queue, group) (
            (
              queen_consumer_group_lag_without_parents_seconds{job=~".*queen.*"}
              or queen_consumer_group_lag_seconds{job=~".*queen.*"}
            ) > 120
            and queen_consumer_group_inflight_messages{job=~".*queen.*"} == 0
            and queen_consumer_group_waiting_consumers{job=~".*queen.*"} == 0
            and on (namespace, job, instance) queen_raft_is_leader{job=~".*queen.*"} == 1
          )
        for: 5m
        labels: { severity: warning }
        annotations:
          summary: 'Nothing consumes {{ $labels.queue }} for group {{ $labels.group }}'
          runbook: docs/operating/runbook.md#queennoconsumer
      - alert: QueenNoKafkaConsumer
        expr: |
          max by (namespace, job, tenant, queue, group) (
            queen_kafka_group_lag_messages{job=~".*queen.*"} > 0
            and queen_kafka_group_lag_messages{job=~".*queen.*"} >= queen_kafka_group_lag_messages{job=~".*queen.*"} offset 1m
            and ignoring (queue) queen_kafka_group_members{job=~".*queen.*"} == 0
            and on (namespace, job, instance) queen_raft_is_leader{job=~".*queen.*"} == 1
          )
        for: 10m
        labels: { severity: warning }
        annotations:
          summary: 'Kafka group {{ $labels.group }} has no members, and is {{ $value }} records behind on {{ $labels.queue }}'
          runbook: docs/operating/runbook.md#queennokafkaconsumer
      # The third case is a queue that had dead letters before its first scrape.
      - alert: QueenNewDeadLetters
        expr: |
          sum by (namespace, job, tenant, queue) (
            increase(queen_queue_dead_lettered_total{job=~".*queen.*"}[15m]) > 0
            or queen_queue_dead_lettered_total{job=~".*queen.*"}
              and on (namespace, job, instance) queen_uptime_seconds{job=~".*queen.*"} < 900
            or queen_queue_dead_lettered_total{job=~".*queen.*"}
              unless queen_queue_dead_lettered_total{job=~".*queen.*"} offset 15m
              and on (namespace, job, instance) up{job=~".*queen.*"} offset 15m == 1
          ) > 0
        labels: { severity: warning }
        annotations:
          summary: '{{ $labels.queue }} has new dead letters'
          runbook: docs/operating/runbook.md#queennewdeadletters
      - alert: QueenPartitionFailed
        expr: |
          max by (namespace, job, tenant, queue, group) (queen_failed_partitions{job=~".*queen.*"}) > 0
        labels: { severity: warning }
        annotations:
          summary: 'A failure has paused {{ $value }} partitions of {{ $labels.queue }} for group {{ $labels.group }}'
          runbook: docs/operating/runbook.md#queenpartitionfailed
      - alert: QueenPopModeMessageStuck
        expr: |
          max by (namespace, job, tenant, queue, group) (queen_pop_oldest_unsettled_seconds{job=~".*queen.*"}) > 3600
        labels: { severity: warning }
        annotations:
          summary: 'Group {{ $labels.group }} has held a message of {{ $labels.queue }} for an hour'
          runbook: docs/operating/runbook.md#queenpopmodemessagestuck
      - alert: QueenRetentionHeld
        expr: |
          max by (namespace, job, tenant, queue, group, partition, offset) (queen_pop_retention_hold_bytes{job=~".*queen.*"}) > 128 * 1024 * 1024
        for: 5m
        labels: { severity: warning }
        annotations:
          summary: 'Offset {{ $labels.offset }} of {{ $labels.queue }}/{{ $labels.partition }} is unsettled in group {{ $labels.group }}, and keeps {{ $value | humanize1024 }}B on disk'
          runbook: docs/operating/runbook.md#queenretentionheld
      - alert: QueenEphemeralMessagesLost
        expr: |
          increase(queen_ephemeral_wipes_total{job=~".*queen.*"}[15m]) > 0
          or queen_ephemeral_wipes_total{job=~".*queen.*"} > 0
            and on (namespace, job, instance) queen_uptime_seconds{job=~".*queen.*"} < 900
        labels: { severity: warning }
        annotations:
          summary: '{{ $labels.instance }} saw ephemeral messages get lost'
          runbook: docs/operating/runbook.md#queenephemeralmessageslost
      - alert: QueenSeriesDropped
        expr: |
          max by (namespace, job, kind) (queen_metrics_series_dropped{job=~".*queen.*"}) > 0
        for: 15m
        labels: { severity: info }
        annotations:
          summary: '{{ $labels.job }} has more {{ $labels.kind }} than Prometheus series'
          runbook: docs/operating/runbook.md#queenseriesdropped
