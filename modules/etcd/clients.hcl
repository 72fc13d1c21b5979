# Changes that can lock out a client while the cluster stays healthy. They may come with any release.
#
# `in` has the releases with the new behavior. A plan warns if it takes a member into that range, and `when` is met.
# With `likely`, it asks for a decision instead. `patroni` is the first release of Patroni that copes with the change.
# Go's defaults for TLS follow the `go` line of etcd's go.mod.

client_change "login-for-members-and-leases" {
  in      = "3.4.42..3.4, 3.5.28..3.5, 3.6.9+"
  when    = "auth"
  likely  = true
  patroni = "4.1.1"
  what    = "Listing members and renewing a lease need a login, and compaction needs the root role."
  why     = "These calls were open to any client, which was a security flaw (CVE-2026-33413)."
  fix     = "First update the clients that ask for the member list before they log in, such as Patroni before 4.1.1. Give a client that compacts the root role."
  sources = ["changelog 3.4", "changelog 3.5", "changelog 3.6", "issue patroni #3573"]
}

client_change "permissions-for-leases" {
  in      = "3.4.42..3.4, 3.5.28..3.5, 3.6.9+"
  when    = "auth"
  likely  = true
  what    = "Renewing a lease needs write permission on all of its keys, and listing leases needs read permission on the keys of all leases."
  why     = "A lease whose renewal is denied expires, and etcd deletes its keys. etcd does not record which user renews a lease."
  fix     = "If a client renews a lease that another user has attached keys to, first grant it write permission on those keys."
  sources = ["code v3.5.37:server/etcdserver/v3_server.go", "observed 3.5.16, 3.5.37"]
}

client_change "root-for-member-list" {
  in      = "3.4.42, 3.5.28, 3.6.9"
  when    = "auth"
  likely  = true
  what    = "Listing members and alarms needs the root role, which locks out a client that discovers the members, such as Patroni."
  fix     = "Declare a later patch, in which a login is enough."
  sources = ["issue #21538", "issue #21663"]
}

client_change "no-empty-permission-ranges" {
  in      = "3.4.25..3.4, 3.5.8+"
  when    = "auth"
  what    = "A role can no longer be granted an empty range of keys."
  fix     = "Correct any script that grants a range whose end is not after its start."
  sources = ["changelog 3.4", "changelog 3.5"]
}

client_change "no-common-name-as-host" {
  in      = "3.4.19+"
  when    = "tls"
  what    = "A member no longer accepts a certificate's common name as a host name."
  why     = "Go 1.15 made that change."
  fix     = "Reissue any server or peer certificate that has no subject alternative names."
  sources = ["doc go.dev/doc/go1.15", "code v3.4.19:go.mod"]
}

client_change "no-sha1-certificates" {
  in      = "3.4.25..3.4, 3.5.8+"
  when    = "tls"
  what    = "Certificates that are signed with SHA-1 are rejected."
  why     = "Go 1.18 made that change."
  fix     = "Reissue such client certificates first."
  sources = ["doc go.dev/doc/go1.18", "code v3.4.25:go.mod", "code v3.5.8:server/go.mod"]
}

client_change "no-rsa-key-exchange" {
  in      = "3.4.34..3.4, 3.5.16+"
  when    = "default-ciphers"
  what    = "Cipher suites with RSA key exchange are no longer offered."
  why     = "Go 1.22 dropped them from its defaults."
  fix     = "Update any client that lacks ECDHE, or name its suite in cipher-suites."
  sources = ["doc go.dev/doc/go1.22", "code v3.4.34:go.mod", "code v3.5.16:server/go.mod"]
}

client_change "no-3des" {
  in      = "3.4.36..3.4, 3.5.19+"
  when    = "default-ciphers"
  what    = "Cipher suites with 3DES are no longer offered."
  why     = "Go 1.23 dropped them from its defaults."
  fix     = "Update any client that lacks AES, or name its suite in cipher-suites."
  sources = ["doc go.dev/doc/go1.23", "code v3.4.36:go.mod", "code v3.5.19:server/go.mod"]
}

client_change "no-negative-serial-numbers" {
  in      = "3.4.36..3.4, 3.5.19+"
  when    = "tls"
  what    = "Certificates with a negative serial number are rejected."
  why     = "Go 1.23 made that change."
  fix     = "Reissue such client certificates first, or give the members GODEBUG=x509negativeserial=1."
  sources = ["doc go.dev/doc/godebug", "code v3.4.36:go.mod", "code v3.5.19:server/go.mod"]
}

client_change "no-short-rsa-keys" {
  in      = "3.4.38..3.4, 3.5.23..3.5, 3.6.5+"
  when    = "tls"
  what    = "RSA keys of less than 1024 bits are rejected."
  why     = "Go 1.24 made that change."
  fix     = "Give such clients a longer key first."
  sources = ["doc go.dev/doc/go1.24", "code v3.4.38:go.mod", "code v3.5.23:server/go.mod", "code v3.6.5:server/go.mod"]
}

client_change "no-sha1-handshakes" {
  in      = "3.4.42..3.4, 3.5.28..3.5, 3.6.9+"
  when    = "tls"
  what    = "Handshakes of TLS 1.2 that are signed with SHA-1 are rejected."
  why     = "Go 1.25 made that change."
  fix     = "Update such clients first, or give the members GODEBUG=tlssha1=1."
  sources = ["doc go.dev/doc/go1.25", "code v3.4.42:go.mod", "code v3.5.28:server/go.mod", "code v3.6.9:server/go.mod"]
}

client_change "no-connection-header" {
  in      = "3.4.28..3.4, 3.5.10+"
  when    = "always"
  general = true
  what    = "gRPC requests with a Connection header are rejected."
  fix     = "Keep a proxy in front of etcd from adding that header."
  sources = ["changelog 3.4", "changelog 3.5"]
}

client_change "no-negative-watch-revision" {
  in      = "3.4.38..3.4, 3.5.24..3.5, 3.6.6+"
  when    = "always"
  general = true
  what    = "A watch from a negative revision is rejected."
  fix     = "Have clients start such a watch at revision 0."
  sources = ["changelog 3.4", "changelog 3.5", "changelog 3.6"]
}

client_change "revocation-list-for-grpc" {
  in      = "3.5.32..3.5, 3.6.13+"
  when    = { options = ["client-crl-file", "listen-client-http-urls"] }
  what    = "The revocation list also applies to gRPC clients."
  fix     = "Reissue the certificate of any client in use that is on the list."
  sources = ["changelog 3.5", "changelog 3.6"]
}
