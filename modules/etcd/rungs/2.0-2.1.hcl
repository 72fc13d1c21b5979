rung "2.0" "2.1" {
  what    = "From 2.0 to 2.1: /version returns JSON, and the cluster version, v2 authentication and metrics are added. No options are removed and no defaults change."
  sources = ["guide v2.3.8:Documentation/upgrade_2_1.md"]

  requirement "patch-2.0.3" {
    check    = "minimum-patch"
    at_least = "2.0.3"
    when     = "always"
    what     = "All members run 2.0.3 or later."
    why      = "2.0.0 to 2.0.2 may panic in a rolling upgrade."
    fix      = "Upgrade all members to 2.0.13 first."
  }

  change "ca-file-deprecated" {
    affects = "members-with"
    options = ["ca-file", "peer-ca-file"]
    what    = "ca-file and peer-ca-file are deprecated, and 3.4 removes them."
    fix     = "Set trusted-ca-file and client-cert-auth (peer-trusted-ca-file and peer-client-cert-auth) instead."
    sources = ["code v2.1.3:etcdmain/config.go"]
  }

  advisory "v2-auth-exists" {
    audience = "all-clients"
    what     = "2.1 has an API for users and roles (disabled by default). It must not be used until all members run 2.1."
    why      = "A 2.0 member does not know users or roles, so it would allow every client."
    fix      = "Enable it only once all members run 2.1."
  }

  advisory "version-is-json-now" {
    audience = "monitoring"
    what     = "GET /version returns JSON instead of one line of text. /metrics and /debug/vars are new."
    why      = "It reports the cluster version as well as the member's version."
    fix      = "Update scripts that read the version to use the etcdserver field of the response."
    sources  = ["code v2.0.13:etcdserver/etcdhttp/client.go", "observed 2.0.13, 2.1.3"]
  }

  rollback "rollback-2.0-2.1" {
    mixed            = "swap-binary"
    after_completion = ["rollback-points", "restore"]
    old_binary       = "starts-silently"
    what             = "While any member still runs 2.0, restore the 2.0 binary. Once the cluster version is 2.1, use the rollback points or restore a backup."
    why              = "2.0 has no downgrade check. In a fully upgraded 2.1 cluster it serves as if nothing were wrong, and whether it stays consistent is untested."
    sources          = ["observed 2.0.13, 2.1.3", "guide v2.3.8:Documentation/upgrade_2_1.md"]
  }
}
