# One cluster for each name in hosts.csv, all declared by the same module.

locals {
  rows = { for row in csvdecode(file("hosts.csv")) : row.cluster => row... }
}

module "etcd" {
  source   = "./modules/etcd"
  for_each = local.rows

  name         = each.key
  etcd_version = one(distinct(each.value[*].version))
  hosts        = { for row in each.value : row.member => row.address }
}

output "endpoints" {
  value = { for name, etcd in module.etcd : name => etcd.endpoints }
}

output "orders" {
  description = "For etcdctl --endpoints."
  value       = join(",", module.etcd["orders"].endpoints)
}
