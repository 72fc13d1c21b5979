# How each version's data is backed up.

backup "v3-snapshot" {
  in      = "3.0+"
  saves   = "v3"
  means   = "snapshot"
  what    = "The Snapshot RPC streams the v3 database and its sha256. The snapshot contains no v2 keys."
  fix     = "Take the snapshot from the leader. Restore every member from the same file, with a new cluster token. Verify a copy, because older tools modify the file that they inspect."
  sources = ["guide Documentation/upgrades/upgrade_3_2.md", "observed 3.0.17 to 3.7.1"]
}

backup "v2-backup-2.x" {
  in      = "2.0..2.3"
  saves   = "v2"
  means   = "etcdctl-backup"
  what    = "etcdctl backup copies the WAL and snapshot from a running member's data directory and gives them a new identity."
  why     = "The backup was complete without a barrier in 12 of 12 attempts on 2.1.1 and 2.2.5."
  sources = ["guide Documentation/upgrade_2_2.md", "doc v2.3.8:Documentation/admin_guide.md", "observed 2.1.1, 2.2.5"]
}

backup "v2-backup-3.x" {
  in             = "3.0..3.5"
  saves          = "v2"
  means          = "etcdctl-backup"
  barrier_needed = "3.0..3.5"
  barrier_reads  = 2
  what           = "etcdctl backup copies a running member's data directory, after two quorum reads through that member. Together with the v3 snapshot, it covers all of the cluster's data."
  why            = "Without the reads, the last acknowledged write is missing (12 of 12 attempts on 3.1.20 and 3.3.27): its commit is not in the WAL yet, and a restore drops entries that are not known to be committed. With the reads, 12 of 12 backups were complete. If the v2 API is off (enable-v2), two other requests that go through raft take their place."
  sources        = ["observed 3.1.20, 3.2.32, 3.3.27, 3.4.23, 3.5.33"]
}
