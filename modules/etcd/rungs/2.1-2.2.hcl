rung "2.1" "2.2" {
  what    = "From 2.1 to 2.2: members check each other's health, and the peer streams change (the two kinds are compatible). No options are removed and no defaults change."
  sources = ["guide Documentation/upgrade_2_2.md"]

  change "new-members-call-old-ones-unhealthy" {
    general = true
    affects = "every-member"
    what    = "While versions are mixed, 2.2 members log that the connection to each 2.1 peer is unhealthy."
    why     = "2.1 does not support the peer health check. The warning does not reflect the peers' state, and stops once the last member is upgraded."
  }

  change "log-lines-have-levels" {
    general = true
    affects = "every-member"
    what    = "Log lines on stderr get a microsecond timestamp and a level (\"W | rafthttp: ...\"). Log parsers may need an update."
    sources = ["guide Documentation/upgrade_2_2.md", "observed 2.1.1, 2.2.5"]
  }

  change "runtime-log-level" {
    general = true
    affects = "every-member"
    what    = "PUT /config/local/log changes the log level of a running member."
    sources = ["code v2.2.5:etcdserver/etcdhttp/client.go"]
  }

  advisory "in-order-keys-renamed" {
    audience = "all-clients"
    what     = "Keys that etcd generates (POST to a directory) are renamed: from 2.2, /queue/13 is /queue/00000000000000000013. This includes existing keys that were created since a member's last raft snapshot. While versions are mixed, members name new keys differently."
    why      = "2.2 pads the number so that the names sort numerically, and does the same when it replays the log of 2.1."
    fix      = "Drain the queues before the upgrade, and do not create such keys during it. Afterwards, list the directory instead of using the old names."
    sources  = ["observed 2.1.1, 2.2.5"]
  }

  advisory "new-features-wait-for-the-last-member" {
    audience = "all-clients"
    what     = "Until all members run 2.2, the cluster behaves as 2.1 and no new 2.2 feature can be used."
    why      = "The cluster version is that of the oldest member."
    fix      = "Enable new features once `quorate apply` reports that it has finished."
  }

  advisory "no-hand-over-in-2.1" {
    audience = "all-clients"
    what     = "2.1 does not transfer leadership, so writes wait for an election when the leader is stopped. A write that is in flight through another member may hang for a few seconds and fail, and clients must retry."
    why      = "The other members elect a new leader only after they stop hearing from the old one."
    fix      = "Give clients a timeout of a few seconds, and have them retry on another member."
    sources  = ["observed 2.1.3"]
  }

  advisory "test-in-staging-2.2" {
    audience = "operators"
    what     = "Test the applications that rely on etcd against 2.2 in a staging environment first."
    why      = "Both upgrade guides recommend it. Only a test shows how your applications behave with a new version."
    fix      = "Run `quorate apply` on a copy of the cluster first. `quorate restore` creates one from a backup."
  }

  rollback "rollback-2.1-2.2" {
    mixed            = "swap-binary"
    after_completion = ["rollback-points", "restore"]
    old_binary       = "starts-silently"
    what             = "While any member still runs 2.1, the cluster version is 2.1, so restore the 2.1 binary. Once the cluster version is 2.2, use the rollback points or restore a backup."
    why              = "The guide says that a completed upgrade cannot be rolled back. A 2.1 binary starts anyway, and reports etcdserver 2.1 with etcdcluster 2.2. 2.1 has no downgrade check, so quorate has to prevent this."
    sources          = ["guide Documentation/upgrade_2_2.md", "observed 2.1.3, 2.2.5"]
  }
}
