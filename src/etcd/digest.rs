//! Computes one digest of the whole v3 key space at a revision, page by page, for versions without HashKV. It is the
//! same on every member that has the same data.

use super::client::Client;
use super::error::EtcdError;
use super::key_ranges::KeyRange;
use super::pages::Pages;
use super::quote_untrusted;
use super::v3::{FIRST_KEY, NO_END};
use super::{KeyDigest, pb};
use crate::erased::join_all;
use crate::units::{Hasher, Revision};

const CALL: &str = "Range (digest)";

impl Client {
    /// Returns the digest of each key's name, value, create and mod revisions, version and lease, in key order. Without
    /// a revision, it reads the newest one after a barrier.
    pub async fn digest_at(&self, revision: Option<Revision>) -> Result<KeyDigest, EtcdError> {
        let revision = match revision {
            Some(revision) => revision,
            None => self.linearizable_read().await?,
        };
        self.digest_in_ranges(revision, &[]).await
    }

    /// Like [`Self::digest_at`], but reads ranges that end at `splits`, which must be in ascending order.
    pub(crate) async fn digest_in_ranges(
        &self,
        revision: Revision,
        splits: &[Vec<u8>],
    ) -> Result<KeyDigest, EtcdError> {
        let mut pages = Pages::new(self, splits);
        let mut digest = Digester::default();
        while let Some(page) = pages.next(Some(revision)).await? {
            page.keys.iter().for_each(|kv| digest.update(kv));
        }
        Ok(digest.finish(Some(revision)))
    }

    /// Returns the first of `records` that this member does not have at `revision`, quoted.
    pub(crate) async fn find_missing(
        &self,
        records: &[pb::KeyValue],
        revision: Revision,
    ) -> Result<Option<String>, EtcdError> {
        let each = records.iter().map(async |record| {
            let range = KeyRange { start: record.key.clone(), end: [&record.key[..], b"\0"].concat() };
            let found = self.read_range(&range, Some(revision), 1).await?.kvs;
            Ok((found.first() != Some(record)).then(|| quote_untrusted(&record.key)))
        });
        let missing: Vec<Option<String>> = join_all(each).await.into_iter().collect::<Result<_, EtcdError>>()?;
        Ok(missing.into_iter().flatten().next())
    }

    /// Returns the number of keys at a revision that has not been compacted.
    pub async fn count_keys_at(&self, revision: Revision) -> Result<u64, EtcdError> {
        let request = pb::RangeRequest {
            key: FIRST_KEY.to_vec(),
            range_end: NO_END.to_vec(),
            revision: self.signed(CALL, revision)?,
            count_only: true,
            serializable: true,
            ..pb::RangeRequest::default()
        };
        let response = self.range(CALL, request, self.inner.endpoint.deadline).await;
        let response = response.map_err(|error| error.for_revision(revision))?;
        u64::try_from(response.count).map_err(|_| self.unexpected(CALL, "a count", response.count.to_string()))
    }
}

#[derive(Default)]
pub(super) struct Digester {
    hash: Hasher,
    keys: u64,
}

impl Digester {
    /// Adds a key. Lengths are hashed first, so that ("a", "bc") and ("ab", "c") differ.
    pub(super) fn update(&mut self, kv: &pb::KeyValue) {
        for part in [&kv.key, &kv.value] {
            self.hash.update((part.len() as u64).to_le_bytes());
            self.hash.update(part);
        }
        for number in [kv.create_revision, kv.mod_revision, kv.version, kv.lease] {
            self.hash.update(number.to_le_bytes());
        }
        self.keys += 1;
    }

    pub(super) fn finish(self, revision: Option<Revision>) -> KeyDigest {
        KeyDigest { revision, keys: self.keys, digest: self.hash.finish() }
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::units::Sha256;

    fn digest(pairs: &[(&str, &str)]) -> Sha256 {
        let mut digester = Digester::default();
        for (key, value) in pairs {
            digester.update(&pb::KeyValue { key: (*key).into(), value: (*value).into(), ..pb::KeyValue::default() });
        }
        digester.finish(None).digest
    }

    #[test]
    fn boundary_between_key_and_value_affects_the_digest() {
        assert_ne!(digest(&[("a", "bc")]), digest(&[("ab", "c")]));
        assert_ne!(digest(&[("a", "b"), ("c", "d")]), digest(&[("a", "b")]));
    }
}
