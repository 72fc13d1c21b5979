//! Reads what clients hold in the cluster whose data is replaced, and decides what the older data gets of it.

use crate::backup::BackupError;
use crate::etcd::{Client, Holdings, SnapshotDb};
use crate::execute::interfaces::environment::Turn;
use crate::execute::interfaces::error::ExecuteError;
use crate::execute::interfaces::event::Event;
use crate::execute::live::member_files::{MemberDatabase, all_locations, newest_first};
use crate::execute::live::world::World;
use crate::plan::model::{Carry, Plan};
use crate::runtime::stored_data::{DataGeneration, DataLocation};
use crate::units::{Bytes, Hinted as _, MemberName, RaftPosition, Timestamp};

/// One reading of today's cluster.
pub(super) struct Today {
    pub holdings: Holdings,
    pub position: RaftPosition,
    /// It comes from a quorum, so no client has seen anything later.
    pub is_current: bool,
    /// The files that it was read from. `None` if a member has sent it.
    files: Option<(MemberName, DataLocation)>,
}

impl Today {
    /// Reads the holdings ahead of the stop, so that only their changes have to be read in the downtime.
    pub async fn while_running(world: &World, turn: &Turn<'_>) -> Result<Option<Self>, ExecuteError> {
        let Some(carry) = turn.plan.carry.as_deref() else { return Ok(None) };
        let Some(source) = &carry.source else {
            // Without a quorum nothing is written, so the files can be read even while members run.
            return Self::after_stop(world, turn, None).await;
        };
        let read = from_member(world, turn, &world.member(source)?.client).await;
        let holdings = read.map_err(|error| ExecuteError::HoldingsUnread { why: error.problem().observed })?;
        Ok(Some(Self { holdings, position: RaftPosition::default(), is_current: true, files: None }))
    }

    /// Reads the newest data that the members have left. Returns `None` if none can be read.
    pub async fn after_stop(
        world: &World,
        turn: &Turn<'_>,
        earlier: Option<&Self>,
    ) -> Result<Option<Self>, ExecuteError> {
        let carry = turn.plan.carry.as_deref();
        let is_current = carry.is_some_and(|carry| carry.source.is_some() || carry.leases_are_in_files);
        for mut database in newest_first(world, all_locations(world, &generations(turn))?).await? {
            let files = Some((database.files.member.clone(), database.location.clone()));
            // The files of members without a quorum may be of different histories.
            let earlier = earlier.filter(|earlier| earlier.files.is_none() || earlier.files == files);
            let holdings = match (carry, earlier) {
                (None, _) => Some(Holdings::default()),
                (Some(_), Some(earlier)) => from_tail(&mut database, &earlier.holdings).await?,
                (Some(_), None) => from_copy(world, turn, &database).await?,
            };
            match holdings {
                Some(holdings) => return Ok(Some(Self { holdings, position: database.applied, is_current, files })),
                // The next member may lack the last writes of a cluster that has just served.
                None if carry.is_some_and(|carry| carry.source.is_some()) => {
                    return Err(ExecuteError::HoldingsUnread {
                        why: database.files.unreadable("the database").to_string(),
                    });
                }
                None => {}
            }
        }
        Ok(None)
    }
}

/// Returns where today's data may be. A run that was interrupted has moved some of it aside.
fn generations(turn: &Turn<'_>) -> Vec<DataGeneration> {
    let plan = turn.plan;
    let mut ids: Vec<String> = plan.carry.iter().flat_map(|carry| carry.undone_by.clone()).collect();
    if plan.request.undoes_restore() {
        ids.push(format!("{}.1", turn.run));
        return ids.into_iter().map(DataGeneration::Replaced).collect();
    }
    ids.extend(plan.carry_over().and_then(|order| order.id.clone()));
    [DataGeneration::InPlace].into_iter().chain(ids.into_iter().map(DataGeneration::Replaced)).collect()
}

async fn from_member(world: &World, turn: &Turn<'_>, client: &Client) -> Result<Holdings, ExecuteError> {
    let revision = client.status().await?.revision;
    // The users are in small buckets, which are read whole after the stop.
    if matches!(client.has_leases().await, Ok(false)) {
        return Ok(Holdings::none_at(revision));
    }
    let progress = |done: Bytes, total: Bytes| {
        let what = "today's leases and users".to_owned();
        (turn.events)(Event::transfer(turn.step, None, what, done, Some(total), Some(client.deadline())));
    };
    let snapshot = client.temporary_snapshot(&world.scratch_dir, &progress).await?;
    let holdings = SnapshotDb::read_file(snapshot, SnapshotDb::holdings).await;
    Ok(holdings.map_err(|error| BackupError::not_a_snapshot(&world.scratch_dir, &error))?)
}

pub(super) async fn from_tail(
    database: &mut MemberDatabase<'_>,
    earlier: &Holdings,
) -> Result<Option<Holdings>, ExecuteError> {
    Ok(database.tail_after(earlier).await?.and_then(|tail| tail.holdings(earlier).ok()))
}

async fn from_copy(
    world: &World,
    turn: &Turn<'_>,
    database: &MemberDatabase<'_>,
) -> Result<Option<Holdings>, ExecuteError> {
    let Some(copy) = database.copy(world, turn).await? else { return Ok(None) };
    Ok(SnapshotDb::read(copy.path(), SnapshotDb::holdings).await.ok())
}

/// Returns the holdings that older data gets in place of its own.
pub(super) fn brought_forward(
    plan: &Plan,
    mut holdings: Holdings,
    today: Option<&Today>,
) -> Result<Holdings, ExecuteError> {
    let Some(carry) = plan.carry.as_deref() else { return Ok(holdings) };
    let Carry { leases, users, .. } = *carry;
    let age = Timestamp::now().since(carry.data_of);
    let needs_users = users && (carry.uses_authentication || holdings.has_authentication());
    if today.is_none() && (needs_users || carry.source.is_some()) {
        return Err(ExecuteError::HoldingsUnread { why: "no member's database can be read".to_owned() });
    }
    // A member that is outside any quorum may have missed changes which the older data has.
    let accounts = today.filter(|today| carry.source.is_some() || !today.holdings.has_older_accounts_than(&holdings));
    if users && let Some(today) = accounts {
        holdings.take_accounts(&today.holdings);
    }
    match today {
        Some(today) if leases && today.is_current => holdings.take_leases(&today.holdings, age),
        _ if leases => holdings.drop_leases_shorter_than(age),
        _ => {}
    }
    Ok(holdings)
}
