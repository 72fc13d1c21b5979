//! The member list: does the cluster consist of exactly the members that are declared, and do they go by their names?

use std::collections::BTreeSet;

use crate::observe::inventory::ListedMember;
use crate::plan::checks::findings::{Findings, Words};
use crate::plan::rules::PlanRule;
use crate::plan::survey::{Standing, Survey, Surveyed};
use crate::spec::model::Cluster;
use crate::units::MemberName;

pub fn check(cluster: &Cluster, survey: &Survey<'_>, findings: &mut Findings) {
    if !lists_agree(survey) && survey.anybody_serves() {
        findings.refuse(
            PlanRule::MemberListAgreed,
            None,
            Words {
                seen: format!("members answer different member lists: {}", lists(survey)),
                must: "all members agree on who is a member".to_owned(),
                fix: "wait for the change of membership in progress, or see which member is cut off".to_owned(),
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
        listed_member(listed, &etcd.members, survey, findings);
    }
    duplicates(&etcd.members, findings);
    names(survey, &etcd.members, findings);
    missing(cluster, survey, &etcd.members, findings);
    if findings.refusals.len() == before {
        findings.pass(PlanRule::MemberListAgreed, format!("{} members, all declared, all agree", etcd.members.len()));
    }
}

fn lists(survey: &Survey<'_>) -> String {
    let list = |members: &[ListedMember]| {
        members.iter().map(|member| format!("{} {}", member.name, member.id)).collect::<Vec<_>>().join(", ")
    };
    let each = survey.serving().map(|(view, etcd)| format!("{} lists [{}]", view.name, list(&etcd.members)));
    each.collect::<Vec<_>>().join("; ")
}

/// Most lists are the same to the letter.
fn lists_agree(survey: &Survey<'_>) -> bool {
    let mut lists = survey.serving_together().map(|(_, etcd)| &etcd.members);
    let Some(first) = lists.next() else { return false };
    lists.filter(|other| *other != first).all(|other| identities(other) == identities(first))
}

fn identities(members: &[ListedMember]) -> BTreeSet<(u64, Vec<String>, bool)> {
    members.iter().map(|member| (member.id.0, member.peer_urls.clone(), member.is_learner)).collect()
}

fn listed_member(listed: &ListedMember, all: &[ListedMember], survey: &Survey<'_>, findings: &mut Findings) {
    let urls = listed.peer_urls.join(",");
    let known = survey.name_of(listed.id);
    // What is wrong with a declared member that does not serve is told by itself.
    let is_it = |member: &Surveyed<'_>| {
        member.etcd().is_none() && member.entry_in(all).is_some_and(|entry| entry.id == listed.id)
    };
    let stopped_one = known.is_none() && survey.members.iter().any(is_it);
    if listed.is_learner {
        findings.refuse(
            PlanRule::NoLearner,
            None,
            Words {
                seen: if listed.name.is_empty() {
                    format!("member {} at {urls} is a learner, which has never started", listed.id)
                } else {
                    format!("member {} ({}) at {urls} is a learner", listed.id, listed.name)
                },
                must: "membership is settled before a version changes: no learner in the list".to_owned(),
                fix: "promote it (`etcdctl member promote`) or remove it first".to_owned(),
            },
            None,
        );
    } else if listed.name.is_empty() {
        findings.refuse(
            PlanRule::MemberStarted,
            None,
            Words {
                seen: format!("member {} at {urls} was added and has never started", listed.id),
                must: "every member of the list has started: one that never answers keeps the cluster version from \
                       moving, and counts against quorum"
                    .to_owned(),
                fix: format!("start it, or remove it with `etcdctl member remove {}`", listed.id),
            },
            None,
        );
    } else if known.is_none() && !stopped_one && !shares_its_name(listed, all) {
        findings.refuse(
            PlanRule::MemberDeclared,
            None,
            Words {
                seen: format!(
                    "the cluster has a member {} ({}) at {urls} that the spec does not declare",
                    listed.name, listed.id
                ),
                must: "the spec declares every member of the cluster: all must be upgraded, all are asked at each gate"
                    .to_owned(),
                fix: if survey.has_quorum() {
                    format!(
                        "add a member block for {}; or, if it is not to be a member any more, remove it from the cluster",
                        listed.name
                    )
                } else {
                    format!(
                        "add a member block for {}: nobody can be removed without a quorum. Or start the members that are down \
                         by hand first, as their hosts do",
                        listed.name
                    )
                },
            },
            None,
        );
    }
}

/// Which of the two is declared cannot be told; that there are two is told by itself.
fn shares_its_name(listed: &ListedMember, all: &[ListedMember]) -> bool {
    all.iter().any(|other| other.id != listed.id && other.name == listed.name)
}

fn duplicates(members: &[ListedMember], findings: &mut Findings) {
    let mut seen = BTreeSet::new();
    for member in members.iter().filter(|member| !member.name.is_empty()) {
        if !seen.insert(&member.name) {
            findings.refuse(
                PlanRule::MemberNamesUnique,
                None,
                Words {
                    seen: format!(
                        "two members of the cluster are named {} ({})",
                        member.name,
                        with_name(members, &member.name)
                    ),
                    must: "each member has a name of its own: which one a host runs could only be guessed".to_owned(),
                    fix: "restart one of them with another --name".to_owned(),
                },
                None,
            );
        }
    }
}

/// Every step, message and instruction names a member by its label: under a wrong one the wrong host would be stopped.
fn names(survey: &Survey<'_>, members: &[ListedMember], findings: &mut Findings) {
    for member in &survey.members {
        let view = member.view;
        let Some(listed) = member.entry_in(members) else { continue };
        let own = listed.name.as_str();
        if own.is_empty() || own == view.name.as_str() {
            continue;
        }
        let taken = survey.members.iter().any(|member| member.view.name.as_str() == own);
        let fix = if taken {
            format!("{own} is another block of the spec: check the addresses of {} and {own}", view.name)
        } else if let Err(wrong) = own.parse::<MemberName>() {
            format!(
                "{wrong}: start the member with another --name (it changes nothing else), and label the block with that"
            )
        } else {
            format!("label the block \"{own}\", or correct its address")
        };
        findings.refuse(
            PlanRule::MemberNamed,
            Some(view),
            Words {
                seen: format!("the member that the spec calls {} is {own} ({}) to etcd", view.name, listed.id),
                must: "the label of a `member` block is the name that etcd knows the member by".to_owned(),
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

fn missing(cluster: &Cluster, survey: &Survey<'_>, members: &[ListedMember], findings: &mut Findings) {
    for declared in &cluster.members {
        let Some(surveyed) = survey.member(&declared.name) else {
            continue;
        };
        let is_listed = surveyed.entry_in(members).is_some();
        if !is_listed && matches!(surveyed.standing, Standing::Stopped { .. } | Standing::Serving { .. }) {
            findings.refuse(
                PlanRule::MemberListed,
                Some(surveyed.view),
                Words {
                    seen: format!("{} is not in the cluster's member list", declared.name),
                    must: "every declared member is a member of the cluster".to_owned(),
                    fix: "if it was removed on purpose, take it out of the spec; its data directory is of no use to \
                          the cluster any more"
                        .to_owned(),
                },
                None,
            );
        }
    }
}
