//! Checks that the cluster's member list matches the declared members and their names.

use std::collections::BTreeSet;

use crate::observe::inventory::ListedMember;
use crate::plan::checks::findings::{Findings, RefusalText};
use crate::plan::rules::PlanRule;
use crate::plan::survey::{MemberState, Survey, SurveyedMember};
use crate::spec::model::Cluster;
use crate::units::MemberName;

pub fn check(cluster: &Cluster, survey: &Survey<'_>, findings: &mut Findings) {
    if !lists_agree(survey) && survey.any_serving() {
        findings.refuse(
            PlanRule::MemberListAgreed,
            None,
            RefusalText {
                seen: format!("members report different member lists: {}", describe_lists(survey)),
                must: "all members must report the same member list".to_owned(),
                fix: "wait for the membership change to finish, or check whether a member is partitioned from the \
                     others"
                    .to_owned(),
            },
            None,
        );
        return;
    }
    let Some((_, etcd)) = survey.serving().next() else {
        return;
    };
    let before = findings.refusals.len();
    for listed in &etcd.members {
        check_listed_member(listed, &etcd.members, survey, findings);
    }
    check_duplicate_names(&etcd.members, findings);
    check_labels(survey, &etcd.members, findings);
    check_all_listed(cluster, survey, &etcd.members, findings);
    if findings.refusals.len() == before {
        findings.pass(PlanRule::MemberListAgreed, format!("{} members, all declared, all agree", etcd.members.len()));
    }
}

fn describe_lists(survey: &Survey<'_>) -> String {
    let list = |members: &[ListedMember]| {
        members.iter().map(|member| format!("{} {}", member.name, member.id)).collect::<Vec<_>>().join(", ")
    };
    let per_member = survey.serving().map(|(view, etcd)| format!("{} lists [{}]", view.name, list(&etcd.members)));
    per_member.collect::<Vec<_>>().join("; ")
}

/// Returns whether all members report the same membership. Most lists are identical, so that is tested first.
fn lists_agree(survey: &Survey<'_>) -> bool {
    let mut reported = survey.serving_in_cluster().map(|(_, etcd)| &etcd.members);
    let Some(first) = reported.next() else { return false };
    reported.filter(|other| *other != first).all(|other| identities(other) == identities(first))
}

fn identities(members: &[ListedMember]) -> BTreeSet<(u64, Vec<String>, bool)> {
    members.iter().map(|member| (member.id.0, member.peer_urls.clone(), member.is_learner)).collect()
}

fn check_listed_member(listed: &ListedMember, all: &[ListedMember], survey: &Survey<'_>, findings: &mut Findings) {
    let urls = listed.peer_urls.join(",");
    let known = survey.name_of(listed.id);
    // A declared member that is not serving is reported separately.
    let is_match = |member: &SurveyedMember<'_>| {
        member.etcd().is_none() && member.entry_in(all).is_some_and(|entry| entry.id == listed.id)
    };
    let is_declared_but_down = known.is_none() && survey.members.iter().any(is_match);
    // If only learners respond, their list may predate a promotion, and a voter has to be started first.
    if listed.is_learner && survey.serving_voters().next().is_some() {
        findings.refuse(
            PlanRule::NoLearner,
            None,
            RefusalText {
                seen: if listed.name.is_empty() {
                    format!("member {} at {urls} is a learner that has never started", listed.id)
                } else {
                    format!("member {} ({}) at {urls} is a learner", listed.id, listed.name)
                },
                must: "the member list must have no learners before the version changes".to_owned(),
                fix: "promote the learner (`etcdctl member promote`) or remove it".to_owned(),
            },
            None,
        );
    } else if listed.name.is_empty() {
        findings.refuse(
            PlanRule::MemberStarted,
            None,
            RefusalText {
                seen: format!("member {} at {urls} was added but has never started", listed.id),
                must: "every listed member must have started; one that never responds blocks the cluster version from \
                     advancing and counts against quorum"
                    .to_owned(),
                fix: format!("start it, or remove it with `etcdctl member remove {}`", listed.id),
            },
            None,
        );
    } else if known.is_none() && !is_declared_but_down && !shares_its_name(listed, all) {
        findings.refuse(
            PlanRule::MemberDeclared,
            None,
            RefusalText {
                seen: format!(
                    "the cluster has a member {} ({}) at {urls} that the spec does not declare",
                    listed.name, listed.id
                ),
                must: "the spec must declare every member, because all of them are upgraded and checked at each gate"
                    .to_owned(),
                fix: if survey.has_quorum() {
                    format!(
                        "add a member block for {}. To remove it from the cluster, set state = \"absent\" in that block",
                        listed.name
                    )
                } else {
                    format!(
                        "add a member block for {}. Removing it needs a quorum, so for that, first start the stopped \
                         members by hand, the way their hosts normally do",
                        listed.name
                    )
                },
            },
            None,
        );
    }
}

/// Returns whether another member has the same name. It is then unclear which one is declared, and the duplicate is
/// reported separately.
fn shares_its_name(listed: &ListedMember, all: &[ListedMember]) -> bool {
    all.iter().any(|other| other.id != listed.id && other.name == listed.name)
}

fn check_duplicate_names(members: &[ListedMember], findings: &mut Findings) {
    let mut seen = BTreeSet::new();
    for member in members.iter().filter(|member| !member.name.is_empty()) {
        if !seen.insert(&member.name) {
            findings.refuse(
                PlanRule::MemberNamesUnique,
                None,
                RefusalText {
                    seen: format!(
                        "two members of the cluster are named {} ({})",
                        member.name,
                        with_name(members, &member.name)
                    ),
                    must: "each member must have a unique name, or quorate cannot tell which one a host runs"
                        .to_owned(),
                    fix: "restart one of them with a different --name".to_owned(),
                },
                None,
            );
        }
    }
}

/// Checks that each block's label is the member's name in etcd. Steps, messages and hints identify members by label, so
/// a wrong label could get the wrong host stopped.
fn check_labels(survey: &Survey<'_>, members: &[ListedMember], findings: &mut Findings) {
    for member in &survey.members {
        let view = member.view;
        let Some(listed) = member.entry_in(members) else { continue };
        let own = listed.name.as_str();
        if own.is_empty() || own == view.name.as_str() {
            continue;
        }
        let taken = survey.members.iter().any(|member| member.view.name.as_str() == own);
        let fix = if taken {
            format!("the spec has another block labeled {own}, so check the addresses of {} and {own}", view.name)
        } else if let Err(error) = own.parse::<MemberName>() {
            format!(
                "{error}: restart the member with a different --name (this changes nothing else), and use that name \
                 as the block's label"
            )
        } else {
            format!("label the block \"{own}\", or correct its address")
        };
        findings.refuse(
            PlanRule::MemberNamed,
            Some(view),
            RefusalText {
                seen: format!("the member labeled {} in the spec is named {own} ({}) in etcd", view.name, listed.id),
                must: "the label of a `member` block must be the member's name in etcd".to_owned(),
                fix,
            },
            None,
        );
    }
}

fn with_name(members: &[ListedMember], name: &str) -> String {
    let named = members.iter().filter(|member| member.name == name);
    named.map(|member| format!("{} at {}", member.id, member.peer_urls.join(","))).collect::<Vec<_>>().join(", ")
}

fn check_all_listed(cluster: &Cluster, survey: &Survey<'_>, members: &[ListedMember], findings: &mut Findings) {
    for declared in &cluster.members {
        let Some(surveyed) = survey.member(&declared.name) else {
            continue;
        };
        let is_listed = surveyed.entry_in(members).is_some();
        if !is_listed && matches!(surveyed.standing, MemberState::Stopped { .. } | MemberState::Serving { .. }) {
            findings.refuse(
                PlanRule::MemberListed,
                Some(surveyed.view),
                RefusalText {
                    seen: format!("{} is not in the cluster's member list", declared.name),
                    must: "every declared member must be in the cluster's member list".to_owned(),
                    fix: format!(
                        "if it was removed on purpose, set state = \"absent\" in its block. To add it again without \
                         its old data, run `quorate apply -replace={}`",
                        declared.name
                    ),
                },
                None,
            );
        }
    }
}
