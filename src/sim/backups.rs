//! The simulated backups on the controller.

use std::collections::BTreeSet;
use std::path::{Path, PathBuf};

use async_trait::async_trait;

use crate::backup::{Assembled, BackupFile, Examined, ExaminedV3, Packed, Progress};

use crate::etcd::EtcdError;
use crate::execute::ExecuteError;
use crate::execute::interfaces::environment::{
    Backups, EditedData, ExpectedKeys, OlderData, OpenBackup, StoredBackup, SurvivorEditError, SurvivorMoment, Turn,
    VerifiedBackup, WholeBackup,
};
use crate::journal::Detail;
use crate::plan::model::{BackupAction, CarryOver, FinalBackup, Plan, RestoreAction};
use crate::sim::bridge::{ActiveRun, Bridge};
use crate::sim::etcd::{key_digest, v2_tree};
use crate::sim::mutation::Mutation;
use crate::sim::raft::LogEntry;
use crate::sim::render::number_of;
use crate::sim::scenario::DATA_SIZE;
use crate::sim::world::{Backup, MemberNo, ReleaseNo, TICK};
use crate::state::final_backup_id;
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
        let detail = Detail::Backup {
            id: run.to_owned(),
            dir: String::new(),
            size: DATA_SIZE,
            revision,
            checks: Vec::new(),
            disagreement: None,
        };
        Ok(StoredBackup {
            dir: PathBuf::new(),
            _plain: None,
            detail,
            hashes: Default::default(),
            prune_problem: None,
            gaps: Vec::new(),
            setup: Default::default(),
        })
    }

    /// The model's backups are only the points from which its invariants judge a loss, and none is restored after a run.
    async fn take_final(
        &self,
        turn: &Turn<'_>,
        _order: &FinalBackup,
        _first: Option<&StoredBackup>,
    ) -> Result<Option<WholeBackup>, ExecuteError> {
        self.bridge.instruction().await;
        self.bridge.pass_between(2 * TICK, 30 * TICK).await;
        self.bridge.instruction().await;
        Ok(Some(WholeBackup {
            id: final_backup_id(turn.run),
            detail: None,
            lacks_signature: false,
            later_writes_on: None,
        }))
    }

    /// The model never marks a current member as removed.
    async fn removed_members(&self, _dir: &Path, _members: &[MemberId]) -> Result<Vec<MemberId>, ExecuteError> {
        Ok(Vec::new())
    }

    fn opened(&self, id: &str) -> Result<OpenBackup<'_>, ExecuteError> {
        let examined =
            self.examined.as_ref().ok_or_else(|| ExecuteError::NoBackup { wanted: id.to_owned(), opened: None })?;
        Ok(OpenBackup { snapshot: examined.v3.as_ref().map(|_| &self.file), trailer: None, examined })
    }

    async fn verify_opened(&self, id: &str) -> Result<(), ExecuteError> {
        self.opened(id).map(drop)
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

impl SimBackups<'_> {
    /// Returns what an edit makes of the seed's backup. The model leaves the members' own data as it is, which is the harder case
    /// for the order in which they start.
    fn edited(&self, plan: &Plan) -> EditedData {
        let saved = match &self.examined {
            Some(examined) if plan.kind.restores() => examined.v3.as_ref(),
            _ => None,
        };
        let bump = saved.and(plan.revision_bump());
        let revision = Revision(saved.map_or(0, |v3| v3.revision.0) + bump.unwrap_or(0));
        EditedData { revision, is_bumped: bump.is_some(), has_other_holdings: false }
    }

    async fn work(&self) {
        self.bridge.instruction().await;
        self.bridge.pass_between(TICK, 5 * TICK).await;
    }
}

/// The model has no leases and no users, so an edit only takes time and raises the revision.
#[async_trait(?Send)]
impl OlderData for SimBackups<'_> {
    async fn draft_backup(&self, turn: &Turn<'_>, _: &str, _: &RestoreAction) -> Result<EditedData, ExecuteError> {
        self.work().await;
        Ok(self.edited(turn.plan))
    }

    async fn draft_points(&self, turn: &Turn<'_>, _: &str) -> Result<EditedData, ExecuteError> {
        self.work().await;
        Ok(self.edited(turn.plan))
    }

    async fn test_draft(&self) -> Result<(), ExecuteError> {
        self.work().await;
        Ok(())
    }

    async fn install_draft(&self, _: &Turn<'_>, _: &str) -> Result<(), ExecuteError> {
        self.work().await;
        Ok(())
    }

    /// The controller may die between two hosts, and a member whose data stays a draft then differs from the others.
    async fn carry_over(&self, turn: &Turn<'_>, id: &str, order: &CarryOver) -> Result<EditedData, ExecuteError> {
        self.work().await;
        let edited = self.edited(turn.plan);
        if !turn.plan.kind.restores() {
            return Ok(edited);
        }
        for name in order.members.keys() {
            self.bridge.instruction().await;
            self.bridge.world(|world| {
                let staged = number_of(world, name).map(|no| &mut world.members[no].replacement.staged);
                for (_, data) in staged.into_iter().flatten().filter(|(other, _)| other == id) {
                    data.log[0].revision = edited.revision.0;
                }
            });
        }
        Ok(edited)
    }

    async fn expected_keys(&self) -> Result<ExpectedKeys, ExecuteError> {
        let keys = self.examined.as_ref().and_then(|examined| examined.v3.as_ref()?.keys.clone());
        keys.map(ExpectedKeys::All).ok_or(ExecuteError::NoDraft)
    }

    async fn edit_survivor(
        &self,
        turn: &Turn<'_>,
        _: Option<u64>,
        _: SurvivorMoment,
    ) -> Result<EditedData, SurvivorEditError> {
        self.work().await;
        Ok(self.edited(turn.plan))
    }
}
