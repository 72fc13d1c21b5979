//! Objects in S3 or Azure Blob Storage, for the shared state and for backups.
//!
//! Calls block, like the file operations that they replace. The requests run on a runtime of their own, so they can be
//! made from any thread, inside or outside another runtime.

#[cfg_attr(not(feature = "cloud-stores"), path = "without_cloud.rs")]
mod cloud;

pub(crate) use cloud::{Bucket, StoreError, Upload};

/// Identifies the content of an object, for a conditional write.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(crate) struct ETag(Option<String>);

#[derive(Debug, Clone)]
pub(crate) struct Object {
    pub bytes: Vec<u8>,
    pub etag: ETag,
    /// In Unix seconds, by the store's clock.
    pub modified: i64,
}

#[derive(Debug, Clone)]
pub(crate) struct Listed {
    pub key: String,
    pub size: u64,
    /// In Unix seconds, by the store's clock.
    pub modified: i64,
}
