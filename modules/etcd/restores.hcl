# Which releases a backup can be restored to, and how. `of` is the version of the member that the backup was taken from,
# and `into` is the version that the restored cluster will run.

restore "v3-restore-3.0" {
  of      = "3.0"
  into    = "3.0"
  saves   = "v3"
  means   = "etcdctl-snapshot-restore"
  what    = "etcdctl snapshot restore creates each member's data directory from the same file, with a new identity."
  why     = "etcdctl 3.0 crashes on files from 3.3 and later. It was not tested with files from 3.1 and 3.2."
  sources = ["observed 3.0.17"]
}

restore "v3-restore-etcdctl" {
  of      = "3.0..3.5"
  into    = "3.1..3.4"
  saves   = "v3"
  means   = "etcdctl-snapshot-restore"
  what    = "etcdctl snapshot restore creates each member's data directory from the same file, with a new identity. The file may come from an older or newer minor version."
  sources = ["observed 3.0.17 to 3.5.33, each into 3.1.20, 3.2.32, 3.3.27, 3.4.23"]
}

restore "v3-restore-etcdutl" {
  of      = "3.0..3.5"
  into    = "3.5+"
  saves   = "v3"
  means   = "etcdutl-snapshot-restore"
  what    = "From 3.5, the restore tool is etcdutl. It removes the old cluster's members from the database."
  sources = ["issue #20967", "observed 3.0.17 to 3.5.33, each into 3.5.33, 3.6.14, 3.7.1"]
}

restore "v3-restore-3.6" {
  of      = "3.6"
  into    = "3.6+"
  saves   = "v3"
  means   = "etcdutl-snapshot-restore"
  what    = "A 3.6 database has a storage version, so only 3.6 and later can start on it."
  sources = ["code v3.6.14:server/storage/schema/schema.go", "observed 3.6.14 into 3.6.14, 3.7.1"]
}

restore "v3-restore-3.7" {
  of      = "3.7"
  into    = "3.7+"
  saves   = "v3"
  means   = "etcdutl-snapshot-restore"
  what    = "A 3.7 database has a storage version, so only 3.7 and later can start on it."
  sources = ["code v3.7.1:server/storage/schema/schema.go", "observed 3.7.1; 3.6.14 does not start on it"]
}

# A v2 backup is one member's log. That member is started once with --force-new-cluster as a single-member cluster, and
# the others are then added one at a time. The backup contains the cluster version, so older binaries reject it.

restore "v2-restore-2.1" {
  of      = "2.1"
  into    = "2.1..2.2"
  saves   = "v2"
  means   = "force-new-cluster"
  what    = "The first member is started once with --force-new-cluster. Its peer URL is then set, and the other members are added one at a time."
  why     = "After that start, the member advertises a peer URL on localhost. A member that is added before the URL is corrected dies."
  sources = ["doc v2.3.8:Documentation/admin_guide.md", "observed 2.1.1, 2.2.5"]
}

restore "v2-restore-2.2" {
  of      = "2.2"
  into    = "2.2..2.3"
  saves   = "v2"
  means   = "force-new-cluster"
  what    = "Restored like a 2.1 backup, into 2.2 or 2.3."
  sources = ["doc v2.3.8:Documentation/admin_guide.md", "observed 2.2.5, 2.3.8"]
}

restore "v2-restore-2.3" {
  of      = "2.3"
  into    = "2.3"
  saves   = "v2"
  means   = "force-new-cluster"
  what    = "Restored like a 2.1 backup, into 2.3 only."
  why     = "Restoring such a backup into 3.0 was not tested."
  sources = ["doc v2.3.8:Documentation/admin_guide.md", "observed 2.3.8"]
}

restore "v2-restore-3.0" {
  of      = "3.0"
  into    = "3.1"
  saves   = "v2"
  means   = "force-new-cluster"
  what    = "Restored into 3.1, with the database from the v3 snapshot next to the log, so that both key spaces are present."
  why     = "The log of a v2 backup has no v3 entries, so added members must receive a raft snapshot with the database instead of the log. 3.0.17 exits at its next start on the data that such a member received, because the database is a few entries behind the raft snapshot."
  sources = ["observed 3.0.17, 3.1.20"]
}

restore "v2-restore-3.1" {
  of      = "3.1"
  into    = "3.1..3.2"
  saves   = "v2"
  means   = "force-new-cluster"
  what    = "Restored like a 3.0 backup, into 3.1 or 3.2."
  sources = ["observed 3.1.20, 3.2.32"]
}

restore "v2-restore-3.2" {
  of      = "3.2"
  into    = "3.2"
  saves   = "v2"
  means   = "force-new-cluster"
  what    = "Restored like a 3.0 backup, into 3.2 only."
  why     = "Restoring such a backup into 3.3 was not tested."
  sources = ["observed 3.2.32"]
}

restore "v2-restore-3.3" {
  of      = "3.3"
  into    = "3.3"
  saves   = "v2"
  means   = "force-new-cluster"
  what    = "Restored like a 3.0 backup, into 3.3 only."
  sources = ["observed 3.3.27, also where the etcdctl of 3.4.23 had taken it"]
}

restore "v2-restore-3.4" {
  of      = "3.4"
  into    = "3.4"
  saves   = "v2"
  means   = "force-new-cluster"
  what    = "Restored like a 3.0 backup, into 3.4 only. The members need enable-v2 to serve the v2 data."
  sources = ["observed 3.4.23, also where the etcdctl of 3.5.33 had taken it"]
}

restore "v2-restore-3.5" {
  of      = "3.5"
  into    = "3.5"
  saves   = "v2"
  means   = "force-new-cluster"
  what    = "Restored like a 3.0 backup, into 3.5 only. The members need enable-v2 to serve the v2 data."
  sources = ["observed 3.5.33"]
}
