//! Finds what else a person may have changed on a member's host: modes, the binary, and whether its unit is enabled.

use super::Subject;
use crate::drift::Check;
use crate::facts::inventory::{HostFacts, MemberFacts};
use crate::facts::reverts::{ModeChange, Reverts};
use crate::facts::survey::Survey;
use crate::health::Judged;
use crate::health::member::{facts, host};
use crate::spec::model::Cluster;
use crate::units::Problem;

/// Returns `None` unless quorate has created the member.
pub(super) fn check_modes(subject: &Subject<'_>, reverts: &mut Reverts) -> Option<Judged> {
    let cluster = subject.input.cluster;
    if !cluster.runtime.is_managed() {
        return None;
    }
    let changes = host(subject.member).and_then(|host| Ok(changed_modes(cluster, host, facts(subject.member)?)));
    if let (Ok(changes), Some(_)) = (&changes, subject.reverter_for(Check::ModesAsCreated)) {
        reverts.modes.clone_from(changes);
    }
    let problem = |ModeChange { path, from, to }| {
        Problem::new(format!("{path} has mode {to}"), format!("{path} has mode {from}")).about(path)
    };
    Some(changes.map(|changes| changes.into_iter().map(problem).collect()))
}

fn changed_modes(cluster: &Cluster, host: &HostFacts, facts: &MemberFacts) -> Vec<ModeChange> {
    // A private mode would lock the member out of a file that it does not own.
    let is_own = |owner: &str| host.vitals.account.as_ref().is_none_or(|account| account == owner);
    let mut wanted = Vec::new();
    if facts.data_dir.has_member && is_own(&facts.data_dir.owner) {
        wanted.push((&facts.data_dir.path, &facts.data_dir.mode, "700"));
    }
    if facts.has_binary_on_host() && facts.binary.link_target.is_none() {
        wanted.push((&facts.binary.path, &facts.binary.mode, "755"));
    }
    if cluster.certificates.is_some() {
        let keys = host.vitals.key_files.iter().filter(|key| is_own(&key.owner));
        wanted.extend(keys.map(|key| (&key.path, &key.mode, "600")));
    }
    // A directory inherits the set-group-ID bit. The mode of a file that was not observed is empty.
    wanted.retain(|(_, mode, wanted)| !mode.is_empty() && !mode.ends_with(wanted));
    let change = |(path, from, to): (&String, &String, &str)| ModeChange {
        path: path.clone(),
        from: from.clone(),
        to: to.to_owned(),
    };
    wanted.into_iter().map(change).collect()
}

/// Only a member that serves in this cluster counts. A recovery and a removal disable units on purpose.
pub(super) fn find_binaries_and_disabled_unit(subject: &Subject<'_>, survey: &Survey<'_>, reverts: &mut Reverts) {
    let member = subject.member;
    let (Some(host), Some(facts), Some(etcd)) = (member.host(), member.facts(), member.etcd()) else { return };
    if survey.is_in_other_cluster(etcd) {
        return;
    }
    if subject.reverter_for(Check::UnitEnabled).is_some() {
        let disabled = host.unit.as_ref().filter(|unit| unit.file_state == "disabled");
        reverts.disabled_unit = disabled.map(|unit| unit.name.clone());
    }
    if subject.owner_for(Check::BinaryOfRelease).is_none() || !facts.has_binary_on_host() {
        return;
    }
    let declared = &subject.input.cluster.version;
    let pin = subject.input.releases.iter().find(|pin| pin.version == *declared && pin.arch == host.arch);
    // A fresh checkout has no release in its cache, but the host still has the one that was staged.
    let release = pin.and_then(|pin| Some(pin.binaries.get("etcd")?.sha256)).or(host.staged.get(declared).copied());
    let running = member.running_sha256().zip(release);
    reverts.running_binary =
        etcd.server_version == *declared && running.is_some_and(|(running, release)| running != release);
    // An interrupted upgrade or rollback leaves a staged release, which its own command finishes.
    let is_foreign = |file| Some(file) != release && host.staged.values().all(|staged| *staged != file);
    reverts.binary_file = member.binary_was_replaced() && facts.binary.sha256.is_some_and(is_foreign);
}
