//! Explains what import could not read or was not authorized to query, with hints that use import's own options.
//!
//! The hints of connection and etcd client errors suggest changing the spec, which does not exist yet.

use super::{ImportRequest, PASSWORD, Reach};
use crate::facts::inventory::{FailureKind, HostFacts, Inventory, MemberFacts, MemberView};
use crate::health::traces::BECOME_ROOT;
use crate::units::Problem;

/// Explains why the member cannot be imported, if the cause is missing permissions or credentials.
pub(super) fn denial(view: &MemberView, request: &ImportRequest) -> Option<Problem> {
    let host = view.host.known()?;
    let with_hint =
        |message: &str, advice: &str| Problem::observed(format!("{}: {message}", view.host_label)).fix(advice);
    let why = match view.etcd.known() {
        Some(etcd) if host.member.is_some() => return Some(with_hint(etcd.denied.as_ref()?, &login_hint(request))),
        _ => view.etcd.why().unwrap_or_default(),
    };
    let is_running = host.processes.iter().any(|process| process.is_declared_member);
    let notes = host.notes.join("; ");
    if host.member.is_none() && is_running {
        let advice = if host.unprivileged { root_hint(request) } else { "fix that on the host, then import again" };
        return Some(with_hint(&format!("etcd is running, but its configuration is unknown: {notes}"), advice));
    }
    let kind = &view.failure.kind;
    if let FailureKind::Denied { error: message } = kind {
        return Some(with_hint(message, &login_hint(request)));
    }
    if *kind == FailureKind::Tunnel {
        return Some(Problem::observed(why).context(&view.host_label).with_hints(&view.failure.hints));
    }
    if host.unprivileged {
        if !is_running && host.service().is_some_and(|service| service.is_reported_running()) {
            return Some(with_hint("the unit is active, but this account cannot see its process", root_hint(request)));
        }
        if host.member.as_ref().is_some_and(|facts| facts.environment_unread && facts.config_file.is_none()) {
            let message = format!("this account cannot read the environment of etcd, and etcd is unreachable: {why}");
            return Some(with_hint(&message, root_hint(request)));
        }
        if *kind == FailureKind::NotAsked {
            return Some(with_hint(why, root_hint(request)));
        }
    }
    (is_running && matches!(kind, FailureKind::Tls | FailureKind::FileMissing))
        .then(|| with_hint(why, tls_hint(request)))
}

fn root_hint(request: &ImportRequest) -> &'static str {
    match request.reach {
        Reach::Local => "run the import as root",
        Reach::Ssh { .. } => "import again with -sudo, or log in as root",
    }
}

fn login_hint(request: &ImportRequest) -> String {
    let password = format!("the environment variable QUORATE_VAR_{PASSWORD}");
    match &request.etcd_user {
        None => format!(
            "authentication is enabled: import again with -etcd-user=root (or another user with the root role), and \
             that user's password in {password}. If users are identified by the common name of a certificate, give that \
             user's files on the hosts with -client-cert and -client-key instead"
        ),
        Some(user) => format!("check that the etcd user {user:?} exists and has the root role, and check {password}"),
    }
}

fn tls_hint(request: &ImportRequest) -> &'static str {
    if request.certificates.is_empty() {
        "check the member's certificates, or name other files on the hosts with -client-ca, -client-cert and -client-key"
    } else {
        "check that -client-ca, -client-cert and -client-key name files on the hosts that the member accepts"
    }
}

/// Whether the data directory was read from the member, and not derived from its unit or from a default.
pub(super) fn is_data_dir_known(facts: &MemberFacts) -> bool {
    if facts.data_dir.path_without_volume().is_some() {
        return false;
    }
    // An account that cannot read the environment of a process cannot read its working directory either.
    let is_absolute = facts.option("data-dir").is_some_and(|option| option.value.starts_with('/'));
    !facts.environment_unread || (is_absolute && !facts.is_guessed("data-dir"))
}

/// Describes the hosts on which the account lacks the permissions to import everything, or to upgrade.
pub(crate) fn missing_permissions(inventory: &Inventory) -> Option<String> {
    let is_limited = |host: &HostFacts| {
        let is_hidden = host.member.as_ref().is_some_and(|facts| facts.environment_unread || facts.binary.unseen);
        is_hidden || (host.unprivileged && host.store_read_only)
    };
    let limited = inventory.members.iter().filter(|view| view.host.known().is_some_and(is_limited));
    let names: Vec<&str> = limited.map(|view| view.name.as_str()).collect();
    (!names.is_empty()).then(|| {
        format!(
            "quorate is not root on {}, so the spec omits what it could not read there. Before an upgrade, {BECOME_ROOT}",
            names.join(", ")
        )
    })
}
