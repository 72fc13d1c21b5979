# Adopts an existing cluster over SSH. Units, flags, paths, owners and certificates stay as they are: changing `version`
# replaces only the binary. First set `version` to the running version, so that `quorate plan` reports "No changes".
# Then raise it by one minor version.

cluster "prod" {
  version = "3.2.32"

  connection "ssh" {
    user   = "deploy" # ~/.ssh/config applies: aliases, ProxyJump, keys and ports.
    become = "sudo"   # Must work without a password (`sudo -n`). Omit it when `user` is root.
  }

  runtime "systemd" {
    unit  = "etcd.service"
    adopt = true
  }

  # Use the etcd member names (--name or ETCD_NAME).
  member "m1" { address = "10.0.0.11" }
  member "m2" { address = "10.0.0.12" }
  member "m3" { address = "10.0.0.13" }
}
