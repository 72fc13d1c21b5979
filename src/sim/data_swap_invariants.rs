//! The invariants for replacing a whole cluster's data. The replacement is all or nothing, no data is deleted, no
//! member starts on data from a newer version, and writes are kept once a quorum has served.

use crate::plan::model::{Kind, Plan, Replacement, ReplacementKind, ReplacementPhase};
use crate::sim::controller::Sim;
use crate::sim::member::Member;
use crate::sim::render::number_of;
use crate::sim::replacement_files::run_number;
use crate::sim::world::{MemberNo, World};

/// The index, revision and digest of a state.
pub type Checkpoint = (usize, u64, u64);

/// The true state of the current replacement.
#[derive(Debug, Clone)]
pub struct Replacing {
    /// Whether no marker file still says that some members may have their old data.
    pub is_replaced: bool,
    /// Whether members that serve now would be stopped again after an interruption. Their writes are not guaranteed.
    pub is_open: bool,
    /// The state that all members must end up with: the newest copy, or the backup.
    pub goal: Option<Checkpoint>,
    /// The replacement whose first quorum has served, once all marker files record that.
    pub joined: Option<u32>,
}

impl Default for Replacing {
    fn default() -> Self {
        Self { is_replaced: true, is_open: false, goal: None, joined: None }
    }
}

impl World {
    /// Writes the marker file next to a member's data.
    pub fn mark(&mut self, no: MemberNo, marker: Replacement) {
        self.members[no].replacement.marker = Some(marker);
        self.members[no].replacement.ran_since = false;
        self.update_replacement_phase();
    }

    /// Updates the replacement's state after a marker file was written or removed.
    pub fn update_replacement_phase(&mut self) {
        // A restored cluster serves as soon as it starts. Copies from different times serve only once their first
        // quorum has.
        let serves = |marker: &Replacement| match marker.phase {
            ReplacementPhase::Replacing => false,
            ReplacementPhase::Starting => marker.kind == ReplacementKind::Restore,
            ReplacementPhase::Joining => true,
        };
        let markers = || self.members.iter().filter_map(|member| member.replacement.marker.as_ref());
        let is_replaced = markers().all(|marker| marker.phase != ReplacementPhase::Replacing);
        let is_open = !markers().all(serves);
        let truth = &mut self.invariants.replacing;
        let was_open = std::mem::replace(&mut truth.is_open, is_open);
        let was_replaced = std::mem::replace(&mut truth.is_replaced, is_replaced);
        if is_replaced && !was_replaced {
            self.check_all_replaced();
        }
        if was_open && !is_open {
            self.check_leader_has_goal();
        }
    }

    /// Checks that the leader has the state to be kept, once the first quorum has served.
    fn check_leader_has_goal(&mut self) {
        let Some((index, revision, digest)) = self.invariants.replacing.goal else { return };
        let Some(leader) = self.leader() else { return };
        let entry = self.members[leader].data.log.get(index - 1);
        if !entry.is_some_and(|entry| entry.revision == revision && entry.digest == digest) {
            let what =
                format!("the leader {} lacks revision {revision}, which had to be kept", self.members[leader].name);
            self.violate("same-data", what);
        }
    }

    /// Checks that all members have their new data before any is started. Writes that were acknowledged earlier are
    /// lost by design.
    fn check_all_replaced(&mut self) {
        let Some(id) = self.members.iter().find_map(|member| member.replacement.marker.as_ref()?.id.clone()) else {
            return;
        };
        if let Some(goal) = self.invariants.replacing.goal {
            self.pending.clear();
            self.acknowledged = goal;
        }
        self.invariants.data_gone = false;
        // The member list is part of the data, so it reverts too.
        self.added_voters = 0;
        self.added_learners = 0;
        self.moved = Default::default();
        let origin = self.members[0].data.origin;
        let is_in_place = |member: &Member| {
            member.has_data && member.replacement.in_place.as_ref() == Some(&id) && member.data.origin == origin
        };
        if let Some(member) = self.members.iter().find(|member| !is_in_place(member)) {
            let what =
                format!("members are about to start, but the data of {} is not what {id} installed", member.name);
            self.violate("all-or-nothing", what);
        }
    }

    /// Checks that no member still has its old data when a controller starts one during a replacement.
    pub fn check_start_in_replacement(&mut self, no: MemberNo) {
        let Some(id) = self.members[no].replacement.marker.as_ref().and_then(|marker| marker.id.clone()) else {
            return;
        };
        let origin = self.members[no].data.origin;
        let is_in_place =
            |member: &Member| member.replacement.in_place.as_ref() == Some(&id) && member.data.origin == origin;
        let stale = self.members.iter().position(|member| member.has_data && !is_in_place(member));
        if let Some(other) = stale {
            let what = format!(
                "{} is started on the data that {id} installed, but {} still has its old data",
                self.members[no].name, self.members[other].name
            );
            self.violate("all-or-nothing", what);
        }
        let Some(release) = self.members[no].binary else { return };
        let minor = self.releases[release].version.minor();
        if self.members[no].has_data && self.members[no].data.applied().cluster_version > minor {
            let what = format!("{} is started on {minor}, but its data is from a newer version", self.members[no].name);
            self.violate("data-too-new", what);
        }
    }

    /// Checks that a member's data is not moved aside again after the first quorum has served.
    pub fn check_not_joined(&mut self, no: MemberNo, id: &str) {
        if self.invariants.replacing.joined == Some(run_number(id)) && self.members[no].has_run {
            let what =
                format!("the data of {} is replaced again after the first quorum has served", self.members[no].name);
            self.violate("kept-once-served", what);
        }
    }
}

impl Sim {
    /// No data was replaced yet, so every reachable member that was stopped must be running again.
    pub(super) fn check_started_again(&mut self, stopped: &[MemberNo]) {
        let world = &self.world;
        let is_left = |no: &&MemberNo| {
            let excused =
                world.invariants.excused[**no] || world.invariants.killed_by_fault[**no] || !world.reachable(**no);
            let member = &world.members[**no];
            let runs = member.binary.is_some_and(|release| world.could_run(**no, release));
            member.process.is_none() && runs && !excused
        };
        if let Some(&no) = stopped.iter().find(is_left) {
            let what = format!("not all members stopped, and {} was not started again", world.members[no].name);
            self.world.violate("left-down", what);
        }
    }

    /// The newest of the copies, according to the model's true state.
    pub(super) fn goal(&self, note: &Replacement) -> Option<Checkpoint> {
        match note.kind {
            ReplacementKind::Rollback => {
                let copies = note.members.iter().filter_map(|(name, member)| {
                    let no = number_of(&self.world, name)?;
                    self.world.point_at(no, &member.copy_of.as_ref()?.data)
                });
                let newest = copies.max_by_key(|point| (point.data.last().term, point.data.log.len()))?;
                let applied = newest.data.applied();
                Some((newest.data.commit, applied.revision, applied.digest))
            }
            ReplacementKind::Readd => None,
            ReplacementKind::Restore => {
                self.saved.map(|saved| (1, saved.revision + note.bump_revision.unwrap_or(0), saved.digest))
            }
        }
    }

    /// Checks a finished replacement: all members have the state to be kept, and their old data was moved aside.
    pub(super) fn check_replaced(&mut self, plan: &Plan) {
        if plan.replacement().is_none() {
            return;
        }
        let Some((index, revision, digest)) = self.world.invariants.replacing.goal else { return };
        let kept = |no: MemberNo| {
            // A member that is still behind will catch up from the others.
            let entry = self.world.members[no].data.log.get(index - 1);
            entry.is_none_or(|entry| entry.revision == revision && entry.digest == digest)
        };
        let invariant = if plan.kind == Kind::Restore { "as-in-backup" } else { "same-data" };
        if let Some(no) = (0..self.world.members.len()).find(|&no| !kept(no)) {
            let what = format!(
                "the run reports success, but {} lacks revision {revision}, which had to be kept",
                self.world.members[no].name
            );
            self.world.violate(invariant, what);
        }
        let is_kept_aside = |no: MemberNo| {
            let Some((run, length, digest)) = self.world.invariants.replaced[no] else { return true };
            let aside = &self.world.members[no].replacement.aside;
            aside
                .iter()
                .any(|(id, data)| run_number(id) == run && data.log.len() == length && data.last().digest == digest)
        };
        if let Some(no) = (0..self.world.members.len()).find(|&no| !is_kept_aside(no)) {
            let what = format!("the old data of {} is gone", self.world.members[no].name);
            self.world.violate("kept-aside", what);
        }
        self.counts.replaced += 1;
    }
}
