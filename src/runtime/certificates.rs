//! Reads and replaces certificate files. A private key travels only on standard input or output.

use super::response::run_script_with_input;
use crate::host::Host;
use crate::pki::KeyFacts;
use crate::runtime::response::run_script;
use crate::runtime::service::MARGIN;
use crate::runtime::{RuntimeError, scripts};

/// The PEM blocks of one kind in a file.
pub(crate) struct PemFile {
    /// The path with links resolved.
    pub real_path: String,
    /// Empty if the file is unreadable.
    pub text: String,
}

/// Returns the certificates in each file, without any key.
pub(crate) async fn read_certificate_files(host: &Host, paths: &[&str]) -> Result<Vec<PemFile>, RuntimeError> {
    read(host, "CERTIFICATE", paths).await
}

/// Returns the certificates in a file, or an empty text.
pub(crate) async fn read_certificates(host: &Host, path: &str) -> Result<String, RuntimeError> {
    Ok(read(host, "CERTIFICATE", &[path]).await?.into_iter().map(|file| file.text).collect())
}

/// Returns the private key in a file, or an empty text.
pub(crate) async fn read_key(host: &Host, path: &str) -> Result<String, RuntimeError> {
    Ok(read(host, "PRIVATE KEY", &[path]).await?.into_iter().map(|file| file.text).collect())
}

/// Returns what the host can tell of the private key in a file without sending it, or `None` if there is none.
pub(crate) async fn inspect_key(host: &Host, path: &str) -> Result<Option<KeyFacts>, RuntimeError> {
    let response = run_script(host, scripts::READ_PUBLIC_KEY, &[path], MARGIN).await?;
    Ok(response.get("found").map(|_| KeyFacts::of_public_key(response.all("public").join("\n").as_bytes())))
}

async fn read(host: &Host, kind: &str, paths: &[&str]) -> Result<Vec<PemFile>, RuntimeError> {
    let response = run_script(host, scripts::READ_PEM, &[[kind].as_slice(), paths].concat(), MARGIN).await?;
    let file = |(index, path): (usize, &&str)| PemFile {
        real_path: response.get(&format!("real{index}")).filter(|real| !real.is_empty()).unwrap_or(path).to_owned(),
        text: response.all(&format!("file{index}")).join("\n"),
    };
    Ok(paths.iter().enumerate().map(file).collect())
}

/// Where to write a PEM file.
#[derive(Clone, Copy)]
pub(crate) struct PemTarget<'a> {
    pub path: &'a str,
    /// An existing file is kept as `PATH.quorate-RUN`.
    pub run: &'a str,
    /// The owner of a new file, and its home directory in case the account has to be created.
    pub account: Option<(&'a str, &'a str)>,
}

/// Replaces the certificates in a file with one rename. Its owner, mode and any key in it stay.
pub(crate) async fn write_certificates(host: &Host, to: PemTarget<'_>, pem: &str) -> Result<(), RuntimeError> {
    write(host, to, ("CERTIFICATE", "644"), pem).await
}

pub(crate) async fn write_key(host: &Host, to: PemTarget<'_>, pem: &str) -> Result<(), RuntimeError> {
    write(host, to, ("PRIVATE KEY", "600"), pem).await
}

async fn write(host: &Host, to: PemTarget<'_>, (kind, mode): (&str, &str), pem: &str) -> Result<(), RuntimeError> {
    let (user, home) = to.account.unwrap_or_default();
    let args = [to.path, to.run, kind, mode, user, home];
    run_script_with_input(host, scripts::WRITE_PEM, &args, pem.as_bytes(), MARGIN).await.map(drop)
}
