# Prometheus alerting rules. A finding is suppressed while a run in progress explains it. While drift checks fail,
# alerts that are already firing keep firing, because nothing has shown that they are resolved.
#
# Page on severity "critical". Those alerts wait for 20 minutes, so that two checks must agree even if they are 15 minutes
# apart. If you check less often, lengthen that time.
groups:
  - name: quorate-drift
    rules:
      - alert: QuorateLookFailed
        expr: quorate_drift_up == 0
        for: 30m
        labels:
          severity: critical
        annotations:
          summary: "etcd cluster {{ $labels.cluster }} cannot be checked"
          description: "The latest drift checks failed. Run quorate drift on the controller."
      - alert: QuorateLooksStopped
        # Without checks, no other alert would fire. A service that has exited no longer exports metrics, so this
        # fires for a week, and for each controller, because two clusters may share a name. Silence one that you have retired.
        expr: time() - last_over_time(quorate_drift_looked_at_seconds[7d]) > 3600
        labels:
          severity: critical
        annotations:
          summary: "etcd cluster {{ $labels.cluster }} has not been checked for {{ $value | humanizeDuration }}"
          description: "The timer, job or service that runs quorate drift has stopped, or its spec is invalid. Run quorate drift on the controller."
      - alert: QuorateMetricsMissing
        expr: absent_over_time(quorate_drift_looked_at_seconds[1d])
        for: 1h
        labels:
          severity: warning
        annotations:
          summary: "Prometheus has no drift check of any etcd cluster"
          description: "Check that Prometheus scrapes Quorate's service, or the node exporter that reads its file."
      - alert: QuorateDriftCritical
        expr: |
          quorate_drift_finding{severity="critical"} > 0 unless quorate_drift_finding_muted == 1
          or max without (alertname, alertstate) (ALERTS{alertname="QuorateDriftCritical"}) and on (cluster) quorate_drift_up == 0
        for: 20m
        labels:
          severity: critical
        annotations:
          summary: "{{ $labels.check }} in etcd cluster {{ $labels.cluster }} {{ $labels.member }}"
          description: "Run quorate explain {{ $labels.check }} for the cause and the fix."
      - alert: QuorateDrift
        expr: |
          quorate_drift_finding{severity="warning",check!~"backup-recent|log-current"} > 0 unless quorate_drift_finding_muted == 1
          or max without (alertname, alertstate) (ALERTS{alertname="QuorateDrift"}) and on (cluster) quorate_drift_up == 0
        for: 1h
        labels:
          severity: warning
        annotations:
          summary: "{{ $labels.check }} in etcd cluster {{ $labels.cluster }} {{ $labels.member }}"
          description: "Run quorate explain {{ $labels.check }} for the cause and the fix."
      - alert: EtcdCertificateEnds
        expr: quorate_certificate_not_after_seconds - time() < 14 * 86400
        labels:
          severity: warning
        annotations:
          summary: "{{ $labels.path }} of {{ $labels.member }} in cluster {{ $labels.cluster }} {{ if gt $value 0.0 }}expires in {{ $value | humanizeDuration }}{{ else }}has expired{{ end }}"
          description: "Renew the certificate. It is rejected once it expires."
  - name: quorate-backups
    rules:
      - alert: QuorateBackupsStopped
        expr: |
          quorate_drift_finding{check="backup-recent"} > 0
          or max without (alertname, alertstate, severity) (ALERTS{alertname="QuorateBackupsStopped",alertstate="firing"})
            and on (cluster) quorate_drift_up == 0
        for: 20m
        labels:
          severity: critical
        annotations:
          summary: "the scheduled backups of etcd cluster {{ $labels.cluster }} have stopped"
          description: "Run quorate backup, and read the log of the service or job that should have."
      - alert: QuorateRecorderStopped
        expr: |
          quorate_drift_finding{check="log-current"} > 0
          or max without (alertname, alertstate, severity) (ALERTS{alertname="QuorateRecorderStopped",alertstate="firing"})
            and on (cluster) quorate_drift_up == 0
        for: 20m
        labels:
          severity: critical
        annotations:
          summary: "the change log of etcd cluster {{ $labels.cluster }} has stopped, or its store cannot be read"
          description: "Read the log of the service that runs quorate backup -follow."
      - alert: QuorateBackupOld
        # For a cluster whose backups have no known schedule.
        expr: |
          time() - quorate_backup_newest_seconds > 2 * 86400
          unless on (cluster) quorate_drift_finding{check="backup-recent"} > 0
        labels:
          severity: warning
        annotations:
          summary: "the newest backup of etcd cluster {{ $labels.cluster }} is {{ $value | humanizeDuration }} old"
          description: "Schedule quorate backup. If another tool backs up the cluster, remove this rule."
  - name: quorate-maintenance
    rules:
      - alert: QuorateMaintenanceBlocked
        expr: quorate_maintenance_blocked == 1
        for: 15m
        labels:
          severity: warning
        annotations:
          summary: "maintenance of etcd cluster {{ $labels.cluster }} needs a person"
          description: "A job was refused or has failed, or something is owed. Run quorate maintain on the controller."
      - alert: QuorateMaintenanceStopped
        # A round may reboot many hosts.
        expr: time() - last_over_time(quorate_maintenance_checked_at_seconds[7d]) > 12 * 3600
        labels:
          severity: warning
        annotations:
          summary: "etcd cluster {{ $labels.cluster }} has not been maintained for {{ $value | humanizeDuration }}"
          description: "The service that runs quorate maintain has stopped or hangs, or its spec is invalid."
      - alert: QuorateMaintenanceOverdue
        # Longer than a weekly window makes a job wait.
        expr: quorate_maintenance_pending == 1
        for: 8d
        labels:
          severity: warning
        annotations:
          summary: "{{ $labels.task }} in etcd cluster {{ $labels.cluster }} has waited for over a week"
          description: "A pause, a veto, a busy host or an earlier wave holds it back. Run quorate maintain on the controller."
      - alert: QuorateMaintenancePaused
        expr: quorate_maintenance_paused == 1
        for: 7d
        labels:
          severity: warning
        annotations:
          summary: "maintenance of etcd cluster {{ $labels.cluster }} has been paused for a week"
          description: "Run quorate status to see who paused it, and why."
      - alert: QuorateRunStuck
        expr: quorate_drift_run_under_way == 1
        for: 6h
        labels:
          severity: critical
        annotations:
          summary: "a run has held etcd cluster {{ $labels.cluster }} for six hours"
          description: "Its controller may hang, with a member down. Run quorate status."
