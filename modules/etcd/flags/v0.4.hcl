# Options from etcd 0.4 that later versions still accept on the command line, mostly without effect, and options that
# Go's test and log packages add.

sources = ["code v2.0.13 to v3.7.1 and v3.8.0-alpha.0:etcdmain/config.go, embed/config.go", "observed each option on 2.1.1, 2.2.5, 2.3.8, 3.0.17, 3.1.20, 3.2.32, 3.3.27, 3.4.23, 3.5.33, 3.6.14, 3.7.1"]

flag "addr" {
  type       = "value"
  in         = "2.0..2.3"
  deprecated = "2.0..2.3"
  url_in     = { option = "advertise-client-urls", https_with = "cert-file", listens = "listen-client-urls", unless = "bind-addr" }
  guards     = "Without it, the member uses the default address, localhost, which other hosts cannot reach."
  advice     = "This is a v0.4 option. Set advertise-client-urls (a URL) instead. Without bind-addr, it also set listen-client-urls to that port on all addresses."
}

flag "bind-addr" {
  type       = "value"
  in         = "2.0..2.3"
  deprecated = "2.0..2.3"
  url_in     = { option = "listen-client-urls", https_with = "cert-file" }
  guards     = "Without it, the member uses the default address, localhost, which other hosts cannot reach."
  advice     = "This is a v0.4 option. Set listen-client-urls (a URL) instead."
}

flag "cluster-active-size" {
  type    = "ignored"
  in      = "all"
  ignored = "all"
}

flag "cluster-remove-delay" {
  type    = "ignored"
  in      = "all"
  ignored = "all"
}

flag "cluster-sync-interval" {
  type    = "ignored"
  in      = "all"
  ignored = "all"
}

flag "config" {
  type    = "ignored"
  in      = "all"
  ignored = "all"
}

flag "force" {
  type    = "ignored"
  in      = "all"
  ignored = "all"
}

flag "max-result-buffer" {
  type    = "ignored"
  in      = "all"
  ignored = "all"
}

flag "max-retry-attempts" {
  type    = "ignored"
  in      = "all"
  ignored = "all"
}

flag "peer-addr" {
  type       = "value"
  in         = "2.0..2.3"
  deprecated = "2.0..2.3"
  url_in     = { option = "initial-advertise-peer-urls", https_with = "peer-cert-file", listens = "listen-peer-urls", unless = "peer-bind-addr" }
  guards     = "Without it, the member uses the default address, localhost, which other hosts cannot reach."
  advice     = "This is a v0.4 option. Set initial-advertise-peer-urls (a URL) instead. Without peer-bind-addr, it also set listen-peer-urls to that port on all addresses."
}

flag "peer-bind-addr" {
  type       = "value"
  in         = "2.0..2.3"
  deprecated = "2.0..2.3"
  url_in     = { option = "listen-peer-urls", https_with = "peer-cert-file" }
  guards     = "Without it, the member uses the default address, localhost, which other hosts cannot reach."
  advice     = "This is a v0.4 option. Set listen-peer-urls (a URL) instead."
}

flag "peer-election-timeout" {
  type    = "ignored"
  in      = "all"
  ignored = "all"
}

flag "peer-heartbeat-interval" {
  type    = "ignored"
  in      = "all"
  ignored = "all"
}

flag "peers" {
  type       = "value"
  in         = "2.0..2.3"
  deprecated = "2.0..2.3"
  advice     = "This is a v0.4 option that etcd already rejects at startup. List the members in initial-cluster."
}

flag "peers-file" {
  type       = "value"
  in         = "2.0..2.3"
  deprecated = "2.0..2.3"
  advice     = "This is a v0.4 option that etcd already rejects at startup. List the members in initial-cluster."
}

flag "retry-interval" {
  type    = "ignored"
  in      = "all"
  ignored = "all"
}

flag "snapshot" {
  type    = "ignored"
  in      = "all"
  ignored = "all"
}

flag "test.coverprofile" {
  type    = "ignored"
  in      = "3.2+"
  ignored = "3.2+"
}

flag "test.outputdir" {
  type    = "ignored"
  in      = "3.2+"
  ignored = "3.2+"
}

flag "v" {
  type    = "ignored"
  in      = "all"
  ignored = "all"
}

flag "vv" {
  type    = "ignored"
  in      = "all"
  ignored = "all"
}
