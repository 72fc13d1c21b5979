variable "name" {
  type = string
}

variable "etcd_version" {
  type = string
}

variable "hosts" {
  type        = map(string)
  description = "The address of each member, by name."
}

variable "ca" {
  type        = object({ cert = string, key = string, peer_cert = string, peer_key = string })
  description = "The CAs of the client and peer ports, as PEM text. Without them, the cluster has no TLS."
  default     = null
  sensitive   = true
}

cluster "this" {
  name    = var.name
  version = var.etcd_version

  connection "ssh" {
    user   = "deploy"
    become = "sudo"
  }

  dynamic "certificates" {
    for_each = var.ca[*] # [] if ca is null, and otherwise [var.ca]

    content {
      ca_cert = certificates.value.cert
      ca_key  = certificates.value.key

      peer {
        ca_cert = certificates.value.peer_cert
        ca_key  = certificates.value.peer_key
      }
    }
  }

  member "all" {
    for_each = var.hosts
    address  = each.value
  }
}

output "endpoints" {
  value = cluster.this.endpoints
}
