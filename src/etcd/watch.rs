//! Follows every change to the v3 key space, in whole revisions.

use futures_util::{FutureExt as _, StreamExt as _, stream};
use tonic::Status;

use super::client::Client;
use super::error::EtcdError;
use super::grpc::{self, pb};
use super::stream::Fault;
use super::v3::{FIRST_KEY, NO_END, origin};
use crate::units::{Revision, Timestamp};

const CALL: &str = "Watch";
/// A fragment is about as large as etcd's request limit, which an operator may raise.
const MAX_MESSAGE_SIZE: usize = 128 * 1024 * 1024;
/// Responses that have arrived are returned together, up to this many bytes.
const BATCH_SIZE: usize = 1024 * 1024;

/// One revision. Change logs store this message.
#[derive(Clone, PartialEq, prost::Message)]
pub(crate) struct Transaction {
    #[prost(uint64, tag = "1")]
    pub revision: u64,
    /// When it arrived, in Unix milliseconds. etcd records no times.
    #[prost(uint64, tag = "2")]
    pub at: u64,
    #[prost(message, repeated, tag = "3")]
    pub changes: Vec<Change>,
    /// A time at which it had not been written yet, or 0.
    #[prost(uint64, tag = "4")]
    pub not_before: u64,
}

#[derive(Clone, PartialEq, prost::Message)]
pub(crate) struct Change {
    #[prost(bool, tag = "1")]
    pub is_deletion: bool,
    /// As etcd stores it. A deletion has only the key.
    #[prost(message, required, tag = "2")]
    pub record: pb::KeyValue,
}

pub(crate) enum Watched {
    /// In ascending order, and not empty.
    Revisions(Vec<Transaction>),
    /// The watch has ended, because the history before this revision is gone.
    Compacted(Revision),
}

pub(crate) struct Watch {
    client: Client,
    responses: tonic::Streaming<pb::WatchResponse>,
    fault: Fault,
    /// The last of these may be continued by the next fragment.
    received: Vec<Transaction>,
    is_last_partial: bool,
    size: usize,
    /// What follows the received revisions.
    end: Option<Result<Revision, EtcdError>>,
}

impl Client {
    /// Watches all keys, beginning with the changes of revision `from` (3.4+).
    pub(crate) async fn watch(&self, from: Revision) -> Result<Watch, EtcdError> {
        let (key, range_end) = (FIRST_KEY.to_vec(), NO_END.to_vec());
        // Revision 0 would mean the future only.
        let start_revision = self.signed(CALL, from)?.max(1);
        let create_request = Some(pb::WatchCreateRequest { key, range_end, start_revision, fragment: true });
        let call = |channel, request| async move {
            let api = pb::watch_client::WatchClient::with_origin(channel, origin());
            let requests = stream::iter([request]).chain(stream::pending());
            let mut responses = api.max_decoding_message_size(MAX_MESSAGE_SIZE).watch(requests).await?.into_inner();
            // A denial arrives as a canceled watch, and must lead to a login.
            match responses.message().await? {
                Some(created) if !created.canceled => Ok(tonic::Response::new(responses)),
                refused => Err(Status::aborted(refused.map(|it| it.cancel_reason).unwrap_or_default())),
            }
        };
        let request = pb::WatchRequest { create_request };
        let (responses, fault) = self.call_with_login(CALL, request, self.deadline(), call).await?;
        Ok(Watch {
            client: self.clone(),
            responses,
            fault,
            received: Vec::new(),
            is_last_partial: false,
            size: 0,
            end: None,
        })
    }
}

impl Watch {
    /// Waits for the next revisions, without a timeout. Nothing is lost if the wait is canceled.
    pub(crate) async fn next(&mut self) -> Result<Watched, EtcdError> {
        loop {
            let whole = self.received.len() - usize::from(self.is_last_partial);
            let response = match &self.end {
                Some(end) if whole == 0 => return end.clone().map(Watched::Compacted),
                None if whole == 0 => Some(self.responses.message().await),
                None if self.size < BATCH_SIZE => self.responses.message().now_or_never(),
                _ => None,
            };
            let Some(response) = response else {
                self.size = 0;
                return Ok(Watched::Revisions(self.received.drain(..whole).collect()));
            };
            self.end = match response.and_then(|it| it.ok_or_else(|| Status::unavailable("the watch has ended"))) {
                Ok(response) if response.compact_revision > 0 => {
                    Some(self.client.revision(CALL, response.compact_revision))
                }
                Ok(response) if response.canceled => Some(Err(self.error(&Status::aborted(response.cancel_reason)))),
                Ok(response) => self.add(response).err().map(Err),
                Err(status) => Some(Err(self.error(&status))),
            };
        }
    }

    fn error(&self, status: &Status) -> EtcdError {
        grpc::explain(&self.client.inner.endpoint, &self.fault, CALL, status)
    }

    fn add(&mut self, response: pb::WatchResponse) -> Result<(), EtcdError> {
        let at = Timestamp::now().0;
        for event in response.events {
            let is_deletion = event.r#type() == pb::event::EventType::Delete;
            let record = event.kv.unwrap_or_default();
            let revision = self.client.revision(CALL, record.mod_revision)?.0;
            self.size += prost::Message::encoded_len(&record);
            let record = if is_deletion { pb::KeyValue { key: record.key, ..Default::default() } } else { record };
            let change = Change { is_deletion, record };
            match self.received.last_mut().filter(|last| self.is_last_partial && last.revision == revision) {
                Some(last) => last.changes.push(change),
                None => self.received.push(Transaction { revision, at, changes: vec![change], not_before: 0 }),
            }
            self.is_last_partial = true;
        }
        self.is_last_partial &= response.fragment;
        Ok(())
    }
}
