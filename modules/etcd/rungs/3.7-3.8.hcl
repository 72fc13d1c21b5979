# Everything known about 3.8. It has only pre-releases so far, which a spec must explicitly allow. Facts that other
# files state for "3.7+" also apply to 3.8. When 3.8 is released, update latest and released, set support = "supported",
# and add the facts from its upgrade guide.

minor "3.8" {
  latest   = "3.8.0-alpha.0"
  released = "2026-06-05"
  support  = "pre-release"
  linux    = ["amd64", "arm64", "ppc64le", "s390x"]
  darwin   = ["amd64", "arm64"]
  windows  = ["amd64"]
  sources  = ["code v3.8.0-alpha.0:scripts/build-binary.sh"]
}

rung "3.7" "3.8" {
  what    = "From 3.7 to 3.8: 3.8 has only pre-releases and no upgrade guide yet. These facts come from running 3.8.0-alpha.0, and from reading etcd's main branch at c34dc7ee0."
  sources = ["code v3.8.0-alpha.0:server/storage/schema/schema.go", "observed 3.7.1, 3.8.0-alpha.0"]

  change "alpha-without-fixes-of-3.7.1" {
    affects = "every-member"
    what    = "3.8.0-alpha.0 lacks fixes that are in 3.7.1: it has no timeout for request headers, and no size limit on lease requests from peers."
    fix     = "Do not run a pre-release on a cluster that you need to keep."
    sources = ["code v3.8.0-alpha.0:server/embed/serve.go", "code v3.7.1:server/embed/serve.go", "code v3.7.1:server/lease/leasehttp/http.go"]
  }

  proof "proof-storage-version-3.8" {
    proof = "storage-version"
    what  = "Every member's storage version is 3.8. It follows the cluster version within seconds."
  }

  rollback "rollback-3.7-3.8" {
    mixed            = "swap-binary"
    after_completion = ["downgrade-api", "rollback-points", "restore"]
    old_binary       = "refuses"
    exit_code        = 1
    message          = "invalid downgrade|is not supported"
    what             = "While any member still runs 3.7, restore the 3.7 binary. After that, use the Downgrade API."
  }

  downgrade "downgrade-3.8-3.7" {
    means = "downgrade-api"
    what  = "Validate and enable the downgrade, and wait until the cluster version and every member's storage version are 3.7. Then switch the members to the 3.7 binary one at a time, the leader last."
  }
}

without_snap_files "no-snap-files" {
  in      = "3.8+"
  what    = "After its first alpha, 3.8 records a raft snapshot only in the WAL. It neither writes, reads nor purges .snap files."
  sources = ["issue #22263", "issue #22271"]
}

restore "v3-restore-3.8" {
  of      = "3.8"
  into    = "3.8+"
  saves   = "v3"
  means   = "etcdutl-snapshot-restore"
  what    = "A 3.8 database has a storage version, so only 3.8 and later can start on it."
  sources = ["code v3.8.0-alpha.0:server/storage/schema/schema.go", "observed 3.8.0-alpha.0; 3.7.1 does not start on it"]
}
