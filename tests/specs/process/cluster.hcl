# A cluster of plain processes on this machine.

variable "release" {
  type        = string
  description = "The etcd version."
}

variable "releases" {
  type        = string
  description = "A directory created by tests/fixtures/release-dir."
}

variable "ports" {
  type        = map(number)
  description = "The client port and the peer port of each member."
}

variable "allow_downtime" {
  type    = bool
  default = false
}

variable "address" {
  type    = string
  default = "127.0.0.1"
}

variable "via" {
  type    = map(string)
  default = {}
}

variable "settings" {
  type    = map(string)
  default = {}
}

variable "verify" {
  type    = string
  default = "restore"
}

variable "soak" {
  type    = string
  default = "1s"
}

variable "v2_settle" {
  type    = string
  default = "2m"
}

variable "ready_timeout" {
  type    = string
  default = "1m"
}

variable "gate_timeout" {
  type    = string
  default = "1m"
}

variable "hold_before" {
  type    = string
  default = null
}

variable "pre_releases" {
  type    = string
  default = "refuse"
}

variable "keep" {
  type    = number
  default = 7
}

variable "v2_content" {
  type    = string
  default = "keep"
}

variable "settings_policy" {
  type    = string
  default = "keep"
}

variable "members" {
  type    = list(string)
  default = ["m1", "m2", "m3"]
}

variable "data_dirs" {
  type    = map(string)
  default = {}
}

variable "absent" {
  type    = list(string)
  default = []
}

locals {
  members = toset(var.members)
}

cluster "test" {
  version  = var.release
  via = var.via
  settings = var.settings

  connection "local" {}

  runtime "process" {
    dir = "members"
  }

  release {
    url        = "file://${var.releases}/etcd-v${version}-linux-${arch}.tar.gz"
    sha256sums = "file://${var.releases}/SHA256SUMS"
  }

  member "all" {
    for_each   = local.members
    state      = contains(var.absent, each.key) ? "absent" : "present"
    address    = var.address
    data_dir   = lookup(var.data_dirs, each.key, null)
    client_url = "http://${var.address}:${var.ports["${each.key}_client"]}"
    peer_url   = "http://127.0.0.1:${var.ports["${each.key}_peer"]}"
  }

  rollout {
    allow_downtime = var.allow_downtime

    soak          = var.soak
    v2_settle     = var.v2_settle
    ready_timeout = var.ready_timeout
    gate_timeout  = var.gate_timeout
    hold_before   = var.hold_before
    settings      = var.settings_policy
    v2_content    = var.v2_content
    pre_releases  = var.pre_releases
  }

  backup {
    verify = var.verify
    keep   = var.keep
  }
}
