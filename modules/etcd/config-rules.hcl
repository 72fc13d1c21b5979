# What each version requires of a member's configuration, apart from option names (see flags/) and the rules that relate
# the entries of a list or several options to each other (see value-rules.hcl).

config_rule "listen-urls-are-ips" {
  in      = "3.2+"
  rule    = "url-hosts-are-ips"
  options = ["listen-client-urls", "listen-peer-urls"]
  effect  = "exits"
  what    = "Hosts in listen URLs must be IP addresses or localhost. 3.2 exits at startup on any other name (\"expected IP in URL for binding\"). 3.1 only warns."
  why     = "A server cannot bind to a name, which may resolve to several addresses or to another host."
  fix     = "Use the address that the name resolves to, such as http://10.0.0.11:2380, or 0.0.0.0 for all addresses."
  sources = ["guide Documentation/upgrades/upgrade_3_2.md", "issue #6336", "observed 3.2.32"]
}

config_rule "listen-metrics-urls-are-ips" {
  in      = "3.3+"
  rule    = "url-hosts-are-ips"
  options = ["listen-metrics-urls"]
  effect  = "exits"
  what    = "Hosts in listen-metrics-urls must be IP addresses or localhost."
  why     = "A server cannot bind to a name."
  fix     = "Use the address that the name resolves to."
  sources = ["code v3.3.27:embed/config.go"]
}

config_rule "peer-certificates-name-hosts" {
  in      = "3.2+"
  rule    = "peer-certificates-name-hosts"
  unless  = "experimental-peer-skip-client-san-verification"
  effect  = "refuses-connections"
  what    = "A member's peer certificate must name the address that the member connects from: a matching IP address, or a DNS name that resolves to it."
  why     = "From 3.2, a member rejects a TLS connection whose certificate names other addresses. 3.1 did not check."
  fix     = "Issue peer certificates with the members' addresses as subject alternative names. To disable the check, set experimental-peer-skip-client-san-verification (from 3.2.28, not in a config file) or peer-skip-client-san-verification (from 3.6)."
  sources = ["changelog 3.2", "code v3.2.32:pkg/transport/listener_tls.go"]
}

config_rule "retention-without-quotes" {
  in        = "3.1..3.2"
  rule      = "config-key-type"
  keys      = ["auto-compaction-retention"]
  yaml_type = "int"
  effect    = "exits"
  what      = "In a config file, auto-compaction-retention must be a number. A quoted value makes 3.1 and 3.2 exit at startup."
  why       = "These versions read it as a number of hours."
  fix       = "Remove the quotes (auto-compaction-retention: 1), and do not restart the member until it has that version: 3.3 and later do not start without the quotes."
  sources   = ["observed 3.1.20, 3.2.32"]
}

config_rule "retention-is-a-string" {
  in        = "3.3+"
  rule      = "config-key-type"
  keys      = ["auto-compaction-retention"]
  yaml_type = "string"
  effect    = "exits"
  what      = "In a config file, auto-compaction-retention must be a string. A number makes 3.3 exit at startup."
  why       = "From 3.3, the value may have a unit, such as 30m."
  fix       = "Put it in quotes (auto-compaction-retention: \"1\") and leave the member running until its upgrade, because 3.2 does not start with the quotes. Remove them again before going back to 3.2."
  sources   = ["observed 3.3.27"]
}

config_rule "log-outputs-is-a-list" {
  in        = "3.4+"
  rule      = "config-key-type"
  keys      = ["log-outputs", "log-output"]
  yaml_type = "list"
  effect    = "exits"
  what      = "In a config file, log-outputs (and log-output in 3.4) must be a list. A string makes etcd exit at startup."
  why       = "3.4 and later can log to several destinations."
  fix       = "Write it as a list (log-outputs: [stderr]). 3.3 does not start if log-output is a list, so leave such a member running until its upgrade."
  sources   = ["observed 3.4.23"]
}

config_rule "cipher-suites-is-a-list" {
  in        = "3.2.22..3.2, 3.3.7+"
  rule      = "config-key-type"
  keys      = ["cipher-suites"]
  yaml_type = "list"
  effect    = "exits"
  what      = "In a config file, cipher-suites must be a list. A string makes etcd exit at startup."
  why       = "etcd splits the value at commas only on the command line."
  fix       = "Write it as a list: cipher-suites: [ONE, ANOTHER]."
  sources   = ["code v3.2.22:embed/config.go", "code v3.7.1:server/embed/config.go"]
}

config_rule "allowed-names-are-lists" {
  in        = "3.5.15+"
  rule      = "config-key-type"
  keys      = ["peer-transport-security.allowed-cn", "peer-transport-security.allowed-hostname", "client-transport-security.allowed-cn", "client-transport-security.allowed-hostname"]
  yaml_type = "list"
  effect    = "exits"
  what      = "In a config file, allowed-cn and allowed-hostname must be lists. A string makes etcd exit at startup."
  why       = "3.5.15 allows several names. 3.5.14 reads one, and earlier releases ignore these keys."
  fix       = "Write it as a list (allowed-cn: [etcd]), and check that the certificates have these names, because releases before 3.5.14 did not enforce them."
  sources   = ["code v3.5.14:server/embed/config.go", "code v3.5.15:server/embed/config.go"]
}

config_rule "clients-by-common-name" {
  in      = "3.5.14+"
  rule    = "config-keys-guard"
  keys    = ["client-transport-security.allowed-cn"]
  effect  = "refuses-connections"
  what    = "With allowed-cn under client-transport-security, etcd accepts only certificates with these names. Without it, etcd accepts any certificate from the CA."
  why     = "etcd parses both sections of a config file the same way, although the option exists only for peers. Releases before 3.5.14 ignore the key."
  fix     = "Remove the key before moving to or from a version that reads it."
  sources = ["code v3.5.14:server/embed/config.go", "observed 3.4.23, 3.5.33"]
}

config_rule "peer-section-not-empty" {
  in      = "3.6+"
  rule    = "config-keys-have-values"
  keys    = ["peer-transport-security"]
  effect  = "exits"
  what    = "An empty peer-transport-security section makes etcd exit at startup (\"invalid peer-transport-security\")."
  why     = "3.6 inspects the section to find which keys are set, and accepts only a map."
  fix     = "Remove the line. The member does not need a restart."
  sources = ["observed 3.6.14, 3.7.1"]
}

config_rule "experimental-keys-not-empty" {
  in   = "3.6"
  rule = "config-keys-have-values"
  keys = [
    "experimental-compact-hash-check-enabled",
    "experimental-enable-lease-checkpoint",
    "experimental-enable-lease-checkpoint-persist",
    "experimental-initial-corrupt-check",
    "experimental-snapshot-catch-up-entries",
    "experimental-stop-grpc-service-on-defrag",
    "experimental-txn-mode-write-with-shared-buffer",
  ]
  effect  = "exits"
  what    = "Some experimental keys in a config file make etcd panic at startup if they have no value."
  why     = "3.6 copies them to their replacements and does not handle an empty value."
  fix     = "Remove the line. The member does not need a restart."
  sources = ["observed 3.6.14"]
}

config_rule "gateway-off-in-config-file" {
  in      = "3.4"
  rule    = "off-in-config-file"
  option  = "enable-grpc-gateway"
  effect  = "refuses-connections"
  what    = "A member with a config file serves the JSON gateway (/v3) only if the file enables it. Otherwise gateway clients, such as Patroni and APISIX, get 404."
  why     = "3.4 added the option, but enabled it by default only for members configured by flags. 3.5 fixes that."
  fix     = "Set enable-grpc-gateway: true in the file, or false if no client uses the gateway. The member does not need a restart."
  sources = ["issue #12093", "code v3.4.45:embed/config.go", "observed 3.4.23"]
}

config_rule "streams-are-a-number" {
  in        = "3.4.20..3.4, 3.5.5+"
  rule      = "config-key-type"
  keys      = ["max-concurrent-streams"]
  yaml_type = "int"
  effect    = "exits"
  what      = "In a config file, max-concurrent-streams must be a number. A quoted value makes etcd exit at startup."
  why       = "etcd's YAML parser does not convert a string to a number."
  fix       = "Remove the quotes."
  sources   = ["code v3.4.20:embed/config.go", "code v3.7.1:server/embed/config.go"]
}

config_rule "option-in-one-place" {
  in       = "3.4+"
  rule     = "set-in-one-place"
  effect   = "exits"
  looks_at = "arguments-and-environment"
  what     = "An option that is set both as a flag and in the environment makes etcd exit at startup, even if the values are equal. With a config file, etcd ignores both."
  why      = "Earlier versions used the flag and at most logged the conflict."
  fix      = "Remove the option from one of the two places: check the unit's Environment and EnvironmentFile. If the unit builds its flags from these variables (ExecStart with $${ETCD_NAME} and others, as in the RHEL 7 package), keep the variables and start etcd without flags: run `systemctl edit` on the unit and add the three lines [Service], ExecStart= and ExecStart=/usr/bin/etcd. Then restart the members one at a time."
  sources  = ["code v3.4.45:pkg/flags/flag.go", "observed 3.4.23"]
}

config_rule "advertised-urls-have-hosts" {
  in      = "3.4+"
  rule    = "urls-have-hosts"
  options = ["advertise-client-urls", "initial-advertise-peer-urls"]
  effect  = "exits"
  what    = "Advertised URLs must include a host. http://:2379 makes etcd exit at startup."
  why     = "Clients and peers would not know where to connect."
  fix     = "Use the address at which clients and peers reach the member."
  sources = ["observed 3.4.23"]
}

config_rule "heartbeat-and-election-above-zero" {
  in      = "3.3+"
  rule    = "above-zero"
  options = ["heartbeat-interval", "election-timeout"]
  effect  = "exits"
  what    = "heartbeat-interval and election-timeout must be greater than zero."
  why     = "A timer of zero would fire continuously."
  fix     = "Remove them to use the defaults (100 ms and 1,000 ms), or set both."
  sources = ["code v3.3.27:embed/config.go"]
}

config_rule "election-timeout-fits-heartbeat" {
  in         = "2.2+"
  rule       = "election-timeout"
  heartbeats = 5
  at_most    = "50s"
  effect     = "exits"
  what       = "The election timeout must be at least five heartbeat intervals and at most 50 s."
  why        = "With a shorter timeout, one late heartbeat looks like a dead leader. With a longer one, a dead leader is detected too late."
  fix        = "Set election-timeout to ten times heartbeat-interval, with the same values on all members."
  sources    = ["code v3.1.20:embed/config.go", "code v3.6.14:server/embed/config.go", "observed 2.1.1, 2.2.5, 2.3.8, 3.0.17, 3.1.20"]
}

config_rule "advertise-with-listen" {
  in       = "all"
  rule     = "needs"
  option   = "listen-client-urls"
  needs    = "advertise-client-urls"
  effect   = "exits"
  looks_at = "arguments-and-environment"
  what     = "If listen-client-urls is set, advertise-client-urls must be set too. etcd does not check this in a config file."
  why      = "The member would advertise the default address, where nothing listens."
  fix      = "Set advertise-client-urls to the address at which clients reach the member."
  sources  = ["code v3.1.20:embed/config.go", "observed 3.1.20 to 3.7.1"]
}

config_rule "one-way-to-find-members" {
  in      = "all"
  rule    = "at-most-one-of"
  options = ["discovery", "initial-cluster", "discovery-srv", "discovery-endpoints"]
  effect  = "exits"
  what    = "Only one of discovery, initial-cluster, discovery-srv and (3.6+) discovery-endpoints may be set."
  why     = "Each of them gives a new member its list of peers, and the lists could differ."
  fix     = "Keep only one of them. Use initial-cluster if the members are known."
  sources = ["code v3.6.14:server/embed/config.go"]
}

config_rule "quota-at-most-8g-3.0" {
  in      = "3.0..3.1"
  rule    = "at-most"
  option  = "quota-backend-bytes"
  limit   = 8 * 1024 * 1024 * 1024
  effect  = "takes-another"
  what    = "A quota above 8 GiB is lowered to 8 GiB."
  why     = "Upstream has not tested larger quotas."
  fix     = "Set quota-backend-bytes to the effective value, 8589934592."
  sources = ["code v3.0.17:etcdserver/quota.go"]
}

config_rule "quota-at-most-8g" {
  in      = "3.2+"
  rule    = "at-most"
  option  = "quota-backend-bytes"
  limit   = 8 * 1024 * 1024 * 1024
  effect  = "warns"
  what    = "etcd warns about a quota above 8 GiB."
  why     = "A larger database is slow to load at startup, to back up and to send to a lagging member."
  fix     = "Compact, defragment and lower quota-backend-bytes, or accept the warning."
  sources = ["code v3.2.32:etcdserver/quota.go", "code v3.6.14:server/storage/quota.go"]
}

config_rule "data-dir-mode-0700" {
  in      = "3.3.23..3.3.24, 3.4.10..3.4.12"
  rule    = "data-dir-mode"
  mode    = "700"
  effect  = "exits"
  what    = "The data directory must have mode 0700. Otherwise these patch releases do not start."
  why     = "Upstream added the check to keep other users from reading the data, and soon made it a warning because many members failed to start after upgrading."
  fix     = "Run chmod 700 on the data directory, or use a later patch release."
  sources = ["changelog 3.3", "changelog 3.4"]
}

config_rule "data-dir-mode-0700-warns" {
  in      = "3.3.25..3.3, 3.4.13+"
  rule    = "data-dir-mode"
  mode    = "700"
  effect  = "warns"
  what    = "etcd warns if the data directory's mode is not 0700."
  why     = "Other users on the host could read the data."
  fix     = "Run chmod 700 on the data directory."
  sources = ["changelog 3.3", "changelog 3.4"]
}

config_rule "certificates-have-names" {
  in      = "3.4.19+"
  rule    = "certificates-have-names"
  effect  = "refuses-connections"
  what    = "Certificates must have subject alternative names. The common name alone is no longer accepted."
  why     = "Upstream builds 3.4.19 and later, and 3.5, with a Go version (1.16) whose TLS library requires them. A third-party binary requires them if it was built with Go 1.15 or later."
  fix     = "Issue certificates with subject alternative names."
  sources = ["changelog 3.4", "doc https://go.dev/doc/go1.15#commonname"]
}

config_rule "logger-not-capnslog" {
  in      = "3.5+"
  rule    = "value-refused"
  option  = "logger"
  values  = ["capnslog"]
  instead = "zap"
  effect  = "exits"
  what    = "3.5 removes logger=capnslog, and exits at startup if it is set."
  why     = "The old logger was removed from the server."
  fix     = "Set logger=zap, or remove the logger option."
  sources = ["observed 3.5.30"]
}

config_rule "compact-hash-check-time-above-zero" {
  in      = "3.5.5+"
  rule    = "above-zero"
  options = ["experimental-compact-hash-check-time", "compact-hash-check-time"]
  effect  = "exits"
  what    = "The interval of the compact hash check must be greater than zero."
  why     = "It is the time between two checks."
  fix     = "Set it to 1m or more, or disable the check with the option that enables it."
  sources = ["code v3.5.33:server/embed/config.go"]
}

config_rule "v2-deprecation-not-yet" {
  in       = "3.6+"
  rule     = "value-one-of"
  option   = "v2-deprecation"
  values   = ["write-only", "write-only-skip-check", "write-only-drop-data", "gone"]
  effect   = "exits"
  looks_at = "arguments-and-environment"
  what     = "v2-deprecation=not-yet is no longer valid, and etcd exits with code 2. Of the other values, only write-only-skip-check has an effect. In a config file, the value is ignored."
  why      = "The v2 deprecation has taken effect."
  fix      = "Remove the option."
  sources  = ["code v3.6.14:server/etcdmain/config.go", "code v3.7.1:server/etcdmain/config.go", "observed 3.6.14, 3.7.1"]
}

config_rule "discovery-fallback-not-proxy" {
  in       = "3.6+"
  rule     = "value-refused"
  option   = "discovery-fallback"
  values   = ["proxy"]
  instead  = "exit"
  effect   = "exits"
  looks_at = "arguments-and-environment"
  what     = "etcd rejects discovery-fallback=proxy because the proxy no longer exists. In a config file, it has no effect."
  why      = "The v2 proxy was removed from the server."
  fix      = "Set discovery-fallback=exit, or remove the option."
  sources  = ["code v3.6.14:server/embed/config.go", "observed 3.6.14, 3.7.1"]
}

config_rule "auto-compaction-mode-known" {
  in      = "3.3+"
  rule    = "value-one-of"
  option  = "auto-compaction-mode"
  values  = ["periodic", "revision", ""]
  effect  = "exits"
  what    = "auto-compaction-mode must be periodic or revision. Any other value makes etcd exit at startup."
  why     = "It selects whether auto-compaction-retention is a duration or a number of revisions."
  fix     = "Set it to periodic or revision."
  sources = ["observed 3.3.27, 3.4.23, 3.5.16, 3.6.14, 3.7.1"]
}

config_rule "auto-compaction-retention-whole" {
  in         = "3.0..3.2"
  rule       = "number-or-duration"
  option     = "auto-compaction-retention"
  only_whole = true
  effect     = "exits"
  what       = "auto-compaction-retention must be a whole number of hours. A unit, as in 1h, makes etcd exit at startup."
  why        = "Units were added in 3.3."
  fix        = "Write the number without a unit."
  sources    = ["observed 3.2.32"]
}

config_rule "auto-compaction-retention-form" {
  in      = "3.3+"
  rule    = "number-or-duration"
  option  = "auto-compaction-retention"
  effect  = "exits"
  what    = "auto-compaction-retention must be a whole number (of hours or revisions), or a duration such as 30m or 72h. Days are not a valid unit: 1d makes etcd exit at startup."
  why     = "It is parsed as a Go duration, whose largest unit is the hour."
  fix     = "Write days as hours: 24h."
  sources = ["observed 3.3.27, 3.4.23, 3.5.16, 3.6.14, 3.7.1"]
}

config_rule "log-level-known-3.4" {
  in      = "3.4"
  rule    = "value-one-of"
  option  = "log-level"
  values  = ["debug", "info", "warn", "error", "dpanic", "panic", "fatal"]
  effect  = "exits"
  what    = "log-level must be debug, info, warn, error, dpanic, panic or fatal, in lowercase. Any other value makes etcd panic at startup."
  why     = "These are the levels that etcd's logger supports."
  fix     = "Use one of these values, such as warn instead of warning."
  sources = ["observed 3.4.23"]
}

config_rule "log-level-known-3.5" {
  in       = "3.5..3.6"
  rule     = "value-one-of"
  option   = "log-level"
  values   = ["debug", "info", "warn", "error", "dpanic", "panic", "fatal", ""]
  any_case = true
  effect   = "exits"
  what     = "log-level must be debug, info, warn, error, dpanic, panic or fatal. Any other value makes etcd panic at startup."
  why      = "These are the levels that etcd's logger supports."
  fix      = "Use one of these values, such as warn instead of warning."
  sources  = ["observed 3.5.16, 3.6.14"]
}

config_rule "log-level-known-3.7" {
  in       = "3.7+"
  rule     = "value-one-of"
  option   = "log-level"
  values   = ["debug", "info", "warn", "warning", "error", "dpanic", "panic", "fatal", ""]
  any_case = true
  effect   = "exits"
  what     = "log-level must be debug, info, warn, error, dpanic, panic or fatal. Any other value makes etcd panic at startup."
  why      = "These are the levels that etcd's logger supports."
  fix      = "Use one of these values."
  sources  = ["observed 3.7.1"]
}

config_rule "logger-known" {
  in      = "3.4+"
  rule    = "value-one-of"
  option  = "logger"
  values  = ["zap", "capnslog"]
  effect  = "exits"
  what    = "logger must name a logger (zap, or also capnslog in 3.4), not a format. Any other value makes etcd exit at startup."
  why     = "zap writes JSON by default. From 3.6, log-format selects the format."
  fix     = "Set it to zap."
  sources = ["observed 3.4.23, 3.5.16, 3.6.14, 3.7.1"]
}

config_rule "log-format-known" {
  in      = "3.6+"
  rule    = "value-one-of"
  option  = "log-format"
  values  = ["json", "console"]
  effect  = "exits"
  what    = "log-format must be json or console. Any other value makes etcd exit at startup."
  why     = "etcd's logger supports only these two formats."
  fix     = "Use console for human-readable logs, or json for machine-readable logs."
  sources = ["observed 3.6.14, 3.7.1"]
}

config_rule "tls-min-version-known" {
  in      = "3.4.25..3.4, 3.5.8+"
  rule    = "value-one-of"
  option  = "tls-min-version"
  values  = ["TLS1.2", "TLS1.3", ""]
  effect  = "exits"
  what    = "tls-min-version must be TLS1.2 or TLS1.3. Any other value, including 1.2, makes etcd exit at startup."
  why     = "etcd does not support older TLS versions."
  fix     = "Set it to TLS1.2 or TLS1.3."
  sources = ["observed 3.5.16, 3.6.14, 3.7.1"]
}

config_rule "tls-max-version-known" {
  in      = "3.4.25..3.4, 3.5.8+"
  rule    = "value-one-of"
  option  = "tls-max-version"
  values  = ["TLS1.2", "TLS1.3", ""]
  effect  = "exits"
  what    = "tls-max-version must be TLS1.2 or TLS1.3. Any other value, including 1.3, makes etcd exit at startup."
  why     = "etcd does not support older TLS versions."
  fix     = "Set it to TLS1.2 or TLS1.3."
  sources = ["observed 3.5.16, 3.6.14, 3.7.1"]
}

config_rule "jwt-needs-keys" {
  in      = "3.2+"
  rule    = "value-refused"
  option  = "auth-token"
  values  = ["jwt"]
  effect  = "exits"
  what    = "auth-token=jwt without keys makes etcd exit at startup."
  why     = "etcd signs a token with the private key and verifies it with the public key."
  fix     = "Set it to jwt,pub-key=PATH,priv-key=PATH,sign-method=RS256 (from 3.3, optionally with ttl=10m), or to simple."
  sources = ["observed 3.2.32, 3.3.27, 3.4.23, 3.5.16, 3.6.14, 3.7.1"]
}

config_rule "auto-compaction-mode-not-empty" {
  in      = "3.6+"
  rule    = "value-refused"
  option  = "auto-compaction-mode"
  values  = [""]
  effect  = "exits"
  what    = "An empty auto-compaction-mode is an error."
  why     = "3.3 and later expect one of the two modes."
  fix     = "Set it to periodic or revision."
  sources = ["code v3.6.14:server/embed/config.go"]
}

config_rule "old-and-new-name-together" {
  in      = "3.6"
  rule    = "one-name-of-a-renamed-option"
  effect  = "exits"
  what    = "Setting a renamed option under both its old and its new name is an error."
  why     = "It would be unclear which of the two applies."
  fix     = "Keep the new name."
  sources = ["code v3.6.14:server/embed/config.go"]
}

config_rule "option-and-feature-gate-together" {
  in      = "3.6"
  rule    = "option-or-its-feature-gate"
  effect  = "exits"
  what    = "An experimental option that became a feature gate must not be set together with that gate."
  why     = "It would be unclear which of the two applies."
  fix     = "Keep the feature gate."
  sources = ["code v3.6.14:server/embed/config.go"]
}

config_rule "feature-gates-3.6" {
  in      = "3.6"
  rule    = "feature-gates-known"
  gates   = ["AllAlpha", "AllBeta", "StopGRPCServiceOnDefrag", "TxnModeWriteWithSharedBuffer", "InitialCorruptCheck", "CompactHashCheck", "LeaseCheckpoint", "LeaseCheckpointPersist", "SetMemberLocalAddr"]
  effect  = "exits"
  what    = "Every name in feature-gates must be known to the version, and names are case-sensitive. An unknown name makes etcd exit at startup."
  why     = "A misspelled name would otherwise have no effect and go unnoticed."
  fix     = "Spell the gates as `etcd --help` of that version lists them, and remove any that it does not list."
  sources = ["code v3.6.14:server/features/etcd_features.go", "code v3.6.14:pkg/featuregate/feature_gate.go"]
}

config_rule "feature-gates-3.7" {
  in      = "3.7+"
  rule    = "feature-gates-known"
  gates   = ["AllAlpha", "AllBeta", "StopGRPCServiceOnDefrag", "TxnModeWriteWithSharedBuffer", "InitialCorruptCheck", "CompactHashCheck", "LeaseCheckpoint", "LeaseCheckpointPersist", "SetMemberLocalAddr", "FastLeaseKeepAlive", "PriorityRequest"]
  effect  = "exits"
  what    = "Every name in feature-gates must be known to the version. 3.7 adds FastLeaseKeepAlive and PriorityRequest, which 3.6 does not know."
  why     = "A misspelled name would otherwise have no effect and go unnoticed."
  fix     = "Spell the gates as `etcd --help` of that version lists them, and remove any that it does not list."
  sources = ["code v3.7.1:server/features/etcd_features.go"]
}

config_rule "name-is-not-default" {
  in      = "3.6+"
  rule    = "value-refused"
  option  = "name"
  values  = ["default"]
  effect  = "warns"
  what    = "etcd warns about a member named \"default\". Several members with that name make adding members dangerous."
  why     = "A member identifies itself in initial-cluster by its name."
  fix     = "Give each new member a unique name. Do not rename an existing member."
  sources = ["issue #13757"]
}

config_rule "unknown-config-keys-are-silent" {
  in      = "3.0+"
  rule    = "unknown-config-keys"
  effect  = "takes-another"
  what    = "etcd silently ignores config file keys that it does not know, so a removed option just stops having an effect."
  why     = "etcd's YAML parser reads the keys that it knows and skips the rest."
  fix     = "Rename or remove the key."
  sources = ["observed 3.2.32 to 3.5.30", "code v3.7.1:server/embed/config.go"]
}

config_rule "unknown-environment-is-silent" {
  in      = "all"
  rule    = "unknown-environment"
  effect  = "takes-another"
  what    = "etcd at most warns about ETCD_ variables that it does not know, so a removed option just stops having an effect."
  why     = "The variables may be meant for other programs, such as etcdctl."
  fix     = "Rename or remove the variable."
  sources = ["observed 3.2.32 to 3.5.30"]
}
