//! Plans the removal of a cluster that quorate created: a final backup, a stop of all members, and their retirement.
//!
//! The members are stopped together, so that no minority is left serving stale reads. A plan covers whatever is still on
//! the hosts, so it also finishes an interrupted run.

use std::collections::BTreeSet;

use crate::observe::inventory::Inventory;
use crate::plan::checks::findings::{Findings, RefusalText};
use crate::plan::checks::{disk_space, health, restart};
use crate::plan::model::{
    Action, BackupAction, Kind, MembershipAction, MembershipChange, Note, Plan, Refusal, Retirement, Step, Undo,
};
use crate::plan::path::releases;
use crate::plan::rules::PlanRule;
use crate::plan::steps::backup;
use crate::plan::steps::upgrade::StepList;
use crate::plan::summary::estimate;
use crate::plan::survey::{MemberState, Survey, SurveyedMember};
use crate::plan::{Input, create, replacing};
use crate::spec::model::Cluster;
use crate::units::{Bytes, Version};

/// What the user asked for, and what earlier runs have done.
#[derive(Debug, Clone, Default)]
pub(crate) struct Request {
    pub skips_backup: bool,
    /// Set if the latest runs have already begun to stop or retire the members.
    pub begun: Option<Begun>,
}

#[derive(Debug, Clone, PartialEq, Eq)]
pub(crate) struct Begun {
    /// The ID of the final backup, unless it was skipped.
    pub backup: Option<String>,
}

/// Returns the plan, which is empty if no member is left, or every reason to refuse.
pub(crate) fn plan(input: &Input<'_>, request: &Request) -> Result<Plan, Vec<Refusal>> {
    let (cluster, survey) = (input.cluster, Survey::from_inventory(input.inventory));
    let mut findings = Findings::default();
    if !cluster.runtime.is_managed() {
        refuse_foreign(None, "the spec adopts this cluster (`adopt = true`)".to_owned(), &mut findings);
        return Err(findings.refusals);
    }
    findings.refusals.extend(replacing::refusals(input.inventory));
    survey.members.iter().for_each(|member| check_member(cluster, member, &mut findings));
    if !findings.refusals.is_empty() || !health::one_cluster(&survey, &mut findings) {
        return Err(findings.refusals);
    }
    check_nothing_is_left_running(&survey, request, &mut findings);

    let version = running_version(&survey).unwrap_or(&cluster.version);
    let running = Cluster { version: version.clone(), ..cluster.clone() };
    let backup = final_backup(&Input { cluster: &running, ..*input }, &survey, request, &mut findings);
    if !findings.refusals.is_empty() {
        return Err(findings.refusals);
    }
    let advisories = Vec::from_iter(backup_note(backup.as_ref(), request));
    let steps = steps(cluster, &survey, backup);
    let mut plan = create::assemble(input, &survey, findings, steps, input.releases.to_vec());
    plan.kind = Kind::Destroy;
    let summary = &mut plan.summary;
    (summary.from, summary.to) = (Some(version.clone()), version.clone());
    summary.leader = survey.leader().cloned();
    summary.db_size = survey.serving().filter_map(|(_, etcd)| etcd.db_size).max();
    summary.revision = survey.serving().filter_map(|(_, etcd)| etcd.revision).max();
    (summary.v2_keys, summary.v3_keys) =
        survey.serving().next().map_or((None, None), |(_, it)| (it.v2_keys, it.v3_keys));
    for rung in &mut plan.rungs {
        (rung.from, rung.to) = (Some(version.minor()), version.minor());
        rung.clients = vec!["the cluster stops serving for good".to_owned()];
        rung.advisories.clone_from(&advisories);
    }
    Ok(plan)
}

/// Returns the releases that the final backup needs.
pub(crate) fn wanted_releases(inventory: &Inventory) -> BTreeSet<(Version, String)> {
    let survey = Survey::from_inventory(inventory);
    let (version, hosts) = (running_version(&survey), survey.members.iter().filter_map(SurveyedMember::host));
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
fn check_member(cluster: &Cluster, member: &SurveyedMember<'_>, findings: &mut Findings) {
    let name = &member.view.name;
    if let Some(facts) = member.facts() {
        let token = facts.option("initial-cluster-token").map_or("", |option| option.value.as_str());
        if !create::is_token_of(cluster, token) {
            let seen = format!("{name} has the cluster token \"{token}\", which quorate did not give {}", cluster.name);
            refuse_foreign(Some(member), seen, findings);
        }
        return;
    }
    match member.standing {
        MemberState::HostUnknown { why } => {
            let text = RefusalText {
                seen: why.to_owned(),
                must: "every host must be reachable, so that no member is left running".to_owned(),
                fix: "make the host reachable. If it is lost, set state = \"absent\" in the member's block".to_owned(),
            };
            findings.refuse(PlanRule::HostReachable, Some(member.view), text, None);
        }
        MemberState::Absent { host } if !exists(member) => {
            let found = create::leftovers(cluster, host);
            if !found.is_empty() {
                let seen = format!("{name} was not found, but its host has {}", found.join(", and "));
                refuse_foreign(Some(member), seen, findings);
            }
        }
        _ => {}
    }
}

fn refuse_foreign(member: Option<&SurveyedMember<'_>>, seen: String, findings: &mut Findings) {
    let text = RefusalText {
        seen,
        must: "quorate destroys only what it created".to_owned(),
        fix: "check the cluster's name and addresses. If they are right, run `quorate backup`, then stop and remove etcd \
              the way it was installed"
            .to_owned(),
    };
    findings.refuse(PlanRule::CreatedByQuorate, member.map(|member| member.view), text, None);
}

/// Checks that the member list has no member that this plan would miss.
fn check_nothing_is_left_running(survey: &Survey<'_>, request: &Request, findings: &mut Findings) {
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
            let text = RefusalText {
                seen,
                must: "no member may be left running".to_owned(),
                fix: "declare it at its address. If it is lost, declare it with state = \"absent\" and run `quorate \
                      apply` first"
                    .to_owned(),
            };
            findings.refuse(PlanRule::MemberNotDeclared, None, text, None);
        } else {
            findings.warn(PlanRule::MemberNotDeclared, None, format!("{seen}, so it is not stopped"), None);
        }
    }
}

/// Returns the backup to take. A cluster that can take writes gets a new one, even if an earlier run took one.
fn final_backup(
    input: &Input<'_>,
    survey: &Survey<'_>,
    request: &Request,
    findings: &mut Findings,
) -> Option<BackupAction> {
    let Input { cluster, knowledge, .. } = *input;
    if !survey.members.iter().any(exists) {
        return None;
    }
    if request.skips_backup {
        let text = "no final backup is taken, so the data that is moved aside on the hosts is the only current copy";
        findings.warn(PlanRule::FinalBackup, None, text, None);
        return None;
    }
    if !health::all_authorized(survey, findings) {
        return None;
    }
    let action = backup::action(cluster, survey, knowledge, &cluster.version);
    let Some(action) = action.filter(|_| survey.infer_quorum() == Some(true)) else {
        let may_serve = |member: &SurveyedMember<'_>| matches!(member.standing, MemberState::Silent { kind, .. } if !kind.is_unresponsive());
        if request.begun.is_none() || survey.members.iter().any(may_serve) {
            let (up, voters) = (survey.serving_voters().count(), survey.voters());
            let text = RefusalText {
                seen: format!("{up} of {voters} voters respond; quorum is {}", survey.quorum()),
                must: "the cluster must have quorum for its final backup".to_owned(),
                fix: "start the members with `quorate apply`, or run `quorate destroy -skip-backup`".to_owned(),
            };
            findings.refuse(PlanRule::FinalBackup, None, text, None);
        }
        return None;
    };
    backup::check(cluster, survey, knowledge, findings);
    if let Some(source) = survey.member(&action.member).filter(|_| action.v2.is_some()) {
        restart::check_data_dir(source, findings);
    }
    disk_space::check_controller(input, survey, &action, findings);
    releases::pins(input, survey, findings);
    Some(action)
}

fn backup_note(backup: Option<&BackupAction>, request: &Request) -> Option<Note> {
    let text = match backup {
        Some(_) => {
            "stop the clients first: a write that follows the backup is only in the data that is moved aside".to_owned()
        }
        None => format!("an interrupted run took the final backup {}", request.begun.as_ref()?.backup.as_ref()?),
    };
    Some(Note { rule: PlanRule::FinalBackup.name().to_owned(), member: None, text, source: None })
}

fn steps(cluster: &Cluster, survey: &Survey<'_>, backup: Option<BackupAction>) -> Vec<Step> {
    let mut steps = StepList::default();
    let mut push = |action, why: &str, undo, duration| {
        steps.push(action, why.to_owned(), (Vec::new(), Vec::new()), undo, duration);
    };
    if let Some(action) = backup {
        if let Some(program) = backup::host_program(&action) {
            let (version, members) = (action.tools.clone(), vec![action.member.clone()]);
            let stage = Action::Stage { version, members, folder: cluster.runtime.store(), programs: vec![program] };
            let why = "etcdctl takes the v2 backup on the member's host";
            push(stage, why, Undo::NothingToUndo, estimate::transfer(Bytes::default()));
        }
        let duration = backup::estimate(&action, survey);
        push(Action::Backup(action), "the backup is verified before any member stops", Undo::NothingToUndo, duration);
    }
    let existing = || survey.members.iter().filter(|member| exists(member));
    let is_running = |member: &&SurveyedMember<'_>| {
        matches!(member.standing, MemberState::Serving { .. } | MemberState::Silent { .. })
    };
    let members: Vec<_> = existing().filter(is_running).map(|member| member.view.name.clone()).collect();
    if !members.is_empty() {
        let stop = Action::StopAll { members, timeout: cluster.rollout.stop_timeout };
        push(stop, "no member serves while the others are moved aside", Undo::StopAgain, estimate::SHORT);
    }
    for member in existing() {
        let (name, data) = (&member.view.name, member.facts().map(|facts| &facts.data_dir));
        let retirement = Retirement {
            data_dir: data.map_or_else(|| cluster.runtime.default_data_dir(name), |data| data.path.clone()),
            wal_dir: data.and_then(|data| data.wal_dir.clone()),
            keeps_service: false,
        };
        let retire = MembershipAction { member: name.clone(), change: MembershipChange::Retire(retirement) };
        push(Action::Membership(retire), "nothing is deleted", Undo::MoveBack, estimate::SHORT);
    }
    steps.list
}
