//! Plans the update of the `etcdctl` and `etcdutl` beside the members' binaries, and its rollback. The update follows the last
//! rung, so an upgrade that fails or pauses leaves the old tools.

use std::collections::BTreeSet;

use crate::diff::tools::{OutdatedTool, outdated};
use crate::facts::inventory::{HostFacts, Inventory, Observed};
use crate::facts::survey::{Survey, SurveyedMember};
use crate::facts::tools::{ToolFile, path_beside};
use crate::plan::base::draft::{Draft, Projected, number_steps};
use crate::plan::base::findings::Findings;
use crate::plan::base::input::Input;
use crate::plan::base::{estimate, layout, releases};
use crate::plan::model::{ClusterOp, Kind, Plan, Refusal, ReleasePin, Step, ToolChange, ToolSource};
use crate::plan::preconditions::needs::{Gathered, PlanResult};
use crate::plan::rules::PlanRule;
use crate::plan::steps::stage_op;
use crate::units::{MemberName, Problem, Sha256};

/// Returns the plan, and the inventory that it leaves.
pub(in crate::plan) fn decide(input: &Input<'_>, gathered: &Gathered) -> PlanResult<Projected> {
    let wanted = releases::declared_releases(input.cluster, input.inventory);
    let plan = gathered.with_releases(input, &wanted, plan_update)??;
    let mut after = input.inventory.clone();
    for view in &mut after.members {
        if let Observed::Known(HostFacts { member: Some(facts), .. }) = &mut view.host {
            // Those that could not be looked up stay unknown.
            facts.binary.tools.take_if(|found| found.is_ok());
        }
    }
    Ok(Projected { plan, after })
}

fn plan_update(input: &Input<'_>) -> Result<Plan, Vec<Refusal>> {
    let version = &input.cluster.version;
    let runtime = &input.cluster.runtime;
    let survey = Survey::from_inventory(input.inventory);
    let mut findings = Findings::default();
    let pins = releases::pins(input, &survey, &mut findings);
    releases::warn_unverified(&survey, &pins, &mut findings);
    let mut tools = Vec::new();
    let mut programs = BTreeSet::new();
    for member in &survey.members {
        let Some(pin) = member.host().and_then(|host| pins.get(&host.arch)) else { continue };
        for tool in outdated(input.cluster, member, input.knowledge).unwrap_or_default() {
            let Some(sha256) = check_replaceable(&tool, member, pin, &mut findings) else { continue };
            let staged = layout::staged(runtime, version, tool.program);
            let source = ToolSource::Staged { version: version.clone(), path: staged, sha256 };
            programs.insert(tool.program.to_owned());
            tools.push(ToolChange { member: member.view.name.clone(), path: tool.path, from: tool.version, source });
        }
    }
    findings.stop_if_refused()?;
    let mut members: Vec<MemberName> = tools.iter().map(|tool| tool.member.clone()).collect();
    members.dedup();
    let size = releases::largest_size(&pins);
    let stage = stage_op(input.cluster, version, members, programs.into_iter().collect());
    let steps = vec![
        Step::new(stage, "the tools are verified on all hosts before one is replaced").takes(estimate::transfer(size)),
        Step::new(ClusterOp::ReplaceTools { tools }, "the tools follow the declared version"),
    ];
    let draft = Draft::at(Kind::Tools, version).steps(steps, Vec::new()).releases(input.releases);
    Ok(draft.finish(input, &survey, findings))
}

/// Returns the digest of the new tool, or refuses.
fn check_replaceable(
    tool: &OutdatedTool,
    member: &SurveyedMember<'_>,
    pin: &ReleasePin,
    findings: &mut Findings,
) -> Option<Sha256> {
    let is_read_only = member.facts().is_some_and(|facts| facts.binary.read_only);
    let (observed, cure) = match pin.binaries.get(tool.program) {
        Some(binary) if !is_read_only => return Some(binary.sha256),
        Some(_) => (format!("quorate cannot write to the directory of {}", tool.path), "make it writable"),
        None => (format!("{} has no {}", pin.source, tool.program), "use a source with upstream's whole archive"),
    };
    findings.rule(PlanRule::ToolsAsDeclared).member(member.view).refuse(
        Problem::observed(observed)
            .expected("the tools must follow the declared version")
            .fix(format!("{cure}, or set tools = \"keep\" in the `release` block")),
    );
    None
}

/// Ends a rollback or a restore with the return of the tools that were updated past its version.
pub(in crate::plan) fn add_to_rollback(plan: &mut Plan, inventory: &Inventory) {
    let mut tools = Vec::new();
    for member in &Survey::from_inventory(inventory).members {
        let Some(binary) = member.facts().map(|facts| &facts.binary) else { continue };
        let Some(Ok(found)) = &binary.tools else { continue };
        for (program, file) in found.by_name() {
            if let ToolFile::Binary { version: Some(version), has_previous: true } = file
                && *version > plan.summary.to
            {
                tools.push(ToolChange {
                    member: member.view.name.clone(),
                    path: path_beside(&binary.path, program),
                    from: Some(version.clone()),
                    source: ToolSource::Previous,
                });
            }
        }
    }
    if !tools.is_empty()
        && let Some(rung) = plan.rungs.last_mut()
    {
        rung.steps.push(Step::new(ClusterOp::ReplaceTools { tools }, "they were updated with the members"));
        number_steps(&mut plan.rungs);
    }
}
