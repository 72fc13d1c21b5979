# kubeadm's own etcd, as a pod on a control-plane node sees it. Set the version and the members.

variable "bucket" {
  type = string
}

variable "backup_key" {
  type        = string
  description = "The public key that backups are encrypted to, from `age-keygen -o key.txt`."
}

variable "scratch_dir" {
  type        = string
  description = "A writable directory for downloads and test restores."
  default     = ".quorate"
}

quorate {
  state "s3" {
    bucket = var.bucket
    prefix = "state"
    path   = var.scratch_dir
  }
}

cluster "etcd" {
  version = "3.5.37"

  runtime "external" {}

  client {
    ca   = "/pki/ca.crt"
    cert = "/pki/client.crt"
    key  = "/pki/client.key"
  }

  backup {
    to         = "s3://${var.bucket}/backups"
    encrypt_to = [var.backup_key]
  }

  maintenance {
    defrag {}
  }

  # With one or two nodes, the API server waits while a member is defragmented. This allows that:
  # rollout { allow_downtime = true }

  # The name and internal address of each control-plane node, from `kubectl get nodes -o wide`.
  member "cp-1" { address = "10.0.0.11" }
  member "cp-2" { address = "10.0.0.12" }
  member "cp-3" { address = "10.0.0.13" }
}
