rung "3.3" "3.4" {
  what    = "From 3.3 to 3.4: the v2 API is disabled by default, an option may be set in only one place, learners are added, and the old CA option names are removed."
  sources = ["guide upgrades/upgrade_3_4.md"]

  requirement "v2-users-set-enable-v2" {
    check    = "v2-users-set-option"
    option   = "enable-v2"
    severity = "refuse"
    what     = "If v2 keys or v2 clients are in use, enable-v2=true is set on every member before the rung."
    why      = "3.4 disables the v2 API by default, so /v2/keys, /v2/members and /v2/stats return 404."
    fix      = "Set enable-v2=true (3.2 and 3.3 accept it), or migrate the clients to v3 first."
    sources  = ["guide upgrades/upgrade_3_4.md", "observed 3.4.23"]
  }

  requirement "lease-checkpoint-off-while-mixed" {
    check   = "option-off"
    option  = "experimental-enable-lease-checkpoint"
    what    = "experimental-enable-lease-checkpoint stays off until all members run 3.4."
    why     = "It writes a raft entry that 3.3 does not know, and 3.3 panics on unknown entries."
    fix     = "Enable it after the rung."
    sources = ["issue #10797"]
  }

  hazard "lease-checkpoint-entries" {
    hazard  = { new-raft-entry = { option = "experimental-enable-lease-checkpoint" } }
    cure    = "abstain"
    what    = "Lease checkpoints written by a 3.4 leader make 3.3 members panic."
    why     = "3.3 does not know this type of raft entry."
    fix     = "Leave lease checkpoints off (experimental-enable-lease-checkpoint) until all members run 3.4."
    sources = ["issue #10797"]
  }

  change "v2-api-off-by-default" {
    affects = "v2-users"
    what    = "enable-v2 defaults to false. Only /version, /health and /metrics remain on HTTP, and everything else uses gRPC."
    fix     = "Set enable-v2=true while v2 is in use."
    sources = ["guide upgrades/upgrade_3_4.md", "observed 3.4.23"]
  }

  change "cors-allows-all" {
    general = true
    affects = "members-without"
    options = ["cors"]
    what    = "cors defaults to '*' instead of being empty."
    sources = ["code v3.4.45:embed/config.go"]
  }

  change "log-options-deprecated" {
    affects = "members-with"
    options = ["debug", "log-output", "log-package-levels"]
    what    = "debug, log-output and log-package-levels are deprecated, and 3.5 removes them."
    fix     = "Use log-level and log-outputs. logger=zap with log-outputs=stderr also works on 3.5."
  }

  change "snapshot-file-mode-0600" {
    general = true
    affects = "every-member"
    what    = "Snapshot files are written with mode 0600."
    sources = ["changelog 3.4"]
  }

  advisory "v2-api-answers-404" {
    audience = "all-clients"
    what     = "The v2 API is disabled unless enable-v2=true is set."
    why      = "3.4 disables it to reveal which clients still use it."
    fix      = "Set enable-v2=true on all members while any client uses v2 (settings = \"rewrite\" lets quorate set it). Migrate the clients to v3, because 3.6 removes the v2 API."
  }

  advisory "etcdctl-defaults-to-v3" {
    audience = "command-line"
    what     = "etcdctl uses the v3 API unless ETCDCTL_API=2 is set. etcdctl snapshot exits with code 1 on errors."
    why      = "Most clusters now store v3 keys."
    fix      = "Set ETCDCTL_API=2 in scripts that use v2 keys, and check the exit code of etcdctl snapshot in backup scripts."
  }

  advisory "go-client-3.4" {
    audience = "go-clients"
    what     = "A blocking dial requires grpc.WithBlock. ErrClientConnClosing is removed. While leadership changes, reads may fail with ErrLeaderChanged and proposals with ErrProposalDropped, and should be retried."
    why      = "The client has a new balancer, which fails over automatically when an endpoint fails."
    fix      = "Before you build against the 3.4 client, add grpc.WithBlock where a dial should block, and retry on ErrLeaderChanged and ErrProposalDropped."
  }

  advisory "gateway-moves-to-v3" {
    audience = "all-clients"
    what     = "The JSON gateway moves to /v3 (/v3beta is redirected, and /v3alpha is removed)."
    why      = "The API is stable, and the path reflects that."
    fix      = "Update the path in JSON gateway clients."
  }

  advisory "debugging-metrics-deprecated" {
    audience = "monitoring"
    what     = "The etcd_debugging_mvcc_* metrics have new names, and 3.5 removes the old ones."
    why      = "They were considered experimental until 3.3."
    fix      = "Switch dashboards and alert rules to the new names (etcd_mvcc_*) while both exist."
  }

  advisory "container-tags-3.4" {
    audience = "operators"
    what     = "Container tags such as latest and v3.3 are no longer updated, and there is no ACI image."
    why      = "A floating tag can unexpectedly move a member to another minor version when it restarts."
    fix      = "Use a full version in your manifests, such as v3.4.45."
  }

  rollback "rollback-3.3-3.4" {
    mixed            = "swap-binary"
    after_completion = ["rollback-points", "restore"]
    old_binary       = "refuses"
    exit_code        = 1
    message          = "cluster cannot be downgraded"
    what             = "While any member still runs 3.3, restore the 3.3 binary. After that, 3.3 refuses to start and leaves the data unchanged."
    sources          = ["observed 3.3.27, 3.4.23"]
  }
}
