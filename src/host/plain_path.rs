//! Provides paths that ssh reads literally.
//!
//! ssh expands `%x` and `${NAME}` in some paths, and which ones depends on its version. There is no escape for `${`.
//! With `ProxyJump`, it also pastes the path of its configuration file into a shell command. So ssh is never given such
//! a path: it gets a symbolic link in the control directory instead.

use std::ffi::OsString;
use std::io;
use std::os::unix::ffi::OsStrExt as _;
use std::path::{Path, PathBuf};

use crate::spec::model::Ssh;

/// ssh looks for the public key and the certificate next to a private key.
const IDENTITY_SUFFIXES: [&str; 2] = [".pub", "-cert.pub"];

/// Whether the path has no character that ssh or a shell interprets.
pub(super) fn is_plain(path: &Path) -> bool {
    let is_literal = |byte: &u8| !byte.is_ascii() || byte.is_ascii_alphanumeric() || b"/._-+,@:=~".contains(byte);
    path.as_os_str().as_bytes().iter().all(is_literal)
}

/// Returns the same connection settings, with each path that is not plain replaced by a link in `dir`.
pub(super) fn link_files(ssh: &Ssh, dir: &Path) -> io::Result<Ssh> {
    let plain = |file: &Option<PathBuf>, name: &str, suffixes: &[&str]| match file {
        Some(file) if !is_plain(file) => link(file, dir.join(name), suffixes).map(Some),
        other => Ok(other.clone()),
    };
    Ok(Ssh {
        identity_file: plain(&ssh.identity_file, "identity", &IDENTITY_SUFFIXES)?,
        config_file: plain(&ssh.config_file, "config", &[])?,
        known_hosts_file: plain(&ssh.known_hosts_file, "known_hosts", &[])?,
        ..ssh.clone()
    })
}

fn link(file: &Path, link: PathBuf, suffixes: &[&str]) -> io::Result<PathBuf> {
    let file = std::path::absolute(file)?;
    for suffix in [""].iter().chain(suffixes) {
        let with_suffix = |path: &Path| OsString::from_iter([path.as_os_str(), suffix.as_ref()]);
        std::os::unix::fs::symlink(with_suffix(&file), with_suffix(&link))?;
    }
    Ok(link)
}

/// Returns ssh's log with the links of [`link_files`] replaced by the paths that the user declared.
pub(super) fn with_declared_paths(log: &str, linked: &Ssh, declared: &Ssh) -> String {
    let files = |ssh: &Ssh| [&ssh.identity_file, &ssh.config_file, &ssh.known_hosts_file].map(Clone::clone);
    let pairs = files(linked).into_iter().flatten().zip(files(declared).into_iter().flatten());
    pairs.fold(log.to_owned(), |log, (link, file)| log.replace(&*link.to_string_lossy(), &file.to_string_lossy()))
}
