# Log lines of a normal startup that have the warning level.

sources = ["observed 2.1.1 to 3.7.1"]

log "starting" {
  in     = "all"
  class  = "expected"
  moment = "member-starts"
  regex  = "starting server[.][.][.] \\[version|starting an etcd server|restarting member|the server is already initialized as member before"
  what   = "A member is starting from its existing data."
}

log "member-list-read" {
  in     = "all"
  class  = "expected"
  moment = "member-starts"
  regex  = "added (local )?member [0-9a-f]+|set the initial cluster version|set initial cluster version|set cluster version from store|enabled capabilities for version"
  what   = "A member loads the member list and the cluster version from its data."
}

log "http-beside-tls" {
  in      = "2.3+"
  class   = "expected"
  moment  = "member-starts"
  regex   = "(?i)scheme (of (client|peer) url [^ ]+ )?is http while"
  what    = "The member has an http URL, for example on the loopback address, in addition to TLS URLs. Certificates are ignored on that URL."
  sources = ["observed 2.3.8 to 3.7.1"]
}

log "default-data-dir" {
  in      = "all"
  class   = "expected"
  moment  = "member-starts"
  regex   = "no data-dir provided, using default data-dir"
  what    = "The member was started without data-dir, and uses NAME.etcd in its working directory, as it did before."
  sources = ["observed 2.2.5", "code v3.5.33:server/etcdmain/etcd.go"]
}

log "disk-of-its-own" {
  in      = "all"
  class   = "expected"
  moment  = "member-starts"
  regex   = "found invalid file(/dir lost[+]found under data dir| under data directory.*lost[+]found)"
  what    = "The data directory is a dedicated disk, where ext4 keeps a lost+found directory. This is harmless."
  sources = ["observed 3.1.20", "code v3.5.33:server/etcdmain/etcd.go"]
}

log "published-too-early" {
  in      = "3.4+"
  class   = "expected"
  moment  = "member-starts"
  regex   = "failed to publish local member to cluster through raft.*too many requests"
  what    = "A starting member has not applied its log yet, and is more than 5,000 entries behind its commit index. It retries until it has caught up."
  sources = ["observed 3.6.14, 3.7.1", "code v3.6.14:server/etcdserver/server.go"]
}

log "serves-plain-http" {
  in     = "all"
  class  = "expected"
  moment = "member-starts"
  regex  = "serving (insecure client requests|client traffic insecurely)"
  what   = "The member is configured to accept clients without TLS."
}

log "no-notify" {
  in     = "all"
  class  = "expected"
  moment = "member-starts"
  regex  = "forgot to set Type=notify in systemd service file"
  what   = "etcd would notify systemd that it is ready, but its unit is not configured to listen for that."
}

log "simple-tokens" {
  in     = "3.2+"
  class  = "expected"
  moment = "member-starts"
  regex  = "simple token is not cryptographically signed"
  what   = "The default authentication token type is in use. This does not matter while authentication is disabled."
}

log "unknown-environment-variable" {
  in     = "all"
  class  = "expected"
  moment = "member-starts"
  regex  = "unrecognized environment variable"
  what   = "An ETCD_ variable is set that this version does not know. It has no effect."
}

log "capnslog-deprecated" {
  in     = "3.4"
  class  = "expected"
  moment = "member-starts"
  regex  = "Deprecated '--logger=capnslog' flag is set"
  what   = "3.4 logs this whenever logger is not set to zap, even with the default logger."
}

log "one-port-for-http-and-grpc" {
  in     = "3.4.25+"
  class  = "expected"
  moment = "member-starts"
  regex  = "Running http and grpc server on single port"
  what   = "HTTP and gRPC share the client port, as they always have. listen-client-http-urls would separate them."
}

log "storage-version-not-yet-known" {
  in      = "3.6+"
  class   = "expected"
  moment  = "completion"
  regex   = "[Ff]ailed to (detect schema version|update storage version).*missing term information"
  what    = "The cluster version has changed, but the database of a former 3.5 member has not recorded a term yet. It gets its storage version a few seconds later."
  sources = ["observed 3.6.14"]
}

log "no-systemd-to-tell" {
  in      = "2.2+"
  class   = "expected"
  moment  = "member-starts"
  regex   = "failed to notify systemd for readiness"
  what    = "A serving member tried to notify systemd that it is ready, but its unit does not expect that (Type=simple)."
  sources = ["observed 2.2.5, 3.1.20"]
}

log "v2-api-deprecated" {
  in      = "3.4..3.5"
  class   = "expected"
  moment  = "member-starts"
  regex   = "Flag `(experimental-)?enable-v2(v3)?` is deprecated"
  what    = "An option enables the v2 API, which 3.6 removes."
  sources = ["observed 3.4.23, 3.5.33"]
}

log "option-deprecated" {
  in     = "3.4+"
  class  = "expected"
  moment = "member-starts"
  regex  = "--[a-z0-9-]+ is deprecated in v?3[.]"
  what   = "An option that is set is renamed in this version or removed in a later one. The plan for the rung that removes it shows the replacement."
}

log "discovery-token-not-used" {
  in     = "all"
  class  = "expected"
  moment = "member-starts"
  regex  = "discovery token ignored since a cluster has already been initialized"
  what   = "The discovery URL that bootstrapped the cluster is still set, but is no longer used."
}

log "gateway-common-name-ignored" {
  in     = "3.2+"
  class  = "expected"
  moment = "any-time"
  regex  = "ignoring common name in gRPC-gateway proxy request"
  what   = "A JSON gateway client presented a certificate, but the gateway does not use its common name as a user name. etcd logs this for each request."
}
