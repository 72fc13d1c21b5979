//! How the controller reaches a host.

use std::path::PathBuf;

use serde::{Deserialize, Serialize};

use super::Password;
use crate::units::Span;

/// How to connect to a member's host.
#[derive(Debug, Clone, PartialEq, Eq, Hash, Serialize, Deserialize)]
#[cfg_attr(test, derive(schemars::JsonSchema))]
#[serde(tag = "type", rename_all = "kebab-case")]
pub enum Connection {
    /// The machine that quorate runs on.
    Local {
        become_: Become,
    },
    Ssh(Ssh),
}

/// A connection through the system's `ssh`, which honors `~/.ssh/config`.
#[derive(Debug, Clone, PartialEq, Eq, Hash, Serialize, Deserialize)]
#[cfg_attr(test, derive(schemars::JsonSchema))]
pub struct Ssh {
    /// The destination passed to `ssh`: the member's address, unless `host` sets another, such as an alias in
    /// ~/.ssh/config.
    pub destination: String,
    pub user: Option<String>,
    pub port: Option<u16>,
    pub identity_file: Option<PathBuf>,
    /// The file to use instead of ~/.ssh/config.
    pub config_file: Option<PathBuf>,
    /// The file to use instead of ~/.ssh/known_hosts.
    pub known_hosts_file: Option<PathBuf>,
    pub connect_timeout: Span,
    /// How long to keep trying to reconnect after the connection is lost.
    pub reconnect_for: Span,
    pub become_: Become,
    /// The answer to sudo's prompt.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub(crate) become_password: Option<Password>,
    /// `forward = false`: the controller connects to etcd itself.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub(crate) dials_directly: bool,
    /// `use_master = true`: the user opens the SSH connection, as a master.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub(crate) uses_master: bool,
}

/// Whether commands run as the login user or through `sudo -n`.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Hash, Serialize, Deserialize)]
#[cfg_attr(test, derive(schemars::JsonSchema))]
#[serde(rename_all = "kebab-case")]
pub enum Become {
    No,
    Sudo,
}
