//! Checks that the leader rarely changes, and finds the member that makes it.

use std::time::Duration;

use super::cluster::require_serving_member;
use super::{Judged, NotMade, one};
use crate::erased::Order as _;
use crate::facts::inventory::Metrics;
use crate::facts::survey::Survey;
use crate::units::{MemberName, Problem, Span, Timestamp};

/// etcd's own alert fires at this many leader changes in [`ELECTION_WINDOW`].
pub(crate) const ELECTIONS_IN_WINDOW: u64 = 4;
const ELECTION_WINDOW: Duration = Duration::from_secs(15 * 60);
/// A rolling restart of five members causes fewer.
const MIN_ELECTIONS: u64 = 6;
/// A leader that waits this long for its disk misses five heartbeats at the default interval.
const STALL: Duration = Duration::from_millis(500);

/// The leader changes that one process has seen in a period.
#[derive(PartialEq, Eq, PartialOrd, Ord)]
struct Elections {
    changes: u64,
    period: Span,
}

/// The member that causes elections.
pub(crate) struct SlowMember<'a> {
    pub name: &'a MemberName,
    pub evidence: String,
}

/// Returns the leader changes of a process, if they are too many for its age.
fn frequent_elections(metrics: &Metrics, now: Timestamp) -> Option<Elections> {
    // The first leader that a process learns of also counts as a change.
    let changes = metrics.leader_changes.saturating_sub(1);
    let age = u64::try_from(now.unix_seconds()).ok()?.saturating_sub(metrics.started_at?);
    let is_frequent = changes.saturating_mul(ELECTION_WINDOW.as_secs()) >= ELECTIONS_IN_WINDOW.saturating_mul(age);
    (changes >= MIN_ELECTIONS && is_frequent).then_some(Elections { changes, period: Span::from_secs(age) })
}

/// Whether the process has seen enough leader changes for a burst of them.
pub(crate) fn may_have_burst(metrics: &Metrics) -> bool {
    metrics.leader_changes > MIN_ELECTIONS
}

/// Returns the leader changes that a process has logged in the last window, if they are too many. They hardly raise the
/// rate of one that has run for months.
fn burst(metrics: &Metrics, logged: &[i64], now: Timestamp) -> Option<Elections> {
    let started_at = i64::try_from(metrics.started_at?).ok()?;
    let since = (now - ELECTION_WINDOW).unix_seconds().max(started_at);
    let changes = logged.iter().filter(|at| **at >= since).count() as u64;
    let changes = changes.min(metrics.leader_changes.saturating_sub(1));
    (changes >= MIN_ELECTIONS).then_some(Elections { changes, period: ELECTION_WINDOW.into() })
}

/// Returns the metrics of all serving voters, or the first voter without any.
pub(crate) fn voters_metrics<'a>(survey: &Survey<'a>) -> Result<Vec<(&'a MemberName, &'a Metrics)>, &'a MemberName> {
    survey.serving_voters().map(|(view, etcd)| Ok((&view.name, etcd.metrics.as_deref().ok_or(&view.name)?))).collect()
}

/// Every voter must have seen the elections, so a repair that restarts one also ends the problem.
pub(crate) fn leader_stable(survey: &Survey<'_>, now: Timestamp) -> Judged {
    require_serving_member(survey)?;
    if survey.serving_voters().any(|(_, etcd)| etcd.revision.is_none()) {
        return Err(NotMade::not_applicable("etcd 2 does not count its elections"));
    }
    let voters =
        voters_metrics(survey).map_err(|name| NotMade::unknown(format!("the metrics of {name} cannot be read")))?;
    let too_many = |&(name, metrics): &(&MemberName, &Metrics)| {
        let logged = || Some(survey.member(name)?.host()?.vitals.elections.as_slice());
        frequent_elections(metrics, now).or_else(|| burst(metrics, logged()?, now))
    };
    let counts: Option<Vec<_>> = voters.iter().map(too_many).collect();
    one(counts.into_iter().flatten().max().map(|Elections { changes, period }| {
        Problem::new("the leader rarely changes", format!("there were {changes} leader changes in {period}"))
    }))
}

/// Blames a member by what only it can cause: its own disk stalls, or heartbeats that it sent late as the leader. The
/// members that time out and start elections are its victims.
pub(crate) fn slow_member<'a>(members: &[(&'a MemberName, &Metrics)]) -> Option<SlowMember<'a>> {
    let outlier = |count: &dyn Fn(&Metrics) -> u64| {
        let mut counts: Vec<(u64, &MemberName)> =
            members.iter().map(|(name, metrics)| (count(metrics), *name)).collect();
        counts.order();
        let (most, name) = counts.pop()?;
        (most > counts.last().map_or(0, |(next, _)| next.saturating_mul(3))).then_some((name, most))
    };
    if let Some((name, stalls)) = outlier(&|metrics| metrics.wal_fsync.count_above(STALL)) {
        let evidence = format!("{name}: {stalls} WAL syncs took more than {}", Span::from(STALL));
        return Some(SlowMember { name, evidence });
    }
    let (name, late) = outlier(&|metrics| metrics.late_heartbeats)?;
    Some(SlowMember { name, evidence: format!("{name}: it sent {late} heartbeats late as the leader") })
}
