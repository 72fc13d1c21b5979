# Monitors a cluster for drift, with thresholds and notification targets. The other files here run `quorate drift`.

variable "webhook" {
  type        = string
  default     = "https://chat.example/hook"
  sensitive   = true
  description = "The URL that is notified of changes. If it contains a token, set it in QUORATE_VAR_webhook or in a file with mode 600."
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

  member "m1" { address = "10.0.0.11" }
  member "m2" { address = "10.0.0.12" }
  member "m3" { address = "10.0.0.13" }

  # Compared with the options that the members run with. A plan also refuses a difference.
  settings = {
    quota-backend-bytes = 8 * 1024 * 1024 * 1024
  }

  drift {
    certificates = "45d"
    backup       = "26h"
    webhook      = var.webhook
    alertmanager = "http://alertmanager.example:9093"
  }
}
