# Sends the alerts of alerts.yml to four channels, and escalates those that last. See docs/observability.md.
#
#   severity  at once       if it still fires
#   page      pager, chat   after 15 minutes: the second pager, SMS and mail
#   warning   chat          after 1 hour: mail
#   ticket    mail, chat    each day: mail
#   info      chat          after 1 day: mail
#
# Put in your own addresses, and the secrets into the files that it names.
global:
  smtp_smarthost: smtp.example.org:587
  smtp_from: alertmanager@example.org
  smtp_auth_username: alertmanager
  smtp_auth_password_file: /etc/alertmanager/smtp-password

route:
  receiver: chat
  group_by: [cluster, alertname]
  group_wait: 30s
  group_interval: 5m
  repeat_interval: 4h
  # A step of an escalation is a route with a long group_wait: an alert that ends before then never reaches it.
  routes:
    - { matchers: ['severity="page"'], receiver: page, group_wait: 0s, repeat_interval: 30m, continue: true }
    - { matchers: ['severity="page"'], receiver: second-page, group_wait: 15m, repeat_interval: 30m, continue: true }
    - { matchers: ['severity="page"'], receiver: sms, group_wait: 15m, repeat_interval: 30m, continue: true }
    - { matchers: ['severity="page"'], receiver: mail, group_wait: 15m, continue: true }
    - { matchers: ['severity="warning"'], receiver: mail, group_wait: 1h, repeat_interval: 1d, continue: true }
    - { matchers: ['severity="ticket"'], receiver: mail, repeat_interval: 1d, continue: true }
    - { matchers: ['severity="info"'], receiver: mail, group_wait: 1d, repeat_interval: 1d, continue: true }
    - receiver: chat

inhibit_rules:
  # Without a leader, all work stands still.
  - source_matchers: ['alertname="NoLeader"']
    target_matchers: ['alertname=~"LeaderFlaps|Minority|WorkWaits|AgentsGone"']
    equal: [cluster]
  - source_matchers: ['alertname="AgentsGone"']
    target_matchers: ['alertname="WorkWaits"']
    equal: [cluster]
  - source_matchers: ['alertname="AutopilotStopped"']
    target_matchers: ['alertname="VoterNotReplaced"']
    equal: [cluster]
  - source_matchers: ['alertname="ErrorBudgetBurnsFast"']
    target_matchers: ['alertname="ErrorBudgetBurns"']
    equal: [cluster]

receivers:
  - name: page
    pagerduty_configs:
      - routing_key_file: /etc/alertmanager/pagerduty-key
        description: '{{ .GroupLabels.alertname }} in {{ .GroupLabels.cluster }}: {{ (index .Alerts 0).Annotations.summary }}'
  - name: second-page
    pagerduty_configs:
      - routing_key_file: /etc/alertmanager/pagerduty-second-key
        description: '{{ .GroupLabels.alertname }} in {{ .GroupLabels.cluster }} has lasted 15 minutes'
  # Through Amazon SNS. Give Alertmanager AWS_ACCESS_KEY_ID and AWS_SECRET_ACCESS_KEY, or a role that may publish.
  - name: sms
    sns_configs:
      - sigv4: { region: us-east-1 }
        phone_number: '+12025550100'
        send_resolved: false
        message: '{{ .GroupLabels.alertname }} in {{ .GroupLabels.cluster }}: {{ (index .Alerts 0).Annotations.summary }}'
  - name: chat
    slack_configs:
      - api_url_file: /etc/alertmanager/slack-url
        channel: '#quorate'
        send_resolved: true
        title: '{{ .Status }}: {{ .GroupLabels.alertname }} in {{ .GroupLabels.cluster }}'
        text: "{{ range .Alerts }}{{ .Annotations.summary }}\n{{ end }}Runbook: {{ .CommonAnnotations.runbook }}"
  - name: mail
    email_configs:
      - to: operators@example.org
