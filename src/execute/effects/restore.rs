//! Restores a cluster from a backup. It stages restored data directories next to the existing ones while the members
//! run. Once the members run on the restored data, it verifies that each one matches the backup.

use std::collections::BTreeMap;

use crate::backup::{Assembled, BackupFile, ExaminedV3, v2_compare};
use crate::erased::join_all;
use crate::etcd::Record;
use crate::etcd::{Consistency, EtcdAdmin, EtcdError, KeyDigest};
use crate::execute::effects::member::with_fatal_message;
use crate::execute::effects::take_backup::EarlyBackup;
use crate::execute::effects::{Performer, done, failed, skipped};
use crate::execute::interfaces::environment::{EditedData, ExpectedKeys, OpenBackup};
use crate::execute::interfaces::error::{ExecuteError, Performed};
use crate::execute::interfaces::event::Event;
use crate::host::TRANSFER_STALL;
use crate::journal::{Detail, EffectResult, KeysCompared};
use crate::knowledge::RestoreMeans;
use crate::plan::model::{RestoreAction, RestoreMember, RestoreSource, Step};
use crate::plan::preconditions::data_swap::offer_of_undo;
use crate::runtime::{RestoreFrom, RestoreRequest, Site, StagedRestore, TrialOutcome};
use crate::site::Trial;
use crate::spec::model::Verify;
use crate::units::MemberId;
use crate::units::{Bytes, MemberName, Revision, fix, quorate};

/// How often to compare the members with each other when the backup has no reference digest. Clients may write in
/// between.
const MAX_ATTEMPTS: u32 = 5;

/// Assembles a whole cluster from a v2 backup on this machine. A set that an earlier run has packed is reused.
pub async fn assemble_all(performer: &Performer<'_>, action: &RestoreAction) -> Performed {
    let id = restore_id(performer, action);
    if let Some(set) = performer.world.backups.assembled(id, action)? {
        return Ok(skipped(&format!("{} data directories are already packed on this machine", set.len())));
    }
    let set = performer.world.backups.assemble(id, action).await?;
    Ok(done(Detail::Assembled {
        members: u32::try_from(set.len()).unwrap_or(u32::MAX),
        size: Bytes(set.iter().map(|one| one.packed.size.0).sum()),
    }))
}

/// Stages the restored data on all hosts in parallel. A deferred test restore runs meanwhile, and must pass too.
/// So does the backup of the cluster that is replaced.
pub async fn stage_all(performer: &mut Performer<'_>, step: &Step, action: &RestoreAction) -> Performed {
    let (staged, backup) = {
        let mut staging = std::pin::pin!(stage_and_try(performer, step, action));
        let mut backup = std::pin::pin!(EarlyBackup::take(performer, step));
        tokio::select! {
            staged = &mut staging => (staged?, backup.await),
            backup = &mut backup => (staging.await?, backup),
        }
    };
    if let Some(failure) = staged.failed_trial {
        return Ok(failure);
    }
    performer.early_backup = backup;
    performer.edited = staged.edited;
    Ok(done(staged.detail))
}

/// What the later steps need to know about the staged data.
struct Staged {
    edited: Option<EditedData>,
    failed_trial: Option<EffectResult>,
    detail: Detail,
}

async fn stage_and_try(performer: &Performer<'_>, step: &Step, action: &RestoreAction) -> Result<Staged, ExecuteError> {
    let id = restore_id(performer, action);
    let restore = performer.world.backups.opened(&action.backup)?;
    let set = match action.means {
        RestoreMeans::ForceNewCluster => performer.world.backups.assembled(id, action)?,
        RestoreMeans::EtcdctlSnapshotRestore | RestoreMeans::EtcdutlSnapshotRestore => None,
    };
    let stager = Stager { performer, step, action, restore, set: set.as_deref() };
    let each =
        action.members.iter().map(async |(name, member)| stager.stage(name, member).await.map(|staged| (name, staged)));
    let (all_staged, edited) = tokio::join!(join_all(each), stager.draft());
    if edited.is_err() || all_staged.iter().any(Result::is_err) {
        // Damage explains any other error.
        performer.world.backups.verify_opened(&action.backup).await?;
    }
    let edited = edited?;
    let all_staged = all_staged.into_iter().collect::<Result<Vec<_>, _>>()?;
    if edited.is_some() {
        performer.world.older_data.install_draft(&performer.turn_of_all(step)?, id).await?;
    }
    let mut failed_trial = None;
    for trial in join_all(action.members.iter().map(|(name, member)| stager.try_start(name, member))).await {
        failed_trial = failed_trial.or(trial?);
    }

    let mut size = 0;
    let mut already = 0;
    for (name, staged) in all_staged {
        if !staged.left.is_empty() {
            performer.notice(format!(
                "{name}: {} in its data directory is large, so it stays with the data that is moved aside",
                staged.left.join(", ")
            ));
        }
        size += staged.size.0;
        already += u32::from(staged.already);
    }
    Ok(Staged { edited, failed_trial, detail: Detail::DataReady { size: Bytes(size), already } })
}

/// The inputs for staging each member's data.
struct Stager<'a> {
    performer: &'a Performer<'a>,
    step: &'a Step,
    action: &'a RestoreAction,
    restore: OpenBackup<'a>,
    set: Option<&'a [Assembled]>,
}

impl Stager<'_> {
    /// Edits a snapshot on the controller. A cluster with v2 keys is assembled as it is.
    async fn draft(&self) -> Result<Option<EditedData>, ExecuteError> {
        let Self { performer, step, action, .. } = *self;
        if action.means == RestoreMeans::ForceNewCluster {
            return Ok(None);
        }
        let older_data = performer.world.older_data;
        let edited =
            older_data.draft_backup(&performer.turn_of_all(step)?, restore_id(performer, action), action).await?;
        // The plan's test restore says nothing about records that the run has added.
        if action.tests_restore
            || (edited.has_other_holdings && performer.plan.declared.backup.verify == Verify::Restore)
        {
            (performer.events)(Event::slow_operation(step.id, "test restore", None));
            older_data.test_draft().await?;
        }
        Ok(Some(edited))
    }

    /// Returns a failure if the member exits on a copy of its staged data. One that is only slow, or cannot be kept away from its
    /// peers, proves nothing against a restore that may be urgent.
    async fn try_start(&self, name: &MemberName, member: &RestoreMember) -> Result<Option<EffectResult>, ExecuteError> {
        let Some(trial) = &member.trial else { return Ok(None) };
        let world = self.performer.world;
        let trial = Trial { staged_by: Some(restore_id(self.performer, self.action).to_owned()), ..trial.clone() };
        let timeout = world.cluster.rollout.ready_timeout.duration();
        let TrialOutcome::Exited { log } = world.member(name)?.runtime.try_start(&trial, timeout).await? else {
            return Ok(None);
        };
        let reason = with_fatal_message(format!("{name} exits in a trial start on the restored data"), &log);
        let todo = vec![fix!("fix that on the host of {name}; no member was stopped, and no data was replaced")];
        Ok(Some(EffectResult::failure(reason, log, todo, None)))
    }

    async fn stage(&self, name: &MemberName, member: &RestoreMember) -> Result<StagedRestore, ExecuteError> {
        let performer = self.performer;
        let action = self.action;
        let target = performer.world.member(name)?;
        let id = restore_id(performer, action);
        let (from, file, disk_needed) = match self.set {
            Some(set) => {
                let packed = set.iter().find(|stage| stage.member == *name).map(|stage| &stage.packed);
                let packed = packed.ok_or_else(|| ExecuteError::UnknownMember { member: name.clone() })?;
                let file = BackupFile { path: packed.path.clone(), size: packed.size, sha256: packed.sha256 };
                (RestoreFrom::DataDir, file, packed.unpacked)
            }
            None => {
                let file = self.restore.snapshot.cloned().ok_or_else(|| ExecuteError::NoBackup {
                    wanted: format!("a v3 snapshot of {}", action.backup),
                    opened: None,
                })?;
                let file = BackupFile { sha256: self.restore.trailer.unwrap_or(file.sha256), ..file };
                let size = file.size;
                (RestoreFrom::Snapshot, file, size)
            }
        };
        let site = Site { data_dir: member.data_dir.clone(), wal_dir: member.wal_dir.clone(), ..target.site.clone() };
        let user = if target.runtime.has_service_account() { member.user.as_deref() } else { None };
        let request = RestoreRequest { id, user, from, file: &file.path, size: disk_needed, sha256: file.sha256 };
        let progress = |sent: Bytes| {
            (performer.events)(Event::transfer(
                self.step.id,
                Some(name),
                format!("the backup to {name}"),
                sent,
                Some(file.size),
                Some(TRANSFER_STALL),
            ));
        };
        Ok(target.host.restore_beside(&site, &request, &progress).await?)
    }
}

/// Compares every member with the data that it was given, key by key. Of a large database, it compares a sample.
pub async fn compare(performer: &Performer<'_>, backup: &RestoreSource, former_members: &[MemberId]) -> Performed {
    let examined = performer.world.backups.opened(&backup.id)?.examined;
    let clients = performer.world.clients();
    let members = u32::try_from(clients.len()).unwrap_or(u32::MAX);
    if let Some(reason) = find_former_member(performer, former_members).await? {
        return Ok(backup_mismatch(performer, reason));
    }
    let expected = expected_v3(performer, backup).await?;
    let comparison = async {
        let v3 = match &expected {
            Some(ExpectedV3::Keys(keys)) => compare_v3(&clients, keys).await?,
            Some(ExpectedV3::Sample(sample, at)) => compare_sample(&clients, sample, *at).await.map(|()| None)?,
            None => None,
        };
        if let (Some(expected), Some(_)) = (&expected, backup.bump_revision) {
            require_compacted_before(&clients, expected.revision()).await?;
        }
        let v2 = match (&backup.v2, &examined.v2) {
            (None, _) => None,
            (Some(_), _) if super::keys::is_v2_api_off(&clients).await => None,
            (Some(_), Some(expected)) => Some(compare_v2(&clients, expected).await?),
            (Some(_), None) => Some(same_v2(&clients).await?),
        };
        Ok::<_, CompareError>((v3, v2))
    };
    match comparison.await {
        Ok((v3, v2)) => {
            Ok(done(Detail::AsInBackup { members, revision: expected.as_ref().map(ExpectedV3::revision), v3, v2 }))
        }
        Err(CompareError::Differs(reason)) => Ok(backup_mismatch(performer, reason)),
        Err(CompareError::Etcd(EtcdError::Denied { .. })) => {
            Ok(skipped("authentication is enabled in the restored cluster, and these credentials cannot read all keys"))
        }
        Err(CompareError::Etcd(EtcdError::Compacted { .. })) => {
            Ok(skipped("a client has compacted the restored revision since the members were started"))
        }
        Err(CompareError::Etcd(error)) => Err(error.into()),
    }
}

enum ExpectedV3 {
    /// Without a digest, the members are compared with each other.
    Keys(ExaminedV3),
    Sample(Vec<Record>, Revision),
}

impl ExpectedV3 {
    fn revision(&self) -> Revision {
        match self {
            Self::Keys(keys) => keys.revision,
            Self::Sample(_, revision) => *revision,
        }
    }
}

async fn expected_v3(performer: &Performer<'_>, backup: &RestoreSource) -> Result<Option<ExpectedV3>, ExecuteError> {
    let restore = performer.world.backups.opened(&backup.id)?;
    let Some(in_backup) = &restore.examined.v3 else { return Ok(None) };
    if backup.v2.is_some() {
        return Ok(Some(ExpectedV3::Keys(in_backup.clone())));
    }
    // An edit discards or changes the history, which `HashKV` covers.
    let with_keys =
        |revision, keys| ExpectedV3::Keys(ExaminedV3 { revision, keys, hash_kv: None, ..in_backup.clone() });
    if let Some(EditedData { revision, .. }) = performer.edited {
        return Ok(Some(match performer.world.older_data.expected_keys().await? {
            ExpectedKeys::All(digest) => with_keys(revision, Some(digest)),
            ExpectedKeys::Sample(sample) => ExpectedV3::Sample(sample, revision),
        }));
    }
    // An earlier run has given the members their data, and what it has carried over is not known here.
    let revision = Revision(in_backup.revision.0.saturating_add(backup.bump_revision.unwrap_or(0)));
    let has_other_keys = performer.plan.replacement().is_some_and(|replacement| replacement.has_holdings);
    Ok(Some(match restore.snapshot.is_some_and(BackupFile::is_large) {
        true => ExpectedV3::Sample(Vec::new(), revision),
        false if has_other_keys => with_keys(revision, None),
        false => with_keys(revision, in_backup.keys.clone()),
    }))
}

/// A member's own data has the backup's keys at the backup's revision too, so only its ID shows that it serves the restored data.
async fn find_former_member(
    performer: &Performer<'_>,
    former_members: &[MemberId],
) -> Result<Option<String>, ExecuteError> {
    let Some(host_work) = performer.world.host_work else { return Ok(None) };
    for name in performer.world.members.keys() {
        let id = match host_work.served_id(name).await {
            // The comparison of the keys reports that.
            Err(ExecuteError::Etcd(EtcdError::Denied { .. })) => continue,
            id => id?,
        };
        if former_members.contains(&id) {
            return Ok(Some(format!("{name} still serves its previous data, as member {id}")));
        }
    }
    Ok(None)
}

/// Each host has verified the checksum of a large snapshot, and hashing all of it would block the clients that have just
/// returned. What is left to show is that each member serves from that file.
async fn compare_sample(
    clients: &BTreeMap<MemberName, &dyn EtcdAdmin>,
    sample: &[Record],
    at: Revision,
) -> Result<(), CompareError> {
    require_revision(clients, at).await?;
    let each = clients.iter().map(async |(name, client)| (name, client.find_missing(sample, at).await));
    for (name, missing) in join_all(each).await {
        if let Some(key) = missing? {
            return Err(CompareError::Differs(format!("{name} differs from the backup in key {key}")));
        }
    }
    Ok(())
}

async fn require_revision(clients: &BTreeMap<MemberName, &dyn EtcdAdmin>, at: Revision) -> Result<(), CompareError> {
    for (name, status) in join_all(clients.iter().map(async |(name, client)| (name, client.status().await))).await {
        let revision = status?.revision;
        if revision < at {
            return Err(CompareError::Differs(format!("{name} is at revision {revision}, but the backup is at {at}")));
        }
    }
    Ok(())
}

fn backup_mismatch(performer: &Performer<'_>, reason: String) -> EffectResult {
    let undo = performer.plan.replacement().map_or_else(|| fix!(""), offer_of_undo);
    let todo = vec![
        fix!(
            "keep clients from writing until the cause is known: all members are serving, but their data differs \
             from the backup"
        ),
        fix!(
            "nothing was deleted: the previous data is on each host, in the directory that ends in .quorate-replaced-…. \
             Start over with ",
            quorate!("restore", "-from-scratch", "BACKUP"),
            undo
        ),
    ];
    failed(reason, todo)
}

enum CompareError {
    Differs(String),
    Etcd(EtcdError),
}

impl From<EtcdError> for CompareError {
    fn from(error: EtcdError) -> Self {
        Self::Etcd(error)
    }
}

async fn require_compacted_before(
    clients: &BTreeMap<MemberName, &dyn EtcdAdmin>,
    bumped: Revision,
) -> Result<(), CompareError> {
    let before = Revision(bumped.0 - 1);
    for (name, client) in clients {
        match client.count_keys_at(before).await {
            Err(EtcdError::Compacted { .. }) => {}
            Err(error) => return Err(error.into()),
            Ok(_) => return Err(CompareError::Differs(format!("{name} has not marked revision {before} compacted"))),
        }
    }
    Ok(())
}

async fn compare_v3(
    clients: &BTreeMap<MemberName, &dyn EtcdAdmin>,
    expected: &ExaminedV3,
) -> Result<Option<KeysCompared>, CompareError> {
    let at = expected.revision;
    require_revision(clients, at).await?;
    if let Some(hash) = expected.hash_kv {
        let responses = join_all(clients.iter().map(async |(name, client)| (name, client.hash_kv(at).await))).await;
        let mut comparable = true;
        for (name, response) in responses {
            let response = response?;
            comparable &= response.compact_revision == hash.compact_revision;
            if comparable && response.hash != hash.hash {
                let text = format!(
                    "{name} has HashKV {:08x} at revision {at}, but the backup has {:08x}",
                    response.hash, hash.hash
                );
                return Err(CompareError::Differs(text));
            }
        }
        if comparable {
            return Ok(expected.keys.as_ref().map(compared));
        }
    }
    let digests = join_all(clients.iter().map(async |(name, client)| (name, client.digest_at(Some(at)).await))).await;
    let mut first: Option<(&MemberName, KeyDigest)> = None;
    for (name, digest) in digests {
        let digest = digest?;
        if let Some(keys) = &expected.keys
            && digest.digest != keys.digest
        {
            return Err(CompareError::Differs(describe_mismatch(name, &digest, "the backup", keys, at)));
        }
        match &first {
            Some((other, expected)) if expected.digest != digest.digest => {
                return Err(CompareError::Differs(describe_mismatch(name, &digest, other.as_str(), expected, at)));
            }
            Some(_) => {}
            None => first = Some((name, digest)),
        }
    }
    Ok(first.map(|(_, digest)| compared(&digest)))
}

fn describe_mismatch(name: &MemberName, digest: &KeyDigest, other: &str, expected: &KeyDigest, at: Revision) -> String {
    let describe = |digest: &KeyDigest| format!("{} keys, digest {}", digest.keys, digest.digest.short());
    format!("{name} has {} at revision {at}, but {other} has {}", describe(digest), describe(expected))
}

fn compared(digest: &KeyDigest) -> KeysCompared {
    KeysCompared { keys: digest.keys, digest: digest.digest }
}

async fn compare_v2(
    clients: &BTreeMap<MemberName, &dyn EtcdAdmin>,
    expected: &crate::etcd::V2Tree,
) -> Result<KeysCompared, CompareError> {
    for (name, client) in clients {
        let tree = client.v2_tree(Consistency::Linearizable).await?;
        v2_compare::verify_restored(expected, &tree)
            .map_err(|problem| CompareError::Differs(format!("{name}: v2 key {problem}")))?;
    }
    Ok(compared(&expected.digest()))
}

/// Checks that the members at least match each other. Without a test restore, the backup's keys are unknown.
async fn same_v2(clients: &BTreeMap<MemberName, &dyn EtcdAdmin>) -> Result<KeysCompared, CompareError> {
    let mut details = String::new();
    for _ in 0..MAX_ATTEMPTS {
        let mut digests = Vec::new();
        for (name, client) in clients {
            digests.push((name, client.v2_digest().await?));
        }
        let Some((_, first)) = digests.first() else { break };
        if digests.iter().all(|(_, digest)| digest.digest == first.digest) {
            return Ok(compared(first));
        }
        let each =
            digests.iter().map(|(name, digest)| format!("{name} {} keys, {}", digest.keys, digest.digest.short()));
        details = each.collect::<Vec<_>>().join(", ");
    }
    Err(CompareError::Differs(format!("members have different v2 keys: {details}")))
}

/// Returns the ID of the run that started the restore, which is this run unless the plan names another.
fn restore_id<'a>(performer: &Performer<'a>, action: &'a RestoreAction) -> &'a str {
    action.id.as_deref().unwrap_or(performer.run)
}
