//! Takes the backup of a step: what the plan says, from the member it names, into the folder of the spec.

use std::path::Path;
use std::sync::Mutex;
use std::time::Duration;

use futures_util::StreamExt as _;
use futures_util::stream::FuturesUnordered;
use time::OffsetDateTime;

use crate::backup::{
    LiveMember, Progress, Request, Source, Tools, TrialListens, V2Part, V3Compare, V3Part, removed_members,
    take_with_follower,
};
use crate::execute::ExecuteError;
use crate::execute::effects::{Performer, done};
use crate::execute::event::Event;
use crate::execute::wait::millis;
use crate::execute::world::{World, pin};
use crate::journal::{Detail, EffectResult};
use crate::knowledge::Feature;
use crate::observe::login;
use crate::plan::layout;
use crate::plan::model::{Action, BackupAction, Kind, Plan, Step};
use crate::runtime::database_is_missing;
use crate::spec::model::Verify;
use crate::units::{Bytes, ClusterId, Hinted, MemberId, Version};

/// A line of progress for each so many bytes.
const TELL_EVERY: u64 = 1 << 20;
/// For finding a follower to compare a backup with. After that, the backup's source is used.
const FOLLOWER_DEADLINE: Duration = Duration::from_secs(2);

/// The backup is kept under the id of the run that took it.
pub async fn take(performer: &Performer<'_>, step: &Step) -> Result<EffectResult, ExecuteError> {
    let Action::Backup(action) = &step.action else {
        return Err(ExecuteError::WrongStep { step: step.id });
    };
    let world = performer.world;
    let member = world.member(&action.member)?;
    let pin = pin(performer.plan, &action.tools, &member.arch)?;
    if let Some(refused) = database_missing(world, action).await? {
        return Ok(refused);
    }
    let told = Mutex::new(u64::MAX);
    let progress = |progress: Progress| tell(performer, step, action, progress, &told);
    let host_etcdctl = layout::staged(&world.cluster.runtime, &action.tools, "etcdctl");
    let request = Request {
        cluster: &world.cluster.name,
        id: performer.run,
        dir: &world.cluster.backup.dir,
        keep: world.cluster.backup.keep,
        needed: &world.needed_backups,
        before: Some(&performer.plan.summary.to).filter(|_| performer.plan.kind != Kind::Backup),
        verify: action.verify,
        source: Source {
            name: &action.member,
            host: &member.host,
            client: &member.client,
            cluster_id: cluster_id(performer.plan)?,
        },
        v3: action.v3.as_ref().map(|v3| V3Part {
            not_older_than: Some(v3.not_older_than),
            compare: if v3.compare_by_hash_kv { V3Compare::HashKv } else { V3Compare::Digest },
        }),
        v2: action.v2.as_ref().map(|v2| V2Part { data_dir: &v2.data_dir, wal_dir: v2.wal_dir.as_deref() }),
        tools: Tools {
            version: &action.tools,
            host_etcdctl: action.v2.is_some().then_some(host_etcdctl.as_str()),
            local_release_dir: local_release(world, &action.tools, &pin.arch)?,
            listens_on: listens_on(world, &action.tools),
            login: login(&world.cluster.client),
        },
        now: OffsetDateTime::now_utc(),
        progress: &progress,
    };
    let follower = follower(world, action, request.source.cluster_id).await;
    let taken = take_with_follower(&request, follower).await?;
    if let Some(problem) = &taken.prune_problem {
        performer
            .notice(format!("older backups could not be removed: {problem}", problem = problem.with_inline_hints()));
    }
    if let Some(refused) = lacks_v2_keys(performer, action).await? {
        return Ok(refused);
    }
    if let Some(refused) = taken_for_removed(performer, action, &taken.path).await? {
        return Ok(refused);
    }
    let manifest = taken.manifest;
    Ok(done(Detail::Backup {
        size: manifest.size(),
        revision: manifest.v3.as_ref().map(|v3| v3.revision),
        checks: manifest.checks.iter().map(ToString::to_string).collect(),
        dir: taken.path.display().to_string(),
        id: manifest.id,
    }))
}

/// A Snapshot request can crash a member whose database file is no longer at its path. etcd opens the file again in a
/// goroutine, which closes the transaction when that fails, while the handler still reads the size from that transaction: a
/// nil pointer panic (`Snapshot` in `etcdserver/api/v3rpc/maintenance.go`; seen on 3.1.20, and 3.7.1 has the same order).
async fn database_missing(world: &World, action: &BackupAction) -> Result<Option<EffectResult>, ExecuteError> {
    let member = world.member(&action.member)?;
    if action.v3.is_none() || !database_is_missing(&member.host, &member.site).await? {
        return Ok(None);
    }
    let (name, data_dir) = (&action.member, &member.site.data_dir);
    Ok(Some(EffectResult::Refused {
        reason: format!(
            "{name} is running, but its database file {data_dir}/member/snap/db is missing. No snapshot was requested, because \
             that could crash the member"
        ),
        todo: vec![format!(
            "keep {name} running. Unmount whatever is mounted over {data_dir}, or move the data back, then run the command again"
        )],
    }))
}

/// The first voting follower of the cluster to answer, other than the backup's source.
async fn follower<'w>(world: &'w World, action: &BackupAction, cluster: ClusterId) -> Option<LiveMember<'w>> {
    if action.v3.is_none() || action.verify == Verify::Hash {
        return None;
    }
    let others = world.members.iter().filter(|(name, _)| **name != action.member);
    let mut answers: FuturesUnordered<_> = others
        .map(|(name, member)| async move {
            let status = member.client.status().await.ok()?;
            let follows = status.leader.is_some_and(|leader| leader != status.member_id);
            (follows && status.cluster_id == cluster && !status.is_learner)
                .then_some(LiveMember { name, client: &member.client })
        })
        .collect();
    loop {
        if let Some(follower) = tokio::time::timeout(FOLLOWER_DEADLINE, answers.next()).await.ok()?? {
            return Some(follower);
        }
    }
}

/// The plan says whether keys of the v2 API are part of the backup, by what was there then. Asked for after it was taken: what was
/// acknowledged before is found.
async fn lacks_v2_keys(performer: &Performer<'_>, action: &BackupAction) -> Result<Option<EffectResult>, ExecuteError> {
    if action.v2.is_some() || performer.plan.summary.v2_keys != Some(0) {
        return Ok(None);
    }
    let Ok(keys @ 1..) = performer.world.member(&action.member)?.client.v2_count().await else { return Ok(None) };
    Ok(Some(EffectResult::Refused {
        reason: format!(
            "{} has {keys} key{} of the v2 API now, and had none when the plan was made: the backup that it asks for lacks them",
            action.member,
            if keys == 1 { "" } else { "s" }
        ),
        todo: vec!["plan again: the backup holds these keys then. Nothing was stopped".to_owned()],
    }))
}

/// What the new version goes by is in the backup: where that takes members of the cluster for removed ones, it would refuse
/// them, and quorum would be lost with its first member.
async fn taken_for_removed(
    performer: &Performer<'_>,
    action: &BackupAction,
    dir: &Path,
) -> Result<Option<EffectResult>, ExecuteError> {
    let summary = &performer.plan.summary;
    let by_database = |version: &Version| performer.world.knowledge.features(version).has(Feature::MembersByDatabase);
    let changes = by_database(&summary.to) && summary.from.as_ref().is_some_and(|from| !by_database(from));
    if action.v3.is_none() || !changes {
        return Ok(None);
    }
    let listed = performer.world.member(&action.member)?.client.member_list().await?.members;
    let ids: Vec<MemberId> = listed.iter().map(|member| member.id).collect();
    let removed = removed_members(dir, &ids).await?;
    let names = listed.iter().filter(|member| removed.contains(&member.id)).map(|member| member.name.as_str());
    let names: Vec<&str> = names.collect();
    if names.is_empty() {
        return Ok(None);
    }
    let (of, to) = (names.join(", "), &summary.to);
    Ok(Some(EffectResult::Refused {
        reason: format!(
            "the database of {} takes {of} for removed, though they are members: {to} goes by the database, would refuse \
             them, and quorum would be lost",
            action.member
        ),
        todo: vec![
            "nothing was stopped; the cluster serves as before, and may stay at its version".to_owned(),
            format!(
                "why: `quorate explain members-taken-for-removed`; a cluster made of a backup has its members written anew: \
                 declare the version that the members run, `quorate restore {}`, then raise the version again",
                performer.run
            ),
        ],
    }))
}

fn cluster_id(plan: &Plan) -> Result<ClusterId, ExecuteError> {
    plan.basis.cluster_id.ok_or(ExecuteError::NoCluster)
}

/// The release for the controller's architecture, on which the test restore runs. A backup without a test restore runs nothing
/// here, and may only have the member's.
pub(super) fn local_release<'w>(
    world: &'w World,
    version: &Version,
    arch: &str,
) -> Result<&'w std::path::Path, ExecuteError> {
    let own = crate::artifact::Platform::of_controller().arch;
    [own, arch.to_owned()]
        .into_iter()
        .find_map(|arch| world.release_dirs.get(&(version.clone(), arch)))
        .map(std::path::PathBuf::as_path)
        .ok_or_else(|| ExecuteError::NoRelease { version: version.clone(), arch: arch.to_owned() })
}

/// Where a copy that runs under this version listens.
pub(super) fn listens_on(world: &World, version: &Version) -> TrialListens {
    if world.knowledge.features(version).has(Feature::UnixClientSockets) {
        TrialListens::UnixSocket
    } else {
        TrialListens::Loopback
    }
}

fn tell(performer: &Performer<'_>, step: &Step, action: &BackupAction, progress: Progress, told: &Mutex<u64>) {
    let (what, done, total, bound) = match progress {
        Progress::Snapshot { done, of } => ("snapshot", done, Some(of), None),
        Progress::V2 { done, within } => ("v2 backup", done, None, Some(within)),
        Progress::Unpacking => ("unpacking the v2 backup for its trial", Bytes(0), None, None),
        Progress::Restoring { within } => ("trial restore", Bytes(0), None, Some(within)),
        Progress::Starting { within } => ("starting what was restored", Bytes(0), None, Some(within)),
        Progress::Comparing { within } => {
            ("comparing what was restored, key by key or by hash", Bytes(0), None, Some(within))
        }
    };
    // The client of the member gives up what sends nothing.
    let client = || performer.world.member(&action.member).ok().map(|member| millis(member.client.deadline()));
    let stall_ms = if matches!(progress, Progress::Snapshot { .. }) { client() } else { None };
    let Ok(mut told) = told.lock() else { return };
    let mark = done.0 / TELL_EVERY;
    let is_transfer = matches!(progress, Progress::Snapshot { .. } | Progress::V2 { .. });
    if is_transfer && *told == mark && Some(done) != total {
        return;
    }
    *told = mark;
    let (step, member) = (step.id, Some(action.member.clone()));
    (performer.events)(Event::Progress {
        step,
        member,
        what: what.to_owned(),
        done,
        total,
        bound_ms: bound.map(millis),
        stall_ms,
    });
}
