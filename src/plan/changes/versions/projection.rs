//! Predicts what a leg of the upgrade path leaves behind.

use crate::facts::inventory::{HostFacts, Inventory, MemberView, Observed};
use crate::knowledge::Knowledge;
use crate::plan::base::input::Input;
use crate::plan::base::releases;
use crate::plan::preconditions::checks::hosts::rollback_point_size;
use crate::plan::preconditions::path::target;
use crate::plan::preconditions::preparation::settings;
use crate::plan::steps::projection;
use crate::settings::{RequiredOptions, rewrite};
use crate::spec::model::{Cluster, SettingsPolicy, Toggle};
use crate::units::{Bytes, MemberName, Version};

/// Returns the inventory once all members run `cluster.version` and the cluster version has followed. A member that is ahead
/// of it keeps its version.
pub(super) fn after_leg(cluster: &Cluster, inventory: &Inventory, input: &Input<'_>) -> Inventory {
    let mut after = inventory.clone();
    after.members.iter_mut().for_each(|view| predict_settings(cluster, view, input.knowledge));
    let all: Vec<MemberName> = after.members.iter().map(|view| view.name.clone()).collect();
    projection::start(&mut after, &all);
    after.members.iter_mut().for_each(|view| predict_member(cluster, view, input));
    after
}

fn predict_member(cluster: &Cluster, view: &mut MemberView, input: &Input<'_>) {
    let running = view.etcd.known().map(|etcd| &etcd.server_version);
    let is_ahead = running.is_some_and(|running| target::is_ahead(running, &cluster.version, &input.cluster.version));
    if let Observed::Known(etcd) = &mut view.etcd {
        if !is_ahead {
            etcd.server_version = cluster.version.clone();
        }
        let minor = cluster.version.minor();
        etcd.cluster_version = Some(Version::new(minor.major(), minor.number(), 0));
        etcd.hash_kv = None;
        // etcd ends a completed downgrade by itself.
        etcd.downgrade_to = None;
    }
    let (Observed::Known(host), false) = (&mut view.host, is_ahead) else { return };
    let pin = input.release(&cluster.version, &host.arch);
    let digest = pin.and_then(|pin| pin.binaries.get("etcd")).map(|binary| binary.sha256);
    let staged = pin.map(releases::release_size).unwrap_or_default();
    host.store_free = host.store_free.map(|free| minus(free, staged));
    if let Some(digest) = digest {
        host.staged.insert(cluster.version.clone(), digest);
    }
    for process in host.processes.iter_mut().filter(|process| process.is_declared_member) {
        process.exe_sha256 = digest;
        process.exe_replaced = false;
    }
    if let Some(facts) = &mut host.member {
        let changes_version = facts.binary.version.as_ref() != Some(&cluster.version);
        facts.binary.version = Some(cluster.version.clone());
        facts.binary.sha256 = digest;
        if cluster.updates_kubeadm
            && changes_version
            && let Some((container, image)) = facts.container.as_mut().zip(pin.and_then(|pin| pin.image()))
        {
            image.clone_into(&mut container.image);
        }
        // Restarts write new entries.
        facts.data_dir.wal_v2_entries = None;
        if cluster.rollback_points.enabled == Toggle::On {
            let mut copy = rollback_point_size(facts);
            let wal = facts.data_dir.wal_size.unwrap_or_default();
            if facts.data_dir.outer_wal_dir().is_some()
                && let Some(room) = &mut facts.data_dir.wal_room
            {
                room.free = minus(room.free, wal);
                copy = facts.data_dir.size;
            }
            match &mut facts.data_dir.beside {
                Some(beside) => beside.free = minus(beside.free, copy),
                None => facts.data_dir.free = minus(facts.data_dir.free, copy),
            }
        }
    }
}

/// Applies the settings rewrite that this leg would perform, if the spec allows it.
fn predict_settings(cluster: &Cluster, view: &mut MemberView, knowledge: &Knowledge) {
    let running = view.etcd.known().map(|etcd| etcd.server_version.clone());
    if cluster.rollout.settings != SettingsPolicy::Rewrite {
        return;
    }
    let reverted = settings::reverted(cluster, view, knowledge);
    let Observed::Known(HostFacts { member: Some(facts), vitals, .. }) = &mut view.host else { return };
    vitals.reverts.finish_pass();
    if let Some(reverted) = reverted {
        *facts = reverted;
    }
    let to = &cluster.version;
    let left = running.as_ref().map(Version::minor).filter(|left| *left > to.minor());
    let set = match left.and_then(|left| knowledge.rung(to.minor(), left)) {
        Some(downgraded) => settings::downgrade_options(downgraded, to, knowledge),
        None => settings::required_options(view.etcd.known(), to, knowledge),
    };
    let wanted = RequiredOptions { set, declared: settings::declared(cluster, to, knowledge) };
    let rewritten = rewrite(&settings::at_start(facts), (running.as_ref(), to), &wanted, knowledge);
    if rewritten.change.is_some() {
        *facts = rewritten.after;
    }
}

fn minus(free: Bytes, taken: Bytes) -> Bytes {
    Bytes(free.0.saturating_sub(taken.0))
}
