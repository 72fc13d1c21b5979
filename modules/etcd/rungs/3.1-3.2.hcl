rung "3.1" "3.2" {
  what    = "From 3.1 to 3.2: listen URLs must use IP addresses, peer certificates must name their hosts, more raft entries are kept in memory, and request limits are configurable."
  sources = ["guide Documentation/upgrades/upgrade_3_2.md"]

  hazard "v2-only-data-3.2" {
    hazard  = { snapshot-ahead-of-database = { refused_by = "3.1.17+" } }
    cure    = "v3-write-on-old-version"
    what    = "If only v2 keys were ever written, 3.2 panics at startup because a raft snapshot is newer than the v3 database, or the database is missing."
    why     = "3.2 treats a snapshot without a matching database as data loss."
    fix     = "quorate writes and deletes one key through the v3 API before it stops the first member. To fix this manually, do the same while all members run the old version, and wait until every member has applied it. Never move or delete member/snap/db."
    sources = ["guide Documentation/upgrades/upgrade_3_2.md", "issue #9480", "observed 3.0.17, 3.1.20"]
  }

  change "snapshot-count-100000" {
    general = true
    affects = "members-without"
    options = ["snapshot-count"]
    what    = "The default snapshot-count rises from 10,000 to 100,000. More raft entries stay in memory, and a slow follower has more time to catch up."
    fix     = "Set snapshot-count=10000 to keep the old behavior."
    sources = ["guide Documentation/upgrades/upgrade_3_2.md", "issue #7160"]
  }

  change "request-size-limit" {
    general = true
    to      = "3.2.10+"
    affects = "members-without"
    options = ["max-request-bytes"]
    what    = "Requests above 1.5 MiB are rejected unless max-request-bytes sets another limit."
  }

  change "peer-certificates-are-checked" {
    affects = "members-with-peer-tls"
    what    = "A TLS connection is rejected if the addresses in the remote certificate do not match the connection's source address. DNS names in the certificate are resolved. 3.1 had no such check."
    why     = "From 3.2.2, a matching IP address is enough. 3.2.5 adds a reverse lookup for wildcards. From 3.2.28, experimental-peer-skip-client-san-verification disables the check."
    sources = ["changelog 3.2", "code v3.2.32:pkg/transport/listener_tls.go"]
  }

  change "common-name-is-the-user" {
    locks_out = "auth-enabled"

    affects = "members-with"
    options = ["client-cert-auth"]
    what    = "With authentication and client-cert-auth enabled, 3.2 uses the common name of a client's certificate as its user name, and ignores the user name and password that the client sends. A client whose common name is not a user is denied. 3.1 uses only the user name and password, and 3.3 checks them first."
    fix     = "If authentication is enabled, add a user for the common name of each client certificate, including quorate's (with the root role)."
    sources = ["observed 3.1.20, 3.2.32, 3.3.27, 3.4.23, 3.6.14"]
  }

  advisory "time-to-live-of-a-missing-lease" {
    audience = "go-clients"
    what     = "For a lease that does not exist, Lease.TimeToLive returns TTL -1 and no error. It used to return lease.ErrLeaseNotFound."
    why      = "The error suggested that the call had failed when it had not."
    fix      = "When you build against the 3.2 client, check whether TTL is -1."
    sources  = ["guide Documentation/upgrades/upgrade_3_2.md", "issue #7305"]
  }

  advisory "new-from-config-file-moved" {
    audience = "go-clients"
    what     = "clientv3.NewFromConfigFile is now NewConfig in the clientv3/yaml package."
    why      = "The client no longer forces a YAML dependency on every application."
    fix      = "When you build against the 3.2 client, import clientv3/yaml and call yaml.NewConfig."
  }

  advisory "grpc-1.7.5" {
    to       = "3.2.10+"
    audience = "go-clients"
    what     = "The 3.2.10 Go client requires grpc-go 1.7.5 (previously 1.2.1)."
    why      = "The client's balancer was rewritten for that version."
    fix      = "Upgrade grpc-go together with the client. Other versions do not compile, or do not detect failed endpoints."
  }

  advisory "client-logger-v2" {
    to       = "3.2.10+"
    audience = "go-clients"
    what     = "clientv3.SetLogger takes a grpclog.LoggerV2, and no longer accepts a log.Logger."
    why      = "grpc-go dropped support for log.Logger."
    fix      = "When you build against client 3.2.10 or later, pass a grpclog.LoggerV2, for example from grpclog.NewLoggerV2."
  }

  advisory "dial-timeout-error" {
    to       = "3.2.10+"
    audience = "go-clients"
    what     = "A dial that times out returns context.DeadlineExceeded instead of grpc.ErrClientConnTimeout."
    why      = "grpc-go removed its own error."
    fix      = "When you build against client 3.2.10 or later, compare the error with context.DeadlineExceeded."
    sources  = ["guide Documentation/upgrades/upgrade_3_2.md", "issue #8504"]
  }

  advisory "request-size-of-clients" {
    to       = "3.2.10+"
    audience = "go-clients"
    what     = "Servers accept requests up to max-request-bytes (1.5 MiB). By default, clients from 3.2.12 send up to 2 MiB and have no receive limit. Clients 3.2.10 and 3.2.11 receive at most 4 MiB."
    why      = "The client and the server each have a limit, and the smaller one applies."
    fix      = "For larger values, set max-request-bytes on all members, and MaxCallSendMsgSize and MaxCallRecvMsgSize in the clients."
  }

  advisory "wrapper-functions-take-the-client" {
    to       = "3.2.12+"
    audience = "go-clients"
    what     = "NewKVFromKVClient, NewClusterFromClusterClient, NewLeaseFromLeaseClient, NewMaintenanceFromMaintenanceClient and NewWatchFromWatchClient take the client as an additional argument."
    why      = "Without it, they did not use the client's call options."
    fix      = "When you build against client 3.2.12 or later, pass these functions the client that they belong to."
    sources  = ["guide Documentation/upgrades/upgrade_3_2.md", "issue #9047"]
  }

  advisory "certificates-of-clients-are-checked" {
    audience = "all-clients"
    what     = "A client certificate that lists IP addresses is rejected from any other address."
    why      = "From 3.2, a member compares the addresses in a certificate with the connection's source address."
    fix      = "Issue client certificates without IP addresses, or with every address that the client connects from."
    sources  = ["changelog 3.2", "code v3.2.32:pkg/transport/listener_tls.go"]
  }

  advisory "new-features-wait-for-the-last-member-3.2" {
    audience = "all-clients"
    what     = "Until all members run 3.2, the cluster behaves as 3.1 and no new 3.2 feature can be used."
    why      = "The cluster version is that of the oldest member."
    fix      = "Enable new features once `quorate apply` reports that it has finished."
  }

  advisory "test-in-staging-3.2" {
    audience = "operators"
    what     = "Test the applications that rely on etcd against 3.2 in a staging environment first."
    why      = "Both upgrade guides recommend it. Only a test shows how your applications behave with a new version."
    fix      = "Run `quorate apply` on a copy of the cluster first. `quorate restore` creates one from a backup."
  }

  advisory "reads-in-flight-at-a-hand-over-3.2" {
    audience = "all-clients"
    what     = "A linearizable read that is in flight when leadership changes may be dropped. That read, and all later reads through the same member, then wait up to 7 s. Give clients a timeout, and have them retry on the next member."
    why      = "The member waits for a response from the former leader."
    fix      = "Give clients a timeout, and have them retry on the next member."
    sources  = ["issue #9566", "observed 3.2.32"]
  }

  rollback "rollback-3.1-3.2" {
    mixed            = "swap-binary"
    after_completion = ["rollback-points", "restore"]
    old_binary       = "refuses"
    exit_code        = 1
    message          = "cluster cannot be downgraded"
    what             = "While any member still runs 3.1, the cluster version is 3.1, so restore the 3.1 binary. Once the cluster version is 3.2, use the rollback points or restore a backup."
    why              = "The guide says that a completed upgrade cannot be rolled back. 3.1 checks the cluster version at startup and exits before it changes anything."
    sources          = ["guide Documentation/upgrades/upgrade_3_2.md", "observed 3.1.20, 3.2.32"]
  }
}
