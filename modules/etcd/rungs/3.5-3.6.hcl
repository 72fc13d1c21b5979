rung "3.5" "3.6" {
  what    = "From 3.5 to 3.6: the v2 API is removed, membership is read only from the v3 database, the database gets a storage version, and downgrades are supported."
  sources = ["guide v3.6/upgrades/upgrade_3_6.md"]

  requirement "patch-3.5.32" {
    check    = "minimum-patch"
    at_least = "3.5.32"
    when     = "always"
    what     = "All members run 3.5.32 or later, and have been started with it."
    why      = "Earlier patch releases leave removed members (before 3.5.26) or learners (before 3.5.20, or before 3.5.24 through a snapshot) in the database, and 3.6 trusts that data. The cleanup runs when a member starts."
    fix      = "Upgrade all members to the latest 3.5 release first."
    sources  = ["guide v3.6/upgrades/upgrade_3_6.md", "issue #19557", "issue #20793", "issue #20967", "code v3.5.33:server/etcdserver/api/membership/cluster.go"]
  }

  requirement "no-learners-3.6" {
    check    = "no-learners"
    severity = "warn"
    what     = "The cluster has no learners."
    why      = "Learner promotion caused most of the known failures of this rung."
    fix      = "Promote or remove them first."
    sources  = ["issue #19557", "issue #21694"]
  }

  requirement "no-v2-content" {
    check   = "no-v2-content"
    what    = "No v2 keys remain in the store or in the WAL."
    why     = "3.6 exits if it finds user data in the v2 store, because it has no v2 API to serve it."
    fix     = "Migrate or delete the keys, then have every member take a raft snapshot. etcdutl check v2store (3.5.32 or later) reports whether anything remains."
    sources = ["guide v3.6/upgrades/upgrade_3_6.md", "issue #20809", "issue #20870", "issue #21849"]
  }

  requirement "v2-api-off" {
    check   = "option-off"
    option  = "enable-v2"
    what    = "No member serves the v2 API, wherever the option is set."
    why     = "While a member serves it, every health check of that member and every v2 client writes an entry that crashes all 3.6 members."
    fix     = "Once no v2 keys remain, remove enable-v2 and restart the members on 3.5, one at a time."
    sources = ["code v3.5.33:server/etcdserver/api/etcdhttp/health.go", "code v3.6.14:server/etcdserver/apply_v2.go"]
  }

  hazard "leftover-v2-entries-3.6" {
    hazard  = { v2-entries-in-wal = { written_by = "2.0..3.4", accepts_metadata = true } }
    cure    = { raft-snapshot-by-no-ops = { snapshot_count_option = "snapshot-count" } }
    what    = "If the WAL has v2 store entries after the last raft snapshot, a 3.6 member crashes about a second after it starts. Every health check writes such an entry on 3.4.28 and older, and on later members that serve the v2 API, so even a cluster that never had a v2 key has them. A membership change in that part of the WAL can leave a 3.6 member with the old voters after a restart."
    why     = "A member takes a raft snapshot only every 100,000 entries. That can take months on a quiet cluster, so a quick multi-version upgrade from 3.4 runs into these entries."
    fix     = "While all members run 3.5, send raft no-ops (alarm list reads) until each member has taken a snapshot past the point where the last member left 3.4. This does not change any data. If it has already happened, restore the 3.5 binary. No data is lost."
    sources = ["observed 3.4.23, 3.5.33, 3.6.14", "code v3.6.14:server/etcdserver/apply_v2.go", "code v3.5.33:server/etcdserver/v2_server.go"]
  }

  hazard "members-remembered-wrongly" {
    hazard  = { membership-stores-differ = { fixed_in = "3.5.26" } }
    cure    = { patch-first = { at_least = "3.5.32" } }
    what    = "Removed members reappear, or voters become learners, because the membership in the v3 database differs from that in the v2 store."
    why     = "3.5 stores the member list in both places but reads it only from the v2 store, so a difference is harmless until 3.6, which reads the database."
    fix     = "Upgrade all members to 3.5.32 or later first. Members that still ran the old patch when another restarted keep its stale entry, so then run `etcdctl member update` for each member, with the same URLs. quorate does that if a database mentions a learner."
    sources = ["issue #19557", "issue #20793", "issue #20967", "issue #20995"]
  }

  change "members-taken-for-removed-3.6" {
    general = true
    affects = "members-without-raft-snapshot"
    what    = "If a cluster was upgraded from 3.4 or older to 3.5.26 or later with no v3 write or raft snapshot since members were added, its database marks current members as removed. 3.5 ignores that, but the first 3.6 member would reject the others and quorum would be lost. quorate checks for this in the backup that it takes before it stops the first member, and aborts the run if it finds it."
    why     = "While they replay the log, 3.5.26 and later delete members from the database that are not in the v2 store yet."
    fix     = "No preparation is needed. If quorate finds the problem, stay on 3.5, or create a new cluster from a backup (`quorate restore`), which rewrites the member list. To check manually, see whether the members_removed bucket of a snapshot contains the ID of a current member. An affected member logs \"Removing zombie member\" at its first start on 3.5, but unaffected members may log it too."
    sources = ["observed 3.3.27, 3.4.23, 3.5.33, 3.6.14", "code v3.5.33:server/etcdserver/api/membership/cluster.go", "issue #20967"]
  }

  change "snapshot-count-10000" {
    general = true
    affects = "members-without"
    options = ["snapshot-count"]
    what    = "snapshot-count defaults to 10,000 again."
    sources = ["code v3.6.14:server/embed/config.go"]
  }

  change "experimental-options-renamed" {
    general = true
    affects = "every-member"
    what    = "Most experimental- options are renamed or become feature gates. The old names are deprecated but still work. 3.7 removes them."
    fix     = "Rename them now."
  }

  change "no-clients-on-the-peer-port" {
    general = true
    affects = "every-member"
    what    = "Client requests are no longer served on the peer port."
    sources = ["issue #13565"]
  }

  advisory "v2-api-gone" {
    audience = "all-clients"
    what     = "The v2 API is removed."
    why      = "3.6 removes the v2 store from the server. It had been disabled by default since 3.4."
    fix      = "Migrate applications and keys to the v3 API before this rung. quorate deletes the remaining v2 keys only if the spec sets v2_content = \"delete\"."
  }

  advisory "maintenance-needs-auth" {
    audience = "all-clients"
    what     = "With authentication enabled, maintenance calls require credentials. Give the calling tool the credentials of etcd's root user."
    why      = "A client that can take a snapshot can read all keys."
    fix      = "Give backup and defragmentation jobs the root user's name and password, or a certificate for that user."
  }

  advisory "tools-moved-to-etcdutl" {
    audience = "command-line"
    what     = "etcdctl snapshot restore, snapshot status and defrag --data-dir have moved to etcdutl. etcdutl backup is removed. etcdctl del of a range waits 2 s unless --range is given."
    why      = "etcdctl talks to members, and a separate program works on data files."
    fix      = "Install etcdutl alongside etcdctl, and update the scripts that restore or inspect snapshots."
  }

  advisory "gateway-v2-of-grpc-gateway" {
    audience = "all-clients"
    what     = "The JSON gateway now uses grpc-gateway v2, and its JSON differs in some details."
    why      = "Version 1 of that library is no longer maintained."
    fix      = "Test JSON gateway clients against 3.6 first."
  }

  advisory "images-distroless" {
    audience = "operators"
    what     = "Container images have no shell."
    why      = "A smaller image has a smaller attack surface."
    fix      = "Call etcd and etcdctl directly in probes and entry points, without a shell."
  }

  proof "proof-storage-version-3.6" {
    proof   = "storage-version"
    what    = "Every member's storage version is 3.6. It follows the cluster version within seconds."
    sources = ["observed 3.6.14"]
  }

  rollback "rollback-3.5-3.6" {
    mixed            = "swap-binary"
    after_completion = ["downgrade-api", "rollback-points", "restore"]
    old_binary       = "refuses"
    exit_code        = 1
    message          = "invalid downgrade"
    what             = "While any member still runs 3.5, restore the 3.5 binary. After that, use the Downgrade API."
    sources          = ["observed 3.5.33, 3.6.14", "doc v3.7/downgrades/downgrade_3_6.md"]
  }

  downgrade "downgrade-3.6-3.5" {
    means   = "downgrade-api"
    what    = "Validate and enable the downgrade, and wait until the cluster version and every member's storage version are 3.5. Then switch the members to the 3.5 binary one at a time, the leader last."
    why     = "Cancel reports success even if it failed, and a 3.5 leader may end the downgrade job early, so only the members' own versions show the progress."
    fix     = "Back up from the leader first, freeze the membership, and remove the new option names and feature gates from the configuration."
    sources = ["doc v3.7/downgrades/downgrade_3_6.md", "code v3.6.14:server/etcdserver/v3_server.go", "observed 3.6.14, 3.5.33"]
  }
}
