//! Logs with blocks that their recorder has not written.

use prost::Message as _;

use super::*;
use crate::backup::formats::trust::RecorderKeys;
use crate::backup::log::block::{self, Header, Payload};
use crate::crypto::SigningKey;
use crate::facts::origin::DoubtReason;
use crate::units::{Bytes, Timestamp};

/// A log that asks for signatures, and has revisions 2 and 3 signed.
fn signed_log() -> Fixture {
    let (key, public_key) = SigningKey::for_test(1);
    let mut fixture = Fixture::up_to(1);
    fixture.log.trust.signers = vec![public_key];
    fixture.queue = BlockQueue::new(fixture.queue.position(), Vec::new(), Some(key));
    fixture.write(2, 2 * SECOND);
    fixture.write(3, 3 * SECOND);
    fixture
}

async fn reasons(fixture: &Fixture) -> Vec<DoubtReason> {
    let restored = fixture.restore(Target::Latest).await.unwrap();
    restored.doubts.used.into_iter().map(|doubt| doubt.reason).collect()
}

#[tokio::test]
async fn a_block_without_a_trusted_signature_is_not_replayed_merged_or_continued() {
    for key in [None, Some(SigningKey::for_test(2).0)] {
        let mut fixture = signed_log();
        assert_eq!(reasons(&fixture).await, []);
        fixture.queue = BlockQueue::new(fixture.queue.position(), Vec::new(), key);
        fixture.write(4, 4 * SECOND);

        let error = fixture.error(Target::Latest).await;
        assert!(matches!(error, LogError::Segment { flaw: Flaw::Unsigned, after: Revision(3), .. }), "{error:?}");
        assert!(!fixture.log.note_damage(&error.into()), "it may only be older than the key");
        assert_eq!(fixture.value(Target::Revision(Revision(3))).await, "3");
        let catalog = fixture.log.catalog().unwrap();
        assert_eq!(fixture.log.end(&catalog).unwrap(), None);
        fixture.log.merge(&catalog, Timestamp::from_unix_millis(DAY)).unwrap();
        assert_eq!(fixture.segments().len(), 3);

        fixture.log.trust.allows_unsigned = true;
        assert_eq!(reasons(&fixture).await, [DoubtReason::Unsigned]);
    }
}

#[tokio::test]
async fn only_a_recorder_that_the_state_knows_can_add_to_the_log() {
    for other_key in [None, Some(SigningKey::for_test(2).0)] {
        let (key, public_key) = SigningKey::for_test(1);
        let mut fixture = Fixture::up_to(2);
        let unproved_until = fixture.log.catalog().unwrap().end_point();
        fixture.log.trust.recorders = Some(RecorderKeys { public_keys: vec![public_key], unproved_until });
        fixture.queue = BlockQueue::new(fixture.queue.position(), Vec::new(), Some(key));
        fixture.write(3, 3 * SECOND);
        assert_eq!(reasons(&fixture).await, [DoubtReason::Unproved], "revision 2 is older than the key");

        fixture.queue = BlockQueue::new(fixture.queue.position(), Vec::new(), other_key);
        fixture.write(4, 4 * SECOND);
        let error = fixture.error(Target::Latest).await;
        assert!(
            matches!(error, LogError::Segment { flaw: Flaw::UnknownRecorder, after: Revision(3), .. }),
            "{error:?}"
        );
        assert_eq!(fixture.value(Target::Revision(Revision(3))).await, "3");
    }
}

#[tokio::test]
async fn signatures_survive_a_merge() {
    let fixture = signed_log();
    fixture.log.merge(&fixture.log.catalog().unwrap(), Timestamp::from_unix_millis(DAY)).unwrap();
    assert_eq!(fixture.segments().len(), 1);
    assert_eq!(fixture.value(Target::Latest).await, "3");
}

#[tokio::test]
async fn a_replay_reports_what_is_neither_proved_nor_encrypted() {
    let mut fixture = Fixture::up_to(2);
    fixture.log.trust.expects_encryption = true;
    assert_eq!(reasons(&fixture).await, [DoubtReason::Unproved, DoubtReason::Unencrypted]);
}

#[tokio::test]
async fn a_segment_from_the_future_is_replayed_but_its_date_shows_nothing() {
    let mut fixture = Fixture::up_to(2);
    fixture.write(3, Timestamp::now().unix_millis() + 30 * DAY);
    assert_eq!(fixture.value(Target::Latest).await, "3");
    assert!(fixture.log.credible_catalog().unwrap().until() < Some(Timestamp::now()));
}

#[test]
fn inflation_stops_at_the_limit() {
    let mut large = transaction(2, 1);
    large.changes[0].record.value = vec![0; 100_000];
    let payload = Payload { transactions: vec![large], ..Payload::default() }.encode_to_vec();
    let header = Header { timeline: TIMELINE.to_string(), after: 1, last: 2, until: 9, ..Header::default() };
    let segment = block::encode(header, &payload, &[], None).unwrap();
    let extent = Extent { after: Revision(1), last: Revision(2), until: Timestamp::from_unix_millis(9) };
    let block = block::split(&segment, TIMELINE, extent).next().unwrap().unwrap();
    assert!(block.payload(&Identities::default()).is_ok());
    assert_eq!(block.payload_up_to(Bytes(50_000), &Identities::default()).err(), Some(Flaw::TooLarge));
}
