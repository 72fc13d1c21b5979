# How long etcd's own operations take, and how long the upgrade guides say to wait.

version_check "cluster-version-check-5s" {
  in       = "2.1..2.2"
  interval = "5s"
  patience = "60s"
  what     = "Every 5 s, the leader checks whether all members run a newer minor version. Only then does it raise the cluster version."
  why      = "The leader queries every listed member at its peer URL. The version does not change while any member is unresponsive."
  fix      = "If the version has not changed after a minute, find the member that does not respond to GET /version on its peer URL."
  sources  = ["code v2.1.3:etcdserver/server.go", "observed 2.1.1, 2.2.5"]
}

version_check "cluster-version-check-4s" {
  in       = "2.3+"
  interval = "4s"
  patience = "60s"
  what     = "Every 4 s, the leader checks whether all members run a newer minor version. Only then does it raise the cluster version."
  why      = "The leader queries every listed member at its peer URL. The version does not change while any member is unresponsive. On every rung, it was observed to change 0 to 4.0 s after the last member became healthy."
  fix      = "If the version has not changed after a minute, find the member that does not respond to GET /version on its peer URL."
  sources  = ["code v2.3.8:etcdserver/server.go", "code v3.4.45:etcdserver/server.go", "code v3.6.14:server/etcdserver/server.go", "observed 2.0.13 to 3.7.1"]
}

stop_bound "stop-bound" {
  at_least          = "30s"
  request           = "5s"
  request_elections = 2
  requests          = 2
  margin            = "5s"
  drains_streams_in = "3.2+"
  what              = "A member may take two request timeouts to stop: one to transfer leadership (3.1+), and one to wait for open streams such as watches (3.2+). The request timeout is 5 s plus two election timeouts."
  why               = "An earlier SIGKILL turns a clean stop into a crash, which loses data on 3.5.0 to 3.5.2. A transfer to a dead member takes the full 7 s, and so does the wait for a watch, which never ends by itself. Otherwise a stop takes 0.01 to 1.2 s."
  sources           = ["code v3.6.14:server/etcdserver/server.go", "code v3.6.14:server/embed/etcd.go", "code v3.2.32:embed/etcd.go", "observed 3.1.20 to 3.7.1"]
}

settle "v2-data-settle" {
  to               = "2.1..3.5"
  over_bytes       = 50 * 1024 * 1024
  wait             = "2m"
  large_over_bytes = 100 * 1024 * 1024
  large_wait       = "4m"
  what             = "With more than 50 MB of v2 data, wait two minutes after upgrading each member, and longer above 100 MB. The size of the newest raft snapshot file shows how much v2 data there is."
  why              = "A newly upgraded member may need that long to catch up. The guides give no time for more than 100 MB (the 2.1 to 2.2 guide says to ask its authors), so quorate doubles the two minutes and then relies on the member's raft index. A cluster without v2 data is exempt."
  sources          = ["guide Documentation/upgrades/upgrade_3_2.md", "guide Documentation/upgrade_2_2.md", "guide v2.3.8:Documentation/upgrade_2_3.md", "guide upgrades/upgrade_3_5.md"]
}
