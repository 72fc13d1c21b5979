//! The place where a cluster's backups are kept: a directory or a bucket, with or without compression and encryption.
//!
//! A test restore needs a plain local file. So any other backup is also written to a private scratch directory and verified
//! there, and a restore first fetches it into one.

use std::collections::BTreeMap;
use std::path::{Path, PathBuf};
use std::sync::Arc;

use super::error::BackupError;
use super::formats::damage;
use super::formats::directory::{self, PartDir};
use super::formats::identities::Identities;
use super::formats::manifest::{self, Listing, Manifest, SNAPSHOT, StoredBackup, V2_ARCHIVE};
use super::formats::opened::{BackupFile, Opened, Origin, PlainCopy};
use super::formats::scope::BackupScope;
use super::formats::unfinished;
use super::stores::arriving::Upload;
use super::stores::background::{Job, in_background};
use super::stores::copy::{BackupCopy, StoredPart};
use super::stores::encoding::Encoding;
use super::stores::folder::{self, Withheld};
use super::taking::request::{Progress, Purpose, Request};
use super::taking::take::{self, HiddenBackup};
use super::taking::v3_compare::LiveMember;
use super::taking::witnesses::MemberHashes;
use crate::backup::taking::stopped::{self, StoppedRequest};
use crate::crypto::SigningKey;
use crate::facts::identity::{Disagreement, IdentityRecord};
use crate::facts::origin::Doubts;
use crate::facts::setup::ClusterSetup;
use crate::spec::model::{BackupPolicy, StoreLocation};
use crate::store::{Bucket, Directory, Folder, Stamp};
use crate::units::{Bytes, looks_like_url, some_of};

#[derive(Debug, Clone)]
pub(crate) struct Repository {
    pub(super) root: Arc<dyn Folder>,
    withheld: Option<Withheld>,
    /// For new backups. Each existing one has its own.
    encoding: Encoding,
}

/// A verified backup that is not stored yet. Dropping it removes it.
pub(crate) struct PendingBackup {
    hidden: HiddenBackup,
    /// Holds it, if it must still be uploaded or encoded.
    scratch: Option<Arc<PartDir>>,
    upload: Option<Upload>,
}

impl PendingBackup {
    pub fn disagreement(&self) -> Option<&Disagreement> {
        self.hidden.manifest.disagreement.as_ref()
    }

    /// Returns what its verification has found in the snapshots of the members, if it has compared any.
    pub fn hashes(&self) -> &MemberHashes {
        &self.hidden.hashes
    }
}

/// What a run adds to a [`Request`].
pub(crate) struct Occasion<'a> {
    /// The members that the test restore is compared with, which spares the source the reads.
    pub witnesses: Vec<LiveMember<'a>>,
    /// The other members, which are asked if no witness confirms the backup.
    pub reserve: Vec<LiveMember<'a>>,
    pub purpose: Purpose,
    /// The backup may never be kept, so the store must not be written to before that.
    pub is_tentative: bool,
    pub setup: ClusterSetup,
    pub scope: &'a BackupScope,
    pub scratch: &'a Path,
}

impl Repository {
    pub fn of(policy: &BackupPolicy) -> Self {
        Self { root: folder::of(policy), withheld: Withheld::of(policy), encoding: Encoding::of(policy) }
    }

    pub fn in_dir(dir: &Path) -> Self {
        Self::at(Arc::new(Directory(dir.to_owned())))
    }

    fn at(root: Arc<dyn Folder>) -> Self {
        Self { root, withheld: None, encoding: Encoding::default() }
    }

    /// Returns where new backups go. This alone keeps plain ones out of a bucket, whichever plan takes them.
    fn destination(&self) -> &Arc<dyn Folder> {
        match &self.withheld {
            Some(withheld) if withheld.takes_new_data => &withheld.folder,
            _ => &self.root,
        }
    }

    /// Returns the folder that has a listed backup.
    fn place_of(&self, backup: &StoredBackup) -> &Arc<dyn Folder> {
        match &self.withheld {
            Some(withheld) if backup.path.starts_with(withheld.folder.path()) => &withheld.folder,
            _ => &self.root,
        }
    }

    pub(super) fn is_local(&self, backup: &StoredBackup) -> bool {
        self.place_of(backup).is_local()
    }

    /// Finds the backup at a store's URL, in the same store as `beside`, or in a directory. Returns `None` for any other
    /// path.
    pub fn locate(path: &Path, beside: Option<&StoreLocation>) -> Result<Option<(Self, StoredBackup)>, BackupError> {
        let no_path = |reason: &str| BackupError::NoPath { path: path.to_owned(), reason: reason.to_owned() };
        if let Some(location) = path.to_str().and_then(|url| StoreLocation::from_url(url, beside)) {
            let location = location.map_err(no_path)?;
            let id = location.prefix.rsplit('/').next().unwrap_or_default();
            let found = Self::at(Arc::new(Bucket::at(&location.parent())));
            let backup = found.list()?.find(id)?.ok_or_else(|| no_path("there is no backup at this URL"))?;
            return Ok(Some((found, backup)));
        }
        if !path.exists() && path.to_str().is_some_and(looks_like_url) {
            return Err(no_path("it looks like a URL, but that of a backup begins with s3:// or az://"));
        }
        if !path.is_dir() {
            return Ok(None);
        }
        let path = std::path::absolute(path).map_err(|error| BackupError::file(path, &error))?;
        let manifest = Manifest::read(&path)?;
        Ok(Some((Self::in_dir(path.parent().unwrap_or(&path)), StoredBackup { path, manifest })))
    }

    pub fn list(&self) -> Result<Listing, BackupError> {
        let mut listing = folder::backups(&*self.root)?;
        if let Some(withheld) = &self.withheld {
            let Listing { complete, broken } = folder::backups(&*withheld.folder)?;
            listing.complete.extend(complete);
            listing.broken.extend(broken);
            listing.sort();
        }
        Ok(listing)
    }

    /// Returns `false` if the backup has to stay. A bucket loses none while it gets none, because a controller's disk may
    /// not outlast its job.
    pub(super) fn remove(&self, backup: &StoredBackup) -> Result<bool, BackupError> {
        if self.destination().is_local() && !self.is_local(backup) {
            return Ok(false);
        }
        folder::remove_backup(&**self.place_of(backup), &backup.manifest.id)
    }

    /// Returns the complete backup with this ID, if any.
    pub fn find(&self, id: &str) -> Result<Option<StoredBackup>, BackupError> {
        Ok(self.list()?.complete.into_iter().find(|backup| backup.manifest.id == id))
    }

    /// Like [`Self::find`], with an error that says why the backup is broken, or which ones exist.
    pub fn get(&self, id: &str) -> Result<StoredBackup, BackupError> {
        choose(self.list()?, &self.root.path(), id)
    }

    /// Reads the manifest of a backup that a listing has shown.
    pub fn read_one(&self, id: &str) -> Result<StoredBackup, BackupError> {
        let path = self.root.path().join(id);
        folder::manifest(&*self.root, id).map_or_else(|| self.get(id), |manifest| Ok(StoredBackup { path, manifest }))
    }

    /// Returns how the members ran, as far as the backup records it.
    pub fn setup(&self, backup: &StoredBackup, identities: &Identities) -> Result<ClusterSetup, BackupError> {
        backup
            .manifest
            .setup
            .as_ref()
            .map_or(Ok(ClusterSetup::new()), |files| files.read(&*self.folder(backup), identities))
    }

    /// Takes and verifies a backup, for [`Self::keep`].
    pub async fn take(&self, request: Request<'_>, occasion: Occasion<'_>) -> Result<PendingBackup, BackupError> {
        let Occasion { witnesses, reserve, purpose, is_tentative, setup, scope, scratch } = occasion;
        let mut circumstances = take::Circumstances {
            reserve: &reserve,
            record: scope.record.clone(),
            purpose,
            setup,
            recipients: &self.encoding.recipients,
            arrival: None,
        };
        let destination = self.destination();
        if destination.is_local() && self.encoding.is_plain() {
            let dir = destination.path();
            let hidden = take::take_hidden(&Request { dir: &dir, ..request }, &witnesses, circumstances).await?;
            return Ok(PendingBackup { hidden, scratch: None, upload: None });
        }
        self.hide_keys(&mut circumstances.record);
        let scratch = Arc::new(PartDir::temporary(scratch)?);
        let request = Request { dir: scratch.path(), ..request };
        let mut upload = None;
        // Beside v2 keys, the snapshot may have to be taken again.
        if !is_tentative && request.v2.is_none() {
            let (started, arrival) = Upload::start(destination.clone(), request.id.to_owned(), self.encoding.clone());
            upload = Some(started);
            circumstances.arrival = Some(arrival);
        }
        match take::take_hidden(&request, &witnesses, circumstances).await {
            Ok(hidden) => Ok(PendingBackup { hidden, scratch: Some(scratch), upload }),
            Err(error) => {
                if let Some(upload) = upload {
                    upload.abandon().await;
                }
                Err(error)
            }
        }
    }

    /// Like [`Self::take`], from the files of a stopped member.
    pub async fn take_stopped(
        &self,
        mut request: StoppedRequest<'_>,
        scratch: &Path,
    ) -> Result<PendingBackup, BackupError> {
        // The identity of the cluster is as the first backup has found it, before any data was replaced.
        request.record = request.first.map_or(request.record, |first| first.identity.clone());
        self.hide_keys(&mut request.record);
        let destination = self.destination();
        let is_in_place = destination.is_local() && self.encoding.is_plain();
        let scratch = if is_in_place { None } else { Some(Arc::new(PartDir::temporary(scratch)?)) };
        let dir = scratch.as_ref().map_or_else(|| destination.path(), |scratch| scratch.path().to_owned());
        let hidden = stopped::take_hidden(request, &dir, &self.encoding.recipients).await?;
        Ok(PendingBackup { hidden, scratch, upload: None })
    }

    /// The manifest is not encrypted, so it must reveal nothing about single keys.
    fn hide_keys(&self, record: &mut Option<IdentityRecord>) {
        if let Some(position) = record.as_mut().and_then(|record| record.position.as_mut())
            && self.encoding.encrypts()
        {
            position.keys.clear();
        }
    }

    /// Removes a backup whose data a later one has whole. If the store retains it, pruning removes it in time.
    pub fn supersede(&self, backup: &StoredBackup) {
        if let Err(error) = self.remove(backup) {
            tracing::debug!(%error, "a superseded backup stays");
        }
    }

    /// Stores a backup that [`Self::take`] has returned.
    pub async fn keep(
        &self,
        pending: PendingBackup,
        key: Option<&SigningKey>,
        progress: &(dyn Fn(Progress) + Send + Sync),
    ) -> Result<(StoredBackup, Option<PlainCopy>), BackupError> {
        pending.hidden.sign(key)?;
        let plain = pending.hidden.keep()?;
        let Some(scratch) = pending.scratch else { return Ok((plain, None)) };
        let of = plain.manifest.size();
        let progress = |done| progress(Progress::Storing { done, of });
        let uploaded = match pending.upload {
            Some(upload) => upload.finish(&plain, key, &progress).await,
            None => None,
        };
        let manifest = match uploaded {
            Some(manifest) => manifest?,
            // A store that failed during the snapshot or the test restore may be back by now.
            None => self.add(&plain, self.encoding.clone(), key, &progress).await?,
        };
        Ok((self.stored(manifest), Some(PlainCopy::below(scratch, plain.path))))
    }

    /// Copies a local backup here, and signs it with `key`. It is encrypted as new ones are, but keeps its compression.
    pub async fn store(
        &self,
        local: &StoredBackup,
        key: Option<&SigningKey>,
        progress: &(dyn Fn(Bytes) + Send + Sync),
    ) -> Result<StoredBackup, BackupError> {
        let encoding = Encoding { compresses: false, ..self.encoding.clone() };
        Ok(self.stored(self.add(local, encoding, key, progress).await?))
    }

    async fn add(
        &self,
        local: &StoredBackup,
        encoding: Encoding,
        key: Option<&SigningKey>,
        progress: &(dyn Fn(Bytes) + Send + Sync),
    ) -> Result<Manifest, BackupError> {
        let destination = self.destination().clone();
        let key = key.cloned();
        let StoredBackup { path, manifest } = local.clone();
        in_background(progress, move |job| {
            let from = &Directory(path);
            let copy = BackupCopy { from, manifest: &manifest, encoding: &encoding, key: key.as_ref(), job };
            folder::add_backup(&*destination, &manifest.id, &|to| copy.write(to, None))
        })
        .await
    }

    fn stored(&self, manifest: Manifest) -> StoredBackup {
        StoredBackup { path: self.destination().path().join(&manifest.id), manifest }
    }

    /// Reads a backup and verifies it against its manifest. Without identities, that covers only the ciphertext of an
    /// encrypted one.
    pub async fn verify(&self, backup: &StoredBackup, identities: &Identities) -> Result<(), BackupError> {
        self.verify_data(backup, identities).await?;
        self.verify_setup(backup)
    }

    pub(super) fn verify_setup(&self, backup: &StoredBackup) -> Result<(), BackupError> {
        backup.manifest.setup.as_ref().map_or(Ok(()), |files| files.contents(&*self.folder(backup)).map(drop))
    }

    async fn verify_data(&self, backup: &StoredBackup, identities: &Identities) -> Result<(), BackupError> {
        if self.is_plain_and_local(backup) {
            return manifest::verify_plain(backup, &|_| ()).await.map(drop);
        }
        let this = self.clone();
        let backup = backup.clone();
        let identities = identities.clone();
        in_background(&|_| (), move |job| this.read_files(&backup, &identities, job)).await
    }

    /// Like [`Self::verify`], on the calling thread.
    pub(super) fn read_files(
        &self,
        backup: &StoredBackup,
        identities: &Identities,
        job: &Job,
    ) -> Result<(), BackupError> {
        let folder = self.folder(backup);
        for part in &backup.manifest.parts() {
            StoredPart { folder: &*folder, part, job }.copy(identities, &mut std::io::sink(), Path::new(""))?;
        }
        Ok(())
    }

    /// Returns the stamps of those of a backup's data files that exist.
    pub(super) fn stamps(&self, backup: &StoredBackup) -> Result<Vec<Stamp>, BackupError> {
        let mut files = self.folder(backup).files()?;
        Ok(backup.manifest.parts().iter().filter_map(|part| files.remove(&part.stored_name())).collect())
    }

    /// Makes every later listing show the backup as broken, until its files are written again.
    pub fn mark_damaged(&self, backup: &StoredBackup) -> Result<(), BackupError> {
        Ok(self.folder(backup).write(damage::MARKER, b"\n".to_vec())?)
    }

    /// Returns what a broken backup's manifest records, if that can still be read.
    pub fn of_broken(&self, id: &str, recorded: impl FnOnce() -> Option<Manifest>) -> Option<StoredBackup> {
        let manifest = folder::manifest(&*self.root, id).or_else(recorded).filter(|manifest| manifest.id == id)?;
        Some(StoredBackup { path: self.root.path().join(id), manifest })
    }

    /// Whether a broken backup is taken to be of this cluster. Without a manifest, only a folder in a bucket shows the name.
    pub(super) fn is_of_cluster(&self, id: &str, scope: &BackupScope) -> bool {
        folder::manifest(&*self.root, id).map_or(!self.root.is_local(), |manifest| scope.owns(&manifest))
    }

    /// Verifies a backup, and makes its data available as plain local files.
    pub async fn open(
        &self,
        backup: StoredBackup,
        identities: &Identities,
        scratch: &Path,
        progress: &(dyn Fn(Bytes) + Send + Sync),
    ) -> Result<Opened, BackupError> {
        if self.is_plain_and_local(&backup) {
            return open_stored(backup, progress).await;
        }
        self.open_copy(backup, identities, scratch, progress).await
    }

    /// Like [`Self::open`], but never uses the files in place, where the store's writers could replace them after the check.
    pub async fn open_copy(
        &self,
        backup: StoredBackup,
        identities: &Identities,
        scratch: &Path,
        progress: &(dyn Fn(Bytes) + Send + Sync),
    ) -> Result<Opened, BackupError> {
        if backup.manifest.parts().is_empty() {
            return open_stored(backup, progress).await;
        }
        if backup.manifest.encryption.is_some() && identities.is_empty() {
            return Err(BackupError::no_identity(&backup));
        }
        let scratch = Arc::new(PartDir::temporary(scratch)?);
        let folder = self.folder(&backup);
        let identities = identities.clone();
        in_background(progress, move |job| {
            let dir = scratch.path().to_owned();
            let plain = Some(PlainCopy::in_scratch(scratch));
            let mut opened = Opened {
                kept: backup,
                snapshot: None,
                v2_archive: None,
                plain,
                origin: Origin::Stored,
                doubts: Doubts::default(),
            };
            for part in &opened.kept.manifest.parts() {
                let mut sink = Directory(dir.clone()).create(part.name)?;
                let path = dir.join(part.name);
                let sha256 = StoredPart { folder: &*folder, part, job }.copy(&identities, &mut sink, &path)?;
                let file = if part.has_trailer { &mut opened.snapshot } else { &mut opened.v2_archive };
                *file = Some(BackupFile { path, size: part.size, sha256 });
            }
            Ok(opened)
        })
        .await
    }

    /// Protects a backup from pruning until [`Self::end_restore`]. `who` identifies the run in one line.
    pub fn begin_restore(&self, backup: &StoredBackup, who: &str) -> Result<(), BackupError> {
        Ok(self.folder(backup).write(unfinished::NAME, format!("{who}\n").into_bytes())?)
    }

    pub fn end_restore(&self, backup: &StoredBackup) -> Result<(), BackupError> {
        Ok(self.folder(backup).remove(unfinished::NAME)?)
    }

    /// Returns who is restoring each of these backups that has an unfinished restore, by ID.
    pub fn unfinished_restores(&self, backups: &[StoredBackup]) -> Result<BTreeMap<String, String>, BackupError> {
        let mut restores = folder::unfinished_restores(&*self.root, backups)?;
        if let Some(withheld) = &self.withheld {
            restores.extend(folder::unfinished_restores(&*withheld.folder, backups)?);
        }
        Ok(restores)
    }

    /// Returns the local directories that killed backups left.
    pub fn orphans(&self) -> Vec<PathBuf> {
        let folder = self.withheld.as_ref().map_or(&self.root, |withheld| &withheld.folder);
        if folder.is_local() { directory::orphans(&folder.path()) } else { Vec::new() }
    }

    fn is_plain_and_local(&self, backup: &StoredBackup) -> bool {
        self.is_local(backup) && backup.manifest.is_plain()
    }

    pub(super) fn folder(&self, backup: &StoredBackup) -> Arc<dyn Folder> {
        // A directory that the user has named may be anywhere.
        if self.is_local(backup) {
            Arc::new(Directory(backup.path.clone()))
        } else {
            self.root.child(&backup.manifest.id)
        }
    }
}

async fn open_stored(kept: StoredBackup, progress: &(dyn Fn(Bytes) + Send + Sync)) -> Result<Opened, BackupError> {
    if kept.manifest.encryption.is_some() {
        return Err(BackupError::no_identity(&kept));
    }
    let whole = manifest::verify_plain(&kept, progress).await?;
    if let Some(setup) = kept.manifest.setup.as_ref() {
        setup.contents(&Directory(kept.path.clone()))?;
    }
    let file = |name: &str, size, sha256| BackupFile { path: kept.path.join(name), size, sha256 };
    let snapshot = kept.manifest.v3.as_ref().zip(whole).map(|(v3, whole)| file(SNAPSHOT, v3.size, whole));
    let v2_archive = kept.manifest.v2.as_ref().map(|v2| file(V2_ARCHIVE, v2.size, v2.sha256));
    if snapshot.is_none() && v2_archive.is_none() {
        let reason = "its manifest lists nothing to restore".to_owned();
        return Err(BackupError::Damaged { path: kept.path, reason });
    }
    Ok(Opened { kept, snapshot, v2_archive, plain: None, origin: Origin::Stored, doubts: Doubts::default() })
}

pub(in crate::backup) fn choose(listing: Listing, dir: &Path, which: &str) -> Result<StoredBackup, BackupError> {
    let newest = some_of(listing.complete.iter().rev().map(|kept| kept.manifest.id.as_str()));
    listing.find(which)?.ok_or_else(|| BackupError::NoSuch {
        which: which.chars().take(100).flat_map(char::escape_debug).collect(),
        dir: dir.to_owned(),
        there: if newest.is_empty() { "none".to_owned() } else { newest },
    })
}
