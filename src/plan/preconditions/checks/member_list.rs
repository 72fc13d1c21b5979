//! Refuses unless the cluster's member list matches the declared members and their names.

use std::collections::BTreeSet;

use crate::facts::survey::{MemberState, Survey};
use crate::health::member_list;
use crate::plan::base::findings::Findings;
use crate::plan::rules::PlanRule;

pub fn check(survey: &Survey<'_>, findings: &mut Findings) {
    let expected = "all members must report the same member list";
    findings.require(PlanRule::MemberListAgreed, None, member_list::agreed(survey), expected);
    let Some(list) = survey.agreed_list() else { return };
    let before = findings.refusals.len();
    check_entries(survey, findings);
    let expected = "each member must have a unique name, or quorate cannot tell which one a host runs";
    findings.require(PlanRule::MemberNamesUnique, None, member_list::names_unique(survey), expected);
    for member in &survey.members {
        let expected = "the label of a `member` block must be the member's name in etcd";
        findings.require(PlanRule::MemberNamed, Some(member.view), member_list::named(survey, member), expected);
    }
    for member in &survey.members {
        if matches!(member.status, MemberState::Stopped { .. } | MemberState::Serving { .. }) {
            let expected = "every declared member must be in the cluster's member list";
            findings.require(PlanRule::MemberListed, Some(member.view), member_list::listed(survey, member), expected);
        }
    }
    if findings.refusals.len() == before {
        findings.pass(PlanRule::MemberListAgreed, format!("{} members, all declared, all agree", list.len()));
    }
}

/// Refuses once for each entry, by the first check that it fails.
fn check_entries(survey: &Survey<'_>, findings: &mut Findings) {
    // If only learners respond, their list may predate a promotion, and a voter has to be started first.
    let learners =
        if survey.serving_voters().next().is_some() { member_list::no_learner(survey) } else { Ok(Vec::new()) };
    let checks = [
        (PlanRule::NoLearner, learners, "the member list must have no learners before the version changes"),
        (
            PlanRule::MemberStarted,
            member_list::started(survey),
            "every listed member must have started; one that never responds blocks the cluster version from advancing \
             and counts against quorum",
        ),
        (
            PlanRule::MemberDeclared,
            member_list::declared(survey),
            "the spec must declare every member, because all of them are upgraded and checked at each gate",
        ),
    ];
    let mut refused = BTreeSet::new();
    for (rule, judged, expected) in checks {
        for problem in judged.unwrap_or_default() {
            if refused.insert(problem.subject.clone()) {
                findings.rule(rule).refuse(problem.expected(expected));
            }
        }
    }
}
