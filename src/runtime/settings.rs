//! Edits the files that set a member's options. New files are staged next to the old ones while the member runs,
//! installed with one rename each while it is down, and can be rolled back. Only changed lines are sent to the host,
//! never a whole file.

use std::time::Duration;

use super::definition::Definition;
use super::member_runtime::orchestrator;
use crate::facts::settings::{FileEdit, SettingsKind};
use crate::host::Host;
use crate::runtime::response::run_script;
use crate::runtime::{RuntimeError, scripts};
use crate::site::check_path;

/// The timeout for reading and writing a small file on a slow disk, and for systemd to reload its units.
const DEADLINE: Duration = Duration::from_secs(90);

/// Where the old file is saved for rollback, and the contents of its marker file.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct KeepSettings {
    pub path: String,
    pub note: String,
}

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum SettingsState {
    /// The new file is staged next to the old one.
    Ready,
    Changed,
    /// The file already has the new contents.
    Already,
}

/// Stages the new file next to the old one, and saves the old one.
pub async fn stage_settings(host: &Host, edit: &FileEdit, keep: &KeepSettings) -> Result<SettingsState, RuntimeError> {
    // The kubelet reads the folder of such a file, so nothing is staged there.
    if edit.kind.names_image() {
        return unmasked(host, edit).await.map(|_| SettingsState::Ready);
    }
    apply_edit(host, &unmasked(host, edit).await?, "ready", Some(keep), None).await
}

/// Installs the new file, creating it first if it is not staged. Reloads systemd if the file is a unit.
pub async fn place_settings(host: &Host, edit: &FileEdit, keep: &KeepSettings) -> Result<SettingsState, RuntimeError> {
    apply_edit(host, &unmasked(host, edit).await?, "place", Some(keep), None).await
}

/// Like [`place_settings`], without saving the old file.
pub(super) async fn place_unrecorded(host: &Host, edit: &FileEdit) -> Result<(), RuntimeError> {
    apply_edit(host, &unmasked(host, edit).await?, "place", None, None).await.map(drop)
}

/// Removes the file that [`stage_settings`] has staged.
pub(crate) async fn discard_settings(host: &Host, edit: &FileEdit) -> Result<(), RuntimeError> {
    if edit.kind.names_image() { Ok(()) } else { apply_edit(host, edit, "discard", None, None).await.map(drop) }
}

/// Rolls back a file by applying the reverse edit. `kept` is a copy of the old contents, which is used if the disk is
/// full.
pub async fn restore_settings(host: &Host, back: &FileEdit, kept: &str) -> Result<SettingsState, RuntimeError> {
    apply_edit(host, &unmasked(host, back).await?, "place", None, Some(kept)).await
}

/// Gives a file or a directory an octal mode.
pub(super) async fn set_mode(host: &Host, path: &str, mode: &str) -> Result<(), RuntimeError> {
    run_script(host, scripts::SET_MODE, &[&check_path("file", path)?, mode], DEADLINE).await.map(drop)
}

/// Returns the edit with what a plan leaves out: the name of the image, and the values that may be secrets.
async fn unmasked(host: &Host, edit: &FileEdit) -> Result<FileEdit, RuntimeError> {
    if !edit.kind.names_image() && !edit.has_redacted_values() {
        return Ok(edit.clone());
    }
    let definition = Definition::read(host, &edit.path, edit.kind, "").await?;
    if edit.kind.names_image() {
        return definition.unmasked(edit);
    }
    // The script compares the file's digest, so it refuses one that has lost a value.
    Ok(FileEdit { hunks: edit.revealed_hunks(&definition.file.text), ..edit.clone() })
}

pub(super) async fn apply_edit(
    host: &Host,
    edit: &FileEdit,
    mode: &str,
    keep: Option<&KeepSettings>,
    reserve: Option<&str>,
) -> Result<SettingsState, RuntimeError> {
    if let Some(orchestrator) = orchestrator(host) {
        return orchestrator.apply_edit(host, edit, mode == "place", keep).await;
    }
    let path = check_path("settings file", &edit.path)?;
    let kept = keep.map(|keep| check_path("saved file", &keep.path)).transpose()?.unwrap_or_default();
    let reserve = reserve.map(|path| check_path("saved file", path)).transpose()?.unwrap_or_default();
    let reload = match edit.kind {
        SettingsKind::Unit | SettingsKind::ContainerUnit => "yes",
        SettingsKind::ContainerScript | SettingsKind::Compose => "no",
        SettingsKind::DropIn => "ours",
        SettingsKind::Arguments | SettingsKind::Environment | SettingsKind::ConfigFile | SettingsKind::Manifest => "no",
    };
    let note = keep.map(|keep| keep.note.as_str()).unwrap_or_default();
    let mut args: Vec<String> =
        [&path, &edit.before.to_string(), &edit.after.to_string(), reload, mode, &kept, note, &reserve]
            .map(str::to_owned)
            .into();
    for hunk in &edit.hunks {
        args.extend([hunk.line.to_string(), hunk.old.len().to_string(), hunk.new.len().to_string()]);
        args.extend(hunk.new.iter().cloned());
    }
    let args: Vec<&str> = args.iter().map(String::as_str).collect();
    let response = run_script(host, scripts::WRITE_SETTINGS, &args, DEADLINE).await?;
    Ok(match response.require("state")? {
        "already" => SettingsState::Already,
        "ready" => SettingsState::Ready,
        _ => SettingsState::Changed,
    })
}
