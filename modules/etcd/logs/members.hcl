# Log lines that follow from removing, adding and recovering members.

sources = ["observed 3.2.32 to 3.7.1"]

log "removed-peer-calls" {
  in     = "all"
  class  = "expected"
  moment = "member-down"
  regex  = "rejected (the )?stream from .*it was removed|(reject(ed)? (Raft )?|cannot process )message from removed member"
  what   = "A member that was just removed tries to reconnect, until it learns of its removal."
}

log "removal-replayed" {
  in     = "3.4+"
  class  = "expected"
  moment = "member-starts"
  regex  = "skipped removing already removed (peer|member)"
  what   = "A member that starts applies a removal in its log again."
}

log "membership-change-too-early" {
  in     = "all"
  class  = "expected"
  moment = "any-time"
  regex  = "rejecting (member (add|remove) request|promote learner)|not healthy for reconfigure, rejecting member|reconfigure breaks active quorum"
  what   = "etcd refuses a change until its peers have been connected for five seconds, or a learner has caught up. quorate asks again."
}

log "data-moved-aside" {
  in     = "all"
  class  = "expected"
  moment = "member-starts"
  regex  = "found invalid file.*[.]quorate-"
  what   = "The data directory also holds data that quorate has moved aside. `quorate clean` removes it."
}
