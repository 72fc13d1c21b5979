//! The private age keys that decrypt backups. They come from the user at each command, and are never stored.

use std::io::Read;
use std::path::{Path, PathBuf};
use std::sync::Arc;

use crate::backup::error::BackupError;
use crate::crypto::{self, DecryptError, Identity, has_age_identity};

/// Holds the path of an identity file.
const FILE_VARIABLE: &str = "QUORATE_AGE_IDENTITY_FILE";
/// Holds the content of one, for CI systems that pass secrets as variables.
const KEY_VARIABLE: &str = "QUORATE_AGE_IDENTITY";

#[derive(Clone, Default)]
pub(crate) struct Identities(Arc<Vec<Identity>>);

impl Identities {
    /// Reads these files, or if there are none, what the environment names. The result may be empty.
    pub fn load(files: &[PathBuf]) -> Result<Self, BackupError> {
        let variable = |name| std::env::var_os(name).filter(|value| files.is_empty() && !value.is_empty());
        let mut identities = Vec::new();
        for path in files.iter().cloned().chain(variable(FILE_VARIABLE).map(PathBuf::from)) {
            identities.extend(read_file(&path)?);
        }
        if let Some(text) = variable(KEY_VARIABLE) {
            identities.extend(parse(text.as_encoded_bytes().trim_ascii(), KEY_VARIABLE)?);
        }
        Ok(Self(Arc::new(identities)))
    }

    pub fn is_empty(&self) -> bool {
        self.0.is_empty()
    }

    /// Returns a reader of the plaintext, which fails where the ciphertext was changed or cut short.
    pub(in crate::backup) fn decrypt<'a>(&self, encrypted: impl Read + 'a) -> Result<Box<dyn Read + 'a>, DecryptError> {
        crypto::decrypt(Box::new(encrypted), &self.0)
    }
}

fn read_file(path: &Path) -> Result<Vec<Identity>, BackupError> {
    let name = path.display().to_string();
    if has_age_identity(&name) {
        let reason = format!("it is a key, not a path; put the key in a file, or in {KEY_VARIABLE}");
        return Err(BackupError::Identity { origin: "the identity file's name".to_owned(), reason });
    }
    match std::fs::File::open(path) {
        Ok(file) => parse(file, &name),
        Err(error) => Err(BackupError::Identity { origin: name, reason: error.to_string() }),
    }
}

fn parse(mut text: impl Read, origin: &str) -> Result<Vec<Identity>, BackupError> {
    let unusable = |reason: String| BackupError::Identity { origin: origin.to_owned(), reason };
    let identities = crypto::parse_identities(&mut text).map_err(|error| unusable(error.to_string()))?;
    if identities.is_empty() { Err(unusable("it contains no key".to_owned())) } else { Ok(identities) }
}
