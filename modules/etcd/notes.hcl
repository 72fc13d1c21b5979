# Background facts that explain why quorate works as it does. No code queries them.

note "leader-last" {
  what    = "Followers and learners are upgraded first, the leader last."
  why     = "Each stop of a leader causes an election or a leadership transfer. Upgrading the leader last causes one. Upgrading it first may cause one for each member."
  sources = ["doc v3.7/downgrades/downgrade_3_6.md", "observed 2.1.3 to 3.5.30"]
}

note "initial-options-after-the-first-start" {
  what    = "initial-cluster, initial-cluster-state, initial-cluster-token and initial-advertise-peer-urls have no effect once the member has a WAL. They are still parsed and must be well formed."
  sources = ["code v3.4.45:etcdserver/server.go", "guide Documentation/upgrades/upgrade_3_2.md"]
}

note "config-file-hides-all" {
  what    = "If a config file is given, etcd silently ignores all other flags and the environment. Otherwise a flag overrides the environment."
  sources = ["observed 3.2.32 to 3.5.30"]
}

note "clean-exit-status" {
  what    = "After SIGTERM, etcd is terminated by that signal (status 143), or exits with 0 if it is PID 1. Both are a clean stop."
  sources = ["code v3.0.17:pkg/osutil/interrupt_unix.go", "observed 2.1.1 to 3.7.1"]
}

note "two-members-have-no-spare" {
  what    = "A cluster of one or two members cannot be upgraded without a pause in writes, because it has no quorum while a member is down."
  sources = ["doc v3.7/faq.md"]
}

note "rollback-points-order" {
  what    = "To roll back to rollback points, stop all members and restore all of their data. Then start exactly a quorum that includes the member that was stopped last. Once that member leads, start the others one at a time."
  why     = "If all members start at once, those with older copies may elect a leader among themselves, and the members then silently diverge: 8 of 8 attempts on 2.1.1, and 4 of 6 on 3.1.20. In the correct order, the members were consistent in 14 of 14 attempts."
  sources = ["observed 2.1.1, 2.3.8, 3.1.20, 3.3.27, 3.5.33, 3.6.14"]
}

note "listen-client-http-urls-moves-http" {
  what    = "If listen-client-http-urls is set (3.4.25+, 3.5.8+), /health, /version, /metrics and the JSON gateway are served there instead of on listen-client-urls."
  sources = ["changelog 3.4", "changelog 3.5"]
}

note "auth-hardening" {
  what    = "With authentication enabled, the permissions needed to list members, read alarms and request status changed in 3.4.42, 3.5.28 and 3.6.9. They were relaxed in 3.4.43, 3.5.29 and 3.6.10 (members, alarms), and in 3.5.32 and 3.6.12 (status)."
  fix     = "Give quorate the credentials of etcd's root user."
  sources = ["changelog 3.4", "changelog 3.5", "changelog 3.6"]
}

note "quota-over-8g" {
  what    = "3.0 and 3.1 lower a quota above 8 GiB to 8 GiB; later versions only warn."
  sources = ["code v3.0.17:etcdserver/quota.go", "code v3.2.32:etcdserver/quota.go"]
}

note "no-defragmentation-during-a-rung" {
  what    = "Do not defragment a member during a rung. Defragmentation blocks the member, and several patch releases corrupt the database if a snapshot is applied at the same time."
  sources = ["issue #11613", "changelog 3.6"]
}
