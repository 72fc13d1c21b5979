# A spec for the module in this directory, which sets `members`.
variable "members" {
  type    = map(string)
  default = { m1 = "10.0.0.11", m2 = "10.0.0.12", m3 = "10.0.0.13" }
}

cluster "prod" {
  version = "3.6.18"

  connection "ssh" {
    user   = "deploy"
    become = "sudo"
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
