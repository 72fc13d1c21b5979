//! Checks that a member has really moved. The host at its new address may only have a copy, as from a disk's snapshot.

use crate::facts::inventory::{DialOutcome, HostAddresses, ListedMember, MovedData};
use crate::facts::survey::{Survey, SurveyedMember};
use crate::health::address::Locator;
use crate::plan::base::findings::Findings;
use crate::plan::rules::PlanRule;
use crate::units::{Problem, fix, quorate};

/// Checks the members whose entry in the member list the plan changes.
pub(super) fn check(
    locator: Locator<'_>,
    survey: &Survey<'_>,
    is_changed: impl Fn(&SurveyedMember<'_>) -> bool,
    findings: &mut Findings,
) {
    for member in survey.members.iter().filter(|member| is_changed(member)) {
        let (Some(moved), Some(entry)) = (locator.new_address(member), locator.entry(member)) else { continue };
        let name = &member.view.name;
        let data = locator.inventory.addresses.get(name).and_then(|addresses| addresses.moved_data);
        let replace = quorate!("apply", format!("-replace={name}"));
        let problem = if runs_at_old_address(locator, survey, member, entry) {
            let observed =
                format!("{name} still runs at {}, and the host at {} has a copy of it", moved.from, moved.to);
            Problem::observed(observed).fix(fix!(
                "to keep the member where it is, declare its old address again. To give the new host the cluster's current \
                 data in its place, run ",
                replace
            ))
        } else if let Some(MovedData::LacksEntries(count)) = data {
            let observed = format!("the data at {} lacks {count} raft entries that {name} has acknowledged", moved.to);
            Problem::observed(observed)
                .fix(fix!("copy its data again while it is stopped, or give it the cluster's data with ", replace))
        } else if data == Some(MovedData::Unreadable) {
            Problem::observed(format!("the WAL of {name} at {} cannot be read, so it may not be current", moved.to))
                .fix(fix!("check that its data was copied whole, or give it the cluster's data with ", replace))
        } else {
            continue;
        };
        let expected = "a member must have left its old address, with its current data, before the member list changes";
        findings.rule(PlanRule::MemberHasMoved).member(member.view).refuse(problem.expected(expected));
    }
}

/// Whether the peers have a connection to this member's ID that cannot be one to the declared host.
fn runs_at_old_address(
    locator: Locator<'_>,
    survey: &Survey<'_>,
    member: &SurveyedMember<'_>,
    entry: &ListedMember,
) -> bool {
    let peers = || survey.members.iter().filter(|peer| peer.view.name != member.view.name);
    let mut metrics = peers().filter_map(|peer| peer.etcd()?.metrics.as_ref()).peekable();
    let are_connections_known = metrics.peek().is_some();
    let is_connected = metrics.any(|metrics| metrics.active_peers.values().any(|active| active.contains(&entry.id)));

    let dials = peers().filter_map(SurveyedMember::host).flat_map(|host| &host.vitals.dials);
    let outcomes: Vec<_> = dials.filter(|dial| entry.peer_urls.contains(&dial.url)).map(|dial| dial.outcome).collect();
    let is_reached = outcomes.contains(&DialOutcome::Reached);
    let was_dialed = outcomes.iter().any(|outcome| *outcome != DialOutcome::NotTried);

    // A process on a host with both addresses answers at the old one itself. One that keeps crashing answers nowhere.
    let may_answer_itself = match locator.on_host(member) {
        HostAddresses::OnlyDeclared => false,
        HostAddresses::Unknown => member.etcd().is_some(),
        HostAddresses::BothOnOneInterface | HostAddresses::OnSeparateInterfaces => member.has_process(),
    };
    if may_answer_itself {
        return false;
    }
    match (was_dialed, are_connections_known) {
        // Another service may have got the old address, and a connection outlasts its peer by some seconds.
        (true, true) => is_reached && is_connected,
        (true, false) => is_reached,
        (false, _) => is_connected && !member.has_process(),
    }
}
