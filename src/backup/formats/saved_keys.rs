//! Keeps the keys that a restore has read from the cluster's own history, until the restore has finished.
//!
//! A compaction can remove that history at any time, and making room in a full cluster always does.

use std::path::Path;

use prost::Message as _;

use super::identities::Identities;
use super::kept_file::KeptFile;
use crate::backup::error::BackupError;
use crate::erased::Order as _;
use crate::etcd::Record;
use crate::plan::model::KeyFilter;
use crate::units::{ClusterId, Revision, Sha256};

#[derive(prost::Message)]
struct Content {
    #[prost(message, repeated, tag = "1")]
    records: Vec<Record>,
}

/// The file for some keys at one revision of one cluster. It ends with the SHA-256 of its content.
#[derive(Debug, Clone)]
pub(crate) struct SavedKeys {
    file: KeptFile,
}

impl SavedKeys {
    pub fn of(
        scratch: &Path,
        cluster: ClusterId,
        revision: Revision,
        filter: &KeyFilter,
        recipients: &[String],
    ) -> Self {
        let mut options: Vec<String> = filter.options().collect();
        options.order();
        let filter = Sha256::of(options.join("\0").as_bytes());
        let name = format!("keys-{cluster}-r{revision}-{}", hex::encode(&filter.0[..8]));
        Self { file: KeptFile::new(scratch, &name, recipients) }
    }

    pub fn save(&self, records: Vec<Record>) -> Result<(), BackupError> {
        let mut bytes = Content { records }.encode_to_vec();
        bytes.extend(Sha256::of(&bytes).0);
        self.file.save(&mut bytes.as_slice())
    }

    pub fn load(&self, identities: &Identities) -> Result<Option<Vec<Record>>, BackupError> {
        let mut bytes = Vec::new();
        if !self.file.load(identities, &mut bytes)? {
            return Ok(None);
        }
        let intact = bytes.split_last_chunk().filter(|(content, digest)| Sha256::of(content).0 == **digest);
        match intact.and_then(|(content, _)| Content::decode(content).ok()) {
            Some(Content { records }) => Ok(Some(records)),
            None => {
                let reason = "damaged: it does not match its checksum. Remove it to use the change log".to_owned();
                Err(BackupError::Damaged { path: self.file.path().to_owned(), reason })
            }
        }
    }

    pub fn remove(&self) -> Result<(), BackupError> {
        self.file.remove()
    }
}
