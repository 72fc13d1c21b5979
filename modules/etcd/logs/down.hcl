# Log lines that are expected while a member is down or restarting, or while versions are mixed.

sources = ["guide Documentation/upgrade_2_2.md", "guide Documentation/upgrades/upgrade_3_2.md", "observed 2.1.1 to 3.7.1"]

log "peer-connection-lost" {
  in     = "all"
  class  = "expected"
  moment = "member-down"
  regex  = "lost the TCP streaming connection with (peer|remote peer)|lost TCP streaming connection with (remote )?peer|(closed|stopped) an existing TCP streaming connection|stopped TCP streaming connection|closed TCP streaming connection"
  what   = "A peer stream was closed because one side was stopped."
}

log "own-question-took-long" {
  in     = "3.0+"
  class  = "expected"
  moment = "any-time"
  regex  = "took too long.*quorate-availability|quorate-availability.*took too long"
  what   = "quorate continuously reads a key from each member, and these reads wait during a leader election. Client wait time is measured separately."
}

log "own-question-not-let-in" {
  in     = "2.1..3.5"
  class  = "expected"
  moment = "any-time"
  regex  = "invalid access.*quorate-availability"
  what   = "quorate continuously reads a key from each member, as a guest if it has no credentials. It only needs to know that the member responds."
}

log "own-certificate-is-no-user" {
  in     = "3.1+"
  class  = "expected"
  moment = "any-time"
  regex  = "cannot find a user for permission check|invalid user name .* for permission checking"
  what   = "With authentication, etcd takes the name in a client certificate for a user. quorate's availability reads use a member's."
}

log "own-comparison-took-long" {
  in     = "3.4+"
  class  = "expected"
  moment = "any-time"
  regex  = "request stats.*Maintenance/HashKV"
  what   = "quorate has each member hash all of its keys to compare them, which takes longer than a normal request."
}

log "own-check-took-long" {
  in     = "3.2+"
  class  = "expected"
  moment = "any-time"
  regex  = "(took too long|request stats).*(alarm:<> |limit:1 keys_only:true|key:[^a-z0-9]+000[^a-z0-9 ]+ (serializable:true )?[^a-z ]|range_end:[^a-z0-9]+000[^a-z0-9 ]+ (revision:[0-9]+ )?(serializable:true )?count_only:true)|(alarm:<> |limit:1 keys_only:true|key:[^a-z0-9]+000[^a-z0-9 ]+ (serializable:true )?[^a-z ]|range_end:[^a-z0-9]+000[^a-z0-9 ]+ (revision:[0-9]+ )?(serializable:true )?count_only:true).*took too long"
  what   = "One of quorate's own requests was slow: a health check, a key count, an alarm listing or a raft no-op. Gates judge the member's health separately."
}

log "own-maintenance-took-long" {
  in     = "3.4+"
  class  = "expected"
  moment = "any-time"
  regex  = "request stats.*Maintenance/(Alarm|Status|MoveLeader|Downgrade)"
  what   = "One of quorate's own maintenance requests was slow. Each has a timeout, and the run fails if that is exceeded."
}

log "peer-stream-read-failed" {
  in     = "2.0..3.5"
  class  = "expected"
  moment = "member-down"
  regex  = "failed to (read|write|heartbeat) [0-9a-f]+ on (stream|pipeline)"
  what   = "A peer message was in flight when one side was stopped."
}

log "peer-dial-refused" {
  in     = "all"
  class  = "expected"
  moment = "member-down"
  regex  = "failed to dial [0-9a-f]+ on stream .*(connection refused|connection reset|EOF|request canceled|context canceled|operation was canceled|i/o timeout)"
  what   = "The peer is not listening because it is down or still starting."
}

log "peer-does-not-know-us-yet" {
  in     = "all"
  class  = "expected"
  moment = "member-starts"
  regex  = "failed to find (local node|member|remote peer) [0-9a-f]+ in cluster|failed to find local node [0-9a-f]+|failed to find remote peer in cluster|failed to dial [0-9a-f]+ on stream .*(failed to find local node|could not recognize local member)"
  what   = "Two members connected before one of them had loaded the member list from its data. The connection is retried immediately."
}

log "peer-inactive" {
  in     = "all"
  class  = "expected"
  moment = "member-down"
  regex  = "(peer|the connection with) [0-9a-f]+ became (in)?active|peer became (in)?active"
  what   = "A member noticed that a peer disconnected or reconnected."
}

log "peer-version-not-reached" {
  in     = "all"
  class  = "expected"
  moment = "member-down"
  regex  = "failed to reach the peer ?URL|cannot get the version of member|failed to get version of member|failed to get version"
  what   = "The leader asks the members for their versions, and the member that is down does not respond."
}

log "peer-unhealthy-probe" {
  in     = "2.2+"
  class  = "expected"
  moment = "member-down"
  regex  = "health check for peer [0-9a-f]+ could not connect|prober detected unhealthy status"
  what   = "The peer health probe cannot reach the member that is down."
}

log "old-peer-has-no-probe" {
  in      = "2.2"
  class   = "expected"
  moment  = "mixed-versions"
  regex   = "the connection to peer [0-9a-f]+ is unhealthy"
  what    = "A 2.2 member probes its peers' health, but a 2.1 peer does not support the probe."
  sources = ["guide Documentation/upgrade_2_2.md"]
}

log "higher-version-seen" {
  in     = "all"
  class  = "expected"
  moment = "mixed-versions"
  regex  = "the (local )?etcd version [0-9.+a-z-]+ is not up-to-date|member [0-9a-f]+ has a higher version|leader found higher[- ]versioned member|local etcd version is not up-to-date"
  what   = "The old leader sees members with a newer version. This stops once the last member is upgraded."
}

log "downgrade-not-over-yet" {
  in      = "3.5+"
  class   = "expected"
  moment  = "mixed-versions"
  regex   = "remotes server has mismatching etcd version|failed to cancel downgrade|failed to update storage version"
  what    = "During a downgrade, the leader sees members that are not downgraded yet, or cancels a downgrade that is already over. A member's storage version follows at its next check."
  sources = ["code v3.6.14:server/etcdserver/version/monitor.go", "code v3.5.33:server/etcdserver/cluster_util.go", "observed 3.5.33, 3.6.14"]
}

log "leader-lost" {
  in     = "all"
  class  = "expected"
  moment = "member-down"
  regex  = "lost leader [0-9a-f]+ at term|elected leader [0-9a-f]+ at term|became (follower|candidate|pre-candidate|leader) at term|is starting a new election|received MsgTimeoutNow|lost leader|elected leader"
  what   = "Leadership changed because the leader was stopped."
}

log "handover" {
  in     = "3.1+"
  class  = "expected"
  moment = "member-down"
  regex  = "starts leadership transfer|finished leadership transfer|skipped leadership transfer|sen(t|ds) MsgTimeoutNow to|leadership transfer (starting|starts|finished)|starts to transfer leadership"
  what   = "A stopping member transfers leadership, or logs that it is not the leader."
}

log "stopped-by-signal" {
  in     = "all"
  class  = "expected"
  moment = "member-down"
  regex  = "received (terminated|interrupt) signal|received signal; shutting down|closing etcd server|closed etcd server"
  what   = "A member received a signal to stop."
}

log "own-client-cut-at-stop" {
  in     = "3.0+"
  class  = "expected"
  moment = "member-down"
  regex  = "grpc: addrConn[.](transportMonitor|resetTransport|createTransport)|grpc: Server[.](Serve|processUnaryRPC).*(transport is closing|use of closed|closed network connection|context canceled)|transport: loopyWriter|transport: http2Server[.]HandleStreams"
  what   = "A member's gRPC library lost a connection because that member, or the one at the other end, was stopped."
}

log "listener-closed-at-stop" {
  in     = "3.1+"
  class  = "expected"
  moment = "member-down"
  regex  = "stopping (insecure|secure) (grpc server|peer|grpc|HTTP)|use of closed network connection|accept tcp .* closed|http: Server closed|server closed|stopped (serving|listening)"
  what   = "A member closed its listeners because it was stopped."
}

log "proposal-dropped-at-handover" {
  in     = "3.0+"
  class  = "expected"
  moment = "member-down"
  regex  = "not forwarding to leader|dropping proposal|raft proposal dropped|no leader at term [0-9]+; dropping"
  what   = "A proposal arrived while there was no leader. The client gets an error and retries."
}

log "request-ended-by-the-stop" {
  in      = "2.0..3.5"
  class   = "expected"
  moment  = "member-down"
  regex   = "(etcdhttp|v2http): got unexpected response error \\(etcdserver: server stopped\\)"
  what    = "A client request was in flight when the member was stopped. Clients continue with another endpoint."
  sources = ["observed 2.1.1, 3.1.20"]
}

log "read-index-out-of-date" {
  in      = "3.3+"
  class   = "expected"
  moment  = "any-time"
  regex   = "ignored out-of-date read index response"
  what    = "The leader's response to a read index request arrived after the member had sent a new request. This happens during an election or while a member is stopped."
  sources = ["observed 3.5.33", "code v3.5.33:server/etcdserver/v3_server.go"]
}

log "message-after-the-stop" {
  in      = "2.1+"
  class   = "expected"
  moment  = "member-down"
  regex   = "failed to process [rR]aft message.*raft: stopped"
  what    = "A peer message arrived after the member had stopped."
  sources = ["observed 2.1.1, 3.1.20"]
}

log "message-for-who-is-down" {
  in      = "2.0+"
  class   = "expected"
  moment  = "member-down"
  regex   = "dropped internal [rR]aft message (to .*)?since .*sending buffer is full"
  what    = "The send buffer for a member that is down is full. The messages are sent again once that member is back."
  sources = ["observed 3.1.20", "code v3.1.20:rafthttp/peer.go", "code v3.4.23:etcdserver/api/rafthttp/peer.go"]
}

log "read-lost-with-its-leader" {
  in      = "3.1+"
  class   = "expected"
  moment  = "member-down"
  regex   = "timed out waiting for read index response"
  what    = "A read was waiting for a response from the leader when the leader was stopped. The client gets an error and retries."
  sources = ["observed 3.1.20", "issue #9566"]
}

log "request-lost-with-its-leader" {
  in     = "2.1+"
  class  = "expected"
  moment = "member-down"
  regex  = "request timed out, possibly due to previous leader failure"
  what   = "A request was in flight to the leader when the leader was stopped. The client gets an error and retries."
}

log "peer-connection-made" {
  in     = "3.4+"
  class  = "expected"
  moment = "member-down"
  regex  = "established TCP streaming connection"
  what   = "A peer has reconnected."
}

log "leader-stops-last" {
  in      = "3.4+"
  class   = "expected"
  moment  = "member-down"
  regex   = "leadership transfer failed.*unhealthy cluster"
  what    = "A stopping leader has no peer to transfer leadership to, as when all members stop for a restore."
  sources = ["observed 3.5.37"]
}
