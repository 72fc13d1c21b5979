# Manages etcd in Docker or podman containers. Changing `version` replaces the image's tag in the unit, its wrapper
# script or the Compose file. `quorate import` writes a spec like this one.

cluster "prod" {
  version = "3.5.37"

  connection "ssh" {
    user   = "deploy"
    become = "sudo"
  }

  runtime "container" {
    unit = "etcd.service"

    # For Docker Compose, instead of `unit`:
    # compose_file = "/opt/etcd/compose.yaml"
    # service      = "etcd"
  }

  # Optional. The default is the running image with the new tag.
  release { image = "quay.io/coreos/etcd:v${version}" }

  rollout {
    settings = "rewrite" # Replaces options that a new version drops.
  }

  member "etcd1" { address = "10.0.0.11" }
  member "etcd2" { address = "10.0.0.12" }
  member "etcd3" { address = "10.0.0.13" }
}
