# The features and APIs of each version. The code queries features by name, and the version ranges are defined here.

feature "safe-defrag" {
  in      = "3.2.29..3.2, 3.3.19..3.3, 3.4.4..3.4, 3.5.6+"
  what    = "Defragmentation is not known to damage the database. Earlier releases may reuse the temporary file of an interrupted defragmentation, and 3.5.0 to 3.5.5 may have a wrong revision after a crash during one."
  sources = ["issue #11613", "changelog 3.5"]
}

feature "defrag-during-snapshot" {
  in      = "3.4.38..3.4, 3.5.23..3.5, 3.6.5+"
  what    = "A member can apply a snapshot from the leader during a defragmentation without corrupting its database."
  sources = ["changelog 3.4", "changelog 3.5", "changelog 3.6"]
}

feature "forced-start-keeps-applied" {
  in      = "3.5.22..3.5, 3.6.1+"
  what    = "A start with force-new-cluster keeps the entries that the database already contains. Earlier releases discard all entries after the commit index in the WAL, which lags behind the database after a crash."
  sources = ["issue #20055", "code v3.5.33:server/etcdserver/raft.go"]
}

feature "publish-waits-for-entry" {
  in      = "3.6+"
  what    = "A starting member that gets a raft snapshot more than 5,000 entries ahead of its own log serves only once another entry is committed. applySnapshot does not advance the applied index, so the member rejects its own request to publish its name with \"too many requests\". In an idle cluster it repeats that for ever."
  sources = ["code v3.6.14:server/etcdserver/server.go", "code v3.6.14:server/etcdserver/v3_server.go"]
}

feature "keeps-stale-voters" {
  in      = "3.6"
  what    = "A raft snapshot that is saved while the log is replayed has the current member list, but the voters of that point in the log. The next start rejects the membership changes in between, so raft keeps the old voters while the member list looks right. A replay saves a snapshot if the log has an older cluster version, or more entries than snapshot-count."
  why     = "The cluster then tolerates fewer failures than it seems to, often none."
  fix     = "Run `quorate restart -correct-voters`. 3.7 takes raft's voters from the database."
  sources = ["code v3.6.14:server/etcdserver/server.go", "code v3.6.14:server/etcdserver/apply/apply.go", "code v3.7.1:server/etcdserver/bootstrap.go", "observed 3.6.14, 3.6.18"]
}

feature "v3-api" {
  in      = "3.0+"
  what    = "The v3 API (gRPC) is served on the client URLs once the cluster version supports it too. Until then, every call fails with \"etcdserver: not capable\"."
  sources = ["code v3.0.17:etcdserver/etcdserverpb/rpc.proto", "code v3.0.17:etcdserver/api/capability.go", "observed 3.0.17 among 2.3.8"]
}

feature "v2-api" {
  in      = "2.0..3.5"
  what    = "The v2 API (HTTP) can be served: keys, members, stats."
  sources = ["observed 2.0.13 to 3.5.30", "guide v3.6/upgrades/upgrade_3_6.md"]
}

feature "v2-api-by-default" {
  in      = "2.0..3.3"
  what    = "The v2 API is served unless enable-v2=false."
  sources = ["guide upgrades/upgrade_3_4.md", "observed 3.3.27, 3.4.23"]
}

feature "version-is-json" {
  in      = "2.1+"
  what    = "GET /version returns JSON with etcdserver and etcdcluster. 2.0 returns one line of text."
  sources = ["observed 2.0.13, 2.1.3"]
}

feature "cluster-version-in-v2-store" {
  in      = "2.1..3.5"
  what    = "A new cluster version is written to the raft log as a key of the v2 store, /0/version."
  why     = "This reveals the version of a cluster whose members are all down."
  sources = ["observed 3.4.23, 3.5.33, 3.6.14"]
}

feature "tells-ready" {
  in      = "2.2+"
  what    = "A member notifies systemd when it is ready, if its unit has Type=notify. A 2.1 member in such a unit stays \"activating\" until systemd stops it."
  sources = ["observed 2.1.1, 2.2.5, 3.1.20"]
}

feature "storage-version" {
  in      = "3.6+"
  what    = "The database has its own storage version, which /version and Status report. It follows the cluster version within seconds."
  sources = ["code v3.6.14:server/storage/schema/schema.go", "observed 3.6.14, 3.7.1"]
}

feature "health-waits-for-log" {
  in      = "2.0..3.0"
  what    = "GET /health responds after 250 to 750 ms, once the raft log has grown. A member whose log does not grow, which can happen while a raft snapshot is written, reports false."
  why     = "quorate makes the log grow with a quorum read instead, and requests /health only if that read gets no response."
  sources = ["code v2.1.1:etcdserver/etcdhttp/client.go", "code v3.0.17:etcdserver/api/v2http/client.go", "observed 2.1.1"]
}

feature "health-proposes-entry" {
  in      = "3.1..3.4.28"
  what    = "Each GET /health writes a v2 read to the raft log."
  why     = "From 3.4.29, it uses a v3 read, which writes nothing."
  fix     = "Poll it rarely. Before upgrading to 3.6, have the members take a raft snapshot (leftover-v2-entries-3.6)."
  sources = ["observed 3.4.23", "code v3.0.17:etcdserver/api/v2http/client.go", "code v3.1.20:etcdserver/api/v2http/client.go", "code v3.3.27:etcdserver/api/etcdhttp/metrics.go", "code v3.4.45:etcdserver/api/etcdhttp/health.go"]
}

feature "health-proposes-entry-with-v2" {
  in      = "3.4.29..3.5"
  what    = "If the member serves the v2 API (enable-v2), each GET /health writes a v2 read to the raft log."
  sources = ["code v3.4.45:etcdserver/api/etcdhttp/health.go", "code v3.5.33:server/etcdserver/api/v2http/client.go", "observed 3.5.33, 3.6.14"]
}

# Which raft entries a member can apply. A member exits on an entry that it does not know, and exits again at every
# start because the entry stays in its log. So never send a request that proposes an entry which a member of another
# version in the cluster does not know.

feature "applies-v2-entries" {
  in      = "2.0..3.5"
  what    = "A member applies v2 API entries, including quorum reads."
  why     = "3.6 knows only the entries that set a member's attributes or the cluster version, and panics on all others: \"detected disallowed v2 WAL\"."
  sources = ["code v2.1.1:etcdserver/server.go", "code v3.5.33:server/etcdserver/apply_v2.go", "code v3.6.14:server/etcdserver/apply_v2.go", "observed 3.5.33, 3.6.14"]
}

feature "applies-alarm-entries" {
  in      = "3.0+"
  what    = "A member applies entries of the Alarm RPC. Listing alarms writes such an entry in every version that has the RPC."
  why     = "2.3 panics on the entry. 3.0 serves no v3 call while the cluster version is 2.3."
  sources = ["code v2.3.8:etcdserver/v3demo_server.go", "code v3.0.17:etcdserver/v3_server.go", "code v3.0.17:etcdserver/api/v3rpc/interceptor.go", "code v3.7.1:server/etcdserver/v3_server.go"]
}

feature "health-false-on-alarm" {
  in      = "3.3+"
  what    = "/health returns 503 and \"false\" if any alarm is active or there is no leader."
  sources = ["guide upgrades/upgrade_3_3.md"]
}

feature "livez-readyz" {
  in      = "3.4.29..3.4, 3.5.11+"
  what    = "/livez and /readyz exist, and their checks can be requested individually. 3.5 returns 404 for them if enable-v2 is on."
  sources = ["changelog 3.4", "changelog 3.5"]
}

feature "metrics" {
  in      = "2.1+"
  what    = "GET /metrics returns metrics in Prometheus format. The names differ between 2.x and 3.x."
  sources = ["code v2.1.3:etcdserver/etcdhttp/client.go"]
}

feature "v2-leader-path" {
  in      = "2.1..3.5"
  what    = "GET /v2/members/leader returns the leader."
  sources = ["code v2.1.3:etcdserver/etcdhttp/client.go"]
}

feature "hash-kv" {
  in      = "3.3+"
  what    = "HashKV returns a hash of the keys at a revision. It is the same on all members, whatever their minor version, and on a restored backup."
  sources = ["code v3.3.27:etcdserver/etcdserverpb/rpc.proto", "observed 3.3.27, 3.4.23, 3.5.33, 3.6.14, 3.7.1"]
}

feature "login-tells-off" {
  in      = "3.2.32+"
  what    = "Authenticate reports that authentication is disabled before it looks up the user."
  why     = "3.1.20 reports a wrong password for a user that does not exist, whether or not authentication is enabled. Earlier 3.2 patch releases were not tested."
  sources = ["observed 3.0.17, 3.1.20, 3.2.32, 3.3.27, 3.4.23, 3.5.33, 3.6.14, 3.7.1"]
}

feature "unix-client-sockets" {
  in      = "3.1+"
  what    = "listen-client-urls accepts unix:// sockets. With such a socket, 3.4.45 panics at startup unless enable-grpc-gateway is false."
  sources = ["changelog 3.1", "observed 3.1.20 to 3.7.1, 3.4.45"]
}

feature "reloads-certificates" {
  in      = "3.2.19..3.2, 3.3.4+"
  what    = "A member reads its certificate and key for every new connection, but its CAs only at startup. Earlier 3.2 and 3.3 releases reload only for clients that connect by host name."
  sources = ["changelog 3.2", "changelog 3.3"]
}

feature "move-leader" {
  in      = "3.3+"
  what    = "MoveLeader transfers leadership to a given member. It must be sent to the leader."
  sources = ["code v3.3.27:etcdserver/etcdserverpb/rpc.proto"]
}

feature "hands-over-at-stop" {
  in      = "3.1+"
  what    = "A leader that receives SIGTERM transfers leadership to another member before it stops."
  sources = ["changelog 3.1", "observed 3.1.20 to 3.5.30"]
}

feature "learners" {
  in      = "3.4+"
  what    = "Learners (non-voting members) can be added and promoted."
  sources = ["code v3.4.45:etcdserver/etcdserverpb/rpc.proto"]
}

feature "applied-index-in-status" {
  in      = "3.4+"
  what    = "Status reports the applied raft index, errors, the database size in use, and whether the member is a learner."
  sources = ["code v3.4.45:etcdserver/etcdserverpb/rpc.proto"]
}

feature "lease-time-to-live" {
  in      = "3.1+"
  what    = "LeaseTimeToLive."
  sources = ["code v3.1.20:etcdserver/etcdserverpb/rpc.proto"]
}

feature "linearizable-member-list" {
  in      = "3.5+"
  what    = "The member list can be read linearizably, which is the default."
  sources = ["guide upgrades/upgrade_3_5.md", "code v3.5.33:api/etcdserverpb/rpc.proto"]
}

feature "corrupt-alarm" {
  in      = "3.3+"
  what    = "The CORRUPT alarm exists in addition to NOSPACE."
  sources = ["code v3.3.27:etcdserver/etcdserverpb/rpc.proto"]
}

feature "downgrade-api" {
  in      = "3.6+"
  what    = "The Downgrade RPC is usable. 3.5 has it too, but it must not be called there: 3.4 members panic on its raft entry."
  sources = ["doc v3.7/downgrades/downgrade_3_6.md", "code v3.4.45:etcdserver/apply.go"]
}

feature "version-bump-on-new-term" {
  in      = "3.4+"
  what    = "The leader checks the members' versions on the first commit of its term, as well as periodically."
  sources = ["code v3.4.45:etcdserver/server.go"]
}

feature "pre-vote-by-default" {
  in      = "3.5+"
  what    = "pre-vote is enabled by default."
  sources = ["code v3.5.33:server/embed/config.go"]
}

feature "config-file" {
  in      = "3.0+"
  what    = "--config-file is supported. If it is given, etcd ignores all other flags and the environment."
  sources = ["observed 3.2.32 to 3.5.30"]
}

feature "config-file-from-environment" {
  in      = "3.4+"
  what    = "etcd reads ETCD_CONFIG_FILE."
  sources = ["code v3.4.45:etcdmain/config.go"]
}

feature "etcdutl" {
  in      = "3.5+"
  what    = "The release includes etcdutl, which works on data files without a server."
  sources = ["changelog 3.5"]
}

feature "bump-revision" {
  in      = "3.4.27..3.4, 3.5.10+"
  what    = "snapshot restore accepts --bump-revision and --mark-compacted, so revisions never decrease and watchers notice the restore."
  sources = ["changelog 3.4", "changelog 3.5", "code v3.5.33:etcdutl/snapshot/v3_snapshot.go"]
}

feature "members-by-database" {
  in      = "3.6+"
  what    = "The v3 database is the source of truth for current and removed members. Earlier versions use the v2 store."
  sources = ["guide v3.6/upgrades/upgrade_3_6.md", "code v3.5.33:server/etcdserver/api/membership/cluster.go", "observed 3.5.33, 3.6.14"]
}

feature "watch-fragments" {
  in      = "3.4+"
  what    = "A watch can ask for large responses in parts, which is too slow to use. The change log and the restore of keys need this version, because they are tested on no earlier one."
  sources = ["code v3.4.23:etcdserver/api/v3rpc/watch.go"]
}

feature "snapshot-restore-in-etcdctl" {
  in      = "3.0..3.5"
  what    = "etcdctl has snapshot restore and snapshot status. From 3.6, only etcdutl has them."
  sources = ["guide v3.6/upgrades/upgrade_3_6.md"]
}

feature "gateway-v3alpha" {
  in      = "3.0..3.3"
  what    = "The JSON gateway is served at /v3alpha/ (in 3.3, as an alias of /v3beta/)."
  sources = ["code v3.2.32:embed/serve.go", "code v3.3.27:embed/serve.go"]
}

feature "gateway-v3beta" {
  in      = "3.3+"
  what    = "The JSON gateway is served at /v3beta/ (from 3.4, as an alias of /v3/)."
  sources = ["code v3.3.27:embed/serve.go", "code v3.4.45:embed/serve.go", "observed 3.5.33, 3.6.14, 3.7.1, 3.8.0-alpha.0"]
}

feature "gateway-v3" {
  in      = "3.4+"
  what    = "The JSON gateway is served at /v3/."
  sources = ["code v3.4.45:embed/serve.go"]
}

feature "json-logs-by-default" {
  in      = "3.5+"
  what    = "Log lines are JSON objects (zap)."
  sources = ["observed 3.4.23, 3.5.30"]
}

feature "needs-unsupported-arch-switch" {
  in      = "2.0..3.4"
  what    = "On arm64 and s390x, etcd exits unless ETCD_UNSUPPORTED_ARCH names the architecture, even for --version. On 386 and arm, every version does."
  sources = ["code v3.2.32:etcdmain/etcd.go", "code v3.4.45:etcdmain/etcd.go", "code v3.5.0:server/etcdmain/etcd.go"]
}

feature "supports-ppc64le" {
  in      = "3.2+"
  what    = "On ppc64le, etcd starts without ETCD_UNSUPPORTED_ARCH."
  sources = ["code v3.1.20:etcdmain/etcd.go", "code v3.2.0:etcdmain/etcd.go"]
}
