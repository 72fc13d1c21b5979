//! Logs in to a temporary etcd without a password. It trusts one new certificate, whose common name is root's.

use std::path::Path;

use crate::etcd::{SnapshotDb, TlsAccess};
use crate::pki::{LocalUser, for_local_user};
use crate::units::{Minor, Version};

/// From this version on, etcd's v3 API takes a common name as the user.
const FIRST_VERSION: Minor = Minor::new(3, 2);

pub(super) async fn is_needed(data_dir: &Path, version: &Version) -> bool {
    // The start reports a database that cannot be read.
    version.minor() >= FIRST_VERSION
        && SnapshotDb::read(&data_dir.join("member/snap/db"), SnapshotDb::has_authentication).await.unwrap_or(false)
}

/// The options that make etcd require the certificate from its clients, and from its peers.
pub(super) const CLIENT_OPTIONS: [&str; 4] =
    ["--cert-file=root.crt", "--key-file=root.key", "--trusted-ca-file=ca.crt", "--client-cert-auth"];
pub(super) const PEER_OPTIONS: [&str; 4] = [
    "--peer-cert-file=root.crt",
    "--peer-key-file=root.key",
    "--peer-trusted-ca-file=ca.crt",
    "--peer-client-cert-auth",
];

/// `dir` is etcd's working directory, which is private.
pub(super) fn issue(dir: &Path) -> std::io::Result<TlsAccess> {
    let LocalUser { ca, certificate, key } = for_local_user("root").map_err(std::io::Error::other)?;
    std::fs::write(dir.join("ca.crt"), &ca)?;
    std::fs::write(dir.join("root.crt"), &certificate)?;
    std::fs::write(dir.join("root.key"), &key)?;
    Ok(TlsAccess {
        ca_pem: Some(ca),
        shown_pem: None,
        cert_pem: Some(certificate),
        key_pem: Some(key),
        server_name: "localhost".to_owned(),
        ..TlsAccess::default()
    })
}
