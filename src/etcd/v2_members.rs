//! Membership changes through the v2 API. They give a restored member its peers, and let a member leave and rejoin.

use http::{Method, StatusCode};

use super::client::Client;
use super::error::EtcdError;
use super::http::HttpRequest;
use crate::units::MemberId;

impl Client {
    /// Adds a member that has not started yet. A member without a leader refuses this.
    pub async fn v2_add_member(&self, peer_urls: &[String]) -> Result<(), EtcdError> {
        let request =
            HttpRequest { method: Method::POST, path: "/v2/members", form: None, json: Some(peers_json(peer_urls)) };
        self.expect(&request, StatusCode::CREATED).await
    }

    /// Changes a member's peer URLs.
    pub async fn v2_update_member(&self, member: MemberId, peer_urls: &[String]) -> Result<(), EtcdError> {
        let path = format!("/v2/members/{member}");
        let request = HttpRequest { method: Method::PUT, path: &path, form: None, json: Some(peers_json(peer_urls)) };
        self.expect(&request, StatusCode::NO_CONTENT).await
    }

    /// Removes a member permanently: its ID is never reused. Succeeds if the member was already removed.
    pub async fn v2_remove_member(&self, member: MemberId) -> Result<(), EtcdError> {
        let path = format!("/v2/members/{member}");
        let request = HttpRequest { method: Method::DELETE, path: &path, form: None, json: None };
        let response = self.send(&request).await?;
        match response.status {
            StatusCode::NO_CONTENT | StatusCode::GONE => Ok(()),
            _ => Err(self.v2_refusal(&request, &response)),
        }
    }

    async fn expect(&self, request: &HttpRequest<'_>, wanted: StatusCode) -> Result<(), EtcdError> {
        let response = self.send(request).await?;
        if response.status == wanted { Ok(()) } else { Err(self.v2_refusal(request, &response)) }
    }
}

fn peers_json(peer_urls: &[String]) -> String {
    serde_json::json!({ "peerURLs": peer_urls }).to_string()
}
