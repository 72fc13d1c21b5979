//! Describes the cluster without the changing members, and as it will be afterwards, so that the regular checks and the
//! regular planner can be used on it.

use std::collections::BTreeMap;

use super::changes::Changes;
use super::derive::replace_word;
use super::{Purpose, version_rise};
use crate::erased::{CollectMap as _, Order as _};
use crate::facts::inventory::{
    Alarm, DataDirFacts, HostFacts, Inventory, ListedMember, MemberFacts, MemberView, Observed, OptionFact,
    OptionSource,
};
use crate::facts::url_list::{self, ADVERTISE_CLIENT, ADVERTISE_PEER};
use crate::formats::options::Sources;
use crate::knowledge::Knowledge;
use crate::plan::base::input::Input;
use crate::plan::model::{CreateAction, MembershipChange, Plan, Step};
use crate::plan::preconditions::preparation::settings::at_start;
use crate::settings::{RequiredOptions, after_change, rewrite};
use crate::spec::model::Cluster;
use crate::units::{MemberId, MemberName, Version};

pub struct KeptMembers {
    pub cluster: Cluster,
    pub inventory: Inventory,
}

/// Returns the members that do not change, as if they were the whole cluster, declared at the running version.
pub fn kept(input: &Input<'_>, changes: &Changes<'_>) -> KeptMembers {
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
    KeptMembers { cluster, inventory }
}

/// Returns the inventory after the plan. Each new member is assumed to look like the first one that is kept, apart from the
/// paths and options that the plan gives it.
pub fn afterwards(input: &Input<'_>, changes: &Changes<'_>, plan: &Plan) -> Inventory {
    let mut inventory = kept(input, changes).inventory;
    edit_initial_clusters(&mut inventory, plan, input.knowledge);
    let Some(model) = inventory.members.first().cloned() else { return inventory };
    let unused_ids = (1..).map(MemberId).filter(|id| changes.list.iter().all(|entry| entry.id != *id));
    let mut added = Vec::new();
    for (change, id) in changes.joining().zip(unused_ids) {
        let name = change.name().clone();
        let host_label = change.member.view.host_label.clone();
        let mut view = MemberView { name: name.clone(), host_label, ..model.clone() };
        if let Observed::Known(etcd) = &mut view.etcd {
            etcd.member_id = id;
            etcd.metrics = None;
        }
        let Observed::Known(host) = &mut view.host else { continue };
        (host.kept_settings, host.vitals) = Default::default();
        let Some(facts) = &mut host.member else { continue };
        match (plan.creation_of(&name), change.member.facts()) {
            (Some(create), _) => as_created(input, facts, &model.name, create),
            (None, Some(own)) => {
                let data_dir = DataDirFacts {
                    path: own.data_dir.path.clone(),
                    wal_dir: own.data_dir.wal_dir.clone(),
                    ..facts.data_dir.clone()
                };
                *facts = MemberFacts { data_dir, next_start: None, ..at_start(own).into_owned() };
            }
            (None, None) => {}
        }
        facts.data_dir.member_id = Some(id);
        let urls = |option| url_list::urls(facts, option);
        let peer_urls = urls(ADVERTISE_PEER);
        let client_urls = urls(ADVERTISE_CLIENT);
        added.push(ListedMember { id, name: name.to_string(), peer_urls, client_urls, is_learner: false });
        for process in host.processes.iter_mut().filter(|process| process.is_declared_member) {
            process.exe_sha256 = facts.binary.sha256;
        }
        inventory.members.push(view);
    }
    let does_version_rise = version_rise::minor_left_behind(changes, Purpose::Apply, input.knowledge).is_some();
    let minor = changes.version.minor();
    for view in &mut inventory.members {
        if let Observed::Known(etcd) = &mut view.etcd {
            if does_version_rise {
                etcd.cluster_version = Some(Version::new(minor.major(), minor.number(), 0));
            }
            etcd.members.extend(added.iter().cloned());
            etcd.members.order();
        }
    }
    let position = |name: &MemberName| input.cluster.members.iter().position(|declared| declared.name == *name);
    inventory.members.order_by_key(|view| position(&view.name));
    inventory
}

fn edit_initial_clusters(inventory: &mut Inventory, plan: &Plan, knowledge: &Knowledge) {
    for (name, change) in plan.steps().filter_map(Step::membership_change) {
        let MembershipChange::SetInitialCluster(change) = change else { continue };
        let view = inventory.members.iter_mut().find(|view| view.name == *name);
        if let Some(MemberView { host: Observed::Known(HostFacts { member: Some(facts), .. }), .. }) = view
            && let Some(edited) = after_change(&at_start(facts), change, &plan.summary.to, knowledge)
        {
            *facts = edited;
        }
    }
}

/// Turns a copy of the facts of `model` into those of the member that is created.
fn as_created(input: &Input<'_>, facts: &mut MemberFacts, model: &MemberName, create: &CreateAction) {
    let own = Sources { args: create.args.clone(), environment: Vec::new() }.options(None, input.knowledge);
    // In a container, the model's paths are not those of the host, and they are the same for every member.
    let is_own =
        |option: &&OptionFact| facts.sees_host_paths() || option.name == "name" || option.name.ends_with("-urls");
    let declared: BTreeMap<String, String> =
        own.iter().filter(is_own).map(|option| (option.name.clone(), option.value.clone())).collect_map();
    let wanted = RequiredOptions { declared, ..RequiredOptions::default() };
    *facts = rewrite(&at_start(facts), (Some(&create.version), &create.version), &wanted, input.knowledge).after;
    // Even if the model's files cannot be edited, the new member has its own options.
    for option in own.iter().filter(|option| wanted.declared.contains_key(&option.name)) {
        if facts.option(&option.name).is_none_or(|set| set.value != option.value) {
            facts.options.retain(|set| set.name != option.name);
            facts.options.push(option.clone());
        }
    }
    if input.cluster.runtime.is_managed() {
        let is_given = |name: &str| own.iter().any(|option| option.name == name);
        facts.options.retain(|set| set.source != OptionSource::Argument || is_given(&set.name));
    }
    if facts.has_binary_on_host() {
        facts.binary.path.clone_from(&create.binary_path);
    }
    facts.data_dir.path.clone_from(&create.data_dir);
    facts.data_dir.wal_dir = create.spec.locate().ok().and_then(|site| site.wal_dir);
    // A path that another member has too does not depend on the member's name.
    let others = input.inventory.members.iter().filter(|other| other.name != *model);
    let others: Vec<_> = others.filter_map(|other| other.host.known()?.member.as_ref()).collect();
    for file in &mut facts.files {
        if others.iter().flat_map(|other| &other.files).all(|other| other.path != file.path) {
            file.path = replace_word(&file.path, model.as_str(), create.member.as_str());
        }
    }
}
