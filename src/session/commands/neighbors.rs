//! Finds, locks and observes the other clusters of the spec that have a member on a host that is to be rebooted.

use std::collections::BTreeSet;
use std::sync::Arc;

use futures_util::{StreamExt as _, stream};

use super::drift::reason;
use super::fleet::hosts::boot_id;
use super::prepare_stop::stop_conditions;
use super::reboot::observe_boots;
use crate::facts::inventory::Inventory;
use crate::plan::commands::reboot::{Boots, ObservedNeighbor, other_processes};
use crate::session::base::{LockFor, Session, SessionError};
use crate::session::observation::{Live, Observer, OpenNeighbor};
use crate::session::planning::{Planner, objection_to_reboot};
use crate::spec::model::{Cluster, Connection, Member, Toggle};
use crate::units::MemberName;

/// How many clusters are asked for their boot IDs at a time.
const MAX_LOOKUPS: usize = 4;

/// A member of another cluster, on the host of `beside`.
struct SharedHost<'a> {
    cluster: &'a Cluster,
    member: &'a MemberName,
    beside: &'a MemberName,
}

/// Adds the clusters that share one of the `rebooted` hosts to `live`, and returns their members on those hosts.
pub(super) async fn open_neighbors(
    observer: &Observer<'_>,
    live: &mut Live,
    rebooted: &Boots,
    is_unattended: bool,
) -> Result<Vec<ObservedNeighbor>, SessionError> {
    let Some(registry) = observer.history.registry else { return Ok(Vec::new()) };
    let others: Vec<&Cluster> = registry.clusters.iter().filter(|other| other.name != observer.cluster.name).collect();
    let shared = find_shared_hosts(observer, &others, &live.observation.inventory, rebooted).await;
    let mut observed = Vec::new();
    for cluster in others {
        let members: Vec<_> = shared.iter().filter(|shared| shared.cluster.name == cluster.name).collect();
        if members.is_empty() {
            continue;
        }
        let state = registry.state.for_cluster(&cluster.name);
        let mut session = Session::new(cluster.clone(), Arc::clone(observer.modules), state);
        session.lock_wait = observer.lock_wait.clone();
        session.lock("reboot", LockFor::Task, |_| ())?;
        let planner_of_other = Planner::new(Observer::new(&session));
        let observer_of_other = &planner_of_other.observer;
        let mut other = observer_of_other.observe(Toggle::Off).await?;
        let boots = observe_boots(&session.cluster, &other).await;
        for SharedHost { member, beside, .. } in members {
            let is_serving = other.observation.inventory.member(member).is_some_and(|view| view.etcd.known().is_some());
            let objection =
                if is_unattended { objection_to_reboot(observer_of_other, &other, member).await? } else { None };
            let stop = match boots.get(*member) {
                Some(Err(why)) => Err(why.clone()),
                _ if let Some(objection) = objection => Err(objection),
                _ if !is_serving => Err("it is not serving".to_owned()),
                _ => stop_conditions(&planner_of_other, &mut other, member, &BTreeSet::new()).await.map_err(reason),
            };
            observed.push(ObservedNeighbor {
                beside: (*beside).clone(),
                cluster: cluster.name.clone(),
                member: (*member).clone(),
                obstacles: boots.get(*member).into_iter().flatten().flat_map(|boot| boot.obstacles.clone()).collect(),
                stop,
            });
        }
        live.neighbors.push(OpenNeighbor { session, live: other });
    }
    Ok(observed)
}

async fn find_shared_hosts<'a>(
    observer: &'a Observer<'_>,
    others: &[&'a Cluster],
    inventory: &Inventory,
    rebooted: &'a Boots,
) -> Vec<SharedHost<'a>> {
    let mut shared = Vec::new();
    let mut has_unexplained_process = false;
    for own in observer.cluster.members.iter().filter(|own| rebooted.contains_key(&own.name)) {
        let before = shared.len();
        for &cluster in others {
            let on_host = cluster.members.iter().filter(|other| is_declared_on_same_host(own, cluster, other));
            shared.extend(on_host.map(|other| SharedHost { cluster, member: &other.name, beside: &own.name }));
        }
        has_unexplained_process |= inventory.member(&own.name).map_or(0, other_processes) > shared.len() - before;
    }
    // The spec may reach a host under several names. Finding that out takes a login to every host of the spec.
    if has_unexplained_process {
        let with_hosts = others.iter().filter(|cluster| cluster.runtime.has_hosts());
        let lookups = stream::iter(with_hosts).map(|cluster| find_by_boot_id(observer, cluster, rebooted));
        for found in lookups.buffered(MAX_LOOKUPS).concat().await {
            if !shared.iter().any(|known| known.cluster.name == found.cluster.name && known.member == found.member) {
                shared.push(found);
            }
        }
    }
    shared
}

async fn find_by_boot_id<'a>(
    observer: &Observer<'_>,
    cluster: &'a Cluster,
    rebooted: &'a Boots,
) -> Vec<SharedHost<'a>> {
    let hosts = observer.connect_without_locks(cluster).await;
    let mut shared = Vec::new();
    for member in &cluster.members {
        let Some(Ok(host)) = hosts.get(&member.name) else { continue };
        let Some(id) = boot_id(host).await else { continue };
        let same = rebooted.iter().find(|(_, boot)| boot.as_ref().is_ok_and(|boot| boot.boot_id == id));
        shared.extend(same.map(|(beside, _)| SharedHost { cluster, member: &member.name, beside }));
    }
    shared
}

fn is_declared_on_same_host(own: &Member, other_cluster: &Cluster, other: &Member) -> bool {
    match (&own.connection, &other.connection) {
        _ if !other_cluster.runtime.has_hosts() => own.address == other.address,
        (Connection::Ssh(own), Connection::Ssh(other)) => {
            own.destination.eq_ignore_ascii_case(&other.destination)
                && own.port == other.port
                && own.config_file == other.config_file
        }
        _ => false,
    }
}
