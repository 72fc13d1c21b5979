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

cluster "this" {
  name    = var.name
  version = var.etcd_version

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

  member "all" {
    for_each = var.hosts
    address  = each.value
  }
}

output "endpoints" {
  value = cluster.this.endpoints
}
