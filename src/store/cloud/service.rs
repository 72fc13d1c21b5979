//! What differs between the kinds of store, and the list of those kinds.

use std::collections::BTreeMap;
use std::sync::Arc;

use object_store::multipart::MultipartStore;
use object_store::path::Path;
use object_store::{ObjectStore, ObjectStoreExt as _};

use super::error::Cause;
use super::{azure, s3};
use crate::erased::CollectMap as _;
use crate::spec::model::{StoreKind, StoreLocation};

/// The requests that `object_store` implements for every kind.
pub(super) trait Objects: ObjectStore + MultipartStore {}

impl<T: ObjectStore + MultipartStore> Objects for T {}

/// One bucket of one kind of store.
#[async_trait::async_trait]
pub(super) trait Service: Send + Sync {
    fn objects(&self) -> Arc<dyn Objects>;

    /// Fetches the credentials, which are cached, so that a missing login is not reported as a failure of the store.
    async fn check_credentials(&self) -> Result<(), Cause>;

    async fn delete(&self, path: &Path) -> Result<(), Cause> {
        Ok(self.objects().delete(path).await?)
    }
}

/// The advice that depends on the kind of store.
#[derive(Debug)]
pub(super) struct Hints {
    pub no_credentials: &'static str,
    pub denied: &'static str,
    pub settings: &'static str,
    pub ca_variable: &'static str,
}

/// Configures a client. Nothing is contacted.
pub(super) fn connect(location: &StoreLocation) -> Result<Arc<dyn Service>, Cause> {
    Ok(match &location.kind {
        StoreKind::S3 => Arc::new(s3::S3::new(location)?),
        StoreKind::Azure(account) => Arc::new(azure::Azure::new(location, account)?),
    })
}

pub(super) fn hints(location: &StoreLocation) -> &'static Hints {
    match location.kind {
        StoreKind::S3 => &s3::HINTS,
        StoreKind::Azure(_) => &azure::HINTS,
    }
}

/// Interprets the error code of a response. No code has different meanings in two kinds of store.
pub(super) fn cause_of_code(code: &str, reason: &str) -> Option<Cause> {
    azure::cause_of_code(code, reason.to_owned()).or_else(|| s3::cause_of_code(code, reason.to_owned()))
}

pub(super) type Variables = BTreeMap<String, String>;

/// Returns the environment. Empty variables count as unset, because CI systems define a missing secret as empty.
pub(super) fn variables() -> Variables {
    let texts =
        std::env::vars_os().filter_map(|(name, value)| Some((name.into_string().ok()?, value.into_string().ok()?)));
    // A secret that was read from a file often ends with a newline.
    let trimmed = texts.map(|(name, value)| (name, value.trim().to_owned()));
    trimmed.filter(|(_, value)| !value.is_empty()).collect_map()
}
