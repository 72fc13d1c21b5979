# The external etcd of a kubeadm cluster, while one apply replaces all three machines. The API servers follow.

cluster "kubernetes" {
  version = "3.6.18"

  connection "ssh" {
    user   = "deploy"
    become = "sudo"
  }

  runtime "systemd" {
    adopt = true
  }

  # Signs the certificates of the new members.
  certificates {
    ca_cert = "/etc/etcd/pki/ca.crt"
    ca_key  = "/etc/etcd/pki/ca.key"
  }

  rollout {
    settings = "rewrite"
  }

  hook "client_urls" {
    command = ["./update-api-servers", "-l", "deploy", "--", "10.0.0.1", "10.0.0.2", "10.0.0.3"]
    timeout = "15m"
  }

  member "old" {
    for_each = { etcd1 = "10.0.0.11", etcd2 = "10.0.0.12", etcd3 = "10.0.0.13" }
    address  = each.value
    state    = "absent"
  }

  member "new" {
    for_each = { etcd4 = "10.0.0.14", etcd5 = "10.0.0.15", etcd6 = "10.0.0.16" }
    address  = each.value
  }
}
