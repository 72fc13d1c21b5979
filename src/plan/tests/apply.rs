//! The order of changes in `apply`, and what the planner asks for before it decides.

use std::collections::BTreeMap;

use super::builders::{Situation, healthy};
use crate::diff::Diff;
use crate::plan::changes::membership::History;
use crate::plan::commands::apply;
use crate::plan::model::{Kind, Plan, Refusal};
use crate::plan::preconditions::needs::{Gathered, Lookup, Need, NoPlan, PlanResult, ProofVerdict};
use crate::plan::{Held, Input};
use crate::units::MemberName;

impl Situation {
    /// Calls the planner until it decides or asks for a proof. Also returns the needs that were met.
    pub(super) fn gathering<T>(
        &self,
        held: Option<&Held>,
        verdicts: BTreeMap<MemberName, ProofVerdict>,
        planner: impl Fn(&Input<'_>, &Gathered) -> PlanResult<T>,
    ) -> (PlanResult<T>, Vec<Need>) {
        self.with_input(|input| crate::plan::testing::gathering(&Input { held, ..*input }, verdicts, planner))
    }

    pub(super) fn apply(&self, replace: &[&str]) -> (PlanResult, Vec<Need>) {
        let (outcome, needs) = self.apply_and_project(replace);
        (outcome.map(|(plan, _)| plan), needs)
    }

    /// Also returns the differences that the last stage leaves.
    pub(super) fn apply_and_project(&self, replace: &[&str]) -> (PlanResult<(Plan, Diff)>, Vec<Need>) {
        let replace: Vec<MemberName> = replace.iter().map(|name| name.parse().unwrap()).collect();
        let history = &History::default();
        let request = apply::ApplyRequest {
            replace: &replace,
            history,
            is_partly_destroyed: false,
            certificates: None,
            past: &apply::Past::default(),
        };
        self.gathering(None, BTreeMap::new(), |input, gathered| {
            apply::plan_and_project(input, &request, gathered).map(|projected| (projected.plan, projected.after))
        })
    }
}

fn fetched(needs: &[Need]) -> Vec<String> {
    let version = |need: &Need| if let Need::Release(version, _) = need { Some(version.to_string()) } else { None };
    needs.iter().filter_map(version).collect()
}

#[track_caller]
pub(super) fn refusals(outcome: PlanResult) -> Vec<Refusal> {
    let Err(NoPlan::Refused(refusals)) = outcome else { panic!("it is not refused: {outcome:?}") };
    refusals
}

#[test]
fn nothing_is_fetched_for_an_empty_or_refused_plan() {
    let (plan, needs) = healthy("3.5.37").apply(&[]);
    assert_eq!((plan.unwrap().kind, needs), (Kind::NothingToDo, vec![Need::Lookup(Lookup::Packages)]));

    let (refused, needs) = healthy("3.1.20").to("3.2.32").unreachable("m2").apply(&[]);
    assert!(refusals(refused).iter().all(|refusal| refusal.rule != "release-available"));
    assert!(fetched(&needs).is_empty(), "{needs:?}");
}

#[test]
fn an_upgrade_asks_for_its_release_and_the_keys_of_its_backup() {
    let (plan, needs) = healthy("3.1.20").to("3.2.32").apply(&[]);
    assert_eq!(plan.unwrap().rungs, healthy("3.1.20").to("3.2.32").plan().unwrap().rungs);
    assert_eq!(fetched(&needs), ["3.2.32"]);
    assert!(needs.contains(&Need::Lookup(Lookup::HiddenV2Keys)), "{needs:?}");
}

#[test]
fn each_missing_release_is_refused_with_its_own_reason() {
    let mut situation = healthy("3.1.20").to("3.3.27");
    situation.releases.clear();
    let observed: Vec<String> = refusals(situation.apply(&[]).0).into_iter().map(|refusal| refusal.observed).collect();
    assert_eq!(observed, ["no source has 3.2", "no source has 3.3"]);
}

#[test]
fn members_change_before_the_version() {
    let mut situation = healthy("3.4.23").managed().to("3.5.37");
    situation.releases.extend(healthy("3.4.23").to("3.4.23").releases);
    let (plan, needs) = situation.apply(&["m2"]);
    let plan = plan.unwrap();
    assert_eq!((plan.kind, plan.summary.to.to_string()), (Kind::Membership, "3.4.23".to_owned()));
    assert_eq!(plan.goal().to_string(), "3.5.37");
    assert_eq!(fetched(&needs), ["3.4.23", "3.5.37"]);
}
