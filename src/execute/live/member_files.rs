//! Reads the databases of stopped members from their files: first how far each has got, and then only what is needed of one.

use std::cmp::Reverse;
use std::ops::Range;

use tempfile::NamedTempFile;

use crate::backup::BackupError;
use crate::erased::{Order as _, join_all};
use crate::etcd::{BoltError, DatabaseTail, Holdings, PartialDatabase};
use crate::execute::interfaces::environment::Turn;
use crate::execute::interfaces::error::ExecuteError;
use crate::execute::interfaces::event::Event;
use crate::execute::live::world::World;
use crate::host::Host;
use crate::observe::data_check::{self, ReadError};
use crate::runtime::stored_data::{DataGeneration, DataLocation, DatabaseBlocks, read_blocks};
use crate::runtime::{Refusal, RuntimeError};
use crate::units::{Bytes, MemberName, RaftPosition};

/// The most that one request reads. Its response is text, and has a limit.
const MAX_READ: Bytes = Bytes::mebi(8);
/// Each range costs a process on the host, which takes about as long as sending this much.
const MAX_GAP: Bytes = Bytes(64 * 1024);
const MAX_RANGES: usize = 1024;
/// The pages that are read past a wanted one, because it may have overflow pages.
const READ_AHEAD: u64 = 3;

/// Where some data of a member is on its host.
pub(super) struct MemberFiles<'w> {
    pub member: &'w MemberName,
    pub host: &'w Host,
    /// The directory that has `snap`.
    pub member_dir: String,
    pub wal_dir: String,
}

impl<'w> MemberFiles<'w> {
    /// Also returns the beginning of the database, if the data has one.
    pub async fn find(
        world: &'w World,
        name: &MemberName,
        at: &DataLocation,
    ) -> Result<Option<(Self, Vec<u8>)>, ExecuteError> {
        let (member, connections) =
            world.members.get_key_value(name).ok_or_else(|| ExecuteError::UnknownMember { member: name.clone() })?;
        let host = &connections.host;
        match read_blocks(host, at, PartialDatabase::HEAD_SIZE, std::slice::from_ref(&(0..1))).await {
            Ok(Some(DatabaseBlocks { member_dir, wal_dir, bytes })) => {
                Ok(Some((Self { member, host, member_dir, wal_dir }, bytes)))
            }
            Ok(None) | Err(RuntimeError::Refused { refusal: Refusal::Missing, .. }) => Ok(None),
            Err(error) => Err(error.into()),
        }
    }

    pub fn unreadable(&self, what: &'static str) -> ExecuteError {
        ExecuteError::DataUnread { member: self.member.clone(), what, path: self.member_dir.clone() }
    }
}

/// The database of a member that does not write to it.
pub(super) struct MemberDatabase<'w> {
    pub files: MemberFiles<'w>,
    pub location: DataLocation,
    /// The last entry that it has.
    pub applied: RaftPosition,
    pages: PartialDatabase,
}

/// Returns where a member has its data, or where a run has put it.
pub(super) fn location_of(
    world: &World,
    member: &MemberName,
    generation: DataGeneration,
) -> Result<DataLocation, ExecuteError> {
    let site = &world.member(member)?.site;
    Ok(DataLocation { data: site.data_dir.clone(), wal: site.wal_dir.clone(), generation })
}

/// Returns each of these generations of each member's data.
pub(super) fn all_locations(
    world: &World,
    generations: &[DataGeneration],
) -> Result<Vec<(MemberName, DataLocation)>, ExecuteError> {
    let mut locations = Vec::new();
    for member in world.members.keys() {
        for generation in generations {
            locations.push((member.clone(), location_of(world, member, generation.clone())?));
        }
    }
    Ok(locations)
}

/// Returns the databases that exist and can be opened, the newest first.
///
/// A member applies a write before it acknowledges it, and stores what it has applied when it stops. So after a stop, the first one
/// has every acknowledged write. Quorate never lowers the raft index, which therefore also orders the data of different restores.
pub(super) async fn newest_first(
    world: &World,
    locations: Vec<(MemberName, DataLocation)>,
) -> Result<Vec<MemberDatabase<'_>>, ExecuteError> {
    let each =
        locations.into_iter().map(async |(member, location)| MemberDatabase::open(world, &member, location).await);
    let mut found = Vec::new();
    for database in join_all(each).await {
        found.extend(database?);
    }
    found.order_by_key(|database| Reverse(database.applied.index));
    Ok(found)
}

impl<'w> MemberDatabase<'w> {
    async fn open(world: &'w World, name: &MemberName, location: DataLocation) -> Result<Option<Self>, ExecuteError> {
        let Some((files, head)) = MemberFiles::find(world, name, &location).await? else { return Ok(None) };
        let file =
            tempfile::tempfile_in(&world.scratch_dir).map_err(|error| BackupError::file(&world.scratch_dir, &error))?;
        let Ok(pages) = PartialDatabase::new(file, &head) else { return Ok(None) };
        let applied = RaftPosition::default();
        let mut database = Self { files, location, applied, pages };
        let applied = database.read(PartialDatabase::applied_position).await?;
        Ok(applied.map(|applied| Self { applied, ..database }))
    }

    pub fn path(&self) -> String {
        format!("{}/snap/db", self.files.member_dir)
    }

    /// Returns what it has gained since it had these holdings, or `None` if it is damaged.
    pub async fn tail_after(&mut self, earlier: &Holdings) -> Result<Option<DatabaseTail>, ExecuteError> {
        self.read(|pages| pages.tail_after(earlier)).await
    }

    /// Fetches pages until `read` has all that it needs. Each round adds some, so it ends.
    async fn read<T>(
        &mut self,
        read: impl Fn(&PartialDatabase) -> Result<T, BoltError>,
    ) -> Result<Option<T>, ExecuteError> {
        loop {
            let wanted = match read(&self.pages) {
                Ok(found) => return Ok(Some(found)),
                Err(BoltError::Unfetched(wanted)) => wanted,
                Err(error) => {
                    tracing::debug!(%error, member = %self.files.member, "a database cannot be read");
                    return Ok(None);
                }
            };
            let page_size = self.pages.page_size();
            for request in requests(wanted, page_size, self.pages.used_pages()) {
                let Some(blocks) = read_blocks(self.files.host, &self.location, page_size, &request).await? else {
                    return Ok(None);
                };
                let mut rest = &blocks.bytes[..];
                for range in request {
                    let Some(bytes) = rest.split_off(..((range.end - range.start) * page_size) as usize) else {
                        return Ok(None);
                    };
                    self.pages.add(range, bytes).map_err(|error| BackupError::not_a_snapshot(self.path(), &error))?;
                }
            }
        }
    }

    /// Copies all of it to the controller. Returns `None` if the host cannot read it.
    pub async fn copy(&self, world: &World, turn: &Turn<'_>) -> Result<Option<NamedTempFile>, ExecuteError> {
        (turn.events)(Event::slow_operation(turn.step, format!("reading the database of {}", self.files.member), None));
        match data_check::copy_database_file(self.files.host, &self.path(), world.copies_dir()?).await {
            Ok(copy) => Ok(copy),
            Err(ReadError::Host(error)) => Err(RuntimeError::from(error).into()),
            Err(ReadError::Local(error)) => Err(BackupError::file(&world.scratch_dir, &error).into()),
        }
    }
}

/// Groups the wanted pages into requests, each a list of ascending ranges.
fn requests(mut wanted: Vec<Range<u64>>, page_size: u64, pages: u64) -> Vec<Vec<Range<u64>>> {
    wanted.order_by_key(|range| range.start);
    let mut joined: Vec<Range<u64>> = Vec::new();
    for range in wanted {
        let end = (range.end + READ_AHEAD).min(pages);
        match joined.last_mut() {
            Some(last) if range.start <= last.end + MAX_GAP.0 / page_size => last.end = last.end.max(end),
            _ => joined.push(range.start..end),
        }
    }

    let max_pages = (MAX_READ.0 / page_size).max(1);
    let mut requests: Vec<Vec<Range<u64>>> = Vec::new();
    let mut room = 0;
    for mut range in joined {
        while !range.is_empty() {
            if room == 0 || requests.last().is_some_and(|last| last.len() == MAX_RANGES) {
                requests.push(Vec::new());
                room = max_pages;
            }
            let end = range.end.min(range.start + room);
            room -= end - range.start;
            requests.last_mut().into_iter().for_each(|request| request.push(range.start..end));
            range.start = end;
        }
    }
    requests
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn near_pages_share_a_range_and_no_request_exceeds_its_limit() {
        assert_eq!(requests(vec![100..101, 7..8, 12..13], 4096, 102), [[7..16, 100..102]]);
        assert_eq!(requests(vec![0..3000, 4000..4001], 4096, 5000), [vec![0..2048; 1], vec![2048..3003, 4000..4004]]);
    }
}
