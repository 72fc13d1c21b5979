//! Reads the member list that a member's database has. Only a snapshot shows it.

use crate::backup::BackupError;
use crate::etcd::SnapshotDb;
use crate::execute::interfaces::environment::Turn;
use crate::execute::interfaces::error::ExecuteError;
use crate::execute::interfaces::event::Event;
use crate::execute::live::world::World;
use crate::units::MemberId;

pub(super) async fn learners(
    world: &World,
    turn: &Turn<'_>,
    among: &[MemberId],
) -> Result<Vec<MemberId>, ExecuteError> {
    let Turn { member: name, step, events, .. } = *turn;
    let what = format!("a snapshot of {name}");
    let progress = |done, total| events(Event::transfer(step, Some(name), what.clone(), done, Some(total), None));
    let snapshot = world.member(name)?.client.temporary_snapshot(&world.scratch_dir, &progress).await?;
    let among = among.to_vec();
    let read = move |db: &SnapshotDb| {
        let mut learners = Vec::new();
        for id in among {
            if db.is_learner(id)? {
                learners.push(id);
            }
        }
        Ok(learners)
    };
    let learners = SnapshotDb::read_file(snapshot, read).await;
    Ok(learners.map_err(|error| BackupError::not_a_snapshot(&what, &error))?)
}
