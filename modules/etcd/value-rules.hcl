# The config rules that relate the entries of a list, or several options, to each other.

config_rule "cipher-suites-known-3.2" {
  in      = "3.2.22..3.2, 3.3.7..3.4.21"
  rule    = "entries-known"
  option  = "cipher-suites"
  entries = [
    "TLS_ECDHE_ECDSA_WITH_AES_128_CBC_SHA",
    "TLS_ECDHE_ECDSA_WITH_AES_128_CBC_SHA256",
    "TLS_ECDHE_ECDSA_WITH_AES_128_GCM_SHA256",
    "TLS_ECDHE_ECDSA_WITH_AES_256_CBC_SHA",
    "TLS_ECDHE_ECDSA_WITH_AES_256_GCM_SHA384",
    "TLS_ECDHE_ECDSA_WITH_CHACHA20_POLY1305",
    "TLS_ECDHE_ECDSA_WITH_RC4_128_SHA",
    "TLS_ECDHE_RSA_WITH_3DES_EDE_CBC_SHA",
    "TLS_ECDHE_RSA_WITH_AES_128_CBC_SHA",
    "TLS_ECDHE_RSA_WITH_AES_128_CBC_SHA256",
    "TLS_ECDHE_RSA_WITH_AES_128_GCM_SHA256",
    "TLS_ECDHE_RSA_WITH_AES_256_CBC_SHA",
    "TLS_ECDHE_RSA_WITH_AES_256_GCM_SHA384",
    "TLS_ECDHE_RSA_WITH_CHACHA20_POLY1305",
    "TLS_ECDHE_RSA_WITH_RC4_128_SHA",
    "TLS_RSA_WITH_3DES_EDE_CBC_SHA",
    "TLS_RSA_WITH_AES_128_CBC_SHA",
    "TLS_RSA_WITH_AES_128_CBC_SHA256",
    "TLS_RSA_WITH_AES_128_GCM_SHA256",
    "TLS_RSA_WITH_AES_256_CBC_SHA",
    "TLS_RSA_WITH_AES_256_GCM_SHA384",
    "TLS_RSA_WITH_RC4_128_SHA",
  ]
  effect  = "exits"
  what    = "Every name in cipher-suites must be in etcd's own list, which has neither the suites of TLS 1.3 nor the ChaCha20 names that end in _SHA256. Any other name makes etcd exit at startup."
  why     = "These releases have a fixed table of names. Later ones ask Go's TLS library."
  fix     = "Use the IANA names, such as TLS_ECDHE_RSA_WITH_AES_128_GCM_SHA256, separated by commas without spaces. Write ChaCha20 as TLS_ECDHE_RSA_WITH_CHACHA20_POLY1305."
  sources = ["code v3.3.27:pkg/tlsutil/cipher_suites.go", "code v3.4.21:pkg/tlsutil/cipher_suites.go"]
}

config_rule "cipher-suites-known" {
  in      = "3.4.22+"
  rule    = "entries-known"
  option  = "cipher-suites"
  entries = [
    "TLS_AES_128_GCM_SHA256",
    "TLS_AES_256_GCM_SHA384",
    "TLS_CHACHA20_POLY1305_SHA256",
    "TLS_ECDHE_ECDSA_WITH_AES_128_CBC_SHA",
    "TLS_ECDHE_ECDSA_WITH_AES_128_CBC_SHA256",
    "TLS_ECDHE_ECDSA_WITH_AES_128_GCM_SHA256",
    "TLS_ECDHE_ECDSA_WITH_AES_256_CBC_SHA",
    "TLS_ECDHE_ECDSA_WITH_AES_256_GCM_SHA384",
    "TLS_ECDHE_ECDSA_WITH_CHACHA20_POLY1305",
    "TLS_ECDHE_ECDSA_WITH_CHACHA20_POLY1305_SHA256",
    "TLS_ECDHE_ECDSA_WITH_RC4_128_SHA",
    "TLS_ECDHE_RSA_WITH_3DES_EDE_CBC_SHA",
    "TLS_ECDHE_RSA_WITH_AES_128_CBC_SHA",
    "TLS_ECDHE_RSA_WITH_AES_128_CBC_SHA256",
    "TLS_ECDHE_RSA_WITH_AES_128_GCM_SHA256",
    "TLS_ECDHE_RSA_WITH_AES_256_CBC_SHA",
    "TLS_ECDHE_RSA_WITH_AES_256_GCM_SHA384",
    "TLS_ECDHE_RSA_WITH_CHACHA20_POLY1305",
    "TLS_ECDHE_RSA_WITH_CHACHA20_POLY1305_SHA256",
    "TLS_ECDHE_RSA_WITH_RC4_128_SHA",
    "TLS_RSA_WITH_3DES_EDE_CBC_SHA",
    "TLS_RSA_WITH_AES_128_CBC_SHA",
    "TLS_RSA_WITH_AES_128_CBC_SHA256",
    "TLS_RSA_WITH_AES_128_GCM_SHA256",
    "TLS_RSA_WITH_AES_256_CBC_SHA",
    "TLS_RSA_WITH_AES_256_GCM_SHA384",
    "TLS_RSA_WITH_RC4_128_SHA",
  ]
  effect  = "exits"
  what    = "Every name in cipher-suites must be one that Go's TLS library implements, in its IANA spelling. Any other name makes etcd exit at startup."
  why     = "etcd compares the names exactly, so OpenSSL's names and a space after a comma are errors too."
  fix     = "Use the IANA names, such as TLS_ECDHE_RSA_WITH_AES_128_GCM_SHA256, separated by commas without spaces."
  sources = ["code v3.4.22:pkg/tlsutil/cipher_suites.go", "code v3.7.5:client/pkg/tlsutil/cipher_suites.go", "observed 3.4.23, 3.5.37, 3.6.18"]
}

config_rule "cipher-suites-fit-http2" {
  in      = "3.2.22..3.2, 3.3.7+"
  when    = { cert-file = "*", auto-tls = "true" }
  rule    = "has-one-of"
  option  = "cipher-suites"
  entries = ["TLS_ECDHE_RSA_WITH_AES_128_GCM_SHA256", "TLS_ECDHE_ECDSA_WITH_AES_128_GCM_SHA256"]
  effect  = "exits"
  what    = "With TLS for clients, cipher-suites must include an ECDHE suite with AES_128_GCM_SHA256, which HTTP/2 requires. Otherwise etcd exits right after it has started."
  why     = "gRPC runs over HTTP/2, and Go's HTTP/2 server refuses a list without the suite that the protocol makes mandatory."
  fix     = "Add TLS_ECDHE_RSA_WITH_AES_128_GCM_SHA256 for an RSA key, or TLS_ECDHE_ECDSA_WITH_AES_128_GCM_SHA256 for an ECDSA key."
  sources = ["code v3.3.27:embed/serve.go", "code v3.6.18:server/embed/serve.go", "observed 3.2.32, 3.3.27, 3.4.23, 3.5.37, 3.6.18, 3.7.5"]
}

config_rule "no-cipher-suites-with-tls-1.3" {
  in      = "3.4.25..3.4, 3.5.8+"
  when    = { tls-min-version = "TLS1.3" }
  rule    = "unset"
  option  = "cipher-suites"
  effect  = "exits"
  what    = "cipher-suites cannot be set if tls-min-version is TLS1.3. etcd exits at startup."
  why     = "Go does not let a program choose the cipher suites of TLS 1.3."
  fix     = "Remove the list by declaring cipher-suites = \"\", or keep tls-min-version at TLS1.2."
  sources = ["code v3.4.45:embed/config.go", "code v3.7.5:server/embed/config.go"]
}

config_rule "tls-versions-in-order" {
  in      = "3.4.25..3.4, 3.5.8+"
  when    = { tls-min-version = "TLS1.3" }
  rule    = "value-one-of"
  option  = "tls-max-version"
  values  = ["TLS1.3", ""]
  effect  = "exits"
  what    = "tls-max-version cannot be lower than tls-min-version. etcd exits at startup."
  why     = "No version of TLS would be left."
  fix     = "Set tls-max-version to TLS1.3, or tls-min-version to TLS1.2."
  sources = ["code v3.4.45:embed/config.go", "code v3.7.5:server/embed/config.go"]
}

config_rule "peer-names-one-way" {
  in      = "3.4+"
  when    = { peer-cert-file = "*" }
  rule    = "at-most-one-of"
  options = ["peer-cert-allowed-cn", "peer-cert-allowed-hostname"]
  effect  = "exits"
  what    = "Only one of peer-cert-allowed-cn and peer-cert-allowed-hostname may be set."
  why     = "etcd checks a peer's certificate either by its common name or by its host names."
  fix     = "Keep only one of them."
  sources = ["code v3.4.0:pkg/transport/listener.go", "code v3.7.5:client/pkg/transport/listener.go"]
}

config_rule "peer-client-cert-has-key" {
  in      = "3.5+"
  when    = { peer-cert-file = "*" }
  rule    = "needs"
  option  = "peer-client-cert-file"
  needs   = "peer-client-key-file"
  effect  = "exits"
  what    = "If peer-client-cert-file is set, peer-client-key-file must be set too."
  why     = "A certificate is of use only together with its key."
  fix     = "Set both or neither."
  sources = ["code v3.5.0:client/pkg/transport/listener.go", "code v3.6.18:client/pkg/transport/listener.go"]
}

config_rule "peer-client-key-has-cert" {
  in      = "3.5+"
  when    = { peer-cert-file = "*" }
  rule    = "needs"
  option  = "peer-client-key-file"
  needs   = "peer-client-cert-file"
  effect  = "exits"
  what    = "If peer-client-key-file is set, peer-client-cert-file must be set too."
  why     = "A certificate is of use only together with its key."
  fix     = "Set both or neither."
  sources = ["code v3.5.0:client/pkg/transport/listener.go", "code v3.6.18:client/pkg/transport/listener.go"]
}

config_rule "client-cert-has-key" {
  in      = "3.5+"
  when    = { cert-file = "*" }
  rule    = "needs"
  option  = "client-cert-file"
  needs   = "client-key-file"
  effect  = "exits"
  what    = "If client-cert-file is set, client-key-file must be set too."
  why     = "A certificate is of use only together with its key."
  fix     = "Set both or neither."
  sources = ["code v3.5.0:client/pkg/transport/listener.go", "code v3.6.18:client/pkg/transport/listener.go"]
}

config_rule "client-key-has-cert" {
  in      = "3.5+"
  when    = { cert-file = "*" }
  rule    = "needs"
  option  = "client-key-file"
  needs   = "client-cert-file"
  effect  = "exits"
  what    = "If client-key-file is set, client-cert-file must be set too."
  why     = "A certificate is of use only together with its key."
  fix     = "Set both or neither."
  sources = ["code v3.5.0:client/pkg/transport/listener.go", "code v3.6.18:client/pkg/transport/listener.go"]
}

config_rule "quota-above-empty-database" {
  in      = "3.0+"
  rule    = "above"
  option  = "quota-backend-bytes"
  limit   = 20480
  effect  = "rejects-writes"
  what    = "quota-backend-bytes must be larger than an empty database, which has 20 KiB. Otherwise the first write raises NOSPACE."
  why     = "The value is a number of bytes, and etcd does not check it at startup."
  fix     = "Give the value a unit, as in \"8GiB\"."
  sources = ["code v3.6.18:server/storage/quota.go", "observed 3.4.23"]
}

config_rule "revisions-are-a-number" {
  in         = "3.3+"
  when       = { auto-compaction-mode = "revision" }
  rule       = "number-or-duration"
  option     = "auto-compaction-retention"
  only_whole = true
  effect     = "takes-another"
  what       = "In revision mode, etcd keeps one revision for each nanosecond of a duration, so it practically never compacts."
  why        = "etcd parses a retention with a unit as a duration, whatever the mode."
  fix        = "Set auto-compaction-retention to a number of revisions, or auto-compaction-mode to periodic."
  sources    = ["code v3.3.27:embed/etcd.go", "code v3.6.18:server/embed/etcd.go"]
}

config_rule "retention-needs-mode-in-config-file" {
  in       = "3.3..3.5"
  rule     = "number-needs"
  option   = "auto-compaction-retention"
  needs    = "auto-compaction-mode"
  effect   = "takes-another"
  looks_at = "config-file"
  what     = "In a config file, a retention without a unit is ignored unless auto-compaction-mode is set too, so etcd never compacts."
  why      = "Before 3.6, only the flag has a default mode."
  fix      = "Set auto-compaction-mode to periodic, or give the retention a unit, as in 1h."
  sources  = ["code v3.3.27:embed/etcd.go", "code v3.5.37:server/embed/config.go"]
}

config_rule "lease-persist-needs-checkpoint" {
  in       = "3.4.20..3.4, 3.5.2+"
  rule     = "switch-needs"
  switches = ["experimental-enable-lease-checkpoint-persist", "LeaseCheckpointPersist"]
  needs    = ["experimental-enable-lease-checkpoint", "LeaseCheckpoint", "AllAlpha"]
  effect   = "exits"
  what     = "Lease checkpoints can be persisted only if they are enabled. Otherwise etcd exits at startup."
  why      = "There would be nothing to persist."
  fix      = "Also set experimental-enable-lease-checkpoint or, from 3.6, the feature gate LeaseCheckpoint."
  sources  = ["code v3.4.20:embed/config.go", "code v3.5.2:server/embed/config.go", "code v3.7.5:server/embed/config.go"]
}

config_rule "tracing-rate-per-million-3.5" {
  in      = "3.5.11..3.6"
  when    = { experimental-enable-distributed-tracing = "true" }
  rule    = "at-most"
  option  = "experimental-distributed-tracing-sampling-rate"
  limit   = 1000000
  effect  = "exits"
  what    = "experimental-distributed-tracing-sampling-rate must be at most 1000000 while tracing is enabled."
  why     = "It is the number of samples per million spans."
  fix     = "Set it to 1000000 to sample every span."
  sources = ["code v3.5.37:server/embed/config_tracing.go"]
}

config_rule "tracing-rate-per-million" {
  in      = "3.6+"
  when    = { enable-distributed-tracing = "true" }
  rule    = "at-most"
  option  = "distributed-tracing-sampling-rate"
  limit   = 1000000
  effect  = "exits"
  what    = "distributed-tracing-sampling-rate must be at most 1000000 while tracing is enabled."
  why     = "It is the number of samples per million spans."
  fix     = "Set it to 1000000 to sample every span."
  sources = ["code v3.6.18:server/embed/config_tracing.go"]
}

config_rule "default-log-output-alone" {
  in      = "3.4+"
  rule    = "only-entry"
  option  = "log-outputs"
  entry   = "default"
  effect  = "exits"
  what    = "log-outputs cannot have \"default\" beside another output. etcd exits at startup."
  why     = "What default means depends on how etcd was started."
  fix     = "Write stderr instead of default."
  sources = ["code v3.4.45:embed/config_logging.go", "code v3.6.18:server/embed/config_logging.go"]
}

config_rule "log-rotation-needs-one-file" {
  in      = "3.5+"
  when    = { enable-log-rotation = "true" }
  rule    = "one-file"
  option  = "log-outputs"
  streams = ["default", "stderr", "stdout"]
  effect  = "exits"
  what    = "With enable-log-rotation, log-outputs must name exactly one file. Otherwise etcd exits at startup."
  why     = "etcd can rotate only one file, and no stream."
  fix     = "Name one file in log-outputs, or disable the rotation."
  sources = ["code v3.6.18:server/embed/config_logging.go"]
}

config_rule "auth-token-known" {
  in      = "3.2+"
  rule    = "begins-with"
  option  = "auth-token"
  entries = ["simple", "jwt", ""]
  effect  = "exits"
  what    = "auth-token must begin with simple or jwt. Any other type makes etcd exit at startup."
  why     = "These are the kinds of token that etcd can issue."
  fix     = "Set it to simple, or to jwt,pub-key=PATH,priv-key=PATH,sign-method=RS256."
  sources = ["code v3.2.32:auth/store.go", "code v3.6.18:server/auth/store.go", "observed 3.5.37, 3.7.5"]
}

config_rule "listen-http-urls-are-ips" {
  in      = "3.4.25..3.4, 3.5.8+"
  rule    = "url-hosts-are-ips"
  options = ["listen-client-http-urls"]
  effect  = "exits"
  what    = "Hosts in listen-client-http-urls must be IP addresses or localhost."
  why     = "A server cannot bind to a name."
  fix     = "Use the address that the name resolves to."
  sources = ["code v3.4.25:embed/config.go", "code v3.5.8:server/embed/config.go"]
}
