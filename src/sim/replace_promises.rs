//! The invariants for replacing a whole cluster's data. The replacement is all or nothing, no data is deleted, no
//! member starts on data from a newer version, and writes are kept once a quorum has served.

use crate::plan::model::{Kind, Plan, Replacement, ReplacementKind, ReplacementPhase};
use crate::sim::beside::run_number;
use crate::sim::controller::Sim;
use crate::sim::member::Member;
use crate::sim::render::number_of;
use crate::sim::world::{MemberNo, World};

/// The index, revision and digest of a state.
pub type Mark = (usize, u64, u64);

/// The true state of the current replacement.
#[derive(Debug, Clone)]
pub struct Replacing {
    /// Whether no marker file still says that some members may have their old data.
    pub is_replaced: bool,
    /// Whether members that serve now would be stopped again after an interruption. Their writes are not guaranteed.
    pub is_open: bool,
    /// The state that all members must end up with: the newest copy, or the backup.
    pub goal: Option<Mark>,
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
    pub fn mark(&mut self, no: MemberNo, note: Replacement) {
        self.members[no].beside.note = Some(note);
        self.members[no].beside.ran_since = false;
        self.note_phase_told();
    }

    /// Updates the replacement's state after a marker file was written or removed.
    pub fn note_phase_told(&mut self) {
        // A restored cluster serves as soon as it starts. Copies from different times serve only once their first
        // quorum has.
        let serves = |note: &Replacement| match note.phase {
            ReplacementPhase::Replacing => false,
            ReplacementPhase::Starting => note.kind == ReplacementKind::Restore,
            ReplacementPhase::Joining => true,
        };
        let notes = || self.members.iter().filter_map(|member| member.beside.note.as_ref());
        let is_replaced = notes().all(|note| note.phase != ReplacementPhase::Replacing);
        let is_open = !notes().all(serves);
        let truth = &mut self.promises.replacing;
        let was_open = std::mem::replace(&mut truth.is_open, is_open);
        let was_replaced = std::mem::replace(&mut truth.is_replaced, is_replaced);
        if is_replaced && !was_replaced {
            self.check_all_replaced();
        }
        if was_open && !is_open {
            self.check_goal_is_led();
        }
    }

    /// Checks that the leader has the state to be kept, once the first quorum has served.
    fn check_goal_is_led(&mut self) {
        let Some((index, revision, digest)) = self.promises.replacing.goal else { return };
        let Some(leader) = self.leader() else { return };
        let entry = self.members[leader].data.log.get(index - 1);
        if !entry.is_some_and(|entry| entry.revision == revision && entry.digest == digest) {
            let what =
                format!("the leader {} lacks revision {revision}, which had to be kept", self.members[leader].name);
            self.break_promise("same-data", what);
        }
    }

    /// Checks that all members have their new data before any is started. Writes that were acknowledged earlier are
    /// lost by design.
    fn check_all_replaced(&mut self) {
        let Some(id) = self.members.iter().find_map(|member| member.beside.note.as_ref()?.id.clone()) else { return };
        if let Some(goal) = self.promises.replacing.goal {
            self.pending.clear();
            self.acknowledged = goal;
        }
        self.promises.data_gone = false;
        // The member list is part of the data, so it reverts too.
        (self.added_voters, self.added_learners) = (0, 0);
        self.moved = Default::default();
        let origin = self.members[0].data.origin;
        let is_in_place = |member: &Member| {
            member.has_data && member.beside.in_place.as_ref() == Some(&id) && member.data.origin == origin
        };
        if let Some(member) = self.members.iter().find(|member| !is_in_place(member)) {
            let what =
                format!("members are about to start, but the data of {} is not what {id} installed", member.name);
            self.break_promise("all-or-nothing", what);
        }
    }

    /// Checks that no member still has its old data when a controller starts one during a replacement.
    pub fn check_start_in_replacement(&mut self, no: MemberNo) {
        let Some(id) = self.members[no].beside.note.as_ref().and_then(|note| note.id.clone()) else { return };
        let origin = self.members[no].data.origin;
        let is_in_place =
            |member: &Member| member.beside.in_place.as_ref() == Some(&id) && member.data.origin == origin;
        let astray = self.members.iter().position(|member| member.has_data && !is_in_place(member));
        if let Some(other) = astray {
            let what = format!(
                "{} is started on the data that {id} installed, but {} still has its old data",
                self.members[no].name, self.members[other].name
            );
            self.break_promise("all-or-nothing", what);
        }
        let Some(release) = self.members[no].binary else { return };
        let minor = self.releases[release].version.minor();
        if self.members[no].has_data && self.members[no].data.applied().cluster_version > minor {
            let what = format!("{} is started on {minor}, but its data is from a newer version", self.members[no].name);
            self.break_promise("data-too-new", what);
        }
    }

    /// Checks that a member's data is not moved aside again after the first quorum has served.
    pub fn check_not_joined(&mut self, no: MemberNo, id: &str) {
        if self.promises.replacing.joined == Some(run_number(id)) && self.members[no].has_run {
            let what =
                format!("the data of {} is replaced again after the first quorum has served", self.members[no].name);
            self.break_promise("kept-once-served", what);
        }
    }
}

impl Sim {
    /// Nothing was replaced yet: whoever was stopped and can be reached runs again.
    pub(super) fn check_started_again(&mut self, stopped: &[MemberNo]) {
        let world = &self.world;
        let is_left = |no: &&MemberNo| {
            let excused = world.promises.excused[**no] || world.promises.felled[**no] || !world.reachable(**no);
            let member = &world.members[**no];
            let runs = member.binary.is_some_and(|release| world.could_run(**no, release));
            member.process.is_none() && runs && !excused
        };
        if let Some(&no) = stopped.iter().find(is_left) {
            let what = format!("not all members stopped, and {} was not started again", world.members[no].name);
            self.world.break_promise("left-down", what);
        }
    }

    /// By the truth of the model: the newest of the copies.
    pub(super) fn goal(&self, note: &Replacement) -> Option<Mark> {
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
            ReplacementKind::Restore => self.saved.map(|saved| (1, saved.revision, saved.digest)),
        }
    }

    /// Checks a finished replacement: all members have the state to be kept, and their old data was moved aside.
    pub(super) fn check_replaced(&mut self, plan: &Plan) {
        if plan.replacement().is_none() {
            return;
        }
        let Some((index, revision, digest)) = self.world.promises.replacing.goal else { return };
        let kept = |no: MemberNo| {
            // A member that is still behind will catch up from the others.
            let entry = self.world.members[no].data.log.get(index - 1);
            entry.is_none_or(|entry| entry.revision == revision && entry.digest == digest)
        };
        let promise = if plan.kind == Kind::Restore { "as-in-backup" } else { "same-data" };
        if let Some(no) = (0..self.world.members.len()).find(|&no| !kept(no)) {
            let what = format!(
                "the run reports success, but {} lacks revision {revision}, which had to be kept",
                self.world.members[no].name
            );
            self.world.break_promise(promise, what);
        }
        let lies_aside = |no: MemberNo| {
            let Some((run, length, digest)) = self.world.promises.replaced[no] else { return true };
            let aside = &self.world.members[no].beside.aside;
            aside
                .iter()
                .any(|(id, data)| run_number(id) == run && data.log.len() == length && data.last().digest == digest)
        };
        if let Some(no) = (0..self.world.members.len()).find(|&no| !lies_aside(no)) {
            let what = format!("the old data of {} is gone", self.world.members[no].name);
            self.world.break_promise("kept-aside", what);
        }
        self.counts.replaced += 1;
    }
}
