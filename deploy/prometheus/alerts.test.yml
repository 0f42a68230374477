# For each alert, a cluster `sick` in which it must fire and a cluster `well` in which it must not.
# Run: promtool test rules alerts.test.yml
rule_files: [alerts.yml]
evaluation_interval: 30s
tests:
  - interval: 30s
    input_series:
      - series: 'quorate_raft_is_leader{cluster="sick", instance="a"}'
        values: 1 0x20
      - series: 'quorate_raft_is_leader{cluster="sick", instance="b"}'
        values: 0x21
      - series: 'quorate_raft_is_leader{cluster="well", instance="a"}'
        values: 1 1 1 0 0
      - series: 'quorate_raft_is_leader{cluster="well", instance="b"}'
        values: 0 0 0 0 1
      - series: 'up{cluster="gone", instance="a", job="quorate"}'
        values: 1 0x20
    alert_rule_test:
      - eval_time: 90s
        alertname: NoLeader
        exp_alerts:
          - exp_labels: { cluster: sick, severity: page }
            exp_annotations:
              summary: 'No node that answers is the leader, so the cluster accepts no writes.'
              runbook: docs/operations.md#noleader
          - exp_labels: { cluster: gone, severity: page }
            exp_annotations:
              summary: 'No node that answers is the leader, so the cluster accepts no writes.'
              runbook: docs/operations.md#noleader

  - interval: 10s
    input_series:
      - series: 'quorate_partition_minority{cluster="sick", instance="a"}'
        values: 1x20
      - series: 'quorate_partition_minority{cluster="well", instance="a"}'
        values: 0x8 1x12
    alert_rule_test:
      - eval_time: 2m
        alertname: Minority
        exp_alerts:
          - exp_labels: { cluster: sick, severity: warning, instance: a }
            exp_annotations:
              summary: 'a is cut off from a majority of the voters.'
              runbook: docs/operations.md#minority

  - interval: 1m
    input_series:
      - series: 'quorate_raft_diverged{cluster="sick", instance="a"}'
        values: 0 1 1
      - series: 'quorate_state_divergent_peers{cluster="sick", instance="a"}'
        values: 0 0 0
      - series: 'quorate_raft_diverged{cluster="well", instance="a"}'
        values: 0 0 0
      - series: 'quorate_state_divergent_peers{cluster="well", instance="a"}'
        values: 0 0 0
    alert_rule_test:
      - eval_time: 2m
        alertname: Diverged
        exp_alerts:
          - exp_labels: { cluster: sick, severity: page, instance: a }
            exp_annotations:
              summary: 'The log or the state of a differs from that of its peers.'
              runbook: docs/operations.md#diverged

  - interval: 1m
    input_series:
      - series: 'quorate_raft_leader_changes_total{cluster="sick", instance="a"}'
        values: 1+1x20
      - series: 'quorate_raft_leader_changes_total{cluster="well", instance="a"}'
        values: 1x8 2 3 4x10
    alert_rule_test:
      - eval_time: 15m
        alertname: LeaderFlaps
        exp_alerts:
          - exp_labels: { cluster: sick, severity: warning }
            exp_annotations:
              summary: 'The leader has changed more than 4 times in 15 minutes.'
              runbook: docs/operations.md#leaderflaps

  - interval: 1m
    input_series:
      - series: 'up{cluster="sick", instance="a", job="quorate"}'
        values: 1 0x10
      - series: 'up{cluster="well", instance="a", job="quorate"}'
        values: 1 1 1 0 0 1
      - series: 'up{cluster="well", instance="b", job="other"}'
        values: 0x10
    alert_rule_test:
      - eval_time: 4m
        alertname: NodeDown
        exp_alerts:
          - exp_labels: { cluster: sick, severity: warning, instance: a, job: quorate }
            exp_annotations:
              summary: 'Prometheus can not read the metrics of a.'
              runbook: docs/operations.md#nodedown

  - interval: 1m
    input_series:
      - series: 'quorate_storage_fsync_duration_seconds_bucket{cluster="sick", instance="a", le="0.1"}'
        values: 0+950x20
      - series: 'quorate_storage_fsync_duration_seconds_bucket{cluster="sick", instance="a", le="0.25"}'
        values: 0+1000x20
      - series: 'quorate_storage_fsync_duration_seconds_bucket{cluster="sick", instance="a", le="+Inf"}'
        values: 0+1000x20
      - series: 'quorate_storage_fsync_duration_seconds_bucket{cluster="well", instance="a", le="0.1"}'
        values: 0+995x20
      - series: 'quorate_storage_fsync_duration_seconds_bucket{cluster="well", instance="a", le="0.25"}'
        values: 0+1000x20
      - series: 'quorate_storage_fsync_duration_seconds_bucket{cluster="well", instance="a", le="+Inf"}'
        values: 0+1000x20
    alert_rule_test:
      - eval_time: 10m
        alertname: SlowDisk
        exp_alerts:
          - exp_labels: { cluster: sick, severity: warning, instance: a }
            exp_annotations:
              summary: 'More than 1 in 100 writes of a take longer than 100 ms.'
              runbook: docs/operations.md#slowdisk

  - interval: 1m
    input_series:
      - series: 'quorate_storage_free_bytes{cluster="sick", instance="a"}'
        values: 10000-50x70
      - series: 'quorate_storage_needed_bytes{cluster="sick", instance="a"}'
        values: 100x70
      - series: 'quorate_storage_free_bytes{cluster="well", instance="a"}'
        values: 10000-5x70
      - series: 'quorate_storage_needed_bytes{cluster="well", instance="a"}'
        values: 100x70
    alert_rule_test:
      - eval_time: 1h
        alertname: DiskFills
        exp_alerts:
          - exp_labels: { cluster: sick, severity: warning, instance: a }
            exp_annotations:
              summary: 'The disk of a is nearly full, or will be within 4 hours.'
              runbook: docs/operations.md#diskfills

  - interval: 1m
    input_series:
      - series: 'quorate_history_cut{cluster="sick", instance="a", queue="pings"}'
        values: 1x20
      - series: 'quorate_history_cut{cluster="well", instance="a", queue="pings"}'
        values: 0x20
    alert_rule_test:
      - eval_time: 15m
        alertname: HistoryCut
        exp_alerts:
          - exp_labels: { cluster: sick, severity: warning, instance: a, queue: pings }
            exp_annotations:
              summary: 'a deletes its history early; queue pings writes most.'
              runbook: docs/operations.md#historycut

  - interval: 1m
    input_series:
      - series: 'quorate_queue_oldest_ready_seconds{cluster="sick", instance="a", queue="q"}'
        values: 0+60x20
      - series: 'quorate_queue_paused{cluster="sick", instance="a", queue="q"}'
        values: 0x20
      - series: 'quorate_queue_oldest_ready_seconds{cluster="well", instance="a", queue="q"}'
        values: 0+60x20
      - series: 'quorate_queue_paused{cluster="well", instance="a", queue="q"}'
        values: 1x20
      - series: 'quorate_queue_oldest_ready_seconds{cluster="well", instance="a", queue="young"}'
        values: 0+30x20
    alert_rule_test:
      - eval_time: 15m
        alertname: WorkWaits
        exp_alerts:
          - exp_labels: { cluster: sick, severity: warning, queue: q }
            exp_annotations:
              summary: 'A task of the queue q has been ready for more than 10 minutes.'
              runbook: docs/operations.md#workwaits

  - interval: 1m
    input_series:
      - series: 'quorate_queue_ends_total{cluster="sick", instance="a", queue="q", state="dead"}'
        values: 0+1x20
      - series: 'quorate_queue_ends_total{cluster="sick", instance="a", queue="q", state="succeeded"}'
        values: 0+9x20
      - series: 'quorate_queue_ends_total{cluster="well", instance="a", queue="q", state="dead"}'
        values: 0+1x20
      - series: 'quorate_queue_ends_total{cluster="well", instance="a", queue="q", state="succeeded"}'
        values: 0+99x20
    alert_rule_test:
      - eval_time: 15m
        alertname: WorkDies
        exp_alerts:
          - exp_labels: { cluster: sick, severity: warning, queue: q }
            exp_annotations:
              summary: 'More than 5 % of the tasks of the queue q die.'
              runbook: docs/operations.md#workdies

  # The first deaths come between two scrapes, so their series begins above 0 and never rises.
  - interval: 1m
    input_series:
      - series: 'quorate_queue_ends_total{cluster="sick", instance="a", queue="q", state="dead"}'
        values: _x20 100x20
      - series: 'quorate_queue_ends_total{cluster="sick", instance="a", queue="q", state="succeeded"}'
        values: 5000+1x40
    alert_rule_test:
      - eval_time: 26m
        alertname: WorkDies
        exp_alerts:
          - exp_labels: { cluster: sick, severity: warning, queue: q }
            exp_annotations:
              summary: 'More than 5 % of the tasks of the queue q die.'
              runbook: docs/operations.md#workdies
      - eval_time: 36m
        alertname: WorkDies

  - interval: 1m
    input_series:
      - series: 'quorate_agents{cluster="sick", instance="a", status="available"}'
        values: 2 0x20
      - series: 'quorate_agents{cluster="sick", instance="a", status="down"}'
        values: 0 2x20
      - series: 'quorate_queue_oldest_ready_seconds{cluster="sick", instance="a", queue="q"}'
        values: 0+60x20
      - series: 'quorate_agents{cluster="well", instance="a", status="available"}'
        values: 0x20
      - series: 'quorate_agents{cluster="well", instance="a", status="busy"}'
        values: 2x20
      - series: 'quorate_queue_oldest_ready_seconds{cluster="well", instance="a", queue="q"}'
        values: 0+60x20
    alert_rule_test:
      - eval_time: 8m
        alertname: AgentsGone
        exp_alerts:
          - exp_labels: { cluster: sick, severity: warning }
            exp_annotations:
              summary: 'Tasks are ready, and no agent is up.'
              runbook: docs/operations.md#agentsgone

  - interval: 5m
    input_series:
      - series: 'quorate_approvals_open{cluster="sick", instance="a"}'
        values: 1x20
      - series: 'quorate_approvals_open{cluster="well", instance="a"}'
        values: 1 1 1 0 1x16
    alert_rule_test:
      - eval_time: 70m
        alertname: ApprovalsWait
        exp_alerts:
          - exp_labels: { cluster: sick, severity: info }
            exp_annotations:
              summary: 'Tasks have been waiting for an approval for an hour.'
              runbook: docs/operations.md#approvalswait

  - interval: 1m
    input_series:
      - series: 'quorate_certificates_needed{cluster="sick", instance="a"}'
        values: 1x9
      - series: 'quorate_certificates_needed{cluster="well", instance="a"}'
        values: 1 1 0x7
    alert_rule_test:
      - eval_time: 3m
        alertname: CertificateNeeded
        exp_alerts:
          - exp_labels: { cluster: sick, severity: warning }
            exp_annotations:
              summary: 'A change of the members waits for the ballots of the operators.'
              runbook: docs/operations.md#certificateneeded

  - interval: 1m
    input_series:
      - series: 'quorate_queue_budget_spent{cluster="sick", instance="a", queue="q", unit="usd"}'
        values: 10 17
      - series: 'quorate_queue_budget_limit{cluster="sick", instance="a", queue="q", unit="usd"}'
        values: 20 20
      - series: 'quorate_queue_budget_spent{cluster="well", instance="a", queue="q", unit="usd"}'
        values: 10 15
      - series: 'quorate_queue_budget_limit{cluster="well", instance="a", queue="q", unit="usd"}'
        values: 20 20
    alert_rule_test:
      - eval_time: 1m
        alertname: BudgetNearlySpent
        exp_alerts:
          - exp_labels: { cluster: sick, severity: info, queue: q, unit: usd }
            exp_annotations:
              summary: 'The queue q has spent more than 80 % of its budget in usd.'
              runbook: docs/operations.md#budgetnearlyspent

  - interval: 1m
    input_series:
      - series: 'quorate_spans_dropped_total{cluster="sick", instance="a"}'
        values: 0x20
      - series: 'quorate_notifications_dropped_total{cluster="sick", instance="a"}'
        values: 0x12 1x8
      - series: 'quorate_spans_dropped_total{cluster="well", instance="a"}'
        values: 0 500x20
      - series: 'quorate_notifications_dropped_total{cluster="well", instance="a"}'
        values: 0x21
    alert_rule_test:
      - eval_time: 15m
        alertname: TelemetryDropped
        exp_alerts:
          - exp_labels: { cluster: sick, severity: info, instance: a }
            exp_annotations:
              summary: 'a has dropped spans or notifications.'
              runbook: docs/operations.md#telemetrydropped

  - interval: 1m
    input_series:
      - series: 'quorate_probe_rounds_total{cluster="sick", instance="a", result="wrong"}'
        values: 0x5 1x5
      - series: 'quorate_probe_rounds_total{cluster="well", instance="a", result="timeout"}'
        values: 0x5 1x5
      - series: 'up{cluster="sick", instance="a", job="quorate-probe"}'
        values: 0x10
      - series: 'up{cluster="well", instance="a", job="quorate-probe"}'
        values: 1x7 0x2
    alert_rule_test:
      - eval_time: 10m
        alertname: ProbeWrong
        exp_alerts:
          - exp_labels: { cluster: sick, instance: a, result: wrong, severity: page }
            exp_annotations:
              summary: 'A read of the probe a lacked a write that was acknowledged before it.'
              runbook: docs/operations.md#probewrong
      - eval_time: 10m
        alertname: ProbeDown
        exp_alerts:
          - exp_labels: { cluster: sick, instance: a, job: quorate-probe, severity: warning }
            exp_annotations:
              summary: 'The probe a does not answer, so failures in its region are not counted.'
              runbook: docs/operations.md#probedown

  - interval: 1m
    input_series:
      - series: 'quorate_voters_margin{cluster="sick"}'
        values: 2 0x3
      - series: 'quorate_voters_missing{cluster="sick"}'
        values: 0 2x3
      - series: 'quorate_voters_margin{cluster="well"}'
        values: 2 1x3
      - series: 'quorate_voters_missing{cluster="well"}'
        values: 0 1x3
      - series: 'quorate_voters_margin{cluster="single"}'
        values: 0x4
      - series: 'quorate_voters_missing{cluster="single"}'
        values: 0x4
    alert_rule_test:
      - eval_time: 2m
        alertname: NoMargin
        exp_alerts:
          - exp_labels: { cluster: sick, severity: page }
            exp_annotations:
              summary: 'Voters are missing, and the loss of one more stops all writes.'
              runbook: docs/operations.md#nomargin

  - interval: 1m
    input_series:
      - series: 'quorate_autopilot_lost_voters{cluster="sick"}'
        values: 1x6
      - series: 'quorate_autopilot_lost_voters{cluster="well"}'
        values: 0x4 1 1
      - series: 'quorate_autopilot_stopped{cluster="sick"}'
        values: 0x4 1 1
      - series: 'quorate_autopilot_stopped{cluster="well"}'
        values: 0x6
    alert_rule_test:
      - eval_time: 6m
        alertname: VoterNotReplaced
        exp_alerts:
          - exp_labels: { cluster: sick, severity: warning }
            exp_annotations:
              summary: 'A voter is lost, and autopilot has not replaced it.'
              runbook: docs/operations.md#voternotreplaced
      - eval_time: 6m
        alertname: AutopilotStopped
        exp_alerts:
          - exp_labels: { cluster: sick, severity: warning }
            exp_annotations:
              summary: 'Autopilot needs a person to go on.'
              runbook: docs/operations.md#autopilotstopped

  - interval: 1m
    input_series:
      - series: 'quorate_autopilot_spares{cluster="sick", instance="a"}'
        values: 0x16
      - series: 'quorate_raft_is_leader{cluster="sick", instance="a"}'
        values: 1x16
      - series: 'quorate_autopilot_mode{cluster="sick", mode="off"}'
        values: 0x16
      - series: 'quorate_autopilot_spares{cluster="well", instance="a"}'
        values: 1x16
      - series: 'quorate_raft_is_leader{cluster="well", instance="a"}'
        values: 1x16
      - series: 'quorate_autopilot_mode{cluster="well", mode="off"}'
        values: 0x16
      - series: 'quorate_autopilot_spares{cluster="without", instance="a"}'
        values: 0x16
      - series: 'quorate_raft_is_leader{cluster="without", instance="a"}'
        values: 1x16
      - series: 'quorate_autopilot_mode{cluster="without", mode="off"}'
        values: 1x16
      - series: 'quorate_autopilot_spares{cluster="leaderless", instance="a"}'
        values: 0x16
      - series: 'quorate_raft_is_leader{cluster="leaderless", instance="a"}'
        values: 0x16
    alert_rule_test:
      - eval_time: 16m
        alertname: NoSpare
        exp_alerts:
          - exp_labels: { cluster: sick, severity: ticket }
            exp_annotations:
              summary: 'No healthy spare could take the place of a lost voter.'
              runbook: docs/operations.md#nospare

  - interval: 1m
    input_series:
      - series: 'quorate_replication_lag_seconds{cluster="sick", member="b"}'
        values: 11x3
      - series: 'quorate_replication_lag_seconds{cluster="well", member="b"}'
        values: 9x3
    alert_rule_test:
      - eval_time: 3m
        alertname: ReplicationLags
        exp_alerts:
          - exp_labels: { cluster: sick, member: b, severity: warning }
            exp_annotations:
              summary: 'b is more than 10 s behind the leader.'
              runbook: docs/operations.md#replicationlags

  - interval: 1m
    input_series:
      - series: 'quorate_write_duration_seconds_bucket{cluster="sick", instance="a", le="0.25"}'
        values: 0+980x16
      - series: 'quorate_write_duration_seconds_bucket{cluster="sick", instance="a", le="0.5"}'
        values: 0+1000x16
      - series: 'quorate_write_duration_seconds_bucket{cluster="sick", instance="a", le="+Inf"}'
        values: 0+1000x16
      - series: 'quorate_write_duration_seconds_bucket{cluster="well", instance="a", le="0.25"}'
        values: 0+995x16
      - series: 'quorate_write_duration_seconds_bucket{cluster="well", instance="a", le="0.5"}'
        values: 0+1000x16
      - series: 'quorate_write_duration_seconds_bucket{cluster="well", instance="a", le="+Inf"}'
        values: 0+1000x16
      - series: 'quorate_probe_duration_seconds_bucket{cluster="sick", instance="probe", operation="read", le="0.25"}'
        values: 0+980x16
      - series: 'quorate_probe_duration_seconds_bucket{cluster="sick", instance="probe", operation="read", le="0.5"}'
        values: 0+1000x16
      - series: 'quorate_probe_duration_seconds_bucket{cluster="sick", instance="probe", operation="read", le="+Inf"}'
        values: 0+1000x16
    alert_rule_test:
      - eval_time: 9m
        alertname: SlowAnswers
        exp_alerts: []
      - eval_time: 16m
        alertname: SlowAnswers
        exp_alerts:
          - exp_labels: { cluster: sick, instance: a, severity: warning }
            exp_annotations:
              summary: 'More than 1 in 100 answers at a take longer than 250 ms.'
              runbook: docs/operations.md#slowanswers
          - exp_labels: { cluster: sick, instance: probe, severity: warning }
            exp_annotations:
              summary: 'More than 1 in 100 answers at probe take longer than 250 ms.'
              runbook: docs/operations.md#slowanswers

  - interval: 1m
    input_series:
      - series: 'process_cpu_seconds_total{cluster="sick", instance="a", job="quorate"}'
        values: 0+54x16
      - series: 'process_cpu_seconds_total{cluster="well", instance="a", job="quorate"}'
        values: 0+42x16
      - series: 'process_cpu_seconds_total{cluster="other", instance="a", job="prometheus"}'
        values: 0+60x16
    alert_rule_test:
      - eval_time: 9m
        alertname: ProcessorBusy
        exp_alerts: []
      - eval_time: 16m
        alertname: ProcessorBusy
        exp_alerts:
          - exp_labels: { cluster: sick, instance: a, job: quorate, severity: warning }
            exp_annotations:
              summary: 'a uses more than 80 % of a core.'
              runbook: docs/operations.md#processorbusy

  - interval: 1m
    input_series:
      - series: 'process_resident_memory_bytes{cluster="sick", instance="a", job="quorate"}'
        values: 90x16
      - series: 'quorate_memory_limit_bytes{cluster="sick", instance="a", job="quorate"}'
        values: 100x16
      - series: 'quorate_state_bytes{cluster="sick", instance="a", job="quorate"}'
        values: 10x16
      - series: 'quorate_state_limit_bytes{cluster="sick", instance="a", job="quorate"}'
        values: 100x16
      - series: 'process_resident_memory_bytes{cluster="sick", instance="b", job="quorate"}'
        values: 30x16
      - series: 'quorate_memory_limit_bytes{cluster="sick", instance="b", job="quorate"}'
        values: 100x16
      - series: 'quorate_state_bytes{cluster="sick", instance="b", job="quorate"}'
        values: 90x16
      - series: 'quorate_state_limit_bytes{cluster="sick", instance="b", job="quorate"}'
        values: 100x16
      - series: 'process_resident_memory_bytes{cluster="well", instance="a", job="quorate"}'
        values: 70x16
      - series: 'quorate_memory_limit_bytes{cluster="well", instance="a", job="quorate"}'
        values: 100x16
      - series: 'quorate_state_bytes{cluster="well", instance="a", job="quorate"}'
        values: 70x16
      - series: 'quorate_state_limit_bytes{cluster="well", instance="a", job="quorate"}'
        values: 100x16
    alert_rule_test:
      - eval_time: 9m
        alertname: MemoryFills
        exp_alerts: []
      - eval_time: 16m
        alertname: MemoryFills
        exp_alerts:
          - exp_labels: { cluster: sick, instance: a, job: quorate, severity: warning }
            exp_annotations:
              summary: 'a has used more than 80 % of its memory, or of the room for its state.'
              runbook: docs/operations.md#memoryfills
          - exp_labels: { cluster: sick, instance: b, job: quorate, severity: warning }
            exp_annotations:
              summary: 'b has used more than 80 % of its memory, or of the room for its state.'
              runbook: docs/operations.md#memoryfills
