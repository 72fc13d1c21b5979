//! The v3 requests that reclaim database space.

use std::time::Duration;

use super::client::Client;
use super::error::EtcdError;
use super::grpc::pb;
use super::v3::origin;
use crate::units::{MemberId, Revision};

impl Client {
    /// Compacts the history up to `revision`, and waits until this member has freed the pages. It also waits if the
    /// result is [`EtcdError::Compacted`], because etcd queues that response behind the compaction in progress.
    pub(crate) async fn compact_within(&self, revision: Revision, timeout: Duration) -> Result<(), EtcdError> {
        const CALL: &str = "Compact";
        let request = pb::CompactionRequest { revision: self.signed(CALL, revision)?, physical: true };
        let call = |channel, request| async move {
            pb::kv_client::KvClient::with_origin(channel, origin()).compact(request).await
        };
        self.call_with_login(CALL, request, timeout, call).await.map(drop).map_err(|error| error.for_revision(revision))
    }

    /// Rewrites this member's database without its free pages. The member serves no requests meanwhile.
    pub(crate) async fn defragment(&self, timeout: Duration) -> Result<(), EtcdError> {
        let call = |channel, request| async move {
            pb::maintenance_client::MaintenanceClient::with_origin(channel, origin()).defragment(request).await
        };
        self.call_with_login("Defragment", pb::DefragmentRequest {}, timeout, call).await.map(drop)
    }

    /// Disarms the NOSPACE alarm that `member` raised.
    pub(crate) async fn disarm_no_space(&self, member: MemberId) -> Result<(), EtcdError> {
        self.disarm(member, pb::AlarmType::Nospace).await
    }

    /// Disarms the CORRUPT alarm about `member`.
    pub(crate) async fn disarm_corrupt(&self, member: MemberId) -> Result<(), EtcdError> {
        self.disarm(member, pb::AlarmType::Corrupt).await
    }

    async fn disarm(&self, member: MemberId, alarm: pb::AlarmType) -> Result<(), EtcdError> {
        let request = pb::AlarmRequest {
            action: pb::alarm_request::AlarmAction::Deactivate.into(),
            member_id: member.0,
            alarm: alarm.into(),
        };
        let call = |channel, request| async move {
            pb::maintenance_client::MaintenanceClient::with_origin(channel, origin()).alarm(request).await
        };
        self.call_with_login("Alarm (disarm)", request, self.deadline(), call).await.map(drop)
    }
}
