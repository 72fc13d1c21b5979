# Like alerts-test.yaml, for the alerts that take days. Evaluating every minute of it would be slow.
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

  - name: a backup without a schedule fires after two days
    interval: 5m
    input_series:
      - series: quorate_backup_newest_seconds{cluster="manual"}
        values: "0x600"
      - series: quorate_backup_newest_seconds{cluster="well"}
        values: "0+300x600"
      # This one has paged already.
      - series: quorate_backup_newest_seconds{cluster="scheduled"}
        values: "0x600"
      - series: quorate_drift_finding{cluster="scheduled",check="backup-recent",severity="warning",member=""}
        values: "1x600"
    alert_rule_test:
      - eval_time: 48h
        alertname: QuorateBackupOld
      - eval_time: 49h
        alertname: QuorateBackupOld
        exp_alerts:
          - exp_labels: { cluster: manual, severity: warning }
            exp_annotations:
              summary: the newest backup of etcd cluster manual is 2d 1h 0m 0s old
              description: "Schedule quorate backup. If another tool backs up the cluster, remove this rule."
