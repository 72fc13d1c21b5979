rung "2.2" "2.3" {
  what    = "From 2.2 to 2.3: a preview of the v3 API is added behind a flag, along with a stricter check of membership changes that is off by default. No options are removed and no defaults change."
  sources = ["guide v2.3.8:Documentation/upgrade_2_3.md"]

  advisory "no-hand-over-in-2.2" {
    audience = "all-clients"
    what     = "2.2 does not transfer leadership, so when the leader is stopped, writes wait up to a few seconds for an election and may fail once."
    why      = "The other members elect a new leader only after they stop hearing from the old one."
    fix      = "Give clients a timeout of a few seconds, and have them retry on another member."
    sources  = ["observed 2.1.3, 2.3.8, 3.0.17"]
  }

  rollback "rollback-2.2-2.3" {
    mixed            = "swap-binary"
    after_completion = ["rollback-points", "restore"]
    old_binary       = "refuses"
    exit_code        = 1
    message          = "cluster cannot be downgraded"
    what             = "While any member still runs 2.2, restore the 2.2 binary. After that, 2.2 refuses to start and leaves the data unchanged."
    sources          = ["observed 2.2.5, 2.3.8", "code v2.2.5:etcdserver/cluster.go"]
  }
}
