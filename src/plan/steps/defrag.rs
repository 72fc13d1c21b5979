//! The checks and steps of a defragmentation, and the step that disarms NOSPACE.

use std::collections::{BTreeMap, BTreeSet};

use crate::facts::inventory::UNKNOWN_FILE_SYSTEM;
use crate::facts::survey::{Survey, SurveyedMember};
use crate::health::capacity;
use crate::health::capacity::DISK_HEADROOM;
use crate::knowledge::{Feature, Knowledge};
use crate::plan::base::estimate;
use crate::plan::base::findings::Findings;
use crate::plan::model::{Action, ClusterOp, DefragAction, Gate, Moment, Role, Step, Undo};
use crate::plan::preconditions::checks::quota;
use crate::plan::rules::PlanRule;
use crate::plan::steps::upgrade::{self, StepInputs, cluster_gates};
use crate::plan::steps::watch::{self, Place};
use crate::plan::steps::{backup, bring_up, rolling};
use crate::units::{Bytes, MemberName, Problem, Span, Version, fix, mention};

/// The slowest rate at which a member is expected to rewrite its database, in bytes per second.
const MIN_RATE: u64 = 2 * 1024 * 1024;
const MIN_TIMEOUT_SECS: u64 = 60;

fn timeout(size: Bytes) -> Span {
    Span::from_secs(MIN_TIMEOUT_SECS + size.0 / MIN_RATE)
}

fn file_size(member: &SurveyedMember<'_>) -> Bytes {
    let on_disk = || member.facts()?.data_dir.db_size;
    member.etcd().and_then(|etcd| etcd.db_size).or_else(on_disk).unwrap_or_default()
}

fn size_in_use(member: &SurveyedMember<'_>) -> Option<Bytes> {
    member.etcd()?.db_size_in_use
}

/// Checks that members that run `version` can be defragmented.
pub fn check(survey: &Survey<'_>, version: &Version, compact: bool, knowledge: &Knowledge, findings: &mut Findings) {
    check_release(version, knowledge, findings);
    for member in &survey.members {
        check_disk(member, findings);
        let in_use = size_in_use(member).zip(capacity::running_quota(member, knowledge));
        if !compact && in_use.is_some_and(|(in_use, quota)| !capacity::has_room(in_use, quota)) {
            let text = "its data and history fill its quota, so defragmenting alone makes no room; add -compact";
            findings.rule(PlanRule::QuotaRoom).member(member.view).warn(text);
        }
    }
}

fn check_release(version: &Version, knowledge: &Knowledge, findings: &mut Findings) {
    let features = knowledge.features(version);
    if features.has(Feature::SafeDefrag) {
        if !features.has(Feature::DefragDuringSnapshot) {
            let text = format!(
                "{version} may corrupt its database if it receives a snapshot from the leader while it is \
                 defragmented. Each member must catch up first, but avoid heavy writes during the run"
            );
            findings.rule(PlanRule::DefragSafe).warn(text);
        }
        return;
    }
    let (seen, fix) = if features.has(Feature::V3Api) {
        let latest = knowledge.minors().iter().filter_map(|minor| knowledge.latest(*minor));
        let safe = latest.filter(|latest| *latest > version);
        let safe = safe.filter(|latest| knowledge.features(latest).has(Feature::SafeDefrag)).min();
        (
            format!("the members run {version}, whose defragmentation may corrupt the database"),
            format!(
                "upgrade to {} first. If the cluster is full, raise quota-backend-bytes in `settings` and apply that \
                 before the upgrade",
                safe.map_or_else(|| "a newer release".to_owned(), Version::to_string)
            ),
        )
    } else {
        (format!("the members run {version}, which has no database to defragment"), "no action is needed".to_owned())
    };
    let must = "the running release must be able to defragment safely".to_owned();
    findings.rule(PlanRule::DefragSafe).refuse(Problem::observed(seen).expected(must).fix(fix));
}

/// etcd writes the new database next to the old one, and some releases crash if the disk fills up meanwhile.
fn check_disk(member: &SurveyedMember<'_>, findings: &mut Findings) {
    let Some(data) = member.data() else { return };
    let size = file_size(member);
    let in_use = size_in_use(member);
    let copy = in_use.unwrap_or(size);
    let needed = Bytes(copy.0.saturating_add(DISK_HEADROOM.0));
    if data.file_system != UNKNOWN_FILE_SYSTEM && data.free < needed {
        findings.rule(PlanRule::DiskData).member(member.view).refuse(
            Problem::observed(format!("{} free on the file system of {}", data.free, data.path))
                .expected(format!(
                    "{needed} must be free: {copy} for a copy of the database, and {DISK_HEADROOM} of headroom"
                ))
                .fix(fix!("free up disk space there; ", mention!("clean"), " removes what earlier runs left")),
        );
    }
}

/// Returns the steps that defragment every member, after a compaction if `compact` is set.
pub fn steps(from: &StepInputs<'_>, compact: bool) -> Vec<Step> {
    let mut steps = Vec::new();
    bring_up::start_stopped(from, &mut steps);
    let action = backup::action(from.cluster, from.survey, from.knowledge, &from.path.to);
    steps.extend(action.and_then(|action| backup::stage_tool(from.cluster, &action)));
    upgrade::compare_and_back_up(from, &mut steps);
    if compact {
        compact_history(from, &mut steps);
    }
    for member in rolling::order(from.survey, |_| true) {
        defragment(from, &member, &mut steps);
    }
    if quota::is_tolerated(from.survey, from.path, from.knowledge) {
        let mut quotas = quota::after_restart(from.cluster, from.survey, from.knowledge);
        // Only the stopped members start anew.
        let serving: BTreeSet<_> = from.survey.serving().map(|(view, _)| &view.name).collect();
        quotas.retain(|name, _| !serving.contains(name));
        let running = |member: &SurveyedMember<'_>| {
            Some((member.view.name.clone(), capacity::running_quota(member, from.knowledge)?))
        };
        quotas.extend(from.survey.members.iter().filter_map(running));
        disarm(from, quotas, &mut steps);
    }
    upgrade::compare_if_enabled(Moment::AtTheEnd, from, &mut steps);
    steps
}

fn compact_history(from: &StepInputs<'_>, steps: &mut Vec<Step>) {
    let Some(revision) = from.survey.serving().filter_map(|(_, etcd)| etcd.revision).max() else { return };
    let size = from.survey.members.iter().map(file_size).max().unwrap_or_default();
    let why = "old revisions use space until they are compacted; the preceding backup contains them";
    let compact = Step::new(ClusterOp::Compact { revision, within: timeout(size) }, why);
    steps.push(compact.before(cluster_gates(from)).undo(Undo::RestoreBackup).takes(estimate::read(size)));
}

fn defragment(from: &StepInputs<'_>, member: &SurveyedMember<'_>, steps: &mut Vec<Step>) {
    let name = &member.view.name;
    let rollout = &from.cluster.rollout;
    let caught_up = Gate::caught_up(rollout, name);
    let mut before = cluster_gates(from);
    before.extend(rolling::quorum_gate(from, name));
    // A member that lags may be sent a snapshot, which some releases cannot apply during a defragmentation.
    before.push(caught_up.clone());
    let mut after = vec![caught_up];
    after.extend(cluster_gates(from));
    after.extend(watch::after_turn(from.cluster, member, Place::Later));
    let (role, why) = match rolling::role(member, from.survey.leader()) {
        Role::Leader => (Role::Leader, "the leader goes last, so leadership changes only once"),
        // A stopped member has been started by an earlier step.
        Role::Follower | Role::Down => (Role::Follower, "a member serves no requests while it is defragmented"),
    };
    let db_size = file_size(member);
    let in_use = size_in_use(member);
    let duration = estimate::read(in_use.unwrap_or(db_size)).duration() + estimate::wait(&after).duration();
    let hand_over = rolling::hand_over(from, &from.path.to);
    let action = DefragAction {
        member: name.clone(),
        role,
        hand_over,
        db_size,
        in_use,
        within: timeout(db_size),
        hooks: Vec::new(),
    };
    let defragment = Action::Defragment(action);
    steps.push(Step::new(defragment, why).before(before).after(after).takes(duration.into()));
}

/// Adds the step that disarms NOSPACE, provided that every member is then below its quota.
pub fn disarm(from: &StepInputs<'_>, quotas: BTreeMap<MemberName, Bytes>, steps: &mut Vec<Step>) {
    let why = "etcd rejects writes until the alarm is disarmed, even if there is room again";
    let after = vec![Gate::AllHealthy { within: from.cluster.rollout.gate_timeout }];
    steps.push(Step::new(ClusterOp::DisarmNoSpace { quotas }, why).before(cluster_gates(from)).after(after));
}
