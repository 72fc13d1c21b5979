//! The `connection` block: how to connect to a member's host. A member's block overrides the cluster's attribute by
//! attribute if both are of the same kind.

use std::path::PathBuf;

use hcl_edit::structure::Block;

use super::super::model::{Become, Connection, Password, Ssh};
use super::{address, paths};
use crate::spec::eval::Cx;
use crate::spec::rule::SpecRule;
use crate::spec::section::{Placed, Schema, Section};
use crate::spec::source::{FileId, Site};
use crate::spec::text;
use crate::units::Span;

pub const SSH: Schema = Schema {
    attributes: &[
        "user",
        "port",
        "host",
        "identity_file",
        "config_file",
        "known_hosts_file",
        "connect_timeout",
        "reconnect_for",
        "become",
        "become_password",
        "forward",
        "use_master",
    ],
    blocks: &[],
};
const LOCAL: Schema = Schema { attributes: &["become"], blocks: &[] };
const CONNECT_TIMEOUT: Span = Span::from_secs(10);
/// Long enough for an sshd restart or a network switchover, but short compared with the time that a member may be down.
const RECONNECT_FOR: Span = Span::from_secs(30);
const MAX_USER_LEN: usize = 64;

/// The settings of one block. Unset attributes are `None`.
#[derive(Debug, Clone, Default)]
pub struct ConnectionConfig {
    kind: ConnectionKind,
    host: Option<Placed<String>>,
    user: Option<String>,
    port: Option<u16>,
    identity_file: Option<PathBuf>,
    config_file: Option<PathBuf>,
    known_hosts_file: Option<PathBuf>,
    connect_timeout: Option<Span>,
    reconnect_for: Option<Span>,
    become_: Option<Become>,
    become_password: Option<Password>,
    forward: Option<bool>,
    use_master: Option<bool>,
}

#[derive(Debug, Clone, Copy, Default, PartialEq, Eq)]
enum ConnectionKind {
    #[default]
    Ssh,
    Local,
}

impl ConnectionConfig {
    pub fn local() -> Self {
        Self { kind: ConnectionKind::Local, ..Self::default() }
    }

    /// Returns the location of `host`, which names a single host and so can apply to only one member.
    pub fn host_site(&self) -> Option<Site> {
        self.host.as_ref().map(|host| host.site)
    }

    pub fn is_local(&self) -> bool {
        self.kind == ConnectionKind::Local
    }

    /// Fills the unset attributes from the cluster's block, `base`.
    pub fn merged_over(self, base: &Self) -> Self {
        if self.kind != base.kind {
            return self;
        }
        Self {
            kind: self.kind,
            host: self.host.or_else(|| base.host.clone()),
            user: self.user.or_else(|| base.user.clone()),
            port: self.port.or(base.port),
            identity_file: self.identity_file.or_else(|| base.identity_file.clone()),
            config_file: self.config_file.or_else(|| base.config_file.clone()),
            known_hosts_file: self.known_hosts_file.or_else(|| base.known_hosts_file.clone()),
            connect_timeout: self.connect_timeout.or(base.connect_timeout),
            reconnect_for: self.reconnect_for.or(base.reconnect_for),
            become_: self.become_.or(base.become_),
            become_password: self.become_password.or_else(|| base.become_password.clone()),
            forward: self.forward.or(base.forward),
            use_master: self.use_master.or(base.use_master),
        }
    }

    pub fn into_connection(self, address: &str) -> Connection {
        let become_ = self.become_.unwrap_or(if self.become_password.is_some() { Become::Sudo } else { Become::No });
        match self.kind {
            ConnectionKind::Local => Connection::Local { become_ },
            ConnectionKind::Ssh => Connection::Ssh(Ssh {
                destination: self.host.map_or_else(|| address.to_owned(), |host| host.value),
                user: self.user,
                port: self.port,
                identity_file: self.identity_file,
                config_file: self.config_file,
                known_hosts_file: self.known_hosts_file,
                connect_timeout: self.connect_timeout.unwrap_or(CONNECT_TIMEOUT),
                reconnect_for: self.reconnect_for.unwrap_or(RECONNECT_FOR),
                become_,
                become_password: self.become_password,
                dials_directly: self.forward == Some(false),
                uses_master: self.use_master == Some(true),
            }),
        }
    }
}

pub fn read(file: FileId, block: &Block, cx: &mut Cx) -> ConnectionConfig {
    let section = Section::from_block(file, block, "connection block", cx);
    let kind = match block.labels.as_slice() {
        [kind] if kind.as_str() == "local" => ConnectionKind::Local,
        [kind] if kind.as_str() == "ssh" => ConnectionKind::Ssh,
        [kind] => {
            let detail = format!(
                "The connection type {} is not supported. Use \"ssh\" or \"local\".",
                text::quoted(kind.as_str())
            );
            cx.reports.error(SpecRule::UnknownSetting, section.site, "Unsupported connection type", detail);
            ConnectionKind::Ssh
        }
        _ => {
            let detail = "Write connection \"ssh\" { … } or connection \"local\" { … }.";
            cx.reports.error(SpecRule::Label, section.site, "Missing connection type", detail);
            // Continue, because the body may have errors too.
            ConnectionKind::Ssh
        }
    };
    let section = section.checked_against(if kind == ConnectionKind::Ssh { &SSH } else { &LOCAL }, cx);
    let become_ = section.choice("become", &[("sudo", Become::Sudo), ("no", Become::No)], cx);
    if kind == ConnectionKind::Local {
        return ConnectionConfig { kind, become_, ..ConnectionConfig::default() };
    }
    ConnectionConfig {
        kind,
        host: section.text("host", cx).and_then(|host| check_host(host, cx)),
        user: section.text("user", cx).and_then(|user| check_user(user, cx)),
        port: section.whole_number("port", 1..=u64::from(u16::MAX), cx).and_then(|port| u16::try_from(port.value).ok()),
        identity_file: paths::on_controller(&section, "identity_file", cx),
        config_file: paths::on_controller(&section, "config_file", cx),
        known_hosts_file: paths::on_controller(&section, "known_hosts_file", cx),
        connect_timeout: super::policies::timeout(&section, "connect_timeout", cx),
        reconnect_for: super::policies::timeout(&section, "reconnect_for", cx),
        become_,
        become_password: cx.login_secret(|cx| become_password(&section, cx)),
        forward: section.flag("forward", cx).map(|flag| flag.value),
        use_master: section.flag("use_master", cx).map(|flag| flag.value),
    }
}

fn become_password(section: &Section, cx: &mut Cx) -> Option<Password> {
    let Placed { value, site } = section.secret_text("become_password", cx)?;
    cx.secrets.push(value.clone());
    // sudo reads one line, and would pass the rest on to the command.
    if value.is_empty() || value.contains(['\n', '\r', '\0']) {
        let detail = "The password must be one line, and not empty. If it comes from a file, use chomp(file(…)).";
        cx.reports.error(SpecRule::Value, site, "Invalid password", detail);
        return None;
    }
    Some(Password::Inline(value))
}

/// Accepts an address or a `~/.ssh/config` alias, but nothing that `ssh` could mistake for an option.
fn check_host(host: Placed<String>, cx: &mut Cx) -> Option<Placed<String>> {
    let Placed { value, site } = host;
    let is_alias = value.len() <= 253
        && value.starts_with(|c: char| c.is_ascii_alphanumeric())
        && value.chars().all(|c| c.is_ascii_alphanumeric() || "-_.".contains(c));
    if is_alias {
        return Some(Placed { value, site });
    }
    if let Some(parts) = split_destination(&value) {
        let detail = format!("{} includes a user or port. Set them separately: {parts}.", text::quoted(&value));
        cx.reports.error(SpecRule::Value, site, "Invalid host", detail);
        return None;
    }
    let value =
        address::host(&value).map_err(|why| cx.reports.error(SpecRule::Value, site, "Invalid host", why)).ok()?;
    Some(Placed { value, site })
}

/// Rewrites `user@host:port`, which other tools accept, as separate connection arguments.
fn split_destination(given: &str) -> Option<String> {
    let (user, rest) = given.rsplit_once('@').map_or((None, given), |(user, rest)| (Some(user), rest));
    let (host, port) = match rest.rsplit_once(':') {
        Some((host, port)) if !host.contains(':') || host.ends_with(']') => (host, Some(port.parse::<u16>().ok()?)),
        _ => (rest, None),
    };
    if (user.is_none() && port.is_none()) || host.is_empty() || host.contains(['/', ' ', ':']) {
        return None;
    }
    let mut parts = vec![format!("host = {}", text::quoted(host.trim_matches(['[', ']'])))];
    parts.extend(port.map(|port| format!("port = {port}")));
    parts.extend(user.map(|user| format!("user = {}", text::quoted(user))));
    let last = parts.pop()?;
    Some(format!("{} and {last}", parts.join(", ")))
}

fn check_user(user: Placed<String>, cx: &mut Cx) -> Option<String> {
    let Placed { value, site } = user;
    let plain = |c: char| c.is_ascii_alphanumeric() || "-_.@\\+$".contains(c);
    if value.len() <= MAX_USER_LEN && !value.starts_with('-') && !value.is_empty() && value.chars().all(plain) {
        return Some(value);
    }
    let detail =
        format!("{} is not a valid user name. Use letters, digits, \"-\", \"_\" and \".\".", text::quoted(&value));
    cx.reports.error(SpecRule::Name, site, "Invalid user name", detail);
    None
}
