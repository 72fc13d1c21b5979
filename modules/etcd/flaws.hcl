# Security advisories, and the data-loss defects that span several minor versions. Advisories against Go, libraries and
# base images are not listed.
#
# `fixed` has the first sound release of each minor version that got the fix. The minor versions before those, from `since`
# on, never got it. A flaw that the latest patch of a supported minor version still has is only mentioned.

security_advisory "CVE-2018-16886" {
  since   = "3.2"
  fixed   = ["3.2.26", "3.3.11"]
  when    = "auth"
  what    = "With client-cert-auth, any trusted client of the JSON gateway acts as the user that the server's certificate names."
  sources = ["doc cve.org/CVERecord?id=CVE-2018-16886"]
}

security_advisory "gateway-acts-as-server" {
  since   = "3.2"
  fixed   = ["3.5.38", "3.6.19", "3.7.6"]
  when    = "auth"
  what    = "With client-cert-auth, a client of the JSON gateway that leaves out a header still acts as the user that the server's certificate names."
  fix     = "Have no user with the common name of a member's certificate."
  sources = ["issue #23150", "issue #23151", "issue #23152"]
}

security_advisory "CVE-2021-28235" {
  since   = "3.4"
  fixed   = ["3.4.25", "3.5.8"]
  when    = "auth"
  what    = "Debug output can show the password of a login."
  sources = ["changelog 3.4", "changelog 3.5"]
}

security_advisory "CVE-2023-32082" {
  since   = "3.1"
  fixed   = ["3.4.26", "3.5.9"]
  when    = "auth"
  what    = "LeaseTimeToLive shows the names of keys that the user may not read."
  sources = ["doc cve.org/CVERecord?id=CVE-2023-32082", "changelog 3.4", "changelog 3.5"]
}

security_advisory "CVE-2026-33413" {
  since   = "3.0"
  fixed   = ["3.4.42", "3.5.28", "3.6.9"]
  when    = "auth"
  what    = "A client without permission can list members, raise alarms, use leases and compact the history."
  sources = ["changelog 3.4", "changelog 3.5", "changelog 3.6"]
}

security_advisory "CVE-2026-33343" {
  since   = "3.3"
  fixed   = ["3.4.42", "3.5.28", "3.6.9"]
  when    = "auth"
  what    = "A nested transaction gives any user access to all keys."
  sources = ["changelog 3.4", "changelog 3.5", "changelog 3.6"]
}

security_advisory "CVE-2026-44283" {
  since   = "3.1"
  fixed   = ["3.4.44", "3.5.30", "3.6.11"]
  when    = "auth"
  what    = "A put in a transaction skips the permission checks for its previous value and its lease."
  sources = ["doc cve.org/CVERecord?id=CVE-2026-44283", "changelog 3.6"]
}

security_advisory "GHSA-3wh4-j44w-pg92" {
  since   = "3.4"
  fixed   = ["3.5.32", "3.6.13", "3.7.0"]
  when    = { options = ["listen-client-http-urls", "client-crl-file"] }
  what    = "gRPC clients with a revoked certificate are accepted."
  sources = ["changelog 3.5", "changelog 3.6", "changelog 3.7"]
}

security_advisory "GHSA-xg4h-6gfc-h4m8" {
  since   = "3.4"
  fixed   = ["3.5.33", "3.6.14", "3.7.1"]
  when    = "auth"
  what    = "A user who may read one key can watch all keys after it. Also named CVE-2026-73499."
  sources = ["changelog 3.5", "changelog 3.6", "changelog 3.7"]
}

security_advisory "GHSA-6vch-q96h-7gc3" {
  since   = "3.4"
  fixed   = ["3.5.33", "3.6.14", "3.7.1"]
  when    = "tls"
  what    = "TLS handshakes that never finish can exhaust a member. Also named CVE-2026-73500."
  sources = ["changelog 3.5", "changelog 3.6", "changelog 3.7"]
}

security_advisory "alarm-skips-permissions" {
  since   = "3.4"
  fixed   = ["3.5.36"]
  when    = "auth"
  what    = "While an alarm is active, requests are applied without permission checks."
  sources = ["code v3.5.36:server/etcdserver/apply.go"]
}

data_loss "defrag-not-synced" {
  since   = "3.0"
  fixed   = ["3.5.37", "3.6.18", "3.7.5"]
  when    = "always"
  what    = "A crash soon after a defragmentation may bring back the old database, without the later writes."
  fix     = "Use `quorate defrag`, which syncs the database's directory on each host afterwards."
  sources = ["code v3.6.18:server/storage/backend/backend.go", "code v3.4.45:mvcc/backend/backend.go"]
}

data_loss "snapshot-not-synced" {
  since   = "3.0"
  fixed   = ["3.5.35", "3.6.15", "3.7.2"]
  when    = "always"
  what    = "A snapshot from the leader may vanish in a power cut, and the member then cannot start."
  sources = ["code v3.7.2:server/etcdserver/api/snap/db.go", "code v3.4.45:etcdserver/api/snap/db.go"]
}

security_advisory "empty-range-end-permissions" {
  since   = "3.4"
  fixed   = ["3.5.37", "3.6.18", "3.7.5"]
  when    = "auth"
  what    = "A request with an empty range_end reaches keys that its user has no permission for."
  sources = ["changelog 3.5", "changelog 3.6", "changelog 3.7"]
}

data_loss "empty-range-end" {
  since   = "3.4"
  fixed   = ["3.5.37", "3.6.18", "3.7.5"]
  when    = "always"
  what    = "If a client encodes an empty range_end, the deletion of one key also deletes all keys after it."
  sources = ["code v3.7.5:server/etcdserver/txn/delete.go", "code v3.4.45:etcdserver/apply.go"]
}

data_loss "txn-reads-compacted" {
  since   = "3.1"
  fixed   = ["3.7.0"]
  when    = "always"
  what    = "A transaction that writes, and reads a compacted revision, fails on the member that was asked and commits on the others."
  fix     = "Do not read at a past revision in a transaction that writes. The comparison of the members' data finds the result."
  sources = ["issue #18667", "code v3.6.14:server/etcdserver/server.go", "changelog 3.7", "observed 3.5.33, 3.6.18, 3.7.1"]
}

data_loss "revision-decreases" {
  since   = "3.0"
  fixed   = ["3.4.32", "3.5.14"]
  when    = "always"
  what    = "A crash during a compaction may lower a member's revision, so that it reuses one."
  sources = ["issue #17780", "code v3.4.32:mvcc/kvstore.go", "changelog 3.4", "changelog 3.5"]
}

data_loss "former-leader-revokes-leases" {
  since   = "3.0"
  fixed   = ["3.4.31", "3.5.13"]
  when    = "always"
  what    = "A leader that was stuck on its disk may revoke leases that its successor has renewed, which deletes their keys."
  sources = ["issue #17425", "code v3.5.13:server/etcdserver/server.go", "changelog 3.4", "changelog 3.5"]
}
