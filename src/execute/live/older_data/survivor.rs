//! Makes the survivor of a lost quorum a cluster of one before it starts, with the newest data and users that any source has.

use super::draft::{Draft, Stage};
use super::own_data::{OwnData, Unapplied};
use super::today::from_tail;
use crate::backup;
use crate::backup::Opened;
use crate::etcd::Holdings;
use crate::execute::interfaces::environment::{EditedData, SurvivorEditError, SurvivorMoment, Turn};
use crate::execute::interfaces::error::ExecuteError;
use crate::execute::interfaces::event::Event;
use crate::execute::live::backup_tools::local_tools;
use crate::execute::live::member_files::{all_locations, location_of, newest_first};
use crate::execute::live::world::World;
use crate::facts::identity::DataPosition;
use crate::observe::wal;
use crate::runtime::stored_data::{DataGeneration, DataLocation};
use crate::units::{ClusterId, MemberName, RaftPosition, Revision};

pub(super) async fn edit(
    world: &World,
    turn: &Turn<'_>,
    bump: Option<u64>,
    moment: SurvivorMoment,
) -> Result<EditedData, SurvivorEditError> {
    // Once it has served, it may have writes that the store lacks.
    let stored = if moment == SurvivorMoment::BeforeStart { world.newer_data.as_ref() } else { None };
    let unprepared = if stored.is_some() { SurvivorEditError::Failed } else { SurvivorEditError::Skipped };
    let location = location_of(world, turn.member, DataGeneration::InPlace).map_err(unprepared)?;
    let targets = [(turn.member.clone(), location)];
    let mut own = OwnData::read(world, turn, targets.to_vec(), Unapplied::Keep).await.map_err(unprepared)?;
    let of_survivor = own.draft.original_holdings();
    let of_store = match stored {
        Some(stored) => {
            take_newer_data(world, turn, (stored, &mut own), &targets).await.map_err(SurvivorEditError::Failed)?
        }
        None => Holdings::default(),
    };

    let mut holdings = own.draft.original_holdings();
    holdings.take_later_accounts(&of_survivor);
    holdings.take_later_accounts(&of_store);
    take_users_of_others(world, turn.member, own.draft.cluster.id, &mut holdings).await;
    // Writes that etcd has yet to apply must get the revisions that clients have seen, so the bump has to wait for them.
    let bump = if own.draft.log.v3_writes() > 0 { None } else { bump };
    let bumped_to = bump.map(|amount| Revision(holdings.revision.0.saturating_add(amount)));
    let reached = turn.plan.raft_reached.unwrap_or_default();
    let edited = own.draft.edit(holdings, bumped_to, reached, false).await.map_err(unprepared)?;
    own.draft.install(world, &targets, Stage::Final).await.map_err(SurvivorEditError::Failed)?;
    Ok(edited)
}

/// Replaces the survivor's database with that of the store, if that is further. Returns the holdings of the store.
async fn take_newer_data(
    world: &World,
    turn: &Turn<'_>,
    (stored, own): (&Opened, &mut OwnData<'_>),
    targets: &[(MemberName, DataLocation)],
) -> Result<Holdings, ExecuteError> {
    let copy = backup::copy_database(stored, world.copies_dir()?).await?;
    let mut newer = Draft::open(copy, &stored.kept.path, own.draft.cluster.clone()).await?;
    let of_store = newer.original_holdings();
    let revision = own_revision(world, turn, &mut own.draft, of_store.revision).await?;
    let position = DataPosition { revision: Some(revision), raft_index: own.draft.log.end.index };
    if stored.kept.manifest.data_position() <= position {
        return Ok(of_store);
    }
    newer.v2_store = std::mem::take(&mut own.draft.v2_store);
    newer.log = std::mem::take(&mut own.draft.log).without_v3_writes();
    own.draft = newer;
    own.send(turn, targets).await?;
    let id = &stored.kept.manifest.id;
    (turn.events)(Event::notice(format!("{} has the data of {id}, up to revision {}", turn.member, of_store.revision)));
    Ok(of_store)
}

/// Returns a revision that compares with `stored` as the survivor's will, once it has applied its log.
async fn own_revision(
    world: &World,
    turn: &Turn<'_>,
    draft: &mut Draft,
    stored: Revision,
) -> Result<Revision, ExecuteError> {
    let holdings = draft.original_holdings();
    // Each entry adds one revision at most.
    let highest = Revision(holdings.revision.0 + draft.log.v3_writes() as u64);
    if highest == holdings.revision || stored < holdings.revision || stored > highest {
        return Ok(holdings.revision);
    }
    // Only etcd can tell which of them do.
    let Ok(tools) = local_tools(world, &turn.plan.summary.to) else { return Ok(highest) };
    draft.edit(holdings, None, RaftPosition::default(), false).await?;
    draft.test(&tools, &world.scratch_dir).await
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
