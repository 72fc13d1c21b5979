//! A directory or a bucket that holds backups.

pub(in crate::backup) mod bucket;
pub(in crate::backup) mod interface;
pub(in crate::backup) mod local;

use std::sync::Arc;

use interface::Folder;
pub(in crate::backup) use local::LocalFolder;

use crate::spec::model::BackupPolicy;
use crate::store::Bucket;

pub(in crate::backup) fn of(policy: &BackupPolicy) -> Arc<dyn Folder> {
    match policy.store() {
        Some(location) => Arc::new(Bucket::at(location)),
        None => Arc::new(LocalFolder(policy.dir.clone())),
    }
}

/// The directory on the controller that stands in for a bucket, for the plain data that the spec does not allow there. It is
/// read together with the bucket, also after the spec has chosen.
#[derive(Debug, Clone)]
pub(in crate::backup) struct Withheld {
    pub folder: Arc<dyn Folder>,
    pub takes_new_data: bool,
}

impl Withheld {
    /// Returns `None` unless the backups are in a bucket.
    pub fn of(policy: &BackupPolicy) -> Option<Self> {
        policy.store()?;
        let folder = Arc::new(LocalFolder(policy.withheld_dir.path().to_owned()));
        Some(Self { folder, takes_new_data: policy.withholds() })
    }

    pub fn child(self, key: &str) -> Self {
        Self { folder: self.folder.child(key), ..self }
    }
}
