//! Tries new connections from a member's host to its peers. The member's own ones may be older than its files.

use std::time::Duration;

use crate::facts::inventory::PeerIdentity;
use crate::host::Host;
use crate::runtime::response::run_script;
use crate::runtime::{RuntimeError, scripts};

const DEADLINE: Duration = Duration::from_secs(15);

/// The URLs to try.
pub(crate) struct PeerTrial<'a> {
    pub pid: u32,
    pub identity: Option<&'a PeerIdentity>,
    pub with_certificate: Vec<&'a str>,
    pub through_proxy: Vec<&'a str>,
}

/// The URLs that have failed.
pub(crate) struct FailedUrls {
    pub rejected: Vec<String>,
    pub cut_off: Vec<String>,
}

/// A host without curl reports no failure.
pub(crate) async fn run(host: &Host, trial: &PeerTrial<'_>) -> Result<FailedUrls, RuntimeError> {
    let pid = trial.pid.to_string();
    let (certificate, key) = trial.identity.map_or(("", ""), |files| (files.certificate.as_str(), files.key.as_str()));
    let args = [&[pid.as_str(), certificate, key][..], &trial.with_certificate, &["--"], &trial.through_proxy].concat();
    let response = run_script(host, scripts::TRY_PEERS, &args, DEADLINE).await?;
    Ok(FailedUrls { rejected: response.texts("rejected"), cut_off: response.texts("cut-off") })
}
