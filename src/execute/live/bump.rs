//! Raises the revision of members that do not run on their data yet. The database is edited on the controller.

use crate::backup::BackupError;
use crate::erased::{join_all, tasks};
use crate::etcd::{DatabaseEdit, SnapshotDb};
use crate::execute::interfaces::environment::{RevisionBump, Turn};
use crate::execute::interfaces::error::ExecuteError;
use crate::execute::interfaces::event::Event;
use crate::execute::live::holdings::{self, copy_database};
use crate::execute::live::world::World;
use crate::host::TRANSFER_STALL;
use crate::runtime::database_file::{NewDatabase, replace_database};
use crate::units::{Bytes, Hasher, Revision, Sha256};

/// Every target gets the same file, because members that differ in a revision would go on to store different data.
pub(super) async fn bump(world: &World, turn: &Turn<'_>, order: &RevisionBump<'_>) -> Result<Revision, ExecuteError> {
    (turn.events)(Event::slow_operation(turn.step, "bumping the revision", None));
    let scratch = &world.scratch_dir;
    let local_error = |error: std::io::Error| BackupError::file(scratch, &error);
    let copies = join_all(order.sources.iter().map(|(name, dir)| copy_database(world, name, dir))).await;
    let copies = copies.into_iter().collect::<Result<Vec<_>, _>>()?;
    let (original, applied) = copies.into_iter().max_by_key(|(_, applied)| *applied).ok_or(ExecuteError::NoCluster)?;

    let holdings = holdings::brought_forward(world, turn, original.path()).await?;
    let bumped = tempfile::NamedTempFile::new_in(scratch).map_err(local_error)?;
    let output = bumped.reopen().map_err(local_error)?;
    let revisions = SnapshotDb::read(original.path(), SnapshotDb::revisions).await;
    let revisions = revisions.map_err(|error| BackupError::not_a_snapshot(original.path(), &error))?;
    let bump = Some(turn.plan.bump_at(revisions.current, order.amount));
    let edit = move |db: &SnapshotDb| {
        let holdings = holdings.as_ref().map(|(old, new)| (old, new));
        db.write_edited(&DatabaseEdit { holdings, bump, is_bumped_later: false }, output)
    };
    let edited = SnapshotDb::read(original.path(), edit).await;
    let revision = edited.map_err(|error| BackupError::not_a_snapshot(original.path(), &error))?;
    drop(original);

    let written = bumped.reopen().map_err(local_error)?;
    let hashed = tasks::spawn_blocking(move || digest(written)).await.map_err(std::io::Error::other);
    let (size, sha256) = hashed.flatten().map_err(local_error)?;
    let new = NewDatabase { file: bumped.path(), sha256, applied };
    let each = order.targets.iter().map(async |(name, data_dir)| {
        let progress = |sent: Bytes| {
            let what = format!("the bumped database to {name}");
            (turn.events)(Event::transfer(turn.step, Some(*name), what, sent, Some(size), Some(TRANSFER_STALL)));
        };
        let host = &world.member(name)?.host;
        Ok::<_, ExecuteError>(replace_database(host, data_dir, (turn.run, order.staged_id), &new, &progress).await?)
    });
    for replaced in join_all(each).await {
        replaced?;
    }
    Ok(revision)
}

fn digest(mut file: std::fs::File) -> std::io::Result<(Bytes, Sha256)> {
    let mut hasher = Hasher::default();
    let mut buffer = vec![0; 256 * 1024];
    while let read @ 1.. = std::io::Read::read(&mut file, &mut buffer)? {
        hasher.update(&buffer[..read]);
    }
    Ok((Bytes(file.metadata()?.len()), hasher.finish()))
}
