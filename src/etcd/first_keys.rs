//! Reads the first keys of the key space, by which a cluster's data is recognized.

use super::client::Client;
use super::error::EtcdError;
use super::pb;
use super::v3::{FIRST_KEY, NO_END};
use crate::units::Revision;

/// A key with its value, and the revisions that created it and last changed it.
pub(crate) struct StoredKey {
    pub key: Vec<u8>,
    pub value: Vec<u8>,
    pub created: Revision,
    pub modified: Revision,
}

impl Client {
    /// Returns the revision and up to `limit` keys, by a linearizable read.
    pub(crate) async fn first_keys(&self, limit: i64) -> Result<(Revision, Vec<StoredKey>), EtcdError> {
        const CALL: &str = "Range (first keys)";
        let request =
            pb::RangeRequest { key: FIRST_KEY.to_vec(), range_end: NO_END.to_vec(), limit, ..Default::default() };
        let response = self.range(CALL, request, self.deadline()).await?;
        let revision = self.revision(CALL, self.header(CALL, response.header)?.revision)?;
        let mut keys = Vec::new();
        for record in response.kvs {
            let created = self.revision(CALL, record.create_revision)?;
            let modified = self.revision(CALL, record.mod_revision)?;
            keys.push(StoredKey { key: record.key, value: record.value, created, modified });
        }
        Ok((revision, keys))
    }
}
