//! The simulated backups on the controller.

use std::collections::BTreeSet;
use std::path::{Path, PathBuf};

use async_trait::async_trait;

use crate::backup::ExamineBy;
use crate::backup::{Assembled, BackupFile, Examined, ExaminedV3, Packed, Progress};
use crate::etcd::Record;
use crate::etcd::{EtcdError, SnapshotRevisions};
use crate::execute::ExecuteError;
use crate::execute::interfaces::environment::{Backups, OpenBackup, StoredBackup, VerifiedBackup};
use crate::journal::Detail;
use crate::plan::model::{BackupAction, Plan, RestoreAction};
use crate::sim::bridge::{ActiveRun, Bridge};
use crate::sim::etcd::{key_digest, v2_tree};
use crate::sim::mutation::Mutation;
use crate::sim::raft::LogEntry;
use crate::sim::render::number_of;
use crate::sim::scenario::DATA_SIZE;
use crate::sim::world::{Backup, MemberNo, ReleaseNo, TICK};
use crate::units::{MemberId, MemberName, Minor, Revision, Sha256};

/// Clusters that are assembled from a backup on the controller are numbered separately from runs.
const ASSEMBLED: u32 = 1_000_000;

/// The content of a seed's backup.
#[derive(Debug, Clone, Copy)]
pub struct Saved {
    pub version: ReleaseNo,
    pub revision: u64,
    pub digest: u64,
    /// The value in the cluster that was backed up.
    pub cluster_version: Minor,
}

pub struct SimBackups<'a> {
    bridge: &'a Bridge<'a>,
    file: BackupFile,
    /// The content of the seed's backup, if it has one.
    examined: Option<Examined>,
}

impl<'a> SimBackups<'a> {
    pub fn new(bridge: &'a Bridge<'a>) -> Self {
        let examined = bridge.with(|run| {
            let Saved { version, revision, digest, .. } = run.sim.saved?;
            let release = &run.sim.world.releases[version];
            let v3 = release.v3.then(|| ExaminedV3 {
                revision: Revision(revision),
                keys: Some(key_digest(revision, digest)),
                hash_kv: None,
                alarms: BTreeSet::new(),
                told_down_to: None,
            });
            Some(Examined { v3, v2: Some(v2_tree(release, revision, digest)) })
        });
        Self { bridge, file: BackupFile { path: PathBuf::new(), size: DATA_SIZE, sha256: Sha256([0; 32]) }, examined }
    }

    fn data_dirs(&self, action: &RestoreAction) -> Vec<Assembled> {
        let packed = Packed { path: PathBuf::new(), size: DATA_SIZE, sha256: self.file.sha256, unpacked: DATA_SIZE };
        action.members.keys().map(|member| Assembled { member: member.clone(), packed: packed.clone() }).collect()
    }
}

fn failed(member: &MemberName, problem: &str) -> ExecuteError {
    EtcdError::Snapshot { endpoint: member.to_string(), request: "Snapshot".to_owned(), problem: problem.to_owned() }
        .into()
}

impl ActiveRun<'_> {
    /// Verifies and stores a snapshot of the state `taken`.
    fn store_backup(&mut self, no: MemberNo, action: &BackupAction, mut taken: LogEntry) -> Result<(), ExecuteError> {
        let is_old = self.sim.mutated(Mutation::OldBackup);
        let verified = !self.sim.mutated(Mutation::BackupNotVerified);
        let world = &mut self.sim.world;
        if !world.responds(no) {
            return Err(failed(&action.member, "the member stopped responding"));
        }
        if is_old {
            taken.revision = taken.revision.saturating_sub(1 + world.rng.below(5));
        } else if action.v3.as_ref().is_some_and(|v3| Revision(taken.revision) < v3.not_older_than) {
            return Err(failed(&action.member, "the snapshot is older than the plan"));
        }
        if std::mem::take(&mut world.next_backup_fails) && verified {
            return Err(failed(&action.member, "the test restore differs from the live data"));
        }
        world.backups.push(Backup { revision: taken.revision, verified, instruction: world.instructions });
        world.check_backup(taken.revision, taken.digest);
        Ok(())
    }
}

#[async_trait(?Send)]
impl Backups for SimBackups<'_> {
    /// The model has no empty hosts.
    async fn install(&self, _: &str, action: &crate::plan::model::InstallAction) -> Result<(), ExecuteError> {
        Err(ExecuteError::UnknownMember { member: action.member.clone() })
    }

    /// An early backup consists of files, which the model lacks.
    async fn take_early(&self, _plan: &Plan, _run: &str, _action: &BackupAction) -> Option<VerifiedBackup> {
        None
    }

    async fn take(
        &self,
        _plan: &Plan,
        run: &str,
        action: &BackupAction,
        _early: Option<VerifiedBackup>,
        _progress: &(dyn Fn(Progress) + Send + Sync),
    ) -> Result<StoredBackup, ExecuteError> {
        let bridge = self.bridge;
        bridge.instruction().await;
        let no = bridge.world(|world| number_of(world, &action.member));
        let no = no.ok_or_else(|| ExecuteError::UnknownMember { member: action.member.clone() })?;
        bridge.read_through_quorum(no).await?;
        let taken = bridge.world(|world| world.members[no].data.applied());
        bridge.pass_between(2 * TICK, 30 * TICK).await;
        bridge.with(|active| active.store_backup(no, action, taken))?;
        bridge.instruction().await;
        let revision = Some(Revision(taken.revision));
        let detail =
            Detail::Backup { id: run.to_owned(), dir: String::new(), size: DATA_SIZE, revision, checks: Vec::new() };
        Ok(StoredBackup {
            dir: PathBuf::new(),
            _plain: None,
            detail,
            hashes: Default::default(),
            prune_problem: None,
            gaps: Vec::new(),
        })
    }

    /// The model never marks a current member as removed.
    async fn removed_members(&self, _dir: &Path, _members: &[MemberId]) -> Result<Vec<MemberId>, ExecuteError> {
        Ok(Vec::new())
    }

    fn opened(&self, id: &str) -> Result<OpenBackup<'_>, ExecuteError> {
        let examined =
            self.examined.as_ref().ok_or_else(|| ExecuteError::NoBackup { wanted: id.to_owned(), opened: None })?;
        Ok(OpenBackup {
            snapshot: examined.v3.as_ref().map(|_| &self.file),
            trailer: None,
            examined,
            is_as_staged: true,
        })
    }

    async fn revisions(&self, id: &str) -> Result<Option<SnapshotRevisions>, ExecuteError> {
        let v3 = self.opened(id)?.examined.v3.as_ref();
        Ok(v3.map(|v3| SnapshotRevisions { current: v3.revision, last_record: v3.revision }))
    }

    /// The model has one key, whose value is the digest of all writes.
    async fn newest_keys(&self, id: &str, _limit: usize) -> Result<Vec<Record>, ExecuteError> {
        let keys = self.opened(id)?.examined.v3.as_ref().and_then(|v3| v3.keys.as_ref());
        Ok(keys.into_iter().map(|keys| Record { value: keys.digest.0.to_vec(), ..Record::default() }).collect())
    }

    async fn verify_opened(&self, id: &str) -> Result<(), ExecuteError> {
        self.opened(id).map(drop)
    }

    async fn examine(&self, id: &str, _: ExamineBy) -> Result<Examined, ExecuteError> {
        Ok(self.opened(id)?.examined.clone())
    }

    async fn assemble(&self, run: &str, action: &RestoreAction) -> Result<Vec<Assembled>, ExecuteError> {
        self.bridge.instruction().await;
        self.bridge.pass_between(5 * TICK, 60 * TICK).await;
        self.bridge.with(|active| {
            active.sim.assembled += 1;
            active.sim.packed.insert(run.to_owned(), ASSEMBLED + active.sim.assembled);
        });
        self.bridge.instruction().await;
        Ok(self.data_dirs(action))
    }

    fn assembled(&self, run: &str, action: &RestoreAction) -> Result<Option<Vec<Assembled>>, ExecuteError> {
        Ok(self.bridge.with(|active| active.sim.packed.contains_key(run)).then(|| self.data_dirs(action)))
    }
}
