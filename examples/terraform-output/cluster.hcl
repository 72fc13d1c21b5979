# Creates a cluster on the hosts that Terraform or OpenTofu made. In their directory (see main.tf), run:
#
#   terraform output -json >outputs.json
#
# That file includes sensitive outputs. Keep it out of version control if you have any.

locals {
  terraform = jsondecode(file("outputs.json"))
}

cluster "prod" {
  version = "3.6.18"

  connection "ssh" {
    user   = local.terraform.ssh_user.value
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
    min_members = 3 # refuses a partial list
  }

  member "all" {
    for_each = local.terraform.etcd_hosts.value
    address  = each.value
  }
}

output "endpoints" {
  value = join(",", cluster.prod.endpoints)
}
