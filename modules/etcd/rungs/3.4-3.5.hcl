rung "3.4" "3.5" {
  what    = "From 3.4 to 3.5: logs are JSON, pre-vote is enabled, several log options are removed, and the database stores the raft configuration."
  sources = ["guide upgrades/upgrade_3_5.md"]

  requirement "auth-frozen-3.5" {
    check    = "auth-frozen"
    severity = "refuse"
    what     = "Authentication is disabled, or users, roles and passwords do not change while versions are mixed."
    why      = "A user that is created, or a password that is set, through a 3.5 member gets an empty password on members that still run 3.4. Those members allow a login without a password and reject the correct one. This persists after the upgrade until the password is set again. The guide says that a rolling upgrade with authentication enabled is unsupported, but gives no reason."
    fix      = "Make sure that users, roles and passwords do not change during the run, and confirm this with users = \"frozen\" in the `rollout` block. Or disable authentication for the rung (etcdctl auth disable) and enable it again afterwards."
    sources  = ["observed 3.4.23, 3.5.33", "guide upgrades/upgrade_3_5.md", "issue #11943"]
  }

  hazard "members-taken-for-removed" {
    to      = "3.5.26+"
    hazard  = "log-replayed-into-database"
    cure    = "v3-write-on-old-version"
    what    = "If there was no v3 write and no raft snapshot since the cluster was created, or since members were added, 3.5 marks members that it has not reached yet in the log as removed, and stores that in its database. 3.6 trusts the database, so it rejects those members and quorum is lost."
    why     = "After each membership change that they apply to the database, 3.5.26 and later delete the members that are not in the v2 store. They replay the changes since the last write, when some members are not in the v2 store yet."
    fix     = "quorate writes and deletes one key through the v3 API before it stops the first member, if nothing was ever written or a member has initial-cluster-state=existing. To fix this manually, do the same while all members run the old version, and wait until every member has applied it."
    sources = ["observed 3.3.27, 3.4.23, 3.5.33, 3.6.14", "code v3.5.33:server/etcdserver/api/membership/cluster.go", "issue #20967"]
  }

  hazard "log-from-before-3.0" {
    hazard  = { log-begins-in = { versions = "2.0..2.3" } }
    cure    = { raft-snapshot-by-no-ops = { snapshot_count_option = "snapshot-count" } }
    what    = "A 3.5 member that replays a log in which the cluster version changes from 2.3 to 3.0 keeps the 2.3 API. It fails every v3 call with \"etcdserver: not capable\" and never becomes healthy. This affects a cluster that was upgraded from 2.x after its members last took a raft snapshot."
    why     = "3.5 accepts a version change only within one major version, and keeps the API of the last change that it accepted. 3.4 and older accept any change."
    fix     = "While all members run 3.4, send raft no-ops (alarm list reads) until each member has taken a raft snapshot, or restart each member with a small snapshot-count. If it has already happened, restore the 3.4 binary. No data is lost."
    sources = ["observed 3.5.33 on a log that began with 2.1.1", "code v3.5.33:server/etcdserver/api/capability.go"]
  }

  requirement "patch-3.4.22-with-auth" {
    check    = "minimum-patch"
    at_least = "3.4.22"
    when     = "auth-enabled"
    what     = "With authentication enabled, all members run 3.4.22 or later."
    why      = "3.4.20 and 3.4.21 may apply entries differently after a restart, because the user cache is not loaded."
    fix      = "Upgrade all members to 3.4.45 first."
    sources  = ["issue #14355", "issue #14571"]
  }

  change "logger-zap" {
    general = true
    affects = "members-without"
    options = ["logger"]
    what    = "Logs are JSON lines (zap) by default."
    fix     = "Update the tools that parse the logs."
  }

  change "pre-vote-on" {
    general = true
    affects = "members-without"
    options = ["pre-vote"]
    what    = "pre-vote defaults to true, so a partitioned member no longer disrupts the leader when it rejoins."
    sources = ["code v3.5.33:server/embed/config.go"]
  }

  change "proxy-defaults-zero" {
    affects = "members-with"
    options = ["proxy"]
    what    = "The proxy timeouts default to 0. 3.6 removes the v2 proxy."
  }

  advisory "member-list-linearizable" {
    audience = "all-clients"
    what     = "The member list is read linearizably by default, so listing members fails without quorum."
    why      = "A partitioned member used to return a stale list."
    fix      = "If a tool needs the list without quorum, have it query each member with linearizable=false."
  }

  advisory "client-errors-3.5" {
    audience = "go-clients"
    what     = "Errors that were Unknown are now Canceled or DeadlineExceeded. The import path is go.etcd.io/etcd/client/v3."
    why      = "The client moved to its own module, and passes gRPC status codes through."
    fix      = "Before you build against the 3.5 client, compare errors with Canceled and DeadlineExceeded, and update the import paths."
  }

  advisory "debugging-metrics-gone" {
    audience = "monitoring"
    what     = "etcd_debugging_mvcc_db_total_size_in_bytes and the related put, delete, txn and range counters are removed. Logs are JSON."
    why      = "They had been deprecated for one minor version."
    fix      = "Before this rung, switch dashboards and alert rules to the names without _debugging_, and update log parsers to read JSON."
  }

  advisory "config-local-log-gone" {
    audience = "command-line"
    what     = "PUT /config/local/log and etcdctl migrate are removed."
    why      = "Logging now uses zap, and migrate existed only to convert v2 keys to v3."
    fix      = "Set log-level on the member, and migrate v2 keys before this rung."
  }

  advisory "auth-status-3.5" {
    audience = "operators"
    what     = "Do not call AuthStatus (etcdctl auth status) on a 3.5 member while any member runs 3.4. 3.5 writes the request to the raft log, and every 3.4 member panics on it (\"not implemented\"), then panics again at every start."
    why      = "3.5 writes the request to the raft log, and 3.4 does not know that type of entry."
    fix      = "Make sure that no tool calls it (`etcdctl auth status`, dashboards, operators) until all members run 3.5. quorate does not call it."
    sources  = ["code v3.5.33:server/etcdserver/v3_server.go", "code v3.4.23:etcdserver/apply.go", "observed 3.4.23, 3.5.33"]
  }

  rollback "rollback-3.4-3.5" {
    mixed             = "swap-binary"
    after_completion  = ["next-version-compatible", "rollback-points", "restore"]
    old_binary        = "refuses"
    exit_code         = 1
    message           = "cluster cannot be downgraded|invalid downgrade"
    up_again_at_least = "3.5.3"
    what              = "While any member still runs 3.4, restore the 3.4 binary, and upgrade again only to 3.5.3 or later. After that, downgrade to 3.4.32 or later with next-cluster-version-compatible, use the rollback points, or restore a backup."
    why               = "3.5.0 to 3.5.2 silently skip entries after such a round trip."
    sources           = ["observed 3.4.23, 3.5.16", "issue #13514", "issue #13903", "doc v3.7/downgrades/downgrade_3_5.md"]
  }

  downgrade "downgrade-3.5-3.4" {
    means        = "next-version-compatible"
    option       = "next-cluster-version-compatible"
    old_at_least = "3.4.32"
    what         = "3.4.32 and later can join a 3.5 cluster when started with next-cluster-version-compatible. The cluster version drops to 3.4 as soon as the first such member starts. Do not use the Downgrade RPC of 3.5, because its raft entry makes 3.4 members panic."
    why          = "A 3.4 member replays its log at every start. Without the option, it exits when the log shows that the cluster was at 3.5, until it has taken a raft snapshot past that point."
    fix          = "Declare the 3.4 release with settings = \"rewrite\", and quorate sets the option when it swaps the binary. To downgrade manually, remove the options that only 3.5 knows, add next-cluster-version-compatible, and restart the members on 3.4 one at a time, the leader last. Keep the option as long as 3.4 runs, and remove it with the next upgrade, because 3.5 does not know it."
    sources      = ["doc v3.7/downgrades/downgrade_3_5.md", "code v3.4.45:etcdserver/api/membership/cluster.go", "code v3.4.45:etcdserver/apply.go", "observed 3.5.33, 3.4.45, 3.4.23"]

    requirement "auth-disabled-to-3.4" {
      check = "auth-disabled"
      what  = "Authentication is disabled and all users are deleted before the downgrade to 3.4."
      why   = "3.4 does not read user entries in the format that 3.5 writes."
      fix   = "Run etcdctl auth disable, then delete all users and roles. Create them again on 3.4."
    }
  }
}
