//! The etcd requests that a run makes, as an interface.

use std::collections::BTreeMap;
use std::time::Duration;

use futures_util::stream::{self, StreamExt as _};

use super::Record;
use super::pb::AlarmType;
use super::{
    Accounts, Alarm, AuthRequest, Client, Consistency, EtcdError, HashKv, KeyDigest, ListedMember, MemberRequest,
    StatusAnswer, V2Content, V2Tree, VersionAnswer,
};
use crate::units::{MemberId, Minor, RaftIndex, Revision, interface};

/// The number of no-ops in flight at a time. It leaves capacity for clients.
const AT_A_TIME: usize = 32;

interface! {
    /// Requests to one member. [`Client`] sends them by gRPC or the v2 API, and documents them. The simulator answers them from its
    /// model.
    trait EtcdAdmin for Client {
        async fn compact(&self, revision: Revision, timeout: Duration) -> Result<(), EtcdError>
            => self.compact_within(revision, timeout).await;
        async fn defragment(&self, timeout: Duration) -> Result<(), EtcdError>
            => Client::defragment(self, timeout).await;
        async fn alarms(&self) -> Result<Vec<Alarm>, EtcdError> => Client::alarms(self).await;
        async fn disarm_no_space(&self, member: MemberId) -> Result<(), EtcdError>
            => self.disarm(member, AlarmType::Nospace).await;
        async fn disarm_corrupt(&self, member: MemberId) -> Result<(), EtcdError>
            => self.disarm(member, AlarmType::Corrupt).await;
        /// The timeout of one request.
        fn deadline(&self) -> Duration => Client::deadline(self);
        /// The timeout of [`Self::hash_kv`].
        fn hash_deadline(&self) -> Duration => Client::hash_deadline(self);
        /// Closes the connections. The next request opens new ones.
        async fn close(&self) => Client::close(self).await;
        async fn version(&self) -> Result<VersionAnswer, EtcdError> => Client::version(self).await;
        async fn status(&self) -> Result<StatusAnswer, EtcdError> => Client::status(self).await;
        async fn member_list(&self) -> Result<Vec<ListedMember>, EtcdError> => Client::member_list(self).await;
        async fn replicated_indexes(&self) -> Result<BTreeMap<MemberId, RaftIndex>, EtcdError>
            => Client::replicated_indexes(self).await;
        /// Like [`Self::change_members`], for etcd 2.3, which has neither gRPC nor learners.
        async fn v2_change_members(&self, request: MemberRequest<'_>) -> Result<(), EtcdError> => {
            match request {
                MemberRequest::Add { peer_urls, as_learner: false } => self.v2_add_member(peer_urls).await,
                MemberRequest::Remove(id) => self.v2_remove_member(id).await,
                MemberRequest::Add { .. } | MemberRequest::Promote(_) | MemberRequest::Update { .. } => self.change_members(request).await,
            }
        };
        async fn move_leader(&self, to: MemberId) -> Result<(), EtcdError> => Client::move_leader(self, to).await;
        async fn downgrade_validate(&self, target: Minor) -> Result<(), EtcdError>
            => Client::downgrade_validate(self, target).await;
        async fn downgrade_enable(&self, target: Minor) -> Result<(), EtcdError>
            => Client::downgrade_enable(self, target).await;
        async fn downgrade_cancel(&self) -> Result<(), EtcdError> => Client::downgrade_cancel(self).await;
        /// Proposes `count` raft entries that change no data. Returns how many were acknowledged, and one of the errors.
        async fn raft_noops(&self, count: u64) -> (u64, Option<EtcdError>) => {
            let results: Vec<Result<(), EtcdError>> =
                stream::iter(0..count).map(|_| self.raft_noop()).buffer_unordered(AT_A_TIME).collect().await;
            let (good, bad): (Vec<_>, Vec<_>) = results.into_iter().partition(Result::is_ok);
            (good.len() as u64, bad.into_iter().find_map(Result::err))
        };
        async fn put(&self, key: &[u8], value: &[u8]) -> Result<Revision, EtcdError>
            => Client::put(self, key, value).await;
        async fn delete(&self, key: &[u8]) -> Result<Revision, EtcdError> => Client::delete(self, key).await;
        /// Returns once the member has applied every write that was acknowledged before the call.
        async fn linearizable_read(&self) -> Result<Revision, EtcdError> => Client::linearizable_read(self).await;
        async fn hash_kv(&self, revision: Revision) -> Result<HashKv, EtcdError>
            => Client::hash_kv(self, revision).await;
        async fn digest_at(&self, revision: Option<Revision>) -> Result<KeyDigest, EtcdError>
            => Client::digest_at(self, revision).await;
        async fn find_missing(&self, records: &[Record], revision: Revision) -> Result<Option<String>, EtcdError>
            => Client::find_missing(self, records, revision).await;
        async fn count_keys_at(&self, revision: Revision) -> Result<u64, EtcdError>
            => Client::count_keys_at(self, revision).await;
        async fn v2_tree(&self, consistency: Consistency) -> Result<V2Tree, EtcdError>
            => Client::v2_tree(self, consistency).await;
        async fn v2_content(&self) -> Result<V2Content, EtcdError> => Client::v2_content(self).await;
        async fn v2_count(&self) -> Result<u64, EtcdError> => Client::v2_count(self).await;
        async fn v2_count_hidden(&self, paths: &[String]) -> Result<u64, EtcdError>
            => Client::v2_count_hidden(self, paths).await;
        async fn v2_digest(&self) -> Result<KeyDigest, EtcdError> => Client::v2_digest(self).await;
        async fn v2_delete_all(&self) -> Result<u64, EtcdError> => Client::v2_delete_all(self).await;
        async fn v2_delete_hidden(&self, paths: &[String]) -> Result<u64, EtcdError>
            => Client::v2_delete_hidden(self, paths).await;
        async fn v2_delete_accounts(&self) -> Result<(), EtcdError> => Client::v2_delete_accounts(self).await;
        async fn accounts(&self) -> Result<Accounts, EtcdError> => Client::accounts(self).await;
        async fn change_accounts(&self, request: AuthRequest<'_>) -> Result<(), EtcdError>
            => Client::change_accounts(self, request).await;
        async fn accepts_password(&self, user: &str, password: &str) -> Result<bool, EtcdError>
            => Client::accepts_password(self, user, password).await;
        async fn change_members(&self, request: MemberRequest<'_>) -> Result<(), EtcdError>
            => Client::change_members(self, request).await;
    }
}
