# Options for finding the other members when a cluster is created. They have no effect on a member that has already run.

sources = ["code v2.0.13 to v3.7.1 and v3.8.0-alpha.0:etcdmain/config.go, embed/config.go", "observed each option on 2.1.1, 2.2.5, 2.3.8, 3.0.17, 3.1.20, 3.2.32, 3.3.27, 3.4.23, 3.5.33, 3.6.14, 3.7.1"]

flag "discovery" {
  type       = "string"
  in         = "2.0..3.6"
  deprecated = "3.6"
  default    = ""
  remove     = true
  advice     = "The v2 discovery service was removed. An existing member does not need it. For a new member, use discovery-endpoints and discovery-token."
}

flag "discovery-cacert" {
  type       = "string"
  in         = "3.6+"
  config_key = "discovery-config.client.secure.cacert"
  default    = ""
}

flag "discovery-cert" {
  type       = "string"
  in         = "3.6+"
  config_key = "discovery-config.client.secure.cert"
  default    = ""
}

flag "discovery-dial-timeout" {
  type       = "duration"
  in         = "3.6+"
  config_key = "discovery-config.client.dial-timeout"
  default    = "2s"
}

flag "discovery-endpoints" {
  type       = "value"
  in         = "3.6+"
  config_key = "discovery-config.client.endpoints"
  default    = ""
}

flag "discovery-fallback" {
  type          = "value"
  in            = "all"
  not_in_config = "3.6+"
  defaults = {
    "2.0..3.5" = "proxy"
    "3.6+"     = "exit"
  }
  advice = "From 3.6, etcd rejects \"proxy\" at startup. Only \"exit\" remains."
}

flag "discovery-insecure-skip-tls-verify" {
  type       = "bool"
  in         = "3.6+"
  config_key = "discovery-config.client.secure.insecure-skip-tls-verify"
  default    = "false"
}

flag "discovery-insecure-transport" {
  type       = "bool"
  in         = "3.6+"
  config_key = "discovery-config.client.secure.insecure-transport"
  default    = "true"
}

flag "discovery-keepalive-time" {
  type       = "duration"
  in         = "3.6+"
  config_key = "discovery-config.client.keepalive-time"
  default    = "2s"
}

flag "discovery-keepalive-timeout" {
  type       = "duration"
  in         = "3.6+"
  config_key = "discovery-config.client.keepalive-timeout"
  default    = "6s"
}

flag "discovery-key" {
  type       = "string"
  in         = "3.6+"
  config_key = "discovery-config.client.secure.key"
  default    = ""
}

flag "discovery-password" {
  type       = "string"
  in         = "3.6+"
  config_key = "discovery-config.client.auth.password"
  default    = ""
}

flag "discovery-proxy" {
  type       = "string"
  in         = "2.0..3.6"
  deprecated = "3.6"
  default    = ""
  remove     = true
  advice     = "It belongs to the v2 discovery service, which was removed."
}

flag "discovery-request-timeout" {
  type       = "duration"
  in         = "3.6+"
  config_key = "discovery-config.client.request-timeout"
  default    = "5s"
}

flag "discovery-srv" {
  type    = "string"
  in      = "all"
  default = ""
}

flag "discovery-srv-name" {
  type    = "string"
  in      = "3.4+"
  default = ""
}

flag "discovery-token" {
  type       = "string"
  in         = "3.6+"
  config_key = "discovery-config.token"
  default    = ""
}

flag "discovery-user" {
  type       = "string"
  in         = "3.6+"
  config_key = "discovery-config.client.auth.username"
  default    = ""
}
