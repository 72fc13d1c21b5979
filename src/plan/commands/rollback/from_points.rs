//! Rolls all members back to their rollback points together. Only one order is safe: stop all members, write a marker
//! file next to every data directory, and replace all data with the copies. Then start exactly a quorum that includes
//! the longest log, wait until it serves, and start the others one at a time. Any other order can silently leave
//! members with different data.
//!
//! An interrupted run is finished from the marker file alone.

use std::collections::BTreeMap;

use crate::facts::survey::{Survey, SurveyedMember};
use crate::plan::base::draft::Draft;
use crate::plan::base::findings::Findings;
use crate::plan::base::transition::Transition;
use crate::plan::changes::going_back;
use crate::plan::changes::going_back::safety_backup;
use crate::plan::commands::rollback::binaries::{self, MemberVersions};
use crate::plan::commands::rollback::steps::steps;
use crate::plan::commands::rollback::{PointSet, Rollback, RollbackInput, RollbackMethod, points};
use crate::plan::model::{
    BackupAction, DataCopy, Kind, MemberReplacement, REPLACEMENT_FORMAT, Refusal, ReleasePin, Replacement,
    ReplacementKind, ReplacementPhase, Step,
};
use crate::plan::preconditions::checks::{hosts, safe_start};
use crate::plan::preconditions::data_swap;
use crate::plan::preconditions::data_swap::{has_run_since, may_have_served, why_touched};
use crate::plan::rules::PlanRule;
use crate::units::{MemberName, Problem, Version, fix, quorate};

/// Plans a new rollback from the existing rollback points.
pub fn begin(
    from: &RollbackInput<'_>,
    survey: &Survey<'_>,
    versions: &MemberVersions,
    to: &Version,
    mut findings: Findings,
) -> Result<Rollback, Vec<Refusal>> {
    let set = match points::find(survey, to) {
        Ok(set) => set,
        Err(why) => {
            findings.rule(PlanRule::RollbackPoints).refuse(unusable_points(to, &why));
            return Err(findings.refusals);
        }
    };
    let everyone = survey.names_where(|_| true).into_iter().collect();
    hosts::check(&from.input, survey, &Transition::restart(&from.input.cluster.version, everyone), &mut findings);
    let members = replacements(from, survey, &set, &mut findings);
    let first_backup =
        if from.skips_backup { None } else { safety_backup::action(&from.input, survey, None, &mut findings) };
    let tool = pin_for_v2_backup(from, survey, first_backup.as_ref(), &mut findings);
    findings.stop_if_refused()?;
    let quorum = set.members.len() / 2 + 1;
    let names: Vec<MemberName> = set.members.iter().map(|(name, _)| name.clone()).collect();
    let replacement = Replacement {
        format: REPLACEMENT_FORMAT,
        kind: ReplacementKind::Rollback,
        id: None,
        phase: ReplacementPhase::Replacing,
        from: versions.newest.clone(),
        to: to.clone(),
        over: None,
        source: set.runs().join(", "),
        bump_revision: None,
        has_holdings: false,
        restores_leases: false,
        restores_users: false,
        first: names.iter().take(quorum).cloned().collect(),
        then: names.iter().skip(quorum).cloned().collect(),
        // The copies contain the old member list, which may differ from the current one in its members or their URLs.
        member_list: Vec::new(),
        members,
    };
    warn_of_loss(&set, versions, &mut findings);
    let steps = steps(from, survey, &replacement, first_backup);
    let draft = Draft::new(Kind::Rollback, Some(&versions.newest), to).steps(steps, clients(&set)).releases(tool);
    Ok(draft.finish(&from.input, survey, findings).into())
}

/// Returns the release whose etcdctl backs up the v2 keys on their member's host, if there are any.
fn pin_for_v2_backup<'a>(
    from: &RollbackInput<'a>,
    survey: &Survey<'_>,
    backup: Option<&BackupAction>,
    findings: &mut Findings,
) -> Option<&'a ReleasePin> {
    let backup = backup.filter(|backup| backup.v2.is_some())?;
    let arch = &survey.member(&backup.member)?.host()?.arch;
    let pin = from.input.releases.iter().find(|pin| pin.version == backup.tools && pin.arch == *arch);
    if pin.is_none() {
        findings.rule(PlanRule::ReleaseAvailable).refuse(
            Problem::observed(format!("etcd {} for {arch} is not available", backup.tools))
                .expected("its etcdctl must back up today's v2 keys")
                .fix("make the release available. To go on without a backup of today's data, add -skip-backup"),
        );
    }
    pin
}

/// Plans the rest of an interrupted rollback.
pub fn finish(from: &RollbackInput<'_>, survey: &Survey<'_>, note: &Replacement) -> Result<Rollback, Vec<Refusal>> {
    let mut findings = Findings::default();
    for member in &survey.members {
        check_marker(member, note, &mut findings);
    }
    if note.members.len() != survey.members.len() {
        data_swap::refuse_wrong(&["the marker file lists different members than the spec".to_owned()], &mut findings);
    }
    safe_start::check_disks_mounted(survey, note, &mut findings);
    if let Some(asked) = from.asked.to.as_ref().filter(|asked| **asked != note.to) {
        findings.rule(PlanRule::RollbackTarget).refuse(
            Problem::observed(format!("-to {asked} was given, but a rollback to {} is in progress", note.to))
                .expected("the rollback in progress must be finished first")
                .fix(fix!("run ", quorate!("rollback"), " without -to")),
        );
    }
    findings.stop_if_refused()?;
    if from.asked.by == RollbackMethod::Cancel {
        return cancel(from, survey, note, findings);
    }
    let phase = resume_phase(survey, note);
    let loses_writes = phase == ReplacementPhase::Replacing && may_have_served(survey);
    if loses_writes && from.asked.by != RollbackMethod::Points {
        refuse_write_loss(survey, note, &mut findings);
    }
    survey.members.iter().for_each(|member| safe_start::check_force_new_cluster(member, &mut findings));
    if phase != ReplacementPhase::Replacing {
        safe_start::check_replaced_data(survey, note, &mut findings);
    }
    findings.stop_if_refused()?;
    findings.rule(PlanRule::ReplacementUnderWay).warn(format!(
        "run {} was interrupted while replacing the data of all members; this plan finishes the rollback to {}",
        note.run_label(),
        note.to
    ));
    if loses_writes {
        findings
            .rule(PlanRule::WritesLost)
            .warn(format!("{}; those writes will be lost", describe_new_writes(survey, note)));
    }
    let note = &Replacement { phase, ..note.clone() };
    let steps = steps(from, survey, note, None);
    let clients = vec![match loses_writes {
        true => "the cluster is unavailable from when all members are stopped until the first quorum is up".to_owned(),
        false => "the cluster is unavailable until the last steps, because members are down or not all rolled back yet"
            .to_owned(),
    }];
    let draft = Draft::new(Kind::Rollback, Some(&note.from), &note.to).steps(steps, clients);
    Ok(draft.finish(&from.input, survey, findings).into())
}

/// Describes the writes that members may have accepted since the interruption, which the rollback points lack.
fn describe_new_writes(survey: &Survey<'_>, note: &Replacement) -> String {
    let run = note.run_label();
    let newest = survey.serving().filter_map(|(_, etcd)| etcd.raft_index).max();
    let at = newest.map_or_else(String::new, |index| format!(", up to raft index {index}"));
    format!("members were started after run {run} was interrupted, and may have accepted writes since{at}")
}

fn refuse_write_loss(survey: &Survey<'_>, note: &Replacement, findings: &mut Findings) {
    let cancel = if why_touched(survey, note).is_none() {
        fix!(
            ". To keep those writes, cancel the rollback with ",
            quorate!("rollback", "-cancel"),
            "; no data has been replaced yet"
        )
    } else {
        fix!("")
    };
    findings.rule(PlanRule::ServedMeanwhile).refuse(
        Problem::observed(describe_new_writes(survey, note))
            .expected("acknowledged writes are discarded only at your explicit request")
            .fix(fix!(
                "run ",
                quorate!("rollback", "-points"),
                format!(
                    " to finish the rollback to {}. The later writes are lost, but remain in the data that is \
                     moved aside",
                    note.to
                ),
                cancel
            )),
    );
}

/// Plans the cancellation of a replacement, which removes the marker files and the staged copies.
pub fn cancel(
    from: &RollbackInput<'_>,
    survey: &Survey<'_>,
    note: &Replacement,
    mut findings: Findings,
) -> Result<Rollback, Vec<Refusal>> {
    if let Some(seen) = why_touched(survey, note) {
        findings.rule(PlanRule::ReplacementUnderWay).refuse(
            Problem::observed(seen)
                .expected(
                    "a replacement can be canceled only if every member is confirmed to still have its original data",
                )
                .fix(fix!("finish it with ", note.invocation(), data_swap::offer_of_undo(note))),
        );
        return Err(findings.refusals);
    }
    if survey.stopped().next().is_some() {
        let text = Problem::observed("some members are down and stay down")
            .fix(fix!("Start them afterward with ", quorate!("apply")));
        findings.rule(PlanRule::MembersDown).warn(text);
    }
    let why = "no data was replaced, so removing the marker files leaves all members as they were";
    let steps = vec![Step::end_replacement(note, note.id.clone(), why)];
    let clients = vec!["no impact: no member is stopped".to_owned()];
    Ok(Draft::at(Kind::Rollback, &note.from).steps(steps, clients).finish(&from.input, survey, findings).into())
}

/// Returns the phase to resume from. No other member may run before the first quorum has served: if its host starts
/// one, it could help elect a leader that lacks entries of the longest log. In that case all members are stopped again,
/// and each that has run gets a fresh copy.
fn resume_phase(survey: &Survey<'_>, note: &Replacement) -> ReplacementPhase {
    let too_early = note.then.iter().any(|name| has_run_since(survey, name));
    match note.phase {
        ReplacementPhase::Starting if too_early => ReplacementPhase::Replacing,
        phase => phase,
    }
}

/// Checks a marker against the member. It comes from a host, so its paths are used only if they match the observed
/// ones.
fn check_marker(member: &SurveyedMember<'_>, note: &Replacement, findings: &mut Findings) {
    let (name, Some(facts)) = (&member.view.name, member.facts()) else {
        let why = member.view.host.why().unwrap_or("the member was not found on its host");
        findings.rule(PlanRule::HostReachable).member(member.view).refuse(
            Problem::observed(why)
                .expected("every host must be reachable, because the data of all members is replaced together")
                .fix(
                    "make the host reachable over `ssh` with the spec's connection settings, then run this \
                     command again",
                )
                .with_plan_hints(&member.view.failure.hints),
        );
        return;
    };
    let Some(planned) = note.members.get(name) else {
        data_swap::refuse_wrong(&[format!("the marker file does not list {name}")], findings);
        return;
    };
    let data = &facts.data_dir;
    let is_point = |copy: &DataCopy| {
        data.rollback_points.iter().any(|point| point.path == copy.data && point.wal_path == copy.wal)
    };
    let mut refuse = |what: &str| data_swap::refuse_wrong(&[format!("{name}: {what}")], findings);
    if planned.data_dir != data.path || planned.wal_dir.as_ref() != data.outer_wal_dir() {
        refuse("the data directory in the marker file differs from the configured one");
    }
    let is_known = |path: &String| data.rollback_points.iter().any(|point| point.path == *path);
    if !planned.given_up.iter().all(is_known) {
        refuse("the marker file lists rollback points that do not exist");
    }
    if note.phase != ReplacementPhase::Joining && !planned.copy_of.as_ref().is_some_and(is_point) {
        refuse("the rollback point named in the marker file does not exist");
    }
    let known = |path: &String| facts.files.iter().any(|file| file.path == *path);
    if planned.settings.iter().flat_map(|change| &change.files).any(|edit| !known(&edit.path)) {
        refuse("the marker file names a file that is not one of the member's settings files");
    }
    if planned.binary.as_ref().is_some_and(|binary| binary.path != facts.binary.path) {
        refuse("the binary path in the marker file differs from the configured one");
    }
}

fn unusable_points(to: &Version, why: &[String]) -> Problem {
    let expected =
        format!("every member must have a rollback point for {to}, because none may keep data from the newer version");
    let fix = fix!("restore a backup instead: declare version = \"{to}\", then run ", quorate!("restore", "BACKUP"));
    Problem::new(expected, why.join("; ")).fix(fix)
}

fn replacements(
    from: &RollbackInput<'_>,
    survey: &Survey<'_>,
    set: &PointSet,
    findings: &mut Findings,
) -> BTreeMap<MemberName, MemberReplacement> {
    let mut members = BTreeMap::new();
    for (name, point) in &set.members {
        let Some(member) = survey.member(name) else { continue };
        going_back::options::check_point_has_peer_urls(&from.input, member, &set.version, findings);
        let (Some(facts), Some(binary)) =
            (member.facts(), binaries::swap_back_change(from, survey, member, &set.version, findings))
        else {
            continue;
        };
        let replacement = MemberReplacement {
            data_dir: facts.data_dir.path.clone(),
            wal_dir: facts.data_dir.outer_wal_dir().cloned(),
            was_empty: !facts.data_dir.has_member,
            was_mount_point: facts.data_dir.is_mount_point,
            copy_of: Some(DataCopy { data: point.path.clone(), wal: point.wal_path.clone() }),
            given_up: points::taken_after(member, point).map(|later| later.path.clone()).collect(),
            size: hosts::rollback_point_size(facts),
            binary: Some(binary),
            settings: going_back::options::change(&from.input, member, &set.version),
        };
        members.insert(name.clone(), replacement);
    }
    members
}

fn warn_of_loss(set: &PointSet, versions: &MemberVersions, findings: &mut Findings) {
    let entries = match set.lost {
        Some(entries) => format!("up to {entries} raft log entries so far"),
        None => "an unknown number of entries".to_owned(),
    };
    findings.rule(PlanRule::WritesLost).warn(format!(
        "every write since the newest rollback point ({}) is lost: {entries}. etcd {} cannot read the data that has them",
        set.taken_last(),
        set.version
    ));
    if let runs @ [_, _, ..] = set.runs().as_slice() {
        let text = format!("the rollback points come from {} runs: {}", runs.len(), runs.join(", "));
        findings.rule(PlanRule::RollbackPoints).warn(text);
    }
    if !versions.all_serve {
        findings.rule(PlanRule::MembersDown).warn(format!("not all members respond: {}", versions.each));
    }
}

fn clients(set: &PointSet) -> Vec<String> {
    vec![
        "the cluster is unavailable from when all members are stopped until the first quorum is up: about 5 s for a \
         small cluster"
            .to_owned(),
        format!("writes since {} are lost, including acknowledged ones", set.taken_last()),
        "clients that track revisions or indexes (watches, caches) must read everything again".to_owned(),
    ]
}
