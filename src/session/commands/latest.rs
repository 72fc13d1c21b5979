//! Finds what `latest` stands for, among the data that the user can trust and restore.

use crate::backup::log::parse_replayed_id;
use crate::backup::{BackupError, Repository, StoredBackup};
use crate::facts::identity::newest_sound;
use crate::plan::commands::restore;
use crate::session::base::SessionError;
use crate::session::observation::Observer;
use crate::session::stored::doubts_about;
use crate::units::{Revision, some_of};

/// The word that stands for the cluster's newest data. A file with this name is `./latest`.
pub(crate) const LATEST: &str = "latest";

pub(crate) struct Latest {
    pub backup: StoredBackup,
    /// Set if the change log continues the backup, up to this revision.
    pub log_end: Option<Revision>,
}

/// If all sound backups would be refused, returns the newest all the same, so that the refusal gives the reason.
pub(crate) async fn find_latest(observer: &Observer<'_>) -> Result<Latest, SessionError> {
    Box::pin(observer.settle_backup_scope()).await?;
    choose(observer).map_err(SessionError::NotRestorable)
}

fn choose(observer: &Observer<'_>) -> Result<Latest, BackupError> {
    let repository = Repository::of(&observer.cluster.backup);
    let scope = observer.store.backup_scope();
    let own = scope.own(repository.list()?);
    let log = observer.store.change_log();
    let catalog = log.credible_catalog()?;
    let log_bases: Vec<&str> = catalog.bases().map(|(_, base)| base.backup.as_str()).collect();
    let candidates = candidates(observer, &repository, &own, &log_bases)?;
    let known = catalog.add_ends(candidates.iter().map(|backup| backup.manifest.known()).collect());
    let restorable = log.restorable()?;
    if let Some(newest) = newest_sound(scope.record.as_ref(), &known) {
        let moment = if newest.is_moment { parse_replayed_id(&newest.id) } else { None };
        let id = moment.as_ref().map_or(newest.id.as_str(), |moment| moment.base);
        if let Some(backup) = own.iter().find(|backup| backup.manifest.id == id) {
            restorable.check_nothing_follows(newest)?;
            return Ok(Latest { backup: backup.clone(), log_end: moment.map(|moment| moment.revision) });
        }
    }
    match own.iter().rfind(|backup| !backup.manifest.precedes_restore && !backup.manifest.is_contradicted()) {
        Some(backup) => Ok(Latest { backup: backup.clone(), log_end: None }),
        None => {
            let others = some_of(own.iter().rev().map(|backup| backup.manifest.id.as_str()));
            let there = if own.is_empty() { "none".to_owned() } else { others };
            Err(BackupError::NoSuch { which: LATEST.to_owned(), dir: observer.cluster.backup.dir.clone(), there })
        }
    }
}

/// Leaves out the backups that the declared version cannot restore, and those whose origin is in doubt. One of `log_bases` stays,
/// so that a change log with newer writes is refused instead of being passed over.
fn candidates<'b>(
    observer: &Observer<'_>,
    repository: &Repository,
    own: &'b [StoredBackup],
    log_bases: &[&str],
) -> Result<Vec<&'b StoredBackup>, BackupError> {
    let trust = observer.store.trust();
    let mut accepted = Vec::new();
    for backup in own {
        let manifest = &backup.manifest;
        let knowledge = &observer.modules.knowledge;
        if !restore::is_known(knowledge, &manifest.server_version, manifest.v2.is_some(), &observer.cluster.version) {
            continue;
        }
        let doubts = doubts_about(backup, repository, observer.state, &trust)?;
        if trust.refuses(&doubts).is_none() || log_bases.contains(&manifest.id.as_str()) {
            let is_dated_in_future = trust.passes_over(&doubts).is_some();
            accepted.push((backup, is_dated_in_future));
        }
    }
    // An impossible date gains a backup nothing, and must not cost the writes that only it has.
    let dated = accepted.iter().rfind(|(backup, is_in_future)| !is_in_future && backup.manifest.known().is_sound());
    let dated = dated.map(|(backup, _)| *backup);
    accepted.retain(|(backup, is_in_future)| {
        !is_in_future || dated.is_none_or(|dated| backup.manifest.has_later_data_than(&dated.manifest))
    });
    Ok(accepted.into_iter().map(|(backup, _)| backup).collect())
}
