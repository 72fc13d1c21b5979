# Requirements and completion checks that apply to every rung.

sources = ["doc v3.7/upgrades/upgrading-etcd.md", "guide Documentation/upgrade_2_2.md", "guide Documentation/upgrades/upgrade_3_2.md"]

every_rung {
  requirement "one-minor-below" {
    check   = "one-minor-below"
    what    = "Every member runs either the target minor version or the one directly below it."
    why     = "etcd supports upgrades of only one minor version at a time. A server with an existing data directory does not check this at startup, so only quorate prevents skipping a version."
    fix     = "Upgrade to the intermediate minor version first."
    sources = ["doc v3.7/upgrades/upgrading-etcd.md", "code v3.4.45:etcdserver/server.go", "code v3.6.14:server/etcdserver/bootstrap.go"]
  }

  requirement "all-members-healthy" {
    check = "all-members-healthy"
    what  = "Every member is healthy before each member is stopped."
    why   = "Stopping a member removes one vote. If another member is unhealthy, the cluster may be one failure away from losing quorum."
    fix   = "Repair or remove the unhealthy member, then plan again."
  }

  requirement "no-alarms" {
    check   = "no-alarms"
    what    = "No member has an alarm (NOSPACE, CORRUPT)."
    why     = "etcd rejects writes while NOSPACE is active. From 3.3, /health is false with any alarm, so no gate would ever pass."
    fix     = "For NOSPACE, compact, defragment each member, then disarm the alarm. For CORRUPT, compare the members' data and replace the member that differs."
    sources = ["guide upgrades/upgrade_3_3.md", "code v3.6.14:server/etcdserver/api/etcdhttp/health.go"]
  }

  requirement "every-listed-member-answers" {
    check   = "every-listed-member-answers"
    what    = "Every member in the member list, including learners, has started and responds at its peer URL."
    why     = "The leader asks every listed member for its version. The cluster version cannot change while any member is unresponsive."
    fix     = "Start the stale member, or remove it from the member list."
    sources = ["code v3.4.45:etcdserver/cluster_util.go", "code v3.6.14:server/etcdserver/version/monitor.go"]
  }

  requirement "membership-frozen" {
    check   = "membership-frozen"
    what    = "No member is added, removed, promoted or updated between the first stop and the end of the rung."
    why     = "A membership change while versions are mixed can make a member panic, and it changes the quorum."
    fix     = "Finish the rung first."
    sources = ["guide upgrades/upgrade_3_0.md", "issue #7429"]
  }

  requirement "backup-before-first-stop" {
    check = "backup-before-first-stop"
    what  = "A verified backup of all of the cluster's data is taken before the first member is stopped."
    fix   = "No action is needed: `quorate apply` takes and verifies the backup. If it cannot, it stops before changing any member and reports why."
    why   = "Once the last member is upgraded, a restore may be the only way to roll back. A v3 snapshot contains no v2 keys, so those are backed up separately."
  }

  requirement "rollback-point-of-each-member" {
    check   = "rollback-point-of-each-member"
    what    = "Each member's data directory is copied when the member is stopped for its upgrade."
    fix     = "No action is needed: `quorate apply` makes the copy while the member is stopped. Set rollback_points in the spec to limit its size or disable it."
    why     = "Restoring all copies together, and starting the last-stopped member first, brings back the old version even after the rung has completed."
    sources = ["guide Documentation/upgrade_2_2.md", "guide Documentation/upgrades/upgrade_3_2.md", "observed 2.1.1, 3.1.20, 3.6.14"]
  }

  requirement "options-accepted" {
    check   = "options-accepted"
    what    = "The new version knows every option of the member, wherever it is set, and its flag parser accepts the member's arguments."
    why     = "An unknown flag makes the new binary exit with code 2. An unknown environment variable or config file key is silently ignored."
    fix     = "Rename or remove the option as described in its entry in modules/etcd/flags."
    sources = ["code v3.1.20:etcdmain/config.go", "code v3.6.14:server/etcdmain/config.go", "observed 2.0.13 to 3.5.30"]
  }

  requirement "fsync-is-on" {
    check   = "option-off"
    option  = "unsafe-no-fsync"
    what    = "No member runs with unsafe-no-fsync."
    why     = "A member that is stopped with this option may lose writes that it has acknowledged."
    fix     = "Restart the member without it."
    sources = ["doc v3.5/op-guide/configuration.md", "changelog 3.4"]
  }

  proof "proof-server-version" {
    proof = "server-version"
    what  = "Every member's /version reports the target release."
  }

  proof "proof-cluster-version" {
    proof = "cluster-version"
    what  = "Every member reports the target minor version as the cluster version. Only then is the cluster considered upgraded."
  }

  proof "proof-healthy" {
    proof = "healthy"
    what  = "Every member is healthy."
  }

  proof "proof-one-leader" {
    proof = "one-leader"
    what  = "All members report the same leader."
  }

  proof "proof-caught-up" {
    proof = "caught-up"
    what  = "Every member has applied the same entries as the leader, except for those in flight."
  }

  proof "proof-member-list-unchanged" {
    proof = "member-list-unchanged"
    what  = "The member list is the same as before the rung."
  }

  proof "proof-hashes-agree" {
    proof   = "hashes-agree"
    what    = "HashKV at the same revision is equal on all members, if all of them support it."
    why     = "This also works across minor versions: members with the same data and compact revision return the same hash."
    sources = ["observed 3.3.27, 3.4.23, 3.5.33, 3.6.14, 3.7.1"]
  }
}
