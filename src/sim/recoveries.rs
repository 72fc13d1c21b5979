//! The recovery trial. A majority of members fails. Then faults occur, controllers die, and the operator repeats
//! `recover`.

use crate::facts::inventory::{Inventory, Observed};
use crate::journal::{Ending, Entry, FailureCause};
use crate::plan::commands::recover::RecoveryRequest;
use crate::plan::model::{Kind, MembershipChange, Operation, Plan};
use crate::plan::preconditions::needs::{Proof, ProofVerdict};
use crate::runtime::TrialOutcome;
use crate::sim::choices::Choice;
use crate::sim::controller::{Applied, Command, Halt, Sim};
use crate::sim::member::Declared;
use crate::sim::member_list::ListChange;
use crate::sim::membership::Condition;
use crate::sim::mutation::Mutation;
use crate::sim::raft::Payload;
use crate::sim::render::{log_ends, number_of};
use crate::sim::world::{MAX_MEMBERS, MemberNo, TICK, World};
use crate::units::{MemberName, RaftIndex};

/// The operator's options, and what the journals say about recoveries.
#[derive(Debug, Clone, Default)]
pub struct Recovery {
    pub from: Option<MemberName>,
    pub lost: Vec<MemberName>,
    /// See [`Request::forced`].
    pub forced: Option<MemberName>,
    /// `forced` before the current run.
    forced_earlier: Option<MemberName>,
    has_succeeded: bool,
}

impl Recovery {
    pub fn record(&mut self, plan: &Plan, entry: &Entry) {
        match entry {
            _ if plan.kind != Kind::Recover => self.forced = None,
            Entry::Intent { step, effect }
                if let Some(Operation::Membership(member, MembershipChange::ForceNewCluster { .. })) =
                    effect.resolve(plan, *step) =>
            {
                self.forced = Some(member.clone());
            }
            Entry::Outcome { result, .. } if result.failure_cause() == Some(FailureCause::Undone) => {
                self.forced = self.forced_earlier.clone();
            }
            Entry::RunStarted { .. } => (self.forced_earlier, self.has_succeeded) = (self.forced.clone(), false),
            Entry::RunEnded { ending: Ending::Succeeded } => (self.forced, self.has_succeeded) = (None, true),
            _ => {}
        }
    }
}

impl World {
    /// Applies `force-new-cluster`: the member discards the entries that it does not know to be committed, and removes
    /// all other members.
    pub fn force_new_cluster(&mut self, no: MemberNo) {
        self.check_forced_start(no);
        let data = &mut self.members[no].data;
        data.log.truncate(data.commit);
        data.append(data.term, Payload::List(ListChange::Force(no)));
        data.commit = data.log.len();
        // What the survivor lacks is lost by design.
        self.acknowledged = (data.commit, data.applied().revision, data.applied().digest);
        self.pending.clear();
        self.added_voters = 0;
        self.added_learners = 0;
        self.log(|world| format!("{} forces a cluster of one", world.members[no].name));
    }
}

impl Sim {
    /// Runs a whole recovery trial. Returns the rules that refused to add the remaining members, if any.
    pub(super) fn run_recovery(&mut self) -> Vec<String> {
        self.prepare_founders();
        if self.lose_quorum().is_err() {
            return Vec::new();
        }
        self.activate_membership_faults();
        let has_faults = !self.world.faults.is_empty() || self.sleep.is_some();
        self.run_with_faults(Command::Recover);
        self.world.heal();
        self.fuse = None;
        if self.recover_until_done(has_faults).is_err() {
            return Vec::new();
        }
        for no in self.world.present().filter(|&no| self.world.members[no].is_gone()).collect::<Vec<_>>() {
            self.declare_absent(no);
        }
        // Without learners, only a recovery adds a member to a cluster of one.
        let is_incomplete = self.world.present().any(|no| !self.world.is_healthy(no));
        if !self.world.releases[0].learners && is_incomplete && self.world.voters() < 3 {
            self.counts.refused += 1;
            return vec!["membership-supported".to_owned()];
        }
        if self.change_until_done(has_faults).is_ok() {
            self.counts.completed += 1;
        }
        Vec::new()
    }

    /// Fails at least enough members to lose quorum, with logs of different lengths. One of them keeps its data.
    fn lose_quorum(&mut self) -> Result<(), Halt> {
        let founders = self.world.members.len();
        let quorum = self.world.quorum();
        let mut order: Vec<MemberNo> = (0..founders).collect();
        order.rotate_left(self.world.rng.choose(Choice::FirstToFail, |rng| rng.index(founders)));
        let failing = self.world.rng.choose(Choice::FailingMembers, |rng| founders - quorum + 1 + rng.index(quorum));
        let failed = &order[..failing];
        let keeps_data = order[founders - 1];
        if failing >= quorum && failing < founders && self.world.rng.chance(Choice::HasHiddenQuorum, 25) {
            self.try_beside_hidden_quorum(failed)?;
        }
        let deaf_for = self.world.rng.choose(Choice::SurvivorDeafFor, |rng| rng.pick(&[0, 0, 50 * TICK]));
        self.world.deaf_until[keeps_data] = self.world.now + deaf_for;
        for &no in failed {
            let conditions =
                [Condition::Stopped, Condition::DataLost, Condition::Damaged, Condition::HostGone, Condition::HostGone];
            let condition = if no == keeps_data {
                Condition::Stopped
            } else {
                self.world.rng.choose(Choice::Condition, |rng| rng.pick(&conditions))
            };
            self.let_time_pass(15);
            self.put_in_condition(no, condition);
            if condition == Condition::HostGone {
                self.recovery.lost.push(self.world.members[no].name.clone());
                match self.world.rng.choose(Choice::LostMemberEdit, |rng| rng.below(4)) {
                    0 => self.declare_absent(no),
                    1 | 2 if self.world.members.len() < MAX_MEMBERS => self.move_to_new_host(no),
                    _ => {}
                }
            }
        }
        if self.world.rng.chance(Choice::NamesSurvivor, 15) {
            self.recovery.from = Some(self.world.members[keeps_data].name.clone());
        }
        self.world.advance(50 * TICK);
        Ok(())
    }

    /// Tries to recover while these members serve behind a network partition. Only a mutation gets a plan.
    fn try_beside_hidden_quorum(&mut self, hidden: &[MemberNo]) -> Result<(), Halt> {
        for no in 0..self.world.members.len() {
            if hidden.contains(&no) {
                self.world.cut_until[no] = u64::MAX;
            } else {
                self.world.mute_until[no] = u64::MAX;
                self.world.deaf_until[no] = u64::MAX;
            }
        }
        self.world.advance(50 * TICK);
        self.run_command(Command::Recover)?;
        self.world.heal();
        self.let_time_pass(50);
        Ok(())
    }

    /// Repeats `recover` until the cluster has quorum. If there were only crashes, the first attempt must finish.
    fn recover_until_done(&mut self, had_faults: bool) -> Result<(), Halt> {
        let tries = if had_faults { super::MAX_ATTEMPTS } else { 1 };
        for attempt in 0..tries {
            self.world.advance(if attempt < 3 { 100 } else { 900 } * TICK);
            if self.recovery.has_succeeded {
                return Ok(());
            }
            match self.run_command(Command::Recover)? {
                Applied::Ended(Ending::Succeeded) => return Ok(()),
                Applied::Refused(refusals) if refusals.iter().any(|refusal| refusal.rule == "quorum-lost") => {
                    // A reboot has brought enough members back.
                    if had_faults && self.world.leader().is_some() {
                        return Ok(());
                    }
                    for member in self.world.members.iter_mut().filter(|member| !member.is_ready_for_clients()) {
                        member.process = None;
                        member.cancel_restart();
                    }
                }
                Applied::Refused(refusals) => self.follow_membership_hints(&refusals),
                _ => {}
            }
        }
        self.world.violate("finishes", format!("the cluster is not recovered after {tries} attempts"));
        Err(Halt::Broken)
    }

    /// Replaces the members that the recovery did not rebuild, as the hints of `apply` say.
    pub(super) fn replace_left_out(&mut self) {
        let world = &self.world;
        let list = self.world.list();
        let is_left_out = |no: &MemberNo| {
            !world.members[*no].has_data || world.members[*no].is_damaged || !world.votes_in(&list, *no)
        };
        let left_out = world.present().filter(is_left_out).map(|no| world.members[no].name.clone());
        self.scenario.replace = left_out.collect();
    }

    /// Returns the planner's request. A mutation forges it, together with the inventory.
    pub(super) fn recovery_request(&self, inventory: &mut Inventory) -> RecoveryRequest {
        let Recovery { from, lost, forced, .. } = self.recovery.clone();
        let mut request =
            RecoveryRequest { from, lost, logs: log_ends(&self.world), forced, ..RecoveryRequest::default() };
        if self.mutated(Mutation::RecoversFromOldest) {
            let reversed = |index: RaftIndex| RaftIndex(u64::from(u32::MAX) - index.0);
            request.logs.values_mut().for_each(|log| log.commit = reversed(log.commit));
            for view in &mut inventory.members {
                if let Observed::Known(etcd) = &mut view.etcd {
                    etcd.raft_index = etcd.raft_index.map(reversed);
                }
            }
        }
        if self.mutated(Mutation::UnreachableIsLost) {
            let unreachable = inventory.members.iter().filter(|view| view.host.known().is_none());
            request.lost.extend(unreachable.map(|view| view.name.clone()));
        }
        request
    }

    /// Carries out a proof that the planner asks for.
    pub(super) fn prove(&self, name: &MemberName, proof: &Proof) -> ProofVerdict {
        let no = if self.mutated(Mutation::SurvivorUnproven) { None } else { number_of(&self.world, name) };
        match (proof, no.map(|no| self.world.trial(no, true))) {
            (Proof::Trial(_), Some(TrialOutcome::Exited { .. })) => ProofVerdict::Exited { fatal: None },
            (Proof::Trial(_), _) => ProofVerdict::Served,
            // A simulated disk has space for a copy, or is too full for any start.
            (Proof::ReadOnly(_), _) => ProofVerdict::Intact,
        }
    }

    /// Returns whether a refusal of a recovery, or of an `apply` after it, is true.
    pub(super) fn is_true_of_recovery(&self, rule: &str) -> bool {
        let world = &self.world;
        let list = self.world.list();
        let all = || world.members.iter().enumerate();
        match rule {
            "quorum-lost" => {
                let may_serve = all().filter(|(no, member)| {
                    let is_hidden = !world.reachable(*no) || (member.process.is_some() && !world.responds(*no));
                    is_hidden && !(member.is_gone() && self.recovery.lost.contains(&member.name))
                });
                all().any(|(_, member)| member.node().is_some_and(|node| node.leader.is_some()))
                    || may_serve.count() >= world.quorum().min(2).min(self.scenario.cluster.members.len())
            }
            "survivor-found" => {
                let mut candidates = all().filter(|(no, member)| {
                    let is_wanted = self.recovery.from.as_ref().is_none_or(|from| *from == member.name);
                    member.declared == Declared::Present
                        && is_wanted
                        && member.has_data
                        && !member.is_damaged
                        && world.votes_in(&list, *no)
                });
                world.alarm.is_some() || candidates.all(|(no, _)| !world.reachable(no))
            }
            // The learner that an interrupted recovery has left cannot be recognized without its host.
            "no-learner" => all().any(|(no, _)| list.seats[no].is_some_and(|it| it.is_learner) && !world.reachable(no)),
            // Quorum came back before the recovery had replaced it.
            "member-found" if self.recovery.forced.is_none() => world.present().any(|no| !world.votes_in(&list, no)),
            "member-listed" | "member-found" => !self.cut_off && world.present().any(|no| !world.votes_in(&list, no)),
            _ => false,
        }
    }
}
