//! The trials that add, remove and replace members. Faults occur, controllers die, and the operator repeats the same
//! command.

use serde::{Deserialize, Serialize};

use crate::journal::Ending;
use crate::plan::model::Refusal;
use crate::sim::Work;
use crate::sim::choices::Choice;
use crate::sim::controller::{Applied, Command, Halt, Sim};
use crate::sim::faults::FaultKind;
use crate::sim::member::{Declared, Member};
use crate::sim::member_list::{address, peer_url};
use crate::sim::raft::Data;
use crate::sim::rng::Rng;
use crate::sim::scenario::{declared_member, name};
use crate::sim::world::{MAX_MEMBERS, MemberNo, TICK};
use crate::spec::model::{Ownership, Runtime};
use crate::units::MemberName;

/// The state of a member that is to be removed or replaced.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
pub enum Condition {
    Healthy,
    Stopped,
    DataLost,
    Damaged,
    HostGone,
}

impl Sim {
    /// Runs a whole trial. No drawn change is refused for good.
    pub(super) fn run_membership(&mut self) -> Vec<String> {
        self.prepare_founders();
        self.draw_changes(self.scenario.work);
        self.declare(self.scenario.targets[0]);
        self.world.advance(50 * TICK);
        self.activate_membership_faults();
        let has_faults = !self.world.faults.is_empty() || self.sleep.is_some();
        self.run_with_faults(Command::Apply);
        self.world.heal();
        self.fuse = None;
        if self.change_until_done(has_faults).is_ok() {
            self.counts.completed += 1;
        }
        Vec::new()
    }

    /// Gives the members the options that they were founded with.
    pub(super) fn prepare_founders(&mut self) {
        self.world.changes_members = true;
        self.scenario.cluster.rollout.hold_before = None;
        if let Runtime::Systemd(systemd) = &mut self.scenario.cluster.runtime
            && self.world.rng.chance(Choice::IsManaged, 40)
        {
            systemd.ownership = Ownership::Managed;
        }
        // An upgrade may have to edit the options.
        let is_adopted = !self.scenario.cluster.runtime.is_managed();
        let has_config_files =
            is_adopted && self.world.releases.len() == 1 && self.world.rng.chance(Choice::HasConfigFiles, 50);
        self.world.log(|_| format!("{:?}, config files: {has_config_files}", self.scenario.cluster.runtime));
        let peers: Vec<String> =
            (0..self.world.members.len()).map(|no| format!("{}={}", name(no), peer_url(no))).collect();
        for (no, member) in self.world.members.iter_mut().enumerate() {
            member.settings.is_config_file = has_config_files;
            member.settings.text.push_str(&format!(
                "--name={}\n--advertise-client-urls=http://{}:2379\n--initial-advertise-peer-urls={}\n\
                 --initial-cluster={}\n--initial-cluster-state=new\n",
                member.name,
                address(no),
                peer_url(no),
                peers.join(",")
            ));
        }
    }

    /// Edits the spec, mostly with changes of one kind, and puts the affected members into their condition.
    fn draw_changes(&mut self, work: Work) {
        let founders = self.world.members.len();
        // An upgrade needs three members. So does a version without learners, to survive a member that never starts.
        let min_members = if self.world.releases.len() > 1 || !self.world.releases[0].learners { 3 } else { 1 };
        let mut untouched: Vec<MemberNo> = (0..founders).collect();
        let mut may_fail = (founders - 1) / 2;
        let seconds = [None, None, None, Some(work), Some(work), Some(Work::Add), Some(Work::Remove)];
        let second = self.world.rng.choose(Choice::SecondChange, |rng| rng.pick(&seconds));
        for kind in [Some(work), second].into_iter().flatten() {
            let is_too_small = kind == Work::Remove && self.scenario.cluster.members.len() <= min_members;
            if kind == Work::Add || is_too_small || untouched.len() == 1 {
                self.add_host(name(self.world.members.len()));
                continue;
            }
            let index = self.world.rng.choose(Choice::ChangedMember, |rng| rng.index(untouched.len()));
            let no = untouched.swap_remove(index);
            let failures = [Condition::Stopped, Condition::DataLost, Condition::HostGone];
            let fails = may_fail > 0 && self.world.rng.chance(Choice::MemberFails, 60);
            let condition = if fails {
                self.world.rng.choose(Choice::Condition, |rng| rng.pick(&failures))
            } else {
                Condition::Healthy
            };
            may_fail -= usize::from(fails);
            self.put_in_condition(no, condition);
            let name = self.world.members[no].name.clone();
            let moves =
                condition == Condition::HostGone || (fails && self.world.rng.chance(Choice::MovesToNewHost, 25));
            if kind == Work::Remove {
                self.declare_absent(no);
                continue;
            }
            if moves {
                self.move_to_new_host(no);
            }
            self.scenario.replace.push(name);
        }
    }

    pub(super) fn declare_absent(&mut self, no: MemberNo) {
        let name = self.world.members[no].name.clone();
        self.world.members[no].declared = Declared::Absent;
        self.scenario.cluster.members.retain(|member| member.name != name);
        self.scenario.cluster.absent.push(declared_member(name, no));
    }

    pub(super) fn put_in_condition(&mut self, no: MemberNo, condition: Condition) {
        self.world.log(|world| format!("{} is {condition:?}", world.members[no].name));
        let member = &mut self.world.members[no];
        if condition != Condition::Healthy {
            member.process = None;
        }
        match condition {
            Condition::DataLost => {
                member.lose_data();
                // The directory may be gone with the data.
                member.has_data_dir = !member.restarts || no.is_multiple_of(2);
            }
            Condition::Damaged => member.is_damaged = true,
            Condition::HostGone => member.boots_at = Some(Member::NEVER),
            Condition::Healthy | Condition::Stopped => {}
        }
    }

    /// Changes the address in a member's block to that of an empty host.
    pub(super) fn move_to_new_host(&mut self, no: MemberNo) {
        let name = self.world.members[no].name.clone();
        self.world.members[no].declared = Declared::No;
        self.scenario.cluster.members.retain(|member| member.name != name);
        self.add_host(name);
    }

    /// Declares a member on an empty host.
    fn add_host(&mut self, name: MemberName) {
        let no = self.world.members.len();
        assert!(no < MAX_MEMBERS, "the scenario has too many hosts");
        self.world.log(|_| format!("{name} is declared on the empty host {no}"));
        self.scenario.cluster.members.push(declared_member(name.clone(), no));
        let mut member = Member::new(no, name, 0, Data::fresh());
        member.lose_data();
        member.remove_service();
        self.world.members.push(member);
    }

    /// Activates the seed's faults, and aims more of them at the hosts that change.
    pub(super) fn activate_membership_faults(&mut self) {
        let changes = |no: &MemberNo| {
            let member = &self.world.members[*no];
            !member.has_service || member.declared != Declared::Present || self.scenario.replace.contains(&member.name)
        };
        let changing: Vec<MemberNo> = (0..self.world.members.len()).filter(changes).collect();
        self.activate_faults();
        let world = &mut self.world;
        // The model identifies a member by its host, and only a controller installs a binary there.
        world.faults.retain(|fault| !matches!(fault.kind, FaultKind::PeerUrlChanged | FaultKind::FileReplaced { .. }));
        if !world.faults.is_empty() {
            world.outages = world.rng.choose(Choice::Outages, |rng| rng.below(3));
        }
        for fault in &mut world.faults {
            let aim = |rng: &mut Rng| (!changing.is_empty() && rng.percent(35)).then(|| rng.pick(&changing));
            if let Some(target) = world.rng.choose(Choice::FaultTarget, aim) {
                fault.member = target;
            }
        }
    }

    /// Repeats the command after the faults are over. If there were only crashes, the first attempt without a
    /// long copy must finish.
    pub(super) fn change_until_done(&mut self, had_faults: bool) -> Result<(), Halt> {
        let mut tries = 0;
        for attempt in 0..super::MAX_ATTEMPTS {
            tries += 1;
            let long_copies = self.counts.long_copies;
            self.world.advance(if attempt < 3 { 100 } else { 900 } * TICK);
            match self.apply_until_fresh()? {
                Applied::NothingToDo | Applied::Ended(Ending::Succeeded) => {
                    self.scenario.replace.clear();
                    // A removed member's host may have been unreachable, which the next plan notices.
                    return self.apply_until_done().map(drop);
                }
                Applied::Refused(refusals) => {
                    if self.scenario.work == Work::Recover {
                        self.replace_left_out();
                    }
                    self.follow_membership_hints(&refusals);
                }
                Applied::Ended(_) => {
                    // The diagnosis of a failed start advises to replace a member whose data is damaged.
                    if self.world.present().any(|no| self.world.members[no].is_damaged) {
                        self.replace_left_out();
                    }
                    self.install_compatible_binaries();
                }
                Applied::Stale | Applied::Locked | Applied::Choices { .. } => {}
            }
            // A copy may take long in any weather. Its member falls behind, and may need longer to catch up than the
            // scenario's timeouts of a few seconds allow.
            if !had_faults && self.counts.long_copies == long_copies {
                break;
            }
        }
        self.world.violate("finishes", format!("the member list is not as declared after {tries} applies"));
        Err(Halt::Broken)
    }

    /// A removed member in a restart loop responds at times, which makes a plan stale while it waits for approval.
    fn apply_until_fresh(&mut self) -> Result<Applied, Halt> {
        for _ in 1..super::MAX_ATTEMPTS {
            match self.apply()? {
                Applied::Stale => {}
                applied => return Ok(applied),
            }
        }
        self.apply()
    }

    /// Starts the members that have their data, and stops a leader whose address is no longer in the spec.
    pub(super) fn follow_membership_hints(&mut self, refusals: &[Refusal]) {
        let rules = [
            "one-leader",
            "cluster-answers",
            "members-healthy",
            "membership-quorum",
            "member-found",
            "member-has-data",
        ];
        let awaits_quorum = |refusal: &Refusal| refusal.rule == "member-answers" && self.world.leader().is_none();
        if !refusals.iter().any(|refusal| rules.contains(&refusal.rule.as_str()) || awaits_quorum(refusal)) {
            return self.follow_hints(refusals);
        }
        let list = self.world.list();
        for no in 0..self.world.members.len() {
            let member = &mut self.world.members[no];
            if member.declared == Declared::No && member.leads() {
                member.process = None;
            } else if member.has_data && list.is_voter(no) {
                self.world.start(no);
            }
        }
    }
}
