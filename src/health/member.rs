//! Checks that one member exists, runs and responds.

use std::collections::BTreeSet;

use super::{Judged, NotMade, links, one, traces};
use crate::facts::inventory::{EtcdFacts, FailureKind, HostFacts, MemberFacts, NO_HOST_ACCESS};
use crate::facts::survey::{MemberState, Survey, SurveyedMember};
use crate::spec::capabilities::MemberAccess;
use crate::spec::model::Cluster;
use crate::units::{ConstFix, Fix, Problem, const_fix, fix, quorate};

pub(crate) const NOT_RUNNING: &str = "it is not running";

/// The hint for a member that has another cluster's data.
pub(crate) const FOREIGN_DATA_HINT: ConstFix = const_fix!(
    "find and restore the member's own data directory, or correct `data-dir`. If its data is lost, replace the \
     member with ",
    quorate!("apply", "-replace=NAME")
);

pub(crate) fn host<'a>(member: &SurveyedMember<'a>) -> Result<&'a HostFacts, NotMade> {
    member.host().ok_or_else(|| match member.view.failure.kind {
        _ if member.view.access() == MemberAccess::EtcdApi => NotMade::not_applicable(NO_HOST_ACCESS),
        FailureKind::HostDenied => NotMade::unknown("quorate has no access to its host"),
        _ => NotMade::unknown("its host is unreachable"),
    })
}

pub(crate) fn facts<'a>(member: &SurveyedMember<'a>) -> Result<&'a MemberFacts, NotMade> {
    host(member)?;
    member.facts().ok_or_else(|| NotMade::unknown("the member was not found on its host"))
}

pub(crate) fn etcd<'a>(member: &SurveyedMember<'a>) -> Result<&'a EtcdFacts, NotMade> {
    can_query(member)?;
    member.etcd().ok_or_else(|| no_response(member))
}

/// Fails if the member was not found, or the one endpoint does not lead to it.
pub(super) fn can_query(member: &SurveyedMember<'_>) -> Result<(), NotMade> {
    match member.status {
        MemberState::HostUnknown { why } if member.is_behind_endpoint() => Err(NotMade::not_applicable(why)),
        _ if member.view.access() == MemberAccess::EtcdApi => Ok(()),
        _ => facts(member).map(drop),
    }
}

/// Returns why there is no response from a member.
pub(crate) fn no_response(member: &SurveyedMember<'_>) -> NotMade {
    if matches!(member.status, MemberState::Stopped { .. } | MemberState::NeverStarted { .. }) {
        return NotMade::not_applicable(NOT_RUNNING);
    }
    NotMade::unknown(match &member.view.failure.kind {
        FailureKind::Tunnel => "SSH does not forward to its client port",
        FailureKind::Denied { .. } => "etcd denied access",
        FailureKind::Tls => "there is no TLS connection to etcd",
        kind if kind.is_not_asked() => "etcd was not queried",
        _ => "etcd does not respond",
    })
}

pub(crate) fn host_reachable(member: &SurveyedMember<'_>) -> Judged {
    match member.status {
        _ if member.view.access() == MemberAccess::EtcdApi => Err(NotMade::not_applicable(NO_HOST_ACCESS)),
        MemberState::HostUnknown { why } => {
            let hint = "make the host reachable over `ssh` with the spec's connection settings";
            one(Some(Problem::new("its host is reachable", why).fix(hint).with_hints(&member.view.failure.hints)))
        }
        _ => Ok(Vec::new()),
    }
}

pub(crate) fn found(cluster: &Cluster, member: &SurveyedMember<'_>) -> Judged {
    let host = host(member)?;
    one(matches!(member.status, MemberState::Absent { .. }).then(|| {
        let hint = traces::unreadable_member_hint(host).map_or_else(|| missing_member_hint(cluster, host), Fix::from);
        Problem::new("the member exists on its host", traces::describe_missing_member(cluster, host)).fix(hint)
    }))
}

fn missing_member_hint(cluster: &Cluster, host: &HostFacts) -> Fix {
    let units: BTreeSet<&str> = host.processes.iter().filter_map(|process| process.unit.as_deref()).collect();
    if units.len() == 1
        && !cluster.runtime.is_managed()
        && let Some(unit) = units.first()
    {
        return fix!(
            "if that is the member, set unit = \"{unit}\" in the `runtime` block, or in its `member` block if \
             members run under different units"
        );
    }
    fix!(
        "check the member's address and the `runtime` block (unit name, directory). If members run under \
         different units, set `unit` in each `member` block. If the member is lost, run ",
        quorate!("apply", "-replace=NAME")
    )
}

pub(crate) fn has_data(member: &SurveyedMember<'_>) -> Judged {
    facts(member)?;
    if member.etcd().is_none() && host(member)?.vitals.is_data_hidden {
        return Err(NotMade::unknown("quorate's account is not allowed to read its data directory"));
    }
    let MemberState::NeverStarted { facts } = member.status else { return Ok(Vec::new()) };
    let observed = format!("the member is configured, but has no data in {}", facts.data_dir.path);
    one(Some(Problem::new("the member has its data", observed).fix(fix!(
        "check data-dir, and check that its disk is mounted. If the data is lost, replace the member: ",
        quorate!("apply", format!("-replace={}", member.view.name)),
        ". If it has never run because a creation failed, revert any spec changes made since and apply again"
    ))))
}

pub(crate) fn running(member: &SurveyedMember<'_>) -> Judged {
    let host = host(member)?;
    let facts = facts(member)?;
    if member.has_process() {
        return Ok(Vec::new());
    }
    let state = host.service().map(|service| format!("; {}", service.describe_stopped())).unwrap_or_default();
    let ended = host.ended.as_ref().map(|ended| format!(": {ended}")).unwrap_or_default();
    let program = if facts.has_binary_on_host() { &facts.binary.path } else { "etcd" };
    one(Some(Problem::new("the member is running", format!("no {program} process is running{ended}{state}"))))
}

pub(crate) fn responds(survey: &Survey<'_>, member: &SurveyedMember<'_>) -> Judged {
    // Behind one endpoint, only the metrics of the member that answers show that another is down.
    if let Some(witness) = links::misses(survey, member) {
        let observed = format!("{witness} has no connection to it");
        return one(Some(Problem::new("the member is connected to its peers", observed)));
    }
    can_query(member)?;
    let failure = &member.view.failure;
    match member.status {
        MemberState::Serving { .. } => Ok(Vec::new()),
        _ if member.denial().is_some() => Ok(Vec::new()),
        MemberState::HostUnknown { why } if failure.kind != FailureKind::Tunnel => {
            let problem = Problem::new("the member responds at its client URL", why);
            one(Some(
                problem.fix("check that it runs, its `client_url`, and the `client` block").with_hints(&failure.hints),
            ))
        }
        MemberState::Silent { why, facts, kind: FailureKind::NoAnswer | FailureKind::Tls } => {
            one(Some(silence(survey, member, why, facts).with_hints(&failure.hints)))
        }
        _ => Err(no_response(member)),
    }
}

fn silence(survey: &Survey<'_>, member: &SurveyedMember<'_>, why: &str, facts: &MemberFacts) -> Problem {
    let expected = "a running member responds";
    let observed = format!("the process of {} is running, but etcd does not respond: {why}", member.view.name);
    // A member that returns with its data from before a restore tries to reach a cluster that no longer exists.
    if let (Some(own), Some(live)) = (facts.data_dir.cluster_id, survey.cluster_id())
        && own != live
    {
        let observed =
            format!("{observed}; its data belongs to cluster {own}, but the serving members belong to cluster {live}");
        return Problem::new(expected, observed).fix(FOREIGN_DATA_HINT());
    }
    let urls = facts.option("listen-client-urls").map_or("not set", |option| option.value.as_str());
    Problem::new(expected, observed)
        .fix(format!("check its log, its listen-client-urls ({urls}) and the `client` block of the spec"))
}

/// Checks that a request could be sent to the member.
pub(crate) fn queried(member: &SurveyedMember<'_>) -> Judged {
    can_query(member)?;
    let name = &member.view.name;
    let kind = &member.view.failure.kind;
    let observed = match member.status {
        MemberState::Silent { why, .. } if kind.is_not_asked() => {
            format!("the process of {name} is running, but {why}")
        }
        MemberState::HostUnknown { why } if *kind == FailureKind::Tunnel => why.to_owned(),
        MemberState::Stopped { .. } | MemberState::NeverStarted { .. } => return Err(no_response(member)),
        _ => return Ok(Vec::new()),
    };
    one(Some(Problem::new("a running member can be queried", observed).fix(query_failure_hint(member))))
}

/// Returns the hint for a member that could not be queried, based on the reason.
pub(crate) fn query_failure_hint(member: &SurveyedMember<'_>) -> Fix {
    let failure = &member.view.failure;
    let hint = if !failure.hints.is_empty() {
        return Fix::join(&failure.hints, "; ");
    } else if failure.kind == FailureKind::FileMissing {
        "correct the path (in the `client` block, if it is set there), or create the file"
    } else if member.host().is_some_and(|host| host.unprivileged) {
        "give quorate read access to the file (`become = \"sudo\"` in the `connection` block), or set a dedicated \
         certificate in the `client` block"
    } else {
        "correct that file or URL, in the member's configuration or in the `client` block"
    };
    hint.into()
}

pub(crate) fn authorized(member: &SurveyedMember<'_>) -> Judged {
    let Some((error, hints)) = member.denial() else { return etcd(member).map(|_| Vec::new()) };
    let problem = Problem::new("the member accepts quorate's requests", error);
    one(Some(
        problem.fix("set `user` and `password` in the `client` block to a user with the root role").with_hints(hints),
    ))
}

/// A denied request for its health or its alarms is recorded as ill health, so that no gate passes on it.
pub(crate) fn is_health_denied(etcd: &EtcdFacts) -> bool {
    etcd.denied.is_some() && etcd.unhealthy.is_some()
}

pub(crate) fn healthy(member: &SurveyedMember<'_>) -> Judged {
    let etcd = etcd(member)?;
    if is_health_denied(etcd) {
        return Err(NotMade::unknown("etcd denied access"));
    }
    // Members report themselves unhealthy while an alarm is active, and the alarm is a problem of its own.
    if !etcd.alarms.is_empty() {
        return one(None);
    }
    let fix = if etcd.has_timed_out() {
        "check its log, and the load of its host, the network and this machine"
    } else {
        "check its log, and fix the cause"
    };
    one(etcd
        .describe_ill_health()
        .map(|complaint| Problem::new("the member is healthy", format!("{} {complaint}", member.view.name)).fix(fix)))
}
