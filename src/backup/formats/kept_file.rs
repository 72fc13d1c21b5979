//! A file with the cluster's data that the controller keeps for a command that may have to be repeated.

use std::fs::File;
use std::io::{self, BufReader, Read, Write};
use std::path::{Path, PathBuf};

use super::identities::Identities;
use crate::backup::error::BackupError;
use crate::crypto::Encryptor;
use crate::store::if_exists;

/// It is private, and encrypted if the backups are.
#[derive(Debug, Clone)]
pub(crate) struct KeptFile {
    path: PathBuf,
    recipients: Vec<String>,
}

impl KeptFile {
    pub fn new(dir: &Path, name: &str, recipients: &[String]) -> Self {
        let suffix = if recipients.is_empty() { "" } else { ".age" };
        Self { path: dir.join(format!("{name}{suffix}")), recipients: recipients.to_vec() }
    }

    pub fn path(&self) -> &Path {
        &self.path
    }

    pub fn save(&self, content: &mut impl Read) -> Result<(), BackupError> {
        self.write(content).map_err(|error| BackupError::file(&self.path, &error))
    }

    fn write(&self, content: &mut impl Read) -> io::Result<()> {
        let mut file = tempfile::NamedTempFile::new_in(self.path.parent().unwrap_or(Path::new(".")))?;
        if self.recipients.is_empty() {
            io::copy(content, &mut file)?;
        } else {
            let mut writer = Encryptor::new(&self.recipients).map_err(io::Error::other)?.wrap_output(&mut file)?;
            io::copy(content, &mut writer)?;
            writer.finish()?;
        }
        file.as_file().sync_all()?;
        Ok(file.persist(&self.path).map(drop)?)
    }

    /// Writes the content to `to`, and returns whether the file exists.
    pub fn load(&self, identities: &Identities, to: &mut impl Write) -> Result<bool, BackupError> {
        let file_error = |error: io::Error| BackupError::file(&self.path, &error);
        let Some(file) = if_exists(File::open(&self.path)).map_err(file_error)? else { return Ok(false) };
        let mut content: Box<dyn Read> = Box::new(BufReader::new(file));
        if !self.recipients.is_empty() {
            content =
                identities.decrypt(content).map_err(|_| BackupError::WrongIdentity { path: self.path.clone() })?;
        }
        io::copy(&mut content, to).map_err(file_error)?;
        Ok(true)
    }

    pub fn remove(&self) -> Result<(), BackupError> {
        if_exists(std::fs::remove_file(&self.path)).map(drop).map_err(|error| BackupError::file(&self.path, &error))
    }
}
