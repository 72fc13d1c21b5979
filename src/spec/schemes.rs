//! Checks URL schemes against TLS settings. etcd follows the scheme and silently ignores settings that contradict it.

use std::collections::BTreeMap;

/// A conflict between the URL of a new member and its TLS settings.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum Misfit {
    /// The member would send everything unencrypted, despite its TLS settings.
    InClear { why: String, fix: String },
    /// The member would not start.
    WithoutCertificate { why: String, fix: String },
}

/// Returns the conflict between `url` and `settings`, if any. Set `is_peer` for the peer URL, which has separate TLS
/// settings.
pub fn misfit(url: &str, is_peer: bool, settings: &BTreeMap<String, String>) -> Option<Misfit> {
    let is_on = |name: &String| settings.get(name).is_some_and(|value| !value.is_empty() && value != "false");
    let option = |name: &str| if is_peer { format!("peer-{name}") } else { name.to_owned() };
    let [cert, auto, client_auth] = ["cert-file", "auto-tls", "client-cert-auth"].map(option);
    if url.starts_with("http://") {
        let enabled = [&cert, &auto, &client_auth].into_iter().find(|option| is_on(option))?;
        let why =
            format!("`settings` sets {enabled}, which has no effect with http://, so all traffic would be unencrypted");
        return Some(Misfit::InClear { why, fix: "use https://, or remove the setting".to_owned() });
    }
    if !url.starts_with("https://") || is_on(&cert) || is_on(&auto) {
        return None;
    }
    let why = "a member cannot listen on https:// without a certificate".to_owned();
    let fix = format!("set {cert} and {} in `settings`, set {auto} = true, or use http://", option("key-file"));
    Some(Misfit::WithoutCertificate { why, fix })
}
