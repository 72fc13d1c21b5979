# An adopted cluster, like most specs.
variable "release" { type = string }
variable "releases" { type = string }
variable "settings" {
  type    = map(string)
  default = {}
}
variable "settings_policy" {
  type    = string
  default = "keep"
}
variable "hold_before" {
  type    = string
  default = null
}
variable "soak" {
  type    = string
  default = "1s"
}
variable "v2_settle" {
  type    = string
  default = "2m"
}
variable "verify" {
  type    = string
  default = "restore"
}
variable "via" {
  type    = map(string)
  default = {}
}

cluster "adopted" {
  version  = var.release
  via      = var.via
  settings = var.settings
  connection "ssh" { config_file = "ssh_config" }
  runtime "systemd" { adopt = true }
  release { url = "file://${var.releases}/etcd-v${version}-linux-${arch}.tar.gz" }
  rollout {
    soak        = var.soak
    v2_settle   = var.v2_settle
    settings    = var.settings_policy
    hold_before = var.hold_before
  }
  backup { verify = var.verify }
  member "h1" { address = "10.77.0.11" }
  member "h2" { address = "10.77.0.12" }
  member "h3" { address = "10.77.0.13" }
}
