//! The simulated world: hosts, members and their cluster, in virtual time. It advances in ticks, and only the
//! controller changes it between two ticks.

use std::collections::VecDeque;

use crate::sim::faults::Fault;
use crate::sim::history::History;
use crate::sim::invariants::Invariants;
use crate::sim::member::{Behavior, Declared, Member, Process, Publication, State};
use crate::sim::mutation::Mutation;
use crate::sim::raft::{Data, Node};
use crate::sim::rng::Rng;
use crate::sim::settings::accepts_cluster_version;
use crate::units::{Bytes, Minor, Sha256, Version};

/// The length of a tick in milliseconds.
pub const TICK: u64 = 100;

/// The size of the per-member arrays.
pub const MAX_MEMBERS: usize = 7;

/// The number of times that systemd restarts a unit before it gives up.
const MAX_RESTARTS: u32 = 5;

/// An index into the hosts, each of which has one member at a time.
pub type MemberNo = usize;

/// An index into the world's releases.
pub type ReleaseNo = usize;

/// An etcd release, and the features that matter to the model.
#[derive(Debug, Clone)]
pub struct Release {
    pub version: Version,
    pub digest: Sha256,
    pub move_leader: bool,
    pub hands_over_at_stop: bool,
    pub hash_kv: bool,
    pub v3: bool,
    pub pre_vote: bool,
    pub false_on_alarm: bool,
    pub applied_index: bool,
    pub storage_version: bool,
    pub downgrade_api: bool,
    pub learners: bool,
}

/// A backup on the controller.
#[derive(Debug, Clone, Copy)]
pub struct Backup {
    pub revision: u64,
    pub verified: bool,
    pub instruction: u32,
}

pub struct World {
    pub now: u64,
    pub rng: Rng,
    pub releases: Vec<Release>,
    /// All known minor versions, lowest first.
    pub ladder: Vec<Minor>,
    pub members: Vec<Member>,
    /// Whether the trial changes the member list. Only then do members join, publish their names and leave.
    pub changes_members: bool,
    /// Whether peer URLs change, so that they decide who is connected.
    pub moves_members: bool,
    /// Part of a mutation: a learner responds before it has applied its own name.
    pub learners_respond_early: bool,
    /// An observation takes the options in a leftover drop-in for the member's own. Only a mutation does.
    pub shows_join_options: bool,
    /// The number of voters and learners that were added externally and never started.
    pub added_voters: usize,
    pub added_learners: usize,
    /// The members whose peer URL was changed externally.
    pub moved: [bool; MAX_MEMBERS],
    /// The time until which a member's outgoing (mute) or incoming (deaf) peer messages are dropped.
    pub mute_until: [u64; MAX_MEMBERS],
    pub deaf_until: [u64; MAX_MEMBERS],
    /// The time until which the controller cannot reach a host at all, or only its client port.
    pub cut_until: [u64; MAX_MEMBERS],
    pub port_closed_until: [u64; MAX_MEMBERS],
    /// The time until which the controller reaches no host, and whether it has yet to take its locks again.
    pub link_down_until: u64,
    pub has_lost_locks: bool,
    /// The run whose controller is alive and not suspended.
    pub awake_run: Option<u32>,
    pub mutation: Option<Mutation>,
    /// If set, the result of the next command on the host is lost, and the connection stays down for this long.
    pub loses_next: [Option<u64>; MAX_MEMBERS],
    pub version_hidden_until: [u64; MAX_MEMBERS],
    pub slow_until: [u64; MAX_MEMBERS],
    /// The number of entries that a follower receives per tick.
    pub rate: usize,
    pub slow_rate: usize,
    /// The number of real raft entries that one model entry represents.
    pub scale: u64,
    /// The probability of a write per tick, in percent.
    pub writes: u64,
    /// The size of the newest raft snapshot, which the etcd guides use to measure v2 data.
    pub v2_size: Bytes,
    pub alarm: Option<(MemberNo, &'static str)>,
    pub handing_over: bool,
    pub written: u32,
    pub pending: VecDeque<(usize, u32)>,
    /// The index, revision and digest of the newest acknowledged write.
    pub acknowledged: (usize, u64, u64),
    pub backups: Vec<Backup>,
    pub next_backup_fails: bool,
    pub preflight_rejects: bool,
    /// Whether the operator may reverse an operation before it is done.
    pub may_reverse: bool,
    /// The currently declared release.
    pub declared: ReleaseNo,
    /// The release that is being installed, which a bad-binary fault affects.
    pub installing: ReleaseNo,
    /// Pending controller faults: a suspension of this length, a stop request, and a second controller.
    pub suspended_for: u64,
    pub stop_requested: bool,
    pub second_controller: bool,
    /// The number of faults injected so far.
    pub injected: u32,
    /// The faults that have not been injected yet.
    pub faults: Vec<Fault>,
    /// The number of outages that may still occur during membership changes.
    pub outages: u64,
    /// The number of instructions that controllers have executed.
    pub instructions: u32,
    pub invariants: Invariants,
    pub history: History,
}

impl World {
    /// Advances virtual time.
    pub fn advance(&mut self, duration: u64) {
        let end = self.now + duration;
        let mut next = (self.now / TICK + 1) * TICK;
        while next <= end {
            self.now = next;
            self.tick();
            next += TICK;
        }
        self.now = end;
    }

    fn tick(&mut self) {
        self.inject_due_faults();
        for no in 0..self.members.len() {
            self.boot(no);
            self.advance_process(no);
            self.advance_timer(no);
            if self.members[no].raises_no_space() {
                self.alarm.get_or_insert((no, "NOSPACE"));
            }
            if self.changes_members {
                self.exit_if_removed(no);
                self.publish(no);
            }
        }
        self.raft_tick();
        let chance = self.writes;
        if self.rng.percent(chance) {
            self.write();
        }
        self.acknowledge();
        self.watch_versions();
        self.move_storage();
        self.check_cluster();
    }

    pub fn release(&self, version: &Version) -> Option<ReleaseNo> {
        self.releases.iter().position(|release| release.version == *version)
    }

    pub fn release_of(&self, digest: Sha256) -> Option<ReleaseNo> {
        self.releases.iter().position(|release| release.digest == digest)
    }

    /// Returns the hosts of the members that the spec declares present.
    pub fn present(&self) -> impl Iterator<Item = MemberNo> + Clone {
        (0..self.members.len()).filter(|&no| self.members[no].declared == Declared::Present)
    }

    pub fn reachable(&self, no: MemberNo) -> bool {
        self.members[no].boots_at.is_none() && self.now >= self.cut_until[no].max(self.link_down_until)
    }

    /// Returns whether the member responds to the controller.
    pub fn responds(&self, no: MemberNo) -> bool {
        self.reachable(no) && self.now >= self.port_closed_until[no] && self.is_ready(no)
    }

    /// Returns whether the member accepts clients.
    pub fn is_ready(&self, no: MemberNo) -> bool {
        let member = &self.members[no];
        member.is_ready_for_clients() || (self.learners_respond_early && member.serves() && !self.list().is_voter(no))
    }

    /// Returns whether a member can serve writes, which requires a leader with a quorum.
    pub fn is_healthy(&self, no: MemberNo) -> bool {
        let member = &self.members[no];
        let Some(leader) = member.node().and_then(|node| node.leader) else { return false };
        self.members[leader].leads() && self.members[leader].data.term == member.data.term
    }

    pub fn disk_is_full(&self, no: MemberNo) -> bool {
        self.now < self.members[no].disk_full_until
    }

    fn boot(&mut self, no: MemberNo) {
        if self.members[no].boots_at.is_some_and(|at| at <= self.now) {
            self.members[no].boots_at = None;
            self.log(|world| format!("the host of {} is up again", world.members[no].name));
            if self.members[no].unit_enabled {
                self.start(no);
            }
        }
    }

    /// Advances a member's process by one tick.
    fn advance_process(&mut self, no: MemberNo) {
        let now = self.now;
        let Some(process) = &self.members[no].process else {
            if self.members[no].restart_at.is_some_and(|at| at <= now) && self.members[no].boots_at.is_none() {
                self.members[no].restart_at = None;
                self.log(|world| format!("systemd restarts {}", world.members[no].name));
                self.start(no);
            }
            return;
        };
        match process.state {
            State::Stopping { gone_at } if gone_at <= now => {
                self.members[no].process = None;
                self.log(|world| format!("{} has stopped", world.members[no].name));
            }
            State::Starting { ready_at } if ready_at <= now => self.finish_startup(no),
            State::Serving if self.refuses_to_start(no, self.releases[process.release].version.minor()) => {
                // etcd checks this whenever it learns a cluster version, not only at startup.
                self.log(|world| format!("{} learns of a newer cluster version and exits", world.members[no].name));
                self.die(no);
            }
            _ if process.dies_at.is_some_and(|at| at <= now) => {
                self.log(|world| format!("{} dies", world.members[no].name));
                self.die(no);
            }
            _ => {}
        }
    }

    /// Ends a member's process without a request from the controller.
    pub fn die(&mut self, no: MemberNo) {
        let again = self.now + self.rng.between(5, 30) * TICK;
        let member = &mut self.members[no];
        // systemd does not restart a unit that is being stopped, however its process exits.
        let is_stopping =
            member.process.as_ref().is_some_and(|process| matches!(process.state, State::Stopping { .. }));
        member.process = None;
        // The drop-in with one-time arguments turns restarts off.
        if !is_stopping && member.restarts && member.next_start_args.is_empty() && member.restarted < MAX_RESTARTS {
            member.restarted += 1;
            member.restart_at = Some(again);
        }
    }

    /// Starts the installed binary, unless a process is already running.
    pub fn start(&mut self, no: MemberNo) {
        if self.members[no].process.is_some() || self.members[no].boots_at.is_some() {
            return;
        }
        let ready_at = self.now + self.rng.between(2, 25) * TICK;
        let election_timeout = self.rng.between(2, 12) * TICK;
        let now = self.now;
        self.invariants.down_by_us[no] = false;
        let member = &mut self.members[no];
        member.restart_at = None;
        member.watch.note_start();
        let Some(release) = member.binary else { return };
        member.next_pid += 1;
        member.has_run = true;
        member.replacement.ran_since = member.replacement.marker.is_some();
        member.process = Some(Process {
            release,
            state: State::Starting { ready_at },
            pid: member.next_pid,
            dies_at: None,
            node: Node::started(now, election_timeout),
            publication: if self.changes_members { Publication::Pending } else { Publication::Applied },
            extra_args: member.next_start_args.clone(),
        });
        self.log(|world| format!("{} starts {}", world.members[no].name, world.releases[release].version));
    }

    /// Runs a binary's startup checks on its data. The process then serves, or misbehaves if it is a bad binary.
    fn finish_startup(&mut self, no: MemberNo) {
        let now = self.now;
        let Some(release) = self.members[no].runs() else { return };
        let minor = self.releases[release].version.minor();
        let behavior = self.members[no].behavior_of(release);
        if self.members[no].is_damaged || !self.members[no].has_data_dir {
            self.log(|world| {
                format!("{} exits because its data is damaged or it has no directory", world.members[no].name)
            });
            self.die(no);
            return;
        }
        if self.changes_members && !self.join_if_empty(no) {
            self.log(|world| format!("{} exits because it has no data and cannot join", world.members[no].name));
            self.die(no);
            return;
        }
        self.bootstrap_if_empty(no);
        if self.cannot_read_log(no, minor) {
            self.check_log_readable(no, release);
            self.log(|world| format!("{} exits because it cannot read entries in its log", world.members[no].name));
            self.die(no);
            return;
        }
        if self.refuses_to_start(no, minor) || self.exits_on_unknown_option(no, release) || behavior == Behavior::Exits
        {
            self.log(|world| format!("{} exits at startup", world.members[no].name));
            self.die(no);
            return;
        }
        if self.members[no].is_forced() {
            self.force_new_cluster(no);
        }
        let election_timeout = self.rng.between(2, 12) * TICK;
        let member = &mut self.members[no];
        let Some(process) = &mut member.process else { return };
        process.node = Node::started(now, election_timeout);
        process.state = if behavior == Behavior::NeverServes { State::Stuck } else { State::Serving };
        if let Behavior::DiesAfter(duration) = behavior {
            process.dies_at = Some(now + duration);
        } else {
            member.restarted = 0;
        }
        self.write_attributes(minor);
        let member = &mut self.members[no];
        let newest_writer = member.data.newest_writer;
        if newest_writer.is_none_or(|newest_writer| newest_writer < minor) {
            member.data.newest_writer = Some(minor);
        }
        if newest_writer.is_some_and(|newest_writer| newest_writer < minor) {
            self.check_first_start(no, release);
        }
        self.log(|world| format!("{} is serving", world.members[no].name));
    }

    /// A member without data bootstraps a new cluster with its configured peers.
    fn bootstrap_if_empty(&mut self, no: MemberNo) {
        if !self.members[no].has_data {
            self.members[no].data = Data::fresh();
            self.members[no].has_data = true;
        }
    }

    /// Returns whether the log has v2 entries that `minor` cannot read. 3.4 and older write them for health requests,
    /// and 3.5 for member attributes. 3.6 reads only those from 3.5, and 3.7 reads none.
    pub fn cannot_read_log(&self, no: MemberNo, minor: Minor) -> bool {
        let unreadable = |last: Minor| self.members[no].data.oldest_format.is_some_and(|oldest| oldest <= last);
        (minor >= Minor::new(3, 6) && unreadable(Minor::new(3, 4)))
            || (minor >= Minor::new(3, 7) && unreadable(Minor::new(3, 5)))
    }

    /// Takes a raft snapshot on a member. Later entries are written by the versions that are running now.
    pub fn take_raft_snapshot(&mut self, no: MemberNo) {
        let running = self.members.iter().filter_map(Member::runs);
        let oldest = running.map(|release| self.releases[release].version.minor()).min();
        let data = &mut self.members[no].data;
        data.oldest_format = oldest;
        data.snapshot = Some(data.commit);
    }

    /// Records that a starting member writes its attributes to every member's log.
    fn write_attributes(&mut self, minor: Minor) {
        for member in &mut self.members {
            let oldest = member.data.oldest_format.map_or(minor, |oldest| oldest.min(minor));
            member.data.oldest_format = Some(oldest);
            member.data.snapshot = None;
        }
    }

    /// Returns whether a binary rejects its data. From 2.2 on, it rejects a newer cluster version, and 2.x rejects data
    /// from 3.x.
    pub fn refuses_to_start(&self, no: MemberNo, minor: Minor) -> bool {
        let member = &self.members[no];
        let cluster_version = member.data.applied().cluster_version;
        // With the compatibility option, a binary treats the cluster version as its own.
        let effective_version = if accepts_cluster_version(member.settings.text.lines(), minor, cluster_version) {
            minor
        } else {
            cluster_version
        };
        refuses_data(minor, effective_version, member.data.newest_writer, member.data.storage)
    }

    /// Sends SIGTERM. A leader transfers leadership first if its version can.
    pub fn terminate(&mut self, no: MemberNo) {
        let hangs = self.now < self.members[no].stop_hangs_until;
        let takes = if hangs { 600_000 } else { self.rng.between(1, 20) * TICK };
        let Some(release) = self.members[no].runs() else { return };
        if self.members[no].leads() && self.releases[release].hands_over_at_stop {
            let transferee = (0..self.members.len())
                .filter(|&transferee| transferee != no)
                .find(|&transferee| self.transfer_leadership(transferee));
            if transferee.is_some() {
                self.log(|world| format!("{} transfers leadership as it stops", world.members[no].name));
            }
        }
        let gone_at = self.now + takes;
        if let Some(process) = &mut self.members[no].process {
            process.state = State::Stopping { gone_at };
            process.dies_at = None;
        }
        self.members[no].cancel_restart();
    }

    /// Kills a process that hangs while starting or stopping, as an operator would.
    pub fn kill_hung_process(&mut self, no: MemberNo) {
        let soon = self.now + 60_000;
        let hangs = self.members[no].process.as_ref().is_some_and(|process| match process.state {
            State::Stuck => true,
            State::Stopping { gone_at } => gone_at > soon,
            State::Starting { .. } | State::Serving => false,
        });
        if hangs {
            self.members[no].process = None;
        }
        if let Some(process) = &mut self.members[no].process {
            process.dies_at = None;
        }
        if let Some(at) = self.members[no].boots_at.as_mut().filter(|at| **at != Member::NEVER) {
            *at = (*at).min(self.now + TICK);
        }
    }

    pub fn log(&mut self, line: impl FnOnce(&Self) -> String) {
        if self.history.is_on() {
            let line = line(self);
            self.history.add(self.now, line);
        }
    }
}

/// Returns whether a binary rejects data with this cluster version, newest writer and storage version. The tests
/// compare this with the knowledge of each rung, which is itself tested against real binaries.
pub fn refuses_data(
    minor: Minor,
    cluster_version: Minor,
    newest_writer: Option<Minor>,
    storage: Option<Minor>,
) -> bool {
    let guarded = minor >= Minor::new(2, 2) && minor < cluster_version;
    let unreadable =
        minor < Minor::new(3, 0) && newest_writer.is_some_and(|newest_writer| newest_writer >= Minor::new(3, 0));
    let storage_is_newer = storage.is_some_and(|storage| storage > minor);
    guarded || unreadable || storage_is_newer
}
