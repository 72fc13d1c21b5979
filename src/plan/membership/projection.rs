//! Describes the cluster without the changing members, and as it will be afterwards, so that the regular checks and the
//! regular planner can be used on it.

use super::changes::{Change, Changes};
use super::derive::{derived_cluster, replace_word};
use crate::facts::inventory::{Alarm, ListedMember, Observed};
use crate::plan::create;
use crate::plan::model::Foreseen;
use crate::plan::prelude::*;
use crate::spec::model::Member;
use crate::units::MemberId;

/// Returns the members that do not change, as if they were the whole cluster, declared at the running version.
pub fn kept(input: &Input<'_>, changes: &Changes<'_>) -> (Cluster, Inventory) {
    let mut inventory = input.inventory.only(|name| changes.kept.iter().any(|member| member.view.name == *name));
    let successor = changes.kept.iter().find_map(|member| Some(member.etcd()?.member_id));
    for view in &mut inventory.members {
        let Observed::Known(etcd) = &mut view.etcd else { continue };
        etcd.members.retain(|listed| !changes.removes(listed.id));
        // Every member reports itself unhealthy while any alarm is active.
        if !changes.corrupt.is_empty() {
            etcd.alarms.retain(|alarm| alarm.kind != Alarm::CORRUPT || !changes.corrupt.contains(&alarm.member));
            etcd.unhealthy = None;
        }
        if etcd.leader.is_some_and(|leader| changes.removes(leader)) {
            etcd.leader = successor;
        }
    }
    let mut cluster = Cluster { version: changes.version.clone(), absent: Vec::new(), ..input.cluster.clone() };
    cluster.members.retain(|member| inventory.member(&member.name).is_some());
    (cluster, inventory)
}

/// Returns the cluster after the changes. Each new member is assumed to look like the first member that is kept,
/// apart from its paths.
pub fn afterwards(input: &Input<'_>, changes: &Changes<'_>) -> (Cluster, Inventory) {
    let (mut cluster, mut inventory) = kept(input, changes);
    cluster.version = input.cluster.version.clone();
    let (Some(declared), Some(model)) = (cluster.members.first().cloned(), inventory.members.first().cloned()) else {
        return (cluster, inventory);
    };
    let mut added = Vec::new();
    for (change, id) in
        changes.joining().zip((1..).map(MemberId).filter(|id| changes.list.iter().all(|it| it.id != *id)))
    {
        let (name, host_label) = (change.name().clone(), change.member.view.host_label.clone());
        let mut view = MemberView { name: name.clone(), host_label, ..model.clone() };
        if let Observed::Known(etcd) = &mut view.etcd {
            let entry = etcd.members.iter().find(|listed| listed.id == etcd.member_id);
            added.extend(entry.map(|entry| ListedMember { id, name: name.to_string(), ..entry.clone() }));
            etcd.member_id = id;
        }
        relocate(input, change, &declared, &mut view);
        inventory.members.push(view);
        cluster.members.push(Member { name, data_dir: change.declared.data_dir.clone(), ..declared.clone() });
    }
    for view in &mut inventory.members {
        if let Observed::Known(etcd) = &mut view.etcd {
            etcd.members.extend(added.iter().cloned());
            etcd.members.sort();
        }
    }
    (cluster, inventory)
}

/// Gives the copy of `model` the paths that the joining member will have.
fn relocate(input: &Input<'_>, change: &Change<'_>, model: &Member, view: &mut MemberView) {
    let Observed::Known(HostFacts { member: Some(facts), .. }) = &mut view.host else { return };
    let derived = derived_cluster(input.cluster, input.inventory, change.declared, input.knowledge);
    let (binary, data_dir, wal_dir) = match change.member.facts().filter(|_| !input.cluster.runtime.is_managed()) {
        Some(own) => (own.binary.path.clone(), own.data_dir.path.clone(), own.data_dir.wal_dir.clone()),
        None => {
            let Some(site) = create::site(derived.as_ref().unwrap_or(input.cluster), change.name()) else { return };
            (site.binary, site.data_dir, site.wal_dir)
        }
    };
    (facts.binary.path, facts.data_dir.path, facts.data_dir.wal_dir) = (binary, data_dir, wal_dir);
    // A path that another member has too does not depend on the member's name.
    let others = input.inventory.members.iter().filter(|other| other.name != model.name);
    let others: Vec<_> = others.filter_map(|other| other.host.known()?.member.as_ref()).collect();
    for file in &mut facts.files {
        if others.iter().flat_map(|other| &other.files).all(|other| other.path != file.path) {
            file.path = replace_word(&file.path, model.name.as_str(), change.name().as_str());
        }
    }
}

/// Returns the rungs that follow the membership change.
///
/// If they would be refused, so is a plan that was meant to change the version. Other plans only warn, because a repair
/// must not wait for an unrelated problem.
pub fn forecast(
    input: &Input<'_>,
    changes: &Changes<'_>,
    findings: &mut Findings,
) -> Result<Vec<Foreseen>, Vec<Refusal>> {
    let (cluster, inventory) = afterwards(input, changes);
    let is_repair = changes.all.iter().any(|change| change.entry.is_some() && !change.is_up());
    match crate::plan::plan(&Input { cluster: &cluster, inventory: &inventory, ..*input }) {
        Ok(plan) if plan.is_empty() => Ok(Vec::new()),
        Ok(plan) => Ok(plan.into_forecast(&mut findings.warnings)),
        Err(refusals) if !is_repair && changes.version != cluster.version => Err(refusals),
        Err(refusals) => {
            for refusal in refusals {
                let text = format!("only the members change, because the rest would be refused: {}", refusal.seen);
                findings.rule(PlanRule::MembershipFirst).warn(text);
            }
            Ok(Vec::new())
        }
    }
}
