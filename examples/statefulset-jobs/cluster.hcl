# An etcd in a StatefulSet. Take the version, the runtime block and the members from `quorate import`.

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

  runtime "statefulset" {
    namespace = "default"
    name      = "kv"
  }

  backup {
    to         = "s3://${var.bucket}/backups"
    encrypt_to = [var.backup_key]
  }

  maintenance {
    defrag {}
  }

  member "kv-0" { address = "kv-0" }
  member "kv-1" { address = "kv-1" }
  member "kv-2" { address = "kv-2" }
}
