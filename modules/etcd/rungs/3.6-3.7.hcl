rung "3.6" "3.7" {
  what    = "From 3.6 to 3.7: all experimental- options are removed, and v2 entries can no longer be read at all."
  sources = ["guide upgrades/upgrade_3_7.md"]

  requirement "patch-3.6.11" {
    check    = "minimum-patch"
    at_least = "3.6.11"
    when     = "always"
    what     = "All members run 3.6.11 or later."
    why      = "The guide says only that earlier patch releases may be incompatible."
    fix      = "Upgrade all members to the latest 3.6 release first."
    sources  = ["guide upgrades/upgrade_3_7.md", "issue etcd-io/website#1165"]
  }

  hazard "leftover-v2-entries-3.7" {
    to      = "3.7.0..3.7.3"
    hazard  = { v2-entries-in-wal = { written_by = "2.0..3.5" } }
    cure    = { raft-snapshot-by-no-ops = { snapshot_count_option = "snapshot-count" } }
    what    = "If the WAL has entries in the old v2 format after the last raft snapshot, a 3.7 member panics at startup. 3.5 and older write such entries for member attributes and the cluster version, so every cluster that was upgraded from 3.5 has them until its next raft snapshot on 3.6."
    why     = "3.7 no longer has the code to apply them."
    fix     = "While all members run 3.6, send raft no-ops (alarm list reads) until each member has taken a snapshot past the point where the last member left 3.5. If it has already happened, restore the 3.6 binary. No data is lost."
    sources = ["observed 3.5.33, 3.6.14, 3.7.1", "code v3.7.1:server/etcdserver/apply/apply.go"]
  }

  hazard "leftover-v2-requests-3.7" {
    to      = "3.7.4+"
    hazard  = { v2-entries-in-wal = { written_by = "2.0..3.5", accepts_metadata = true } }
    cure    = { raft-snapshot-by-no-ops = { snapshot_count_option = "snapshot-count" } }
    what    = "If the WAL has v2 store requests after the last raft snapshot, a 3.7 member panics at startup."
    why     = "From 3.7.4 on, it skips the v2 entries for member attributes and the cluster version, but no others."
    fix     = "While all members run 3.6, send raft no-ops (alarm list reads) until each member has taken a snapshot past those requests. If it has already happened, restore the 3.6 binary. No data is lost."
    sources = ["code v3.7.4:server/etcdserver/apply/apply.go", "code v3.7.4:server/internal/legacyv2/legacyv2.go"]
  }

  change "old-names-in-config-are-silent" {
    affects = "members-with-config-file"
    what    = "Old option names in a config file or in the environment are silently ignored."
    fix     = "Rename them before the rung."
    sources = ["code v3.7.1:server/embed/config.go"]
  }

  change "slow-requests-warn-at-300ms" {
    general = true
    affects = "members-without"
    options = ["warning-unary-request-duration"]
    what    = "The default of warning-unary-request-duration is shown as 300ms."
  }

  advisory "client-v2-gone" {
    audience = "go-clients"
    what     = "The client/v2 package is removed. The client never blocks while it dials (WithBlock is ignored)."
    why      = "3.6 has no v2 API for the package to use."
    fix      = "Migrate applications to clientv3 before this rung, and use the context of their first call to wait for a connection."
  }

  advisory "multi-arch-images-only" {
    audience = "operators"
    what     = "Only multi-arch container images are published."
    why      = "One tag serves all architectures."
    fix      = "Remove the architecture suffix (-arm64, -ppc64le, ...) from the tags in your manifests."
  }

  advisory "etcdctl-help-regrouped" {
    audience = "command-line"
    what     = "etcdctl --help groups the commands differently. AuthStatus may be called without authentication."
    why      = "There were too many commands for one list."
    fix      = "No action is needed, unless a script parses the output of --help."
  }

  proof "proof-storage-version-3.7" {
    proof   = "storage-version"
    what    = "Every member's storage version is 3.7. It follows the cluster version within seconds."
    sources = ["observed 3.7.1"]
  }

  rollback "rollback-3.6-3.7" {
    mixed            = "swap-binary"
    after_completion = ["downgrade-api", "rollback-points", "restore"]
    old_binary       = "refuses"
    exit_code        = 1
    message          = "invalid downgrade|is not supported"
    what             = "While any member still runs 3.6, restore the 3.6 binary. After that, use the Downgrade API."
    sources          = ["observed 3.6.14, 3.7.1", "doc v3.7/downgrades/downgrade_3_7.md"]
  }

  downgrade "downgrade-3.7-3.6" {
    means   = "downgrade-api"
    what    = "Validate and enable the downgrade, and wait until the cluster version and every member's storage version are 3.6. Then switch the members to the 3.6 binary one at a time, the leader last."
    why     = "If \"cannot downgrade storage\" persists for more than a minute, a few writes trigger the raft snapshot that the member is waiting for."
    fix     = "Remove FastLeaseKeepAlive and PriorityRequest from feature-gates, because 3.6 does not know them."
    sources = ["doc v3.7/downgrades/downgrade_3_7.md", "issue #22201", "code v3.7.1:server/features/etcd_features.go", "observed 3.7.1, 3.6.14"]
  }
}
