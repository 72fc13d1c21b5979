# Every cluster in inventory.csv, with one state for the team and for the Job in job.yaml.

variable "etcd_version" {
  type    = string
  default = "3.5.37"
}

variable "s3_endpoint" {
  type        = string
  description = "For a store other than Amazon S3."
  default     = null
}

variable "cache_dir" {
  type        = string
  description = "A writable directory for downloads and sockets."
  default     = ".quorate"
}

variable "backup_key" {
  type        = string
  description = "The public key that backups are encrypted to, from `age-keygen -o key.txt`."
}

quorate {
  state "s3" {
    bucket   = "quorate"
    prefix   = "fleet"
    region   = "us-east-1"
    endpoint = var.s3_endpoint
    path     = var.cache_dir
  }
}

locals {
  clusters = { for row in csvdecode(file("inventory.csv")) : row.cluster => row... }
}

cluster "inventory" {
  for_each = local.clusters
  version  = var.etcd_version
  labels   = { env = each.value[0].env }
  wave     = each.value[0].wave

  connection "ssh" {
    user   = "deploy"
    become = "sudo"
  }

  runtime "systemd" {
    adopt = true
  }

  rollout {
    min_members = 3 # refuses a partial list
  }

  backup {
    encrypt_to = [var.backup_key]
  }

  member "inventory" {
    for_each = { for row in each.value : row.member => row }
    address  = each.value.address
  }
}
