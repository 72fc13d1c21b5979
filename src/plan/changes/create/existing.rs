//! Classifies what is already on the hosts: nothing, the remains of an interrupted creation, or a cluster that has
//! served.

use std::collections::{BTreeMap, BTreeSet};

use super::compaction;
use super::member::{create_spec, is_token_of, token_prefix};
use crate::facts::inventory::MemberView;
use crate::facts::survey::{MemberState, Survey, SurveyedMember};
use crate::health::traces::conflicts;
use crate::plan::base::findings::{Findings, names_with_verb};
use crate::plan::base::input::{Creation, Input};
use crate::plan::rules::PlanRule;
use crate::site::member_args;
use crate::spec::model::Cluster;
use crate::units::{MemberName, Problem, fix, quorate};

/// Returns whether no declared host has a unit, process or data directory of its member.
pub fn hosts_are_empty(cluster: &Cluster, survey: &Survey<'_>) -> bool {
    survey.members.iter().all(|member| match member.status {
        MemberState::Absent { host } => conflicts(cluster, host).is_empty(),
        _ => false,
    })
}

/// Reclassifies as stopped a member that quorate created and that never served, because it only has to be started. It
/// can still join without data as long as the cluster has never heard from it. A member that has served has published
/// its client URLs, and the others list those permanently.
pub fn mark_never_served_as_stopped(cluster: &Cluster, survey: &mut Survey<'_>) {
    let never_joined = survey.names_where(|member| {
        let MemberState::NeverStarted { facts } = member.status else { return false };
        let entries = survey.serving_in_cluster().flat_map(|(_, etcd)| &etcd.members);
        let own: Vec<_> = entries.filter(|entry| entry.name == member.view.name.as_str()).collect();
        let has_never_published = !own.is_empty() && own.iter().all(|entry| entry.client_urls.is_empty());
        has_never_published && has_generated_args(cluster, member.view, &facts.args)
    });
    for member in &mut survey.members {
        if let MemberState::NeverStarted { facts } = member.status
            && never_joined.contains(&member.view.name)
        {
            member.status = MemberState::Stopped { facts };
        }
    }
}

/// Returns the cluster token in `args`, if quorate may have given it to this cluster.
fn own_token<'a>(cluster: &Cluster, args: &'a [String]) -> Option<&'a str> {
    let token = args.iter().find_map(|arg| arg.strip_prefix("--initial-cluster-token="));
    token.filter(|token| token.starts_with(&token_prefix(cluster)))
}

/// Returns whether the member has exactly the arguments that quorate would give it, apart from an undeclared compaction.
fn has_generated_args(cluster: &Cluster, view: &MemberView, args: &[String]) -> bool {
    // Each creation has its own token.
    let Some(token) = own_token(cluster, args) else { return false };
    let expected = |declared| {
        let mut spec = create_spec(cluster, declared, BTreeMap::new());
        token.clone_into(&mut spec.token);
        member_args(&spec).ok()
    };
    let is_default = |argument: &&String| {
        let name = argument.trim_start_matches('-').split('=').next().unwrap_or_default();
        compaction::is_undeclared(&cluster.settings) && compaction::OPTIONS.contains(&name)
    };
    let args: Vec<String> = args.iter().filter(|argument| !is_default(argument)).cloned().collect();
    cluster.runtime.is_managed()
        && cluster.present_member(&view.name).and_then(expected).is_some_and(|expected| expected == args)
}

/// Returns whether the members exist and only have to be started. Either a creation was interrupted before any member
/// served, or the whole cluster is down and every member has its data, whoever created it.
pub fn only_needs_start(cluster: &Cluster, survey: &Survey<'_>) -> bool {
    // A member that could not be queried may still be serving other clients.
    (cluster.runtime.is_managed() || survey.members.iter().all(SurveyedMember::has_data_on_disk))
        && !survey.members.iter().any(SurveyedMember::is_running_unseen)
        && survey.members.iter().any(|member| !matches!(member.status, MemberState::Absent { .. }))
        && survey.members.iter().any(|member| !matches!(member.status, MemberState::Silent { .. }))
        && survey.members.iter().all(|member| match member.status {
            MemberState::Absent { host } => conflicts(cluster, host).is_empty(),
            // A member with data is started as it is, however the spec has changed since.
            MemberState::Stopped { facts } | MemberState::Silent { facts, .. } if facts.data_dir.has_member => true,
            MemberState::NeverStarted { facts }
            | MemberState::Stopped { facts }
            | MemberState::Silent { facts, .. } => has_generated_args(cluster, member.view, &facts.args),
            MemberState::Serving { .. } | MemberState::HostUnknown { .. } => false,
        })
}

/// Returns whether a creation was interrupted before any member served, and the spec has changed since. Nothing was
/// ever written, so its members, identified by their token, are recreated.
pub fn created_from_older_spec(input: &Input<'_>, survey: &Survey<'_>) -> bool {
    let cluster = input.cluster;
    let is_ours = |args: &[String]| own_token(cluster, args).is_some();
    let differs = |member: &SurveyedMember<'_>| {
        member.facts().is_some_and(|facts| !has_generated_args(cluster, member.view, &facts.args))
    };
    cluster.runtime.is_managed()
        && input.creation == Creation::CutOff
        && survey.members.iter().any(differs)
        && survey.members.iter().all(|member| match member.status {
            MemberState::Absent { host } => conflicts(cluster, host).is_empty(),
            MemberState::NeverStarted { facts } => is_ours(&facts.args),
            MemberState::Silent { facts, .. } => is_ours(&facts.args) && member.is_starting_without_data(),
            MemberState::Stopped { .. } | MemberState::Serving { .. } | MemberState::HostUnknown { .. } => false,
        })
}

/// Returns the members of this cluster that the spec does not declare, identified by the token that quorate gave them.
fn renamed(cluster: &Cluster, survey: &Survey<'_>) -> Vec<MemberName> {
    let hosts = survey.members.iter().filter_map(|member| match member.status {
        MemberState::Absent { host } => Some(host),
        _ => None,
    });
    let beside = hosts.flat_map(|host| &host.beside).filter(|(_, token)| is_token_of(cluster, token));
    let names: BTreeSet<MemberName> = beside.filter_map(|(name, _)| name.parse().ok()).collect();
    names.into_iter().filter(|name| cluster.members.iter().all(|declared| declared.name != *name)).collect()
}

/// Refuses if no member has data although the cluster has served, according to the state directory or to rollback
/// points that a run left.
pub fn refuse_recreation(input: &Input<'_>, survey: &Survey<'_>, findings: &mut Findings) {
    let copied = survey.names_where(|member| member.data().is_some_and(|data| !data.rollback_points.is_empty()));
    let location = state_location(input);
    let state = location.display();
    let renamed = renamed(input.cluster, survey);
    let why = if !renamed.is_empty() {
        let subject = names_with_verb(&renamed, "has", "have");
        format!("{subject} data from this cluster next to the new members' directories (were the members renamed?)")
    } else if input.creation == Creation::Done {
        format!("the runs in {state} show that this cluster has served clients")
    } else if input.creation == Creation::Started {
        format!("a run in {state} was interrupted after it started the members, so they may have served clients")
    } else if input.creation == Creation::NotKnown
        && survey.members.iter().any(|member| matches!(member.status, MemberState::NeverStarted { .. }))
    {
        format!("the members already exist, and no run in {state} shows that they never served clients")
    } else if input.creation == Creation::NotReadable {
        format!("a run in {} is unreadable, so this cluster may have served clients", location.join("runs").display())
    } else if !copied.is_empty() {
        format!("{} rollback points from an earlier run", names_with_verb(&copied, "has", "have"))
    } else {
        return;
    };
    findings.rule(PlanRule::CreatedOnce).refuse(
        Problem::observed(format!("no member has any data, but {why}"))
            .expected("a new, empty cluster must not replace one that has served clients")
            .fix(fix!(
                "check that the data disks are mounted. If the data is lost, run ",
                quorate!("restore", "BACKUP"),
                ". For a new, empty cluster, choose another name, forget this one with ",
                quorate!("state", "rm", "NAME"),
                ", and move away everything that was created for the members"
            )),
    );
}

/// Adds a hint on how to start over, if a creation started members that never formed a cluster. They run with the old
/// spec's options, so correcting the spec alone does not help.
pub fn add_start_over_hint(input: &Input<'_>, survey: &Survey<'_>, findings: &mut Findings) {
    if input.creation != Creation::Started || survey.any_serving() {
        return;
    }
    for refusal in findings.refusals.iter_mut().filter(|refusal| refusal.is(PlanRule::MemberAnswers)) {
        refusal.extend_fix(format!(
            "; if this new cluster has never served a client, correct the spec, stop the members' processes, move \
             away everything that was created for them and {}/runs, and apply again",
            state_location(input).display()
        ));
    }
}

/// Returns the directory or URL that holds the cluster's runs.
fn state_location(input: &Input<'_>) -> std::path::PathBuf {
    match &input.cluster.shared_state {
        Some(shared) => shared.location.url().into(),
        None => input.state_dir.to_owned(),
    }
}
