//! Membership changes through the v3 API.

use super::client::Client;
use super::error::EtcdError;
use super::grpc::{Channel, pb};
use super::v3::origin;
use crate::units::MemberId;

/// One change of the member list.
#[derive(Debug, Clone, Copy)]
pub(crate) enum MemberRequest<'a> {
    /// A version without learners ignores `as_learner`, and adds a voter.
    Add {
        peer_urls: &'a [String],
        as_learner: bool,
    },
    /// etcd refuses this until the learner has nearly all of the leader's log.
    Promote(MemberId),
    Remove(MemberId),
    Update {
        id: MemberId,
        peer_urls: &'a [String],
    },
}

impl Client {
    /// Requests a change. It may take effect even if this fails, so check the member list afterwards.
    pub(crate) async fn change_members(&self, request: MemberRequest<'_>) -> Result<(), EtcdError> {
        let api = |channel: Channel| pb::cluster_client::ClusterClient::with_origin(channel, origin());
        match request {
            MemberRequest::Add { peer_urls, as_learner } => {
                let request = pb::MemberAddRequest { peer_ur_ls: peer_urls.to_vec(), is_learner: as_learner };
                let call =
                    |channel, request: pb::MemberAddRequest| async move { api(channel).member_add(request).await };
                self.call("MemberAdd", request, call).await.map(drop)
            }
            MemberRequest::Promote(id) => {
                let call = |channel, request: pb::MemberPromoteRequest| async move {
                    api(channel).member_promote(request).await
                };
                self.call("MemberPromote", pb::MemberPromoteRequest { id: id.0 }, call).await.map(drop)
            }
            MemberRequest::Update { id, peer_urls } => {
                let request = pb::MemberUpdateRequest { id: id.0, peer_ur_ls: peer_urls.to_vec() };
                let call = |channel, request: pb::MemberUpdateRequest| async move {
                    api(channel).member_update(request).await
                };
                self.call("MemberUpdate", request, call).await.map(drop)
            }
            MemberRequest::Remove(id) => {
                let call = |channel, request: pb::MemberRemoveRequest| async move {
                    api(channel).member_remove(request).await
                };
                self.call("MemberRemove", pb::MemberRemoveRequest { id: id.0 }, call).await.map(drop)
            }
        }
    }
}
