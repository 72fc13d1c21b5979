//! The connections between the voters that respond.

use std::collections::BTreeSet;

use crate::plan::prelude::*;

/// Returns the pairs of voters that both report that they have no connection to the other.
pub(crate) fn broken<'a>(survey: &Survey<'a>) -> Vec<[&'a MemberName; 2]> {
    let voters = survey.serving_voters().filter_map(|(view, etcd)| {
        Some((&view.name, etcd.member_id, etcd.metrics.as_ref()?.active_peers.get(&etcd.member_id)?, &etcd.members))
    });
    let voters: Vec<_> = voters.collect();
    let mut links = Vec::new();
    for (index, (one, one_id, one_active, list)) in voters.iter().enumerate() {
        for (other, other_id, other_active, other_list) in &voters[index + 1..] {
            if !one_active.contains(other_id) && !other_active.contains(one_id) && list == other_list {
                links.push([*one, *other]);
            }
        }
    }
    links
}

/// Returns members without which all links work, those with the most broken links first. Quorum must not count on them.
pub(crate) fn at_fault(mut links: Vec<[&MemberName; 2]>) -> BTreeSet<&MemberName> {
    let mut members = BTreeSet::new();
    let degree = |links: &[[&MemberName; 2]], name: &MemberName| links.iter().filter(|it| it.contains(&name)).count();
    while let Some(&worst) = links.iter().flatten().max_by_key(|name| degree(&links, name)) {
        links.retain(|link| !link.contains(&worst));
        members.insert(worst);
    }
    members
}

/// Returns a serving member that has no connection to `member`, if that cannot be queried through the one endpoint.
pub(crate) fn misses<'a>(survey: &Survey<'a>, member: &SurveyedMember<'_>) -> Option<&'a MemberName> {
    survey.serving_voters().filter(|_| member.is_behind_endpoint()).find_map(|(view, etcd)| {
        let active = etcd.metrics.as_ref()?.active_peers.get(&etcd.member_id)?;
        (!active.contains(&member.entry_in(&etcd.members)?.id)).then_some(&view.name)
    })
}

pub(crate) fn describe([one, other]: &[&MemberName; 2]) -> String {
    format!("{one} and {other} cannot reach each other")
}

/// Refuses to disrupt a member, because the others might not form a quorum.
pub(super) fn check(survey: &Survey<'_>, path: &Transition, findings: &mut Findings) {
    for link in broken(survey).iter().filter(|_| !path.left.is_empty()) {
        findings.rule(PlanRule::PeerLinks).refuse(Finding {
            observed: describe(link),
            expected: "all voters must be connected before one is stopped, or the others may have no quorum",
            hint: "check the routes, firewalls and peer certificates between their hosts",
        });
    }
}
