//! Raises the revision of members that do not run on their data yet. The database is edited on the controller.

use crate::backup::BackupError;
use crate::erased::{join_all, tasks};
use crate::etcd::SnapshotDb;
use crate::execute::interfaces::environment::{RevisionBump, Turn};
use crate::execute::interfaces::error::ExecuteError;
use crate::execute::interfaces::event::Event;
use crate::execute::live::world::World;
use crate::host::TRANSFER_STALL;
use crate::observe::data_check::{self, ReadError};
use crate::runtime::RuntimeError;
use crate::runtime::database_file::{NewDatabase, replace_database};
use crate::units::{Bytes, Hasher, Revision, Sha256};

/// The database of `turn.member` is the source. Every target gets the same file, because members that differ in a revision would
/// go on to store different data.
pub(super) async fn bump(world: &World, turn: &Turn<'_>, order: &RevisionBump<'_>) -> Result<Revision, ExecuteError> {
    (turn.events)(Event::slow_operation(turn.step, "bumping the revision", None));
    let scratch = &world.scratch_dir;
    let local_error = |error: std::io::Error| BackupError::file(scratch, &error);
    let source = &world.member(turn.member)?.host;
    let original = match data_check::copy_database(source, order.source_dir, scratch).await {
        Ok(Some(original)) => original,
        Ok(None) => {
            let reason = format!("its database cannot be read on the host of {}", turn.member);
            return Err(BackupError::File { path: order.source_dir.into(), reason }.into());
        }
        Err(ReadError::Host(error)) => return Err(RuntimeError::from(error).into()),
        Err(ReadError::Local(error)) => return Err(local_error(error).into()),
    };
    let bumped = tempfile::NamedTempFile::new_in(scratch).map_err(local_error)?;
    let output = bumped.reopen().map_err(local_error)?;
    let amount = order.amount;
    let edit = move |db: &SnapshotDb| Ok((db.write_bumped(amount, output)?, db.applied_index()?));
    let edited = SnapshotDb::read(original.path(), edit).await;
    let (revision, applied) = edited.map_err(|error| BackupError::not_a_snapshot(order.source_dir, &error))?;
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
