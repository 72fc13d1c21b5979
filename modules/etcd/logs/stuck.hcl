# What a member logs while it runs but does not serve. The newest line that matches counts. Only the errors of its own
# requests are matched, because anything on the network can make it log a rejected connection.

log "stuck-database-locked" {
  in      = "3.1+"
  class   = "stuck"
  stall   = "database-locked"
  regex   = "db file is flocked by another process|another etcd process is using"
  what    = "The database has not opened within ten seconds. Another process has its lock, or it is very large."
  sources = ["code v3.6.14:server/storage/backend.go"]
}

log "stuck-open-files" {
  in      = "all"
  class   = "stuck"
  stall   = "too-many-files"
  regex   = "too many open files"
  what    = "The process has reached its limit of open files, and accepts no connection."
  sources = ["observed 3.5.33"]
}

log "stuck-other-cluster" {
  in      = "all"
  class   = "stuck"
  stall   = "other-cluster"
  regex   = "request sent was ignored.*cluster ID mismatch"
  what    = "The member's peers belong to another cluster than its data does."
  sources = ["code v3.6.14:server/etcdserver/api/rafthttp/stream.go"]
}

log "stuck-peer-scheme" {
  in      = "all"
  class   = "stuck"
  stall   = "scheme-differs"
  regex   = "(prober detected|health check for peer|failed to reach).*(HTTP response to HTTPS client|first record does not look like a TLS|malformed HTTP response)"
  what    = "One end of a peer connection uses TLS, and the other does not."
  sources = ["code v3.6.14:server/etcdserver/api/rafthttp/probing_status.go"]
}

# Only a certificate from a trusted CA gets as far as this check, so the line is not from just anything on the network.
log "stuck-peer-source-address" {
  in      = "3.2+"
  class   = "stuck"
  stall   = "certificate-rejected"
  regex   = "rejected connection.*does not match any of DNSNames"
  what    = "A peer connects from an address that its certificate does not name."
  sources = ["code v3.6.14:client/pkg/transport/listener_tls.go"]
}

log "stuck-peer-certificate" {
  in      = "all"
  class   = "stuck"
  stall   = "certificate-rejected"
  regex   = "(prober detected|health check for peer|failed to reach).*(x509: |tls: )"
  what    = "The member rejects the certificate of a peer, or a peer rejects its own."
  sources = ["code v3.6.14:server/etcdserver/api/rafthttp/probing_status.go"]
}

log "stuck-peer-name" {
  in      = "all"
  class   = "stuck"
  stall   = "name-unresolved"
  regex   = "failed to resolve URL Host|failed resolving host|(prober detected|health check for peer).*dial tcp: lookup "
  what    = "A name in a peer URL does not resolve."
  sources = ["code v3.6.14:pkg/netutil/netutil.go"]
}

log "stuck-slow-disk" {
  in      = "all"
  class   = "stuck"
  stall   = "slow-disk"
  regex   = "slow fdatasync|sync duration of"
  what    = "A write to the WAL took more than a second."
  sources = ["code v3.6.14:server/storage/wal/wal.go"]
}

log "stuck-catching-up" {
  in      = "3.0+"
  class   = "stuck"
  stall   = "catching-up"
  regex   = "receiving database snapshot|applying snapshot"
  what    = "The member receives the leader's database, and serves once it has loaded that."
  sources = ["code v3.6.14:server/etcdserver/api/rafthttp/http.go"]
}

log "peer-port-dialed" {
  in      = "3.2+"
  class   = "expected"
  regex   = "rejected connection.*\"EOF\""
  what    = "Something connected to a TLS port and sent nothing, as the check of the links between the hosts does."
  sources = ["code v3.4.23:embed/config_logging.go"]
}
