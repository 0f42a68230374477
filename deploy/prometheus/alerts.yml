# Alerts for Quorate. Each names its runbook, a heading in docs/operations.md. alerts.test.yml has their tests.
# Every node counts the work of the whole cluster, so rules about work take the maximum over the nodes.
groups:
  - name: quorate-nodes
    rules:
      - alert: NoLeader
        expr: max by (cluster) (quorate_raft_is_leader or 0 * up{job="quorate"}) == 0
        for: 10s
        labels: { severity: page }
        annotations:
          summary: 'No node that answers is the leader, so the cluster accepts no writes.'
          runbook: docs/operations.md#noleader

      - alert: Minority
        expr: quorate_partition_minority == 1
        for: 1m
        labels: { severity: warning }
        annotations:
          summary: '{{ $labels.instance }} is cut off from a majority of the voters.'
          runbook: docs/operations.md#minority

      - alert: Diverged
        expr: max by (cluster, instance) (quorate_raft_diverged + quorate_state_divergent_peers) > 0
        labels: { severity: page }
        annotations:
          summary: 'The log or the state of {{ $labels.instance }} differs from that of its peers.'
          runbook: docs/operations.md#diverged

      - alert: LeaderFlaps
        expr: max by (cluster) (increase(quorate_raft_leader_changes_total[15m])) > 4
        labels: { severity: warning }
        annotations:
          summary: 'The leader has changed more than 4 times in 15 minutes.'
          runbook: docs/operations.md#leaderflaps

      - alert: NodeDown
        expr: up{job="quorate"} == 0
        for: 2m
        labels: { severity: warning }
        annotations:
          summary: 'Prometheus can not read the metrics of {{ $labels.instance }}.'
          runbook: docs/operations.md#nodedown

      - alert: SlowDisk
        expr: histogram_quantile(0.99, rate(quorate_storage_fsync_duration_seconds_bucket[5m])) > 0.1
        for: 5m
        labels: { severity: warning }
        annotations:
          summary: 'More than 1 in 100 writes of {{ $labels.instance }} take longer than 100 ms.'
          runbook: docs/operations.md#slowdisk

      # Many requests wait on purpose, so the durations of HTTP requests say nothing. The probe also measures reads.
      - alert: SlowAnswers
        expr: |
          max by (cluster, instance) (
            histogram_quantile(0.99, rate(quorate_write_duration_seconds_bucket[5m]))
            or histogram_quantile(0.99, rate(quorate_probe_duration_seconds_bucket[5m]))
          ) > 0.25
        for: 10m
        labels: { severity: warning }
        annotations:
          summary: 'More than 1 in 100 answers at {{ $labels.instance }} take longer than 250 ms.'
          runbook: docs/operations.md#slowanswers

      # One thread does nearly all of a node's work, so further cores don't raise this limit.
      - alert: ProcessorBusy
        expr: rate(process_cpu_seconds_total{job="quorate"}[5m]) > 0.8
        for: 10m
        labels: { severity: warning }
        annotations:
          summary: '{{ $labels.instance }} uses more than 80 % of a core.'
          runbook: docs/operations.md#processorbusy

      - alert: MemoryFills
        expr: |
          process_resident_memory_bytes{job="quorate"} / quorate_memory_limit_bytes > 0.8
          or quorate_state_bytes / quorate_state_limit_bytes > 0.8
        for: 10m
        labels: { severity: warning }
        annotations:
          summary: '{{ $labels.instance }} has used more than 80 % of its memory, or of the room for its state.'
          runbook: docs/operations.md#memoryfills

      - alert: DiskFills
        expr: |
          quorate_storage_free_bytes < 2 * quorate_storage_needed_bytes
          or predict_linear(quorate_storage_free_bytes[1h], 4 * 3600) < quorate_storage_needed_bytes
        for: 10m
        labels: { severity: warning }
        annotations:
          summary: 'The disk of {{ $labels.instance }} is nearly full, or will be within 4 hours.'
          runbook: docs/operations.md#diskfills

      - alert: HistoryCut
        expr: quorate_history_cut > 0
        for: 10m
        labels: { severity: warning }
        annotations:
          summary: '{{ $labels.instance }} deletes its history early; queue {{ $labels.queue }} writes most.'
          runbook: docs/operations.md#historycut

  # Only the leader knows how the members are.
  - name: quorate-members
    rules:
      # A restart of one of three nodes takes less than a minute. A cluster of one or two never had a margin.
      - alert: NoMargin
        expr: min by (cluster) (quorate_voters_margin) < 1 and max by (cluster) (quorate_voters_missing) > 0
        for: 1m
        labels: { severity: page }
        annotations:
          summary: 'Voters are missing, and the loss of one more stops all writes.'
          runbook: docs/operations.md#nomargin

      - alert: VoterNotReplaced
        expr: max by (cluster) (quorate_autopilot_lost_voters) > 0
        for: 5m
        labels: { severity: warning }
        annotations:
          summary: 'A voter is lost, and autopilot has not replaced it.'
          runbook: docs/operations.md#voternotreplaced

      - alert: AutopilotStopped
        expr: max by (cluster) (quorate_autopilot_stopped) == 1
        for: 1m
        labels: { severity: warning }
        annotations:
          summary: 'Autopilot needs a person to go on.'
          runbook: docs/operations.md#autopilotstopped

      - alert: NoSpare
        expr: |
          max by (cluster) (quorate_autopilot_spares and quorate_raft_is_leader == 1) == 0
          unless max by (cluster) (quorate_autopilot_mode{mode="off"}) == 1
        for: 15m
        labels: { severity: ticket }
        annotations:
          summary: 'No healthy spare could take the place of a lost voter.'
          runbook: docs/operations.md#nospare

      - alert: ReplicationLags
        expr: max by (cluster, member) (quorate_replication_lag_seconds) > 10
        for: 2m
        labels: { severity: warning }
        annotations:
          summary: '{{ $labels.member }} is more than 10 s behind the leader.'
          runbook: docs/operations.md#replicationlags

  # The burn rate is the share of the time in which probes fail, divided by the share that the objective allows. The long
  # window says that it matters, and the short one that it goes on. The time before a probe's start counts as good.
  - name: quorate-probes
    rules:
      - alert: ErrorBudgetBurnsFast
        expr: |
          max by (cluster, region) (
            rate(quorate_probe_failed_seconds_total[1h]) > 14.4 * (1 - quorate_probe_objective)
            and rate(quorate_probe_failed_seconds_total[5m]) > 14.4 * (1 - quorate_probe_objective)
          )
        labels: { severity: page }
        annotations:
          summary: 'Probes have failed for 2 % of a month''s error budget within an hour.'
          runbook: docs/operations.md#errorbudgetburnsfast

      - alert: ErrorBudgetBurns
        expr: |
          max by (cluster, region) (
            rate(quorate_probe_failed_seconds_total[6h]) > 6 * (1 - quorate_probe_objective)
            and rate(quorate_probe_failed_seconds_total[30m]) > 6 * (1 - quorate_probe_objective)
          )
        labels: { severity: page }
        annotations:
          summary: 'Probes have failed for 5 % of a month''s error budget within 6 hours.'
          runbook: docs/operations.md#errorbudgetburns

      - alert: ErrorBudgetLeaks
        expr: |
          max by (cluster, region) (
            rate(quorate_probe_failed_seconds_total[3d]) > 1 * (1 - quorate_probe_objective)
            and rate(quorate_probe_failed_seconds_total[6h]) > 1 * (1 - quorate_probe_objective)
          )
        labels: { severity: ticket }
        annotations:
          summary: 'Probes have failed for 10 % of a month''s error budget within 3 days.'
          runbook: docs/operations.md#errorbudgetleaks

      - alert: ProbeWrong
        expr: increase(quorate_probe_rounds_total{result="wrong"}[15m]) > 0
        labels: { severity: page }
        annotations:
          summary: 'A read of the probe {{ $labels.instance }} lacked a write that was acknowledged before it.'
          runbook: docs/operations.md#probewrong

      - alert: ProbeDown
        expr: up{job="quorate-probe"} == 0
        for: 5m
        labels: { severity: warning }
        annotations:
          summary: 'The probe {{ $labels.instance }} does not answer, so failures in its region are not counted.'
          runbook: docs/operations.md#probedown

  # The times are 0 until the first copy, drill and plan. A new cluster has an hour for them.
  - name: quorate-precautions
    rules:
      - alert: CopyTooOld
        expr: time() - max by (cluster) (quorate_dr_last_copy_timestamp_seconds) > 3 * 3600
        for: 1h
        labels: { severity: warning }
        annotations:
          summary: 'No snapshot has been saved for 3 hours.'
          runbook: docs/operations.md#copytooold

      - alert: DrillTooOld
        expr: time() - max by (cluster) (quorate_dr_last_drill_timestamp_seconds) > 8 * 86400
        for: 1h
        labels: { severity: ticket }
        annotations:
          summary: 'No drill has restored a copy for 8 days.'
          runbook: docs/operations.md#drilltooold

      - alert: DrillFailed
        expr: max by (cluster) (quorate_dr_last_drill_failed) == 1
        labels: { severity: warning }
        annotations:
          summary: 'The last drill could not restore its copy.'
          runbook: docs/operations.md#drillfailed

      - alert: CapacityEnds
        expr: min by (cluster, resource) (quorate_plan_left_seconds) < 8 * 7 * 86400
        labels: { severity: ticket }
        annotations:
          summary: 'By the plan, {{ $labels.resource }} ends within 8 weeks.'
          runbook: docs/operations.md#capacityends

      - alert: PlanTooOld
        expr: time() - max by (cluster) (quorate_plan_timestamp_seconds or 0 * up{job="quorate-plan"}) > 86400
        for: 1h
        labels: { severity: ticket }
        annotations:
          summary: 'No plan has been made for a day.'
          runbook: docs/operations.md#plantooold

  - name: quorate-work
    rules:
      - alert: WorkWaits
        expr: |
          max by (cluster, queue) (quorate_queue_oldest_ready_seconds) > 600
          unless max by (cluster, queue) (quorate_queue_paused{queue!="(other)"}) == 1
        for: 1m
        labels: { severity: warning }
        annotations:
          summary: 'A task of the queue {{ $labels.queue }} has been ready for more than 10 minutes.'
          runbook: docs/operations.md#workwaits

      # A series begins with its first ends, which increase() doesn't see. So one that is new counts as a whole.
      - alert: WorkDies
        expr: |
          max by (cluster, queue) (
            sum without (state, reason) (
              (quorate_queue_ends_total{state="dead"} unless quorate_queue_ends_total offset 15m)
              or increase(quorate_queue_ends_total{state="dead"}[15m])
            ) / sum without (state, reason) (
              (quorate_queue_ends_total{state=~"dead|succeeded"} unless quorate_queue_ends_total offset 15m)
              or increase(quorate_queue_ends_total{state=~"dead|succeeded"}[15m])
            )
          ) > 0.05
        for: 5m
        labels: { severity: warning }
        annotations:
          summary: 'More than 5 % of the tasks of the queue {{ $labels.queue }} die.'
          runbook: docs/operations.md#workdies

      - alert: AgentsGone
        expr: |
          max by (cluster) (quorate_agents{status=~"available|busy"}) == 0
          and max by (cluster) (quorate_queue_oldest_ready_seconds) > 0
        for: 5m
        labels: { severity: warning }
        annotations:
          summary: 'Tasks are ready, and no agent is up.'
          runbook: docs/operations.md#agentsgone

      - alert: ApprovalsWait
        expr: max by (cluster) (quorate_approvals_open) > 0
        for: 1h
        labels: { severity: info }
        annotations:
          summary: 'Tasks have been waiting for an approval for an hour.'
          runbook: docs/operations.md#approvalswait

      - alert: CertificateNeeded
        expr: max by (cluster) (quorate_certificates_needed) > 0
        for: 2m
        labels: { severity: warning }
        annotations:
          summary: 'A change of the members waits for the ballots of the operators.'
          runbook: docs/operations.md#certificateneeded

      - alert: BudgetNearlySpent
        expr: max by (cluster, queue, unit) (quorate_queue_budget_spent / quorate_queue_budget_limit) > 0.8
        labels: { severity: info }
        annotations:
          summary: 'The queue {{ $labels.queue }} has spent more than 80 % of its budget in {{ $labels.unit }}.'
          runbook: docs/operations.md#budgetnearlyspent

      - alert: TelemetryDropped
        expr: increase(quorate_spans_dropped_total[10m]) + increase(quorate_notifications_dropped_total[10m]) > 0
        labels: { severity: info }
        annotations:
          summary: '{{ $labels.instance }} has dropped spans or notifications.'
          runbook: docs/operations.md#telemetrydropped
