//! Logs in to a test restore without a password. The copy trusts one new certificate, whose common name is root's.

use std::path::Path;

use tokio::process::Command;

use crate::etcd::{SnapshotDb, TlsAccess};
use crate::pki::{KeyAndCertificate, for_local_user};
use crate::units::{Minor, Version};

/// From this version on, etcd's v3 API takes a common name as the user.
const FIRST_VERSION: Minor = Minor::new(3, 2);

pub(super) async fn is_needed(data_dir: &Path, version: &Version) -> bool {
    // The start reports a database that cannot be read.
    version.minor() >= FIRST_VERSION
        && SnapshotDb::read(&data_dir.join("member/snap/db"), SnapshotDb::has_authentication).await.unwrap_or(false)
}

/// `dir` is the copy's working directory, which is private.
pub(super) fn set_up(etcd: &mut Command, dir: &Path) -> std::io::Result<TlsAccess> {
    let KeyAndCertificate { certificate, key } = for_local_user("root").map_err(std::io::Error::other)?;
    std::fs::write(dir.join("root.crt"), &certificate)?;
    std::fs::write(dir.join("root.key"), &key)?;
    etcd.args(["--cert-file=root.crt", "--key-file=root.key", "--trusted-ca-file=root.crt", "--client-cert-auth"]);
    Ok(TlsAccess {
        ca_pem: None,
        shown_pem: Some(certificate.clone()),
        cert_pem: Some(certificate),
        key_pem: Some(key),
        server_name: "localhost".to_owned(),
    })
}
