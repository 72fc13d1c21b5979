//! What an image adds to the options that its container is given: its own variables and command, and those of a start script.

use super::launch::Launch;
use super::records::Inspected;
use crate::facts::inventory::StartScript;
use crate::formats::options::Sources;
use crate::observe::probe_output::Process;

/// What Bitnami's `etcd-env.sh` sets unless the container does, as far as it decides where the member is found.
const BITNAMI_DEFAULTS: [(&str, &str); 3] = [
    ("ETCD_DATA_DIR", "/bitnami/etcd/data"),
    ("ETCD_LISTEN_CLIENT_URLS", "http://0.0.0.0:2379"),
    ("ETCD_ADVERTISE_CLIENT_URLS", "http://127.0.0.1:2379"),
];

/// Returns what etcd will get at the next start, on the assumption that the image adds what it added to the running one.
pub(super) fn next_start(launch: &Launch, running: Option<(&Process, &Inspected)>) -> Option<Sources> {
    let mut next = launch.next.clone()?;
    let Some((process, container)) = running.filter(|(_, container)| container.once().is_empty()) else {
        let defaults = if start_script(launch).is_some() { BITNAMI_DEFAULTS.as_slice() } else { &[] };
        let defaults = defaults.iter().copied();
        let unset: Vec<_> = defaults.filter(|(name, _)| next.variable(name).is_none()).collect();
        next.environment.extend(unset.into_iter().map(|(name, value)| (name.to_owned(), value.to_owned())));
        return Some(next);
    };
    for (name, running) in process.environment.iter().flatten() {
        if container.given(name).as_deref() == next.variable(name) {
            next.environment.retain(|(own, _)| own != name);
            next.environment.push((name.clone(), running.clone()));
        }
    }
    if next.args.is_empty() && container.runs_command_of_image() {
        next.args = process.argv.iter().skip(1).cloned().collect();
    }
    Some(next)
}

/// The script runs unless the container is given a command for etcd.
pub(super) fn start_script(launch: &Launch) -> Option<StartScript> {
    let is_bitnami =
        launch.image.contains("bitnami") || launch.mounts.iter().any(|mount| mount.inner.starts_with("/bitnami"));
    if !is_bitnami || launch.next.as_ref().is_some_and(|next| !next.args.is_empty()) {
        return None;
    }
    let Some(next) = &launch.next else { return Some(StartScript { has_peers: true, recovers: false }) };
    let members =
        ["ETCD_INITIAL_CLUSTER", "ETCD_CFG_INITIAL_CLUSTER"].into_iter().filter_map(|name| next.variable(name));
    let has_peers = members.into_iter().any(|list| list.trim_matches([',', ';']).contains([',', ';']));
    let is_yes = |value: &str| ["yes", "true", "1"].contains(&value.to_ascii_lowercase().as_str());
    Some(StartScript { has_peers, recovers: has_peers && next.variable("ETCD_DISASTER_RECOVERY").is_some_and(is_yes) })
}
