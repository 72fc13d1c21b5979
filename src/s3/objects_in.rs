//! Lists a folder without the folders in it, which may hold many thousands of objects.

use std::sync::Arc;

use object_store::ObjectStore as _;
use object_store::aws::AmazonS3;
use object_store::path::Path;

use super::{Bucket, LONG_TIMEOUT, S3Error};

impl Bucket {
    /// Returns the names of the objects that are directly in `folder`.
    pub fn objects_in(&self, folder: &str) -> Result<Vec<String>, S3Error> {
        let list = |store: Arc<AmazonS3>, path: Path| async move {
            let objects = store.list_with_delimiter(Some(&path)).await?.objects;
            Ok(objects.iter().filter_map(|object| Some(object.location.filename()?.to_owned())).collect())
        };
        self.start(folder, LONG_TIMEOUT, list)?.wait()
    }
}
