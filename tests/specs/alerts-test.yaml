# What the rules of examples/drift/alerts.yaml do, told to `promtool test rules` by tests/real/observe/prometheus.sh: of each
# alert when it fires and when it does not. Series are written start+step x times; the clock begins at 0.
rule_files:
  - ../../examples/drift/alerts.yaml

evaluation_interval: 1m

tests:
  - name: looks that fail for half an hour are told; those that fail for less are not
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
              summary: etcd cluster blind cannot be looked at
              description: "The last looks for drift have failed. On the controller: quorate drift"

  - name: an hour without a look is told, whatever the looks before it found
    interval: 5m
    input_series:
      # Looked at every 15 minutes until the clock says 30 minutes, and never again.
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
          - exp_labels: { cluster: left, severity: warning }
            exp_annotations:
              summary: nobody has looked at etcd cluster left for 1h 1m 0s
              description: "The timer, the job or the service that runs quorate drift has stopped, or its spec is not valid. On the controller: quorate drift"

  - name: a service that has ended is told, though it leaves no metrics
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
          - exp_labels: { cluster: ended, severity: warning }
            exp_annotations:
              summary: nobody has looked at etcd cluster ended for 1h 1m 0s
              description: "The timer, the job or the service that runs quorate drift has stopped, or its spec is not valid. On the controller: quorate drift"

  - name: what was found stays told while looks fail, and ends when one succeeds that does not find it
    interval: 1m
    input_series:
      # From 20 minutes on looks fail; from 120 on they succeed again, and all is well.
      - series: quorate_drift_up{cluster="prod"}
        values: "1x19 0x99 1x40"
      - series: quorate_drift_run_under_way{cluster="prod"}
        values: "0x19 _x100 0x40"
      - series: quorate_drift_finding{cluster="prod",check="member-running",severity="critical",member="m3"}
        values: "1x19 _x140"
      # Found right before: its hour ends in the dark.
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
              description: quorate explain member-running says what it is, and what to do.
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
              description: quorate explain unit-enabled says what it is, and what to do.
      - eval_time: 120m
        alertname: QuorateDrift

  - name: a critical finding is told after five minutes, of the cluster where it is
    interval: 1m
    input_series:
      - series: quorate_drift_run_under_way{cluster="prod"}
        values: "0x30"
      - series: quorate_drift_finding{cluster="prod",check="member-running",severity="critical",member="m3"}
        values: "1x8 _x20"
      - series: quorate_drift_run_under_way{cluster="busy"}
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
      - eval_time: 4m
        alertname: QuorateDriftCritical
      - eval_time: 5m
        alertname: QuorateDriftCritical
        exp_alerts:
          - exp_labels: { cluster: prod, check: member-running, member: m3, severity: critical }
            exp_annotations:
              summary: member-running in etcd cluster prod m3
              description: quorate explain member-running says what it is, and what to do.
      # No longer found.
      - eval_time: 20m
        alertname: QuorateDriftCritical

  - name: a finding waits while a run changes its cluster, and is told when it is still there after that
    interval: 1m
    input_series:
      - series: quorate_drift_run_under_way{cluster="prod"}
        values: "0x2 1x19 0x140"
      - series: quorate_drift_finding{cluster="prod",check="member-running",severity="critical",member="m3"}
        values: "1x160"
      - series: quorate_drift_finding{cluster="prod",check="one-version",severity="warning",member=""}
        values: "1x160"
      # A run in another cluster is nobody else's.
      - series: quorate_drift_run_under_way{cluster="other"}
        values: "1x160"
    alert_rule_test:
      - eval_time: 27m
        alertname: QuorateDriftCritical
      - eval_time: 28m
        alertname: QuorateDriftCritical
        exp_alerts:
          - exp_labels: { cluster: prod, check: member-running, member: m3, severity: critical }
            exp_annotations:
              summary: member-running in etcd cluster prod m3
              description: quorate explain member-running says what it is, and what to do.
      - eval_time: 82m
        alertname: QuorateDrift
      - eval_time: 83m
        alertname: QuorateDrift
        exp_alerts:
          - exp_labels: { cluster: prod, check: one-version, severity: warning }
            exp_annotations:
              summary: "one-version in etcd cluster prod "
              description: quorate explain one-version says what it is, and what to do.

  - name: a warning is told after an hour, and what was mended before is not
    interval: 1m
    input_series:
      - series: quorate_drift_run_under_way{cluster="prod"}
        values: "0x100"
      - series: quorate_drift_finding{cluster="prod",check="unit-enabled",severity="warning",member="m2"}
        values: "2x100"
      - series: quorate_drift_finding{cluster="prod",check="backup-recent",severity="warning",member=""}
        values: "1x50 0x50"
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
              description: quorate explain unit-enabled says what it is, and what to do.

  - name: a certificate is told two weeks before it ends, until it is renewed
    interval: 10m
    input_series:
      # Ends in 14 days and 2 hours; renewed after 3.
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
              summary: /etc/etcd/m1.crt of m1 in cluster prod ends in 13d 23h 59m 0s
              description: "Renew it: from its end on it is refused."
      - eval_time: 200m
        alertname: EtcdCertificateEnds

  - name: a certificate that was left to end is told as that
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
              summary: /etc/etcd/m3.crt of m3 in cluster prod has ended
              description: "Renew it: from its end on it is refused."
