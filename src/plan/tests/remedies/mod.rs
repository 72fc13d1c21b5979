//! Causes the finding of every check of `drift`, and holds `apply` to what the catalogue says about it.

mod causes;
mod manual_changes;

use std::collections::BTreeMap;

use super::builders::*;
use crate::diff::certificates::Observed;
use crate::drift::tests::{DriftScenario, scenario};
use crate::drift::{self, Check, Extras, Finding, left};
use crate::health::catalogue::Remedy;
use crate::plan::commands::apply::{self, ApplyRequest};
use crate::plan::commands::rebuild::outlook::RestoreOutlook;
use crate::plan::commands::unattended::Owed;
use crate::plan::model::{Plan, Refusal};
use crate::plan::preconditions::needs::NoPlan;

/// A cluster with drift, and what a session would have read besides.
struct Drifted {
    scenario: DriftScenario,
    certificates: Option<Result<Observed, String>>,
    owed: Vec<Owed>,
    restore: Option<RestoreOutlook>,
}

impl From<DriftScenario> for Drifted {
    fn from(scenario: DriftScenario) -> Self {
        Self { scenario, certificates: None, owed: Vec::new(), restore: None }
    }
}

impl From<Situation> for Drifted {
    fn from(situation: Situation) -> Self {
        scenario(situation).into()
    }
}

/// Takes the baseline, and then makes a change.
fn by_hand(situation: Situation, change: impl FnOnce(Situation) -> Situation) -> Drifted {
    DriftScenario { situation: change(situation.clone()), ..scenario(situation) }.into()
}

impl Drifted {
    fn extras(&self) -> Extras<'_> {
        Extras {
            certificates: self.certificates.as_ref(),
            owed: Some(Ok(self.owed.clone())),
            restore: self.restore.clone().map(Ok),
            ..Extras::default()
        }
    }

    fn findings(&self, check: Check) -> Vec<Finding> {
        let mut findings = drift::find(&self.scenario.input(), &self.extras()).findings;
        findings.retain(|finding| finding.rule == check);
        findings
    }

    /// Plans as a session does. Also returns whether the last stage leaves a difference.
    fn plan(&self) -> Result<(Plan, bool), Vec<Refusal>> {
        let mut observed = self.scenario.clone();
        observed.situation.inventory = drift::with_reverts(&self.scenario.input());
        let request = ApplyRequest {
            replace: &[],
            history: &Default::default(),
            is_partly_destroyed: false,
            certificates: self.certificates.as_ref().and_then(|observed| observed.as_ref().ok()),
            past: &Default::default(),
        };
        let (outcome, _) = observed.situation.with_input(|input| {
            gathering(input, BTreeMap::new(), |input, gathered| apply::plan_and_project(input, &request, gathered))
        });
        match outcome {
            Ok(mut projected) => {
                left::add_to_plan(&mut projected.plan, &observed.input(), &self.extras());
                let leaves_difference = projected.after.differences().next().is_some();
                Ok((projected.plan, leaves_difference))
            }
            Err(NoPlan::Refused(refusals)) => Err(refusals),
            Err(NoPlan::Needs(needs)) => panic!("`apply` asks for {needs:?}"),
        }
    }
}

fn shows(plan: &Plan, finding: &Finding) -> bool {
    plan.warnings.iter().any(|note| note.rule == finding.rule.name() && note.member == finding.member)
}

/// Returns how `apply` departs from the check's remedy, if it does.
fn departure(check: Check, drifted: &Drifted) -> Option<String> {
    let findings = drifted.findings(check);
    if findings.is_empty() {
        return Some("its cause does not lead to a finding".to_owned());
    }
    let must_repair = matches!(check.remedy(), Remedy::Repairs | Remedy::Reverts(_)) && causes::is_repairable(check);
    let (plan, leaves_difference) = match drifted.plan() {
        Ok(planned) => planned,
        Err(refusals) => return must_repair.then(|| format!("it is refused: {refusals:?}")),
    };
    let has_steps = plan.steps_of_all_stages().next().is_some();
    let is_shown = findings.iter().all(|finding| shows(&plan, finding));
    let is_repaired = has_steps && !leaves_difference && !is_shown;
    let is_right = match check.remedy() {
        _ if must_repair => is_repaired,
        Remedy::Leaves(_) | Remedy::Reverts(_) => is_shown,
        Remedy::Repairs | Remedy::RepairsIf(_) => is_shown || is_repaired,
    };
    let is_counted = !is_shown || !check.is_difference() || plan.differences_left > 0;
    (!is_right || !is_counted).then(|| format!("shown: {is_shown}, counted: {is_counted}\n{}", render_plan(&plan)))
}

#[test]
fn every_finding_is_repaired_or_shown() {
    let departures: Vec<String> = Check::ALL
        .into_iter()
        .filter_map(|check| Some(format!("{}: {}", check.name(), departure(check, &causes::cause(check))?)))
        .collect();
    assert!(departures.is_empty(), "{}", departures.join("\n\n"));
}
