//! Backs up the data that stopped members have left, so that it has every write that they have acknowledged.

use std::fs::File;
use std::path::Path;

use super::backup_tools::{detail_of, listens_on, local_tools, purpose_of};
use super::member_files::{MemberDatabase, MemberFiles, all_locations, newest_first};
use crate::backup::{self, BackupError, LeftDatabase, LeftV2Log, Manifest, Repository, StoppedRequest, Tools};
use crate::etcd::{Holdings, SnapshotDb};
use crate::execute::interfaces::environment::{StoredBackup, Turn, WholeBackup};
use crate::execute::interfaces::error::ExecuteError;
use crate::execute::live::world::World;
use crate::observe::wal::{self, format::new_log::KeptEntries};
use crate::plan::base::layout;
use crate::plan::model::{ClusterOp, FinalBackup, LeftData};
use crate::runtime::stored_data::{DataGeneration, DataLocation, inspect_log};
use crate::spec::model::Verify;
use crate::state::final_backup_id;
use crate::units::{MemberName, Timestamp};

pub(super) async fn take(
    world: &World,
    turn: &Turn<'_>,
    order: &FinalBackup,
    taken: Option<&StoredBackup>,
) -> Result<Option<WholeBackup>, ExecuteError> {
    let repository = Repository::of(&world.cluster.backup);
    let lacks_signature = !world.cluster.backup_signers.is_empty() && world.signing_key.is_none();
    let id = final_backup_id(run_of(turn, order));
    if matches!(order.of, LeftData::Superseded { .. }) && repository.find(&id)?.is_some() {
        return Ok(Some(WholeBackup { id, detail: None, lacks_signature, later_writes_on: None }));
    }
    let first = repository.find(first_backup_id(turn, order))?;
    let template = first.as_ref().map(|first| &first.manifest);
    let mut locations = all_locations(world, &generations(turn, order))?;
    locations.retain(|(member, _)| order.of != LeftData::Survivor || member == turn.member);
    let found = match template.filter(|first| first.v2.is_some()) {
        Some(first) => with_v2_keys(world, turn, locations, first).await?,
        None => newest_intact(world, turn, locations, taken).await?,
    };
    let Some(Found { files, left, later_writes_on }) = found else { return Ok(None) };
    let database = match left {
        Left::Unchanged => {
            return Ok(Some(WholeBackup { id: turn.run.to_owned(), detail: None, lacks_signature, later_writes_on }));
        }
        Left::Changed(database) => database,
    };
    let stored = store(world, turn, order, (&files, database), (template, taken)).await?;
    // A backup that had a test restore does not give way to one without.
    if let Some(first) = first.as_ref().filter(|first| first.manifest.verify == stored.manifest.verify) {
        repository.supersede(first);
    }
    Ok(Some(WholeBackup { detail: Some(detail_of(&stored)), id: stored.manifest.id, lacks_signature, later_writes_on }))
}

/// The data to back up.
struct Found<'w> {
    files: MemberFiles<'w>,
    left: Left,
    later_writes_on: Option<MemberName>,
}

async fn newest_intact<'w>(
    world: &'w World,
    turn: &Turn<'_>,
    locations: Vec<(MemberName, DataLocation)>,
    taken: Option<&StoredBackup>,
) -> Result<Option<Found<'w>>, ExecuteError> {
    let mut damaged = None;
    for mut source in newest_first(world, locations).await? {
        match read(world, turn, &mut source, taken).await? {
            Some(left) => {
                let has_more = taken.is_none() && has_writes_outside_database(&source).await;
                let later_writes_on = damaged.or(has_more.then(|| source.files.member.clone()));
                return Ok(Some(Found { files: source.files, left, later_writes_on }));
            }
            None => drop(damaged.get_or_insert(source.files.member.clone())),
        }
    }
    Ok(None)
}

/// Only the host of the first backup has the tool for v2 keys, and a database must be of the same member as that log.
async fn with_v2_keys<'w>(
    world: &'w World,
    turn: &Turn<'_>,
    locations: Vec<(MemberName, DataLocation)>,
    first: &Manifest,
) -> Result<Option<Found<'w>>, ExecuteError> {
    let mut logs = Vec::new();
    for (member, location) in &locations {
        let Some((files, _)) = MemberFiles::find(world, member, location).await? else { continue };
        logs.push((wal::read_end(files.host, &files.wal_dir).await.map(|end| end.commit), files));
    }
    let Some(position) = logs.iter().position(|(_, files)| *files.member == first.member) else { return Ok(None) };
    let (commit, files) = logs.swap_remove(position);
    let later_writes_on = logs.iter().find(|(other, _)| *other > commit).map(|(_, files)| files.member.clone());
    let left = match first.v3 {
        None => Some(Left::Changed(None)),
        Some(_) => {
            let own = locations.into_iter().filter(|(member, _)| *member == first.member).collect();
            let Some(mut source) = newest_first(world, own).await?.pop() else { return Ok(None) };
            read(world, turn, &mut source, None).await?
        }
    };
    Ok(left.map(|left| Found { files, left, later_writes_on }))
}

/// Returns the run that the backup counts for.
fn run_of<'a>(turn: &Turn<'a>, order: &'a FinalBackup) -> &'a str {
    match &order.of {
        LeftData::Superseded { id } => id,
        _ => turn.run,
    }
}

/// The first backup has the ID of the run that began the work.
fn first_backup_id<'a>(turn: &Turn<'a>, order: &'a FinalBackup) -> &'a str {
    match &order.of {
        LeftData::Replaced { id } | LeftData::InPlace { first_backup: id } => id.as_deref().unwrap_or(turn.run),
        LeftData::Superseded { id } => id,
        LeftData::Undone { .. } | LeftData::Survivor => turn.run,
    }
}

fn generations(turn: &Turn<'_>, order: &FinalBackup) -> Vec<DataGeneration> {
    match &order.of {
        LeftData::InPlace { .. } | LeftData::Survivor => vec![DataGeneration::InPlace],
        LeftData::Replaced { id } => vec![DataGeneration::Replaced(id.as_deref().unwrap_or(turn.run).to_owned())],
        LeftData::Superseded { id } => vec![DataGeneration::Replaced(id.clone())],
        LeftData::Undone { ids } => {
            ids.iter().cloned().chain([format!("{}.1", turn.run)]).map(DataGeneration::Replaced).collect()
        }
    }
}

enum Left {
    /// The run's first backup has all of it.
    Unchanged,
    /// etcd 2 has no database.
    Changed(Option<LeftDatabase>),
}

/// Reads only what the first backup lacks, if this run has taken one. Returns `None` if the database is damaged.
async fn read(
    world: &World,
    turn: &Turn<'_>,
    source: &mut MemberDatabase<'_>,
    taken: Option<&StoredBackup>,
) -> Result<Option<Left>, ExecuteError> {
    if let Some(first) = taken {
        let path = backup::snapshot_in(&first.dir);
        let unreadable = |error| BackupError::not_a_snapshot(&path, &error);
        let revision = SnapshotDb::read(&path, SnapshotDb::revisions).await.map_err(unreadable)?.current;
        let Some(tail) = source.tail_after(&Holdings::none_at(revision)).await? else { return Ok(None) };
        if tail.is_complete() {
            let (adds, tail) =
                SnapshotDb::read(&path, move |db| Ok((tail.adds_to(db)?, tail))).await.map_err(unreadable)?;
            let file = File::open(&path).map_err(|error| BackupError::file(&path, &error))?;
            return Ok(Some(if adds {
                Left::Changed(Some(LeftDatabase { file, tail: Some(tail) }))
            } else {
                Left::Unchanged
            }));
        }
    }
    let Some(copy) = source.copy(world, turn).await? else { return Ok(None) };
    let is_intact = SnapshotDb::read(copy.path(), SnapshotDb::check_pages).await.is_ok();
    Ok(is_intact.then(|| Left::Changed(Some(LeftDatabase { file: copy.into_file(), tail: None }))))
}

async fn store(
    world: &World,
    turn: &Turn<'_>,
    order: &FinalBackup,
    (source, database): (&MemberFiles<'_>, Option<LeftDatabase>),
    (template, taken): (Option<&Manifest>, Option<&StoredBackup>),
) -> Result<backup::StoredBackup, ExecuteError> {
    let planned = turn.plan.cluster_ops().find_map(|operation| match operation {
        ClusterOp::Backup(action) => Some(action),
        _ => None,
    });
    let tools_version = template.map_or(&order.version, |first| &first.tools_version);
    let etcdctl = layout::staged(&world.cluster.runtime, tools_version, "etcdctl");
    // Only a run that has taken the first backup is sure to have the release.
    let verify = planned.map_or(Verify::Hash, |action| action.verify);
    let tools = match verify {
        Verify::Restore => local_tools(world, tools_version)?,
        Verify::Hash => Tools {
            version: tools_version,
            host_etcdctl: None,
            local_release_dir: Path::new(""),
            listens_on: listens_on(world, tools_version),
            login: None,
        },
    };
    let has_v2_keys = template.is_some_and(|first| first.v2.is_some());
    let run = run_of(turn, order);
    let request = StoppedRequest {
        cluster: &world.cluster.name,
        id: &final_backup_id(run),
        member: source.member,
        owner: wal::read_owner(source.host, &source.wal_dir).await,
        version: template.map_or(&order.version, |first| &first.server_version),
        database,
        v2: has_v2_keys.then(|| LeftV2Log {
            host: source.host,
            etcdctl: &etcdctl,
            member_dir: &source.member_dir,
            wal_dir: &source.wal_dir,
        }),
        first: template,
        record: world.backup_scope.record.clone(),
        setup: taken.map(|taken| taken.setup.clone()).unwrap_or_default(),
        purpose: purpose_of(turn.plan, None),
        verify,
        tools,
        now: Timestamp::now(),
    };
    let repository = Repository::of(&world.cluster.backup);
    let pending = repository.take_stopped(request, &world.scratch_dir).await?;
    let (stored, _) = repository.keep(pending, world.signing_key.as_ref(), &|_| ()).await?;
    // Another controller may have made the run that this one supersedes.
    if run == turn.run || world.state.run(run).is_ok() {
        world.state.keep_backup_manifest(&stored.manifest.id, &stored.manifest.text())?;
    }
    Ok(stored)
}

/// v2 keys are not in the database. Nor are the writes of the last tenth of a second, if the member has crashed.
async fn has_writes_outside_database(source: &MemberDatabase<'_>) -> bool {
    let MemberFiles { host, member_dir, wal_dir, .. } = &source.files;
    let has_v2_keys =
        inspect_log(host, member_dir, wal_dir).await.is_ok_and(|log| log.may_have_v2_requests || log.has_v2_keys);
    let kept = KeptEntries { applied: source.applied.index, v3_writes: true, v2_after: None };
    has_v2_keys || wal::read_tail(host, wal_dir, kept).await.is_none_or(|tail| tail.v3_writes() > 0)
}
