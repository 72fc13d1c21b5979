//! Checks that quorum is really lost and that the survivor can be forced, and states what the recovery may lose.

use std::borrow::Cow;
use std::collections::{BTreeMap, BTreeSet};

use super::RecoveryRequest;
use super::survivor::Survivor;
use crate::erased::CollectMap as _;
use crate::facts::inventory::{EtcdFacts, FailureKind};
use crate::facts::pod::PodTroubleKind;
use crate::facts::redaction::is_redacted;
use crate::facts::survey::{MemberState, Survey, SurveyedMember};
use crate::facts::urls::host_of;
use crate::health::capacity::DISK_HEADROOM;
use crate::plan::base::findings::Findings;
use crate::plan::base::input::Input;
use crate::plan::preconditions::checks::hosts::check_certificate_files;
use crate::plan::preconditions::checks::{health, restart, safe_start};
use crate::plan::preconditions::preparation::settings::at_start;
use crate::plan::rules::PlanRule;
use crate::spec::model::Member;
use crate::units::{Fix, Problem, fix, listed, quorate};

/// The voters of the cluster that has lost its quorum.
pub struct Voters {
    /// The peer URLs of each voter, by name. They may be unknown.
    urls: BTreeMap<String, Vec<String>>,
    pub quorum: usize,
}

/// Returns whether the member serves with a quorum. An alarm makes a member unhealthy without costing it its leader.
pub fn has_quorum(etcd: &EtcdFacts) -> bool {
    !etcd.is_learner && etcd.leader.is_some() && (etcd.unhealthy.is_none() || !etcd.alarms.is_empty())
}

/// The survivor of an unfinished recovery may be serving alone, and the members that were joining it have only part of
/// its data.
pub fn check_forced_is_known(survey: &Survey<'_>, request: &RecoveryRequest, findings: &mut Findings) {
    let forced = request.forced.as_ref().filter(|name| !request.lost.contains(name));
    let Some(member) = forced.and_then(|name| survey.member(name)).filter(|member| member.host().is_none()) else {
        return;
    };
    let name = &member.view.name;
    findings.rule(PlanRule::HostReachable).member(member.view).refuse(
        Problem::observed(format!("the unfinished recovery started from {name}, whose host is unreachable"))
            .expected("a recovery continues from the same member, which may have accepted writes")
            .fix(format!("make that host reachable. If it is gone, run the command again with -lost={name}")),
    );
}

/// A member that an unfinished recovery has forced has a quorum of one, and still has to be restarted.
pub fn is_quorum_lost(survey: &Survey<'_>, request: &RecoveryRequest, findings: &mut Findings) -> bool {
    let mut serving = survey.serving().filter(|(view, _)| request.forced.as_ref() != Some(&view.name));
    let Some((view, _)) = serving.find(|(_, etcd)| has_quorum(etcd)) else { return true };
    findings.rule(PlanRule::QuorumLost).refuse(
        Problem::observed(format!("the cluster has quorum: {} is serving and has a leader", view.name))
            .expected("only a cluster without quorum is recovered, because a recovery may lose writes")
            .fix(fix!(
                "run ",
                quorate!("apply"),
                " to start or add members, or ",
                quorate!("apply", "-replace=NAME"),
                " to rebuild one"
            )),
    );
    false
}

/// Refuses if the spec is why a running member cannot be queried, because that member may be healthy.
pub fn check_queried(survey: &Survey<'_>, findings: &mut Findings) {
    health::all_authorized(survey, findings);
    health::all_queried(survey, findings);
    for member in survey.members.iter().filter(|member| member.view.failure.kind == FailureKind::Tls) {
        let expected = "quorate must be able to query every running member, which may have quorum";
        let judged = crate::health::member::responds(survey, member);
        findings.require(PlanRule::MemberAsked, Some(member.view), judged, expected);
    }
}

/// The logs of different clusters cannot be compared, and a serving member of another cluster is never stopped.
pub fn check_one_history(
    survey: &Survey<'_>,
    request: &RecoveryRequest,
    chosen: &Survivor<'_>,
    survivors: &[Survivor<'_>],
    findings: &mut Findings,
) {
    let serves_other = survey.serving().any(|(_, etcd)| etcd.cluster_id != chosen.cluster_id);
    let is_open = request.from.is_none() && request.forced.is_none();
    if serves_other || (is_open && survivors.iter().any(|other| other.cluster_id != chosen.cluster_id)) {
        let each = survivors
            .iter()
            .map(|survivor| format!("{} has the data of cluster {}", survivor.name(), survivor.cluster_id));
        findings.rule(PlanRule::DataOfOneCluster).refuse(
            Problem::observed(each.collect::<Vec<_>>().join(", "))
                .expected("it must be clear which cluster to recover")
                .fix(fix!(
                    "check the addresses, stop any member of another cluster, and run ",
                    quorate!("recover", "-from=NAME")
                )),
        );
    }
}

/// If no member reports the list, it is taken from the spec and the survivor's `initial-cluster`. Either may be outdated,
/// so the members of both count, and the smaller quorum applies.
pub fn voters(input: &Input<'_>, witness: Option<&EtcdFacts>, chosen: &Survivor<'_>) -> Voters {
    if let Some(etcd) = witness {
        let voters = || etcd.members.iter().filter(|entry| !entry.is_learner);
        // A member without a name has never started.
        let named = voters().filter(|entry| !entry.name.is_empty());
        let urls = named.map(|entry| (entry.name.clone(), entry.peer_urls.clone())).collect_map();
        return Voters { urls, quorum: voters().count() / 2 + 1 };
    }
    let mut urls: BTreeMap<String, Vec<String>> = BTreeMap::new();
    // A managed member gets the new list after each change of members, without a restart. The files of an adopted one may
    // list members that have yet to join.
    let facts = if input.cluster.runtime.is_managed() { at_start(chosen.facts) } else { Cow::Borrowed(chosen.facts) };
    let initial = facts.option("initial-cluster").map_or("", |option| option.value.as_str());
    for (name, url) in initial.split(',').filter_map(|entry| entry.trim().split_once('=')) {
        urls.entry(name.to_owned()).or_default().push(url.to_owned());
    }
    let declared = input.cluster.members.len();
    let size = if urls.len() > 1 { declared.min(urls.len()) } else { declared };
    for member in &input.cluster.members {
        urls.entry(member.name.to_string()).or_default();
    }
    Voters { urls, quorum: size / 2 + 1 }
}

/// Refuses while enough voters for a quorum may be serving unobserved.
pub fn check_no_hidden_quorum(
    input: &Input<'_>,
    survey: &Survey<'_>,
    request: &RecoveryRequest,
    voters: &Voters,
    findings: &mut Findings,
) {
    let declared = |name: &str| {
        let member =
            input.cluster.members.iter().chain(&input.cluster.absent).find(|member| member.name.as_str() == name)?;
        Some((member, survey.member(&member.name)?))
    };
    let is_known = |name: &str| voters.urls.contains_key(name) || declared(name).is_some();
    for name in request.lost.iter().filter(|name| !is_known(name.as_str())) {
        findings.rule(PlanRule::MemberDeclared).refuse(
            Problem::observed(format!("-lost names {name}, which is neither in the spec nor in the member list"))
                .expected("only a member can be named as lost")
                .fix(format!("correct the name; the voters are {}", listed(voters.urls.keys().map(String::as_str)))),
        );
    }

    let mut doubts = Vec::new();
    let mut unreachable = BTreeSet::new();
    for (name, urls) in &voters.urls {
        let found = declared(name);
        let doubt = found.map_or(Some(Doubt::Undeclared), |(member, surveyed)| Doubt::about(member, surveyed, urls));
        let Some(doubt) = doubt else { continue };
        if doubt != Doubt::Running {
            unreachable.insert(name.as_str());
        }
        let is_forced = request.forced.as_ref().is_some_and(|forced| forced.as_str() == name);
        if !is_forced && request.lost.iter().all(|lost| lost.as_str() != name) {
            doubts.push((name, doubt));
        }
    }
    if doubts.len() >= voters.quorum && doubts.iter().any(|(_, doubt)| *doubt != Doubt::Running) {
        let named = request.lost.iter().map(|name| name.as_str()).chain(unreachable.iter().copied());
        let named = named.collect::<BTreeSet<_>>().into_iter().map(|name| format!("-lost={name}"));
        let options = request.from.iter().map(|name| format!("-from={name}")).chain(named);
        let fix = fix!(
            "make those hosts reachable. If they are gone, or etcd is stopped there for good, run ",
            quorate!("recover").with_args(options)
        );
        refuse_hidden_quorum(&doubts, voters, fix, findings);
    } else if doubts.len() >= voters.quorum {
        let fix = "check their logs and the `client` block. If they cannot form a quorum, stop them and recover again";
        refuse_hidden_quorum(&doubts, voters, Fix::from(fix), findings);
    } else {
        let text = format!("at most {} voters may be serving unobserved; quorum is {}", doubts.len(), voters.quorum);
        findings.pass(PlanRule::QuorumLost, text);
    }
    if !unreachable.is_empty() {
        let text = format!(
            "quorate cannot stop the old {}. Keep those hosts off, or disable etcd and move its data aside before they \
             return: a majority of old members would serve the old data as a second cluster",
            listed(unreachable)
        );
        findings.rule(PlanRule::LostMembers).warn(text);
    }
}

fn refuse_hidden_quorum(doubts: &[(&String, Doubt)], voters: &Voters, fix: Fix, findings: &mut Findings) {
    let each: Vec<String> = doubts.iter().map(|(name, doubt)| format!("{name} {}", doubt.describe())).collect();
    findings.rule(PlanRule::QuorumLost).refuse(
        Problem::observed(format!("a quorum of {} may still be serving: {}", voters.quorum, each.join(", ")))
            .expected("no quorum may be alive, or the recovery would create a second cluster next to it")
            .fix(fix),
    );
}

fn crashes_in_its_pod(member: &SurveyedMember<'_>) -> bool {
    let trouble = member.view.pod.as_ref().and_then(|pod| pod.trouble.as_ref());
    trouble.is_some_and(|trouble| trouble.kind == PodTroubleKind::CrashLoop)
}

/// Why a voter may be part of a quorum.
#[derive(Clone, Copy, PartialEq, Eq)]
enum Doubt {
    Undeclared,
    Unreachable,
    /// The spec gives it a new host, so the old one was not observed.
    Moved,
    /// It runs, and does not report that it has no leader.
    Running,
}

impl Doubt {
    fn about(declared: &Member, member: &SurveyedMember<'_>, urls: &[String]) -> Option<Self> {
        let declared_host = declared.peer_url.as_deref().and_then(host_of).unwrap_or(declared.address.as_str());
        let is_elsewhere = !urls.is_empty() && urls.iter().all(|url| host_of(url) != Some(declared_host));
        match member.status {
            MemberState::HostUnknown { .. } => Some(Self::Unreachable),
            MemberState::Absent { .. } => is_elsewhere.then_some(Self::Moved),
            // A script may keep a container running for minutes between two crashes of etcd.
            MemberState::Silent { kind, .. } if kind.is_unresponsive() && crashes_in_its_pod(member) => None,
            MemberState::Silent { .. } => Some(Self::Running),
            MemberState::Serving { etcd, .. } => etcd.leader.map(|_| Self::Running),
            MemberState::NeverStarted { .. } | MemberState::Stopped { .. } => None,
        }
    }

    fn describe(self) -> &'static str {
        match self {
            Self::Undeclared => "is not declared",
            Self::Unreachable => "is on an unreachable host",
            Self::Moved => "was last on a host that the spec no longer names",
            Self::Running => "is running",
        }
    }
}

/// Finds what would keep the survivor from being copied or started, while the other members still have their data.
pub fn check_can_start(input: &Input<'_>, request: &RecoveryRequest, chosen: &Survivor<'_>, findings: &mut Findings) {
    let name = chosen.name();
    let member = &chosen.member;
    let facts = chosen.facts;
    // After an interrupted forced start the option is quorate's own, and the run removes it.
    if request.forced.as_ref() != Some(name) {
        safe_start::check_force_new_cluster(member, findings);
        restart::check(member, findings);
    }
    check_certificate_files(member.view, &facts.certificates, "correct the file on its host", findings);
    let mut refuse = |rule: PlanRule, seen: String, fix: &str| {
        let must = "the survivor must be started once with an additional option".to_owned();
        let fix = fix!("{fix}, or choose another member with ", quorate!("recover", "-from=NAME"));
        findings.rule(rule).member(member.view).refuse(Problem::observed(seen).expected(must).fix(fix));
    };
    if facts.started_by_other {
        let seen = format!("the unit of {name} starts etcd through a script");
        refuse(PlanRule::SurvivorFound, seen, "make the unit start etcd directly");
    }
    let arguments = chosen.forced_arguments(input.knowledge);
    if let Some(argument) = arguments.iter().find(|argument| is_redacted(argument)) {
        let seen = format!("{name} needs {argument}, and quorate does not copy secrets");
        refuse(PlanRule::SurvivorFound, seen, "remove that option for now");
    }
    let data = &facts.data_dir;
    if data.free < DISK_HEADROOM {
        let seen = format!("a start in {} needs {DISK_HEADROOM}, but {} are free", data.path, data.free);
        refuse(PlanRule::DiskData, seen, "free up disk space");
    } else if !chosen.has_space_for_copy() && !chosen.can_be_backed_up(input) {
        let observed = format!(
            "no copy of {} is kept, because that needs {} next to it, and no backup can take its place. If the forced start fails, its log may \
             already be rewritten",
            data.path,
            chosen.space_for_copy()
        );
        let fix = "free up disk space there, or stop the member and copy that directory elsewhere";
        findings.rule(PlanRule::SurvivorNotCopied).member(name).warn(Problem::observed(observed).fix(fix));
    }
}

/// `rejected` are the members whose log is known, but whose data does not start.
pub fn warn_of_loss(
    chosen: &Survivor<'_>,
    survivors: &[Survivor<'_>],
    rejected: &[Survivor<'_>],
    voters: &Voters,
    findings: &mut Findings,
) {
    let name = chosen.name();
    let commit = chosen.commit;
    let logs: Vec<String> =
        survivors.iter().map(|survivor| format!("{} {}", survivor.name(), survivor.commit)).collect();
    findings.pass(PlanRule::SurvivorFound, format!("committed raft index: {}", logs.join(", ")));

    let revision = chosen.member.etcd().and_then(|etcd| etcd.revision);
    let revision = revision.map(|revision| format!(" (revision {revision})")).unwrap_or_default();
    let mut text = format!("writes after raft index {commit}{revision} of {name} are lost, even if acknowledged.");
    if let Some(last) = chosen.last.filter(|last| *last > commit) {
        text.push_str(&format!(" Its own log has unconfirmed entries up to {last}."));
    }
    for newer in survivors.iter().chain(rejected).filter(|other| other.commit > commit) {
        text.push_str(&format!(" {} has committed {} more entries.", newer.name(), newer.commit.0 - commit.0));
    }
    let is_unread = |voter: &&str| survivors.iter().all(|survivor| survivor.name().as_str() != *voter);
    let unread: Vec<&str> = voters.urls.keys().map(String::as_str).filter(is_unread).collect();
    if !unread.is_empty() {
        text.push_str(&format!(" How far {} got is unknown.", listed(unread)));
    }
    findings.rule(PlanRule::RecoveryLosesWrites).warn(text.trim_end_matches('.'));
}

/// Returns whether these members may be able to serve again as they are, which would lose nothing.
pub fn could_form_quorum(
    input: &Input<'_>,
    survey: &Survey<'_>,
    request: &RecoveryRequest,
    survivors: &[Survivor<'_>],
    voters: &Voters,
) -> bool {
    // Beside a survivor that an earlier run has forced, the others would be a second cluster.
    if request.forced.is_some() || survivors.len() < voters.quorum {
        return false;
    }
    // A quorum that lacks a committed entry has begun another history, as after an empty start, and would overwrite this one.
    let committed = input.inventory.own_record().and_then(|own| own.position.as_ref()?.raft_index);
    let lacks_it = |survivor: &&Survivor<'_>| Some(survivor.last.unwrap_or(survivor.commit)) < committed;
    if survivors.iter().filter(lacks_it).count() >= voters.quorum {
        return false;
    }
    // Members that count stale voters never win an election. One that is stopped is corrected when it starts.
    !survey.is_outvoted() || survivors.iter().any(|survivor| !survivor.member.has_process())
}

/// Only a person knows whether a partition or a broken host will be repaired soon enough.
pub fn ask_about_intact_quorum(survivors: &[Survivor<'_>], findings: &mut Findings) {
    let names = listed(survivors.iter().map(|survivor| survivor.name().as_str()));
    let fix = if survivors.iter().all(|survivor| survivor.member.has_process()) {
        fix!("To find out why they have no leader, run ", quorate!("status"))
    } else {
        fix!("To start them, which loses nothing, run ", quorate!("apply"))
    };
    let problem = Problem::observed(format!("a quorum of members still has its data ({names})")).fix(fix);
    findings.rule(PlanRule::QuorumHasData).warn(problem);
}

/// Warns of a declared member that is not added back, because its host cannot be reached.
pub fn warn_left_out(member: &Member, findings: &mut Findings) {
    let text = Problem::observed("not added back, because the host cannot be reached")
        .fix(fix!("Afterwards, declare a new `address` or set state = \"absent\", and run ", quorate!("apply")));
    findings.rule(PlanRule::LostMembers).member(&member.name).warn(text);
}
