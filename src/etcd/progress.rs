//! How far each member has replicated the leader's log. No API call reports that, but `/debug/vars` does.

use std::collections::BTreeMap;

use serde::Deserialize;

use super::http::HttpRequest;
use super::{Client, EtcdError};
use crate::erased::CollectMap as _;
use crate::units::{MemberId, RaftIndex};

#[derive(Deserialize)]
struct Variables {
    #[serde(rename = "raft.status")]
    status: RaftStatus,
}

#[derive(Deserialize)]
struct RaftStatus {
    progress: BTreeMap<MemberId, FollowerProgress>,
}

#[derive(Deserialize)]
struct FollowerProgress {
    #[serde(rename = "match")]
    matched: RaftIndex,
}

impl Client {
    /// Returns the last entry that each member has acknowledged, the leader included. Empty unless this is the leader.
    pub(crate) async fn replicated_indexes(&self) -> Result<BTreeMap<MemberId, RaftIndex>, EtcdError> {
        let response = self.send_expecting_ok(&HttpRequest::get("/debug/vars")).await?;
        let progress = serde_json::from_slice::<Variables>(&response.body).map(|all| all.status.progress);
        Ok(progress.unwrap_or_default().into_iter().map(|(id, progress)| (id, progress.matched)).collect_map())
    }
}
