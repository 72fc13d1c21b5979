//! Checks the clusters that a saved plan left out because they needed no change. They may need one by now, or be down.

use std::collections::{BTreeMap, BTreeSet};

use super::args::FleetOptions;
use super::driver::Driver;
use super::plan::{FleetJob, make};
use super::report::{self, Report};
use crate::cli::context::{Context, Given};
use crate::cli::failure::Failure;
use crate::plan::commands::fleet::{FleetPlan, Wave};
use crate::session::CommandRule;
use crate::session::fleet::Fleet;
use crate::session::fleet::waves::remove_blocked;
use crate::units::{fix, quorate};
use crate::view::fleet::Row;

/// Plans those clusters from the spec. One that is refused or has changes fails, and later waves are removed from `saved`.
/// Returns the rows of all selected clusters that `saved` does not have afterwards.
pub(in crate::cli) fn check(driver: &Driver<'_>, saved: &mut FleetPlan) -> Result<Vec<Row>, Failure> {
    let given = Given { words: saved.given.clone(), untold: saved.untold.clone() };
    let options = FleetOptions::of_saved(&given);
    let patterns: Vec<&str> = given.values_of("-cluster").collect();
    let context = Context {
        cluster: (!patterns.is_empty()).then(|| format!("{{{}}}", patterns.join(","))),
        inputs: [given.inputs(), driver.context.inputs.clone()].concat(),
        ..driver.context.clone()
    };
    let mut fleet = options.open(&context)?;
    require_same_waves(saved, &fleet)?;
    let planned: BTreeSet<_> = saved.clusters.iter().map(|cluster| &cluster.plan.cluster).collect();
    fleet.clusters.retain(|selected| !planned.contains(&selected.cluster.name));
    if fleet.clusters.is_empty() {
        return Ok(Vec::new());
    }

    let until = given.values_of("-until").find_map(|minor| minor.parse().ok());
    let (needed, mut reports) = make(driver, &fleet, &options, FleetJob::Apply { until });
    for report in &mut reports {
        let name = &report.row.cluster;
        if let Some(changed) = needed.clusters.iter().find(|cluster| cluster.plan.cluster == *name) {
            let context = Context { cluster: Some(name.to_string()), ..context.clone() };
            *report = Report::of_failure(name, unapproved_changes(), &context, &fleet.sensitive());
            report.row.wave = changed.wave.0;
        }
    }

    let mut rows = report::show_details(&context.screen, reports);
    let failed = rows.iter().filter(|row| row.error.is_some());
    let blockers = failed.map(|row| (Wave(row.wave), row.cluster.clone()));
    for (blocked, why) in remove_blocked(&mut saved.clusters, blockers) {
        rows.push(Row::of_skipped_plan(&blocked, &why));
    }
    Ok(rows)
}

fn require_same_waves(saved: &FleetPlan, fleet: &Fleet) -> Result<(), Failure> {
    let waves: BTreeMap<_, _> = fleet.clusters.iter().map(|selected| (&selected.cluster.name, selected.wave)).collect();
    let moved = saved.clusters.iter().filter(|cluster| waves.get(&cluster.plan.cluster) != Some(&cluster.wave));
    let differences: Vec<String> = moved
        .map(|cluster| format!("the spec gives {} another wave or other labels than the plan", cluster.plan.cluster))
        .collect();
    if differences.is_empty() {
        return Ok(());
    }
    Err(Failure::Stale { differences, replan: fix!(quorate!("plan", "-all", "-out=FILE")) })
}

fn unapproved_changes() -> Failure {
    Failure::hinted(
        CommandRule::SavedPlanHolds,
        "it needs changes that the saved plan does not have, so it was left alone".to_owned(),
        fix!("run ", quorate!("plan"), " to see what it needs now"),
    )
}
