//! Plans the rolling passes that change the version and the settings. They first repair binaries and start stopped members.
//! On empty hosts, the cluster is created instead.

pub(in crate::plan) mod intermediate;
mod leg;
pub(crate) mod multi_version;
pub(in crate::plan) mod notes;
mod projection;
mod repair;

use std::collections::BTreeSet;

use crate::diff::obsolete::{self, ObsoleteSetting, PrunedSpec};
use crate::facts::inventory::Inventory;
use crate::knowledge::Knowledge;
use crate::plan::base::draft::Projected;
use crate::plan::base::input::Input;
use crate::plan::base::releases::for_each_host;
use crate::plan::model::{Note, Refusal};
use crate::plan::preconditions::needs::{FOR_BACKUP, Gathered, Lookup, Need, PlanResult};
use crate::plan::rules::PlanRule;
use crate::spec::model::Cluster;
use crate::units::Version;

/// Returns the plan and the inventory that it leaves. If the declared version is several rungs away, the first rung is
/// planned and the rest are a forecast.
pub(in crate::plan) fn decide(input: &Input<'_>, gathered: &Gathered) -> PlanResult<Projected> {
    let input =
        &Input { cluster: &Cluster { via: intermediate::choose(input, gathered), ..input.cluster.clone() }, ..*input };
    let Input { cluster, inventory, knowledge, .. } = *input;
    let running = || inventory.members.iter().filter_map(|view| view.etcd.known()).map(|etcd| &etcd.server_version);
    let lowest = running().map(|version| version.minor()).min();
    let ends_v2_content = lowest.is_some_and(|lowest| knowledge.path_rejects_v2_content(lowest, &cluster.version));
    let replays_v2 = lowest.is_some_and(|lowest| knowledge.next_rung_rejects_v2_entries(lowest, &cluster.version));
    let trusts_stored =
        lowest.is_some_and(|lowest| knowledge.path_trusts_stored_members(lowest, cluster.version.minor()));
    let lookups = [
        (Lookup::PeerNames, running().any(|version| *version != cluster.version)),
        (Lookup::Packages, true),
        (Lookup::V2Content, ends_v2_content),
        (Lookup::V2Entries, replays_v2),
        (Lookup::StoredLearners, trusts_stored),
    ];
    gathered.require(lookups.into_iter().filter(|(_, is_due)| *is_due).map(|(lookup, _)| Need::Lookup(lookup)))?;

    let wanted = wanted_releases(cluster, inventory, knowledge);
    let backup_lookups = if ends_v2_content { &[] } else { FOR_BACKUP };
    // The last call makes the plan that is returned.
    let after = std::cell::Cell::new(None);
    let planned = gathered.plan(input, &wanted, backup_lookups, |input| {
        let Projected { plan, after: inventory } = plan_and_project(input)?;
        after.set(Some(inventory));
        Ok::<_, Vec<Refusal>>(plan)
    })?;
    Ok(Projected { plan: planned, after: after.take().unwrap_or_else(|| inventory.clone()) })
}

fn plan_and_project(input: &Input<'_>) -> Result<Projected, Vec<Refusal>> {
    let PrunedSpec { cluster, obsolete } =
        obsolete::without_obsolete_settings(input.cluster, input.inventory, input.knowledge);
    let Projected { mut plan, mut after } =
        repair::plan_with_repairs(&Input { cluster: &cluster, ..*input }, |input| {
            match multi_version::legs(input.cluster, input.inventory, input.knowledge).as_slice() {
                legs @ [_, _, ..] => multi_version::plan(input, multi_version::until(legs, input)),
                _ => {
                    let plan = leg::plan_leg(input, &input.cluster.version)?;
                    Ok(Projected { plan, after: projection::after_leg(input.cluster, input.inventory, input) })
                }
            }
        })?;
    crate::plan::preconditions::images::project_moves(&cluster, &plan, &mut after);
    if !obsolete.is_empty() {
        // A saved plan is compared with the spec as written, including obsolete options.
        plan.declared = input.cluster.sealed();
        plan.warnings.extend(obsolete.iter().map(|setting| obsolete_warning(setting, &cluster.version)));
    }
    Ok(Projected { plan, after })
}

fn obsolete_warning(ObsoleteSetting { option, value, successors }: &ObsoleteSetting, version: &Version) -> Note {
    let successors: Vec<String> = successors.iter().map(|(name, value)| format!("{name} = \"{value}\"")).collect();
    let fix = match successors.as_slice() {
        [] => "Remove it from the spec".to_owned(),
        successors => format!("After the upgrade, replace it with {}", successors.join(" and ")),
    };
    let text = format!("{option} = \"{value}\" in `settings` is obsolete in etcd {version} and is ignored. {fix}");
    Note::warning(PlanRule::SettingsObsolete, text)
}

/// Returns the releases to fetch before planning, by version and architecture, including intermediate versions.
pub fn wanted_releases(cluster: &Cluster, inventory: &Inventory, knowledge: &Knowledge) -> BTreeSet<(Version, String)> {
    let mut versions = multi_version::legs(cluster, inventory, knowledge);
    versions.extend(multi_version::extra_downgrade_release(cluster, inventory, knowledge));
    let mut wanted = for_each_host(inventory, &versions);
    wanted.extend(repair::wanted_releases(cluster, inventory, knowledge));
    wanted
}
