//! Key-by-key comparisons that do not need one revision to stay readable, and so survive compaction.

use std::cmp::Ordering;
use std::collections::VecDeque;

use super::client::Client;
use super::digest::Digester;
use super::error::{EtcdError, quote_untrusted};
use super::pages::{Page, Pages};
use super::{KeyDigest, pb};
use crate::erased::try_join_all;
use crate::units::Revision;

/// The maximum number of attempts to read one page from all members before its revision is compacted.
const MAX_PAGE_TRIES: u32 = 5;

/// The result of a comparison.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(crate) enum Comparison<T, D> {
    Equal(T),
    Differs(D),
}

/// How many keys of a restored copy could be compared with a live member.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(crate) struct CopyCoverage {
    /// The digest of all keys in the copy.
    pub digest: KeyDigest,
    /// Keys that clients changed or deleted after the snapshot, and whose earlier value was compacted.
    pub changed_since: u64,
}

/// The first key in which a restored copy differs from a live member.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(crate) struct KeyMismatch {
    /// The key, quoted and escaped.
    pub key: String,
    /// The key's last modification on each side. `None` if the key is absent.
    pub copy: Option<Revision>,
    pub live: Option<Revision>,
}

/// A page in which one member differs from the reference member.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(crate) struct PageMismatch {
    /// Index into the members that were compared with the reference.
    pub member: usize,
    /// The first key that differs, quoted and escaped.
    pub key: String,
    pub revision: Revision,
}

/// One member's keys in order, one at a time.
struct KeyStream<'a> {
    pages: Pages<'a>,
    buffered: VecDeque<pb::KeyValue>,
    /// `None` reads the newest revision.
    revision: Option<Revision>,
}

impl<'a> KeyStream<'a> {
    fn new(client: &'a Client, revision: Revision, splits: &'a [Vec<u8>]) -> Self {
        Self { pages: Pages::new(client, splits), buffered: VecDeque::new(), revision: Some(revision) }
    }

    /// Buffers the next key, unless there is none.
    async fn fill(&mut self) -> Result<(), EtcdError> {
        while self.buffered.is_empty() {
            let Some(page) = self.pages.next(self.revision).await? else { break };
            self.buffered = page.keys.into();
        }
        Ok(())
    }
}

/// Compares a restored copy at `revision` with a live member that has applied that revision.
///
/// The live member is read at `revision` until that is compacted, and at its newest revision from then on. A key that was
/// last modified at or before `revision` still has to be equal. Only keys that were written since cannot be compared.
pub(crate) async fn compare_copy(
    copy: &Client,
    live: &Client,
    revision: Revision,
    splits: &[Vec<u8>],
) -> Result<Comparison<CopyCoverage, KeyMismatch>, EtcdError> {
    let at = copy.signed("Range", revision)?;
    let mut copy = KeyStream::new(copy, revision, splits);
    let mut live = KeyStream::new(live, revision, splits);
    let mut digest = Digester::default();
    let mut changed_since = 0;
    loop {
        copy.fill().await?;
        match live.fill().await {
            Err(EtcdError::Compacted { .. }) if live.revision.is_some() => {
                live.revision = None;
                continue;
            }
            filled => filled?,
        }
        let order = match (copy.buffered.front(), live.buffered.front()) {
            (None, None) => {
                return Ok(Comparison::Equal(CopyCoverage { digest: digest.finish(Some(revision)), changed_since }));
            }
            (Some(in_copy), Some(in_live)) => in_copy.key.cmp(&in_live.key),
            (Some(_), None) => Ordering::Less,
            (None, Some(_)) => Ordering::Greater,
        };
        let in_copy = order.is_le().then(|| copy.buffered.pop_front()).flatten();
        let in_live = order.is_ge().then(|| live.buffered.pop_front()).flatten();
        in_copy.iter().for_each(|kv| digest.update(kv));
        if in_copy == in_live {
            continue;
        }
        if live.revision.is_none() && later_writes_explain(in_copy.as_ref(), in_live.as_ref(), at) {
            changed_since += u64::from(in_copy.is_some());
        } else {
            let modified = |kv: &pb::KeyValue| Revision(kv.mod_revision.unsigned_abs());
            return Ok(Comparison::Differs(KeyMismatch {
                key: in_copy.as_ref().or(in_live.as_ref()).map(|kv| quote_untrusted(&kv.key)).unwrap_or_default(),
                copy: in_copy.as_ref().map(modified),
                live: in_live.as_ref().map(modified),
            }));
        }
    }
}

/// Whether writes after `revision` could have turned the copy's state of a key into the live one.
fn later_writes_explain(copy: Option<&pb::KeyValue>, live: Option<&pb::KeyValue>, revision: i64) -> bool {
    match (copy, live) {
        // Deleted.
        (_, None) => true,
        // Created, perhaps after a deletion.
        (_, Some(live)) if live.create_revision > revision => true,
        (None, Some(_)) => false,
        (Some(copy), Some(live)) => {
            live.mod_revision > revision && live.create_revision == copy.create_revision && live.version > copy.version
        }
    }
}

/// Compares members with a reference member. Each page is read from all of them at the revision that is newest at that
/// moment. The digest covers the keys as they were read.
pub(crate) async fn compare_members(
    reference: &Client,
    others: &[&Client],
) -> Result<Comparison<KeyDigest, PageMismatch>, EtcdError> {
    let mut pages = Pages::new(reference, &[]);
    let mut digest = Digester::default();
    let mut tries = 1;
    loop {
        let mut advanced = pages.clone();
        let Some(page) = advanced.next(None).await? else { return Ok(Comparison::Equal(digest.finish(None))) };
        let differences = match try_join_all(others.iter().map(|other| first_difference(other, &page))).await {
            Err(EtcdError::Compacted { .. }) if tries < MAX_PAGE_TRIES => {
                tries += 1;
                continue;
            }
            differences => differences?,
        };
        if let Some((member, key)) = differences.into_iter().enumerate().find_map(|(member, key)| Some((member, key?)))
        {
            return Ok(Comparison::Differs(PageMismatch { member, key, revision: page.revision }));
        }
        page.keys.iter().for_each(|kv| digest.update(kv));
        pages = advanced;
        tries = 1;
    }
}

/// Returns the first key in the page's range in which `member` differs.
async fn first_difference(member: &Client, page: &Page) -> Result<Option<String>, EtcdError> {
    // After this barrier the member has applied the page's revision.
    member.linearizable_read().await?;
    let own = member.read_range(&page.range, Some(page.revision), page.keys.len() as u64 + 1).await?.kvs;
    let equal = own.iter().zip(&page.keys).take_while(|(own, reference)| own == reference).count();
    Ok(own.get(equal).into_iter().chain(page.keys.get(equal)).map(|kv| &kv.key).min().map(|key| quote_untrusted(key)))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_writes_after_the_snapshot_excuse_a_difference() {
        let key = |create_revision, mod_revision, version| {
            Some(pb::KeyValue { create_revision, mod_revision, version, ..pb::KeyValue::default() })
        };
        for (case, copy, live, explained) in [
            ("deleted", key(2, 5, 2), None, true),
            ("created", None, key(11, 11, 1), true),
            ("deleted and created", key(2, 5, 2), key(12, 12, 1), true),
            ("updated", key(2, 5, 2), key(2, 11, 3), true),
            ("missing from the copy", None, key(10, 10, 1), false),
            ("missing from the copy, then updated", None, key(2, 11, 3), false),
            ("stale in the copy", key(2, 5, 2), key(2, 10, 3), false),
            ("another history", key(3, 5, 2), key(2, 11, 3), false),
        ] {
            assert_eq!(later_writes_explain(copy.as_ref(), live.as_ref(), 10), explained, "{case}");
        }
    }
}
