//! Takes the backup that a step specifies, from the planned member into the spec's backup directory.

use std::cell::Cell;
use std::path::Path;
use std::time::Duration;

use parking_lot::Mutex;

use crate::backup::Progress;
use crate::clock::{Stopwatch, millis};
use crate::execute::effects::{Performer, done, rollback_point};
use crate::execute::interfaces::environment::{Environment, Events, VerifiedBackup};
use crate::execute::interfaces::error::{ExecuteError, Performed};
use crate::execute::interfaces::event::Event;
use crate::journal::EffectResult;
use crate::knowledge::Feature;
use crate::plan::model::{Action, BackupAction, ClusterOp, Plan, Step};
use crate::units::{Bytes, MemberId, Version, fix, quorate};

/// The number of bytes between progress reports.
const PROGRESS_INTERVAL: u64 = 1 << 20;

/// An older backup is taken again, because restoring it would lose the writes of a slow staging.
const MAX_EARLY_AGE: Duration = Duration::from_secs(5);

/// A larger backup might be too old before it is done.
const MAX_EARLY_SIZE: Bytes = Bytes::mebi(32);

/// A backup that was taken while a release or restored data was staged. Only its own step stores it and prunes others, so a run that fails
/// before that changes nothing in the store.
pub(super) struct EarlyBackup<'a> {
    backup: VerifiedBackup,
    age: Stopwatch<'a>,
}

impl<'a> EarlyBackup<'a> {
    pub async fn take(performer: &Performer<'a>, staging: &Step) -> Option<Self> {
        let action = due_after(performer.plan, staging)?;
        let world = performer.world;
        if database_missing(world, action).await.ok()?.is_some() {
            return None;
        }
        let age = world.clock.stopwatch();
        let backup = world.backups.take_early(performer.plan, performer.run, action).await?;
        Some(Self { backup, age })
    }

    /// The final backup of a restore gets the writes that are made meanwhile.
    fn if_fresh(self, plan: &Plan) -> Option<VerifiedBackup> {
        (plan.kind.restores() || self.age.age() <= MAX_EARLY_AGE).then_some(self.backup)
    }
}

/// Returns the backup that can be taken during `staging`: it is quick, needs no staged tool, and no step in between
/// changes a key.
fn due_after<'p>(plan: &'p Plan, staging: &Step) -> Option<&'p BackupAction> {
    let is_due = match plan.kind.restores() {
        true => matches!(staging.action, Action::LayRestored(_)),
        false => plan.summary.db_size? <= MAX_EARLY_SIZE,
    };
    if !is_due {
        return None;
    }
    for step in plan.steps().skip_while(|step| step.id != staging.id).skip(1) {
        match &step.action {
            Action::Cluster(
                ClusterOp::Preflight { .. }
                | ClusterOp::Prepare { .. }
                | ClusterOp::PrepareMoves { .. }
                | ClusterOp::RewriteMemberList
                | ClusterOp::TakeRaftSnapshots(_)
                | ClusterOp::CompareData { .. },
            ) => {}
            Action::Cluster(ClusterOp::Backup(action)) if action.v2.is_none() => return Some(action),
            _ => break,
        }
    }
    None
}

/// Takes the backup, and stores it under the ID of this run. Large data is copied ahead meanwhile.
pub async fn take(performer: &mut Performer<'_>, step: &Step, action: &BackupAction) -> Performed {
    let world = performer.world;
    let events = performer.events;
    let early = performer.early_backup.take().and_then(|early| early.if_fresh(performer.plan));
    if early.is_none()
        && let Some(refused) = database_missing(world, action).await?
    {
        return Ok(refused);
    }
    let last_reported = Mutex::new(u64::MAX);
    let progress = |progress: Progress| report_progress(world, events, step, action, progress, &last_reported);
    let has_failed = Cell::new(false);
    let backup = async {
        let taken = world.backups.take(performer.plan, performer.run, action, early, &progress).await;
        has_failed.set(taken.is_err());
        taken
    };
    let copies = rollback_point::copy_pending(performer, step.id, Some(&action.member), &has_failed);
    let (taken, copied) = tokio::join!(backup, copies);
    // After a failure, such as that of the link, the step may be repeated, and then makes the copies again.
    let taken = taken?;
    performer.copied_ahead.extend(copied);
    performer.backup_hashes.clone_from(&taken.hashes);
    for gap in &taken.gaps {
        performer.notice(gap.observed.clone());
    }
    if let Some(problem) = &taken.prune_problem {
        performer.notice(format!("cannot remove older backups: {problem}"));
    }
    let (new_keys, removed) =
        tokio::try_join!(check_new_v2_keys(performer, action), check_removed_members(performer, action, &taken.dir))?;
    let result = new_keys.or(removed).unwrap_or(done(taken.detail.clone()));
    performer.first_backup = performer.plan.has_final_backup().then_some(taken);
    Ok(result)
}

/// A Snapshot request can crash a member whose database file is no longer at its path. etcd opens the file again in a
/// goroutine, which closes the transaction when that fails, while the handler still reads the size from that transaction: a
/// nil pointer panic (`Snapshot` in `etcdserver/api/v3rpc/maintenance.go`; seen on 3.1.20, and 3.7.1 has the same order).
async fn database_missing(
    world: &Environment<'_>,
    action: &BackupAction,
) -> Result<Option<EffectResult>, ExecuteError> {
    let member = world.member(&action.member)?;
    let is_visible = action.v3.is_some() && member.site.service.has_files();
    if !is_visible || !member.host.database_is_missing(member.site).await? {
        return Ok(None);
    }
    let name = &action.member;
    let data_dir = &member.site.data_dir;
    Ok(Some(EffectResult::refusal(
        format!(
            "{name} is running, but its database file {data_dir}/member/snap/db is missing. No snapshot was requested, because \
             that could crash the member"
        ),
        vec![fix!(
            "keep {name} running. Unmount whatever is mounted over {data_dir}, or move the data back, then run the command again"
        )],
    )))
}

/// Refuses to continue if v2 keys have appeared since the plan decided to leave them out of the backup. The check runs
/// after the backup, so it finds every key that was acknowledged before it.
async fn check_new_v2_keys(
    performer: &Performer<'_>,
    action: &BackupAction,
) -> Result<Option<EffectResult>, ExecuteError> {
    if action.v2.is_some() || performer.plan.summary.v2_keys != Some(0) {
        return Ok(None);
    }
    let Ok(keys @ 1..) = performer.world.member(&action.member)?.client.v2_count().await else { return Ok(None) };
    Ok(Some(EffectResult::refusal(
        format!(
            "{} now has {keys} v2 key{}, but had none when the plan was made, so the planned backup has no v2 data",
            action.member,
            if keys == 1 { "" } else { "s" }
        ),
        vec![fix!("plan again, so that the backup includes these keys. No member was stopped")],
    )))
}

/// Refuses to continue if the backed-up database marks current members as removed. The new version trusts the database,
/// so its first member would reject them and quorum would be lost.
async fn check_removed_members(
    performer: &Performer<'_>,
    action: &BackupAction,
    dir: &Path,
) -> Result<Option<EffectResult>, ExecuteError> {
    let summary = &performer.plan.summary;
    let by_database = |version: &Version| performer.world.knowledge.features(version).has(Feature::MembersByDatabase);
    let changes = by_database(&summary.to) && summary.from.as_ref().is_some_and(|from| !by_database(from));
    // A restore replaces the member list.
    if action.v3.is_none() || !changes || performer.plan.kind.restores() {
        return Ok(None);
    }
    let listed = performer.world.member(&action.member)?.client.member_list().await?;
    let ids: Vec<MemberId> = listed.iter().map(|member| member.id).collect();
    let removed = performer.world.backups.removed_members(dir, &ids).await?;
    let names = listed.iter().filter(|member| removed.contains(&member.id)).map(|member| member.name.as_str());
    let names: Vec<&str> = names.collect();
    if names.is_empty() {
        return Ok(None);
    }
    let removed_names = names.join(", ");
    let to = &summary.to;
    Ok(Some(EffectResult::refusal(
        format!(
            "the database of {} marks current members as removed ({removed_names}); {to} trusts the database and \
             would reject them, so quorum would be lost",
            action.member
        ),
        vec![
            fix!("no member was stopped; the cluster is serving as before, and can stay at its current version"),
            fix!(
                format!(
                    "a restore rewrites the member list, but stops the cluster and loses later writes: stop the \
                     clients, declare the running version, take a new backup (the one of run {} may be outdated) \
                     and restore it, then declare {to} again. See ",
                    performer.run
                ),
                quorate!("explain", "members-taken-for-removed")
            ),
        ],
    )))
}

fn report_progress(
    world: &Environment<'_>,
    events: Events<'_>,
    step: &Step,
    action: &BackupAction,
    progress: Progress,
    last_reported: &Mutex<u64>,
) {
    let (what, done, total, timeout) = match progress {
        Progress::Snapshot { done, of } => ("snapshot", done, Some(of), None),
        Progress::V2 { done, within } => ("v2 backup", done, None, Some(within)),
        Progress::Witnesses { done, of } => ("snapshots of other members, to compare", done, Some(of), None),
        Progress::Storing { done, of } => ("storing the backup", done, Some(of), None),
        Progress::Unpacking => ("unpacking the v2 backup for the test restore", Bytes(0), None, None),
        Progress::Restoring { within } => ("test restore", Bytes(0), None, Some(within)),
        Progress::Starting { within } => ("starting the restored copy", Bytes(0), None, Some(within)),
        Progress::Comparing { within } => {
            ("comparing the restored copy, key by key or by hash", Bytes(0), None, Some(within))
        }
    };
    // The member's client times out a stream that sends nothing.
    let client = || world.member(&action.member).ok().map(|member| millis(member.client.deadline()));
    let stall_ms = if matches!(progress, Progress::Snapshot { .. }) { client() } else { None };
    let mut last_reported = last_reported.lock();
    let mark = done.0 / PROGRESS_INTERVAL;
    let is_transfer = matches!(
        progress,
        Progress::Snapshot { .. } | Progress::V2 { .. } | Progress::Witnesses { .. } | Progress::Storing { .. }
    );
    if is_transfer && *last_reported == mark && Some(done) != total {
        return;
    }
    *last_reported = mark;
    let step = step.id;
    let member = Some(action.member.clone());
    events(Event::Progress {
        step,
        member,
        what: what.to_owned(),
        done,
        total,
        bound_ms: timeout.map(millis),
        stall_ms,
    });
}
