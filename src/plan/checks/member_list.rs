//! Checks that the cluster's member list matches the declared members and their names.

use std::collections::BTreeSet;

use crate::facts::inventory::ListedMember;
use crate::plan::prelude::*;

pub fn check(cluster: &Cluster, survey: &Survey<'_>, findings: &mut Findings) {
    if !lists_agree(survey) && survey.any_serving() {
        findings.rule(PlanRule::MemberListAgreed).refuse(Finding {
            observed: format!("members report different member lists: {}", describe_lists(survey)),
            expected: "all members must report the same member list",
            hint: "wait for the membership change to finish, or check whether a member is partitioned from the others",
        });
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
        findings.rule(PlanRule::NoLearner).refuse(Finding {
            observed: if listed.name.is_empty() {
                format!("member {} at {urls} is a learner that has never started", listed.id)
            } else {
                format!("member {} ({}) at {urls} is a learner", listed.id, listed.name)
            },
            expected: "the member list must have no learners before the version changes",
            hint: "promote the learner (`etcdctl member promote`) or remove it",
        });
    } else if listed.name.is_empty() {
        findings.rule(PlanRule::MemberStarted).refuse(Finding {
            observed: format!("member {} at {urls} was added but has never started", listed.id),
            expected: "every listed member must have started; one that never responds blocks the cluster version from \
                       advancing and counts against quorum",
            hint: format!("start it, or remove it with `etcdctl member remove {}`", listed.id),
        });
    } else if known.is_none() && !is_declared_but_down && !shares_its_name(listed, all) {
        findings.rule(PlanRule::MemberDeclared).refuse(Finding {
            observed: format!(
                "the cluster has a member {} ({}) at {urls} that the spec does not declare",
                listed.name, listed.id
            ),
            expected: "the spec must declare every member, because all of them are upgraded and checked at each gate",
            hint: if survey.has_quorum() {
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
        });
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
            findings.rule(PlanRule::MemberNamesUnique).refuse(Finding {
                observed: format!(
                    "two members of the cluster are named {} ({})",
                    member.name,
                    with_name(members, &member.name)
                ),
                expected: "each member must have a unique name, or quorate cannot tell which one a host runs",
                hint: "restart one of them with a different --name",
            });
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
        findings.rule(PlanRule::MemberNamed).member(view).refuse(Finding {
            observed: format!("the member labeled {} in the spec is named {own} ({}) in etcd", view.name, listed.id),
            expected: "the label of a `member` block must be the member's name in etcd",
            hint: fix,
        });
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
        if !is_listed && matches!(surveyed.status, MemberState::Stopped { .. } | MemberState::Serving { .. }) {
            findings.rule(PlanRule::MemberListed).member(surveyed.view).refuse(Finding {
                observed: format!("{} is not in the cluster's member list", declared.name),
                expected: "every declared member must be in the cluster's member list",
                hint: format!(
                    "if it was removed on purpose, set state = \"absent\" in its block. To add it again without its \
                     old data, run `quorate apply -replace={}`",
                    declared.name
                ),
            });
        }
    }
}
