//! Makes the survivor of a lost quorum a cluster of one before it starts, with the newest data and users that any source has.

use super::draft::{Draft, Stage};
use super::own_data::{OwnData, Unapplied};
use super::today::from_tail;
use crate::backup;
use crate::etcd::Holdings;
use crate::execute::interfaces::environment::{EditedData, SurvivorEditError, Turn};
use crate::execute::interfaces::error::ExecuteError;
use crate::execute::interfaces::event::Event;
use crate::execute::live::member_files::{all_locations, location_of, newest_first};
use crate::execute::live::world::World;
use crate::observe::wal;
use crate::runtime::stored_data::{DataGeneration, DataLocation};
use crate::units::{ClusterId, MemberName, Revision};

pub(super) async fn edit(world: &World, turn: &Turn<'_>, bump: Option<u64>) -> Result<EditedData, SurvivorEditError> {
    let unprepared = if world.newer_data.is_some() { SurvivorEditError::Failed } else { SurvivorEditError::Skipped };
    let location = location_of(world, turn.member, DataGeneration::InPlace).map_err(unprepared)?;
    let targets = [(turn.member.clone(), location)];
    let mut own = OwnData::read(world, turn, targets.to_vec(), Unapplied::Keep).await.map_err(unprepared)?;
    let of_survivor = own.draft.original_holdings();
    take_newer_data(world, turn, &mut own, &targets).await.map_err(SurvivorEditError::Failed)?;

    let mut holdings = own.draft.original_holdings();
    holdings.take_later_accounts(&of_survivor);
    take_users_of_others(world, turn.member, own.draft.cluster.id, &mut holdings).await;
    // Writes that etcd has yet to apply must get the revisions that clients have seen, so the bump has to wait for them.
    let bump = if own.draft.log.has_v3_writes() { None } else { bump };
    let bumped_to = bump.map(|amount| Revision(holdings.revision.0.saturating_add(amount)));
    let reached = turn.plan.raft_reached.unwrap_or_default();
    let edited = own.draft.edit(holdings, bumped_to, reached, false).await.map_err(unprepared)?;
    own.draft.install(world, &targets, Stage::Final).await.map_err(SurvivorEditError::Failed)?;
    Ok(edited)
}

/// Replaces the survivor's database with that of the store, if that is further.
async fn take_newer_data(
    world: &World,
    turn: &Turn<'_>,
    own: &mut OwnData<'_>,
    targets: &[(MemberName, DataLocation)],
) -> Result<(), ExecuteError> {
    let Some(opened) = &world.newer_data else { return Ok(()) };
    let manifest = &opened.kept.manifest;
    let revision = manifest.v3.as_ref().map(|v3| v3.revision).unwrap_or_default();
    // Changes of users and leases raise only the raft index.
    if (revision, manifest.raft_index) <= (own.draft.original_holdings().revision, own.draft.log.end.index) {
        return Ok(());
    }
    let mut newer =
        Draft::open(backup::copy_database(opened, &world.scratch_dir).await?, own.draft.cluster.clone()).await?;
    newer.v2_store = std::mem::take(&mut own.draft.v2_store);
    newer.log = std::mem::take(&mut own.draft.log).without_v3_writes();
    own.draft = newer;
    own.send(turn, targets).await?;
    (turn.events)(Event::notice(format!("{} has the data of {}, up to revision {revision}", turn.member, manifest.id)));
    Ok(())
}

/// A member that cannot be the survivor may still have later users. One that cannot be read has none.
async fn take_users_of_others(world: &World, survivor: &MemberName, cluster: ClusterId, holdings: &mut Holdings) {
    let Ok(mut locations) = all_locations(world, &[DataGeneration::InPlace]) else { return };
    locations.retain(|(member, _)| member != survivor);
    for location in locations {
        for mut database in newest_first(world, vec![location]).await.unwrap_or_default() {
            let is_own = wal::read_owner(database.files.host, &database.files.wal_dir)
                .await
                .is_some_and(|(_, id)| id == cluster);
            if is_own && let Ok(Some(other)) = from_tail(&mut database, &Holdings::none_at(Revision(u64::MAX))).await {
                holdings.take_later_accounts(&other);
            }
        }
    }
}
