//! The unit of a segment: whole revisions, compressed and perhaps encrypted, between a plain header and a checksum.
//!
//! Blocks stand alone. So segments are merged by concatenation, and checked, without a private key. A signed block has
//! its signature at the end of the header.

use std::collections::BTreeMap;
use std::io::{self, Read, Write as _};

use flate2::Compression;
use flate2::read::DeflateDecoder;
use flate2::write::DeflateEncoder;
use prost::Message as _;

use super::catalog::{Extent, TimelineId};
use crate::backup::formats::identities::Identities;
use crate::backup::formats::limits::MAX_SEGMENT_SIZE;
use crate::backup::formats::trust::{InState, LogPoint, Provenance, RecorderKeys, Trust};
use crate::backup::log_error::Flaw;
use crate::crypto::{DecryptError, SigningKey};
use crate::etcd::{HashKv, Transaction};
use crate::facts::origin::{Doubt, DoubtReason, StoredContent};
use crate::store::bounded;
use crate::units::{Bytes, Revision, Sha256, Timestamp};

const MAGIC: &[u8; 8] = b"QRTLOG01";
/// The name that blocks are signed under.
const SIGNED_NAME: &str = "block";

#[derive(Clone, PartialEq, prost::Message)]
pub(super) struct Header {
    #[prost(string, tag = "1")]
    pub timeline: String,
    #[prost(uint64, tag = "2")]
    pub after: u64,
    #[prost(uint64, tag = "3")]
    pub last: u64,
    #[prost(uint64, tag = "4")]
    pub until: u64,
    /// See [`super::block_queue::tail_digest`].
    #[prost(fixed64, optional, tag = "5")]
    pub tail: Option<u64>,
    #[prost(bool, tag = "6")]
    pub is_encrypted: bool,
    /// See [`signed_content`].
    #[prost(string, tag = "7")]
    pub signature: String,
}

/// Returns what a signature covers: the header before the signature, and the body.
fn signed_content(unsigned_header: &[u8], body: &[u8]) -> Vec<u8> {
    [unsigned_header, &Sha256::of(body).0].concat()
}

/// Returns the bytes that a signature adds to an encoded header.
fn signature_field(signature: String) -> Vec<u8> {
    Header { signature, ..Header::default() }.encode_to_vec()
}

#[derive(Clone, PartialEq, prost::Message)]
pub(super) struct Payload {
    #[prost(message, repeated, tag = "1")]
    pub transactions: Vec<Transaction>,
    /// The seconds that the leases of these transactions were granted for.
    #[prost(btree_map = "int64, int64", tag = "2")]
    pub ttls: BTreeMap<i64, i64>,
    #[prost(message, repeated, tag = "3")]
    pub checkpoints: Vec<Checkpoint>,
    /// For each revision at which the recorder noticed a compaction, the revision of that compaction.
    #[prost(btree_map = "uint64, uint64", tag = "4")]
    pub compactions: BTreeMap<u64, u64>,
}

/// What a member's `HashKV` returned.
#[derive(Clone, Copy, PartialEq, prost::Message)]
pub(super) struct Checkpoint {
    #[prost(uint64, tag = "1")]
    pub revision: u64,
    #[prost(uint64, tag = "2")]
    pub compacted: u64,
    #[prost(fixed32, tag = "3")]
    pub hash: u32,
}

impl From<Checkpoint> for HashKv {
    fn from(Checkpoint { revision, compacted, hash }: Checkpoint) -> Self {
        Self { revision: Revision(revision), hash, compact_revision: Revision(compacted) }
    }
}

/// `payload` is an encoded [`Payload`].
pub(super) fn encode(
    header: Header,
    payload: &[u8],
    recipients: &[String],
    key: Option<&SigningKey>,
) -> io::Result<Vec<u8>> {
    let is_encrypted = !payload.is_empty() && !recipients.is_empty();
    let mut body = Vec::new();
    if !payload.is_empty() {
        let mut deflating = DeflateEncoder::new(body, Compression::fast());
        deflating.write_all(payload)?;
        body = deflating.finish()?;
    }
    if is_encrypted {
        let mut encrypting =
            crate::crypto::Encryptor::new(recipients).map_err(io::Error::other)?.wrap_output(Vec::new())?;
        encrypting.write_all(&body)?;
        body = encrypting.finish()?;
    }
    let mut header = Header { is_encrypted, ..header }.encode_to_vec();
    if let Some(key) = key {
        let signature = key.sign(SIGNED_NAME, &signed_content(&header, &body))?;
        header.extend(signature_field(signature));
    }
    let size = |part: &[u8]| u32::try_from(part.len()).map(u32::to_be_bytes).map_err(io::Error::other);
    let mut block = [&MAGIC[..], &size(&header)?, &size(&body)?, &header, &body].concat();
    block.extend(Sha256::of(&block).0);
    Ok(block)
}

/// A block that matches its checksum.
pub(super) struct Block<'a> {
    pub header: Header,
    encoded_header: &'a [u8],
    body: &'a [u8],
}

impl<'a> Block<'a> {
    /// Returns the first block, and what follows it.
    fn split_off(bytes: &'a [u8]) -> Result<(Self, &'a [u8]), Flaw> {
        let mut rest = bytes;
        let mut take = |size: usize| rest.split_off(..size).ok_or(Flaw::Truncated);
        if take(MAGIC.len())? != MAGIC {
            return Err(Flaw::Format);
        }
        let size = |bytes: &[u8]| bytes.iter().fold(0, |size, byte| size << 8 | usize::from(*byte));
        let sizes = (size(take(4)?), size(take(4)?));
        let header = take(sizes.0)?;
        let body = take(sizes.1)?;
        let checksum = take(32)?;
        if Sha256::of(&bytes[..bytes.len() - rest.len() - checksum.len()]).0 != checksum {
            return Err(Flaw::Checksum);
        }
        Ok((Self { header: Header::decode(header).map_err(|_| Flaw::Format)?, encoded_header: header, body }, rest))
    }

    pub fn size(&self) -> u64 {
        self.body.len() as u64
    }

    /// Whether anyone can read keys and values from it.
    pub fn is_plain(&self) -> bool {
        !self.header.is_encrypted && !self.body.is_empty()
    }

    pub fn extent(&self) -> Extent {
        let Header { after, last, until, .. } = self.header;
        Extent { after: Revision(after), last: Revision(last), until: Timestamp::from_unix_millis(until) }
    }

    /// Refuses a block that lacks a required signature, and otherwise returns the doubts about it.
    pub fn check_origin(&self, trust: &Trust) -> Result<Vec<Doubt>, Flaw> {
        let found = Provenance {
            is_signed: self.is_signed_by(&trust.signers),
            in_state: trust.recorders.as_ref().map_or(InState::Unknown, |recorders| self.in_state(recorders)),
            is_encrypted: !self.is_plain(),
            // A block's revisions decide where it belongs. Only a restore to a time depends on its date.
            is_dated_in_future: false,
        };
        let doubts = trust.doubts(&StoredContent::ChangeLog, &found);
        match trust.refuses(&doubts).map(|doubt| doubt.reason) {
            Some(DoubtReason::UnknownRecorder) => Err(Flaw::UnknownRecorder),
            Some(_) => Err(Flaw::Unsigned),
            None => Ok(doubts),
        }
    }

    fn in_state(&self, recorders: &RecorderKeys) -> InState {
        let timeline = TimelineId::parse(&self.header.timeline).map_or(u32::MAX, |id| id.number);
        let end = LogPoint { timeline, revision: Revision(self.header.last) };
        if self.is_signed_by(&recorders.public_keys) {
            InState::Matches
        } else if recorders.unproved_until.is_some_and(|until| end <= until) {
            InState::Unknown
        } else {
            InState::OfUnknownRecorder
        }
    }

    fn is_signed_by(&self, public_keys: &[String]) -> bool {
        if public_keys.is_empty() {
            return false;
        }
        let signature = &self.header.signature;
        let field = signature_field(signature.clone());
        let Some(unsigned_header) = self.encoded_header.strip_suffix(field.as_slice()) else { return false };
        crate::crypto::is_signed_by(
            public_keys,
            SIGNED_NAME,
            &signed_content(unsigned_header, self.body),
            signature.as_bytes(),
        )
    }

    /// Returns exactly the revisions that the header names.
    pub fn payload(&self, identities: &Identities) -> Result<Payload, Flaw> {
        self.payload_up_to(MAX_SEGMENT_SIZE, identities)
    }

    pub(super) fn payload_up_to(&self, max: Bytes, identities: &Identities) -> Result<Payload, Flaw> {
        let compressed: Box<dyn Read> = match self.header.is_encrypted {
            false => Box::new(self.body),
            true if identities.is_empty() => return Err(Flaw::NoIdentity),
            true => Box::new(identities.decrypt(self.body).map_err(|error| match error {
                DecryptError::WrongIdentity => Flaw::WrongIdentity,
                _ => Flaw::Payload,
            })?),
        };
        let mut plain = Vec::new();
        if !self.body.is_empty() {
            plain = bounded::read_to_end(DeflateDecoder::new(compressed), max).map_err(|error| match error.kind() {
                io::ErrorKind::FileTooLarge => Flaw::TooLarge,
                _ => Flaw::Payload,
            })?;
        }
        let payload = Payload::decode(plain.as_slice()).map_err(|_| Flaw::Payload)?;
        let revisions = payload.transactions.iter().map(|transaction| transaction.revision.wrapping_sub(1));
        let is_whole = revisions.eq(self.header.after..self.header.last)
            && payload.transactions.iter().all(|transaction| !transaction.changes.is_empty());
        if is_whole { Ok(payload) } else { Err(Flaw::Payload) }
    }
}

/// Returns the blocks of a segment, which continue or overlap each other. After those comes an error, unless they cover
/// exactly `extent`.
pub(super) fn split(
    mut bytes: &[u8],
    timeline: TimelineId,
    extent: Extent,
) -> impl Iterator<Item = Result<Block<'_>, Flaw>> {
    let timeline = timeline.to_string();
    let mut reached = Some((extent.after, None));
    std::iter::from_fn(move || {
        let (last, until) = reached.take()?;
        if bytes.is_empty() {
            return ((last, until) != (extent.last, Some(extent.until))).then_some(Err(Flaw::Truncated));
        }
        Some(Block::split_off(bytes).and_then(|(block, rest)| {
            let own = block.extent();
            if block.header.timeline != timeline || own.after > last.min(own.last) || own.last > extent.last {
                return Err(Flaw::Misplaced);
            }
            bytes = rest;
            reached = Some((last.max(own.last), until.max(Some(own.until))));
            Ok(block)
        }))
    })
}
