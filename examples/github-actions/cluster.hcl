# The spec that quorate.yml plans, applies and checks. Each job starts from an empty checkout, so the state is in S3.

variable "backup_key" {
  type        = string
  description = "The public key that backups are encrypted to, from `age-keygen -o key.txt`. Set it in prod.auto.hclvars."
}

quorate {
  state "s3" {
    bucket = "quorate"
    prefix = "prod"
    region = "eu-west-1"
  }
}

cluster "prod" {
  version = "3.5.37"

  connection "ssh" {
    user   = "deploy"
    become = "sudo"
  }

  runtime "systemd" {
    adopt = true
  }

  backup {
    encrypt_to = [var.backup_key]
  }

  member "m1" { address = "10.0.0.11" }
  member "m2" { address = "10.0.0.12" }
  member "m3" { address = "10.0.0.13" }
}
