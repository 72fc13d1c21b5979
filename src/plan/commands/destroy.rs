//! Plans the removal of a cluster that quorate created: a final backup, a stop of all members, and their retirement.
//!
//! The members are stopped together, so that no minority is left serving stale reads. A plan covers whatever is still on
//! the hosts, so it also finishes an interrupted run.

use std::collections::BTreeSet;

use crate::facts::identity::IdentityRecord;
use crate::facts::inventory::Inventory;
use crate::facts::survey::{MemberState, Survey, SurveyedMember};
use crate::health::traces;
use crate::plan::base::draft::Draft;
use crate::plan::base::findings::Findings;
use crate::plan::base::input::Input;
use crate::plan::base::releases;
use crate::plan::changes::create;
use crate::plan::changes::membership::steps::retire;
use crate::plan::model::{BackupAction, ClusterOp, Command, Kind, LeftData, Note, Plan, Refusal, Rung, Step};
use crate::plan::preconditions::checks::{disk_space, health, restart};
use crate::plan::preconditions::data_swap;
use crate::plan::preconditions::needs::{FOR_BACKUP, Gathered, PlanResult};
use crate::plan::rules::PlanRule;
use crate::plan::steps::backup;
use crate::spec::model::Cluster;
use crate::units::{ClusterName, Problem, Version, fix, quorate};

#[derive(Debug, Clone, Copy, Default)]
pub(crate) struct DestroyOptions {
    pub skips_backup: bool,
    /// The spec of a drill has the name and the pin of production, so only this protects that from a wrong address.
    pub is_only_for_copy: bool,
}

/// What the user asked for, and what earlier runs have done.
#[derive(Debug, Clone, Default)]
pub(crate) struct DestroyRequest {
    pub options: DestroyOptions,
    /// Set if the latest runs have already begun to stop or retire the members.
    pub begun: Option<Begun>,
    /// The names that the cluster has had, one of which it may have been created with.
    pub former_names: BTreeSet<ClusterName>,
}

#[derive(Debug, Clone, PartialEq, Eq)]
pub(crate) struct Begun {
    /// The ID of the final backup, unless it was skipped.
    pub backup: Option<String>,
}

pub(crate) fn decide(input: &Input<'_>, request: &DestroyRequest, gathered: &Gathered) -> PlanResult {
    if is_drill(input.inventory) || (request.options.is_only_for_copy && !input.is_copy()) {
        return Ok(plan(input, request)?);
    }
    gathered.plan(input, &wanted_releases(input.inventory), FOR_BACKUP, |input| plan(input, request))
}

/// Returns the plan, which is empty if no member is left, or every reason to refuse.
fn plan(input: &Input<'_>, request: &DestroyRequest) -> Result<Plan, Vec<Refusal>> {
    let cluster = input.cluster;
    let survey = Survey::from_inventory(input.inventory);
    let mut findings = Findings::default();
    let copy = input.inventory.own_record().filter(|own| own.is_copy());
    if !cluster.runtime.is_managed() && copy.is_none() && !request.options.is_only_for_copy {
        refuse_foreign(None, "the spec adopts this cluster (`adopt = true`)".to_owned(), &mut findings);
        return Err(findings.refusals);
    }
    // A drill that has failed must be removable too.
    if copy.is_none() {
        findings.refusals.extend(data_swap::refusals(input.inventory));
    }
    let is_of_copy = |member: &&SurveyedMember<'_>| {
        copy.zip(member.view.marker()).is_some_and(|(copy, marker)| copy.is_same_cluster(&marker.record))
    };
    let (of_copy, others): (Vec<&SurveyedMember<'_>>, Vec<_>) = survey.members.iter().partition(is_of_copy);
    others.iter().for_each(|member| check_member(cluster, request, member, &mut findings));
    if !findings.refusals.is_empty() || !health::one_cluster(&survey, &mut findings) {
        return Err(findings.refusals);
    }
    check_nothing_is_left_running(&survey, request, &mut findings);

    let version = running_version(&survey).unwrap_or(&cluster.version);
    let running = Cluster { version: version.clone(), ..cluster.clone() };
    let backup = final_backup(&Input { cluster: &running, ..*input }, &survey, request, &mut findings);
    findings.stop_if_refused()?;
    // An interrupted run has not moved any data aside before it has completed its backup.
    let is_whole = survey.members.iter().all(|member| member.view.data_dir().is_some_and(|data| data.has_member));
    let first_backup = request.begun.as_ref().and_then(|begun| begun.backup.clone());
    let final_backup = match (&backup, first_backup) {
        (Some(_), _) => Some(LeftData::InPlace { first_backup: None }),
        (None, first_backup @ Some(_)) if is_whole && !request.options.skips_backup => {
            Some(LeftData::InPlace { first_backup })
        }
        (None, _) => None,
    };
    let final_backup = final_backup.map(|left| Step::final_backup(left, version));
    let advisories = if final_backup.is_some() { Vec::new() } else { Vec::from_iter(backup_note(request)) };
    let mut steps = Vec::new();
    if let Some(action) = backup {
        backup::push_steps(cluster, &survey, action, "the backup is verified before any member stops", &mut steps);
    }
    let mut retirement = retirement_steps(cluster, &survey.members.iter().collect::<Vec<_>>());
    let after_stop = retirement.iter().take_while(|step| step.membership_change().is_none()).count();
    retirement.splice(after_stop..after_stop, final_backup);
    steps.extend(retirement);
    // Once the copy is gone, the same command must not turn to the cluster that the spec names.
    let copy = request.options.is_only_for_copy || !of_copy.is_empty();
    for member in of_copy {
        let why = "the host is empty for the next drill, and keeps none of the source's keys";
        steps.push(Step::new(ClusterOp::UninstallMember { member: member.view.name.clone() }, why));
    }
    let rung = Rung {
        clients: vec!["the cluster stops serving for good".to_owned()],
        advisories,
        ..Rung::new(Some(version.minor()), version.minor(), steps)
    };
    let draft = Draft::at(Kind::Destroy, version).rungs([rung]).releases(input.releases);
    let command = Command::Destroy { copy, skip_backup: request.options.skips_backup };
    Ok(draft.finish(input, &survey, findings).made_for(command))
}

/// Whether the cluster is a copy that was never backed up. It gets no final backup, because it may only read the store.
fn is_drill(inventory: &Inventory) -> bool {
    let has_backups = inventory.identity.as_ref().is_some_and(|found| found.own_backups().next().is_some());
    inventory.own_record().is_some_and(IdentityRecord::is_copy) && !has_backups
}

/// Returns the releases that the final backup needs.
fn wanted_releases(inventory: &Inventory) -> BTreeSet<(Version, String)> {
    let survey = Survey::from_inventory(inventory);
    let version = running_version(&survey);
    let hosts = survey.members.iter().filter_map(SurveyedMember::host);
    hosts.filter_map(|host| Some((version?.clone(), host.arch.clone()))).collect()
}

/// Returns the newest version among the serving members, which can read the data of all of them.
fn running_version<'a>(survey: &Survey<'a>) -> Option<&'a Version> {
    survey.serving_in_cluster().map(|(_, etcd)| &etcd.server_version).max()
}

/// Returns whether the member's host has anything to retire.
fn exists(member: &SurveyedMember<'_>) -> bool {
    member.facts().is_some() || member.host().is_some_and(|host| host.managed.is_some())
}

/// Checks that what is at the member's place was created by quorate, for this cluster.
fn check_member(cluster: &Cluster, request: &DestroyRequest, member: &SurveyedMember<'_>, findings: &mut Findings) {
    let name = &member.view.name;
    if request.options.is_only_for_copy && member.host().is_some() {
        if exists(member) {
            findings.rule(PlanRule::ClusterIdentity).member(member.view).refuse(
                Problem::observed("its host has a member that is not of a copy, and may be the source's")
                    .expected("-copy destroys only what -as-copy has built")
                    .fix("declare only the spare hosts in the spec of a drill"),
            );
        }
        return;
    }
    if let Some(facts) = member.facts() {
        let token = facts.option("initial-cluster-token").map_or("", |option| option.value.as_str());
        let mut names = request.former_names.iter().chain([&cluster.name]);
        if !names.any(|name| create::is_token_of(&Cluster { name: name.clone(), ..cluster.clone() }, token)) {
            let seen = format!("{name} has the cluster token \"{token}\", which quorate did not give {}", cluster.name);
            refuse_foreign(Some(member), seen, findings);
        }
        return;
    }
    match member.status {
        MemberState::HostUnknown { .. } => {
            for problem in crate::health::member::host_reachable(member).unwrap_or_default() {
                let reach = problem.joined_fix();
                let problem =
                    problem.fix(fix!(reach, ". If the host is lost, set state = \"absent\" in the member's block"));
                let expected = "every host must be reachable, so that no member is left running";
                findings.rule(PlanRule::HostReachable).member(member.view).refuse(problem.expected(expected));
            }
        }
        MemberState::Absent { host } if !exists(member) => {
            let found = traces::leftovers(cluster, host);
            if !found.is_empty() {
                let seen = format!("{name} was not found, but its host has {}", found.join(", and "));
                refuse_foreign(Some(member), seen, findings);
            }
        }
        _ => {}
    }
}

fn refuse_foreign(member: Option<&SurveyedMember<'_>>, seen: String, findings: &mut Findings) {
    findings.rule(PlanRule::CreatedByQuorate).member(member.map(|member| member.view)).refuse(
        Problem::observed(seen).expected("quorate destroys only what it created").fix(fix!(
            "check the cluster's name and addresses. If they are right, run ",
            quorate!("backup"),
            ", then stop and remove etcd the way it was installed"
        )),
    );
}

/// Checks that the member list has no member that this plan would miss.
fn check_nothing_is_left_running(survey: &Survey<'_>, request: &DestroyRequest, findings: &mut Findings) {
    let Some((_, etcd)) = survey.serving_in_cluster().max_by_key(|(_, etcd)| etcd.raft_index) else { return };
    let covered = survey.members.iter().filter(|member| exists(member) || request.begun.is_some());
    let covered: BTreeSet<_> = covered.filter_map(|member| Some(member.entry_in(&etcd.members)?.id)).collect();
    for listed in etcd.members.iter().filter(|listed| !covered.contains(&listed.id)) {
        let seen = format!(
            "the member list has {} ({}), which is not on any declared host",
            if listed.name.is_empty() { "a member that never started" } else { &listed.name },
            listed.peer_urls.join(", ")
        );
        if survey.has_quorum() {
            findings.rule(PlanRule::MemberNotDeclared).refuse(
                Problem::observed(seen).expected("no member may be left running").fix(fix!(
                    "declare it at its address. If it is lost, declare it with state = \"absent\" and run ",
                    quorate!("apply"),
                    " first"
                )),
            );
        } else {
            findings.rule(PlanRule::MemberNotDeclared).warn(format!("{seen}, so it is not stopped"));
        }
    }
}

/// Returns the backup to take. A cluster that can take writes gets a new one, even if an earlier run took one.
fn final_backup(
    input: &Input<'_>,
    survey: &Survey<'_>,
    request: &DestroyRequest,
    findings: &mut Findings,
) -> Option<BackupAction> {
    let Input { cluster, knowledge, .. } = *input;
    if !survey.members.iter().any(exists) || is_drill(input.inventory) {
        return None;
    }
    if request.options.skips_backup {
        let text = "no final backup is taken, so the data that is moved aside on the hosts is the only current copy";
        findings.rule(PlanRule::FinalBackup).warn(text);
        return None;
    }
    if !health::all_authorized(survey, findings) {
        return None;
    }
    let action = backup::action(cluster, survey, knowledge, &cluster.version);
    let action = if survey.infer_quorum() == Some(true) { action } else { None };
    let Some(action) = action else {
        let may_serve = survey.members.iter().any(SurveyedMember::is_running_unseen);
        if health::all_queried(survey, findings) && (request.begun.is_none() || may_serve) {
            let up = survey.serving_voters().count();
            let voters = survey.voters();
            findings.rule(PlanRule::FinalBackup).refuse(
                Problem::observed(format!("{up} of {voters} voters respond; quorum is {}", survey.quorum()))
                    .expected("the cluster must have quorum for its final backup")
                    .fix(fix!(
                        "start the members with ",
                        quorate!("apply"),
                        ", or run ",
                        quorate!("destroy", "-skip-backup")
                    )),
            );
        }
        return None;
    };
    backup::check(cluster, survey, knowledge, findings);
    if action.v2.is_some()
        && let Some(source) = survey.member(&action.member)
    {
        restart::check_data_dir(source, findings);
    }
    disk_space::check_controller(input, survey, &action, findings);
    releases::pins(input, survey, findings);
    Some(action)
}

fn backup_note(request: &DestroyRequest) -> Option<Note> {
    let text = format!("an interrupted run took the final backup {}", request.begun.as_ref()?.backup.as_ref()?);
    Some(Note::warning(PlanRule::FinalBackup, text))
}

/// Returns the steps that stop those of the members that exist, and move them aside.
pub(in crate::plan) fn retirement_steps(cluster: &Cluster, members: &[&SurveyedMember<'_>]) -> Vec<Step> {
    let mut steps = Vec::new();
    let existing = || members.iter().copied().filter(|member| exists(member));
    let members: Vec<_> =
        existing().filter(|member| member.has_process()).map(|member| member.view.name.clone()).collect();
    if !members.is_empty() {
        steps.push(Step::stop_all(members, &cluster.rollout, "no member serves while the others are moved aside"));
    }
    steps.extend(existing().map(|member| retire(&cluster.runtime, member, "nothing is deleted")));
    steps
}
