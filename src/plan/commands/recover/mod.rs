//! Plans the recovery from a lost quorum: one survivor becomes a cluster of one, and the others join it again.
//!
//! The second half is an ordinary membership change, planned for the cluster that the first half leaves. An interrupted
//! recovery starts again from the top, unless the survivor already serves without `force-new-cluster`.

mod checks;
mod choice;
mod newer_backup;
mod steps;
mod survivor;

use std::collections::BTreeMap;

use choice::Choice;
use survivor::Survivor;

use crate::facts::inventory::{EtcdFacts, HostFacts, Inventory, Observed};
use crate::facts::log_end::LogEnd;
use crate::facts::survey::Survey;
use crate::plan::base::draft::{Draft, renumber};
use crate::plan::base::findings::Findings;
use crate::plan::base::input::Input;
use crate::plan::base::{basis, releases};
use crate::plan::changes::going_back;
use crate::plan::changes::membership::changes::Changes;
use crate::plan::changes::membership::{Purpose, plan_changes};
use crate::plan::model::{Command, Kind, MembershipChange, Plan, Refusal, Step, Undo};
use crate::plan::preconditions::checks::safe_start::is_forced;
use crate::plan::preconditions::data_swap;
use crate::plan::preconditions::needs::{Gathered, Need, NoPlan, PlanResult, ProofVerdict};
use crate::plan::rules::PlanRule;
use crate::spec::model::Cluster;
use crate::units::MemberName;

/// What the user asks for, and what is known besides the inventory.
#[derive(Debug, Clone, Default)]
pub(crate) struct RecoveryRequest {
    /// The survivor to recover from, instead of the one with the newest log.
    pub from: Option<MemberName>,
    /// The members that the user knows not to be serving.
    pub lost: Vec<MemberName>,
    /// The logs of the members that do not respond.
    pub logs: BTreeMap<MemberName, LogEnd>,
    /// The member that an unfinished recovery may have made a cluster of one. It may have accepted writes since.
    pub forced: Option<MemberName>,
    /// The results of the proofs that the planner has asked for.
    pub verdicts: BTreeMap<MemberName, ProofVerdict>,
    /// The newest run that has moved each member's data aside.
    pub retired: BTreeMap<MemberName, String>,
    /// This command has moved data back. If that fails its proof, only the user may fall back to older data.
    pub has_moved_back: bool,
    pub start: StartFirst,
}

/// Whether to start a quorum that is only stopped, which loses nothing, in place of a recovery.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq)]
pub(crate) enum StartFirst {
    Due,
    /// This command has tried that.
    Failed,
    #[default]
    NotWanted,
}

/// Returns the plan, what it needs first, or every reason to refuse. `input.inventory` includes the absent members.
pub(crate) fn decide(input: &Input<'_>, request: &RecoveryRequest, gathered: &Gathered) -> PlanResult {
    crate::plan::preconditions::checks::min_members::check(input.cluster)?;
    let mut plan =
        crate::plan::changes::urls::repair::for_recovery(input, |input| decide_in_place(input, request, gathered))?;
    // The survivor may have been chosen for the user. Once it has quorum, there is nothing left to choose.
    let from = plan.survivor().or(plan.moves_back()).cloned();
    let lost = if from.is_some() { request.lost.clone() } else { Vec::new() };
    plan.request.command = Command::Recover { from, lost };
    if !plan.kind.recovers() {
        return Ok(plan);
    }
    going_back::review(&mut plan, input)?;
    going_back::revisions::attach(&mut plan, input, &gathered.watchers)?;
    Ok(plan)
}

fn decide_in_place(input: &Input<'_>, request: &RecoveryRequest, gathered: &Gathered) -> PlanResult {
    let request = &RecoveryRequest { verdicts: gathered.verdicts.clone(), ..request.clone() };
    let mut findings = Findings::default();
    data_swap::check(input.inventory)?;
    let survey = Survey::from_inventory(input.inventory);
    crate::plan::preconditions::checks::runtimes::check_start_scripts(&survey, false, &mut findings);
    crate::plan::preconditions::checks::hosts::check_data_not_elsewhere(input.cluster, &survey, &mut findings);
    findings.stop_if_refused()?;
    let recovered = request.forced.as_ref().and_then(|name| survey.member(name)).and_then(|member| {
        let facts = member.facts()?;
        let etcd = member.etcd().filter(|etcd| checks::has_quorum(etcd))?;
        (!is_forced(facts)).then_some(etcd)
    });
    let (etcd, survivor) = match recovered {
        Some(etcd) => (etcd.clone(), None),
        None => match choice::choose(input, &survey, request, &mut findings) {
            _ if !findings.refusals.is_empty() => return Err(findings.refusals.into()),
            Some(Choice::Survivor(survivor)) => {
                newer_backup::compare(input, &survivor, gathered, &mut findings)?;
                (survivor.alone(input.cluster), Some(survivor))
            }
            Some(Choice::Unproven(name, proof)) => return Err(NoPlan::Needs(vec![Need::Proof(name, proof)])),
            Some(Choice::Start(plan)) => return Ok(*plan),
            Some(Choice::Retired(name, run)) => return Ok(plan_move_back(input, &survey, &name, &run)),
            None => return Err(findings.refusals.into()),
        },
    };
    let start = Start::new(input, survivor, &etcd, &mut findings);
    let wanted = releases::for_each_host(&start.inventory, std::slice::from_ref(&start.cluster.version));
    gathered.plan(input, &wanted, &[], |input| plan(input, request, &start, findings.clone()))
}

fn plan(
    input: &Input<'_>,
    request: &RecoveryRequest,
    start: &Start<'_>,
    findings: Findings,
) -> Result<Plan, Vec<Refusal>> {
    let rejoining = Input { cluster: &start.cluster, inventory: &start.inventory, cut_off: true, ..*input };
    let survey = Survey::from_inventory(&start.inventory);
    let others = start.cluster.members.iter().map(|member| &member.name);
    let is_rebuilt = |name: &&MemberName| start.survivor.as_ref().is_some_and(|survivor| survivor.name() != *name);
    let replace: Vec<MemberName> = others.filter(is_rebuilt).cloned().collect();
    let Some(changes) = Changes::compare(&rejoining, &survey, &replace) else {
        return Err(crate::plan::steps::pass::nonempty_refusals(findings, &survey));
    };
    let basis = basis::from_inventory(input.inventory);
    let purpose =
        Purpose::Recovery { former: &basis.member_list, client_urls: &crate::plan::steps::clients::current(input) };
    let planned = plan_changes(&rejoining, &changes, purpose);
    let mut plan = planned.map_err(|refusals| with_hint_to_leave_out(refusals, &replace))?;

    plan.declared = input.cluster.sealed();
    plan.basis = basis;
    plan.summary.members = input.cluster.members.len();
    plan.warnings.splice(..0, findings.warnings);
    if let Some(survivor) = &start.survivor {
        // These describe the cluster of one.
        plan.checks.retain(|check| PlanRule::from_id(&check.rule).is_none_or(|rule| !is_about_health(rule)));
        plan.summary.leader = None;
        for rung in &mut plan.rungs {
            rung.steps = steps::with_forced_start(input, request, survivor, std::mem::take(&mut rung.steps));
            rung.clients = vec![format!("only {} serves at first", survivor.name())];
        }
        renumber(&mut plan);
    }
    plan.checks.splice(..0, findings.checks);
    Ok(plan)
}

/// A member that cannot join need not keep the cluster down.
fn with_hint_to_leave_out(mut refusals: Vec<Refusal>, rejoining: &[MemberName]) -> Vec<Refusal> {
    for refusal in &mut refusals {
        if let Some(name) = refusal.member.as_ref().filter(|name| rejoining.contains(name)) {
            refusal.extend_fix(format!(". To recover without {name} for now, set state = \"absent\" in its block"));
        }
    }
    refusals
}

/// Returns the plan that only brings back the data of a member. What it holds is known once it is in place.
fn plan_move_back(input: &Input<'_>, survey: &Survey<'_>, name: &MemberName, run: &str) -> Plan {
    let mut findings = Findings::default();
    let text = format!("its data is as run {run} left it. The recovery is planned once it is back in place");
    findings.rule(PlanRule::SurvivorFound).member(name).warn(text);
    let change = MembershipChange::MoveBack { run: run.to_owned() };
    let step = Step::membership(name, change, "no member has usable data in place").undo(Undo::MoveBack);
    let draft = Draft::new(Kind::Recover, None, &input.cluster.version);
    draft.steps(vec![step], Vec::new()).finish(input, survey, findings)
}

fn is_about_health(rule: PlanRule) -> bool {
    use PlanRule::{MemberListAgreed, MembersHealthy, MembershipQuorum, OneLeader};
    matches!(rule, MemberListAgreed | MembersHealthy | MembershipQuorum | OneLeader)
}

/// The cluster that the other members join.
struct Start<'a> {
    /// `None` if an earlier run has already restored quorum.
    survivor: Option<Survivor<'a>>,
    /// The declared members whose hosts can be reached, at the survivor's version.
    cluster: Cluster,
    inventory: Inventory,
}

impl<'a> Start<'a> {
    /// `etcd` is what the survivor will report as a cluster of one.
    fn new(input: &Input<'a>, survivor: Option<Survivor<'a>>, etcd: &EtcdFacts, findings: &mut Findings) -> Self {
        let is_listed = |name: &MemberName| etcd.members.iter().any(|listed| listed.name == name.as_str());
        let is_gone = |name: &MemberName| input.inventory.member(name).is_none_or(|view| view.host.known().is_none());
        let mut inventory = input.inventory.only(|name| !is_gone(name) || is_listed(name));
        inventory.progress.take_if(|_| survivor.is_some());
        for view in &mut inventory.members {
            let is_in_list = |id| survivor.is_none() && etcd.members.iter().any(|listed| listed.id == id);
            let is_left_out = |own: &EtcdFacts| own.cluster_id == etcd.cluster_id && !is_in_list(own.member_id);
            if survivor.as_ref().is_some_and(|survivor| *survivor.name() == view.name) {
                view.etcd = Observed::Known(etcd.clone());
                // The forced start corrects its raft snapshot.
                if let Observed::Known(HostFacts { member: Some(facts), .. }) = &mut view.host {
                    facts.data_dir.snapshot_members = None;
                }
            } else if view.etcd.known().is_some_and(is_left_out) {
                view.etcd = Observed::Unknown { why: "it is not in the recovered cluster".to_owned() };
            }
        }
        let mut cluster = Cluster { version: etcd.server_version.clone(), ..input.cluster.clone() };
        cluster.members.retain(|member| inventory.member(&member.name).is_some());
        // The options of another version are left to `apply`.
        if cluster.version != input.cluster.version {
            cluster.settings.retain(|option, _| input.knowledge.has_flag(option, &etcd.server_version));
        }
        for member in input.cluster.members.iter().filter(|member| inventory.member(&member.name).is_none()) {
            checks::warn_left_out(member, findings);
        }
        Self { survivor, cluster, inventory }
    }
}
