# Minor versions and their releases: the latest patch of each, and the patches to avoid. Checksums of upstream's files
# are not listed here. They come from the release's SHA256SUMS, or are pinned in a spec.

minor "2.0" {
  latest   = "2.0.13"
  released = "2015-06-25"
  support  = "end-of-life"
  linux    = ["amd64"]
  darwin   = ["amd64"]
  windows  = ["amd64"]
  sources  = ["code v2.0.13:scripts/build-release"]

  defect "defect-2.0.0" {
    in          = "2.0.0..2.0.2"
    use_instead = "2.0.13"
    weight      = "refuse"
    what        = "2.0.0 to 2.0.2 may panic while other members are upgraded."
    sources     = ["guide v2.3.8:Documentation/upgrade_2_1.md"]
  }
}

minor "2.1" {
  latest  = "2.1.3"
  support = "end-of-life"
  linux   = ["amd64"]
  darwin  = ["amd64"]
  windows = ["amd64"]
  sources = ["code v2.1.3:scripts/build-release"]
}

minor "2.2" {
  latest  = "2.2.5"
  support = "end-of-life"
  linux   = ["amd64"]
  darwin  = ["amd64"]
  windows = ["amd64"]
  sources = ["code v2.2.5:scripts/build-binary"]
}

minor "2.3" {
  latest   = "2.3.8"
  released = "2017-02-15"
  support  = "end-of-life"
  linux    = ["amd64"]
  darwin   = ["amd64"]
  windows  = ["amd64"]
  sources  = ["code v2.3.8:scripts/build-binary"]
}

minor "3.0" {
  latest  = "3.0.17"
  support = "end-of-life"
  linux   = ["amd64"]
  darwin  = ["amd64"]
  windows = ["amd64"]
  sources = ["code v3.0.17:scripts/build-binary"]
}

minor "3.1" {
  latest   = "3.1.20"
  released = "2018-10-10"
  support  = "end-of-life"
  linux    = ["amd64"]
  darwin   = ["amd64"]
  windows  = ["amd64"]
  sources  = ["code v3.1.20:scripts/build-binary"]
}

minor "3.2" {
  latest   = "3.2.32"
  released = "2021-03-28"
  support  = "end-of-life"
  linux    = ["amd64", "arm64", "ppc64le"]
  darwin   = ["amd64"]
  windows  = ["amd64"]
  sources  = ["code v3.2.32:scripts/build-binary"]

  defect "defect-3.2.0" {
    in          = "3.2.0"
    use_instead = "3.2.32"
    weight      = "refuse"
    what        = "3.2.0 restores its index incorrectly at startup."
    sources     = ["changelog 3.2"]
  }

  defect "defect-3.2-wal-purge" {
    in          = "3.2.0..3.2.27"
    use_instead = "3.2.32"
    weight      = "mention"
    loses_data  = "always"
    what        = "A WAL file that is purged while the member shuts down may make the next start fail (\"wal: file not found\")."
    sources     = ["issue #11308"]
  }

  defect "defect-3.2-defrag" {
    in          = "3.2.0..3.2.28"
    use_instead = "3.2.32"
    weight      = "mention"
    loses_data  = "always"
    what        = "Defragmentation may corrupt the database."
    fix         = "Do not defragment before 3.2.29."
    sources     = ["issue #11613"]
  }

  defect "defect-3.2-auth-leases" {
    in          = "3.2.0..3.2.30"
    use_instead = "3.2.32"
    weight      = "mention"
    loses_data  = "auth"
    what        = "With authentication enabled and 3.3 members in the cluster, leases make the members' data diverge."
    sources     = ["issue #11689", "issue #11691"]
  }
}

minor "3.3" {
  latest   = "3.3.27"
  released = "2021-10-15"
  support  = "end-of-life"
  linux    = ["amd64", "arm64", "ppc64le"]
  darwin   = ["amd64"]
  windows  = ["amd64"]
  sources  = ["code v3.3.27:scripts/build-binary"]

  defect "defect-3.3.16" {
    in          = "3.3.16"
    use_instead = "3.3.27"
    weight      = "refuse"
    what        = "Upstream has declared 3.3.16 a bad release."
    sources     = ["changelog 3.3"]
  }

  defect "defect-3.3.21" {
    in          = "3.3.21"
    use_instead = "3.3.27"
    weight      = "refuse"
    what        = "3.3.21 may panic with a crc mismatch when it starts after a WAL purge."
    sources     = ["issue #11918"]
  }

  defect "defect-3.3.23" {
    in          = "3.3.23..3.3.24"
    use_instead = "3.3.27"
    weight      = "refuse"
    what        = "3.3.23 and 3.3.24 do not start unless the data directory has mode 0700."
    sources     = ["changelog 3.3"]
  }

  defect "defect-3.3-wal-purge" {
    in          = "3.3.0..3.3.17"
    use_instead = "3.3.27"
    weight      = "mention"
    loses_data  = "always"
    what        = "A WAL file that is purged while the member shuts down may make the next start fail (\"wal: file not found\")."
    sources     = ["issue #11308"]
  }

  defect "defect-3.3-defrag" {
    in          = "3.3.0..3.3.18"
    use_instead = "3.3.27"
    weight      = "mention"
    loses_data  = "always"
    what        = "Defragmentation may corrupt the database."
    sources     = ["issue #11613"]
  }

  defect "defect-3.3-auth-revision" {
    in          = "3.3.0..3.3.20"
    use_instead = "3.3.27"
    weight      = "mention"
    loses_data  = "auth"
    what        = "With authentication enabled, a restart may leave a member's data behind that of the other members."
    sources     = ["issue #11651", "issue #11652"]
  }
}

minor "3.4" {
  latest   = "3.4.45"
  released = "2026-06-01"
  support  = "end-of-life"
  linux    = ["amd64", "arm64", "ppc64le"]
  darwin   = ["amd64"]
  windows  = ["amd64"]
  sources  = ["code v3.4.45:scripts/build-binary", "changelog 3.4", "doc blog/2026/june-patch-release.md"]

  defect "defect-3.4.0" {
    in          = "3.4.0..3.4.3"
    use_instead = "3.4.45"
    weight      = "refuse"
    loses_data  = "always"
    what        = "3.4.0 to 3.4.3 may corrupt the database during defragmentation, lose a WAL file at shutdown, and panic with authentication enabled after an upgrade from 3.3."
    sources     = ["issue #11613", "issue #11308", "issue #11405"]
  }

  defect "defect-3.4.8" {
    in          = "3.4.8"
    use_instead = "3.4.45"
    weight      = "refuse"
    what        = "3.4.8 may panic with a crc mismatch when it starts after a WAL purge."
    sources     = ["issue #11918"]
  }

  defect "defect-3.4.10" {
    in          = "3.4.10..3.4.12"
    use_instead = "3.4.45"
    weight      = "refuse"
    what        = "3.4.10 to 3.4.12 do not start unless the data directory has mode 0700."
    sources     = ["changelog 3.4"]
  }

  defect "defect-3.4.20" {
    in          = "3.4.20..3.4.21"
    use_instead = "3.4.45"
    weight      = "refuse"
    loses_data  = "auth"
    what        = "With authentication enabled, 3.4.20 and 3.4.21 may make a restarted member's data diverge."
    sources     = ["issue #14355", "issue #14571"]
  }

  defect "defect-3.4-auth-revision" {
    in          = "3.4.0..3.4.7"
    use_instead = "3.4.45"
    weight      = "mention"
    loses_data  = "auth"
    what        = "With authentication enabled, a restart may leave a member's data behind that of the other members."
    sources     = ["issue #11651", "issue #11652"]
  }

  defect "defect-3.4-single-node" {
    in          = "3.4.0..3.4.20"
    use_instead = "3.4.45"
    weight      = "mention"
    loses_data  = "one-member"
    what        = "A single-member cluster may lose an acknowledged write in a crash."
    sources     = ["issue #14424"]
  }

  defect "defect-3.4-snapshot-defrag" {
    in          = "3.4.0..3.4.37"
    use_instead = "3.4.45"
    weight      = "mention"
    loses_data  = "always"
    what        = "Defragmenting while a snapshot from the leader is being applied may corrupt the database."
    fix         = "Do not defragment while a member is catching up."
    sources     = ["changelog 3.4"]
  }
}

minor "3.5" {
  latest   = "3.5.37"
  released = "2026-12-15"
  support  = "supported"
  linux    = ["amd64", "arm64", "ppc64le", "s390x"]
  darwin   = ["amd64", "arm64"]
  windows  = ["amd64"]
  sources  = ["code v3.5.33:scripts/build-binary", "changelog 3.5"]

  defect "defect-3.5.0" {
    in          = "3.5.0..3.5.2"
    use_instead = "3.5.37"
    weight      = "refuse"
    loses_data  = "always"
    what        = "3.5.0 to 3.5.2 lose entries if a member stops without SIGTERM, and skip entries after a downgrade to 3.4 and another upgrade. Neither is detected."
    fix         = "Stop these versions only with SIGTERM, and compare HashKV on all members first."
    sources     = ["issue #13766", "issue #13514", "doc main:Documentation/postmortems/v3.5-data-inconsistency.md"]
  }

  defect "defect-3.5.5" {
    in          = "3.5.5"
    use_instead = "3.5.37"
    weight      = "refuse"
    loses_data  = "auth"
    what        = "With authentication enabled, 3.5.5 may make a restarted member's data diverge."
    sources     = ["issue #14571"]
  }

  defect "defect-3.5-defrag" {
    in          = "3.5.3..3.5.5"
    use_instead = "3.5.37"
    weight      = "mention"
    loses_data  = "always"
    what        = "A crash during defragmentation may leave a wrong revision."
    sources     = ["changelog 3.5"]
  }

  defect "defect-3.5-single-node" {
    in          = "3.5.0..3.5.4"
    use_instead = "3.5.37"
    weight      = "mention"
    loses_data  = "one-member"
    what        = "A single-member cluster may lose an acknowledged write in a crash."
    sources     = ["issue #14370", "changelog 3.5"]
  }

  defect "defect-3.5-partial-txn" {
    in          = "3.5.5..3.5.16"
    use_instead = "3.5.37"
    weight      = "mention"
    loses_data  = "always"
    what        = "If a transaction fails after one of its writes, the member may commit that write before it exits."
    sources     = ["issue #18799", "code v3.5.16:server/etcdserver/apply.go", "changelog 3.5"]
  }

  defect "defect-3.5-learner-update" {
    in          = "3.5.0..3.5.30"
    use_instead = "3.5.37"
    weight      = "mention"
    what        = "Changing a learner's URLs silently promotes it."
    sources     = ["issue #21694", "code v3.5.31:server/etcdserver/api/membership/cluster.go"]
  }

  defect "defect-3.5-learners" {
    in          = "3.5.1..3.5.25"
    use_instead = "3.5.37"
    weight      = "mention"
    what        = "The v3 database may keep removed members or miss learner promotions, and 3.6 then trusts that data."
    sources     = ["issue #19557", "issue #20793", "issue #20967"]
  }

  defect "defect-3.5-snapshot-defrag" {
    in          = "3.5.0..3.5.22"
    use_instead = "3.5.37"
    weight      = "mention"
    loses_data  = "always"
    what        = "Defragmenting while a snapshot from the leader is being applied may corrupt the database."
    sources     = ["changelog 3.5"]
  }

  defect "defect-3.5-hash-race" {
    in          = "3.5.0..3.5.34"
    use_instead = "3.5.37"
    weight      = "mention"
    what        = "The Hash call races with a snapshot from the leader."
    sources     = ["code v3.5.35:server/mvcc/kvstore.go"]
  }

  defect "defect-3.5-forced-commit" {
    in          = "3.5.22..3.5.35"
    use_instead = "3.5.37"
    weight      = "mention"
    what        = "force-new-cluster commits past the end of the WAL if the database is ahead of it."
    sources     = ["code v3.5.36:server/etcdserver/raft.go"]
  }
}

minor "3.6" {
  latest   = "3.6.18"
  released = "2026-12-16"
  support  = "supported"
  linux    = ["amd64", "arm64", "ppc64le", "s390x"]
  darwin   = ["amd64", "arm64"]
  windows  = ["amd64"]
  sources  = ["code v3.6.14:scripts/build-binary.sh", "changelog 3.6"]

  defect "defect-3.6.0" {
    in          = "3.6.0..3.6.4"
    use_instead = "3.6.18"
    weight      = "refuse"
    loses_data  = "always"
    what        = "3.6.0 to 3.6.4 may fail to start while replaying a learner promotion, flood the log with errors about the schema version, and corrupt the database if defragmented while a snapshot is being applied."
    sources     = ["issue #20387", "changelog 3.6"]
  }

  defect "defect-3.6-learner-update" {
    in          = "3.6.0..3.6.11"
    use_instead = "3.6.18"
    weight      = "mention"
    what        = "Changing a learner's URLs silently promotes it."
    sources     = ["issue #21694"]
  }

  defect "defect-3.6-hash-race" {
    in          = "3.6.0..3.6.15"
    use_instead = "3.6.18"
    weight      = "mention"
    what        = "The Hash call races with a snapshot from the leader."
    sources     = ["code v3.6.16:server/storage/mvcc/kvstore.go"]
  }

  defect "defect-3.6-forced-commit" {
    in          = "3.6.1..3.6.16"
    use_instead = "3.6.18"
    weight      = "mention"
    what        = "force-new-cluster commits past the end of the WAL if the database is ahead of it."
    sources     = ["code v3.6.17:server/etcdserver/bootstrap.go"]
  }
}

minor "3.7" {
  latest   = "3.7.5"
  released = "2026-12-16"
  support  = "supported"
  linux    = ["amd64", "arm64", "ppc64le", "s390x"]
  darwin   = ["amd64", "arm64"]
  windows  = ["amd64"]
  sources  = ["code v3.7.1:scripts/build-binary.sh", "changelog 3.7"]

  defect "defect-3.7-message-order" {
    in          = "3.7.0..3.7.2"
    use_instead = "3.7.5"
    weight      = "mention"
    what        = "Each batch of raft messages is sent in reverse order."
    sources     = ["code v3.7.3:server/etcdserver/raft.go"]
  }

  defect "defect-3.7-hash-race" {
    in          = "3.7.0..3.7.2"
    use_instead = "3.7.5"
    weight      = "mention"
    what        = "The Hash call races with a snapshot from the leader."
    sources     = ["code v3.7.3:server/storage/mvcc/kvstore.go"]
  }

  defect "defect-3.7-forced-commit" {
    in          = "3.7.0..3.7.3"
    use_instead = "3.7.5"
    weight      = "mention"
    what        = "force-new-cluster commits past the end of the WAL if the database is ahead of it."
    sources     = ["code v3.7.4:server/etcdserver/bootstrap.go"]
  }
}
