# As alerts.test.yml, for the alerts that look back for hours and days. Evaluating them every 30 s would take long.
rule_files: [alerts.yml]
evaluation_interval: 1h
tests:
  # An hour allows 5.2 s. `well` has lost a region once, `over` had an outage that has ended, `young` has just begun.
  - interval: 1m
    input_series:
      - series: 'quorate_probe_failed_seconds_total{cluster="sick", region="a"}'
        values: 0x57 2 4 6
      - series: 'quorate_probe_objective{cluster="sick", region="a"}'
        values: 0.9999x60
      - series: 'quorate_probe_failed_seconds_total{cluster="well", region="a"}'
        values: 0x57 3 3 3
      - series: 'quorate_probe_objective{cluster="well", region="a"}'
        values: 0.9999x60
      - series: 'quorate_probe_failed_seconds_total{cluster="over", region="a"}'
        values: 0x40 60x19
      - series: 'quorate_probe_objective{cluster="over", region="a"}'
        values: 0.9999x60
      - series: 'quorate_probe_failed_seconds_total{cluster="young", region="a"}'
        values: _x57 0 1 2 2
      - series: 'quorate_probe_objective{cluster="young", region="a"}'
        values: 0.9999x60
    alert_rule_test:
      - eval_time: 1h
        alertname: ErrorBudgetBurnsFast
        exp_alerts:
          - exp_labels: { cluster: sick, region: a, severity: page }
            exp_annotations:
              summary: 'Probes have failed for 2 % of a month''s error budget within an hour.'
              runbook: docs/operations.md#errorbudgetburnsfast

  # Six hours allow 13 s.
  - interval: 10m
    input_series:
      - series: 'quorate_probe_failed_seconds_total{cluster="sick", region="a"}'
        values: 0+0.4x36
      - series: 'quorate_probe_objective{cluster="sick", region="a"}'
        values: 0.9999x36
      - series: 'quorate_probe_failed_seconds_total{cluster="well", region="a"}'
        values: 0+0.3x36
      - series: 'quorate_probe_objective{cluster="well", region="a"}'
        values: 0.9999x36
      - series: 'quorate_probe_failed_seconds_total{cluster="over", region="a"}'
        values: 0x20 60x15
      - series: 'quorate_probe_objective{cluster="over", region="a"}'
        values: 0.9999x36
    alert_rule_test:
      - eval_time: 6h
        alertname: ErrorBudgetBurns
        exp_alerts:
          - exp_labels: { cluster: sick, region: a, severity: page }
            exp_annotations:
              summary: 'Probes have failed for 5 % of a month''s error budget within 6 hours.'
              runbook: docs/operations.md#errorbudgetburns

  # Three days allow 26 s.
  - interval: 1h
    input_series:
      - series: 'quorate_probe_failed_seconds_total{cluster="sick", region="a"}'
        values: 0+0.4x72
      - series: 'quorate_probe_objective{cluster="sick", region="a"}'
        values: 0.9999x72
      - series: 'quorate_probe_failed_seconds_total{cluster="well", region="a"}'
        values: 0+0.3x72
      - series: 'quorate_probe_objective{cluster="well", region="a"}'
        values: 0.9999x72
      - series: 'quorate_probe_failed_seconds_total{cluster="over", region="a"}'
        values: 0x40 60x31
      - series: 'quorate_probe_objective{cluster="over", region="a"}'
        values: 0.9999x72
    alert_rule_test:
      - eval_time: 3d
        alertname: ErrorBudgetLeaks
        exp_alerts:
          - exp_labels: { cluster: sick, region: a, severity: ticket }
            exp_annotations:
              summary: 'Probes have failed for 10 % of a month''s error budget within 3 days.'
              runbook: docs/operations.md#errorbudgetleaks

  - interval: 1h
    input_series:
      - series: 'quorate_dr_last_copy_timestamp_seconds{cluster="sick"}'
        values: 0x6
      - series: 'quorate_dr_last_copy_timestamp_seconds{cluster="well"}'
        values: 0+3600x6
    alert_rule_test:
      - eval_time: 5h
        alertname: CopyTooOld
        exp_alerts:
          - exp_labels: { cluster: sick, severity: warning }
            exp_annotations:
              summary: 'No snapshot has been saved for 3 hours.'
              runbook: docs/operations.md#copytooold

  - interval: 1h
    input_series:
      - series: 'quorate_dr_last_drill_timestamp_seconds{cluster="sick"}'
        values: 0x200
      - series: 'quorate_dr_last_drill_timestamp_seconds{cluster="well"}'
        values: 86400x200
      - series: 'quorate_dr_last_drill_failed{cluster="sick"}'
        values: 1x200
      - series: 'quorate_dr_last_drill_failed{cluster="well"}'
        values: 0x200
    alert_rule_test:
      - eval_time: 200h
        alertname: DrillTooOld
        exp_alerts:
          - exp_labels: { cluster: sick, severity: ticket }
            exp_annotations:
              summary: 'No drill has restored a copy for 8 days.'
              runbook: docs/operations.md#drilltooold
      - eval_time: 200h
        alertname: DrillFailed
        exp_alerts:
          - exp_labels: { cluster: sick, severity: warning }
            exp_annotations:
              summary: 'The last drill could not restore its copy.'
              runbook: docs/operations.md#drillfailed

  - interval: 1h
    input_series:
      - series: 'quorate_plan_left_seconds{cluster="sick", resource="memory"}'
        values: 4800000x26
      - series: 'quorate_plan_left_seconds{cluster="well", resource="memory"}'
        values: 4900000x26
      - series: 'up{cluster="sick", job="quorate-plan"}'
        values: 0x26
      - series: 'up{cluster="well", job="quorate-plan"}'
        values: 1x26
      - series: 'quorate_plan_timestamp_seconds{cluster="well", job="quorate-plan"}'
        values: 0+3600x26
    alert_rule_test:
      - eval_time: 1h
        alertname: CapacityEnds
        exp_alerts:
          - exp_labels: { cluster: sick, resource: memory, severity: ticket }
            exp_annotations:
              summary: 'By the plan, memory ends within 8 weeks.'
              runbook: docs/operations.md#capacityends
      - eval_time: 26h
        alertname: PlanTooOld
        exp_alerts:
          - exp_labels: { cluster: sick, severity: ticket }
            exp_annotations:
              summary: 'No plan has been made for a day.'
              runbook: docs/operations.md#plantooold
