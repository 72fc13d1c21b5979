//! What a host has of etcd, where the declared member or its data is missing.

use crate::facts::inventory::{HostFacts, Inventory};
use crate::facts::survey::SurveyedMember;
use crate::spec::model::{Cluster, Member};

/// For a host where quorate's commands do not run as root.
pub(crate) const BECOME_ROOT: &str = "run as root on the host: set `become = \"sudo\"` in the `connection` block";

/// Lists the traces of other etcd members anywhere on the host.
pub(crate) fn conflicts(cluster: &Cluster, host: &HostFacts) -> Vec<String> {
    let mut found = leftovers(cluster, host);
    found.extend(host.elsewhere.units.iter().map(|path| format!("the unit {path}, which starts etcd")));
    let declared = host.data_without_member.as_ref().map(|data| data.path.as_str());
    let others = host.elsewhere.data.iter().filter(|path| Some(path.as_str()) != declared);
    found.extend(others.map(|path| format!("member data in {path}")));
    found
}

/// Whether the host has data or a service where the declared member would be.
pub(crate) fn has_own_remains(host: &HostFacts) -> bool {
    let has_data = host.data_without_member.as_ref().is_some_and(|data| data.has_member);
    has_data || host.service().and_then(|service| service.describe_existing()).is_some()
}

/// Lists the traces of etcd where the declared member would be created.
pub(crate) fn leftovers(cluster: &Cluster, host: &HostFacts) -> Vec<String> {
    let mut found = Vec::new();
    if let Some(data) = &host.data_without_member
        && data.has_member
    {
        found.push(format!("member data in {}", data.path));
    }
    if cluster.runtime.has_dedicated_hosts() {
        found.extend(
            host.processes.iter().map(|process| format!("a running etcd, pid {} ({})", process.pid, process.exe)),
        );
    }
    found.extend(host.service().and_then(|service| service.describe_existing()));
    found
}

pub(crate) fn describe_missing_member(cluster: &Cluster, host: &HostFacts) -> String {
    let found = conflicts(cluster, host);
    let mut seen = if found.is_empty() {
        "found no unit, process or data directory for this member".to_owned()
    } else {
        format!("the member was not found, but the host has {}", found.join(", and "))
    };
    if !cluster.runtime.is_managed() {
        if let Some(missing) = host.service().and_then(|service| service.describe_missing()) {
            seen.push_str(&format!("; {missing}"));
        }
        for process in &host.processes {
            seen.push_str(&format!("; pid {} belongs to {}", process.pid, process.owner()));
        }
    }
    for note in &host.notes {
        seen.push_str(&format!("; {note}"));
    }
    seen
}

/// Returns the hint for a member that only looks absent since its stop.
pub(crate) fn hidden_member_hint(host: &HostFacts) -> Option<String> {
    let Some(path) = &host.vitals.data_in_stopped_container else { return moved_manifest_hint(host) };
    Some(format!(
        "if its container still exists, keep it: start it again, or copy {path} out with `docker cp` and mount the copy. \
         Otherwise mount a volume there, and restore a backup"
    ))
}

/// For a static pod that has its data but no manifest.
fn moved_manifest_hint(host: &HostFacts) -> Option<String> {
    let pod = host.pod.as_ref().filter(|pod| pod.sha256.is_none() && !host.unprivileged)?;
    host.data_without_member.as_ref().filter(|data| data.has_member)?;
    let (folder, file) = pod.manifest.rsplit_once('/')?;
    let above = folder.rsplit_once('/').map_or("", |(above, _)| above);
    Some(format!(
        "if the manifest was moved away to stop the member, move it back, or to {above}/{file}.quorate-stopped to leave \
         the start to quorate. Otherwise correct `manifest` in the `runtime` block"
    ))
}

/// Returns the hint for a member whose process or data was found but whose configuration could not be read.
pub(crate) fn unreadable_member_hint(host: &HostFacts) -> Option<String> {
    let runs = host.member.is_none() && host.processes.iter().any(|process| process.is_declared_member);
    let fix = if host.unprivileged { BECOME_ROOT } else { "fix the member's configuration as reported above" };
    runs.then(|| format!("{fix}, then plan again")).or_else(|| hidden_member_hint(host))
}

/// Like [`other_data_dir`], if the one in use has no log. A failed start leaves an empty database there.
pub(crate) fn missed_data_dir<'c>(cluster: &'c Cluster, member: &SurveyedMember<'_>) -> Option<&'c str> {
    let data = &member.facts()?.data_dir;
    let has_no_log = !data.has_member || data.lacks_log;
    if !has_no_log || member.etcd().is_some() {
        return None;
    }
    other_data_dir(cluster, member)
}

/// Returns the member's `data_dir` in the spec, if the member is configured with another.
pub(crate) fn other_data_dir<'c>(cluster: &'c Cluster, member: &SurveyedMember<'_>) -> Option<&'c str> {
    declared_data_dir(cluster, member)
        .filter(|wanted| member.facts().is_some_and(|facts| facts.data_dir.path != *wanted))
}

pub(crate) fn declared_data_dir<'c>(cluster: &'c Cluster, member: &SurveyedMember<'_>) -> Option<&'c str> {
    let is_match = |declared: &&Member| declared.data_dir.is_some() && declared.name == member.view.name;
    cluster.members.iter().find(is_match)?.data_dir.as_deref()
}

/// Whether a member of a cluster that has served has started empty, and has received no data since.
pub(crate) fn is_emptied(inventory: &Inventory, member: &SurveyedMember<'_>) -> bool {
    let record = inventory.identity.as_ref().and_then(|found| found.record.as_ref());
    let has_served = record.is_some_and(|record| record.position.is_some());
    has_served && member.view.data_dir().is_some_and(|data| data.is_blank)
}
