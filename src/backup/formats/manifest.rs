//! A backup's manifest, and verifying the files that it describes.

use std::io::Read as _;
use std::path::{Path, PathBuf};

use serde::{Deserialize, Serialize};
use tokio::io::{AsyncReadExt, AsyncWriteExt};

use super::directory;
use super::limits::{MAX_DATA_SIZE, MAX_RECORD_SIZE, MAX_SETUP_SIZE};
use super::setup_files::SetupFiles;
use crate::backup::error::BackupError;
use crate::etcd::{KeyDigest, snapshot};
use crate::facts::identity::{Disagreement, IdentityRecord};
use crate::spec::model::Verify;
use crate::store::{Stamp, bounded, if_exists};
use crate::units::{
    Bytes, ClusterId, ClusterName, Hasher, MemberId, MemberName, RaftIndex, Revision, Sha256, Span, Timestamp, Version,
};

pub(in crate::backup) const FILE: &str = "manifest.json";
/// The manifest's checksum file, in the format of `sha256sum`. Older backups have none.
pub(in crate::backup) const CHECKSUM_FILE: &str = "manifest.json.sha256";
pub(in crate::backup) const SNAPSHOT: &str = "snapshot.db";
pub(in crate::backup) const V2_ARCHIVE: &str = "v2.tar.gz";
const FORMAT: u32 = 1;
/// That of a compressed backup, in which an older reader would look for `snapshot.db`.
const COMPRESSED_FORMAT: u32 = 2;

/// The maximum number of bytes that are read from the checksum file.
const MAX_CHECKSUM_FILE_SIZE: u64 = 200;

/// What a backup contains and how it was verified.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(test, derive(schemars::JsonSchema))]
pub struct Manifest {
    pub format: u32,
    /// The name of its directory. It is the ID of the run that took it, with `-after` or `-final` for the run's second backup.
    pub id: String,
    /// The cluster's name in the spec.
    pub cluster: ClusterName,
    pub cluster_id: ClusterId,
    /// What was known of the cluster when the backup was taken. Earlier releases did not record it.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub identity: Option<IdentityRecord>,
    /// The member that the backup was taken from.
    pub member: MemberName,
    pub member_id: MemberId,
    pub server_version: Version,
    pub cluster_version: Option<Version>,
    /// The release that took the backup and ran its test restore.
    pub tools_version: Version,
    /// The target version, if the run that took the backup then continued to change the cluster.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub before: Option<Version>,
    /// A run took it along with a change, as opposed to `backup`. Earlier releases recorded only `before`.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub precedes_change: bool,
    /// A restore took it, of the data that it then replaced.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub precedes_restore: bool,
    /// The interval of the service that took it.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub interval: Option<Span>,
    /// The number of v3 keys. Earlier releases did not record it.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub key_count: Option<u64>,
    /// When the backup was taken, as RFC 3339 in UTC.
    pub taken_at: Timestamp,
    pub duration_ms: u64,
    pub verify: Verify,
    /// The member's raft index just before the backup. The backup includes at least everything applied up to it.
    pub raft_index: RaftIndex,
    pub v3: Option<V3Content>,
    pub v2: Option<V2Content>,
    pub checks: Vec<Check>,
    /// Set if members had other data.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub disagreement: Option<Disagreement>,
    /// Set if the files are encrypted. `v3` and `v2` then describe the plaintext.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub encryption: Option<Encryption>,
    /// How the members ran. Earlier releases did not record it.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub setup: Option<SetupFiles>,
    /// Set if the snapshot is compressed. `v3` then describes what it unpacks to.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub compression: Option<Compression>,
}

/// The snapshot as compressed with zstd, before any encryption. Its name has the suffix `.zst`.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(test, derive(schemars::JsonSchema), schemars(rename = "BackupCompression"))]
pub struct Compression {
    pub size: Bytes,
    pub sha256: Sha256,
}

/// How a backup is encrypted with age. Each file's name has the suffix `.age`.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(test, derive(schemars::JsonSchema))]
pub struct Encryption {
    /// The public keys. Any one of their private keys decrypts the backup.
    pub recipients: Vec<String>,
    pub v3: Option<EncryptedFile>,
    pub v2: Option<EncryptedFile>,
}

/// The ciphertext of a file, which can be verified without a key.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(test, derive(schemars::JsonSchema))]
pub struct EncryptedFile {
    pub size: Bytes,
    pub sha256: Sha256,
}

/// One data file of a backup.
pub(in crate::backup) struct Part {
    /// The name of the plain file, which `size` and `sha256` also describe.
    pub name: &'static str,
    pub size: Bytes,
    pub sha256: Sha256,
    /// Whether the file ends with `sha256`, which then covers the rest. Only the v3 snapshot does.
    pub has_trailer: bool,
    pub compression: Option<Compression>,
    pub encrypted: Option<EncryptedFile>,
}

impl Part {
    pub fn stored_name(&self) -> String {
        stored_name(self.name, self.compression.is_some(), self.encrypted.is_some())
    }

    pub fn stored_size(&self) -> Bytes {
        match (&self.encrypted, &self.compression) {
            (Some(file), _) => file.size,
            (None, Some(file)) => file.size,
            (None, None) => self.size,
        }
    }
}

pub(in crate::backup) fn stored_name(name: &str, is_compressed: bool, is_encrypted: bool) -> String {
    let zst = if is_compressed { ".zst" } else { "" };
    let age = if is_encrypted { ".age" } else { "" };
    format!("{name}{zst}{age}")
}

#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(test, derive(schemars::JsonSchema))]
pub struct V3Content {
    pub size: Bytes,
    /// The digest of the database, which is stored at the end of the snapshot file.
    pub sha256: Sha256,
    /// The revision of the snapshot. For an older backup without a test restore, the least that it can be.
    pub revision: Revision,
    /// The digest of the restored copy's keys, if all keys were read.
    pub keys: Option<KeyDigest>,
}

#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(test, derive(schemars::JsonSchema), schemars(rename = "BackupV2Content"))]
pub struct V2Content {
    pub size: Bytes,
    /// The digest of the archive.
    pub sha256: Sha256,
    /// The index of the newest raft snapshot in the archive, if any. etcd starts from it only together with the db of
    /// the accompanying v3 snapshot.
    pub snap_index: Option<RaftIndex>,
    /// The digest of the restored copy's keys.
    pub keys: Option<KeyDigest>,
}

/// One check and its result. A failed check leaves no backup.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(test, derive(schemars::JsonSchema), schemars(rename = "BackupCheck"))]
pub struct Check {
    pub what: String,
    pub result: String,
}

impl std::fmt::Display for Check {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        write!(f, "{}: {}", self.what, self.result)
    }
}

impl StoredBackup {
    /// Checks that this is the backup `id`, and that its files have their recorded sizes and were not found damaged,
    /// without reading them. `marker` is the stamp of its damage marker, if it has one.
    pub(in crate::backup) fn check_is(
        &self,
        id: &str,
        marker: Option<Stamp>,
        stamp_of: impl Fn(&str) -> Result<Stamp, BackupError>,
    ) -> Result<(), BackupError> {
        if self.manifest.id != id {
            let owner = crate::etcd::quote_untrusted(self.manifest.id.as_bytes());
            return Err(BackupError::Damaged {
                path: self.path.clone(),
                reason: format!("its manifest belongs to backup {owner}"),
            });
        }
        let mut is_marked = marker.is_some();
        for part in self.manifest.parts() {
            let name = part.stored_name();
            let size = part.stored_size();
            let path = self.path.join(&name);
            let found = stamp_of(&name)?;
            if found.size != size.0 {
                let reason = format!("damaged: {} bytes, but {} were written", found.size, size.0);
                return Err(BackupError::Damaged { path, reason });
            }
            is_marked &= marker.is_some_and(|marker| marker.marks(found));
        }
        if is_marked {
            let reason = "damaged: it did not match its SHA-256 when it was last read".to_owned();
            return Err(BackupError::Damaged { path: self.path.clone(), reason });
        }
        Ok(())
    }
}

impl Manifest {
    /// Whether a person or a schedule has asked for this backup, and not for a change that begins with one.
    pub(crate) fn is_scheduled(&self) -> bool {
        !self.precedes_change && self.before.is_none()
    }

    /// Returns the number of v3 keys and of those v2 keys that can be listed, if any was recorded.
    pub(in crate::backup) fn all_keys(&self) -> Option<u64> {
        let v3 = self.key_count.or_else(|| Some(self.v3.as_ref()?.keys.as_ref()?.keys));
        let v2 = self.v2.as_ref().and_then(|v2| v2.keys.as_ref()).map(|digest| digest.keys);
        match self.v3 {
            Some(_) => Some(v3?.saturating_add(v2.unwrap_or(0))),
            None => v2,
        }
    }

    pub(in crate::backup) fn set_compression(&mut self, compression: Option<Compression>) {
        self.format = if compression.is_some() { COMPRESSED_FORMAT } else { Self::FORMAT };
        self.compression = compression;
    }

    /// Whether other programs can use the backup's files as they are.
    pub(in crate::backup) fn is_plain(&self) -> bool {
        self.encryption.is_none() && self.compression.is_none()
    }

    /// Returns the manifest of a decrypted and unpacked copy.
    pub(in crate::backup) fn to_plain(&self) -> Self {
        let mut plain = Self { encryption: None, ..self.clone() };
        plain.set_compression(None);
        plain
    }

    /// The value of `format`, unless the backup is compressed.
    pub const FORMAT: u32 = FORMAT;

    /// Returns the total size of the backup's files, unpacked.
    pub fn size(&self) -> Bytes {
        let v3 = self.v3.as_ref().map_or(0, |part| part.size.0);
        Bytes(v3 + self.v2.as_ref().map_or(0, |part| part.size.0))
    }

    pub(in crate::backup) fn parts(&self) -> Vec<Part> {
        let (v3, v2) = self.encryption.clone().map(|encryption| (encryption.v3, encryption.v2)).unwrap_or_default();
        let v3 = self.v3.as_ref().map(|content| Part {
            name: SNAPSHOT,
            size: content.size,
            sha256: content.sha256,
            has_trailer: true,
            compression: self.compression,
            encrypted: v3,
        });
        let v2 = self.v2.as_ref().map(|content| Part {
            name: V2_ARCHIVE,
            size: content.size,
            sha256: content.sha256,
            has_trailer: false,
            compression: None,
            encrypted: v2,
        });
        v3.into_iter().chain(v2).collect()
    }

    /// Returns the content of its file.
    pub(crate) fn text(&self) -> Vec<u8> {
        // Strings and numbers always serialize.
        let mut text = serde_json::to_vec_pretty(self).unwrap_or_default();
        text.push(b'\n');
        text
    }

    /// Returns the names and contents of the checksum file and the manifest, in the order to write them.
    pub(in crate::backup) fn files(&self) -> [(&'static str, Vec<u8>); 2] {
        let text = self.text();
        [(CHECKSUM_FILE, format!("{}  {FILE}\n", Sha256::of(&text)).into_bytes()), (FILE, text)]
    }

    pub(in crate::backup) async fn write(&self, dir: &Path) -> Result<(), BackupError> {
        for (name, text) in self.files() {
            write_synced(&dir.join(name), &text).await?;
        }
        Ok(())
    }

    pub(in crate::backup) fn read(dir: &Path) -> Result<Self, BackupError> {
        let path = dir.join(FILE);
        let file_error = |reason: String| BackupError::Damaged { path: path.clone(), reason };
        let text = bounded::read(&path, MAX_RECORD_SIZE).map_err(|error| file_error(error.to_string()))?;
        Self::parse(&text, read_checksum(&dir.join(CHECKSUM_FILE)).map_err(file_error)?.as_deref(), dir)
    }

    /// Parses the manifest of the backup at `dir`, given the content of its checksum file, if it has one.
    pub(in crate::backup) fn parse(text: &[u8], checksum: Option<&[u8]>, dir: &Path) -> Result<Self, BackupError> {
        let file_error = |reason: String| BackupError::Damaged { path: dir.join(FILE), reason };
        checksum.map_or(Ok(()), |line| verify_checksum(text, line, &dir.join(CHECKSUM_FILE))).map_err(file_error)?;
        #[derive(Deserialize)]
        struct Head {
            format: u32,
        }
        let head: Head =
            serde_json::from_slice(text).map_err(|error| file_error(format!("not a manifest: {error}")))?;
        if ![FORMAT, COMPRESSED_FORMAT].contains(&head.format) {
            return Err(file_error(format!(
                "format {}, but this version of quorate reads formats {FORMAT} and {COMPRESSED_FORMAT}",
                head.format
            )));
        }
        let manifest: Self =
            serde_json::from_slice(text).map_err(|error| file_error(format!("not a manifest: {error}")))?;
        match manifest.declared_sizes().into_iter().find(|(size, max)| size > max) {
            Some((size, max)) => Err(file_error(format!("it lists a file of {size}, but the limit is {max}"))),
            None => Ok(manifest),
        }
    }

    /// Returns each size that decides how much of a file is read, with its limit.
    fn declared_sizes(&self) -> Vec<(Bytes, Bytes)> {
        let mut sizes: Vec<_> =
            self.parts().iter().map(|part| (part.size.max(part.stored_size()), MAX_DATA_SIZE)).collect();
        sizes.extend(self.compression.map(|file| (file.size, MAX_DATA_SIZE)));
        if let Some(setup) = self.setup.as_ref() {
            sizes.push((setup.public.size, MAX_SETUP_SIZE));
            sizes.extend(setup.encrypted.as_ref().map(|file| (file.size, MAX_SETUP_SIZE)));
        }
        sizes
    }
}

async fn write_synced(path: &Path, bytes: &[u8]) -> Result<(), BackupError> {
    let file_error = |error: std::io::Error| BackupError::file(path, &error);
    let mut file = directory::create_file(path).await?;
    file.write_all(bytes).await.map_err(file_error)?;
    file.sync_all().await.map_err(file_error)
}

fn read_checksum(sum: &Path) -> Result<Option<Vec<u8>>, String> {
    let mut line = Vec::new();
    let read = if_exists(bounded::open(sum).and_then(|file| file.take(MAX_CHECKSUM_FILE_SIZE).read_to_end(&mut line)));
    Ok(read.map_err(|error| format!("its digest cannot be read: {}: {error}", sum.display()))?.map(|_| line))
}

/// Verifies a manifest against its checksum file. The backup's files are verified against the manifest, so it must be
/// intact itself.
fn verify_checksum(text: &[u8], line: &[u8], sum: &Path) -> Result<(), String> {
    let name = sum.display();
    let line = String::from_utf8_lossy(line);
    let actual = Sha256::of(text);
    match line.split_whitespace().next().and_then(|word| word.parse::<Sha256>().ok()) {
        None => Err(format!("{name} contains no digest")),
        Some(recorded) if recorded != actual => {
            Err(format!("it was changed after it was written: its SHA-256 is {actual}, but {name} records {recorded}"))
        }
        Some(_) => Ok(()),
    }
}

/// A stored backup. The path of one in a bucket is its URL.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct StoredBackup {
    pub path: PathBuf,
    pub manifest: Manifest,
}

/// The contents of a backup directory.
#[derive(Debug, Default)]
pub struct Listing {
    /// Oldest data first, which need not be the order of their dates.
    pub complete: Vec<StoredBackup>,
    pub broken: Vec<Broken>,
}

/// A directory among the backups that is not a valid backup, or no longer is.
#[derive(Debug)]
pub struct Broken {
    /// The directory's name, which is the ID of the backup that it may have been.
    pub id: String,
    pub error: BackupError,
}

impl Listing {
    /// Returns the complete backup with this ID, if any, or the error if that backup is broken.
    pub fn find(self, id: &str) -> Result<Option<StoredBackup>, BackupError> {
        if let Some(broken) = self.broken.into_iter().find(|broken| broken.id == id) {
            return Err(broken.error);
        }
        Ok(self.complete.into_iter().find(|backup| backup.manifest.id == id))
    }
}

/// Returns the snapshot among the plain files of a backup.
pub(crate) fn snapshot_in(dir: &Path) -> PathBuf {
    dir.join(SNAPSHOT)
}

/// Whether a directory could be a backup. The manifest is not read.
pub fn has_manifest(dir: &Path) -> bool {
    dir.join(FILE).is_file()
}

/// Returns the digest of the whole snapshot file, if there is one.
pub(in crate::backup) async fn verify_plain(
    backup: &StoredBackup,
    progress: &(dyn Fn(Bytes) + Send + Sync),
) -> Result<Option<Sha256>, BackupError> {
    for part in backup.manifest.parts() {
        // The checks below read each file to its end.
        let path = backup.path.join(part.name);
        if path.metadata().is_ok_and(|found| !found.is_file() || found.len() > MAX_DATA_SIZE.0) {
            let reason = format!("it is not a regular file of at most {MAX_DATA_SIZE}");
            return Err(BackupError::Damaged { path, reason });
        }
    }
    let mut whole = None;
    if let Some(v3) = &backup.manifest.v3 {
        whole = Some(snapshot::verify_and_digest(&backup.path.join(SNAPSHOT), Some(v3.sha256), progress).await?.1);
    }
    if let Some(v2) = &backup.manifest.v2 {
        let path = backup.path.join(V2_ARCHIVE);
        let (size, found) = file_digest(&path).await?;
        if (size, found) != (v2.size, v2.sha256) {
            let reason = format!(
                "damaged: {} bytes with SHA-256 {found}, but {} bytes with {} were written",
                size.0, v2.size.0, v2.sha256
            );
            return Err(BackupError::Damaged { path, reason });
        }
    }
    Ok(whole)
}

pub(in crate::backup) async fn file_digest(path: &Path) -> Result<(Bytes, Sha256), BackupError> {
    let file_error = |error: std::io::Error| BackupError::file(path, &error);
    let mut file = tokio::fs::File::open(path).await.map_err(file_error)?;
    let mut hash = Hasher::default();
    let mut size = 0;
    let mut buffer = vec![0; 256 * 1024];
    loop {
        let read = file.read(&mut buffer).await.map_err(file_error)?;
        if read == 0 {
            return Ok((Bytes(size), hash.finish()));
        }
        hash.update(&buffer[..read]);
        size += read as u64;
    }
}

/// Validates the manifest in a backup directory against its schema.
#[cfg(test)]
#[track_caller]
pub(in crate::backup) fn assert_matches_schema(dir: &Path) -> serde_json::Value {
    let text = std::fs::read(dir.join(FILE)).unwrap();
    let json = serde_json::from_slice(&text).unwrap();
    assert_eq!(crate::view::testing::schema::violation_by("backup-manifest", &json), None);
    json
}

impl BackupError {
    pub(in crate::backup) fn no_identity(backup: &StoredBackup) -> Self {
        let recipients = backup.manifest.encryption.iter().flat_map(|encryption| &encryption.recipients);
        let recipients: Vec<String> = recipients.map(|key| crate::etcd::quote_untrusted(key.as_bytes())).collect();
        Self::NoIdentity { path: backup.path.clone(), recipients: recipients.join(", ") }
    }
}

#[cfg(test)]
pub(in crate::backup) mod tests {
    use std::collections::BTreeMap;

    use super::super::listing::{find, list};
    use super::super::surplus::decide_pruning;
    use super::*;
    use crate::units::Hinted;

    pub fn manifest(id: &str, cluster: &str, taken_at: &str) -> Manifest {
        Manifest {
            format: FORMAT,
            id: id.to_owned(),
            cluster: cluster.parse().unwrap(),
            cluster_id: ClusterId(0xc1),
            member: "m1".parse().unwrap(),
            member_id: MemberId(0xa1),
            server_version: Version::new(3, 1, 20),
            cluster_version: Some(Version::new(3, 1, 0)),
            tools_version: Version::new(3, 2, 32),
            before: None,
            precedes_change: false,
            precedes_restore: false,
            interval: None,
            key_count: None,
            taken_at: taken_at.parse().unwrap(),
            duration_ms: 1200,
            verify: Verify::Restore,
            raft_index: RaftIndex(77),
            v3: None,
            v2: None,
            checks: vec![Check { what: "hash".to_owned(), result: "as sent".to_owned() }],
            disagreement: None,
            encryption: None,
            setup: None,
            compression: None,
            identity: None,
        }
    }

    async fn put(dir: &Path, manifest: &Manifest) {
        let path = dir.join(&manifest.id);
        std::fs::create_dir(&path).unwrap();
        manifest.write(&path).await.unwrap();
    }

    /// Production and staging may have the same name in their specs and share a backup directory.
    #[tokio::test]
    async fn clusters_with_the_same_name_are_pruned_separately() {
        let root = tempfile::tempdir().unwrap();
        for (id, cluster, hour) in [("a", 1, 1), ("b", 2, 2), ("c", 2, 3)] {
            let taken_at = format!("2026-11-21T0{hour}:00:00Z");
            put(root.path(), &Manifest { cluster_id: ClusterId(cluster), ..manifest(id, "prod", &taken_at) }).await;
        }
        assert_eq!(prune(root.path(), &"prod".parse().unwrap(), 1, &BTreeMap::new()), ["b"]);
    }

    #[tokio::test]
    async fn keeps_the_newest_of_each_cluster() {
        let root = tempfile::tempdir().unwrap();
        for (id, cluster, hour) in [("a", "prod", 1), ("d", "prod", 4), ("b", "prod", 2), ("c", "test", 3)] {
            put(root.path(), &manifest(id, cluster, &format!("2026-11-21T0{hour}:00:00Z"))).await;
        }
        std::fs::create_dir(root.path().join("not-a-backup")).unwrap();
        std::fs::create_dir(root.path().join("e")).unwrap();
        std::fs::write(root.path().join("e/manifest.json"), "{\"format\":").unwrap();
        let prod = "prod".parse().unwrap();
        let none = BTreeMap::new();
        assert_eq!(prune(root.path(), &prod, 2, &none), ["a"]);
        let listing = list(root.path()).unwrap();
        let left: Vec<_> = listing.complete.iter().map(|backup| backup.manifest.id.as_str()).collect();
        assert_eq!(left, ["b", "c", "d"]);
        assert_eq!(listing.broken.len(), 2, "broken backups are neither counted nor removed");
        assert_eq!(prune(root.path(), &prod, 0, &none), ["b"], "the newest backup is always kept");
        assert_eq!(find(root.path(), "c").unwrap().unwrap().manifest.cluster.as_str(), "test");
        assert!(find(root.path(), "a").unwrap().is_none());
        assert!(root.path().join("d/manifest.json").exists() && root.path().join("e").exists());
    }

    fn find_in(dir: &Path, id: &str) -> Result<Option<StoredBackup>, BackupError> {
        list(dir).unwrap().find(id)
    }

    #[tokio::test]
    async fn modified_manifest_is_rejected() {
        let root = tempfile::tempdir().unwrap();
        put(root.path(), &manifest("a", "prod", "2026-11-21T01:00:00Z")).await;
        let path = root.path().join("a/manifest.json");
        let sum = root.path().join("a/manifest.json.sha256");
        let text = std::fs::read_to_string(&path).unwrap();
        std::fs::write(&path, text.replace("\"m1\"", "\"m2\"")).unwrap();
        let listing = list(root.path()).unwrap();
        assert!(listing.complete.is_empty());
        assert!(listing.broken[0].error.to_string().contains("it was changed after it was written"), "{listing:?}");
        let message = find_in(root.path(), "a").unwrap_err().with_fixes();
        assert!(
            message.contains("it was changed after it was written") && message.contains("use another backup"),
            "{message}"
        );
        assert!(find_in(root.path(), "b").unwrap().is_none());
        std::fs::write(&sum, "what?").unwrap();
        assert!(list(root.path()).unwrap().broken[0].error.to_string().contains("contains no digest"));
        // An older backup without a checksum file.
        std::fs::remove_file(&sum).unwrap();
        assert_eq!(list(root.path()).unwrap().complete.len(), 1);
    }

    fn v3_content() -> V3Content {
        let keys = KeyDigest { revision: Some(Revision(18)), keys: 12, digest: Sha256::of(b"keys") };
        V3Content { size: Bytes(20_480), sha256: Sha256::of(b"db"), revision: Revision(18), keys: Some(keys) }
    }

    fn v2_content() -> V2Content {
        let keys = KeyDigest { revision: None, keys: 3, digest: Sha256::of(b"v2") };
        V2Content { size: Bytes(512), sha256: Sha256::of(b"tar"), snap_index: Some(RaftIndex(7)), keys: Some(keys) }
    }

    #[tokio::test]
    async fn manifest_matches_its_schema() {
        let root = tempfile::tempdir().unwrap();
        let bare = || manifest("a", "prod", "2026-11-21T01:00:00Z");
        let no_keys = V2Content { snap_index: None, keys: None, ..v2_content() };
        for (id, v3, v2) in [
            ("v3", Some(v3_content()), None),
            ("v3-hash", Some(V3Content { keys: None, ..v3_content() }), None),
            ("v2", None, Some(v2_content())),
            ("v2-hash", None, Some(no_keys)),
            ("both", Some(v3_content()), Some(v2_content())),
        ] {
            put(root.path(), &Manifest { id: id.to_owned(), cluster_version: None, v3, v2, ..bare() }).await;
            assert_matches_schema(&root.path().join(id));
        }
        // The schema is strict: every field is required, and no others are allowed.
        let json = assert_matches_schema(&root.path().join("both"));
        assert_eq!(crate::view::accepted("backup-manifest", &json), std::collections::BTreeSet::new());
        for (field, invalid) in [("format", 3.into()), ("raft_index", "77".into()), ("verify", "none".into())] {
            let mut json = json.clone();
            json[field] = invalid;
            assert!(crate::view::testing::schema::violation_by("backup-manifest", &json).is_some(), "{field}");
        }
    }

    /// Otherwise pruning might keep it instead of an intact backup.
    #[tokio::test]
    async fn backup_with_missing_files_is_broken() {
        let root = tempfile::tempdir().unwrap();
        let v2 = V2Content { size: Bytes(3), sha256: Sha256::of(b"abc"), snap_index: None, keys: None };
        put(root.path(), &Manifest { v2: Some(v2), ..manifest("a", "prod", "2026-11-21T01:00:00Z") }).await;
        let broken = || list(root.path()).unwrap().broken.first().map(|broken| broken.error.to_string());
        assert!(broken().unwrap().contains("v2.tar.gz"));
        std::fs::write(root.path().join("a/v2.tar.gz"), "ab").unwrap();
        assert!(broken().unwrap().contains("damaged: 2 bytes, but 3 were written"), "{:?}", broken());
        std::fs::write(root.path().join("a/v2.tar.gz"), "abc").unwrap();
        assert_eq!(broken(), None);
    }

    #[tokio::test]
    async fn needed_backups_are_never_pruned() {
        let root = tempfile::tempdir().unwrap();
        let prod = "prod".parse().unwrap();
        for (id, verify) in [
            ("a", Verify::Restore),
            ("b", Verify::Restore),
            ("c", Verify::Restore),
            ("d", Verify::Hash),
            ("e", Verify::Hash),
        ] {
            let manifest = manifest(id, "prod", "2026-11-21T01:00:00Z");
            put(root.path(), &Manifest { verify, ..manifest }).await;
        }
        let needed = BTreeMap::from([("a".to_owned(), "its run has not finished".to_owned())]);
        let pruning = decide_pruning(list(root.path()).unwrap(), &prod, 1, &needed);
        let retained: Vec<_> =
            pruning.keep.iter().map(|(retained, why)| (retained.manifest.id.as_str(), why.as_str())).collect();
        assert_eq!(
            retained,
            [
                ("a", "its run has not finished"),
                ("c", "the newest verified by a test restore"),
                ("e", "one of the newest 1 with its cluster ID")
            ]
        );
        assert_eq!(prune(root.path(), &prod, 1, &needed), ["b", "d"]);
        assert!(prune(root.path(), &prod, 1, &needed).is_empty());
    }

    /// A multi-version upgrade takes a backup before each rung, which is more than `keep`.
    #[tokio::test]
    async fn newest_backup_of_each_minor_is_kept_for_a_while() {
        let root = tempfile::tempdir().unwrap();
        let backups = [
            ("a", 3, "2026-09-01"),
            ("b", 4, "2026-11-20"),
            ("c", 4, "2026-11-21"),
            ("d", 5, "2026-11-21"),
            ("e", 6, "2026-11-21"),
            ("f", 7, "2026-12-01"),
        ];
        for (id, minor, day) in backups {
            let manifest = manifest(id, "prod", &format!("{day}T01:00:00Z"));
            let server_version = Version::new(3, minor, 1);
            put(root.path(), &Manifest { server_version, verify: Verify::Hash, ..manifest }).await;
        }
        let pruning = decide_pruning(list(root.path()).unwrap(), &"prod".parse().unwrap(), 1, &BTreeMap::new());
        let removed: Vec<_> = pruning.remove.iter().map(|backup| backup.manifest.id.as_str()).collect();
        assert_eq!(removed, ["a", "b"]);
        assert_eq!(pruning.keep[0].1, "the newest of etcd 3.4, kept for 30 days");
    }

    fn prune(dir: &Path, cluster: &ClusterName, keep: u32, needed: &BTreeMap<String, String>) -> Vec<String> {
        let surplus = decide_pruning(list(dir).unwrap(), cluster, keep, needed).remove;
        let ids: Vec<String> = surplus.into_iter().map(|backup| backup.manifest.id).collect();
        ids.iter().for_each(|id| crate::backup::formats::directory::remove(dir, id).unwrap());
        ids
    }

    #[test]
    fn a_manifest_cannot_choose_how_much_is_read() {
        let v3 = V3Content { size: Bytes(u64::MAX), ..v3_content() };
        let text = Manifest { v3: Some(v3), ..manifest("a", "prod", "2026-11-21T01:00:00Z") }.text();
        let error = Manifest::parse(&text, None, Path::new("a")).unwrap_err().to_string();
        assert!(error.contains("but the limit is"), "{error}");
    }

    #[tokio::test]
    async fn refuses_invalid_manifests() {
        let root = tempfile::tempdir().unwrap();
        put(root.path(), &manifest("a", "prod", "2026-11-21T01:00:00Z")).await;
        std::fs::rename(root.path().join("a"), root.path().join("renamed")).unwrap();
        put(root.path(), &Manifest { format: 3, ..manifest("b", "prod", "2026-11-21T01:00:00Z") }).await;
        std::fs::create_dir(root.path().join("c")).unwrap();
        std::fs::write(root.path().join("c/manifest.json"), vec![b' '; 2_000_000]).unwrap();
        let listing = list(root.path()).unwrap();
        assert!(listing.complete.is_empty());
        let mut messages: Vec<_> = listing.broken.iter().map(|broken| broken.error.to_string()).collect();
        messages.sort();
        assert!(messages[0].contains("format 3"), "{messages:?}");
        assert!(messages[1].contains("too large"), "{messages:?}");
        assert!(messages[2].contains("its manifest belongs to backup \"a\""), "{messages:?}");
        assert!(list(&root.path().join("nowhere")).unwrap().complete.is_empty());
    }
}
