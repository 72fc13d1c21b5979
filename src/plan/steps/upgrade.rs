//! The steps of one rung, in order.

use crate::facts::inventory::MemberFacts;
use crate::facts::settings::SettingsChange;
use crate::facts::survey::{Survey, SurveyedMember};
use crate::health::cluster::is_cheap_member;
use crate::knowledge::{Feature, Knowledge};
use crate::plan::base::input::Input;
use crate::plan::base::releases::Pins;
use crate::plan::base::transition::{Transition, needs_change};
use crate::plan::base::{estimate, layout, releases, transition};
use crate::plan::model::{
    Action, BackupAction, BinaryChange, ClusterOp, DowngradeOrder, Gate, MemberAction, Moment, Role, Step, TurnOp,
    Undo, V2KeysInSnapshot,
};
use crate::plan::preconditions::checks::hosts::rollback_point_size;
use crate::plan::preconditions::checks::options::current_version;
use crate::plan::preconditions::checks::quota;
use crate::plan::preconditions::checks::readd::rolls_back_by_readd;
use crate::plan::preconditions::images;
use crate::plan::preconditions::path::downgrade_path;
use crate::plan::preconditions::preparation::{first_write, raft_snapshots, settings, v2_content};
use crate::plan::steps::builder::stage_op;
use crate::plan::steps::summary::clients;
use crate::plan::steps::watch::{self, Place};
use crate::plan::steps::{backup, bring_up, defrag, readd, rolling};
use crate::spec::model::{Cluster, Toggle};
use crate::units::{MemberName, RaftIndex, Sha256, Span, Version};

/// How close to the leader's raft index a restarted member must be before the next one is stopped. This is below the
/// lag at which etcd sends a snapshot instead of entries, and above what a busy cluster advances between two polls.
pub const CAUGHT_UP_ENTRIES: RaftIndex = RaftIndex(500);

/// The milliseconds by which the leader's periodic downgrade check may exceed its interval.
const DOWNGRADE_CHECK_MARGIN_MS: u64 = 1_000;

/// The inputs that the steps are built from.
pub struct StepInputs<'a> {
    pub cluster: &'a Cluster,
    pub survey: &'a Survey<'a>,
    pub knowledge: &'a Knowledge,
    pub path: &'a Transition,
    /// The target release, by architecture.
    pub releases: &'a Pins<'a>,
    /// Whether each changed member takes a rollback point.
    pub leaves_points: Toggle,
}

impl<'a> StepInputs<'a> {
    /// For steps that stage no release and take no rollback points.
    pub fn new(input: &Input<'a>, survey: &'a Survey<'a>, path: &'a Transition) -> Self {
        const NO_RELEASES: &Pins<'_> = &Pins::new();
        let Input { cluster, knowledge, .. } = *input;
        Self { cluster, survey, knowledge, path, releases: NO_RELEASES, leaves_points: Toggle::Off }
    }
}

/// Returns the steps of the rung.
pub fn steps(from: &StepInputs<'_>) -> Vec<Step> {
    let mut steps = Vec::new();
    let to_change = rolling::order(from.survey, |member| needs_change(member, from.path));
    bring_up::start_stopped(from, &mut steps);
    if !to_change.is_empty() {
        let members: Vec<_> = to_change.iter().map(|member| member.view.name.clone()).collect();
        stage(from, &members, &mut steps);
        preflight(from, &members, &mut steps);
        prepare(from, &to_change, &mut steps);
        first_write(from, &mut steps);
        rewrite_member_list(from, &mut steps);
        take_raft_snapshots(from, &to_change, &mut steps);
        compare_and_back_up(from, &mut steps);
        if let Some(deletion) = v2_content::deletion(from.cluster, from.survey, from.path, from.knowledge) {
            let why = "the spec sets v2_content = \"delete\", and the preceding backup contains the keys";
            steps.push(Step::new(deletion, why).between(cluster_gates(from)).undo(Undo::RestoreBackup));
        }
    }
    enable_or_cancel_downgrade(from, &mut steps);
    for (index, member) in to_change.iter().enumerate() {
        member_step(from, member, index == 0, &mut steps);
    }
    if quota::is_tolerated(from.survey, from.path, from.knowledge) {
        let quotas = quota::after_restart(from.cluster, from.survey, from.knowledge);
        if quota::all_fit(from.survey, &quotas) {
            defrag::disarm(from, quotas, &mut steps);
        }
    }
    // etcd takes seconds to raise the cluster version, and the comparison fills that time.
    compare_if_enabled(Moment::AtTheEnd, from, &mut steps);
    finish(from, &mut steps);
    steps
}

/// Returns whether the member already runs the target from its own binary, so that it is restarted only to change
/// options.
fn keeps_its_binary(member: &SurveyedMember<'_>, path: &Transition) -> bool {
    let has_other_build = member.host().is_some_and(|host| host.vitals.reverts.running_binary);
    transition::runs(member, &path.to) && !has_other_build
}

fn stage(from: &StepInputs<'_>, members: &[MemberName], steps: &mut Vec<Step>) {
    let size = releases::largest_size(from.releases);
    let staged = members.iter().all(|name| {
        let host = from.survey.member(name).and_then(SurveyedMember::host);
        host.is_some_and(|host| {
            let wanted = from.releases.get(&host.arch).and_then(|pin| pin.binaries.get("etcd"));
            wanted.is_some() && host.staged.get(&from.path.to) == wanted.map(|binary| &binary.sha256)
        })
    });
    let restarts = members.iter().filter_map(|name| from.survey.member(name));
    let why = if restarts.into_iter().all(|member| keeps_its_binary(member, from.path)) {
        "no binary changes, but the release's flag parser is needed to test the new options"
    } else if staged {
        "the release is already on all hosts, and its digests are verified again"
    } else {
        "the new binaries are staged and verified on all hosts before any member is stopped"
    };
    let for_backup = backup_action(from).and_then(|action| backup::host_program(&action));
    // Hosts of members that quorate created also get the matching tools, for operators to use.
    let tools = if from.cluster.runtime.is_managed() {
        releases::programs(from.releases.values().copied())
    } else {
        std::iter::once("etcd".to_owned()).chain(for_backup).collect()
    };
    let stage = stage_op(from.cluster, &from.path.to, members.to_vec(), tools);
    steps.push(Step::new(stage, why).takes(if staged { Span::from_secs(1) } else { estimate::transfer(size) }));
}

fn preflight(from: &StepInputs<'_>, members: &[MemberName], steps: &mut Vec<Step>) {
    let why = "finds arguments that the binary rejects while all members are still running";
    let preflight = ClusterOp::Preflight { version: from.path.to.clone(), members: members.to_vec() };
    steps.push(Step::new(preflight, why));
}

fn prepare(from: &StepInputs<'_>, to_change: &[SurveyedMember<'_>], steps: &mut Vec<Step>) {
    let new = |member: &SurveyedMember<'_>| {
        let pin = member.host().and_then(|host| from.releases.get(&host.arch))?;
        Some(pin.binaries.get("etcd")?.sha256)
    };
    let swapped = |member: &&SurveyedMember<'_>| {
        let binary = member.running_sha256().or(member.facts().and_then(|facts| facts.binary.sha256));
        binary != new(member) && !keeps_its_binary(member, from.path)
    };
    let members: Vec<_> = to_change.iter().filter(swapped).map(|member| member.view.name.clone()).collect();
    if members.is_empty() {
        return;
    }
    let why = "the old binary is kept for a rollback, and the swap is a single rename while the member is down";
    steps.push(Step::new(ClusterOp::Prepare { members }, why));
}

/// Adds the first v3 write. It comes after every step that may still refuse, and before the backup, so that the backup
/// includes it.
fn first_write(from: &StepInputs<'_>, steps: &mut Vec<Step>) {
    let Some(needed) = first_write::needed(from.knowledge, from.path, from.survey) else { return };
    let why = format!("the v3 database may be behind the log, and {} would fail on such a database", from.path.to);
    let write = ClusterOp::FirstWrite(needed);
    steps.push(Step::new(write, why).between(cluster_gates(from)));
}

/// Adds the repair of the members' stored lists. It writes membership changes to the log, so it comes before the raft
/// snapshots, and never while versions are mixed.
fn rewrite_member_list(from: &StepInputs<'_>, steps: &mut Vec<Step>) {
    let StepInputs { survey, knowledge, path, .. } = *from;
    let is_suspect = |member: &SurveyedMember<'_>| member.host().is_some_and(|host| host.vitals.may_list_learner);
    let is_mixed = survey.serving().any(|(_, etcd)| etcd.server_version.minor() == path.to.minor());
    let is_read = knowledge.path_trusts_stored_members(path.live_minor(), path.to.minor());
    if !is_read || is_mixed || !survey.members.iter().any(is_suspect) {
        return;
    }
    let why = format!("a database may still list a promoted member as a learner, and {} would trust that", path.to);
    steps.push(Step::new(ClusterOp::RewriteMemberList, why).between(cluster_gates(from)));
}

/// Adds the raft snapshot step. It is slow, so it comes after every step that may still refuse, and before the backup.
fn take_raft_snapshots(from: &StepInputs<'_>, to_change: &[SurveyedMember<'_>], steps: &mut Vec<Step>) {
    let Some(needed) = raft_snapshots::needed(from.knowledge, from.path, from.survey, to_change) else {
        return;
    };
    let estimate = estimate::raft_snapshots(&needed);
    let to = &from.path.to;
    let why = match needed.v2_keys {
        V2KeysInSnapshot::Refused => {
            format!("{to} exits at startup if the WAL contains v2 entries that it cannot replay")
        }
        V2KeysInSnapshot::Kept => format!(
            "these members' WALs start in a version too old for {to} to replay, so it would start without serving \
             the v3 API"
        ),
    };
    let take = ClusterOp::TakeRaftSnapshots(needed);
    steps.push(Step::new(take, why).between(cluster_gates(from)).takes(estimate));
}

/// Adds the two steps before the first stop. With a large database the backup comes first, because its verification reads the
/// snapshots that the comparison needs.
pub fn compare_and_back_up(from: &StepInputs<'_>, steps: &mut Vec<Step>) {
    if from.survey.serving().all(|(_, etcd)| is_cheap_member(etcd)) {
        compare_if_enabled(Moment::BeforeFirstStop, from, steps);
        backup(from, steps);
    } else {
        backup(from, steps);
        compare_if_enabled(Moment::BeforeFirstStop, from, steps);
    }
}

/// Adds a comparison of the members' data, if the spec wants it and the members support it at that moment.
pub fn compare_if_enabled(moment: Moment, from: &StepInputs<'_>, steps: &mut Vec<Step>) {
    let version = if moment == Moment::AtTheEnd { &from.path.to } else { &from.path.from };
    if from.cluster.rollout.compare_hashes == Toggle::Off || !from.knowledge.features(version).has(Feature::HashKv) {
        return;
    }
    let why = match moment {
        Moment::BeforeFirstStop => "finds existing inconsistencies between members before any is stopped",
        Moment::AtTheEnd => "all members must hold the same data",
    };
    steps.push(Step::compare_data(moment, from.survey, why).before(cluster_gates(from)));
}

fn backup_action(from: &StepInputs<'_>) -> Option<BackupAction> {
    backup::action(from.cluster, from.survey, from.knowledge, backup::tools(from.cluster, from.path))
}

pub fn backup(from: &StepInputs<'_>, steps: &mut Vec<Step>) {
    let Some(action) = backup_action(from) else { return };
    let why = "the backup protects all acknowledged writes, and is verified before any member is stopped";
    steps.push(backup::step(action, from.survey, why).before(cluster_gates(from)));
}

/// Adds the step that enables a downgrade before the first member gets the older binary, or cancels one so that the
/// cluster version can advance again.
fn enable_or_cancel_downgrade(from: &StepInputs<'_>, steps: &mut Vec<Step>) {
    let path = from.path;
    let within = from.cluster.rollout.version_timeout;
    let order = |to| DowngradeOrder { to, fact: downgrade_path::downgrade_fact_name(from.knowledge, to), within };
    if path.is_downgrade() && path.cluster_version_behind && downgrade_option(from).is_none() {
        let to = path.to.minor();
        let why = format!(
            "the cluster version is lowered first, while all members run {}, because a {to} binary would otherwise \
             exit at startup",
            path.live_minor()
        );
        let mut after = cluster_gates(from);
        after.extend(downgrade_gates(from));
        let enable = Step::new(ClusterOp::EnableDowngrade(order(to)), why).takes(estimate::VERSION_MOVES);
        steps.push(enable.before(cluster_gates(from)).after(after).undo(Undo::CancelDowngrade));
    } else if let Some(to) = path.downgrade_target
        && path.cancels()
    {
        let why = format!(
            "a downgrade to {to} is enabled, which holds the cluster version there whichever version the members run"
        );
        let action = ClusterOp::CancelDowngrade(order(to));
        // The cluster version may have dropped before the cancellation. Wait for it to recover, so that no member ends
        // up two minor versions above it.
        let mut after = cluster_gates(from);
        after.push(Gate::ClusterVersion { minor: path.live_minor(), within });
        steps.push(Step::new(action, why).before(cluster_gates(from)).after(after).undo(Undo::EnableDowngrade));
    }
}

/// Returns the gates that an older binary needs to start: the cluster version, and the storage version of each newer
/// member.
fn downgrade_gates(from: &StepInputs<'_>) -> [Gate; 2] {
    let minor = from.path.to.minor();
    let within = from.cluster.rollout.version_timeout;
    [Gate::ClusterVersion { minor, within }, Gate::StorageReadable { minor, within }]
}

/// Returns the option that lets the older binary accept the newer cluster version, in a downgrade that does not lower
/// the cluster version first.
fn downgrade_option<'a>(from: &StepInputs<'a>) -> Option<&'a str> {
    if !from.path.is_downgrade() {
        return None;
    }
    from.path.rung(from.knowledge)?.compatibility_option()
}

fn member_step(from: &StepInputs<'_>, member: &SurveyedMember<'_>, is_first: bool, steps: &mut Vec<Step>) {
    let leader = from.survey.leader();
    let (Some(facts), Some(host)) = (member.facts(), member.host()) else {
        return;
    };
    let Some(pin) = from.releases.get(&host.arch) else { return };
    let Some(new) = pin.binaries.get("etcd") else { return };
    // A restart that only changes options keeps the member's binary, even if it is a custom build.
    let current_sha256 =
        if keeps_its_binary(member, from.path) { member.running_sha256().or(facts.binary.sha256) } else { None };
    let new_sha256 = current_sha256.unwrap_or(new.sha256);
    let name = member.view.name.clone();
    // A stopped member has been started by an earlier step.
    let role = match rolling::role(member, leader) {
        Role::Down => Role::Follower,
        role => role,
    };
    let current = current_version(member, from.path).clone();
    let to = &from.path.to;
    let rollout = &from.cluster.rollout;
    let binary = BinaryChange {
        path: facts.binary.path.clone(),
        old_sha256: member.running_sha256().or(facts.binary.sha256).filter(|old| *old != new_sha256),
        new_sha256,
        staged: layout::staged(&from.cluster.runtime, to, "etcd"),
        kept: layout::staged(&from.cluster.runtime, &current, "etcd"),
    };
    let mut settings = settings::change(from.cluster, from.path, member, from.knowledge);
    if let Some(stopped) = transition::stopped(member)
        && let Some(first) = bring_up::settings_for_start(from, member, stopped.version)
    {
        settings = settings::rebase_change(facts, &first, settings);
    }
    let mut sha256_after = new_sha256;
    if current == *to
        && let Some(edit) = images::move_edit(from.cluster, member, pin)
    {
        settings = Some(images::with_edit(settings, edit, facts));
        sha256_after = new.sha256;
    }
    let operations = operations(from, facts, &current, new_sha256, settings.as_ref());
    let mut before = cluster_gates(from);
    before.extend(rolling::quorum_gate(from, &name));
    let mut after = member_gates(from, &name, to, sha256_after);
    after.extend(cluster_gates(from));
    if downgrade_option(from).is_some() {
        // Older etcd panics on the leader's entry that finishes an earlier downgrade, so wait for that entry first.
        let entry_may_be_pending = is_first && from.path.cluster_version_behind;
        if entry_may_be_pending {
            before.extend(downgrade_end_delay(from, &from.path.from).map(|span| Gate::Soak { span }));
        }
        after.push(Gate::ClusterVersion { minor: to.minor(), within: rollout.version_timeout });
    } else if from.path.is_downgrade() {
        before.extend(downgrade_gates(from));
    }
    after.extend(rolling::settle_gate(from, member));
    after.extend(watch::after_turn(from.cluster, member, if is_first { Place::First } else { Place::Later }));
    let mut why = match role {
        Role::Leader => "the leader goes last, so leadership changes only once".to_owned(),
        Role::Follower | Role::Down => "stopping a follower does not cause an election".to_owned(),
    };
    if let (Some(running), Some(file)) = (member.running_sha256(), facts.binary.sha256)
        && running != file
    {
        let on_disk =
            facts.binary.version.as_ref().map_or_else(|| "a different binary".to_owned(), ToString::to_string);
        why.push_str(&format!(
            "; its binary was replaced while it was running: {} is now {on_disk}, but the process still runs {current}",
            binary.path
        ));
    }
    let drain = clients::drain_time(from.survey, from.knowledge, &current);
    let estimate = estimate::member_with_drain(&operations, &after, drain);
    let action = MemberAction {
        member: name,
        role,
        from: current,
        to: to.clone(),
        binary,
        operations,
        on_failure: rollout.on_failure,
        readd: None,
        settings,
        corrects_voters: false,
        data_move: None,
    };
    let action = with_readd_rollback(from, member, action);
    let undo = if action.readd.is_some() { Undo::Readd } else { Undo::SwapBack };
    let change = Action::Member(action);
    steps.push(Step::new(change, why).before(before).after(after).undo(undo).takes(estimate));
}

/// Attaches a re-add to the action, if swapping the binary back cannot roll the member back.
pub fn with_readd_rollback(from: &StepInputs<'_>, member: &SurveyedMember<'_>, action: MemberAction) -> MemberAction {
    let by_readding = rolls_back_by_readd(from.knowledge, action.from.minor(), action.to.minor());
    let rollback = || readd::MemberRollback {
        from: &action.to,
        to: &action.from,
        binary: readd::reversed(&action.binary),
        settings: action.settings.as_ref().map(SettingsChange::reversed),
    };
    let readd = if by_readding { readd::note(from.survey, member, rollback()) } else { None };
    MemberAction { readd, ..action }
}

fn operations(
    from: &StepInputs<'_>,
    facts: &MemberFacts,
    current: &Version,
    new: Sha256,
    settings: Option<&SettingsChange>,
) -> Vec<TurnOp> {
    let rollout = &from.cluster.rollout;
    let start = TurnOp::Start { timeout: rollout.ready_timeout };
    let file_is_new = facts.binary.sha256 == Some(new);
    let mut operations = Vec::new();
    operations.extend(rolling::hand_over(from, current).map(|how| TurnOp::HandOver { how }));
    operations.push(TurnOp::Stop { timeout: rollout.stop_timeout });
    if from.leaves_points == Toggle::On {
        operations.push(TurnOp::CopyDataDir {
            from: facts.data_dir.path.clone(),
            wal_dir: facts.data_dir.wal_dir.clone(),
            size: rollback_point_size(facts),
        });
    }
    let swap = (!file_is_new).then_some(TurnOp::SwapBinary);
    let rewrite = settings.map(|_| TurnOp::RewriteSettings);
    // Order the two so that an interruption between them is detectable: an option that the installed binary does not
    // recognize is noticed, but a missing one is not.
    let (first, second) = if downgrade_option(from).is_some() { (rewrite, swap) } else { (swap, rewrite) };
    operations.extend(first.into_iter().chain(second));
    operations.push(start);
    operations
}

/// Returns the cluster-wide gates that must pass between steps.
pub fn cluster_gates(from: &StepInputs<'_>) -> Vec<Gate> {
    let within = from.cluster.rollout.gate_timeout;
    let members = from.survey.serving().next().map(|(_, etcd)| etcd.members.clone()).unwrap_or_default();
    let is_full = quota::is_tolerated(from.survey, from.path, from.knowledge);
    let health = if is_full { Gate::AllServe { within } } else { Gate::AllHealthy { within } };
    vec![health, Gate::OneLeader { within }, Gate::MemberList { members, within }]
}

/// Like [`cluster_gates`], but compares the member list by name, because re-added members get new IDs.
pub fn health_gates_by_name(from: &StepInputs<'_>) -> Vec<Gate> {
    let names = from.cluster.members.iter().map(|member| member.name.clone()).collect();
    Gate::health_by_name(names, false, from.cluster.rollout.gate_timeout)
}

/// Returns the gates that check that a member runs the expected binary and has caught up.
pub fn member_gates(from: &StepInputs<'_>, name: &MemberName, version: &Version, sha256: Sha256) -> Vec<Gate> {
    let rollout = &from.cluster.rollout;
    vec![Gate::runs(rollout, name, version, sha256), Gate::caught_up(rollout, name)]
}

fn finish(from: &StepInputs<'_>, steps: &mut Vec<Step>) {
    let mut after = cluster_gates(from);
    after.push(Gate::ClusterVersion { minor: from.path.to.minor(), within: from.cluster.rollout.version_timeout });
    after.extend(downgrade_end_delay(from, &from.path.to).map(|span| Gate::Soak { span }));
    let why = if from.path.is_downgrade() {
        "the downgrade is complete when every member runs the lower version, regardless of etcd's downgrade status"
    } else if from.path.cluster_version_behind || from.path.cancels() {
        "the upgrade is complete when every member reports the new cluster version; until then the cluster uses the \
         older protocol"
    } else {
        "all members must be serving, with an unchanged member list"
    };
    let finish = Action::Finish { version: from.path.to.clone(), minor: from.path.to.minor() };
    let version_rises = from.path.cluster_version_behind && !from.path.is_downgrade();
    let duration = if version_rises { estimate::VERSION_MOVES } else { Span::default() };
    steps.push(Step::new(finish, why).after(after).takes(duration));
}

/// In a downgrade, returns the time until a leader on `release` has run its next periodic check and ended the
/// downgrade. 3.5 does not report whether it has, and an upgrade started earlier would find the cluster version held
/// back.
fn downgrade_end_delay(from: &StepInputs<'_>, release: &Version) -> Option<Span> {
    const OPTIONS: [&str; 2] = ["downgrade-check-time", "experimental-downgrade-check-time"];
    if !from.path.is_downgrade() {
        return None;
    }
    let by_default = OPTIONS.iter().filter_map(|option| from.knowledge.flag(option)?.default(release));
    let configured =
        from.survey.members.iter().filter_map(SurveyedMember::facts).flat_map(|facts| {
            OPTIONS.iter().filter_map(|option| facts.option(option)).map(|option| option.value.as_str())
        });
    let longest = by_default.chain(configured).filter_map(|text| text.parse::<Span>().ok()).max()?;
    let millis = u64::try_from(longest.duration().as_millis()).unwrap_or(u64::MAX);
    Some(Span::from_millis(millis.saturating_add(DOWNGRADE_CHECK_MARGIN_MS)))
}

/// Adds a final step with the given gates, for a version other than the transition's target.
pub fn finish_at(from: &StepInputs<'_>, version: &Version, why: &str, gates: Vec<Gate>, steps: &mut Vec<Step>) {
    let mut after = gates;
    after.push(Gate::ClusterVersion { minor: version.minor(), within: from.cluster.rollout.version_timeout });
    let action = Action::Finish { version: version.clone(), minor: version.minor() };
    steps.push(Step::new(action, why).after(after).takes(Span::default()));
}
