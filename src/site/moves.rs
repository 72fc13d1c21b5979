//! The drop-ins that let a unit use a directory to which its member's data has moved.

use std::collections::BTreeMap;

use serde::{Deserialize, Serialize};

use super::systemd_quote;
use crate::units::{Sha256, is_below};

/// Such a drop-in describes the disks of one host, so new members and rebuilds do not get it.
pub(crate) const MOUNT_DROP_IN_PREFIX: &str = "quorate-mount-";

#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(test, derive(schemars::JsonSchema))]
pub(crate) struct DropIn {
    pub name: String,
    pub text: String,
}

/// Each directory has its own, because both sides must work during a move.
pub(crate) fn drop_in_names(directory: &str) -> [String; 2] {
    let digest = Sha256::of(directory.as_bytes()).short();
    [format!("{MOUNT_DROP_IN_PREFIX}{digest}.conf"), format!("quorate-sandbox-{digest}.conf")]
}

/// The properties of a unit that restrict its view of the file system.
pub(crate) struct Sandbox<'a>(pub &'a BTreeMap<String, String>);

impl Sandbox<'_> {
    fn value(&self, property: &str) -> Option<&str> {
        self.0.get(property).map(String::as_str).filter(|value| !matches!(*value, "" | "no"))
    }

    fn covers(&self, property: &str, path: &str) -> bool {
        let words = self.value(property).unwrap_or_default().split_whitespace();
        is_in_any(path, words.filter_map(|word| word.trim_start_matches(['-', '+']).split(':').next()))
    }

    /// Returns the property that keeps the unit from a path, whatever a drop-in allows.
    pub fn forbids(&self, path: &str) -> Option<&'static str> {
        if self.value("ProtectHome") == Some("yes") && is_in_home(path) {
            return Some("ProtectHome");
        }
        if self.value("PrivateTmp").is_some() && is_in_any(path, ["/tmp", "/var/tmp"]) {
            return Some("PrivateTmp");
        }
        let general = ["DynamicUser", "RootDirectory", "RootImage"].into_iter().find(|name| self.value(name).is_some());
        general
            .or_else(|| ["InaccessiblePaths", "InaccessibleDirectories"].into_iter().find(|it| self.covers(it, path)))
    }

    /// Returns the directive that makes a path writable, if one is needed.
    fn opening(&self, path: &str) -> Option<&'static str> {
        if self.covers("TemporaryFileSystem", path) || (self.value("ProtectHome") == Some("tmpfs") && is_in_home(path))
        {
            return Some("BindPaths");
        }
        let restrictions = ["ProtectSystem", "ProtectHome", "ReadOnlyPaths", "ReadOnlyDirectories"];
        restrictions.into_iter().find_map(|property| self.value(property))?;
        // systemd 231 has renamed the directive, and 232 has added this property.
        Some(if self.0.contains_key("DynamicUser") { "ReadWritePaths" } else { "ReadWriteDirectories" })
    }

    /// `writable` is the directory itself or its parent.
    pub fn drop_ins(&self, directory: &str, writable: &str, mount_point: &str) -> Vec<DropIn> {
        let [for_mount, for_sandbox] = drop_in_names(directory);
        let comment = format!("# Written by quorate for {directory}/");
        let mut drop_ins = Vec::new();
        if mount_point != "/" {
            // The assertion also covers a disk that systemd does not know.
            let text = format!(
                "{comment}\n[Unit]\nRequiresMountsFor={}\nAssertPathIsMountPoint={}",
                unit_word(mount_point),
                mount_point.replace('%', "%%")
            );
            drop_ins.push(DropIn { name: for_mount, text });
        }
        if let Some(directive) = self.opening(writable) {
            let text = format!("{comment}\n[Service]\n{directive}={}", unit_word(&format!("-{writable}")));
            drop_ins.push(DropIn { name: for_sandbox, text });
        }
        drop_ins
    }
}

fn unit_word(path: &str) -> String {
    let is_plain = path.bytes().all(|byte| byte.is_ascii_alphanumeric() || b"/-_.".contains(&byte));
    if is_plain { path.to_owned() } else { systemd_quote(path, "%") }
}

fn is_in_home(path: &str) -> bool {
    is_in_any(path, ["/home", "/root", "/run/user"])
}

fn is_in_any<'d>(path: &str, directories: impl IntoIterator<Item = &'d str>) -> bool {
    directories.into_iter().any(|directory| directory == "/" || path == directory || is_below(path, directory))
}
