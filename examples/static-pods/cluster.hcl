# The stacked etcd of a kubeadm control plane. `quorate import` writes a spec like this one. Raise `version` to upgrade.

cluster "kubernetes" {
  version = "3.5.21"

  connection "ssh" {
    user   = "deploy"
    become = "sudo" # Only root can read the manifest.
  }

  runtime "static_pod" {
    manifest = "/etc/kubernetes/manifests/etcd.yaml"
  }

  # Without this block, the running image is used with the new tag.
  release {
    image = "registry.k8s.io/etcd:${version}-0"
  }

  rollout {
    settings = "rewrite" # Replace the flags that a new version drops.
  }

  # kubeadm names each member after its node.
  member "cp1" { address = "10.0.0.11" }
  member "cp2" { address = "10.0.0.12" }
  member "cp3" { address = "10.0.0.13" }
}
