# A spec for the module in this directory, which sets `members`.
variable "members" {
  type    = map(string)
  default = { m1 = "10.0.0.11", m2 = "10.0.0.12", m3 = "10.0.0.13" }
}

cluster "prod" {
  version = "3.6.18"

  # If clients find the members through DNS or a load balancer, one run may replace all machines:
  # accept = ["endpoints-replaced"]

  connection "ssh" {
    user   = "deploy"
    become = "sudo"
  }

  # Create these files with `quorate cert init`.
  certificates {
    ca_cert = file("ca.pem")
    ca_key  = file("ca-key.pem")

    peer {
      ca_cert = file("ca-peer.pem")
      ca_key  = file("ca-peer-key.pem")
    }
  }

  rollout {
    unlisted_members = "remove"
    min_members      = 3 # refuses a partial map
  }

  member "all" {
    for_each = var.members
    address  = each.value
  }
}
