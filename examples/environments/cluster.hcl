# One module declares both clusters. Only production has a CA, so only it gets a certificates block and TLS.

module "staging" {
  source = "./modules/etcd"

  name         = "staging"
  etcd_version = "3.6.18"
  hosts        = { m1 = "10.0.1.11", m2 = "10.0.1.12", m3 = "10.0.1.13" }
}

module "production" {
  source = "./modules/etcd"

  name         = "production"
  etcd_version = "3.6.18"
  hosts        = { m1 = "10.0.2.11", m2 = "10.0.2.12", m3 = "10.0.2.13" }

  # Create these files with `quorate cert init`.
  ca = {
    cert      = file("ca.pem")
    key       = file("ca-key.pem")
    peer_cert = file("ca-peer.pem")
    peer_key  = file("ca-peer-key.pem")
  }
}

output "staging" {
  value = join(",", module.staging.endpoints)
}

output "production" {
  value = join(",", module.production.endpoints)
}
