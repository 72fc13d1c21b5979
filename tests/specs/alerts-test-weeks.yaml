# Like alerts-test.yaml, for the alerts that take a week. Evaluating every minute of it would be slow.
rule_files:
  - ../../examples/drift/alerts.yaml

evaluation_interval: 1h

tests:
  - name: a job fires once it has missed a weekly window
    interval: 5m
    input_series:
      - series: quorate_maintenance_pending{cluster="prod",task="reboot"}
        values: "1x2400"
      - series: quorate_maintenance_pending{cluster="prod",task="defrag"}
        values: "0x2400"
    alert_rule_test:
      - eval_time: 191h
        alertname: QuorateMaintenanceOverdue
      - eval_time: 192h
        alertname: QuorateMaintenanceOverdue
        exp_alerts:
          - exp_labels: { cluster: prod, task: reboot, severity: warning }
            exp_annotations:
              summary: reboot in etcd cluster prod has waited for over a week
              description: "A pause, a veto, a busy host or an earlier wave holds it back. Run quorate maintain on the controller."

  - name: a pause fires after a week
    interval: 5m
    input_series:
      - series: quorate_maintenance_paused{cluster="prod"}
        values: "1x2100"
      - series: quorate_maintenance_paused{cluster="well"}
        values: "0x2100"
    alert_rule_test:
      - eval_time: 167h
        alertname: QuorateMaintenancePaused
      - eval_time: 168h
        alertname: QuorateMaintenancePaused
        exp_alerts:
          - exp_labels: { cluster: prod, severity: warning }
            exp_annotations:
              summary: maintenance of etcd cluster prod has been paused for a week
              description: "Run quorate status to see who paused it, and why."
