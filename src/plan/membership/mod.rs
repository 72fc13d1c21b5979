//! Plans adding, removing and replacing members.
//!
//! The member list changes one member at a time, at the version that the cluster runs. Changes of the version or the
//! settings follow as later rungs.
//!
//! An interrupted run leaves at most one member half changed. It is never continued from the middle: the next plan
//! removes whatever is left of it, and adds it from scratch if it is declared.

mod bootstrap;
mod changes;
mod checks;
mod clients;
mod copy;
mod derive;
mod history;
mod joining;
mod projection;
pub(crate) mod recover;
mod steps;
mod trial;

use std::collections::BTreeSet;

use crate::observe::inventory::{Inventory, ListedMember};
use crate::plan::checks::findings::Findings;
use crate::plan::checks::{disk_space, quota, safe_start};
use crate::plan::model::{Kind, Plan, Refusal};
use crate::plan::path::releases;
use crate::plan::steps::backup;
use crate::plan::survey::Survey;
use crate::plan::{Input, create, replacing};
use crate::units::{MemberName, Version};

use changes::Changes;
pub(crate) use derive::derived_cluster;
pub(crate) use history::{History, RunOutcome};

/// Returns the plan, or `None` if the membership is as declared. `input.inventory` includes the absent members.
pub(crate) fn plan(input: &Input<'_>, replace: &[MemberName]) -> Option<Result<Plan, Vec<Refusal>>> {
    let survey = Survey::from_inventory(input.inventory);
    let mut refusals = replacing::refusals(input.inventory);
    refusals.extend(checks::replaceable(input.cluster, &survey, replace));
    if !refusals.is_empty() {
        return (!replace.is_empty()).then_some(Err(refusals));
    }
    let Some(changes) = Changes::find(input, &survey, replace) else {
        let refusals = checks::absent_voters_down(input.cluster, &survey);
        return (!refusals.is_empty()).then_some(Err(refusals));
    };
    // At its next start, such a member would expel the ones that this plan adds.
    let mut findings = Findings::default();
    changes.kept.iter().for_each(|member| safe_start::check_force_new_cluster(member, &mut findings));
    if !findings.refusals.is_empty() {
        return Some(Err(findings.refusals));
    }
    Some(plan_changes(input, &changes, Purpose::Apply))
}

/// Returns the releases to fetch before planning: the running one, and those of the later rungs.
pub(crate) fn wanted_releases(input: &Input<'_>, replace: &[MemberName]) -> BTreeSet<(Version, String)> {
    let survey = Survey::from_inventory(input.inventory);
    let Some(changes) = Changes::find(input, &survey, replace) else { return BTreeSet::new() };
    let (cluster, inventory) = projection::afterwards(input, &changes);
    let mut wanted = releases::wanted_releases(&cluster, &inventory, input.knowledge);
    let hosts = input.inventory.members.iter().filter_map(|view| view.host.known());
    wanted.extend(hosts.map(|host| (changes.version.clone(), host.arch.clone())));
    wanted
}

#[derive(Clone, Copy, PartialEq, Eq)]
enum Purpose<'a> {
    /// The declared version and settings follow.
    Apply,
    /// The members join a survivor, and nothing follows. `former` is the old member list, if a member reports it.
    Recovery { former: &'a [ListedMember] },
}

fn plan_changes(input: &Input<'_>, changes: &Changes<'_>, purpose: Purpose<'_>) -> Result<Plan, Vec<Refusal>> {
    let mut findings = Findings::default();
    if !input.cluster.runtime.changes_membership() {
        checks::refuse_fixed_membership(changes, &mut findings);
        return Err(findings.refusals);
    }
    let (kept_cluster, kept_inventory) = projection::kept(input, changes);
    let kept = Survey::from_inventory(&kept_inventory);
    checks::check(&kept_cluster, &kept, changes, purpose, input.knowledge, &mut findings);
    backup::check(&kept_cluster, &kept, input.knowledge, &mut findings);
    let backup = backup::action(&kept_cluster, &kept, input.knowledge, &changes.version);
    if let Some(backup) = &backup {
        disk_space::check_controller(input, &kept, backup, &mut findings);
    }

    // The release is needed on the hosts of new members, and for the backup.
    let needs_release = |name: &MemberName| {
        changes.joining().any(|change| change.name() == name) || backup.as_ref().is_some_and(|it| it.member == *name)
    };
    let hosts = only(input.inventory, needs_release);
    let running = Input { cluster: &kept_cluster, inventory: &hosts, ..*input };
    let pins = releases::pins(&running, &Survey::from_inventory(&hosts), &mut findings);
    let joiners = joining::prepare(input, changes, (&pins, purpose), &mut findings);
    let db_size = kept.serving().filter_map(|(_, etcd)| etcd.db_size).max();
    disk_space::check_joins(changes.joining().map(|change| &change.member), db_size.unwrap_or_default(), &mut findings);
    if !findings.refusals.is_empty() {
        return Err(findings.refusals);
    }

    clients::warn(&input.cluster.rollout, changes, &joiners, purpose, &mut findings);
    let later = match purpose {
        Purpose::Apply => projection::forecast(input, changes, &mut findings)?,
        Purpose::Recovery { .. } => Vec::new(),
    };
    let edits = bootstrap::edits(input, changes, &joiners, &mut findings);
    // A stopped survivor may have an alarm that nobody can report.
    let no_space = purpose != Purpose::Apply || quota::is_exhausted(&kept, input.knowledge);
    let steps = steps::build(input, changes, &kept, (backup, &pins), joiners, edits, no_space);
    let mut plan = create::assemble(input, &kept, findings, steps, pins.into_values().cloned().collect());
    plan.kind = Kind::Membership;
    plan.later = later;

    let summary = &mut plan.summary;
    (summary.from, summary.to) = (Some(changes.version.clone()), changes.version.clone());
    summary.members = changes.list.len();
    summary.leader = changes.leader.cloned();
    summary.db_size = db_size;
    summary.revision = kept.serving().filter_map(|(_, etcd)| etcd.revision).max();
    (summary.v2_keys, summary.v3_keys) = kept.serving().next().map_or((None, None), |(_, it)| (it.v2_keys, it.v3_keys));
    for rung in &mut plan.rungs {
        (rung.from, rung.to) = (Some(changes.version.minor()), changes.version.minor());
        rung.clients = vec!["update the endpoints of clients: a removed member stops serving at once".to_owned()];
    }
    Ok(plan)
}

/// Returns the inventory of some of the members.
fn only(inventory: &Inventory, is_wanted: impl Fn(&MemberName) -> bool) -> Inventory {
    let mut some = inventory.clone();
    some.members.retain(|view| is_wanted(&view.name));
    some
}
