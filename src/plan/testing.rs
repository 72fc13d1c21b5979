//! Calls the planner as a session does, for tests.

use std::collections::BTreeMap;

use crate::plan::commands::apply::{self, ApplyRequest};
use crate::plan::commands::decision::Decision as _;
use crate::plan::model::{Plan, Refusal};
use crate::plan::preconditions::needs::{Gathered, Need, NoPlan, PlanResult, ProofVerdict};
use crate::plan::{Input, MissingRelease};
use crate::units::{MemberName, Version};

/// Calls a planner until it decides or asks for a proof, as a session does. The inventory already has every fact, and the
/// releases of `input` are those that a download would find. Also returns the needs that were met.
pub fn gathering<T>(
    input: &Input<'_>,
    verdicts: BTreeMap<MemberName, ProofVerdict>,
    planner: impl Fn(&Input<'_>, &Gathered) -> PlanResult<T>,
) -> (PlanResult<T>, Vec<Need>) {
    let mut gathered = Gathered { controller_arch: "amd64".to_owned(), verdicts, ..Gathered::default() };
    loop {
        let needs = match planner(&Input { releases: &[], missing_releases: &[], ..*input }, &gathered) {
            Err(NoPlan::Needs(needs)) if !matches!(needs[0], Need::Proof(..)) => needs,
            outcome => return (outcome, gathered.met),
        };
        for need in needs {
            assert!(!gathered.met.contains(&need), "the planner asks for {need:?} again");
            if let Need::Release(version, arch) = &need {
                match input.releases.iter().find(|pin| pin.version == *version && pin.arch == *arch) {
                    Some(pin) => gathered.releases.push(pin.clone()),
                    None => gathered.missing.push(missing_release(input, version, arch)),
                }
            }
            gathered.met.push(need);
        }
    }
}

fn missing_release(input: &Input<'_>, version: &Version, arch: &str) -> MissingRelease {
    let given = input.missing_releases.iter().find(|missing| missing.version == *version && missing.arch == arch);
    given.cloned().unwrap_or_else(|| MissingRelease {
        version: version.clone(),
        arch: arch.to_owned(),
        reason: format!("no source has {}", version.minor()),
        was_rejected: false,
        took: Default::default(),
    })
}

/// Plans an `apply` without options, for a cluster without a history.
pub fn plan_apply(input: &Input<'_>) -> Result<Plan, Vec<Refusal>> {
    let request = ApplyRequest {
        replace: &[],
        history: &Default::default(),
        is_partly_destroyed: false,
        certificates: None,
        past: &Default::default(),
    };
    match gathering(input, BTreeMap::new(), |input, gathered| apply::plan(input, &request, gathered)).0 {
        Ok(plan) => plan.reviewed(input),
        Err(NoPlan::Refused(refusals)) => Err(refusals),
        Err(NoPlan::Needs(needs)) => panic!("`apply` asks for {needs:?}"),
    }
}
