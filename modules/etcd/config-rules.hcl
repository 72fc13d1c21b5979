# What a version demands of a member's configuration beyond the names of its options (those are in flags/).

config_rule "listen-urls-are-ips" {
  in      = "3.2+"
  rule    = "url-hosts-are-ips"
  options = ["listen-client-urls", "listen-peer-urls"]
  effect  = "exits"
  what    = "Hosts in listen URLs are IP addresses or localhost; 3.2 exits at start on any other name (\"expected IP in URL for binding\"). 3.1 only warns."
  why     = "A name cannot be bound to; it may stand for several addresses, or for one of another host."
  fix     = "Write the address that the name stands for, such as http://10.0.0.11:2380, or 0.0.0.0 for all."
  sources = ["guide Documentation/upgrades/upgrade_3_2.md", "issue #6336", "observed 3.2.32"]
}

config_rule "listen-metrics-urls-are-ips" {
  in      = "3.3+"
  rule    = "url-hosts-are-ips"
  options = ["listen-metrics-urls"]
  effect  = "exits"
  what    = "Hosts in listen-metrics-urls are IP addresses or localhost."
  why     = "A name cannot be bound to."
  fix     = "Write the address that the name stands for."
  sources = ["code v3.3.27:embed/config.go"]
}

config_rule "peer-certificates-name-hosts" {
  in      = "3.2+"
  rule    = "peer-certificates-name-hosts"
  unless  = "experimental-peer-skip-client-san-verification"
  effect  = "refuses-connections"
  what    = "The certificate that a member shows its peers names the address that it connects from: an IP address that matches, or a DNS name that resolves to it."
  why     = "From 3.2 on a member refuses a TLS connection whose certificate names other addresses; 3.1 did not look."
  fix     = "Issue peer certificates with the members' addresses in their subject alternative names. From 3.2.28 on experimental-peer-skip-client-san-verification turns the check off (not in a config file), from 3.6 on peer-skip-client-san-verification."
  sources = ["changelog 3.2", "code v3.2.32:pkg/transport/listener_tls.go"]
}

config_rule "retention-without-quotes" {
  in        = "3.1..3.2"
  rule      = "config-key-type"
  keys      = ["auto-compaction-retention"]
  yaml_type = "int"
  effect    = "exits"
  what      = "In a config file auto-compaction-retention is a number; one in quotes ends 3.1 and 3.2 at start."
  why       = "It is a number of hours there."
  fix       = "Take the quotes away (auto-compaction-retention: 1), and do not restart the member before it has that version: 3.3 and later do not start without them."
  sources   = ["observed 3.1.20, 3.2.32"]
}

config_rule "retention-is-a-string" {
  in        = "3.3+"
  rule      = "config-key-type"
  keys      = ["auto-compaction-retention"]
  yaml_type = "string"
  effect    = "exits"
  what      = "In a config file auto-compaction-retention is a string; a number ends 3.3 at start."
  why       = "From 3.3 on it may have a unit, such as 30m."
  fix       = "Put it in quotes (auto-compaction-retention: \"1\") and leave the member running until its upgrade, for 3.2 does not start with them; before a way back to 3.2 take them away again."
  sources   = ["observed 3.3.27"]
}

config_rule "log-outputs-is-a-list" {
  in        = "3.4+"
  rule      = "config-key-type"
  keys      = ["log-outputs", "log-output"]
  yaml_type = "list"
  effect    = "exits"
  what      = "In a config file log-outputs (and in 3.4 log-output) is a list; a string ends the server at start."
  why       = "3.4 and later can write to several places."
  fix       = "Write it as a list (log-outputs: [stderr]). 3.3 does not start with a list under log-output: leave such a member running until its upgrade."
  sources   = ["observed 3.4.23"]
}

config_rule "cipher-suites-is-a-list" {
  in        = "3.2.22..3.2, 3.3.7+"
  rule      = "config-key-type"
  keys      = ["cipher-suites"]
  yaml_type = "list"
  effect    = "exits"
  what      = "In a config file cipher-suites is a list; a string ends the server at start."
  why       = "Only an argument is split at its commas."
  fix       = "Write it as a list: cipher-suites: [ONE, ANOTHER]."
  sources   = ["code v3.2.22:embed/config.go", "code v3.7.1:server/embed/config.go"]
}

config_rule "allowed-names-are-lists" {
  in        = "3.5.15+"
  rule      = "config-key-type"
  keys      = ["peer-transport-security.allowed-cn", "peer-transport-security.allowed-hostname", "client-transport-security.allowed-cn", "client-transport-security.allowed-hostname"]
  yaml_type = "list"
  effect    = "exits"
  what      = "In a config file allowed-cn and allowed-hostname are lists; a string ends the server at start."
  why       = "3.5.15 allows several names. 3.5.14 reads one, and earlier releases ignore these keys."
  fix       = "Write it as a list (allowed-cn: [etcd]), and see that the certificates have these names: before 3.5.14 nobody looked."
  sources   = ["code v3.5.14:server/embed/config.go", "code v3.5.15:server/embed/config.go"]
}

config_rule "clients-by-common-name" {
  in      = "3.5.14+"
  rule    = "config-keys-guard"
  keys    = ["client-transport-security.allowed-cn"]
  effect  = "refuses-connections"
  what    = "With allowed-cn below client-transport-security only certificates of these names are let in; without it, all of the authority."
  why     = "Both sections of a config file are read alike, though only peers have such an option. Before 3.5.14 the key is ignored."
  fix     = "Take it out before a step to or from a version that reads it."
  sources = ["code v3.5.14:server/embed/config.go", "observed 3.4.23, 3.5.33"]
}

config_rule "peer-section-not-empty" {
  in      = "3.6+"
  rule    = "config-keys-have-values"
  keys    = ["peer-transport-security"]
  effect  = "exits"
  what    = "peer-transport-security with nothing below it ends the server at start (\"invalid peer-transport-security\")."
  why     = "3.6 looks into it for what is set, and takes nothing but a map."
  fix     = "Take the line out; the member need not be restarted for that."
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
  what    = "Some experimental keys of a config file make the server panic at start where they stand without a value."
  why     = "3.6 carries them over to what has taken their place, and does not reckon with an empty one."
  fix     = "Take the line out; the member need not be restarted for that."
  sources = ["observed 3.6.14"]
}

config_rule "gateway-off-in-config-file" {
  in      = "3.4"
  rule    = "off-in-config-file"
  option  = "enable-grpc-gateway"
  effect  = "refuses-connections"
  what    = "A member with a config file serves the JSON gateway (/v3) only where that file says so: its clients, such as Patroni and APISIX, get 404."
  why     = "3.4 brought the option, and made it the default for arguments alone; 3.5 mends that."
  fix     = "Write enable-grpc-gateway: true in the file, or false where nobody uses the gateway; the member need not be restarted for that."
  sources = ["issue #12093", "code v3.4.45:embed/config.go", "observed 3.4.23"]
}

config_rule "streams-are-a-number" {
  in        = "3.4.20..3.4, 3.5.5+"
  rule      = "config-key-type"
  keys      = ["max-concurrent-streams"]
  yaml_type = "int"
  effect    = "exits"
  what      = "In a config file max-concurrent-streams is a number; one in quotes ends the server at start."
  why       = "etcd's reader of YAML makes no number of a string."
  fix       = "Take the quotes away."
  sources   = ["code v3.4.20:embed/config.go", "code v3.7.1:server/embed/config.go"]
}

config_rule "option-in-one-place" {
  in       = "3.4+"
  rule     = "set-in-one-place"
  effect   = "exits"
  looks_at = "arguments-and-environment"
  what     = "An option that is set as an argument and in the environment ends the server at start, even when both say the same. Beside a config file neither counts."
  why      = "Earlier versions took the argument and mentioned it at most."
  fix      = "Take it out of one of the two: look at the unit's Environment and EnvironmentFile. Where the unit makes its arguments of these variables (ExecStart with $${ETCD_NAME} and others, as in the package of RHEL 7), leave the variables, and let it start etcd alone: `systemctl edit` the unit, and write [Service], ExecStart= and ExecStart=/usr/bin/etcd, a line each; then restart the members one by one."
  sources  = ["code v3.4.45:pkg/flags/flag.go", "observed 3.4.23"]
}

config_rule "advertised-urls-have-hosts" {
  in      = "3.4+"
  rule    = "urls-have-hosts"
  options = ["advertise-client-urls", "initial-advertise-peer-urls"]
  effect  = "exits"
  what    = "URLs that a member advertises name a host: http://:2379 ends the server at start."
  why     = "Others would not know where to go."
  fix     = "Write the address that others reach the member at."
  sources = ["observed 3.4.23"]
}

config_rule "heartbeat-and-election-above-zero" {
  in      = "3.3+"
  rule    = "above-zero"
  options = ["heartbeat-interval", "election-timeout"]
  effect  = "exits"
  what    = "heartbeat-interval and election-timeout are above zero."
  why     = "A timer of zero would never rest."
  fix     = "Take them out, for the defaults (100 ms and 1,000 ms), or set both."
  sources = ["code v3.3.27:embed/config.go"]
}

config_rule "election-timeout-fits-heartbeat" {
  in         = "2.2+"
  rule       = "election-timeout"
  heartbeats = 5
  at_most    = "50s"
  effect     = "exits"
  what       = "The election timeout is five heartbeats at least and 50 s at most."
  why        = "With less, one late heartbeat is taken for a dead leader; with more, a dead leader is noticed too late."
  fix        = "Set election-timeout to ten times heartbeat-interval, on all members alike."
  sources    = ["code v3.1.20:embed/config.go", "code v3.6.14:server/embed/config.go", "observed 2.1.1, 2.2.5, 2.3.8, 3.0.17, 3.1.20"]
}

config_rule "advertise-with-listen" {
  in       = "all"
  rule     = "needs"
  option   = "listen-client-urls"
  needs    = "advertise-client-urls"
  effect   = "exits"
  looks_at = "arguments-and-environment"
  what     = "Where listen-client-urls is set, advertise-client-urls must be set as well. In a config file that is not looked at."
  why      = "Clients would be told the default address, where nobody listens."
  fix      = "Set advertise-client-urls to where clients reach the member."
  sources  = ["code v3.1.20:embed/config.go", "observed 3.1.20 to 3.7.1"]
}

config_rule "one-way-to-find-members" {
  in      = "all"
  rule    = "at-most-one-of"
  options = ["discovery", "initial-cluster", "discovery-srv", "discovery-endpoints"]
  effect  = "exits"
  what    = "Only one of discovery, initial-cluster, discovery-srv and (3.6+) discovery-endpoints is set."
  why     = "Each of them tells a new member who the others are, and they could differ."
  fix     = "Keep one of them: initial-cluster, where the members are known."
  sources = ["code v3.6.14:server/embed/config.go"]
}

config_rule "quota-at-most-8g-3.0" {
  in      = "3.0..3.1"
  rule    = "at-most"
  option  = "quota-backend-bytes"
  limit   = 8 * 1024 * 1024 * 1024
  effect  = "takes-another"
  what    = "A quota above 8 GiB is lowered to 8 GiB."
  why     = "Upstream has not tried larger ones."
  fix     = "Set quota-backend-bytes to what counts: 8589934592."
  sources = ["code v3.0.17:etcdserver/quota.go"]
}

config_rule "quota-at-most-8g" {
  in      = "3.2+"
  rule    = "at-most"
  option  = "quota-backend-bytes"
  limit   = 8 * 1024 * 1024 * 1024
  effect  = "warns"
  what    = "A quota above 8 GiB is warned of."
  why     = "A larger database takes long to start on, to back up and to send to a member that is behind."
  fix     = "Compact, defragment, and lower quota-backend-bytes; or bear with the warning."
  sources = ["code v3.2.32:etcdserver/quota.go", "code v3.6.14:server/storage/quota.go"]
}

config_rule "data-dir-mode-0700" {
  in      = "3.3.23..3.3.24, 3.4.10..3.4.12"
  rule    = "data-dir-mode"
  mode    = "700"
  effect  = "exits"
  what    = "The data directory has mode 0700; these patches do not start otherwise."
  why     = "Upstream made sure that nobody else reads the data, and made it a warning soon after: many members did not start after their upgrade."
  fix     = "chmod 700, or a later patch."
  sources = ["changelog 3.3", "changelog 3.4"]
}

config_rule "data-dir-mode-0700-warns" {
  in      = "3.3.25..3.3, 3.4.13+"
  rule    = "data-dir-mode"
  mode    = "700"
  effect  = "warns"
  what    = "A data directory with another mode than 0700 is warned of."
  why     = "Others on the host could read the data."
  fix     = "chmod 700."
  sources = ["changelog 3.3", "changelog 3.4"]
}

config_rule "certificates-have-names" {
  in      = "3.4.19+"
  rule    = "certificates-have-names"
  effect  = "refuses-connections"
  what    = "Certificates have subject alternative names; the common name alone is no longer looked at."
  why     = "Upstream builds 3.4.19 and later, and 3.5, with a Go version (1.16) whose TLS library does so. A binary that somebody else built goes by its own Go version: from Go 1.15 on."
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
  what    = "logger=capnslog is removed in 3.5: the server exits at start."
  why     = "The old logger went out of the server."
  fix     = "logger=zap, or no logger at all."
  sources = ["observed 3.5.30"]
}

config_rule "compact-hash-check-time-above-zero" {
  in      = "3.5.5+"
  rule    = "above-zero"
  options = ["experimental-compact-hash-check-time", "compact-hash-check-time"]
  effect  = "exits"
  what    = "The interval of the compact hash check is above zero."
  why     = "It is the pause between two looks."
  fix     = "Set it to 1m or more, or turn the check off by its own option."
  sources = ["code v3.5.33:server/embed/config.go"]
}

config_rule "v2-deprecation-not-yet" {
  in       = "3.6+"
  rule     = "value-one-of"
  option   = "v2-deprecation"
  values   = ["write-only", "write-only-skip-check", "write-only-drop-data", "gone"]
  effect   = "exits"
  looks_at = "arguments-and-environment"
  what     = "v2-deprecation=not-yet is no longer a value: the server exits with code 2. Of the others only write-only-skip-check has an effect. In a config file none is looked at."
  why      = "The deprecation has come."
  fix      = "Take the option out."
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
  what     = "discovery-fallback=proxy is refused: there is no proxy any more. In a config file it has no effect."
  why      = "The v2 proxy went out of the server."
  fix      = "discovery-fallback=exit, or no such option."
  sources  = ["code v3.6.14:server/embed/config.go", "observed 3.6.14, 3.7.1"]
}

config_rule "auto-compaction-mode-known" {
  in      = "3.3+"
  rule    = "value-one-of"
  option  = "auto-compaction-mode"
  values  = ["periodic", "revision", ""]
  effect  = "exits"
  what    = "auto-compaction-mode is periodic or revision; any other word ends the server at start."
  why     = "It says how auto-compaction-retention is meant: as a time, or as a number of revisions."
  fix     = "Write periodic or revision."
  sources = ["observed 3.3.27, 3.4.23, 3.5.16, 3.6.14, 3.7.1"]
}

config_rule "auto-compaction-retention-whole" {
  in         = "3.0..3.2"
  rule       = "number-or-duration"
  option     = "auto-compaction-retention"
  only_whole = true
  effect     = "exits"
  what       = "auto-compaction-retention is a whole number of hours; a unit, as in 1h, ends the server at start."
  why        = "Units come with 3.3."
  fix        = "Write the number alone."
  sources    = ["observed 3.2.32"]
}

config_rule "auto-compaction-retention-form" {
  in      = "3.3+"
  rule    = "number-or-duration"
  option  = "auto-compaction-retention"
  effect  = "exits"
  what    = "auto-compaction-retention is a whole number (of hours, or of revisions), or a span such as 30m or 72h. Days are no unit: 1d ends the server at start."
  why     = "It is read as Go reads a duration, whose longest unit is the hour."
  fix     = "Write days as hours: 24h."
  sources = ["observed 3.3.27, 3.4.23, 3.5.16, 3.6.14, 3.7.1"]
}

config_rule "log-level-known-3.4" {
  in      = "3.4"
  rule    = "value-one-of"
  option  = "log-level"
  values  = ["debug", "info", "warn", "error", "dpanic", "panic", "fatal"]
  effect  = "exits"
  what    = "log-level is debug, info, warn, error, dpanic, panic or fatal, in small letters; the server panics at start on any other word."
  why     = "These are the levels of its logger."
  fix     = "Write one of them: warn, not warning."
  sources = ["observed 3.4.23"]
}

config_rule "log-level-known-3.5" {
  in       = "3.5..3.6"
  rule     = "value-one-of"
  option   = "log-level"
  values   = ["debug", "info", "warn", "error", "dpanic", "panic", "fatal", ""]
  any_case = true
  effect   = "exits"
  what     = "log-level is debug, info, warn, error, dpanic, panic or fatal; the server panics at start on any other word."
  why      = "These are the levels of its logger."
  fix      = "Write one of them: warn, not warning."
  sources  = ["observed 3.5.16, 3.6.14"]
}

config_rule "log-level-known-3.7" {
  in       = "3.7+"
  rule     = "value-one-of"
  option   = "log-level"
  values   = ["debug", "info", "warn", "warning", "error", "dpanic", "panic", "fatal", ""]
  any_case = true
  effect   = "exits"
  what     = "log-level is debug, info, warn, error, dpanic, panic or fatal; the server panics at start on any other word."
  why      = "These are the levels of its logger."
  fix      = "Write one of them."
  sources  = ["observed 3.7.1"]
}

config_rule "logger-known" {
  in      = "3.4+"
  rule    = "value-one-of"
  option  = "logger"
  values  = ["zap", "capnslog"]
  effect  = "exits"
  what    = "logger is the name of a logger (zap, in 3.4 also capnslog), not a format; any other word ends the server at start."
  why     = "zap writes JSON by itself; from 3.6 on log-format chooses."
  fix     = "Write zap."
  sources = ["observed 3.4.23, 3.5.16, 3.6.14, 3.7.1"]
}

config_rule "log-format-known" {
  in      = "3.6+"
  rule    = "value-one-of"
  option  = "log-format"
  values  = ["json", "console"]
  effect  = "exits"
  what    = "log-format is json or console; any other word ends the server at start."
  why     = "Its logger has these two."
  fix     = "Write console for lines that people read, json for machines."
  sources = ["observed 3.6.14, 3.7.1"]
}

config_rule "tls-min-version-known" {
  in      = "3.4.25..3.4, 3.5.8+"
  rule    = "value-one-of"
  option  = "tls-min-version"
  values  = ["TLS1.2", "TLS1.3", ""]
  effect  = "exits"
  what    = "tls-min-version is TLS1.2 or TLS1.3; any other word, 1.2 too, ends the server at start."
  why     = "Older versions of TLS are not offered."
  fix     = "Write TLS1.2 or TLS1.3."
  sources = ["observed 3.5.16, 3.6.14, 3.7.1"]
}

config_rule "tls-max-version-known" {
  in      = "3.4.25..3.4, 3.5.8+"
  rule    = "value-one-of"
  option  = "tls-max-version"
  values  = ["TLS1.2", "TLS1.3", ""]
  effect  = "exits"
  what    = "tls-max-version is TLS1.2 or TLS1.3; any other word, 1.3 too, ends the server at start."
  why     = "Older versions of TLS are not offered."
  fix     = "Write TLS1.2 or TLS1.3."
  sources = ["observed 3.5.16, 3.6.14, 3.7.1"]
}

config_rule "jwt-needs-keys" {
  in      = "3.2+"
  rule    = "value-refused"
  option  = "auth-token"
  values  = ["jwt"]
  effect  = "exits"
  what    = "auth-token=jwt alone ends the server at start: it needs its keys."
  why     = "A token is signed with one key, and checked with the other."
  fix     = "Write jwt,pub-key=PATH,priv-key=PATH,sign-method=RS256 (from 3.3 on with ttl=10m if you like), or simple."
  sources = ["observed 3.2.32, 3.3.27, 3.4.23, 3.5.16, 3.6.14, 3.7.1"]
}

config_rule "auto-compaction-mode-not-empty" {
  in      = "3.6+"
  rule    = "value-refused"
  option  = "auto-compaction-mode"
  values  = [""]
  effect  = "exits"
  what    = "An empty auto-compaction-mode is an error."
  why     = "3.3 and later look for one of the two words."
  fix     = "periodic or revision."
  sources = ["code v3.6.14:server/embed/config.go"]
}

config_rule "old-and-new-name-together" {
  in      = "3.6"
  rule    = "one-name-of-a-renamed-option"
  effect  = "exits"
  what    = "A renamed option that is set under its old and its new name is an error."
  why     = "It would not be clear which of the two counts."
  fix     = "Keep the new name."
  sources = ["code v3.6.14:server/embed/config.go"]
}

config_rule "option-and-feature-gate-together" {
  in      = "3.6"
  rule    = "option-or-its-feature-gate"
  effect  = "exits"
  what    = "An experimental option that became a feature gate is not set beside that gate."
  why     = "It would not be clear which of the two counts."
  fix     = "Keep the gate."
  sources = ["code v3.6.14:server/embed/config.go"]
}

config_rule "feature-gates-3.6" {
  in      = "3.6"
  rule    = "feature-gates-known"
  gates   = ["AllAlpha", "AllBeta", "StopGRPCServiceOnDefrag", "TxnModeWriteWithSharedBuffer", "InitialCorruptCheck", "CompactHashCheck", "LeaseCheckpoint", "LeaseCheckpointPersist", "SetMemberLocalAddr"]
  effect  = "exits"
  what    = "Names in feature-gates are known to the version, upper and lower case as written; an unknown one ends the server at start."
  why     = "A name that is misspelt would turn nothing on, and nobody would notice."
  fix     = "Write the gates as `etcd --help` of that version has them, and take out those that it does not know."
  sources = ["code v3.6.14:server/features/etcd_features.go", "code v3.6.14:pkg/featuregate/feature_gate.go"]
}

config_rule "feature-gates-3.7" {
  in      = "3.7+"
  rule    = "feature-gates-known"
  gates   = ["AllAlpha", "AllBeta", "StopGRPCServiceOnDefrag", "TxnModeWriteWithSharedBuffer", "InitialCorruptCheck", "CompactHashCheck", "LeaseCheckpoint", "LeaseCheckpointPersist", "SetMemberLocalAddr", "FastLeaseKeepAlive", "PriorityRequest"]
  effect  = "exits"
  what    = "Names in feature-gates are known to the version; 3.7 adds FastLeaseKeepAlive and PriorityRequest, which 3.6 does not know."
  why     = "A name that is misspelt would turn nothing on, and nobody would notice."
  fix     = "Write the gates as `etcd --help` of that version has them, and take out those that it does not know."
  sources = ["code v3.7.1:server/features/etcd_features.go"]
}

config_rule "name-is-not-default" {
  in      = "3.6+"
  rule    = "value-refused"
  option  = "name"
  values  = ["default"]
  effect  = "warns"
  what    = "A member named \"default\" is warned of; several of that name are dangerous when members are added."
  why     = "Members find themselves in initial-cluster by their names."
  fix     = "Give each member a name of its own at its creation. Of one that exists, leave it as it is."
  sources = ["issue #13757"]
}

config_rule "unknown-config-keys-are-silent" {
  in      = "3.0+"
  rule    = "unknown-config-keys"
  effect  = "takes-another"
  what    = "Keys of a config file that the version does not know are ignored without a word: a removed option just loses its effect."
  why     = "etcd's reader of YAML takes what it knows, and leaves the rest."
  fix     = "Rename the key, or take it out."
  sources = ["observed 3.2.32 to 3.5.30", "code v3.7.1:server/embed/config.go"]
}

config_rule "unknown-environment-is-silent" {
  in      = "all"
  rule    = "unknown-environment"
  effect  = "takes-another"
  what    = "ETCD_ variables that the version does not know are at most warned of: a removed option just loses its effect."
  why     = "Variables may be there for other programs, such as etcdctl."
  fix     = "Rename the variable, or take it out."
  sources = ["observed 3.2.32 to 3.5.30"]
}
