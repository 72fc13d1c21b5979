//! Plans changes of the members' URLs: other addresses, the move to TLS, and corrections of the member list.
//!
//! A plan makes one [`UrlChange`], as a rolling restart whose steps also edit the options and the member list.

mod departure;
mod edit;
pub(crate) mod repair;
pub(crate) mod shared_port;
mod warnings;

use edit::Edit;
pub(in crate::plan) use edit::names_to_certify;
pub(crate) use warnings::notes;

use crate::diff::{UrlChange, may_edit};
use crate::facts::inventory::{HostAddresses, Inventory, Observed};
use crate::facts::survey::{MemberState, Survey, SurveyedMember};
use crate::health::address::Locator;
use crate::plan::base::draft::{Draft, renumber};
use crate::plan::base::findings::Findings;
use crate::plan::base::input::Input;
use crate::plan::changes::maintenance::{self, Job};
use crate::plan::model::{
    Action, ClusterOp, Gate, Kind, MembershipChange, PeerUrlChange, Plan, Refusal, StageSubject, Step, TurnOp,
};
use crate::plan::preconditions::checks::health;
use crate::plan::preconditions::needs::{FOR_BACKUP, Gathered, PlanResult};
use crate::plan::rules::PlanRule;
use crate::plan::steps::clients::{self, Turnover};
use crate::spec::model::Cluster;
use crate::units::{MemberName, Problem, fix, listed, quorate};

/// Returns the first change that is due. A spec that allows no edits is refused only for what it has newly declared, so
/// that it stays usable if a `peer_url` has always been wrong.
fn next_change(locator: Locator<'_>, survey: &Survey<'_>) -> Option<UrlChange> {
    let is_meant = |member: &SurveyedMember<'_>| {
        may_edit(locator.cluster) || locator.moved(member).is_none_or(|moved| moved.is_new_address)
    };
    let is_due = |change: &UrlChange| survey.members.iter().any(|member| !change.options(locator, member).is_empty());
    if locator.cluster.tls().is_none() && !survey.members.iter().all(is_meant) {
        return None;
    }
    UrlChange::ALL.into_iter().find(is_due)
}

/// A plan, and the cluster as it leaves it.
pub(crate) struct Planned {
    pub plan: Plan,
    pub after: Inventory,
    /// It brings back a member or corrects the member list, so it must not wait for an unrelated problem.
    pub is_repair: bool,
}

/// Returns `None` if nothing is due, or if members have to be started first.
pub(crate) fn decide(input: &Input<'_>, gathered: &Gathered) -> PlanResult<Option<Planned>> {
    let locator = input.locator();
    let survey = Survey::from_inventory(input.inventory);
    let mut findings = Findings::default();
    let stage = next_change(locator, &survey);
    let wanted = survey.members.iter().filter_map(|member| Some((*member, stage?.options(locator, member)))).collect();
    let edits = edit::all(input, wanted, &mut findings);
    edit::check_allowed(locator, &edits, &mut findings);
    shared_port::check_edits(stage, input.cluster, &edits, &mut findings);
    let pass = Pass::new(input, &survey, edits);
    let is_changed = |member: &SurveyedMember<'_>| stage == Some(UrlChange::Addresses) || pass.update(member).is_some();
    departure::check(locator, &survey, is_changed, &mut findings);
    let moves_down = pass.down.iter().filter(|member| pass.update(member).is_some()).count();
    if !pass.has_quorum && moves_down > 1 {
        refuse_without_quorum(locator, &survey)?;
        return Ok(None);
    }
    findings.stop_if_refused()?;
    if pass.edits.is_empty() && survey.members.iter().all(|member| pass.update(member).is_none()) {
        return Ok(None);
    }
    let wanted = maintenance::wanted_releases(input.inventory);
    let edited_stage = if pass.edits.is_empty() { None } else { stage };
    let subject = match edited_stage {
        None => StageSubject::MemberList,
        Some(UrlChange::Addresses) => StageSubject::Addresses,
        Some(UrlChange::ServeTls) => StageSubject::ServeTls,
        Some(UrlChange::PeerTls) => StageSubject::PeerTls,
        Some(UrlChange::Clients) => StageSubject::ClientTls,
    };
    let mut plan = gathered.plan(input, &wanted, FOR_BACKUP, |input| pass.plan(input))?.about(subject);
    plan.warnings.extend(stage.into_iter().flat_map(|change| warnings::of_change(change, input, &pass.edits)));
    let after = pass.afterwards();
    clients::note_change(&mut plan, input, clients::configured(input.inventory), clients::configured(&after));
    clients::attach(&mut plan, input, Turnover::between(input.inventory, &after));
    Ok(Some(Planned { plan, after, is_repair: pass.edits.is_empty() || !pass.down.is_empty() }))
}

fn refuse_without_quorum(locator: Locator<'_>, survey: &Survey<'_>) -> Result<(), Vec<Refusal>> {
    let stranded = survey.names_where(|member| locator.is_stranded(member));
    if stranded.len() > 1 {
        let problem = Problem::observed(format!(
            "the hosts of {} have moved, and there is no quorum",
            listed(stranded.iter().map(MemberName::as_str))
        ))
        .expected("only a quorum can change the addresses in the member list")
        .fix(fix!(
            "give the hosts their old addresses as well and apply again, which loses nothing, or run ",
            quorate!("recover")
        ));
        return Err(PlanRule::HostsMoved.refusal(problem));
    }
    Ok(())
}

struct Pass<'a> {
    locator: Locator<'a>,
    survey: &'a Survey<'a>,
    edits: Vec<Edit<'a>>,
    /// The members that are stopped or stranded.
    down: Vec<SurveyedMember<'a>>,
    /// The voters that are not.
    serving: Vec<MemberName>,
    has_quorum: bool,
    was_interrupted: bool,
}

impl<'a> Pass<'a> {
    fn new(input: &Input<'a>, survey: &'a Survey<'a>, edits: Vec<Edit<'a>>) -> Self {
        let locator = input.locator();
        let is_down = |member: &SurveyedMember<'_>| {
            matches!(member.status, MemberState::Stopped { .. }) || locator.is_stranded(member)
        };
        let down: Vec<_> = survey.members.iter().copied().filter(is_down).collect();
        let voters = survey.serving_voters().map(|(view, _)| view.name.clone());
        let serving: Vec<_> = voters.filter(|name| down.iter().all(|member| member.view.name != *name)).collect();
        let has_quorum = serving.len() >= survey.quorum();
        Self { locator, survey, edits, down, has_quorum, serving, was_interrupted: input.cut_off }
    }

    fn edit(&self, name: &MemberName) -> Option<&Edit<'a>> {
        self.edits.iter().find(|edit| edit.name() == name)
    }

    fn is_down(&self, name: &MemberName) -> bool {
        self.down.iter().any(|member| member.view.name == *name)
    }

    /// Returns the change of the member's entry in the list.
    fn update(&self, member: &SurveyedMember<'_>) -> Option<PeerUrlChange> {
        let new = self.edit(&member.view.name).and_then(|edit| edit.peer_urls.clone());
        match (self.locator.entry(member), new) {
            (Some(entry), Some(to)) => Some(PeerUrlChange { id: entry.id, from: entry.peer_urls.clone(), to }),
            (Some(_), None) if self.has_quorum || self.is_down(&member.view.name) => self.locator.correction(member),
            (Some(_), None) => None,
            (None, new) => {
                // A run may have ended between the edit and the start.
                let is_unconfirmed =
                    self.was_interrupted && !self.survey.any_serving() && self.locator.has_former_address(member);
                let to = new.or_else(|| if is_unconfirmed { self.locator.right_urls(member) } else { None })?;
                Some(PeerUrlChange { id: member.facts()?.data_dir.member_id?, from: Vec::new(), to })
            }
        }
    }

    fn afterwards(&self) -> Inventory {
        let mut inventory = self.locator.inventory.clone();
        self.edits.iter().for_each(|edit| edit.project(&mut inventory));
        for change in self.survey.members.iter().filter_map(|member| self.update(member)) {
            project(&change, &mut inventory);
        }
        self.as_stopped(&mut inventory);
        for edit in self.edits.iter().filter(|edit| self.locator.moved(&edit.member).is_some()) {
            inventory.addresses.entry(edit.name().clone()).or_default().on_host = HostAddresses::Unknown;
        }
        inventory
    }

    fn as_stopped(&self, inventory: &mut Inventory) {
        for view in inventory.members.iter_mut().filter(|view| self.is_down(&view.name)) {
            if let (Observed::Known(host), true) =
                (&mut view.host, self.survey.member(&view.name).is_some_and(|member| member.has_process()))
            {
                host.processes.retain(|process| !process.is_declared_member);
                view.etcd = Observed::Unknown { why: "its host has moved".to_owned() };
            }
        }
    }

    fn plan(&self, input: &Input<'_>) -> Result<Plan, Vec<Refusal>> {
        let rollout = &input.cluster.rollout;
        // A running member that keeps its peer URL in its options only needs its entry corrected.
        let only_lists = |member: &&SurveyedMember<'_>| {
            self.is_down(&member.view.name) || self.edit(&member.view.name).is_none_or(|edit| edit.peer_urls.is_none())
        };
        let voters = if self.has_quorum { self.serving.clone() } else { self.survey.names_where(|_| true) };
        let updates = self.survey.members.iter().filter(only_lists).filter_map(|member| {
            let is_listening = !self.has_quorum || !self.is_down(&member.view.name);
            Some(update_step(&member.view.name, self.update(member)?, is_listening, &voters, input.cluster))
        });
        let updates: Vec<Step> = updates.collect();
        if self.edits.is_empty() && self.has_quorum {
            let mut findings = Findings::default();
            health::all_authorized(self.survey, &mut findings);
            health::one_cluster(self.survey, &mut findings);
            findings.stop_if_refused()?;
            let version = self.survey.oldest_running().unwrap_or(&input.cluster.version);
            return Ok(Draft::at(Kind::Urls, version).steps(updates, Vec::new()).finish(input, self.survey, findings));
        }
        let (down, running): (Vec<&Edit<'_>>, Vec<_>) = self.edits.iter().partition(|edit| self.is_down(edit.name()));
        let mut inventory = input.inventory.clone();
        down.iter().for_each(|edit| edit.project(&mut inventory));
        self.as_stopped(&mut inventory);
        let mut plan = maintenance::plan(&Input { inventory: &inventory, ..*input }, Job::Restart)?;

        let mut steps: Vec<Step> = running.iter().filter_map(|edit| self.check_ports(edit)).collect();
        steps.extend(self.edits.iter().filter_map(Edit::certify));
        let stranded: Vec<_> =
            self.down.iter().filter(|member| member.has_process()).map(|member| member.view.name.clone()).collect();
        if !stranded.is_empty() {
            let stop = ClusterOp::StopAll { members: stranded, timeout: rollout.stop_timeout };
            steps.push(Step::new(stop, "it has no leader, because its host no longer has its address"));
        }
        // The leader can send a snapshot only to the URL in the list. Without quorum, the member's own connections must bring it back.
        let (early, mut late) = if self.has_quorum { (updates, Vec::new()) } else { (Vec::new(), updates) };
        steps.extend(early.into_iter().chain(down.iter().filter_map(|edit| edit.set_urls())));
        let mut others = edit::for_the_others(input, self.survey, &self.edits);
        for step in plan.steps() {
            let is_start = matches!(step.action, Action::Cluster(ClusterOp::StartTogether { .. }));
            steps.extend(self.adapted(step.clone()));
            if is_start {
                steps.append(&mut late);
            }
            // These come before the restarts, because a plan without those would not catch up on them.
            if is_start || matches!(step.action, Action::Cluster(ClusterOp::Backup(_))) {
                steps.append(&mut others);
            }
        }
        if let Some(rung) = plan.rungs.first_mut() {
            rung.steps = steps;
        }
        plan.kind = Kind::Urls;
        Ok(renumbered(plan, input.inventory))
    }

    /// Returns the check that the other hosts reach a new address, before anything changes.
    fn check_ports(&self, edit: &Edit<'_>) -> Option<Step> {
        let is_possible = self.has_quorum
            && !self.locator.cluster.runtime.uses_images()
            && self.locator.moved(&edit.member).is_some();
        if !is_possible {
            return None;
        }
        let peers = self.serving.iter().filter(|name| *name != edit.name()).cloned().collect();
        let check = MembershipChange::CheckPeers { peer_urls: edit.peer_urls.clone()?, peers };
        Some(Step::membership(edit.name(), check, "finds a wrong address or a firewall before anything changes"))
    }

    /// Adapts a step of a restart. Returns `None` for the restart of a member that does not change.
    fn adapted(&self, mut step: Step) -> Option<Step> {
        // The list changes with each member, and the order of the members follows the leader.
        for gate in step.before.iter_mut().chain(&mut step.after) {
            if let Gate::MemberList { within, .. } = *gate {
                *gate = Gate::DeclaredMembers { names: self.survey.names_where(|_| true), within };
            }
        }
        let Action::Member(restart) = &mut step.action else { return Some(step) };
        let Some(stop) = restart.operations.iter().position(|operation| matches!(operation, TurnOp::Stop { .. }))
        else {
            return Some(step);
        };
        let edit = self.edit(&restart.member)?;
        restart.operations.retain(|operation| *operation != TurnOp::RewriteSettings);
        restart.operations.splice(stop + 1..stop + 1, edit.change.iter().map(|_| TurnOp::RewriteSettings));
        restart.settings.clone_from(&edit.change);
        if edit.peer_urls.is_some()
            && let Some(change) = self.update(&edit.member)
        {
            restart.operations.push(TurnOp::CheckPeerUrls { urls: change.to.clone() });
            restart.operations.insert(stop, TurnOp::UpdatePeerUrls(change));
        }
        Some(step)
    }
}

/// Returns the step that changes a member's entry once `voters` serve.
fn update_step(
    name: &MemberName,
    change: PeerUrlChange,
    is_listening: bool,
    voters: &[MemberName],
    cluster: &Cluster,
) -> Step {
    let serving = vec![Gate::Serving { members: voters.to_vec(), within: cluster.rollout.gate_timeout }];
    let update = MembershipChange::UpdatePeerUrls { change, is_listening };
    Step::membership(name, update, "the other members connect to the URL in the member list").between(serving)
}

fn project(change: &PeerUrlChange, inventory: &mut Inventory) {
    for view in &mut inventory.members {
        let Observed::Known(etcd) = &mut view.etcd else { continue };
        for entry in etcd.members.iter_mut().filter(|entry| entry.id == change.id) {
            entry.peer_urls.clone_from(&change.to);
        }
    }
}

/// Completes a plan that was made for a changed inventory, and has got more steps.
fn renumbered(mut plan: Plan, observed: &Inventory) -> Plan {
    renumber(&mut plan);
    Plan { basis: crate::plan::base::basis::from_inventory(observed), ..plan }
}
