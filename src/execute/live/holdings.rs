//! Carries what clients hold today into older data: the leases with their keys, and the users and roles.

use std::path::Path;
use std::time::Duration;

use crate::backup::{BackupError, Examined, carried};
use crate::erased::join_all;
use crate::etcd::{Client, Holdings, LeaseWatch, SnapshotDb};
use crate::execute::interfaces::environment::Turn;
use crate::execute::interfaces::error::ExecuteError;
use crate::execute::interfaces::event::Event;
use crate::execute::live::world::{Today, World};
use crate::observe::data_check::{self, ReadError};
use crate::plan::model::Carry;
use crate::runtime::RuntimeError;
use crate::units::{Bytes, Hinted as _, MemberName, Problem, RaftIndex, Timestamp};

/// Between attempts to reach the new cluster. Its clients are reconnecting too, and should find their keys.
const REPLAY_RETRY: Duration = Duration::from_millis(20);
/// After this long, the holders of short leases have noticed their loss.
const REPLAY_TIMEOUT: Duration = Duration::from_secs(30);

/// Returns false if the backup already has the holdings that it should get.
pub(super) async fn carry_into_backup(world: &World, turn: &Turn<'_>, run: &str) -> Result<bool, ExecuteError> {
    let Some(restore) = &world.restore else { return Ok(false) };
    // Some hosts may have this file already, if the step is repeated after a lost link.
    if restore.carried.get().is_some() {
        return Ok(true);
    }
    let Some(snapshot) = &restore.opened.snapshot else { return Ok(false) };
    let Some(holdings) = brought_forward(world, turn, &snapshot.path).await? else { return Ok(false) };
    let is_bumped = turn.plan.revision_bump().is_some();
    let written = carried::write(&restore.opened, holdings, is_bumped, (&restore.packed_dir, run)).await?;
    if let Some(opened) = written {
        let examined = Examined::by_manifest(&opened.kept.manifest);
        restore.carried.get_or_init(|| (opened, examined));
    }
    Ok(restore.carried.get().is_some())
}

/// Returns the holdings of an older database and those that it should get, unless they are the same.
pub(super) async fn brought_forward(
    world: &World,
    turn: &Turn<'_>,
    database: &Path,
) -> Result<Option<(Holdings, Holdings)>, ExecuteError> {
    let Some(carry) = &turn.plan.carry else { return Ok(None) };
    let old = holdings_in(database).await?;
    let age = Timestamp::now().since(carry.data_of);
    let mut new = old.clone();
    if let Some(today) = read_today(world, turn, old.has_users()).await? {
        if carry.leases {
            new.take_leases(&today.holdings, age);
        }
        if carry.users {
            new.take_accounts(&today.holdings);
        }
    } else {
        let takes_leases = carry.leases && carry.leases_are_in_files;
        let needs_users = carry.users && (carry.uses_authentication || old.has_authentication());
        let takes_users = needs_users || (carry.users && (carry.leases_are_in_files || old.has_users()));
        let in_files =
            if takes_leases || takes_users { in_members_files(world, turn, carry).await } else { Vec::new() };
        match in_files.iter().max_by_key(|holdings| holdings.revision) {
            Some(newest) if takes_leases => new.take_leases(newest, age),
            _ if carry.leases => new.drop_leases_shorter_than(age),
            _ => {}
        }
        match in_files.iter().max_by_key(|holdings| holdings.auth_revision()) {
            Some(newest) if takes_users && !newest.has_older_accounts_than(&old) => new.take_accounts(newest),
            None if needs_users => {
                return Err(ExecuteError::HoldingsUnread { why: "no member's database can be read".to_owned() });
            }
            _ => {}
        }
    }
    Ok((new != old).then_some((old, new)))
}

/// Reads the holdings of a cluster that has a quorum, once, and follows its leased keys from then on.
pub(super) async fn read_today<'w>(
    world: &'w World,
    turn: &Turn<'_>,
    old_has_users: bool,
) -> Result<Option<&'w Today>, ExecuteError> {
    let Some(Carry { source: Some(member), leases, .. }) = turn.plan.carry.as_deref() else { return Ok(None) };
    let read = async || {
        let client = &world.member(member)?.client;
        let revision = client.status().await?.revision;
        let watch = match leases {
            true => Some(LeaseWatch::begin(client, revision).await),
            false => None,
        };
        let (has_leases, users) = tokio::join!(client.has_leases(), client.users());
        let holds_nothing = matches!(has_leases, Ok(false)) && users.is_ok_and(|users| users.is_empty());
        let holdings = match holds_nothing && !old_has_users {
            true => Holdings::none_at(revision),
            false => from_snapshot(world, turn, client).await?,
        };
        Ok::<_, ExecuteError>(Today { member: member.clone(), holdings, watch })
    };
    let today = world.today.get_or_try_init(read).await;
    today.map(Some).map_err(|error| ExecuteError::HoldingsUnread { why: error.problem().observed })
}

async fn from_snapshot(world: &World, turn: &Turn<'_>, client: &Client) -> Result<Holdings, ExecuteError> {
    let local_error = |error: std::io::Error| BackupError::file(&world.scratch_dir, &error);
    let copy = tempfile::NamedTempFile::new_in(&world.scratch_dir).map_err(local_error)?;
    let mut file = tokio::fs::File::from_std(copy.reopen().map_err(local_error)?);
    let progress = |done: Bytes, total: Bytes| {
        let what = "today's leases and users".to_owned();
        (turn.events)(Event::transfer(turn.step, None, what, done, Some(total), Some(client.deadline())));
    };
    client.snapshot(&mut file, &progress).await?;
    holdings_in(copy.path()).await
}

/// Without a quorum nothing is written, so the members' files can be copied even while they run.
async fn in_members_files(world: &World, turn: &Turn<'_>, carry: &Carry) -> Vec<Holdings> {
    let own_undo = turn.plan.request.undoes_restore().then(|| format!("{}.1", turn.run));
    let each = world.members.values().map(async |member| {
        let data = &member.site.data_dir;
        let mut files = vec![format!("{data}/member/snap/db")];
        for id in carry.undone_by.iter().chain(&own_undo) {
            // A mount point stays, and its `member` moves.
            files.push(format!("{data}.quorate-replaced-{id}/member/snap/db"));
            files.push(format!("{data}/member.quorate-replaced-{id}/snap/db"));
        }
        let mut found = Vec::new();
        for file in files {
            if let Ok(Some(copy)) = data_check::copy_database_file(&member.host, &file, &world.scratch_dir).await {
                found.extend(holdings_in(copy.path()).await);
            }
        }
        found
    });
    join_all(each).await.into_iter().flatten().collect()
}

async fn holdings_in(database: &Path) -> Result<Holdings, ExecuteError> {
    let read = SnapshotDb::read(database, SnapshotDb::holdings).await;
    Ok(read.map_err(|error| BackupError::not_a_snapshot(database, &error))?)
}

/// Returns a copy of the database in `dir`, and the last raft entry that it has.
pub(super) async fn copy_database(
    world: &World,
    member: &MemberName,
    dir: &str,
) -> Result<(tempfile::NamedTempFile, RaftIndex), ExecuteError> {
    let copy = match data_check::copy_database(&world.member(member)?.host, dir, &world.scratch_dir).await {
        Ok(Some(copy)) => copy,
        Ok(None) => {
            let reason = format!("its database cannot be read on the host of {member}");
            return Err(BackupError::File { path: dir.into(), reason }.into());
        }
        Err(ReadError::Host(error)) => return Err(RuntimeError::from(error).into()),
        Err(ReadError::Local(error)) => return Err(BackupError::file(&world.scratch_dir, &error).into()),
    };
    let applied = SnapshotDb::read(copy.path(), SnapshotDb::applied_index).await;
    Ok((copy, applied.map_err(|error| BackupError::not_a_snapshot(dir, &error))?))
}

pub(super) async fn stop_following(world: &World, member: &MemberName) {
    if let Some(Today { watch: Some(watch), .. }) = world.today.get().filter(|today| today.member == *member) {
        watch.end().await;
    }
}

/// A failure leaves the leased keys as they were shortly before the stop, which is no reason to keep the cluster down.
pub(super) async fn replay_late_changes(world: &World, turn: &Turn<'_>) {
    let Some(Today { holdings, watch: Some(watch), .. }) = world.today.get() else { return };
    let Ok(member) = world.member(turn.member) else { return };
    // A request that reaches the member before it has a leader may be dropped.
    let client = member.client.detached(member.client.deadline().min(Duration::from_secs(5)));
    let replay = async {
        while let Err(error) = watch.replay(holdings, &client).await {
            tracing::debug!(%error, "cannot repeat the late changes yet");
            tokio::time::sleep(REPLAY_RETRY).await;
        }
    };
    let is_replayed = tokio::time::timeout(REPLAY_TIMEOUT, replay).await.is_ok();
    client.close().await;
    if !is_replayed || watch.has_gap() {
        let text = "the leased keys may be as they were when the staging began, because their later changes could not be repeated";
        (turn.events)(Event::notice(Problem::observed(text).fix("restart the clients that have taken a lock since")));
    }
}
