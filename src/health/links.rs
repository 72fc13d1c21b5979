//! The connections between the voters.
//!
//! Each host dials the peer URLs of the others. etcd's own `etcd_network_active_peers` shows a connection that was closed or
//! rejected, but stays at 1 while packets are silently dropped, so it can only prove that a link is broken.

use std::collections::BTreeSet;

use super::cluster::{require_all_visible, require_serving_member};
use super::{Judged, NotMade};
use crate::facts::inventory::{Dial, DialOutcome, EtcdFacts, NO_HOST_ACCESS};
use crate::facts::survey::{MemberState, Survey, SurveyedMember};
use crate::facts::url_list;
use crate::facts::urls::host_of;
use crate::spec::capabilities::MemberAccess;
use crate::units::{MemberName, Problem};

/// Two members, in the order of the spec.
pub(crate) type Link<'a> = [&'a MemberName; 2];

/// Returns the pairs of serving voters that cannot reach each other.
pub(crate) fn broken<'a>(survey: &Survey<'a>) -> Vec<Link<'a>> {
    broken_among(survey, |member| is_serving_voter(survey, member))
}

/// Like [`broken`], with the members that run but do not respond. One that is held up on its host may not accept
/// connections either, which says nothing about the network.
pub(crate) fn broken_with_silent<'a>(survey: &Survey<'a>) -> Vec<Link<'a>> {
    broken_among(survey, |member| match member.status {
        MemberState::Silent { .. } => {
            let is_suspended = member.own_process().is_some_and(|process| process.suspended);
            !is_suspended && member.host().is_some_and(|host| host.vitals.limits.is_empty())
        }
        _ => is_serving_voter(survey, member),
    })
}

fn is_serving_voter(survey: &Survey<'_>, member: &SurveyedMember<'_>) -> bool {
    member.etcd().is_some_and(|etcd| !etcd.is_learner && Some(etcd.cluster_id) == survey.cluster_id())
}

fn broken_among<'a>(survey: &Survey<'a>, is_wanted: impl Fn(&SurveyedMember<'a>) -> bool) -> Vec<Link<'a>> {
    let has_evidence = |member: &&SurveyedMember<'a>| {
        member.has_process() && (active_peers(member).is_some() || member.host().is_some())
    };
    let members: Vec<_> = survey.members.iter().filter(|member| is_wanted(member)).filter(has_evidence).collect();
    // Most observations have nothing to pair up, and a cluster may have very many members.
    let is_suspect = |member: &SurveyedMember<'_>| {
        active_peers(member).is_some() || dials(member).any(|dial| dial.outcome.has_failed())
    };
    if !members.iter().any(|member| is_suspect(member)) {
        return Vec::new();
    }
    let mut links = Vec::new();
    for (index, one) in members.iter().enumerate() {
        for other in &members[index + 1..] {
            let is_disconnected = one.etcd().zip(other.etcd()).is_some_and(|(own, its)| are_disconnected(own, its));
            if failed_dial(one, other).or(failed_dial(other, one)).is_some() || is_disconnected {
                links.push([&one.view.name, &other.view.name]);
            }
        }
    }
    links
}

fn active_peers<'a>(member: &SurveyedMember<'a>) -> Option<&'a BTreeSet<crate::units::MemberId>> {
    active_peers_of(member.etcd()?)
}

fn active_peers_of(etcd: &EtcdFacts) -> Option<&BTreeSet<crate::units::MemberId>> {
    etcd.metrics.as_ref()?.active_peers.get(&etcd.member_id)
}

/// Whether each member reports a connection to every other. Where names resolve only inside containers, that is all there is.
pub(crate) fn are_reported(survey: &Survey<'_>) -> bool {
    let reports_all = |etcd: &EtcdFacts| {
        let mut others = etcd.members.iter().filter(|entry| entry.id != etcd.member_id);
        others.all(|other| active_peers_of(etcd).is_some_and(|peers| peers.contains(&other.id)))
    };
    survey.serving().all(|(_, etcd)| reports_all(etcd))
}

/// Whether both report that they have no connection to the other.
pub(crate) fn are_disconnected(own: &EtcdFacts, its: &EtcdFacts) -> bool {
    active_peers_of(own).is_some_and(|peers| !peers.contains(&its.member_id))
        && active_peers_of(its).is_some_and(|peers| !peers.contains(&own.member_id))
        && own.members == its.members
}

fn dials<'a>(from: &SurveyedMember<'a>) -> impl Iterator<Item = &'a Dial> + use<'a> {
    from.host().into_iter().flat_map(|host| &host.vitals.dials)
}

/// Returns a dial that failed, unless another URL of `to` was reached. A member that does not serve may not listen yet.
fn failed_dial<'a>(from: &SurveyedMember<'a>, to: &SurveyedMember<'_>) -> Option<&'a Dial> {
    let own = || dials(from).filter(|dial| dial.to == to.view.name);
    let counts =
        |dial: &Dial| dial.outcome.has_failed() && (dial.outcome != DialOutcome::Refused || to.etcd().is_some());
    if !own().all(counts) {
        return None;
    }
    own().next()
}

/// Whether a name in the URL of either end does not resolve at the other.
pub(crate) fn has_unresolved_name(survey: &Survey<'_>, [one, other]: Link<'_>) -> bool {
    let outcome = |from, to| Some(failed_dial(survey.member(from)?, survey.member(to)?)?.outcome);
    [outcome(one, other), outcome(other, one)].contains(&Some(DialOutcome::Unresolved))
}

/// Whether the member's process listens for peers only on its own host, and has therefore refused another.
pub(crate) fn listens_only_locally(survey: &Survey<'_>, member: &SurveyedMember<'_>) -> bool {
    let Some(facts) = member.facts().filter(|facts| !facts.environment_unread) else { return false };
    let mut failed = survey.members.iter().filter_map(|from| failed_dial(from, member));
    let is_local = |url: &String| host_of(url).is_some_and(url_list::is_loopback);
    failed.any(|dial| dial.outcome == DialOutcome::Refused)
        && url_list::urls(facts, url_list::LISTEN_PEER).iter().all(is_local)
}

/// Returns whether any other host could connect to the member's peer port, or `None` if none has tried.
pub(crate) fn is_reached(survey: &Survey<'_>, name: &MemberName) -> Option<bool> {
    let all = survey.members.iter().flat_map(dials).filter(|dial| dial.to == *name);
    all.filter(|dial| dial.outcome != DialOutcome::NotTried).map(|dial| dial.outcome == DialOutcome::Reached).max()
}

/// Returns members without which all links work, those with the most broken links first. Quorum must not count on them.
pub(crate) fn at_fault(mut links: Vec<Link<'_>>) -> BTreeSet<&MemberName> {
    let mut members = BTreeSet::new();
    let degree = |links: &[Link<'_>], name: &MemberName| links.iter().filter(|link| link.contains(&name)).count();
    while let Some(&worst) = links.iter().flatten().max_by_key(|name| degree(&links, name)) {
        links.retain(|link| !link.contains(&worst));
        members.insert(worst);
    }
    members
}

/// Returns a serving member that has no connection to `member`, if that cannot be queried through the one endpoint.
pub(crate) fn misses<'a>(survey: &Survey<'a>, member: &SurveyedMember<'_>) -> Option<&'a MemberName> {
    if !member.is_behind_endpoint() {
        return None;
    }
    survey.serving_voters().find_map(|(view, etcd)| {
        let active = etcd.metrics.as_ref()?.active_peers.get(&etcd.member_id)?;
        (!active.contains(&member.entry_in(&etcd.members)?.id)).then_some(&view.name)
    })
}

/// Returns what shows that the link is broken, for each direction in which a dial has failed.
pub(crate) fn evidence(survey: &Survey<'_>, [one, other]: Link<'_>) -> Vec<String> {
    let describe = |(from, to): (&MemberName, &MemberName)| {
        let Dial { url, outcome, .. } = failed_dial(survey.member(from)?, survey.member(to)?)?;
        Some(format!("{from} cannot connect to {to} at {url}: {outcome}"))
    };
    let dials: Vec<String> = [(one, other), (other, one)].into_iter().filter_map(describe).collect();
    if dials.is_empty() { vec![format!("etcd_network_active_peers is 0 on both {one} and {other}")] } else { dials }
}

pub(crate) fn connected(survey: &Survey<'_>) -> Judged {
    require_serving_member(survey)?;
    require_all_visible(survey)?;
    let problem = |[one, other]: Link<'_>| {
        Problem::new("all voters are connected", format!("{one} and {other} cannot reach each other"))
            .about(format!("{one} {other}"))
            .fix("check the routes, firewalls and peer certificates between their hosts")
    };
    let problems: Vec<Problem> = broken(survey).into_iter().map(problem).collect();
    if !problems.is_empty() {
        return Ok(problems);
    }
    for member in &survey.members {
        let name = &member.view.name;
        if member.view.access() == MemberAccess::EtcdApi {
            return Err(NotMade::not_applicable(NO_HOST_ACCESS));
        } else if member.host().is_none() {
            return Err(NotMade::unknown(format!("the links of {name} cannot be tried without its host")));
        } else if dials(member).any(|dial| dial.outcome == DialOutcome::NotTried) {
            return Err(NotMade::unknown(format!(
                "the host of {name} has neither bash nor curl, or cannot dial from the network of its container"
            )));
        }
    }
    Ok(Vec::new())
}
