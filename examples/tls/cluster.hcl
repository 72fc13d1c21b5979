# Adopts a cluster that uses TLS and client certificates, with a dedicated certificate for quorate. Without the `client`
# block, quorate connects to each member with that member's certificate, which it reads from the host.

variable "etcd_version" {
  type    = string
  default = "3.2.32"
}

locals {
  hosts = {
    m1 = "10.0.0.11"
    m2 = "10.0.0.12"
    m3 = "10.0.0.13"
  }
}

cluster "prod" {
  version = var.etcd_version

  connection "ssh" {
    user   = "deploy"
    become = "sudo"
  }

  runtime "systemd" {
    unit  = "etcd.service"
    adopt = true
  }

  # These are paths on the member hosts. Use `file("client.crt")` for a file next to this spec. Its content stays on the
  # controller and is never sent to a host or saved in a plan.
  client {
    ca   = "/etc/etcd/pki/ca.crt"
    cert = "/etc/etcd/pki/quorate.crt"
    key  = "/etc/etcd/pki/quorate.key"
  }

  # The URLs of existing members are read from etcd.
  member "all" {
    for_each = local.hosts
    address  = each.value
  }

  rollout {
    soak        = "30s"
    hold_before = "no-return" # Pauses while rollback is still possible. Apply again to continue.
  }

  backup {
    to   = "/var/backups/quorate"
    keep = 14
  }
}
