//! Manages a member's binary: saves the old one, installs the new one with a single rename, and rolls that back.

use std::time::Duration;

use super::response::{Response, ScriptCall};
use crate::host::Host;
use crate::runtime::response::run_script;
use crate::runtime::{RuntimeError, scripts};
use crate::site::check_path;
use crate::units::host_text::identifier;
use crate::units::{Sha256, Version};

/// The timeout for copying and hashing a binary on its host. It allows for copying, flushing and reading 50 MB on a
/// slow disk.
pub const COPY_DEADLINE: Duration = Duration::from_secs(300);

/// The timeout for the work done while the member is down: a rename, plus digests if a file has changed.
const RENAME_DEADLINE: Duration = Duration::from_secs(60);

/// The replacement of one binary with another.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Swap {
    /// The path of the member's binary, which may be a symbolic link.
    pub path: String,
    /// The file to copy, if the binary is a regular file.
    pub source: String,
    /// The new target, if the binary is a symbolic link.
    pub link: String,
    pub old: Sha256,
    pub new: Sha256,
    /// The fingerprints of PATH and SOURCE when their digests were computed, or empty. A file with an unchanged
    /// fingerprint is not read again.
    pub old_print: String,
    pub source_print: String,
}

impl Swap {
    /// Returns a swap from the old binary to a staged one.
    pub fn to_staged(path: &str, staged: &str, old: Sha256, new: Sha256) -> Self {
        Self {
            path: path.to_owned(),
            source: staged.to_owned(),
            link: staged.to_owned(),
            old,
            new,
            old_print: String::new(),
            source_print: String::new(),
        }
    }

    /// Adds the fingerprints that the two files had when their digests were computed.
    #[must_use]
    pub fn with_fingerprints(self, old_print: Option<&str>, source_print: Option<&str>) -> Self {
        let owned = |fingerprint: Option<&str>| fingerprint.unwrap_or_default().to_owned();
        Self { old_print: owned(old_print), source_print: owned(source_print), ..self }
    }
}

/// Where an old binary is saved for rollback: `STORE/VERSION/etcd`.
#[derive(Debug, Clone, Copy)]
pub struct Keep<'a> {
    pub store: &'a str,
    pub version: &'a Version,
}

/// A swap that needs only a rename to complete.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct PreparedSwap {
    pub(crate) swap: Swap,
    /// The package that owns the file. Its next update would overwrite the binary.
    pub package: Option<String>,
    /// Where the old binary was saved, if that was requested.
    pub kept: Option<String>,
    /// Whether the new binary is already in place, so that a commit does nothing.
    pub already: bool,
    pub(crate) old_fingerprint: String,
    pub(crate) new_fingerprint: String,
    /// The link's new target, if no SELinux rule keeps its label.
    pub(crate) unrecorded_label: Option<String>,
}

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum SwapState {
    Swapped,
    /// The new binary was already in place.
    Already,
}

/// The rollback of a binary swap.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct SwapBack {
    pub path: String,
    /// The path of the saved old binary.
    pub kept: String,
    /// The previous target of a symbolic link. If it is unknown (`None`), the link is pointed at the saved binary.
    pub old_target: Option<String>,
    pub old: Sha256,
    pub new: Sha256,
}

/// Copies the binary at `source` to the store, for rollback. `source` may be `/proc/PID/exe`, to save the running
/// binary. Returns the path of the copy.
pub async fn keep_binary(
    host: &Host,
    source: &str,
    digest: Sha256,
    store: &str,
    version: &Version,
) -> Result<String, RuntimeError> {
    let source = check_path("binary", source)?;
    let args = [source.as_str(), &digest.to_string(), store, &version.to_string()];
    let response = run_script(host, scripts::SAVE_BINARY, &args, COPY_DEADLINE).await?;
    Ok(response.require("path")?.to_owned())
}

/// Returns the path of the saved binary with this digest, if there is one.
pub async fn find_kept(
    host: &Host,
    digest: Sha256,
    store: &str,
    version: &Version,
) -> Result<Option<String>, RuntimeError> {
    let args = [&digest.to_string(), store, &version.to_string()];
    let response = run_script(host, scripts::FIND_SAVED_BINARY, &args, COPY_DEADLINE).await?;
    Ok(response.get("path").map(str::to_owned))
}

/// Does the part of a swap that is possible while the member runs. It first saves the old binary, if requested. It then
/// stages the new file next to the old one with the same owner, mode and label, flushes it and verifies its digest.
/// Calling it again starts over.
pub async fn prepare_swap(host: &Host, swap: &Swap, keep: Option<&Keep<'_>>) -> Result<PreparedSwap, RuntimeError> {
    let path = check_path("binary", &swap.path)?;
    let source = check_path("binary", &swap.source)?;
    let (store, version) = keep.map_or_else(Default::default, |keep| (keep.store, keep.version.to_string()));
    let old = swap.old.to_string();
    let new = swap.new.to_string();
    let fingerprints = [swap.old_print.as_str(), &swap.source_print];
    let args = [path.as_str(), &source, &swap.link, &old, &new, store, &version, fingerprints[0], fingerprints[1]];
    let response = run_script(host, scripts::PREPARE_SWAP, &args, COPY_DEADLINE).await?;
    Ok(PreparedSwap {
        swap: Swap { path, source, ..swap.clone() },
        package: response.get("package").filter(|name| !name.is_empty()).map(identifier),
        kept: response.get("kept").map(str::to_owned),
        already: response.require("state")? == "already",
        old_fingerprint: response.require("old-print")?.to_owned(),
        new_fingerprint: response.get("new-print").unwrap_or_default().to_owned(),
        unrecorded_label: response.get("unrecorded-label").map(identifier),
    })
}

/// Installs a prepared binary with one rename. Refuses if the file is neither the old nor the new binary.
pub async fn commit_swap(host: &Host, prepared: &PreparedSwap) -> Result<SwapState, RuntimeError> {
    if prepared.already {
        return Ok(SwapState::Already);
    }
    swapped(&commit_call(prepared).run(host).await?)
}

pub(super) fn commit_call(prepared: &PreparedSwap) -> ScriptCall {
    let Swap { path, old, new, .. } = &prepared.swap;
    let args =
        [path.as_str(), &prepared.old_fingerprint, &prepared.new_fingerprint, &old.to_string(), &new.to_string()];
    ScriptCall::new(scripts::COMMIT_SWAP, &args, RENAME_DEADLINE)
}

pub(super) fn swapped(response: &Response) -> Result<SwapState, RuntimeError> {
    Ok(if response.require("state")? == "already" { SwapState::Already } else { SwapState::Swapped })
}

/// Removes the binary that was prepared for a member whose turn never came.
pub async fn discard_swap(host: &Host, path: &str) -> Result<(), RuntimeError> {
    let path = check_path("binary", path)?;
    run_script(host, scripts::DISCARD_SWAP, &[&path], RENAME_DEADLINE).await.map(drop)
}

/// Restores the old binary, with as few preconditions as possible. The file being replaced need not exist, and no disk
/// space is needed if the saved binary is on the same file system. A link is pointed at its old target if that is still
/// the old binary, and otherwise at the saved one.
pub async fn swap_back(host: &Host, back: &SwapBack) -> Result<SwapState, RuntimeError> {
    let path = check_path("binary", &back.path)?;
    let kept = check_path("binary", &back.kept)?;
    let target = back.old_target.as_deref().unwrap_or_default();
    let args = [path.as_str(), &kept, target, &back.old.to_string(), &back.new.to_string()];
    swapped(&run_script(host, scripts::ROLLBACK_BINARY, &args, COPY_DEADLINE).await?)
}
