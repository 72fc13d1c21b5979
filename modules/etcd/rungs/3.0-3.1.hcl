rung "3.0" "3.1" {
  what    = "From 3.0 to 3.1: a stopping leader transfers leadership, reads no longer go through the raft log, and membership changes are checked strictly."
  sources = ["guide upgrades/upgrade_3_1.md"]

  hazard "v2-only-data-3.1" {
    to      = "3.1.17..3.1"
    hazard  = { snapshot-ahead-of-database = { refused_by = "3.1.17+" } }
    cure    = "v3-write-on-old-version"
    what    = "If only v2 keys were ever written, 3.1.17 and later panic at startup because a raft snapshot left by 2.3 is newer than the v3 database."
    why     = "etcd does not write to the database until the first v3 key, and 3.1.17 and later treat a database that is older than the snapshot as corrupt."
    fix     = "quorate writes and deletes one key through the v3 API before it stops the first member. To fix this manually, do the same once all members run 3.0, and wait until every member has applied it. Never move or delete member/snap/db."
    sources = ["issue #9480", "issue #7876", "observed 3.0.17, 3.1.20"]
  }

  change "strict-reconfig-check-on" {
    general = true
    affects = "members-without"
    options = ["strict-reconfig-check"]
    what    = "strict-reconfig-check is enabled by default, so etcd rejects a membership change that would lose quorum."
    sources = ["code v3.1.20:embed/config.go"]
  }

  change "names-in-listen-urls-warn" {
    affects = "members-with"
    options = ["listen-client-urls", "listen-peer-urls"]
    what    = "etcd warns about a DNS name in a listen URL. 3.2 rejects it."
    fix     = "Switch to IP addresses now."
    sources = ["issue #6336"]
  }

  advisory "etcd-grpc-metrics-gone" {
    audience = "monitoring"
    what     = "The etcd_grpc_* metrics are replaced by those of grpc-prometheus."
    why      = "They duplicated the grpc-prometheus metrics."
    fix      = "Use grpc_server_* in dashboards and alert rules."
  }

  advisory "ranges-are-sorted" {
    audience = "all-clients"
    what     = "Range results are sorted by key."
    why      = "The order was unspecified before."
    fix      = "No action is needed. Applications no longer have to sort the results themselves."
    sources  = ["changelog 3.1"]
  }

  advisory "member-remove-may-be-refused" {
    audience = "command-line"
    what     = "etcd refuses to remove a member if the remaining members would have no quorum."
    why      = "Such a removal would take the cluster down."
    fix      = "First restart the members that are down, or remove one of those instead."
    sources  = ["changelog 3.1"]
  }

  advisory "no-hand-over-in-3.0" {
    audience = "all-clients"
    what     = "3.0 does not transfer leadership, so when the leader is stopped, writes wait up to 7 s for an election and may fail once."
    why      = "The other members elect a new leader only after they stop hearing from the old one."
    fix      = "Give clients a timeout of 10 s, and have them retry on another member."
    sources  = ["observed 3.0.17"]
  }

  rollback "rollback-3.0-3.1" {
    mixed            = "swap-binary"
    after_completion = ["rollback-points", "restore"]
    old_binary       = "refuses"
    exit_code        = 1
    message          = "cluster cannot be downgraded"
    what             = "While any member still runs 3.0, restore the 3.0 binary. After that, 3.0 refuses to start and leaves the data unchanged."
    sources          = ["observed 3.0.17, 3.1.20", "code v3.0.17:etcdserver/membership/cluster.go"]
  }
}
