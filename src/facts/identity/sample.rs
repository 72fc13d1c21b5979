//! Digests of a few keys, by which a cluster's data is recognized after its cluster ID has changed.

use serde::{Deserialize, Serialize};

use crate::units::{Hasher, Revision};

/// One key. The digests are short, so that they cannot confirm a guess of a secret.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(test, derive(schemars::JsonSchema))]
pub(crate) struct KeySample {
    /// A digest of the key and of the revision that created it.
    key: u32,
    modified: Revision,
    /// A digest of the key and its value.
    value: u16,
}

/// Whether two samples come from one history.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum Likeness {
    Same,
    /// They have no key in common.
    Unrelated,
    /// They have different values for one key at one revision, which no single history has.
    Contradictory,
}

impl KeySample {
    pub fn new(key: &[u8], value: &[u8], created: Revision, modified: Revision) -> Self {
        let mut of_key = Hasher::default();
        of_key.update(key);
        let [a, b, c, d, ..] = of_key.clone().finish_with(created.0.to_be_bytes()).0;
        let [e, f, ..] = of_key.finish_with(value).0;
        Self { key: u32::from_be_bytes([a, b, c, d]), modified, value: u16::from_be_bytes([e, f]) }
    }

    pub fn compare(recorded: &[Self], live: &[Self]) -> Likeness {
        let mut matches = 0;
        let mut contradictions = 0;
        for old in recorded {
            match live.iter().find(|new| new.key == old.key) {
                Some(new) if new.modified == old.modified && new.value != old.value => contradictions += 1,
                Some(_) => matches += 1,
                None => {}
            }
        }
        // Two clusters of one application may well have created some equal keys at equal revisions.
        if contradictions > 0 && contradictions >= matches {
            Likeness::Contradictory
        } else if matches > 0 {
            Likeness::Same
        } else {
            Likeness::Unrelated
        }
    }
}
