//! Lists a folder without the folders in it, which may hold many thousands of objects.

use std::sync::Arc;

use object_store::path::Path;

use super::service::Objects;
use super::{Bucket, LONG_TIMEOUT, StoreError};

impl Bucket {
    /// Returns the names of the objects that are directly in `folder`.
    pub fn objects_in(&self, folder: &str) -> Result<Vec<String>, StoreError> {
        let list = |store: Arc<dyn Objects>, path: Path| async move {
            let objects = store.list_with_delimiter(Some(&path)).await?.objects;
            Ok(objects.iter().filter_map(|object| Some(object.location.filename()?.to_owned())).collect())
        };
        self.start(folder, LONG_TIMEOUT, list)?.wait()
    }
}
