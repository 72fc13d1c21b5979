//! The controller's copy of the older data, and the patches that give the hosts each edit of it.

use std::path::Path;
use std::sync::Arc;

use parking_lot::Mutex;
use tempfile::NamedTempFile;

use super::today::{Today, brought_forward};
use crate::backup::{self, BackupError, Tools};
use crate::erased::{join_all, tasks};
use crate::etcd::{BoltError, DatabaseEdit, DatabaseEditor, Holdings, SnapshotDb, StoredCluster};
use crate::execute::interfaces::environment::{EditedData, ExpectedKeys};
use crate::execute::interfaces::error::ExecuteError;
use crate::execute::live::world::World;
use crate::observe::snap_file::V2Store;
use crate::observe::wal::format::new_log::{LogTail, new_log};
use crate::plan::changes::going_back::revisions::NARROW_MARGIN;
use crate::plan::model::Plan;
use crate::runtime::data_patch::{DataPatch, apply_patch};
use crate::runtime::stored_data::{DataGeneration, DataLocation};
use crate::units::{Bytes, MemberId, MemberName, RaftIndex, RaftPosition, Revision, Sha256};

/// Restored members are compared with every key of a smaller database.
const MAX_COMPARED_SIZE: Bytes = Bytes::mebi(32);
/// How many keys of a larger one each is asked for.
const SAMPLED_KEYS: usize = 32;

pub(crate) struct Draft {
    file: NamedTempFile,
    editor: Arc<Mutex<DatabaseEditor>>,
    pub(super) cluster: StoredCluster,
    pub(super) v2_store: V2Store,
    pub(super) log: LogTail,
    /// Where the new log begins.
    position: RaftPosition,
    /// The pages that every host has.
    installed_pages: u64,
    /// The digest of the meta pages before any edit.
    original_meta_pages: Sha256,
    /// What the cluster had when the draft was made.
    pub(super) today: Option<Today>,
}

#[derive(Clone, Copy, PartialEq, Eq)]
pub(super) enum Stage {
    Draft,
    Final,
}

impl Draft {
    /// `file` is a private copy of the database that the hosts have. Errors name its `source`.
    pub(super) async fn open(file: NamedTempFile, source: &Path, cluster: StoredCluster) -> Result<Self, ExecuteError> {
        let handle = file.reopen().map_err(|error| BackupError::file(file.path(), &error))?;
        let (editor, unedited) = blocking(source, move || {
            let editor = DatabaseEditor::open(handle)?;
            let unedited = editor.patch_from(editor.original_pages())?;
            Ok((editor, unedited))
        })
        .await?;
        Ok(Self {
            file,
            installed_pages: editor.original_pages(),
            original_meta_pages: Sha256::of(&unedited.meta_pages),
            editor: Arc::new(Mutex::new(editor)),
            cluster,
            v2_store: V2Store::default(),
            log: LogTail::default(),
            position: RaftPosition::default(),
            today: None,
        })
    }

    pub(super) fn path(&self) -> &Path {
        self.file.path()
    }

    pub(super) fn original_holdings(&self) -> Holdings {
        self.editor.lock().original_holdings().clone()
    }

    /// Gives the copy what the plan takes from today's cluster.
    pub(super) async fn carry(&mut self, plan: &Plan, today: Option<&Today>) -> Result<EditedData, ExecuteError> {
        let original = self.original_holdings();
        let bumped_to = plan.revision_bump().map(|amount| {
            let planned = Revision(original.revision.0.saturating_add(plan.bump_at(original.revision, amount)));
            // Clients have gone on writing since the plan. The data of an interrupted attempt is just at the planned revision.
            match today.map(|today| today.holdings.revision) {
                Some(reached) if reached > planned => Revision(reached.0.saturating_add(NARROW_MARGIN)),
                _ => planned,
            }
        });
        let reached =
            plan.raft_reached.unwrap_or_default().at_least(today.map(|today| today.position).unwrap_or_default());
        let is_certain = today.is_some_and(|today| today.is_current);
        self.edit(brought_forward(plan, original, today)?, bumped_to, reached, is_certain).await
    }

    /// `is_certain` means that the cluster has got no further than `reached`.
    pub(super) async fn edit(
        &mut self,
        holdings: Holdings,
        bumped_to: Option<Revision>,
        reached: RaftPosition,
        is_certain: bool,
    ) -> Result<EditedData, ExecuteError> {
        let editor = Arc::clone(&self.editor);
        let cluster = self.cluster.clone();
        let reached = reached.at_least(self.log.end);
        let applied_entries = self.log.applied_entries();
        let (position, edited) = blocking(self.path(), move || {
            let mut editor = editor.lock();
            let position = reached.at_least(editor.original().applied_position()?).start_of_new_log(is_certain);
            let applied = RaftPosition { index: RaftIndex(position.index.0 + applied_entries), ..position };
            editor.edit(&DatabaseEdit { holdings: &holdings, bumped_to, cluster: &cluster, position: applied })?;
            let has_other_holdings = editor.has_other_holdings();
            Ok((
                position,
                EditedData { revision: editor.revision(), is_bumped: bumped_to.is_some(), has_other_holdings },
            ))
        })
        .await?;
        self.position = position;
        Ok(edited)
    }

    /// Sends the edits that the hosts lack, and each member's new raft log.
    pub(super) async fn install(
        &mut self,
        world: &World,
        targets: &[(MemberName, DataLocation)],
        stage: Stage,
    ) -> Result<(), ExecuteError> {
        let database = self.editor.lock().patch_from(self.installed_pages);
        let database = database.map_err(|error| BackupError::not_a_snapshot(self.path(), &error))?;
        // A log with v2 requests brings the store's members up to date by itself.
        let store = self.v2_store.clone();
        let store = if self.log.has_v2_requests() { store } else { store.with_members_of(&self.cluster) };
        let raft_snapshot = store.to_snapshot(self.position);
        let each = targets.iter().map(async |(name, location)| {
            let member =
                self.cluster.members.get(name).ok_or_else(|| ExecuteError::UnknownMember { member: name.clone() })?;
            let patch = DataPatch {
                database: &database,
                raft_snapshot: &raft_snapshot,
                wal: new_log((MemberId(member.id), self.cluster.id), self.position, store.configuration(), &self.log),
                is_draft: stage == Stage::Draft,
                old_meta_pages: (location.generation == DataGeneration::InPlace).then_some(self.original_meta_pages),
            };
            Ok::<_, ExecuteError>(apply_patch(&world.member(name)?.host, location, &patch).await?)
        });
        join_all(each).await.into_iter().collect::<Result<(), _>>()?;
        self.installed_pages += database.appended.len() as u64 / database.page_size;
        Ok(())
    }

    /// Starts etcd on a copy that differs only in its members, so that it needs no peers and contacts none. Returns its revision.
    pub(super) async fn test(&self, tools: &Tools<'_>, scratch: &Path) -> Result<Revision, ExecuteError> {
        let alone = backup::lone_cluster();
        let position = self.position;
        let store = V2Store::default().with_members_of(&alone);
        let log = self.log.clone().only_v3_writes();
        let wal = new_log((MemberId(alone.voters()[0]), alone.id), position, store.configuration(), &log);
        let raft_snapshot = store.to_snapshot(position);
        let editor = Arc::clone(&self.editor);
        let regroup = move |copy: &std::fs::File| editor.lock().regroup_copy(copy, &alone, position);
        let files = backup::DataFiles { database: self.path(), raft_snapshot, wal };
        Ok(backup::test_start(files, regroup, tools, scratch).await?)
    }

    pub(super) async fn expected_keys(&self) -> Result<ExpectedKeys, ExecuteError> {
        let size = self.file.as_file().metadata().map_err(|error| BackupError::file(self.path(), &error))?.len();
        let read = move |db: &SnapshotDb| match Bytes(size) < MAX_COMPARED_SIZE {
            true => db.key_digest().map(ExpectedKeys::All),
            false => db.newest_keys(SAMPLED_KEYS).map(ExpectedKeys::Sample),
        };
        Ok(SnapshotDb::read(self.path(), read)
            .await
            .map_err(|error| BackupError::not_a_snapshot(self.path(), &error))?)
    }
}

/// Runs `work` on the database at `path` off the async threads.
async fn blocking<T: Send + 'static>(
    path: &Path,
    work: impl FnOnce() -> Result<T, BoltError> + Send + 'static,
) -> Result<T, BackupError> {
    let done = tasks::spawn_blocking(work).await.map_err(|error| BoltError::Io(std::io::Error::other(error)));
    done.flatten().map_err(|error| backup::database_error(path, error))
}
