//! Parses etcd's HTTP responses. These pure functions take untrusted bytes, and return a value or a description of what
//! was expected.

use serde::Deserialize;
use serde_json::Value;

use super::{Health, VersionAnswer};
use crate::erased::{Order as _, json};
use crate::etcd::ListedMember;
use crate::units::{MemberId, Version};

/// The maximum length of a member list. etcd clusters have at most a few dozen members.
const MAX_MEMBERS: usize = 1000;
/// The maximum length of a string in a response.
const MAX_TEXT_LEN: usize = 4096;

/// A description of the expected response.
pub(super) type Expected = &'static str;

pub(super) fn version(body: &[u8]) -> Result<VersionAnswer, Expected> {
    const JSON: Expected = "a version as JSON, such as {\"etcdserver\":\"3.2.32\",\"etcdcluster\":\"3.2.0\"}";
    let text = std::str::from_utf8(body).map_err(|_| JSON)?;
    // 2.0 responds in plain text and has no cluster version, so use its own minor version.
    if let Some(server) = text.trim().strip_prefix("etcd ") {
        let server: Version = server.parse().map_err(|_| "\"etcd \" and a version")?;
        let cluster = Version::new(server.minor().major(), server.minor().number(), 0);
        return Ok(VersionAnswer { server, cluster: Some(cluster), storage: None });
    }
    #[derive(Deserialize)]
    struct Response {
        etcdserver: String,
        #[serde(default)]
        etcdcluster: String,
        #[serde(default)]
        storage: String,
    }
    let response: Response = json::from_str(text).map_err(|_| JSON)?;
    let undecided = |text: &str| matches!(text, "" | "not_decided" | "unknown");
    let optional = |text: &str| -> Result<Option<Version>, Expected> {
        if undecided(text) { Ok(None) } else { text.parse().map(Some).map_err(|_| JSON) }
    };
    Ok(VersionAnswer {
        server: response.etcdserver.parse().map_err(|_| JSON)?,
        cluster: optional(&response.etcdcluster)?,
        storage: optional(&response.storage)?,
    })
}

/// Parses `/health`. The value is a string in all releases, and a boolean in the release candidates of 3.3.
pub(super) fn health(body: &[u8]) -> Result<Health, Expected> {
    const EXPECTED: Expected = "a health status as JSON, such as {\"health\":\"true\"}";
    #[derive(Deserialize)]
    struct Response {
        health: Value,
        #[serde(default)]
        reason: String,
    }
    let response: Response = serde_json::from_slice(body).map_err(|_| EXPECTED)?;
    let healthy = match &response.health {
        Value::Bool(healthy) => *healthy,
        Value::String(word) if word == "true" => true,
        Value::String(word) if word == "false" => false,
        _ => return Err(EXPECTED),
    };
    if healthy {
        return Ok(Health::Healthy);
    }
    let message = if response.reason.is_empty() {
        "unhealthy, no reason given".to_owned()
    } else {
        super::error::quote_untrusted(response.reason.as_bytes())
    };
    Ok(Health::Unhealthy { said: message })
}

#[derive(Deserialize)]
struct V2Member {
    id: String,
    #[serde(default)]
    name: String,
    #[serde(default, rename = "peerURLs")]
    peer_urls: Vec<String>,
    #[serde(default, rename = "clientURLs")]
    client_urls: Vec<String>,
}

impl V2Member {
    fn listed(self) -> Option<ListedMember> {
        let fits = |text: &String| text.len() <= MAX_TEXT_LEN;
        if !fits(&self.name) || !self.peer_urls.iter().all(fits) || !self.client_urls.iter().all(fits) {
            return None;
        }
        Some(ListedMember {
            id: self.id.parse().ok()?,
            name: self.name,
            peer_urls: self.peer_urls,
            client_urls: self.client_urls,
            is_learner: false,
        })
    }
}

pub(super) fn v2_members(body: &[u8]) -> Result<Vec<ListedMember>, Expected> {
    const EXPECTED: Expected = "a member list as JSON: {\"members\":[{\"id\":…,\"name\":…,\"peerURLs\":[…]}]}";
    #[derive(Deserialize)]
    struct Response {
        members: Vec<V2Member>,
    }
    let response: Response = serde_json::from_slice(body).map_err(|_| EXPECTED)?;
    if response.members.is_empty() || response.members.len() > MAX_MEMBERS {
        return Err(EXPECTED);
    }
    let mut members = response.members.into_iter().map(V2Member::listed).collect::<Option<Vec<_>>>().ok_or(EXPECTED)?;
    members.order();
    Ok(members)
}

/// `/v2/stats/self`: the responding member and its leader.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) struct SelfStats {
    pub id: MemberId,
    pub leader: Option<MemberId>,
}

pub(super) fn self_stats(body: &[u8]) -> Result<SelfStats, Expected> {
    const EXPECTED: Expected = "the member's statistics as JSON: {\"id\":…,\"state\":…,\"leaderInfo\":{\"leader\":…}}";
    #[derive(Deserialize)]
    struct LeaderInfo {
        #[serde(default)]
        leader: String,
    }
    #[derive(Deserialize)]
    struct Response {
        id: String,
        #[serde(default, rename = "leaderInfo")]
        leader_info: Option<LeaderInfo>,
    }
    let response: Response = serde_json::from_slice(body).map_err(|_| EXPECTED)?;
    let id: MemberId = response.id.parse().map_err(|_| EXPECTED)?;
    let leader = match response.leader_info.map(|info| info.leader).unwrap_or_default().as_str() {
        "" => None,
        hex => Some(hex.parse::<MemberId>().map_err(|_| EXPECTED)?).filter(|leader| leader.0 != 0),
    };
    Ok(SelfStats { id, leader })
}

/// Parses a decimal header: `X-Raft-Index: 1234`.
pub(super) fn header_number(headers: &http::HeaderMap, name: &str) -> Option<u64> {
    headers.get(name)?.to_str().ok()?.parse().ok()
}

/// Parses a hexadecimal header: `X-Etcd-Cluster-Id: cdf818194e3a8c32`.
pub(super) fn header_hex(headers: &http::HeaderMap, name: &str) -> Option<u64> {
    u64::from_str_radix(headers.get(name)?.to_str().ok()?, 16).ok()
}

#[cfg(test)]
mod tests {
    use proptest::prelude::*;

    use super::*;

    #[test]
    fn reads_every_form_of_version() {
        let old = version(b"etcd 2.0.13").unwrap();
        assert_eq!((old.server, old.cluster), (Version::new(2, 0, 13), Some(Version::new(2, 0, 0))));
        let plain = version(br#"{"etcdserver":"3.1.7","etcdcluster":"3.1.0"}"#).unwrap();
        assert_eq!((plain.server, plain.cluster), (Version::new(3, 1, 7), Some(Version::new(3, 1, 0))));
        let new = version(br#"{"etcdserver":"3.6.14","etcdcluster":"3.6.0","storage":"3.6.0"}"#).unwrap();
        assert_eq!(new.storage, Some(Version::new(3, 6, 0)));
        let undecided = version(br#"{"etcdserver":"3.6.14","etcdcluster":"not_decided","storage":"unknown"}"#).unwrap();
        assert_eq!((undecided.cluster, undecided.storage), (None, None));
    }

    #[test]
    fn rejects_invalid_versions() {
        for invalid in [
            &b""[..],
            b"<html><body>404</body></html>",
            b"etcd \x1b[31m",
            b"\xff\xfe",
            b"{}",
            b"[]",
            br#"{"etcdserver":3}"#,
            br#"{"etcdserver":"3.2.32","etcdcluster":"3.2.0\u001b[1m"}"#,
        ] {
            assert!(version(invalid).is_err(), "{}", String::from_utf8_lossy(invalid));
        }
    }

    #[test]
    fn health_is_a_string_or_a_boolean() {
        for good in [r#"{"health": "true"}"#, r#"{"health":"true","reason":""}"#, r#"{"health":true}"#] {
            assert_eq!(health(good.as_bytes()), Ok(Health::Healthy), "{good}");
        }
        assert!(matches!(health(br#"{"health": "false"}"#), Ok(Health::Unhealthy { .. })));
        let response = health(br#"{"health":"false","reason":"ALARM \u001b[1mNOSPACE"}"#).unwrap();
        assert_eq!(response, Health::Unhealthy { said: r#""ALARM \u{1b}[1mNOSPACE""#.to_owned() });
        for invalid in ["", "true", r#"{"health":1}"#, r#"{"health":"maybe"}"#, "<html>"] {
            assert!(health(invalid.as_bytes()).is_err(), "{invalid}");
        }
    }

    #[test]
    fn reads_members_and_stats() {
        let body = br#"{"members":[{"id":"fd422379fda50e48","name":"b","peerURLs":["http://x:2380"],"clientURLs":[]},
            {"id":"8211f1d0f64f3269","name":"","peerURLs":["http://y:2380"],"clientURLs":["http://y:2379"]}]}"#;
        let members = v2_members(body).unwrap();
        assert_eq!(members[0].id, MemberId(0x8211_f1d0_f64f_3269));
        assert_eq!(members[1].name, "b");
        assert!(v2_members(br#"{"members":[]}"#).is_err());
        assert!(v2_members(br#"{"members":[{"id":"zz"}]}"#).is_err());
        let stats = br#"{"name":"a","id":"ce2a822cea30bfca","state":"StateFollower","leaderInfo":{"leader":"8211f1d0f64f3269","uptime":"1s"}}"#;
        assert_eq!(self_stats(stats).unwrap().leader, Some(MemberId(0x8211_f1d0_f64f_3269)));
        for leaderless in
            [r#"{"id":"1","leaderInfo":{"leader":"0"}}"#, r#"{"id":"1","leaderInfo":{}}"#, r#"{"id":"1"}"#]
        {
            assert_eq!(self_stats(leaderless.as_bytes()).unwrap().leader, None);
        }
    }

    proptest! {
        #[test]
        fn arbitrary_bytes_never_panic(body in prop::collection::vec(any::<u8>(), 0..512)) {
            let _ = (version(&body), health(&body), v2_members(&body), self_stats(&body));
        }

        #[test]
        fn arbitrary_field_values_never_panic(text in ".{0,64}") {
            let quoted = serde_json::to_string(&text).unwrap();
            let _ = version(format!("etcd {text}").as_bytes());
            let _ = version(format!("{{\"etcdserver\":{quoted},\"etcdcluster\":{quoted}}}").as_bytes());
            let _ = health(format!("{{\"health\":{quoted},\"reason\":{quoted}}}").as_bytes());
            let _ = v2_members(format!("{{\"members\":[{{\"id\":{quoted},\"name\":{quoted}}}]}}").as_bytes());
            let _ = self_stats(format!("{{\"id\":{quoted},\"leaderInfo\":{{\"leader\":{quoted}}}}}").as_bytes());
        }
    }
}
