rung "3.2" "3.3" {
  what    = "From 3.2 to 3.3: /health reports alarms, HashKV and MoveLeader are added, and the schedule of periodic compaction changes."
  sources = ["guide upgrades/upgrade_3_3.md"]

  requirement "patch-3.2.31-with-auth" {
    check    = "minimum-patch"
    at_least = "3.2.31"
    when     = "auth-enabled"
    what     = "With authentication enabled, all members run 3.2.31 or later."
    why      = "Older patch releases handle leases that expire while versions are mixed differently, and the members' data then diverges."
    fix      = "Upgrade all members to 3.2.32 first."
    sources  = ["guide upgrades/upgrade_3_3.md", "issue #11689", "issue #11691"]
  }

  hazard "auth-and-leases-while-mixed" {
    hazard  = "leases-expire-differently"
    cure    = { patch-first = { at_least = "3.2.31" } }
    what    = "With authentication enabled, the members' data diverges if leases expire while 3.3 is mixed with a 3.2 release before 3.2.31. An unauthorized LeaseRevoke that is sent to a 3.3 member has the same effect."
    why     = "3.3 and 3.2 releases before 3.2.31 disagree on who may revoke a lease, and each member applies the entry by its own rules."
    fix     = "Upgrade all members to 3.2.31 or later first. quorate does this if authentication is enabled."
    sources = ["guide upgrades/upgrade_3_3.md", "issue #11689", "issue #11691"]
  }

  change "compaction-cadence-3.3" {
    affects = "members-with"
    options = ["auto-compaction-retention"]
    what    = "The schedule of periodic compaction changes in 3.3.0 to 3.3.2, and changes again in 3.3.3."
    sources = ["changelog 3.3"]
  }

  advisory "health-false-on-alarms" {
    audience = "monitoring"
    what     = "/health returns 503 and \"false\" if any alarm is active or there is no leader. The response no longer has a space after the colon."
    why      = "A member that accepts no writes is unhealthy."
    fix      = "Review whatever polls /health (load balancers, container probes), because it will take a member out of service while an alarm is active. Parse the response as JSON instead of comparing text."
  }

  advisory "gateway-moves-to-v3beta" {
    audience = "all-clients"
    what     = "The JSON gateway moves from /v3alpha to /v3beta (the old path is still redirected)."
    why      = "The API is no longer alpha, and the path reflects that."
    fix      = "Update the path in JSON gateway clients. 3.4 removes the old one."
  }

  advisory "client-send-limit-3.3" {
    audience = "go-clients"
    what     = "The Go client sends at most 2 MiB by default. Snapshot returns typed errors. The client's functions no longer use golang.org/x/net/context."
    why      = "Servers reject larger requests anyway, so the client now fails first."
    fix      = "If an application sends more, set MaxCallSendMsgSize in clientv3.Config, and max-request-bytes on the members."
  }

  advisory "lease-timetolive-text" {
    audience = "command-line"
    what     = "The output of etcdctl lease timetolive for a missing lease has changed."
    why      = "It reported a lease that never existed as expired."
    fix      = "Use `-w json` in scripts that parse this output."
  }

  advisory "reads-in-flight-at-a-hand-over-3.3" {
    audience = "all-clients"
    what     = "A linearizable read that is in flight when leadership changes may be dropped. That read, and all later reads through the same member, then wait up to 7 s. Give clients a timeout, and have them retry on the next member."
    why      = "The member waits for a response from the former leader."
    fix      = "Give clients a timeout, and have them retry on the next member."
    sources  = ["issue #9566"]
  }

  rollback "rollback-3.2-3.3" {
    mixed            = "swap-binary"
    after_completion = ["rollback-points", "restore"]
    old_binary       = "refuses"
    exit_code        = 1
    message          = "cluster cannot be downgraded"
    what             = "While any member still runs 3.2, restore the 3.2 binary. After that, 3.2 refuses to start and leaves the data unchanged."
    sources          = ["observed 3.2.32, 3.3.27"]
  }
}
