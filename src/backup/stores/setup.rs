//! Stores how the members ran, beside a backup's data. `setup.json` has no secrets, so that `drift` can read it without a key.
//! An encrypted backup has the whole record in `setup.json.age`.

use std::io::{Read, Write};
use std::path::Path;

use base64::Engine as _;
use base64::engine::general_purpose::STANDARD;
use serde::{Deserialize, Serialize};

use super::folder::stream_error;
use crate::backup::error::BackupError;
use crate::backup::formats::identities::Identities;
use crate::backup::formats::setup_files::{SetupFile, SetupFiles};
use crate::facts::redaction::StorableText;
use crate::facts::setup::{ClusterSetup, FileContent, FileRole};
use crate::formats::bare_container::Inspection;
use crate::pki::to_pem;
use crate::store::{Directory, Folder, bounded};
use crate::units::{Bytes, Sha256, Timestamp};

const PUBLIC: &str = "setup.json";
const ENCRYPTED: &str = "setup.json.age";

/// How the members ran after a run had changed that. Both parts are in one file, so that they are replaced together.
#[derive(Debug, Serialize, Deserialize)]
pub(crate) struct RenewedSetup {
    pub at: Timestamp,
    public: ClusterSetup,
    /// In Base64.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    encrypted: Option<String>,
}

impl RenewedSetup {
    pub(in crate::backup) fn new(setup: &ClusterSetup, recipients: &[String], at: Timestamp) -> std::io::Result<Self> {
        let mut encrypted = None;
        if !recipients.is_empty() {
            encrypted = Some(STANDARD.encode(encrypt(&to_json(setup), recipients)?));
        }
        Ok(Self { at, public: public_part(setup, encrypted.is_some()), encrypted })
    }

    pub(in crate::backup) fn is_encrypted(&self) -> bool {
        self.encrypted.is_some()
    }

    /// The secrets stay sealed unless one of the identities decrypts them.
    pub fn open(self, identities: &Identities) -> ClusterSetup {
        if !self.is_encrypted() {
            return self.public;
        }
        // A record that counts as encrypted must not supply a unit in the clear.
        self.decrypted(identities).unwrap_or_else(|| public_part(&self.public, true))
    }

    fn decrypted(&self, identities: &Identities) -> Option<ClusterSetup> {
        let stored: Box<dyn Read> = Box::new(std::io::Cursor::new(STANDARD.decode(self.encrypted.as_ref()?).ok()?));
        let mut json = Vec::new();
        identities.decrypt(stored).ok()?.read_to_end(&mut json).ok()?;
        serde_json::from_slice(&json).ok()
    }
}

impl SetupFile {
    fn read(&self, folder: &dyn Folder, name: &str) -> Result<Vec<u8>, BackupError> {
        let read = folder.open(name, self.size).and_then(|file| bounded::read_to_end(file, self.size));
        let bytes = read.map_err(|error| stream_error(&folder.path().join(name), error))?;
        if Sha256::of(&bytes) == self.sha256 {
            Ok(bytes)
        } else {
            Err(unusable(folder, name, "it differs from what was written"))
        }
    }
}

impl SetupFiles {
    /// Secrets are encrypted in memory, and never written in the clear.
    pub(in crate::backup) fn write(
        dir: &Path,
        setup: &ClusterSetup,
        recipients: &[String],
        kubernetes: bool,
    ) -> Result<Self, BackupError> {
        let write = |name: &str, bytes: Vec<u8>| {
            let file = SetupFile { size: Bytes(bytes.len() as u64), sha256: Sha256::of(&bytes) };
            Directory(dir.to_owned()).write(name, bytes).map(|()| file)
        };
        let is_encrypted = !recipients.is_empty();
        let public = write(PUBLIC, to_json(&public_part(setup, is_encrypted)))?;
        let mut encrypted = None;
        if is_encrypted {
            let bytes = encrypt(&to_json(setup), recipients).map_err(|error| BackupError::file(dir, &error))?;
            encrypted = Some(write(ENCRYPTED, bytes)?);
        }
        Ok(Self { public, encrypted, kubernetes, needs_server_token: false })
    }

    /// Returns the name and the verified content of each file.
    pub(in crate::backup) fn contents(&self, folder: &dyn Folder) -> Result<Vec<(&'static str, Vec<u8>)>, BackupError> {
        let files = [(PUBLIC, &self.public)].into_iter().chain(self.encrypted.iter().map(|file| (ENCRYPTED, file)));
        files.map(|(name, file)| Ok((name, file.read(folder, name)?))).collect()
    }

    /// Without identities, the secrets of an encrypted backup stay sealed.
    pub(in crate::backup) fn read(
        &self,
        folder: &dyn Folder,
        identities: &Identities,
    ) -> Result<ClusterSetup, BackupError> {
        let json = match &self.encrypted {
            Some(file) if !identities.is_empty() => {
                let path = folder.path().join(ENCRYPTED);
                let stored: Box<dyn Read> = Box::new(std::io::Cursor::new(file.read(folder, ENCRYPTED)?));
                let mut plain =
                    identities.decrypt(stored).map_err(|_| BackupError::WrongIdentity { path: path.clone() })?;
                let mut json = Vec::new();
                plain.read_to_end(&mut json).map_err(|error| BackupError::file(&path, &error))?;
                json
            }
            _ => self.public.read(folder, PUBLIC)?,
        };
        // The parser's error could quote a secret.
        serde_json::from_slice(&json).map_err(|_| unusable(folder, PUBLIC, "it is not a record of members"))
    }
}

/// The backup is not marked as damaged for this, because its data can still be restored.
fn unusable(folder: &dyn Folder, name: &str, reason: &str) -> BackupError {
    BackupError::File { path: folder.path().join(name), reason: reason.to_owned() }
}

fn to_json(setup: &ClusterSetup) -> Vec<u8> {
    // Strings and numbers always serialize.
    serde_json::to_vec_pretty(setup).unwrap_or_default()
}

fn encrypt(plain: &[u8], recipients: &[String]) -> std::io::Result<Vec<u8>> {
    let encryptor =
        crate::crypto::Encryptor::new(recipients).map_err(|error| std::io::Error::other(error.to_string()))?;
    let mut writer = encryptor.wrap_output(Vec::new())?;
    writer.write_all(plain)?;
    writer.finish()
}

fn public_part(setup: &ClusterSetup, is_encrypted: bool) -> ClusterSetup {
    let mut public = setup.clone();
    for member in public.values_mut() {
        let of_container =
            member.container.iter().flat_map(|container| container.name.iter().chain([&container.image]));
        let names = member.options.values().chain(of_container).chain([&member.address, &member.hostname]);
        let names: Vec<&str> = names.chain(&member.account).map(String::as_str).collect();
        for file in member.files.iter_mut().filter(|file| file.content != FileContent::Omitted) {
            file.content = match (file.role, file.text()) {
                (FileRole::Directory, _) => continue,
                (FileRole::Certificate | FileRole::TrustedCa, _) => FileContent::Text(to_pem(&file.certificates())),
                _ if is_encrypted => FileContent::Sealed,
                (FileRole::Inspection, Some(text)) => public_inspection(text, &names),
                (role, Some(text)) if role.configures() => public_text(text, &names),
                _ => FileContent::Omitted,
            };
        }
    }
    public
}

fn public_text(text: &str, names: &[&str]) -> FileContent {
    // A revocation list is the only such file that is not for people to read.
    if text.starts_with("-----BEGIN X509 CRL-----") && !text.contains("PRIVATE KEY") {
        return FileContent::Text(text.to_owned());
    }
    match StorableText::of(text, names) {
        StorableText::Complete(text) => FileContent::Text(text),
        StorableText::Partial(text) => FileContent::Partial(text),
        StorableText::Unusable => FileContent::Omitted,
    }
}

/// The record of a container is only of use as a whole.
fn public_inspection(json: &str, names: &[&str]) -> FileContent {
    let given = serde_json::from_str::<Inspection>(json).map(|inspection| inspection.given_values());
    match given.map(|given| StorableText::of(&given, names)) {
        Ok(StorableText::Complete(_)) => FileContent::Text(json.to_owned()),
        _ => FileContent::Omitted,
    }
}
