# Creates a cluster on three hosts that have no etcd yet. `quorate apply` creates the account, the data directory and
# the unit, installs the binaries, and starts all members at once. It refuses if a host has traces of an existing
# member.

cluster "new" {
  version = "3.6.18"

  connection "ssh" {
    user = "root"
  }

  runtime "systemd" {
    unit    = "etcd.service"
    user    = "etcd"           # Created if it does not exist.
    bin_dir = "/usr/local/bin" # etcd and etcdctl go here.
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

  member "m1" {
    address  = "10.0.0.11"
    data_dir = "/var/lib/etcd"
  }

  member "m2" {
    address  = "10.0.0.12"
    data_dir = "/var/lib/etcd"
  }

  member "m3" {
    address  = "10.0.0.13"
    data_dir = "/var/lib/etcd"
  }

  # etcd options, by flag name.
  settings = {
    heartbeat-interval  = 100
    election-timeout    = 1000
    quota-backend-bytes = 4 * 1024 * 1024 * 1024
  }
}
