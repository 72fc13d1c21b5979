//! Reads the store's records of the members' files, for a rebuild.

use super::origin::doubts_about;
use super::parts::BackupStore;
use crate::backup::{BackupError, BranchStore, Identities, Repository, StoredBackup};
use crate::erased::Order as _;
use crate::facts::origin::Doubts;
use crate::facts::setup::ClusterSetup;
use crate::plan::commands::rebuild::records::{self, Secrets};
use crate::session::base::SessionError;
use crate::units::Timestamp;

/// How many backups are asked for a member or a version that the newer ones do not record.
const MAX_BACKUPS_READ: usize = 20;

/// The combined record, and why a part of it could not be read.
pub(in crate::session) struct StoredSetup {
    pub recorded: ClusterSetup,
    pub unread: Option<BackupError>,
    pub doubts: Doubts,
}

/// Returns the newest record of each member, whichever backup has the data. `restored` may be outside the store.
pub(in crate::session) fn stored_setup(
    store: &BackupStore<'_>,
    restored: Option<&StoredBackup>,
) -> Result<StoredSetup, SessionError> {
    let identities = store.identities().map_err(SessionError::NotRestorable)?;
    let scope = store.backup_scope();
    let repository = Repository::of(&store.cluster.backup);
    let trust = store.trust();
    let mut doubts = Doubts::default();
    let mut unread = None;
    let mut dated: Vec<(Timestamp, ClusterSetup)> = Vec::new();
    let mut backups = Vec::new();
    match repository.list() {
        Ok(listing) => backups = scope.own(listing),
        Err(error) => unread = Some(error),
    }
    if unread.is_none() {
        match BranchStore::of(store.cluster, &scope).renewed_setup(&trust, &mut doubts, &mut unread) {
            Ok(renewed) => dated.extend(renewed.map(|renewed| (renewed.at, renewed.open(&identities)))),
            Err(error) => unread = Some(error),
        }
    }
    let mut read = |repository: &Repository, backup: &StoredBackup| {
        // The public part has the CAs, even if the rest is encrypted for another key.
        let setup = repository.setup(backup, &identities).unwrap_or_else(|error| {
            unread.get_or_insert(error);
            repository.setup(backup, &Identities::default()).unwrap_or_default()
        });
        // Only the restored backup can have such a date here. It then ranks last.
        let is_credible = !repository.is_dated_in_future(backup);
        (if is_credible { backup.manifest.known().taken_at } else { Timestamp::default() }, setup)
    };
    let mut backups_read = 0;
    for backup in backups.iter().rev() {
        let found = doubts_about(backup, &repository, store.state, &trust).map_err(SessionError::NotRestorable)?;
        if let Some(doubt) = trust.passes_over(&found) {
            // The restored backup is read below in any case.
            if restored != Some(backup) {
                doubts.ignored.insert(doubt.clone());
            }
            continue;
        }
        doubts.used.extend(found);
        dated.push(read(&repository, backup));
        backups_read += 1;
        if backups_read == MAX_BACKUPS_READ
            || records::are_enough(store.cluster, &newest_first(&dated), Secrets::Needed)
        {
            break;
        }
    }
    if let Some(backup) = restored {
        dated.push(read(&store.repository_of(backup)?, backup));
    }
    let recorded = records::combine(store.cluster, &newest_first(&dated), Secrets::Needed);
    Ok(StoredSetup { recorded, unread, doubts })
}

/// Like [`stored_setup`] for the newest backup, without decrypting anything.
pub(in crate::session) fn public_setup(
    store: &BackupStore<'_>,
    newest: &StoredBackup,
) -> Result<ClusterSetup, BackupError> {
    let no_keys = Identities::default();
    let branches = BranchStore::of(store.cluster, &store.backup_scope());
    let renewed = branches.renewed_setup(&store.trust(), &mut Doubts::default(), &mut None)?;
    let mut dated = Vec::from_iter(renewed.map(|renewed| (renewed.at, renewed.open(&no_keys))));
    dated.push((newest.manifest.known().taken_at, Repository::of(&store.cluster.backup).setup(newest, &no_keys)?));
    Ok(records::combine(store.cluster, &newest_first(&dated), Secrets::Assumed))
}

fn newest_first(dated: &[(Timestamp, ClusterSetup)]) -> Vec<ClusterSetup> {
    let mut sorted = dated.to_vec();
    sorted.order_by_key(|(at, _)| std::cmp::Reverse(*at));
    sorted.into_iter().map(|(_, setup)| setup).collect()
}
