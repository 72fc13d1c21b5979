//! Finds what a member of a systemd unit lacks for its next start. Pure functions of the probe's output.

use crate::facts::inventory::HostFacts;
use crate::facts::missing_parts::MissingPart;
use crate::facts::url_list::{LISTEN_PEER, is_loopback};
use crate::facts::urls::host_of;
use crate::observe::member::{AUTHORITIES, CERTIFICATES, Declared, Setup, resolve};
use crate::observe::probe_output::ProbeOutput;

/// Only root can tell a missing file from a hidden one.
fn can_be_judged(output: &ProbeOutput, declared: &Declared<'_>) -> bool {
    declared.runtime.is_host_service() && !output.unprivileged
}

/// Other units write the files below /run at each boot.
fn is_missing(output: &ProbeOutput, kind: &str, path: &str) -> bool {
    !path.starts_with("/run/") && output.file(kind, path).is_some_and(|file| file.missing)
}

pub(super) fn is_account_missing(output: &ProbeOutput) -> bool {
    let properties = output.unit.as_ref().map(|unit| &unit.properties);
    properties.is_some_and(|properties| properties.get("AccountMissing") == "yes") && !has_dynamic_account(output)
}

pub(super) fn has_dynamic_account(output: &ProbeOutput) -> bool {
    output.unit.as_ref().is_some_and(|unit| unit.properties.get("DynamicUser") == "yes")
}

/// Returns the missing files without which the options of the member's next start are unknown.
pub(super) fn option_files(output: &ProbeOutput, setup: &Setup, declared: &Declared<'_>) -> Vec<String> {
    let (Some(unit), Some(sources)) = (&output.unit, &setup.next) else { return Vec::new() };
    if !can_be_judged(output, declared) {
        return Vec::new();
    }
    // Packages make their environment file optional. Without it, etcd would listen only where no peer can reach it.
    let peer_host = declared.member.peer_url.as_deref().and_then(host_of).unwrap_or(&declared.member.address);
    let resolved = resolve(output, setup, sources, declared.knowledge);
    let has_only_defaults = resolved.is_ok_and(|resolved| resolved.value(LISTEN_PEER).is_none());
    let mut paths = match has_only_defaults && !is_loopback(peer_host) {
        true => setup.environment_files.clone(),
        false => unit.properties.required_environment_files(),
    };
    paths.retain(|path| is_missing(output, "env", path));
    let config_file = sources.config_file(None, declared.knowledge).map(|path| setup.host_path(&path));
    paths.extend(config_file.filter(|path| is_missing(output, "config", path)));
    paths
}

/// A part may hide others: without the unit, for example, the path of the binary is unknown.
pub(super) fn find(output: &ProbeOutput, setup: &Setup, declared: &Declared<'_>, host: &HostFacts) -> Vec<MissingPart> {
    if !can_be_judged(output, declared) {
        return Vec::new();
    }
    if let Some(name) = lost_unit(host) {
        return vec![MissingPart::Unit { name: name.to_owned() }];
    }
    let mut parts = Vec::new();
    // systemd knows the unit until its next reload.
    if let Some(unit) = &host.unit
        && output.unit.as_ref().is_some_and(|unit| unit.properties.get("FragmentMissing") == "yes")
    {
        parts.push(MissingPart::Unit { name: unit.name.clone() });
    }
    if let Some(account) = &setup.account
        && is_account_missing(output)
    {
        parts.push(MissingPart::Account { name: account.user.clone() });
    }
    if let (Some(path), Some(_)) = (&setup.binary, &setup.next)
        && output.binaries.get(path).is_some_and(|binary| binary.inode.is_none() && !binary.unseen)
    {
        parts.push(MissingPart::Binary { path: path.clone() });
    }
    parts.extend(option_files(output, setup, declared).into_iter().map(|path| MissingPart::Options { path }));
    let certificates = CERTIFICATES.into_iter().flat_map(|(option, key)| [("cert", option), ("key", key)]);
    for (kind, option) in certificates.chain(AUTHORITIES.map(|option| ("cert", option))) {
        let Some(set) = host.member.as_ref().and_then(|facts| facts.option(option)) else { continue };
        let path = setup.host_path(&set.value);
        let part = MissingPart::TlsFile { path: path.clone() };
        if !set.value.is_empty() && is_missing(output, kind, &path) && !parts.contains(&part) {
            parts.push(part);
        }
    }
    parts
}

/// Returns the declared unit, if the host has the member's data and nothing that could start it. If there is anything else, the
/// spec more likely names the wrong unit.
fn lost_unit(host: &HostFacts) -> Option<&str> {
    let unit = host.unit.as_ref().filter(|unit| unit.load_state == "not-found")?;
    let has_data = host.data_without_member.as_ref().is_some_and(|data| data.has_member);
    // An interrupted installation may have written the unit without a reload.
    let has_other_unit = host.elsewhere.units.iter().any(|path| !path.contains(&format!("/{}", unit.name)));
    let has_other_runner = has_other_unit
        || !host.processes.is_empty()
        || !host.etcd_manifests.is_empty()
        || !host.launch.launchers.is_empty();
    (has_data && !has_other_runner).then_some(&unit.name)
}
