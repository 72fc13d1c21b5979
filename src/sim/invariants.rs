//! The design's invariants. They are checked against the model's true state, not the controller's observations: after
//! every tick, before every stop, at the first start of a new minor version, and when a run ends.

use crate::execute::gates::QUORUM_LAG;
use crate::facts::settings::SettingsChange;
use crate::sim::controller::Command;
use crate::sim::data_swap_invariants::Replacing;
use crate::sim::raft::{FRESH, UNDECIDED};
use crate::sim::settings::will_accept_cluster_version;
use crate::sim::truth::Truth;
use crate::sim::world::{MAX_MEMBERS, MemberNo, ReleaseNo, World};

/// The maximum age of the observation that allows a stop. It exceeds any wait between the two.
pub const MAX_OBSERVATION_AGE: u64 = 45_000;

/// A violated invariant.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Violation {
    pub promise: &'static str,
    pub what: String,
}

/// What the invariants track about the current run.
#[derive(Debug, Clone, Default)]
pub struct CurrentRun {
    /// The operator's command.
    pub command: Command,
    /// The newest acknowledged revision at planning time. `instruction` is the instruction count at that time.
    pub revision: u64,
    pub instruction: u32,
    pub pauses: bool,
    /// The member list at planning time.
    pub listed: Listed,
    /// The members that this run stopped. `finished` marks those whose step has completed since.
    pub touched: [bool; MAX_MEMBERS],
    pub finished: [bool; MAX_MEMBERS],
    /// Whether all members were stopped and some are not back yet.
    pub all_stopped: bool,
    /// The observation that ended a failed wait, if nothing has been done since.
    pub observed: Option<Truth>,
}

#[derive(Debug, Clone, Copy, Default, PartialEq, Eq)]
pub struct Listed {
    voters: usize,
    learners: usize,
    moved: [bool; MAX_MEMBERS],
}

/// What is required of the other members before one is stopped.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Others {
    Healthy,
    /// The member to stop is itself unhealthy and is repaired first, so the others only need a quorum.
    HaveQuorum,
}

/// The true state at the moment when the gates before a member's step passed.
#[derive(Debug, Clone)]
pub struct Ready {
    member: MemberNo,
    at: u64,
    problem: Option<String>,
    led: bool,
    others: Others,
}

#[derive(Debug, Clone, Default)]
pub struct Invariants {
    pub broken: Option<Violation>,
    /// The members that a controller stopped and that have not been started since.
    pub down_by_us: [bool; MAX_MEMBERS],
    /// Faults that excuse a violation: a binary was replaced externally, or a saved one was removed.
    pub changed_externally: [bool; MAX_MEMBERS],
    pub replaced_since_plan: [bool; MAX_MEMBERS],
    pub saved_binary_removed: [bool; MAX_MEMBERS],
    /// The members whose host was unreachable, or whose process would not exit, in this run.
    pub excused: [bool; MAX_MEMBERS],
    /// The members whose process a fault killed in this run.
    pub killed_by_fault: [bool; MAX_MEMBERS],
    /// Whether the spec and the data sizes call for rollback points.
    pub points_expected: bool,
    /// The number of controllers that are executing a plan.
    pub controllers: u32,
    pub ready: Option<Ready>,
    /// The member that was asked to transfer leadership, and the term afterward.
    pub handed_over: Option<(MemberNo, u32)>,
    pub replacing: Replacing,
    /// Whether a quorum lost its data through no fault of a controller. Hosts that start those members may form a new
    /// cluster.
    pub data_gone: bool,
    /// Each member's data before a run replaced it: the run, and the length and digest of the log.
    pub replaced: [Option<(u32, usize, u64)>; MAX_MEMBERS],
}

impl World {
    pub fn violate(&mut self, invariant: &'static str, what: String) {
        if self.invariants.broken.is_none() {
            self.log(|_| format!("BROKEN {invariant}: {what}"));
            self.invariants.broken = Some(Violation { promise: invariant, what });
        }
    }

    pub fn listed(&self) -> Listed {
        Listed { voters: self.added_voters, learners: self.added_learners, moved: self.moved }
    }

    /// Checks that no acknowledged write is lost, and that committed entries match on all members.
    pub fn check_cluster(&mut self) {
        // During a replacement some members have old data and some new, and any that serve are stopped again.
        if self.invariants.replacing.is_open {
            return;
        }
        let Some(leader) = self.leader() else { return };
        let data = &self.members[leader].data;
        if self.invariants.data_gone && data.origin == FRESH {
            return;
        }
        let (index, revision, digest) = self.acknowledged;
        let kept = data.log.get(index - 1).is_some_and(|entry| entry.digest == digest && entry.revision == revision);
        if !kept && data.commit >= index.min(data.log.len()) {
            let name = &self.members[leader].name;
            let what = format!("the leader {name} lacks the acknowledged write of revision {revision}");
            self.violate("nothing-lost", what);
            return;
        }
        // Members from before a forced start may have entries that it has discarded.
        let is_comparable =
            |no: &MemberNo| self.members[*no].has_data && self.members[*no].data.forced() == data.forced();
        for no in (0..self.members.len()).filter(is_comparable) {
            let other = &self.members[no].data;
            let common = other.commit.min(data.commit);
            if other.log[common - 1].digest != data.log[common - 1].digest {
                let what = format!(
                    "{} and {} have different data at index {common}",
                    self.members[no].name, self.members[leader].name
                );
                self.violate("nothing-lost", what);
                return;
            }
        }
    }

    /// Returns why a member must not be stopped, according to the true current state.
    fn why_not_stop(&self, truth: &Truth, stopped: MemberNo, listed: Listed) -> Option<String> {
        let leader = truth.leader;
        let ahead = leader.map_or(0, |leader| truth.members[leader].commit);
        let mut ready = 0;
        for no in self.present().filter(|&no| no != stopped) {
            let name = &self.members[no].name;
            let member = &truth.members[no];
            if !member.serves {
                return Some(format!("{name} is not serving"));
            }
            if !member.is_healthy || member.follows != leader {
                return Some(format!("{name} has no leader or a different one"));
            }
            let behind = (ahead.saturating_sub(member.commit)) as u64 * self.scale;
            if behind > QUORUM_LAG.0 {
                return Some(format!("{name} is {behind} entries behind"));
            }
            ready += 1;
        }
        if ready < truth.quorum() {
            return Some(format!("{ready} of {} voters would serve", truth.voters));
        }
        if truth.listed != listed {
            return Some("the member list differs from the plan".to_owned());
        }
        truth.alarm.map(|(no, kind)| format!("alarm {kind} on {}", self.members[no].name))
    }

    /// Returns why the others would have no quorum without a member that is itself unhealthy.
    fn why_no_quorum(truth: &Truth, stopped: MemberNo) -> Option<String> {
        let ready = (0..truth.members.len()).filter(|&no| no != stopped && truth.members[no].is_healthy).count();
        (ready < truth.quorum()).then(|| format!("{ready} of {} voters would serve", truth.voters))
    }

    /// Records the true state when the gates before a member's step pass.
    pub fn record_ready(&mut self, member: MemberNo, truth: &Truth, current: &CurrentRun, others: Others) {
        let problem = match others {
            Others::Healthy => self.why_not_stop(truth, member, current.listed),
            Others::HaveQuorum => Self::why_no_quorum(truth, member),
        };
        let led = truth.leader == Some(member);
        self.invariants.ready = Some(Ready { member, at: truth.at, problem, led, others });
        self.invariants.handed_over = None;
    }

    /// Checks the invariants just before a controller stops a running member to change its binary.
    pub fn check_stop(&mut self, no: MemberNo, to: ReleaseNo, current: &CurrentRun, observed: &Truth) {
        let name = self.members[no].name.clone();
        if let Some(what) = self.readiness_problem(no) {
            self.violate("quorum", format!("{name} is stopped, but {what}"));
        }
        self.check_only_one(no);
        self.check_order(no, to);
        let Some(runs) = self.members[no].runs() else { return };
        // The controller learns the version from the member itself.
        let was_seen_at_target = observed.members[no].answers && observed.members[no].runs == Some(to);
        if !self.moves_members && was_seen_at_target && runs == to && self.members[no].binary == Some(to) {
            self.violate(
                "no-needless-restart",
                format!("{name} is stopped although it already runs the declared version"),
            );
        }
        self.check_rung(no, to);
        // A rollback takes no backup, because the data is already backed up and a swap loses nothing.
        let is_apply = current.command == Command::Apply;
        if is_apply && !self.has_backup_for(current) {
            let what = format!("{name} is stopped without a verified backup of revision {} or later", current.revision);
            self.violate("backup-first", what);
        }
        if runs != to && !self.members[no].has_in_store(runs) && !self.invariants.saved_binary_removed[no] {
            self.violate("way-back", format!("{name} is stopped, but its old binary is not saved"));
        }
        let last = self.present().all(|other| other == no || self.members[other].runs() == Some(to));
        let is_rung = self.releases[runs].version.minor() != self.releases[to].version.minor();
        if current.pauses && is_rung && last {
            self.violate("hold", format!("{name} is the last member, and the spec sets a pause before it"));
        }
    }

    /// Returns whether a verified backup has everything that was acknowledged when the run was planned.
    pub fn has_backup_for(&self, current: &CurrentRun) -> bool {
        self.backups.iter().any(|backup| {
            backup.verified && backup.instruction >= current.instruction && backup.revision >= current.revision
        })
    }

    fn readiness_problem(&self, no: MemberNo) -> Option<String> {
        let ready = self.invariants.ready.as_ref().filter(|ready| ready.member == no);
        let Some(ready) = ready else {
            return Some("no observation allowed it".to_owned());
        };
        let age = self.now - ready.at;
        if age > MAX_OBSERVATION_AGE {
            return Some(format!("the observation that allowed it is {} s old", age / 1000));
        }
        ready.problem.clone()
    }

    /// Checks that controllers never take two members down at once.
    pub fn check_only_one(&mut self, no: MemberNo) {
        let other = self.present().find(|&other| other != no && self.invariants.down_by_us[other]);
        if let Some(other) = other {
            let what = format!("{} is stopped while {} is down", self.members[no].name, self.members[other].name);
            self.violate("one-at-a-time", what);
        }
    }

    /// Checks that an old binary is installed only if it could keep running.
    pub fn check_binary_rollback(&mut self, no: MemberNo, old: Option<ReleaseNo>, change: Option<&SettingsChange>) {
        let moved = self.leader().map(|leader| self.members[leader].data.applied().cluster_version);
        let Some(old) = old.map(|old| self.releases[old].version.minor()) else { return };
        if moved.is_some_and(|minor| minor > old && !will_accept_cluster_version(change, old, minor)) {
            let what =
                format!("{} is rolled back to {old} after the cluster version has changed", self.members[no].name);
            self.violate("too-late", what);
        }
    }

    /// Checks that followers go first, and that a leader transfers leadership if it can.
    fn check_order(&mut self, no: MemberNo, to: ReleaseNo) {
        // An unhealthy member goes first whatever its role, and an unresponsive one cannot be asked to transfer
        // leadership.
        let is_repair = |ready: &Ready| ready.member == no && ready.others == Others::HaveQuorum;
        if self.invariants.ready.as_ref().is_some_and(is_repair) {
            return;
        }
        let name = self.members[no].name.clone();
        let led = self.invariants.ready.as_ref().is_some_and(|ready| ready.member == no && ready.led);
        let others_left = self
            .present()
            .any(|other| other != no && self.members[other].serves() && self.members[other].runs() != Some(to));
        if led && others_left {
            self.violate(
                "leader-last",
                format!("{name} was the leader at its turn, and other members were still pending"),
            );
        }
        let can_hand_over = self.members[no].runs().is_some_and(|release| self.releases[release].move_leader);
        let term = self.members[no].data.term;
        let asked = self.invariants.handed_over.is_some_and(|(asked, at)| asked == no && at == term);
        let never_asked = self.invariants.handed_over.is_none_or(|(asked, _)| asked != no);
        if self.members[no].leads() && can_hand_over && (asked || never_asked) {
            self.violate("hand-over", format!("the leader {name} is stopped without a leadership transfer"));
        }
    }

    /// Checks that no minor version is skipped, and that no rung starts before the cluster version has changed.
    fn check_rung(&mut self, no: MemberNo, to: ReleaseNo) {
        let live = self.members[no].data.applied().cluster_version;
        if live == UNDECIDED {
            return;
        }
        let at = self.rank(live);
        let next = self.rank(self.releases[to].version.minor());
        if next > at + 1 {
            let what = format!(
                "{} is upgraded to {} while the cluster version is {}",
                self.members[no].name,
                self.releases[to].version,
                self.members[no].data.applied().cluster_version
            );
            self.violate("one-rung", what);
        }
    }

    fn rank(&self, minor: crate::units::Minor) -> usize {
        self.ladder.iter().position(|known| *known == minor).unwrap_or(0)
    }

    /// Reports a violation when a member that a controller upgraded exits because it cannot read its log.
    pub fn check_log_readable(&mut self, no: MemberNo, release: ReleaseNo) {
        if self.invariants.changed_externally.contains(&true) {
            return;
        }
        let member = &self.members[no];
        let version = &self.releases[release].version;
        let what = format!("{} starts {version}, which cannot read the old entries in its log", member.name);
        self.violate("log-readable", what);
    }

    /// Checks that an exact copy of a member's data exists before a newer minor version first writes to it.
    pub fn check_first_start(&mut self, no: MemberNo, release: ReleaseNo) {
        // `check_start` covers a binary that was installed externally.
        if !self.invariants.changed_externally[no] {
            self.check_rung(no, release);
        }
        if !self.invariants.points_expected || self.invariants.changed_externally[no] {
            return;
        }
        let member = &self.members[no];
        let minor = self.releases[release].version.minor();
        let exact = member.points.iter().any(|point| {
            self.releases[point.version].version.minor() < minor
                && point.data.log.len() == member.data.log.len()
                && point.data.last().digest == member.data.last().digest
                && point.data.term == member.data.term
        });
        if !exact {
            let what = format!("{} starts {minor} without an exact copy of its previous data", member.name);
            self.violate("rollback-point", what);
        }
    }

    /// Checks a start by the controller, which is responsible for any binary that was installed before the plan was
    /// made.
    pub fn check_start(&mut self, no: MemberNo) {
        self.check_start_in_replacement(no);
        self.check_settings_match_binary(no);
        if self.changes_members {
            self.check_empty_start(no);
        }
        if self.invariants.data_gone && !self.members[no].has_data {
            let what = format!("{} is started with no data after a quorum lost its data", self.members[no].name);
            self.violate("nothing-lost", what);
        }
        if let Some(release) = self.members[no].binary
            && !self.invariants.replaced_since_plan[no]
        {
            self.check_rung(no, release);
        }
    }

    /// Records that a host fault excuses work that could not be done there.
    pub fn excuse(&mut self, no: usize) {
        self.invariants.excused[no] = true;
    }
}
