# Tests when each alert in examples/drift/alerts.yaml fires and when it does not. tests/e2e/local/observe/prometheus.sh runs
# this with `promtool test rules`. Series are written as start+step x count, and the clock starts at 0.
rule_files:
  - ../../examples/drift/alerts.yaml

evaluation_interval: 1m

tests:
  - name: fires when checks fail for half an hour, and not for less
    interval: 1m
    input_series:
      - series: quorate_drift_up{cluster="blind"}
        values: "1x9 0x60"
      - series: quorate_drift_up{cluster="blinked"}
        values: "1x9 0x28 1x40"
      - series: quorate_drift_up{cluster="well"}
        values: "1x70"
    alert_rule_test:
      - eval_time: 39m
        alertname: QuorateLookFailed
      - eval_time: 40m
        alertname: QuorateLookFailed
        exp_alerts:
          - exp_labels: { cluster: blind, severity: critical }
            exp_annotations:
              summary: etcd cluster blind cannot be checked
              description: "The latest drift checks failed. Run quorate drift on the controller."

  - name: fires after an hour without a check, whatever the earlier checks found
    interval: 5m
    input_series:
      # Checked every 15 minutes until minute 30, and never again.
      - series: quorate_drift_looked_at_seconds{cluster="left"}
        values: "0 0 0 900 900 900 1800x30"
      - series: quorate_drift_looked_at_seconds{cluster="watched"}
        values: "0+300x40"
    alert_rule_test:
      - eval_time: 90m
        alertname: QuorateLooksStopped
      - eval_time: 91m
        alertname: QuorateLooksStopped
        exp_alerts:
          - exp_labels: { cluster: left, severity: critical }
            exp_annotations:
              summary: etcd cluster left has not been checked for 1h 1m 0s
              description: "The timer, job or service that runs quorate drift has stopped, or its spec is invalid. Run quorate drift on the controller."

  - name: fires for a service that has exited, although it leaves no metrics
    interval: 5m
    input_series:
      - series: quorate_drift_looked_at_seconds{cluster="ended"}
        values: "0+300x6 _x20"
    alert_rule_test:
      - eval_time: 90m
        alertname: QuorateLooksStopped
      - eval_time: 91m
        alertname: QuorateLooksStopped
        exp_alerts:
          - exp_labels: { cluster: ended, severity: critical }
            exp_annotations:
              summary: etcd cluster ended has not been checked for 1h 1m 0s
              description: "The timer, job or service that runs quorate drift has stopped, or its spec is invalid. Run quorate drift on the controller."

  - name: a dead controller still pages on the next day, although another cluster has the same name
    interval: 30m
    input_series:
      - series: quorate_drift_looked_at_seconds{cluster="etcd",instance="staging"}
        values: "0+1800x60"
      - series: quorate_drift_looked_at_seconds{cluster="etcd",instance="prod"}
        values: "0 stale"
    alert_rule_test:
      - eval_time: 26h
        alertname: QuorateLooksStopped
        exp_alerts:
          - exp_labels: { cluster: etcd, instance: prod, severity: critical }
            exp_annotations:
              summary: etcd cluster etcd has not been checked for 1d 2h 0m 0s
              description: "The timer, job or service that runs quorate drift has stopped, or its spec is invalid. Run quorate drift on the controller."

  - name: a finding keeps firing while checks fail, and resolves when a check no longer finds it
    interval: 1m
    input_series:
      # Checks fail from minute 20, and succeed without findings from minute 120.
      - series: quorate_drift_up{cluster="prod"}
        values: "1x19 0x99 1x40"
      - series: quorate_drift_run_under_way{cluster="prod"}
        values: "0x19 _x100 0x40"
      - series: quorate_drift_finding{cluster="prod",check="member-running",severity="critical",member="m3"}
        values: "1x19 _x140"
      # Found just before the failures, so its hour elapses while checks fail.
      - series: quorate_drift_finding{cluster="prod",check="unit-enabled",severity="warning",member="m2"}
        values: "_x18 1 1 _x140"
    alert_rule_test:
      - eval_time: 21m
        alertname: QuorateDriftCritical
        exp_alerts:
          - &down
            exp_labels: { cluster: prod, check: member-running, member: m3, severity: critical }
            exp_annotations:
              summary: member-running in etcd cluster prod m3
              description: Run quorate explain member-running for the cause and the fix.
      - eval_time: 119m
        alertname: QuorateDriftCritical
        exp_alerts: [*down]
      - eval_time: 120m
        alertname: QuorateDriftCritical
      - eval_time: 77m
        alertname: QuorateDrift
      - eval_time: 78m
        alertname: QuorateDrift
        exp_alerts:
          - exp_labels: { cluster: prod, check: unit-enabled, member: m2, severity: warning }
            exp_annotations:
              summary: unit-enabled in etcd cluster prod m2
              description: Run quorate explain unit-enabled for the cause and the fix.
      - eval_time: 120m
        alertname: QuorateDrift

  - name: a critical finding fires once a second check has confirmed it, only for its own cluster
    interval: 1m
    input_series:
      - series: quorate_drift_run_under_way{cluster="prod"}
        values: "0x30"
      - series: quorate_drift_finding{cluster="prod",check="member-running",severity="critical",member="m3"}
        values: "1x23 _x20"
      # One check of the timer has met a restart.
      - series: quorate_drift_finding{cluster="blinked",check="member-running",severity="critical",member="m1"}
        values: "_x3 1x16 stale"
      - series: quorate_drift_finding_muted{cluster="busy",check="member-running",severity="critical",member="m1"}
        values: "1x30"
      - series: quorate_drift_finding{cluster="busy",check="member-running",severity="critical",member="m1"}
        values: "1x30"
      - series: quorate_drift_finding{cluster="prod",check="unit-enabled",severity="warning",member="m2"}
        values: "1x30"
      - series: quorate_drift_run_under_way{cluster="well"}
        values: "0x30"
      - series: quorate_drift_finding{cluster="well",check="member-running",severity="critical",member="m1"}
        values: "0x30"
    alert_rule_test:
      - eval_time: 19m
        alertname: QuorateDriftCritical
      - eval_time: 20m
        alertname: QuorateDriftCritical
        exp_alerts:
          - exp_labels: { cluster: prod, check: member-running, member: m3, severity: critical }
            exp_annotations:
              summary: member-running in etcd cluster prod m3
              description: Run quorate explain member-running for the cause and the fix.
      # No longer found.
      - eval_time: 30m
        alertname: QuorateDriftCritical

  - name: a finding is suppressed while a run explains it, and fires if it remains afterward
    interval: 1m
    input_series:
      - series: quorate_drift_finding_muted{cluster="prod",check="member-running",severity="critical",member="m3"}
        values: "_x3 1x19 stale"
      - series: quorate_drift_finding_muted{cluster="prod",check="one-version",severity="warning",member=""}
        values: "_x3 1x19 stale"
      - series: quorate_drift_finding{cluster="prod",check="member-running",severity="critical",member="m3"}
        values: "1x160"
      - series: quorate_drift_finding{cluster="prod",check="one-version",severity="warning",member=""}
        values: "1x160"
      # That the run explains another member's finding has no effect on these.
      - series: quorate_drift_finding_muted{cluster="prod",check="member-running",severity="critical",member="m1"}
        values: "1x160"
    alert_rule_test:
      - eval_time: 42m
        alertname: QuorateDriftCritical
      - eval_time: 43m
        alertname: QuorateDriftCritical
        exp_alerts:
          - exp_labels: { cluster: prod, check: member-running, member: m3, severity: critical }
            exp_annotations:
              summary: member-running in etcd cluster prod m3
              description: Run quorate explain member-running for the cause and the fix.
      - eval_time: 82m
        alertname: QuorateDrift
      - eval_time: 83m
        alertname: QuorateDrift
        exp_alerts:
          - exp_labels: { cluster: prod, check: one-version, severity: warning }
            exp_annotations:
              summary: "one-version in etcd cluster prod "
              description: Run quorate explain one-version for the cause and the fix.

  - name: a warning fires after an hour, unless it was fixed earlier
    interval: 1m
    input_series:
      - series: quorate_drift_run_under_way{cluster="prod"}
        values: "0x100"
      - series: quorate_drift_finding{cluster="prod",check="unit-enabled",severity="warning",member="m2"}
        values: "2x100"
      - series: quorate_drift_finding{cluster="prod",check="one-version",severity="warning",member=""}
        values: "1x50 0x50"
      # These have their own alerts.
      - series: quorate_drift_finding{cluster="prod",check="backup-recent",severity="warning",member=""}
        values: "1x100"
      - series: quorate_drift_finding{cluster="prod",check="log-current",severity="warning",member=""}
        values: "1x100"
      - series: quorate_drift_finding{cluster="prod",check="member-running",severity="critical",member="m3"}
        values: "1x100"
    alert_rule_test:
      - eval_time: 59m
        alertname: QuorateDrift
      - eval_time: 60m
        alertname: QuorateDrift
        exp_alerts:
          - exp_labels: { cluster: prod, check: unit-enabled, member: m2, severity: warning }
            exp_annotations:
              summary: unit-enabled in etcd cluster prod m2
              description: Run quorate explain unit-enabled for the cause and the fix.

  - name: fires from two weeks before a certificate expires until it is renewed
    interval: 10m
    input_series:
      # Expires in 14 days and 2 hours, and is renewed after 3 hours.
      - series: quorate_certificate_not_after_seconds{cluster="prod",member="m1",option="cert-file",path="/etc/etcd/m1.crt"}
        values: "1216800x18 31536000x18"
      - series: quorate_certificate_not_after_seconds{cluster="prod",member="m2",option="cert-file",path="/etc/etcd/m2.crt"}
        values: "31536000x40"
    alert_rule_test:
      - eval_time: 2h
        alertname: EtcdCertificateEnds
      - eval_time: 121m
        alertname: EtcdCertificateEnds
        exp_alerts:
          - exp_labels: { cluster: prod, member: m1, option: cert-file, path: /etc/etcd/m1.crt, severity: warning }
            exp_annotations:
              summary: /etc/etcd/m1.crt of m1 in cluster prod expires in 13d 23h 59m 0s
              description: "Renew the certificate. It is rejected once it expires."
      - eval_time: 200m
        alertname: EtcdCertificateEnds

  - name: an expired certificate is reported as expired
    interval: 10m
    input_series:
      - series: quorate_certificate_not_after_seconds{cluster="prod",member="m3",option="peer-cert-file",path="/etc/etcd/m3.crt"}
        values: "3600x20"
    alert_rule_test:
      - eval_time: 61m
        alertname: EtcdCertificateEnds
        exp_alerts:
          - exp_labels: { cluster: prod, member: m3, option: peer-cert-file, path: /etc/etcd/m3.crt, severity: warning }
            exp_annotations:
              summary: /etc/etcd/m3.crt of m3 in cluster prod has expired
              description: "Renew the certificate. It is rejected once it expires."

  - name: stopped backups and a stopped recorder page, but not a recorder that one check has met during its restart
    interval: 1m
    input_series:
      - series: quorate_drift_finding{cluster="prod",check="backup-recent",severity="warning",member=""}
        values: "1x30"
      - series: quorate_drift_finding{cluster="logged",check="log-current",severity="warning",member=""}
        values: "1x30"
      - series: quorate_drift_finding{cluster="blinked",check="log-current",severity="warning",member=""}
        values: "1x16 stale"
    alert_rule_test:
      - eval_time: 19m
        alertname: QuorateBackupsStopped
      - eval_time: 20m
        alertname: QuorateBackupsStopped
        exp_alerts:
          - exp_labels: { cluster: prod, check: backup-recent, severity: critical }
            exp_annotations:
              summary: the scheduled backups of etcd cluster prod have stopped
              description: "Run quorate backup, and read the log of the service or job that should have."
      - eval_time: 19m
        alertname: QuorateRecorderStopped
      - eval_time: 20m
        alertname: QuorateRecorderStopped
        exp_alerts:
          - exp_labels: { cluster: logged, check: log-current, severity: critical }
            exp_annotations:
              summary: the change log of etcd cluster logged has stopped, or its store cannot be read
              description: "Read the log of the service that runs quorate backup -follow."

  - name: stopped backups and a stopped recorder keep firing while checks fail
    interval: 1m
    input_series:
      - series: quorate_drift_up{cluster="prod"}
        values: "1x29 0x29 1x10"
      - series: quorate_drift_finding{cluster="prod",check="backup-recent",severity="warning",member=""}
        values: "1x29 stale"
      - series: quorate_drift_finding{cluster="prod",check="log-current",severity="warning",member=""}
        values: "1x29 stale"
    promql_expr_test:
      - eval_time: 59m
        expr: count by (alertname) (ALERTS{alertname=~"Quorate(Backups|Recorder)Stopped",alertstate="firing"})
        exp_samples:
          - { labels: '{alertname="QuorateBackupsStopped"}', value: 1 }
          - { labels: '{alertname="QuorateRecorderStopped"}', value: 1 }
      - eval_time: 61m
        expr: ALERTS{alertname=~"Quorate(Backups|Recorder)Stopped"}

  - name: fires if there has never been a check
    interval: 1m
    input_series:
      - series: quorate_drift_looked_at_seconds{cluster="late"}
        values: "_x70 4200"
    alert_rule_test:
      - eval_time: 59m
        alertname: QuorateMetricsMissing
      - eval_time: 60m
        alertname: QuorateMetricsMissing
        exp_alerts:
          - exp_labels: { severity: warning }
            exp_annotations:
              summary: Prometheus has no drift check of any etcd cluster
              description: "Check that Prometheus scrapes Quorate's service, or the node exporter that reads its file."
      - eval_time: 71m
        alertname: QuorateMetricsMissing

  - name: blocked maintenance fires after a quarter of an hour
    interval: 1m
    input_series:
      - series: quorate_maintenance_blocked{cluster="prod"}
        values: "1x30"
      - series: quorate_maintenance_blocked{cluster="well"}
        values: "0x30"
    alert_rule_test:
      - eval_time: 14m
        alertname: QuorateMaintenanceBlocked
      - eval_time: 15m
        alertname: QuorateMaintenanceBlocked
        exp_alerts:
          - exp_labels: { cluster: prod, severity: warning }
            exp_annotations:
              summary: maintenance of etcd cluster prod needs a person
              description: "A job was refused or has failed, or something is owed. Run quorate maintain on the controller."

  - name: a maintenance service that has exited fires after twelve hours
    interval: 5m
    input_series:
      - series: quorate_maintenance_checked_at_seconds{cluster="prod"}
        values: "0 stale"
      - series: quorate_maintenance_checked_at_seconds{cluster="well"}
        values: "0+300x150"
    alert_rule_test:
      - eval_time: 12h
        alertname: QuorateMaintenanceStopped
      - eval_time: 12h1m
        alertname: QuorateMaintenanceStopped
        exp_alerts:
          - exp_labels: { cluster: prod, severity: warning }
            exp_annotations:
              summary: etcd cluster prod has not been maintained for 12h 1m 0s
              description: "The service that runs quorate maintain has stopped or hangs, or its spec is invalid."

  - name: a run fires after six hours
    interval: 5m
    input_series:
      - series: quorate_drift_run_under_way{cluster="prod"}
        values: "1x80"
      - series: quorate_drift_run_under_way{cluster="well"}
        values: "0x80"
    alert_rule_test:
      - eval_time: 359m
        alertname: QuorateRunStuck
      - eval_time: 360m
        alertname: QuorateRunStuck
        exp_alerts:
          - exp_labels: { cluster: prod, severity: critical }
            exp_annotations:
              summary: a run has held etcd cluster prod for six hours
              description: "Its controller may hang, with a member down. Run quorate status."
