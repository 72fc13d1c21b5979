//! Decides how far to believe what is in a store. Anyone can encrypt to an age recipient or compute a checksum, so only a
//! signature or the state shows who has written it.

use std::time::Duration;

use serde::{Deserialize, Serialize};

use crate::crypto;
use crate::facts::origin::{Doubt, DoubtReason, StoredContent};
use crate::spec::model::Cluster;
use crate::store::Stamp;
use crate::units::{Revision, Timestamp};

/// How far a writer's clock may be ahead. It covers a clock that is set to the wrong time zone.
const MAX_CLOCK_SKEW: Duration = Duration::from_secs(24 * 3600);

/// What the spec and the command line ask of stored content. By default, they ask nothing.
#[derive(Debug, Clone, Default)]
pub(crate) struct Trust {
    /// The public keys in `signed_by`.
    pub(in crate::backup) signers: Vec<String>,
    pub(in crate::backup) expects_encryption: bool,
    pub(in crate::backup) allows_unsigned: bool,
    /// Only for the change log, and only without `signers`.
    pub(in crate::backup) recorders: Option<RecorderKeys>,
}

/// What the state has on record about the recorders of a change log. Each signs with a key of its own, which stays on its machine.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
pub(crate) struct RecorderKeys {
    pub public_keys: Vec<String>,
    /// Where the log ended when the first key was recorded. Nothing proves who wrote the blocks up to there.
    pub unproved_until: Option<LogPoint>,
}

#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
pub(crate) struct LogPoint {
    /// The number of the timeline.
    pub timeline: u32,
    pub revision: Revision,
}

/// What is known about one piece of content.
pub(in crate::backup) struct Provenance {
    pub is_signed: bool,
    pub in_state: InState,
    pub is_encrypted: bool,
    pub is_dated_in_future: bool,
}

#[derive(Clone, Copy, PartialEq, Eq)]
pub(in crate::backup) enum InState {
    Matches,
    Differs,
    /// The state has the keys of the log's recorders, and none of them has signed it.
    OfUnknownRecorder,
    Unknown,
}

impl Trust {
    pub fn of(cluster: &Cluster) -> Self {
        Self {
            signers: cluster.backup_signers.clone(),
            expects_encryption: !cluster.backup.encrypt_to.is_empty(),
            allows_unsigned: false,
            recorders: None,
        }
    }

    pub fn allowing_unsigned(self, allows_unsigned: bool) -> Self {
        Self { allows_unsigned, ..self }
    }

    pub fn with_recorders(self, recorders: Option<RecorderKeys>) -> Self {
        if self.expects_signatures() { self } else { Self { recorders, ..self } }
    }

    pub fn expects_signatures(&self) -> bool {
        !self.signers.is_empty()
    }

    pub(in crate::backup) fn verifies(&self, name: &str, content: &[u8], signature: &[u8]) -> bool {
        self.expects_signatures() && crypto::is_signed_by(&self.signers, name, content, signature)
    }

    /// Returns the doubts about the content, the gravest first.
    pub(in crate::backup) fn doubts(&self, content: &StoredContent, found: &Provenance) -> Vec<Doubt> {
        let reasons = [
            (DoubtReason::Differs, found.in_state == InState::Differs),
            (DoubtReason::Unsigned, self.expects_signatures() && !found.is_signed),
            (DoubtReason::UnknownRecorder, found.in_state == InState::OfUnknownRecorder),
            (DoubtReason::DatedInFuture, found.is_dated_in_future),
            (DoubtReason::Unproved, !self.expects_signatures() && found.in_state == InState::Unknown),
            (DoubtReason::Unencrypted, self.expects_encryption && !found.is_encrypted),
        ];
        let present = reasons.into_iter().filter(|(_, applies)| *applies);
        present.map(|(reason, _)| Doubt { reason, content: content.clone() }).collect()
    }

    /// Returns the doubt that forbids using the content, even if the user has named it.
    pub fn refuses<'d>(&self, doubts: &'d [Doubt]) -> Option<&'d Doubt> {
        doubts.iter().find(|doubt| match doubt.reason {
            DoubtReason::Differs => true,
            DoubtReason::Unsigned | DoubtReason::UnknownRecorder => !self.allows_unsigned,
            DoubtReason::DatedInFuture | DoubtReason::Unproved | DoubtReason::Unencrypted => false,
        })
    }

    /// Returns the doubt for which the content is passed over where quorate chooses by date.
    pub fn passes_over<'d>(&self, doubts: &'d [Doubt]) -> Option<&'d Doubt> {
        self.refuses(doubts).or_else(|| doubts.iter().find(|doubt| doubt.reason == DoubtReason::DatedInFuture))
    }
}

/// Whether a date that a file claims cannot be true. `written` is asked for the file's stamp only if the date is ahead of
/// this machine's clock, which may be the one that is wrong.
pub(in crate::backup) fn is_in_future(date: Timestamp, written: impl FnOnce() -> Option<Stamp>) -> bool {
    let earliest = date - MAX_CLOCK_SKEW;
    earliest > Timestamp::now() && written().is_none_or(|stamp| earliest > stamp.changed_at())
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_date_is_in_the_future_only_if_both_clocks_say_so() {
        let in_hours = |hours: u64| Timestamp::now() + Duration::from_secs(hours * 3600);
        let written_at = |time: Timestamp| Some(Stamp::of_object(0, time.unix_seconds()));
        assert!(!is_in_future(in_hours(14), || written_at(in_hours(0))), "the writer's clock is skewed");
        assert!(!is_in_future(in_hours(1000), || written_at(in_hours(1000))), "this machine's clock is behind");
        assert!(is_in_future(in_hours(1000), || written_at(in_hours(0))));
    }
}
