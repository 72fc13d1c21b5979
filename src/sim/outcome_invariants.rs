//! The invariants that must hold when a controller reports that it is done, that it cannot plan, or that a run has
//! ended.

use crate::journal::Ending;
use crate::plan::model::{Action, Kind, Plan, Refusal, Replacement, ReplacementKind};
use crate::sim::Work;
use crate::sim::controller::{Command, Sim};
use crate::sim::invariants::CurrentRun;
use crate::sim::member::{Behavior, State};
use crate::sim::mutation::Mutation;
use crate::sim::raft::UNDECIDED;
use crate::sim::truth::Truth;
use crate::sim::world::{MemberNo, ReleaseNo, World};
use crate::spec::model::OnFailure;

/// Rules that refuse an upgrade path whatever state the cluster is in.
const PERMANENT_REFUSALS: [&str; 4] =
    ["restore-known", "quorum-without-member", "members-remembered-wrongly", "v2-backup-possible"];

impl World {
    /// Checks that a backup contains what was acknowledged up to its revision.
    pub fn check_backup(&mut self, revision: u64, digest: u64) {
        let Some(leader) = self.leader() else { return };
        let truth = self.members[leader].data.digest_at(revision);
        if truth.is_some_and(|truth| truth != digest) && self.invariants.broken.is_none() {
            self.violate("backup-first", format!("the backup of revision {revision} has the wrong data"));
        }
    }

    /// Returns whether the member would start with its old binary.
    pub fn could_run(&self, no: MemberNo, old: ReleaseNo) -> bool {
        let minor = self.releases[old].version.minor();
        self.members[no].boots_at.is_none()
            && self.members[no].behavior_of(old) == Behavior::Healthy
            && !self.refuses_to_start(no, minor)
            // Once started, the member learns the leader's cluster version.
            && self.leader().is_none_or(|leader| self.members[leader].data.applied().cluster_version <= minor)
    }

    pub fn is_up(&self, no: MemberNo) -> bool {
        let process = self.members[no].process.as_ref();
        process.is_some_and(|process| matches!(process.state, State::Starting { .. } | State::Serving))
    }
}

impl Sim {
    /// Checks a claim of "done" or "nothing to do": all members run this release, and the cluster version matches it.
    pub fn check_done(&mut self, claim: &str, declared: ReleaseNo, truth: &Truth) {
        let minor = self.world.releases[declared].version.minor();
        // A rollback does not recheck members that it has already rolled back, so skip those that were changed
        // externally.
        let is_rollback = declared < self.world.declared;
        let by_hand = |no: usize| is_rollback && self.world.invariants.changed_externally[no];
        let mismatched = self.world.present().filter(|&no| !by_hand(no)).find(|&no| {
            let member = &truth.members[no];
            !member.serves || member.runs != Some(declared) || member.cluster_version != minor
        });
        if let Some(member) = mismatched.map(|no| &self.world.members[no]) {
            let what = format!("{claim}, but {} is not at {}", member.name, self.world.releases[declared].version);
            self.world.violate("done-is-done", what);
        }
    }

    /// Checks a claim of "nothing to do" for the given command.
    pub fn check_nothing_to_do(&mut self, command: Command) {
        match command {
            Command::Apply => {
                self.check_done("there is nothing to do", self.world.declared, &self.world.truth());
                self.check_members("there is nothing to do");
                self.check_hosts();
            }
            // A restore always replaces the existing data, so it is never already done.
            Command::Restore(_) | Command::Recover => {}
            Command::Rollback(_) => {
                // There is nothing to roll back unless a run changed a member.
                let by_hand = self.world.invariants.changed_externally.contains(&true);
                if !by_hand && self.past.last(&self.scenario.cluster.name).is_some() {
                    self.check_done("there is nothing to roll back", 0, &self.world.truth());
                }
            }
        }
    }

    /// Checks that while data is being replaced, only the operation that started the replacement is planned.
    pub fn check_replacement_exclusive(&mut self, plan: &Plan) {
        let finishes = |marker: &Replacement| match marker.kind {
            ReplacementKind::Rollback | ReplacementKind::Readd => plan.kind == Kind::Rollback,
            ReplacementKind::Restore => plan.kind == Kind::Restore,
        };
        // A restore starts from scratch if its packed data is on another machine.
        let is_same = |marker: &Replacement| {
            marker.kind == ReplacementKind::Restore || plan.replacement().is_none_or(|planned| planned.id == marker.id)
        };
        let markers = self.world.members.iter().filter_map(|member| member.replacement.marker.as_ref());
        let other = markers.filter(|marker| !finishes(marker) || !is_same(marker)).find_map(|marker| marker.id.clone());
        if let Some(id) = other {
            let what = format!("the data of all members is being replaced ({id}), but this plan does something else");
            self.world.violate("only-its-own", what);
        }
    }

    /// Checks that a member is serving when its step is reported as done.
    pub fn check_member_done(&mut self, no: MemberNo, truth: &Truth) {
        if !truth.members[no].is_healthy {
            let what = format!("the step of {} is done, but it is not serving", self.world.members[no].name);
            self.world.violate("step-done", what);
        }
    }

    /// Checks that a finished run has left no member down that it stopped and that could run.
    pub fn check_end(&mut self, plan: &Plan, hand: &CurrentRun, ending: &Ending) {
        let failed = matches!(ending, Ending::Failed { .. });
        if hand.all_stopped && !failed {
            let what = format!("the run ended ({ending:?}) after stopping all members, and not all are back");
            self.world.violate("left-down", what);
            return;
        }
        for no in 0..self.world.members.len() {
            let world = &self.world;
            let promises = &world.invariants;
            let by_fault = promises.killed_by_fault[no] || hand.finished[no];
            let observed = hand.observed.as_ref();
            // The member went down after the observation that ended the run.
            let by_fault = by_fault || observed.is_some_and(|observed| observed.members[no].may_be_up);
            // A hung member is stopped again only if all others are observed to be healthy.
            let healthy = |other: MemberNo| {
                observed.map_or(world.is_healthy(other), |observed| {
                    observed.members[other].is_healthy && observed.members[other].answers
                })
            };
            let others_healthy = world.present().all(|other| other == no || healthy(other));
            let by_fault =
                by_fault || (world.members[no].process.is_some() && !(others_healthy && world.alarm.is_none()));
            // The invariant `comes-back` covers a member that is left to its timer.
            let is_timed = world.members[no].watch.timer.is_some();
            if !hand.touched[no] || world.is_up(no) || by_fault || is_timed {
                continue;
            }
            let excused = failed
                && (promises.excused[no] || promises.changed_externally[no] || promises.saved_binary_removed[no]);
            if excused || (failed && !self.comes_up_by_policy(plan, no)) {
                continue;
            }
            let what =
                format!("{} was stopped and is still down at the end of the run ({ending:?})", world.members[no].name);
            self.world.violate("left-down", what);
            return;
        }
    }

    /// Returns whether the plan's failure policy rolls the member back, and the rollback could succeed.
    fn comes_up_by_policy(&self, plan: &Plan, no: MemberNo) -> bool {
        let name = &self.world.members[no].name;
        let action = plan.steps().find_map(|step| match &step.action {
            Action::Member(action) if action.member == *name && action.binary.old_sha256.is_some() => Some(action),
            _ => None,
        });
        let Some(action) = action else { return false };
        let old = self.world.releases.iter().position(|release| Some(release.digest) == action.binary.old_sha256);
        let swapped = old.is_some() && self.world.members[no].binary != old;
        let halts = action.on_failure == OnFailure::Halt && swapped;
        !halts && old.is_some_and(|old| self.world.could_run(no, old) && !self.world.disk_is_full(no))
    }

    /// Checks that each refusal states something that is true.
    pub fn check_refusals(&mut self, refusals: &[Refusal]) {
        let made_up = self.mutated(Mutation::MadeUpReason);
        for refusal in refusals {
            let rule = if made_up { "no-alarm" } else { refusal.rule.as_str() };
            if !self.is_true(rule) && (self.mutation.is_none() || made_up) {
                let what = format!("refused by {}: {}; {}", refusal.rule, refusal.observed, refusal.expected);
                self.world.violate("a-plan-for-every-state", what);
                return;
            }
        }
    }

    fn is_true(&self, rule: &str) -> bool {
        let world = &self.world;
        if world.changes_members && self.is_true_of_member_list(rule) {
            return true;
        }
        if self.scenario.work == Work::Recover && self.is_true_of_recovery(rule) {
            return true;
        }
        if self.nested && self.is_true_for_colleague(rule) {
            return true;
        }
        let mut members = world.present();
        let any = |what: &dyn Fn(MemberNo) -> bool| world.present().any(what);
        match rule {
            "host-reachable" => any(&|no| !world.reachable(no)),
            "member-answers" => any(&|no| world.members[no].process.is_some() && !world.responds(no)),
            "cluster-answers" => members.all(|no| !world.responds(no)),
            // Only a resumed run starts a member that is down.
            "members-healthy" if !self.cut_off && any(&|no| world.members[no].process.is_none()) => true,
            "one-leader" | "members-healthy" => {
                any(&|no| world.responds(no) && !world.is_healthy(no))
                    || world.leader().is_none_or(|leader| !world.responds(leader))
                    || any(&|no| world.members[no].node().is_some_and(|node| node.leader != world.leader()))
                    || world.alarm.is_some()
                    || members.filter(|&no| world.responds(no)).count() < world.quorum()
            }
            "member-declared" | "member-started" | "no-learner" => world.added_voters + world.added_learners > 0,
            "no-alarm" => world.alarm.is_some(),
            "urls-as-declared" => any(&|no| world.moved[no]),
            "disk-room" | "disk-data" | "disk-backup" | "room-for-restore" | "disk-store" => {
                any(&|no| world.disk_is_full(no))
            }
            "cluster-version-decided" => {
                let version_of = |no: MemberNo| world.members[no].data.applied().cluster_version;
                any(&|no| version_of(no) != version_of(0) || version_of(no) == UNDECIDED)
            }
            // Or the user reversed the declaration after a swap that was interrupted before the restart.
            "binary-on-disk" => any(&|no| {
                let member = &world.members[no];
                let other = member.binary.filter(|file| member.runs().is_some_and(|runs| runs != *file));
                // Or the member was rolled back after the leader had proposed the new cluster version, which was not
                // yet observable.
                let too_old = member.process.is_none()
                    && member.binary.is_some_and(|file| {
                        let live = world.leader().map(|leader| world.members[leader].data.applied().cluster_version);
                        live.is_some_and(|live| world.releases[file].version.minor() < live)
                    });
                too_old
                    || world.invariants.changed_externally[no]
                    || (world.may_reverse && other.is_some_and(|file| file != world.declared))
            }),
            "old-binary-kept" => {
                any(&|no| world.invariants.saved_binary_removed[no] || world.invariants.changed_externally[no])
            }
            // Also if the marker file was written just after the host started the member.
            "served-meanwhile" => {
                any(&|no| world.members[no].replacement.ran_since || world.members[no].process.is_some())
            }
            "replacement-under-way" => any(&|no| world.members[no].replacement.marker.is_some()),
            "no-step-down" | "downgrade-3.5-3.4" => {
                let declared = world.releases[world.declared].version.minor();
                any(&|no| {
                    world.members[no].data.applied().cluster_version > declared
                        || world.members[no].runs() > Some(world.declared)
                })
            }
            // Reported together with a refused downgrade, as something that a manual one would have to fix.
            "option-removed" => {
                let declared = &world.releases[world.declared].version;
                any(&|no| world.members[no].settings.unknown_to(declared).is_some()) && self.is_true("no-step-down")
            }
            "member-has-data" => any(&|no| !world.members[no].has_data),
            "replacement-note" => {
                let markers = || world.members.iter().filter_map(|member| member.replacement.marker.as_ref());
                markers().any(|one| markers().any(|other| one.id != other.id))
            }
            "points-needed" => world.leader().is_none_or(|leader| {
                let moved = world.members[leader].data.applied().cluster_version;
                moved <= world.releases[0].version.minor()
            }),
            "cluster-version-about-to-move" => {
                let above = |no: MemberNo| {
                    let member = &world.members[no];
                    member.runs().or(member.binary).filter(|release| *release >= world.declared)
                };
                members.all(|no| above(no).is_some_and(|release| above(0) == Some(release)))
            }
            "downgrade-under-way" => any(&|no| world.members[no].data.applied().downgrade.is_some()),
            rule => self.is_permanent_refusal(rule),
        }
    }

    /// Returns whether a refusal is permanent, so that waiting cannot fix it.
    pub fn is_permanent_refusal(&self, rule: &str) -> bool {
        // A reboot started a binary that was installed externally, and no etcd version can recover from that.
        let stranded =
            rule == "members-near-cluster-version" && self.world.invariants.changed_externally.contains(&true);
        let lacks_points =
            rule == "rollback-points" && self.world.members.iter().any(|member| member.points.is_empty());
        PERMANENT_REFUSALS.contains(&rule) || stranded || lacks_points
    }
}
