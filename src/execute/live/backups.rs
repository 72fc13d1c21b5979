//! Backups of a real cluster, stored where the spec says.

use std::path::Path;
use std::time::Duration;

use async_trait::async_trait;
use futures_util::StreamExt as _;
use futures_util::stream::FuturesUnordered;

use crate::backup::{
    Assembled, Assembly, BackupError, LiveMember, Occasion, Progress, Repository, Request, Source, Tools, V2Part,
    V3Compare, V3Part, assemble, packed_set, removed_members, verify_file,
};
use crate::execute::interfaces::environment::{Backups, OpenBackup, StoredBackup, Turn, VerifiedBackup, WholeBackup};
use crate::execute::interfaces::error::ExecuteError;
use crate::execute::live::backup_tools::{detail_of, listens_on, local_release, local_tools, purpose_of};
use crate::execute::live::world::{RestoreWorld, World};
use crate::observe::declared_login;
use crate::plan::base::layout;
use crate::plan::model::{BackupAction, FileSource, FinalBackup, InstallAction, Kind, Plan, RestoreAction};
use crate::runtime::installation::MemberInstallation;
use crate::spec::model::Verify;
use crate::state::MaintenanceRecord;
use crate::state::second_backup_id;
use crate::units::{ClusterId, Hinted, MemberId, MemberName, Problem, Timestamp};

/// For finding a follower to compare a backup with. After that, the backup's source is used.
const FOLLOWER_DEADLINE: Duration = Duration::from_secs(2);

#[async_trait(?Send)]
impl Backups for World {
    async fn install(&self, run: &str, action: &InstallAction) -> Result<(), ExecuteError> {
        let name = &action.member;
        let member = self.member(name)?;
        let installation = MemberInstallation::on(&member.host, &self.cluster, name);
        if let Some(missing) = &action.missing {
            let recorded = self.installations.get(name).map_or(&[][..], |setup| &setup.files);
            let recorded = recorded
                .iter()
                .filter(|file| missing.source == FileSource::Backup && action.files.contains(&file.path));
            return Ok(installation.add_missing(missing, recorded.cloned().collect(), run).await?);
        }
        if let Some(facts) = &member.facts {
            installation.remove_container(facts).await?;
        }
        installation.undo_earlier_attempt(&member.site).await?;
        match self.installations.get(name) {
            Some(setup) => Ok(installation.install(setup, run).await?),
            None => Ok(()),
        }
    }

    async fn take_early(&self, plan: &Plan, run: &str, action: &BackupAction) -> Option<VerifiedBackup> {
        take_and_verify(self, plan, run, action, Timing::Early, &|_| ()).await.ok()
    }

    async fn take(
        &self,
        plan: &Plan,
        run: &str,
        action: &BackupAction,
        early: Option<VerifiedBackup>,
        progress: &(dyn Fn(Progress) + Send + Sync),
    ) -> Result<StoredBackup, ExecuteError> {
        let VerifiedBackup { pending, mut gaps, setup } = match early {
            Some(early) => early,
            None => take_and_verify(self, plan, run, action, Timing::InItsStep, progress).await?,
        };
        let hashes = pending.hashes().clone();
        let repository = Repository::of(&self.cluster.backup);
        let (taken, plain) = repository.keep(pending, self.signing_key.as_ref(), progress).await?;
        self.state.keep_backup_manifest(&taken.manifest.id, &taken.manifest.text())?;
        if self.cluster.backup.withholds() {
            gaps.push(Problem::observed(format!(
                "the backup stays on this machine, because the spec sets neither encrypt_to nor encrypt = false for {}",
                self.cluster.backup.dir.display()
            )));
        }
        // A user who restores may yet want any of the others, and so may one whose members differ.
        let pruned = match plan.replacement().is_some() || plan.kind.restores() || taken.manifest.disagreement.is_some()
        {
            true => Ok(()),
            false => repository
                .surplus(&self.cluster, &self.backup_scope, &self.needed_backups, Some(&taken.manifest.id))
                .await
                .and_then(|surplus| repository.prune(surplus)),
        };
        let detail = detail_of(&taken);
        Ok(StoredBackup {
            setup,
            dir: plain.as_ref().map_or(taken.path, |plain| plain.dir.clone()),
            _plain: plain,
            detail,
            gaps,
            hashes,
            prune_problem: pruned.err().map(|problem| problem.problem()),
        })
    }

    async fn take_final(
        &self,
        turn: &Turn<'_>,
        order: &FinalBackup,
        first: Option<&StoredBackup>,
    ) -> Result<Option<WholeBackup>, ExecuteError> {
        Box::pin(super::final_backup::take(self, turn, order, first)).await
    }

    async fn removed_members(&self, dir: &Path, members: &[MemberId]) -> Result<Vec<MemberId>, ExecuteError> {
        Ok(removed_members(dir, members).await?)
    }

    fn opened(&self, id: &str) -> Result<OpenBackup<'_>, ExecuteError> {
        let restore = restore_of(self, id)?;
        let RestoreWorld { opened, examined, .. } = restore;
        let trailer = opened.kept.manifest.v3.as_ref().map(|v3| v3.sha256);
        Ok(OpenBackup { snapshot: opened.snapshot.as_ref(), trailer, examined })
    }

    async fn verify_opened(&self, id: &str) -> Result<(), ExecuteError> {
        Ok(verify_file(&mut restore_of(self, id)?.opened.clone(), &|_| ()).await?)
    }

    async fn assemble(&self, run: &str, action: &RestoreAction) -> Result<Vec<Assembled>, ExecuteError> {
        let restore = restore_of(self, &action.backup)?;
        let tools = local_tools(self, &action.version)?;
        let members: Vec<(MemberName, Vec<String>)> =
            action.members.iter().map(|(name, member)| (name.clone(), member.peer_urls.clone())).collect();
        let out = packed_set::begin(&restore.packed_dir, run)?;
        let set = assemble(&Assembly {
            opened: &restore.opened,
            examined: &restore.examined,
            tools: &tools,
            members: &members,
            scratch: &self.scratch_dir,
            out: &out,
        })
        .await?;
        packed_set::save(&restore.packed_dir, run, &set).await?;
        Ok(set)
    }

    fn assembled(&self, run: &str, action: &RestoreAction) -> Result<Option<Vec<Assembled>>, ExecuteError> {
        Ok(packed_set::load(&restore_of(self, &action.backup)?.packed_dir, run)?)
    }
}

#[derive(Clone, Copy, PartialEq, Eq)]
enum Timing {
    Early,
    InItsStep,
}

/// Takes the backup again from another member, if the others show that the planned one has the wrong data.
async fn take_and_verify(
    world: &World,
    plan: &Plan,
    run: &str,
    action: &BackupAction,
    timing: Timing,
    progress: &(dyn Fn(Progress) + Send + Sync),
) -> Result<VerifiedBackup, ExecuteError> {
    let mut taken = Box::pin(take_from_source(world, plan, run, action, timing, progress)).await;
    let majority = match &taken {
        Err(ExecuteError::Backup(BackupError::Outvoted { majority, .. })) => Some(majority.clone()),
        _ => None,
    };
    if majority.is_some() || taken.as_ref().is_ok_and(|taken| taken.pending.disagreement().is_some()) {
        // By that record, the members may still agree.
        let _ = world.state.delete_record(&world.cluster.name, MaintenanceRecord::Comparison);
    }
    // A v2 backup is read from the planned member's host.
    if let (Some(member), None) = (majority, &action.v2) {
        let other = BackupAction { member, ..action.clone() };
        taken = Box::pin(take_from_source(world, plan, run, &other, timing, progress)).await;
        if let Ok(taken) = &mut taken {
            let observed =
                format!("{} has other data than the rest, so the backup is from {}", action.member, other.member);
            taken.gaps.push(Problem::observed(observed));
        }
    }
    taken
}

async fn take_from_source(
    world: &World,
    plan: &Plan,
    run: &str,
    action: &BackupAction,
    timing: Timing,
    progress: &(dyn Fn(Progress) + Send + Sync),
) -> Result<VerifiedBackup, ExecuteError> {
    let member = world.member(&action.member)?;
    let release = match action.verify {
        Verify::Hash => Path::new(""),
        Verify::Restore => local_release(world, &action.tools, &member.arch)?,
    };
    let host_etcdctl = layout::staged(&world.cluster.runtime, &action.tools, "etcdctl");
    let id = if action.follows_change { second_backup_id(run) } else { run.to_owned() };
    let precedes_version = !plan.kind.only_reads() && !plan.kind.is_maintenance() && !action.follows_change;
    let request = Request {
        cluster: &world.cluster.name,
        id: &id,
        dir: &world.cluster.backup.dir,
        before: precedes_version.then_some(&plan.summary.to),
        verify: action.verify,
        source: Source {
            name: &action.member,
            host: &member.host,
            client: &member.client,
            cluster_id: cluster_id(plan)?,
        },
        v3: action.v3.as_ref().map(|v3| V3Part {
            not_older_than: Some(v3.not_older_than),
            compare: match (plan.summary.compares_snapshots, v3.compare_by_hash_kv) {
                (true, _) => V3Compare::Snapshots,
                (false, true) => V3Compare::HashKv,
                (false, false) => V3Compare::Digest,
            },
        }),
        v2: action.v2.as_ref().map(|v2| V2Part { data_dir: &v2.data_dir, wal_dir: v2.wal_dir.as_deref() }),
        tools: Tools {
            version: &action.tools,
            host_etcdctl: action.v2.is_some().then_some(host_etcdctl.as_str()),
            local_release_dir: release,
            listens_on: listens_on(world, &action.tools),
            login: declared_login(&world.cluster).or_else(|| member.client.login().cloned()),
        },
        now: Timestamp::now(),
        progress,
    };
    let (witnesses, recorded) = tokio::join!(
        witnesses(world, plan, action, request.source.cluster_id),
        super::setup::record_for_backup(world, plan)
    );
    let is_unasked = |name: &MemberName| *name != action.member && witnesses.iter().all(|witness| witness.name != name);
    let reserve = world.members.iter().filter(|(name, _)| is_unasked(name) && plan.keeps(name));
    let reserve = reserve.map(|(name, member)| LiveMember { name, client: &member.client }).collect();
    let occasion = Occasion {
        witnesses,
        reserve,
        purpose: purpose_of(plan, action.interval),
        is_tentative: timing == Timing::Early,
        setup: recorded.setup.clone(),
        scope: &world.backup_scope,
        scratch: &world.scratch_dir,
    };
    let pending = Repository::of(&world.cluster.backup).take(request, occasion).await?;
    Ok(VerifiedBackup { pending, gaps: recorded.gaps, setup: recorded.setup })
}

fn restore_of<'w>(world: &'w World, wanted: &str) -> Result<&'w RestoreWorld, ExecuteError> {
    let restore = world.restore.as_ref();
    let opened = restore.map(|restore| restore.opened.kept.manifest.id.clone());
    match restore {
        Some(restore) if opened.as_deref() == Some(wanted) => Ok(restore),
        _ => Err(ExecuteError::NoBackup { wanted: wanted.to_owned(), opened }),
    }
}

/// Returns the voters that a backup is compared with: all others if that is cheap or the plan compares the members next,
/// and otherwise the first follower that responds.
async fn witnesses<'w>(
    world: &'w World,
    plan: &Plan,
    action: &BackupAction,
    cluster: ClusterId,
) -> Vec<LiveMember<'w>> {
    // A second snapshot would delay a restore, only to show whether the data that it replaces was consistent.
    let is_spared = plan.summary.compares_snapshots && plan.kind.restores();
    if action.v3.is_none() || action.verify == Verify::Hash || is_spared {
        return Vec::new();
    }
    let wants_all = match plan.summary.compares_snapshots {
        true => plan.compares_after_backup(),
        false => plan.kind == Kind::Backup && action.v3.as_ref().is_some_and(|v3| v3.compare_by_hash_kv),
    };
    // A member may be replaced because its data is wrong.
    let others = world.members.iter().filter(|(name, _)| **name != action.member && plan.keeps(name));
    let mut responses: FuturesUnordered<_> = others
        .map(|(name, member)| async move {
            let status = member.client.status().await.ok()?;
            let follows = status.leader.is_some_and(|leader| leader != status.member_id);
            ((follows || wants_all) && status.cluster_id == cluster && !status.is_learner)
                .then_some(LiveMember { name, client: &member.client })
        })
        .collect();
    let mut found = Vec::new();
    while (wants_all || found.is_empty())
        && let Ok(Some(response)) = tokio::time::timeout(FOLLOWER_DEADLINE, responses.next()).await
    {
        found.extend(response);
    }
    found
}

fn cluster_id(plan: &Plan) -> Result<ClusterId, ExecuteError> {
    plan.cluster_id().ok_or(ExecuteError::NoCluster)
}
