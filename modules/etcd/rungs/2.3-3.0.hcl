rung "2.3" "3.0" {
  what    = "From 2.3 to 3.0: the v3 API and its database are added, the WAL format changes, and old option names are removed. This is the only rung that cannot be rolled back by restoring the old binary."
  sources = ["guide upgrades/upgrade_3_0.md"]

  hazard "member-added-to-2.3" {
    hazard  = "member-added-while-mixed"
    cure    = "abstain"
    what    = "A 3.0 member that is added to a cluster which still has 2.3 members can panic."
    why     = "A 2.3 leader sends the new member a raft snapshot without the v3 database that it expects (issue #5833)."
    fix     = "Finish the rung before changing the membership."
    sources = ["guide upgrades/upgrade_3_0.md", "issue #7429"]
  }

  change "default-port-4001-gone" {
    locks_out = "always"

    affects = "members-without"
    options = ["listen-client-urls"]
    what    = "A member that relies on the default listens for clients only on 2379, and no longer on 4001."
    fix     = "Set listen-client-urls before the rung, and move clients off port 4001."
    sources = ["code v3.0.17:etcdmain/config.go"]
  }

  change "default-port-7001-gone" {
    affects = "members-without"
    options = ["listen-peer-urls"]
    what    = "A member that relies on the default listens for peers only on 2380. If the member list has it on port 7001, peers cannot reach it there."
    fix     = "Set listen-peer-urls before the rung, and check that it includes each of the member's peer URLs in the member list."
    sources = ["code v3.0.17:etcdmain/config.go"]
  }

  change "default-advertised-4001-gone" {
    affects = "members-without"
    options = ["advertise-client-urls"]
    what    = "A member that relies on the default advertises only 2379 to clients, and no longer 4001."
    fix     = "Set advertise-client-urls before the rung."
    sources = ["code v3.0.17:etcdmain/config.go"]
  }

  change "v3-database-appears" {
    general = true
    affects = "every-member"
    what    = "member/snap/db appears in the data directory. v3 data has a quota of 2 GB unless quota-backend-bytes is set."
    sources = ["code v3.0.17:etcdserver/quota.go"]
  }

  advisory "v3-api-exists" {
    audience = "all-clients"
    what     = "The v3 API (gRPC) is served on the client port. v2 and v3 have separate key spaces, and neither API sees the other's keys."
    why      = "v3 has its own database, separate from the v2 store."
    fix      = "No action is needed. Applications can now migrate to v3, each with its own keys."
  }

  advisory "etcdctl-v3-needs-a-variable" {
    audience = "command-line"
    what     = "etcdctl uses the v2 API unless ETCDCTL_API=3 is set."
    why      = "Most scripts of that time work with v2 keys."
    fix      = "Set ETCDCTL_API=3 in scripts that use v3 keys. Without it, they find no keys."
  }

  advisory "port-4001-closes" {
    audience = "all-clients"
    what     = "Clients can no longer connect to port 4001 of a member that relies on the default listeners."
    why      = "By default, 2.0 also listened on the port that etcd 0.4 used."
    fix      = "Move clients to 2379 before this rung, or list both ports in listen-client-urls and advertise-client-urls."
  }

  advisory "no-hand-over-in-2.3" {
    audience = "all-clients"
    what     = "2.3 does not transfer leadership, so when the leader is stopped, writes wait up to 7 s for an election and may fail once."
    why      = "The other members elect a new leader only after they stop hearing from the old one."
    fix      = "Give clients a timeout of 10 s, and have them retry on another member."
    sources  = ["observed 2.3.8"]
  }

  rollback "rollback-2.3-3.0" {
    mixed            = "remove-and-readd"
    after_completion = ["rollback-points", "restore"]
    old_binary       = "refuses"
    exit_code        = 1
    message          = "experimental-v3demo cannot be disabled once it is enabled"
    what             = "A member that has run 3.0, even briefly, cannot go back to 2.3 with its data. It is removed from the cluster, its data directory is moved aside, and it is added again with the 2.3 binary."
    why              = "3.0 pads its WAL frames, which 2.3 cannot read (panic: makeslice: len out of range), and 2.3 refuses to start if member/snap/db exists."
    fix              = "Remove the member by its ID through a healthy peer, wait until it is gone from the member list, add it again, and start it with initial-cluster-state existing. Never start the empty member while its old ID is still listed. Never remove a member when all others run 3.0, because the cluster version then changes and 2.3 cannot join. Restoring the rollback points of all members together also works, because 3.0 never ran on them."
    sources          = ["observed 2.3.8, 3.0.17", "issue #6883", "issue kubernetes/kubernetes#42660", "code v3.0.17:wal/encoder.go"]
  }
}
