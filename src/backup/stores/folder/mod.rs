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
